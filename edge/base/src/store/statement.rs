//! Parameterised statements that run on both databases.

use sqlx::any::{AnyArguments, AnyRow};
use sqlx::query::Query;
use sqlx::{Any, AnyExecutor, FromRow, SqlSafeStr};

use super::columns::Parameter;
use crate::error::Result;

/// A statement with its parameters `$1`, `$2`, …. sqlx accepts only static text here.
#[macro_export]
macro_rules! sql {
    ($text:expr $(, $parameter:expr)* $(,)?) => {
        $crate::store::Statement::new($text)$(.bind(&$parameter))*
    };
}
pub use sql;

#[must_use]
pub struct Statement(Query<'static, Any, AnyArguments>);

pub trait Row: for<'r> FromRow<'r, AnyRow> {}
impl<T: for<'r> FromRow<'r, AnyRow>> Row for T {}

impl Statement {
    pub fn new(text: impl SqlSafeStr) -> Self {
        Self(sqlx::query(text))
    }

    pub fn bind(self, parameter: &impl Parameter) -> Self {
        Self(self.0.bind(parameter.to_sql()))
    }

    /// Returns the number of rows changed.
    pub async fn execute(self, db: impl AnyExecutor<'_>) -> Result<u64> {
        Ok(self.0.execute(db).await?.rows_affected())
    }

    pub async fn all<T: Row>(self, db: impl AnyExecutor<'_>) -> Result<Vec<T>> {
        let rows = self.0.fetch_all(db).await?;
        Ok(rows.iter().map(T::from_row).collect::<sqlx::Result<_>>()?)
    }

    /// Reads to the end, because SQLite commits a `RETURNING` statement only after its last row.
    pub async fn optional<T: Row>(self, db: impl AnyExecutor<'_>) -> Result<Option<T>> {
        Ok(self.all(db).await?.pop())
    }

    pub async fn one<T: Row>(self, db: impl AnyExecutor<'_>) -> Result<T> {
        Ok(self.optional(db).await?.ok_or(sqlx::Error::RowNotFound)?)
    }

    pub async fn count(self, db: impl AnyExecutor<'_>) -> Result<i64> {
        Ok(self.one::<(i64,)>(db).await?.0)
    }
}
