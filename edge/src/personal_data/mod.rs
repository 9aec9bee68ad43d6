//! Encryption, export and erasure of personal data. Each service declares its own tables.

mod erase;
mod export;
mod keys;
mod rewrite;
mod routes;
mod vault;

pub(crate) use self::rewrite::encrypt_existing;
pub(crate) use self::vault::{Sealed, Vault};
use crate::service::{self, Service};
use crate::store::jobs::JobKind;
use crate::workers::Tasks;

pub(crate) const SERVICE: Service =
    Service { direct_routes: routes::routes, tasks, ..Service::NONE };

fn tasks(tasks: &mut Tasks) {
    if !tasks.app.store.is_sqlite && tasks.app.config.encryption.keys.is_empty() {
        tracing::warn!("edge.encryption.keys is not set; the key is stored in the database");
    }
    tasks.jobs(JobKind::EraseUser, u32::MAX, erase::finish);
    tasks.every("key rotation", 10_000, rewrite::rotate);
}

fn tables() -> impl Iterator<Item = &'static Table> {
    service::ALL.iter().flat_map(|service| service.personal)
}

/// A table with personal data. In its statements, `$1` is a user's id.
pub(crate) struct Table {
    pub(crate) name: &'static str,
    /// A unique `TEXT` column, by which sealed values are rewritten. Unused without any.
    pub(crate) key: &'static str,
    /// The columns of the type [`Sealed`].
    pub(crate) sealed: &'static [&'static str],
    /// Selects the user's rows. Columns named `…_at` are exported as times.
    pub(crate) export: Option<&'static str>,
    /// Deletes or anonymises the user's rows.
    pub(crate) erase: &'static [&'static str],
}

impl Table {
    pub(crate) const NONE: Self =
        Self { name: "", key: "id", sealed: &[], export: None, erase: &[] };
}
