//! Parameterised statements that run on both databases.

use futures::TryStreamExt as _;
use futures::future::BoxFuture;
use sqlx::any::{AnyArguments, AnyRow};
use sqlx::{
    Any, AnyConnection, Arguments as _, AssertSqlSafe, Either, Executor as _, FromRow, SqlSafeStr,
    SqlStr,
};

use super::columns::Parameter;
use super::{Connection, Pool, wildcards};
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
    pub(super) is_slow: bool,
}

#[derive(Default)]
pub struct Output {
    rows: Vec<AnyRow>,
    /// For each statement.
    pub(super) changed: Vec<u64>,
}

/// A type that a statement can return. `row!` implements it for a struct.
pub trait Row: for<'r> FromRow<'r, AnyRow> {
    /// What `*` stands for in a statement's result. Without any, the statement must name them.
    fn columns() -> Vec<&'static str> {
        Vec::new()
    }
}

macro_rules! tuple_rows {
    () => {};
    ($first:ident $($rest:ident)*) => {
        impl<$first, $($rest),*> Row for ($first, $($rest),*)
        where
            Self: for<'r> FromRow<'r, AnyRow>,
        {
        }
        tuple_rows!($($rest)*);
    };
}
tuple_rows!(A B C D E F G H I J K L);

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
        Self { text: text.into_sql_str(), arguments, is_slow: false }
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

    fn with_columns_of<T: Row>(self) -> Self {
        match wildcards::expand(self.text.as_str(), T::columns) {
            Some(text) => Self { text: AssertSqlSafe(text).into_sql_str(), ..self },
            None => self,
        }
    }

    /// Reads to the end, because SQLite commits a `RETURNING` statement only after its last row.
    pub(super) async fn send(self, connection: &mut AnyConnection) -> Result<Output> {
        let mut results = match self.arguments {
            Some(arguments) => {
                debug_assert!(
                    wildcards::has_fixed_columns(self.text.as_str()),
                    "name the columns, or read into a type with Row::columns: {}",
                    self.text.as_str()
                );
                connection.fetch_many(sqlx::query_with::<Any, _>(self.text, arguments))
            }
            None => connection.fetch_many(self.text),
        };
        let mut output = Output::default();
        while let Some(result) = results.try_next().await? {
            match result {
                Either::Left(done) => output.changed.push(done.rows_affected()),
                Either::Right(row) => output.rows.push(row),
            }
        }
        Ok(output)
    }

    /// Returns the number of rows changed.
    pub async fn execute(self, mut db: impl Executor) -> Result<u64> {
        Ok(db.submit(self).await?.changed.iter().sum())
    }

    pub async fn all<T: Row>(self, mut db: impl Executor) -> Result<Vec<T>> {
        let rows = db.submit(self.with_columns_of::<T>()).await?.rows;
        Ok(rows.iter().map(T::from_row).collect::<sqlx::Result<_>>()?)
    }

    pub async fn optional<T: Row>(self, db: impl Executor) -> Result<Option<T>> {
        Ok(self.all(db).await?.pop())
    }

    pub async fn one<T: Row>(self, mut db: impl Executor) -> Result<T> {
        db.submit(self.with_columns_of::<T>()).await?.last()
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
