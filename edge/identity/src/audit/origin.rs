//! The client address and user agent behind an entry.
//!
//! They are personal data, so they are encrypted, can be erased, and are not part of the hash.

use std::net::IpAddr;
use std::sync::Arc;

use axum::http::HeaderValue;
use base::error::Result;
use base::store::{Sealed, Store, Table, Transaction, Vault, row, sql};
use base::time::Time;

use super::Entry;

const RETENTION_S: u32 = 365 * 86_400;
const MAX_USER_AGENT_CHARS: usize = 300;
const ERASE: &str = "DELETE FROM audit_origins WHERE user_id = $1";

pub(super) const TABLE: Table = Table {
    name: "audit_origins",
    sealed: &["client_address", "user_agent"],
    export: Some("SELECT id, client_address, user_agent FROM audit_origins WHERE user_id = $1"),
    erase: &[ERASE],
    ..Table::NONE
};

tokio::task_local! {
    static ORIGIN: Origin;
}

pub struct Origin {
    pub address: IpAddr,
    pub user_agent: Option<HeaderValue>,
    pub vault: Arc<Vault>,
}

impl Origin {
    /// The entries that `handler` records for a user or an API key get this origin.
    pub fn scope<F: Future>(self, handler: F) -> impl Future<Output = F::Output> {
        ORIGIN.scope(self, handler)
    }

    fn seal(&self) -> Stored {
        let user_agent = self.user_agent.as_ref().map(|header| {
            let text = String::from_utf8_lossy(header.as_bytes()).replace(char::is_control, " ");
            self.vault.seal(&String::from_iter(text.chars().take(MAX_USER_AGENT_CHARS)))
        });
        Stored { client_address: Some(self.vault.seal(&self.address.to_string())), user_agent }
    }
}

#[derive(Default)]
pub(crate) struct Stored {
    pub(crate) client_address: Option<Sealed>,
    pub(crate) user_agent: Option<Sealed>,
}
row!(Stored: client_address, user_agent);

fn id(entry: &Entry) -> String {
    format!("{}.{}", entry.tenant_id, entry.sequence)
}

pub(super) async fn record(tx: &mut Transaction, entry: &Entry) -> Result<()> {
    let (Some(user), Ok(origin)) = (&entry.user_id, ORIGIN.try_with(Origin::seal)) else {
        return Ok(());
    };
    let insert = "INSERT INTO audit_origins
        (id, tenant_id, user_id, client_address, user_agent, expires_at)
        VALUES ($1, $2, $3, $4, $5, $6)";
    let Stored { client_address, user_agent } = origin;
    let until = Time::now().plus_s(RETENTION_S);
    let insert = sql!(insert, id(entry), entry.tenant_id, user, client_address, user_agent, until);
    insert.execute(&mut **tx).await.map(drop)
}

pub(crate) async fn of(store: &Store, entry: &Entry) -> Result<Stored> {
    let select = sql!("SELECT * FROM audit_origins WHERE id = $1", id(entry));
    Ok(select.optional(&store.reader).await?.unwrap_or_default())
}

pub(crate) async fn erase(tx: &mut Transaction, user: &str) -> Result<()> {
    sql!(ERASE, user).execute(&mut **tx).await.map(drop)
}
