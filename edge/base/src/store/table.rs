//! How a service declares its personal data.

/// A table with personal data. In its statements, `$1` is a user's id.
pub struct Table {
    pub name: &'static str,
    /// A unique `TEXT` column, by which sealed values are rewritten. Unused without any.
    pub key: &'static str,
    /// The columns of the type [`super::Sealed`].
    pub sealed: &'static [&'static str],
    /// Selects the user's rows. Columns named `…_at` are exported as times.
    pub export: Option<&'static str>,
    /// Deletes or anonymises the user's rows.
    pub erase: &'static [&'static str],
}

impl Table {
    pub const NONE: Self = Self { name: "", key: "id", sealed: &[], export: None, erase: &[] };
}
