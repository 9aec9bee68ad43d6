//! Inserts many rows with few statements.

use std::sync::Arc;

use sqlx::AssertSqlSafe;

use crate::error::Result;
use crate::store::{Statement, Transaction};

/// Statements have a power of two of rows up to this, so that few need to be prepared.
const MAX_STATEMENT_ROWS: usize = 128;

/// The statements for one table, by the exponent of their number of rows.
pub struct BulkInsert {
    sqlite: Vec<Arc<str>>,
    postgres: Vec<Arc<str>>,
}

impl BulkInsert {
    /// `suffix` follows the values. It may return one text column.
    pub fn new(table: &str, columns: &str, suffix: &str) -> Self {
        let width = columns.split(',').count();
        let texts = |parameter: fn(usize) -> String| {
            Vec::from_iter((0..=MAX_STATEMENT_ROWS.ilog2()).map(|exponent| {
                let parameters = Vec::from_iter((1..=width << exponent).map(parameter));
                let rows = Vec::from_iter(parameters.chunks(width).map(|row| row.join(",")));
                let values = rows.join("),(");
                Arc::from(format!("INSERT INTO {table} ({columns}) VALUES ({values}) {suffix}"))
            }))
        };
        // SQLite looks numbered parameters up in linear time, so it gets anonymous ones.
        Self { sqlite: texts(|_| "?".to_owned()), postgres: texts(|number| format!("${number}")) }
    }

    /// Returns the number of rows written.
    pub async fn run<T: Sync>(
        &self,
        tx: &mut Transaction,
        mut rows: &[T],
        bind: fn(Statement, &T) -> Statement,
    ) -> Result<usize> {
        let mut written = 0;
        while let Some(insert) = self.next(tx, &mut rows, bind) {
            written += insert.execute(&mut **tx).await? as usize;
        }
        Ok(written)
    }

    /// For a suffix that returns a column.
    pub async fn returning<T: Sync>(
        &self,
        tx: &mut Transaction,
        mut rows: &[T],
        bind: fn(Statement, &T) -> Statement,
    ) -> Result<Vec<String>> {
        let mut returned = Vec::new();
        while let Some(insert) = self.next(tx, &mut rows, bind) {
            let values: Vec<(String,)> = insert.all(&mut **tx).await?;
            returned.extend(values.into_iter().map(|(value,)| value));
        }
        Ok(returned)
    }

    /// Takes the rows of one statement from the front of `rows`.
    fn next<T>(
        &self,
        tx: &Transaction,
        rows: &mut &[T],
        bind: fn(Statement, &T) -> Statement,
    ) -> Option<Statement> {
        let texts = if tx.is_sqlite() { &self.sqlite } else { &self.postgres };
        let exponent = rows.len().min(MAX_STATEMENT_ROWS).checked_ilog2()?;
        let insert = Statement::new(AssertSqlSafe(texts[exponent as usize].clone()));
        Some(rows.split_off(..1 << exponent)?.iter().fold(insert, bind))
    }
}
