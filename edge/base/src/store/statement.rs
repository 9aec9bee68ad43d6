//! Parameterised statements that run on both databases.

use futures::TryStreamExt as _;
use futures::future::BoxFuture;
use sqlx::any::{AnyArguments, AnyRow};
use sqlx::{
    Any, AnyConnection, Arguments as _, AssertSqlSafe, Either, Executor as _, FromRow, SqlSafeStr,
    SqlStr,
};

use super::columns::Parameter;
use super::{Connection, Pool};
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
pub struct Statement {
    text: SqlStr,
    /// `None` for a script.
    arguments: Option<AnyArguments>,
    is_cached: bool,
    pub(super) is_slow: bool,
}

#[derive(Default)]
pub struct Output {
    rows: Vec<AnyRow>,
    changed: u64,
}

pub trait Row: for<'r> FromRow<'r, AnyRow> {}
impl<T: for<'r> FromRow<'r, AnyRow>> Row for T {}

/// A pool or a connection. Either runs a statement within a deadline.
pub trait Executor: Send {
    fn submit(&mut self, statement: Statement) -> BoxFuture<'_, Result<Output>>;
}

impl Executor for &Pool {
    fn submit(&mut self, statement: Statement) -> BoxFuture<'_, Result<Output>> {
        Box::pin(async move { self.acquire().await?.run(statement).await })
    }
}

impl Executor for &mut Connection {
    fn submit(&mut self, statement: Statement) -> BoxFuture<'_, Result<Output>> {
        Box::pin(self.run(statement))
    }
}

impl Statement {
    pub fn new(text: impl SqlSafeStr) -> Self {
        let arguments = Some(AnyArguments::default());
        Self { text: text.into_sql_str(), arguments, is_cached: true, is_slow: false }
    }

    /// Any number of statements without parameters, sent in one round trip.
    pub(super) fn script(text: impl Into<String>) -> Self {
        Self { arguments: None, ..Self::new(AssertSqlSafe(text.into())) }
    }

    pub fn bind(mut self, parameter: &impl Parameter) -> Self {
        let arguments = self.arguments.get_or_insert_default();
        arguments.add(parameter.to_sql()).expect("text, bytes and integers can be encoded");
        self
    }

    /// Applies `maintenance_timeout_ms`, for work that grows with the size of a table.
    pub fn slow(self) -> Self {
        Self { is_slow: true, ..self }
    }

    /// PostgreSQL fails a cached `SELECT *` once its table has a new column, and sqlx can retry
    /// that only outside a transaction. The added space avoids the copy that it cached there.
    pub(super) fn uncached_if_wildcard(self) -> Self {
        let text = self.text.as_str();
        if !text.match_indices('*').any(|(at, _)| !text[..at].ends_with('(')) {
            return self;
        }
        Self { text: AssertSqlSafe(format!("{text} ")).into_sql_str(), is_cached: false, ..self }
    }

    /// Reads to the end, because SQLite commits a `RETURNING` statement only after its last row.
    pub(super) async fn send(self, connection: &mut AnyConnection) -> Result<Output> {
        let mut results = match self.arguments {
            Some(arguments) => {
                let query = sqlx::query_with::<Any, _>(self.text, arguments);
                connection.fetch_many(query.persistent(self.is_cached))
            }
            None => connection.fetch_many(self.text),
        };
        let mut output = Output::default();
        while let Some(result) = results.try_next().await? {
            match result {
                Either::Left(done) => output.changed += done.rows_affected(),
                Either::Right(row) => output.rows.push(row),
            }
        }
        Ok(output)
    }

    /// Returns the number of rows changed.
    pub async fn execute(self, mut db: impl Executor) -> Result<u64> {
        Ok(db.submit(self).await?.changed)
    }

    pub async fn all<T: Row>(self, mut db: impl Executor) -> Result<Vec<T>> {
        let rows = db.submit(self).await?.rows;
        Ok(rows.iter().map(T::from_row).collect::<sqlx::Result<_>>()?)
    }

    pub async fn optional<T: Row>(self, db: impl Executor) -> Result<Option<T>> {
        Ok(self.all(db).await?.pop())
    }

    pub async fn one<T: Row>(self, mut db: impl Executor) -> Result<T> {
        db.submit(self).await?.last()
    }

    pub async fn count(self, db: impl Executor) -> Result<i64> {
        Ok(self.one::<(i64,)>(db).await?.0)
    }
}

impl Output {
    pub(super) fn last<T: Row>(&self) -> Result<T> {
        Ok(T::from_row(self.rows.last().ok_or(sqlx::Error::RowNotFound)?)?)
    }
}
