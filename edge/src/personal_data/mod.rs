//! Encryption, export and erasure of personal data. Each service declares its own tables.

mod keys;
mod vault;

pub(crate) use self::vault::{Sealed, Vault};
use crate::service::Service;

pub(crate) const SERVICE: Service = Service::NONE;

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
