//! Reads rows of several tables in one statement, and so from one snapshot.

use std::sync::Arc;

use serde_json::Value;
use sqlx::any::AnyRow;
use sqlx::{AssertSqlSafe, FromRow, Row as _};

use super::columns::Column;
use super::{Row, Statement};
use crate::error::{Error, Result};

/// A type that a [`List`] can have. `row!` implements it.
pub trait Listed: Row {
    fn from_values(values: &mut Values) -> Result<Self>;
}

/// The values of one row, in the order of its columns.
pub struct Values(std::vec::IntoIter<Value>);

impl Values {
    pub fn take<T: Column>(&mut self, name: &str) -> Result<T> {
        let value = serde_json::from_value(self.0.next().unwrap_or_default());
        let value = value.map_err(Into::into).and_then(T::from_sql);
        value.map_err(|error| Error::internal(format!("cannot decode the column {name}: {error}")))
    }
}

/// A subquery whose rows are returned as one JSON value.
pub struct List {
    columns: String,
    source: &'static str,
    order: String,
}

impl List {
    /// `source` follows `FROM`, and can use the columns of the [`Query`]'s own row.
    pub fn of<T: Listed>(source: &'static str) -> Self {
        Self { columns: T::columns().join(", "), source, order: String::new() }
    }

    #[must_use]
    pub fn by(self, order: &str) -> Self {
        Self { order: format!(" ORDER BY {order}"), ..self }
    }
}

/// The texts for PostgreSQL and SQLite.
pub struct Query([Arc<str>; 2]);

impl Query {
    /// `keys` selects at most one row.
    pub fn new(keys: &str, lists: impl IntoIterator<Item = List>) -> Self {
        let lists = Vec::from_iter(lists);
        let functions = [("json_agg", "json_build_array"), ("json_group_array", "json_array")];
        Self(functions.map(|(rows, row)| {
            let lists = Vec::from_iter(lists.iter().map(|List { columns, source, order }| {
                format!("(SELECT CAST({rows}({row}({columns}){order}) AS TEXT) FROM {source})")
            }));
            format!("SELECT {} FROM ({keys}) AS keys", lists.join(", ")).into()
        }))
    }

    /// Its row is a [`Lists`].
    pub fn statement(&self, is_sqlite: bool) -> Statement {
        Statement::new(AssertSqlSafe(self.0[usize::from(is_sqlite)].clone()))
    }
}

pub struct Lists(std::vec::IntoIter<Option<String>>);

impl FromRow<'_, AnyRow> for Lists {
    fn from_row(row: &AnyRow) -> sqlx::Result<Self> {
        let lists: sqlx::Result<Vec<_>> = (0..row.len()).map(|at| row.try_get(at)).collect();
        Ok(Self(lists?.into_iter()))
    }
}

impl Row for Lists {}

impl Lists {
    /// The next list of the query.
    pub fn take<T: Listed>(&mut self) -> Result<Vec<T>> {
        self.rows()?.into_iter().map(|row| T::from_values(&mut Values(row.into_iter()))).collect()
    }

    fn rows(&mut self) -> Result<Vec<Vec<Value>>> {
        let json = self.0.next().ok_or_else(|| Error::internal("the query has no more lists"))?;
        json.map_or(Ok(Vec::new()), |json| serde_json::from_str(&json).map_err(Error::internal))
    }
}
