//! API keys for the inventory API.

use base::error::{Code, Error, Result};
use base::store::{Executor, Store, Transaction, row, sql, text_enum};
use base::tenant::{self, PLATFORM};
use base::time::Time;
use base::{ids, validate};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;

use crate::audit::{self, Actor};

/// Distinguishes keys from JWTs, and lets secret scanners recognise them.
pub(super) const PREFIX: &str = "sg_";

/// What an API key may do. Each scope includes the ones before it, but for `check_in`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Scope {
    /// Check tickets in, and nothing else.
    CheckIn,
    /// Read trips, holds and changes.
    Read,
    /// Hold, confirm and cancel seats.
    Book,
    /// Open and change trips, block seats and control sales.
    Manage,
}
text_enum!(Scope);

#[derive(Serialize, ToSchema)]
pub struct ApiKey {
    pub id: String,
    name: String,
    scope: Scope,
    created_at: Time,
    /// `default` for a key of the shop, which reaches all trips.
    #[serde(rename = "organisation_id")]
    pub tenant_id: String,
    #[serde(skip)]
    pub(super) hash: String,
    /// Also true for the keys with `book` or `manage` that are older than the scope `check_in`.
    checks_in: bool,
}
row!(ApiKey: id, name, scope, created_at, tenant_id, hash, checks_in);

impl ApiKey {
    /// The organisation that the key is limited to.
    pub fn org(&self) -> Option<&str> {
        (self.tenant_id != PLATFORM).then_some(self.tenant_id.as_str())
    }

    /// What the ids of the trips that it reaches start with.
    pub fn trip_prefix(&self) -> String {
        self.org().map(tenant::trip_prefix).unwrap_or_default()
    }

    /// Limits a filter on trip ids to the key's trips. `None` if it matches none of them.
    pub fn narrow(&self, prefix: String) -> Option<String> {
        let own = self.trip_prefix();
        if prefix.starts_with(&own) {
            Some(prefix)
        } else {
            own.starts_with(&prefix).then_some(own)
        }
    }

    /// The answer does not depend on whether the trip exists.
    pub fn require_trip(&self, trip: &str) -> Result<()> {
        let prefix = self.trip_prefix();
        if !trip.starts_with(&prefix) {
            let message = format!("this API key reaches only trips whose id starts with {prefix}");
            return Err(Code::FORBIDDEN.error(message));
        }
        Ok(())
    }

    pub fn require(&self, scope: Scope) -> Result<()> {
        // A gate stands in a public place, so it must not be given a key that can do more.
        let is_allowed = if scope == Scope::CheckIn { self.checks_in } else { self.scope >= scope };
        if !is_allowed {
            return Err(
                Code::FORBIDDEN.error(format!("this needs an API key with the scope {scope}"))
            );
        }
        Ok(())
    }
}

/// A key that was just created.
#[derive(Serialize, ToSchema)]
#[non_exhaustive]
pub struct NewApiKey {
    /// The id by which it is listed and revoked.
    pub id: String,
    /// Its label.
    pub name: String,
    /// What it may do.
    pub scope: Scope,
    /// The secret. Only its hash is stored.
    pub key: String,
}

/// Creates a key of the shop.
pub async fn create(
    store: &Store,
    actor: Actor<'_>,
    name: &str,
    scope: Scope,
) -> Result<NewApiKey> {
    let mut tx = store.begin().await?;
    let key = insert(&mut tx, actor, PLATFORM, name, scope).await?;
    tx.commit().await?;
    Ok(key)
}

pub(crate) async fn insert(
    tx: &mut Transaction,
    actor: Actor<'_>,
    tenant: &str,
    name: &str,
    scope: Scope,
) -> Result<NewApiKey> {
    let name = validate::line("name", name, 1..=100)?;
    let id = ids::new();
    let key = format!("{PREFIX}{}", ids::secret());
    let insert = "INSERT INTO api_keys (id, tenant_id, hash, name, scope, created_at, checks_in)
        VALUES ($1, $2, $3, $4, $5, $6, $7)";
    let checks_in = scope == Scope::CheckIn;
    let insert = sql!(insert, id, tenant, ids::hash(&key), name, scope, Time::now(), checks_in);
    insert.execute(&mut **tx).await?;
    audit::record(tx, actor, "api_key.create", &id, json!({"name": name, "scope": scope})).await?;
    Ok(NewApiKey { id, name, scope, key })
}

pub(crate) async fn of_org(db: impl Executor, org: &str) -> Result<Vec<ApiKey>> {
    sql!("SELECT * FROM api_keys WHERE tenant_id = $1 ORDER BY id", org).all(db).await
}

pub(super) async fn list(store: &Store) -> Result<Vec<ApiKey>> {
    sql!("SELECT * FROM api_keys ORDER BY id").all(&store.reader).await
}

pub(crate) async fn delete(store: &Store, actor: Actor<'_>, id: &str) -> Result<ApiKey> {
    let delete = sql!("DELETE FROM api_keys WHERE id = $1 RETURNING *", id);
    let mut tx = store.begin().await?;
    let key: ApiKey =
        delete.optional(&mut *tx).await?.ok_or_else(|| Error::not_found("API key"))?;
    audit::record(&mut tx, actor, "api_key.revoke", id, json!({"name": key.name})).await?;
    tx.commit().await?;
    Ok(key)
}
