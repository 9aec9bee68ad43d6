//! The audit log of sensitive actions: one hash chain per organisation, and one for the platform.

pub(crate) mod origin;
pub(crate) mod verify;

use base::error::Result;
use base::ids;
use base::store::columns::to_json;
use base::store::{Store, Table, Transaction, row, sql};
use base::time::Time;
use serde_json::Value;

use crate::app::Service;

pub use self::origin::Origin;

pub const SERVICE: Service = Service {
    personal: &[ENTRIES, origin::TABLE],
    expired: &["DELETE FROM audit_origins WHERE expires_at < $1"],
    ..Service::NONE
};

const ENTRIES: Table = Table {
    name: "audit_entries",
    export: Some(
        "SELECT tenant_id, created_at, action, subject FROM audit_entries WHERE user_id = $1",
    ),
    ..Table::NONE
};

/// The log that an action goes to, and the user or API key that caused it.
#[derive(Clone, Copy)]
pub struct Actor<'a> {
    tenant: &'a str,
    user: Option<&'a str>,
}

impl<'a> Actor<'a> {
    pub fn user(tenant: &'a str, user: &'a str) -> Self {
        Self { tenant, user: Some(user) }
    }

    /// A background task or the command line.
    pub fn system(tenant: &'a str) -> Self {
        Self { tenant, user: None }
    }
}

pub(crate) struct Entry {
    pub(crate) tenant_id: String,
    /// Counts from 1, without gaps.
    pub(crate) sequence: i64,
    pub(crate) created_at: Time,
    pub(crate) user_id: Option<String>,
    pub(crate) action: String,
    pub(crate) subject: String,
    /// JSON.
    pub(crate) details: String,
    pub(crate) hash: String,
}
row!(Entry: tenant_id, sequence, created_at, user_id, action, subject, details, hash);

impl Entry {
    /// The first entry follows the empty string.
    fn hash_after(&self, previous: &str) -> String {
        let Self { tenant_id, sequence, created_at, user_id, action, subject, details, .. } = self;
        let fields =
            (previous, tenant_id, sequence, created_at.0, user_id, action, subject, details);
        ids::hash(to_json(&fields))
    }
}

/// Appends an entry. This locks the log until the commit, so it should be the last statement.
/// Entries cannot be erased, so they name users only by id.
pub async fn record(
    tx: &mut Transaction,
    actor: Actor<'_>,
    action: &str,
    subject: &str,
    details: Value,
) -> Result<()> {
    let advance = "INSERT INTO audit_heads (tenant_id, sequence, hash) VALUES ($1, 1, '')
        ON CONFLICT (tenant_id) DO UPDATE SET sequence = audit_heads.sequence + 1
        RETURNING sequence, hash";
    let (sequence, previous): (i64, String) = sql!(advance, actor.tenant).one(&mut **tx).await?;
    let entry = Entry {
        tenant_id: actor.tenant.to_owned(),
        sequence,
        created_at: Time::now(),
        user_id: actor.user.map(str::to_owned),
        action: action.to_owned(),
        subject: subject.to_owned(),
        details: details.to_string(),
        hash: String::new(),
    };
    origin::record(tx, &entry).await?;
    let hash = entry.hash_after(&previous);
    let insert = "INSERT INTO audit_entries
        (tenant_id, sequence, created_at, user_id, action, subject, details, hash)
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8)";
    let Entry { tenant_id, created_at, user_id, details, .. } = entry;
    sql!(insert, tenant_id, sequence, created_at, user_id, action, subject, details, hash)
        .execute(&mut **tx)
        .await?;
    let update = sql!("UPDATE audit_heads SET hash = $2 WHERE tenant_id = $1", tenant_id, hash);
    update.execute(&mut **tx).await.map(drop)
}

/// Records an action that has no transaction of its own.
pub async fn submit(
    store: &Store,
    actor: Actor<'_>,
    action: &str,
    subject: &str,
    details: Value,
) -> Result<()> {
    let mut tx = store.begin().await?;
    record(&mut tx, actor, action, subject, details).await?;
    tx.commit().await
}
