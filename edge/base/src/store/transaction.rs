//! Write transactions, and the outcome of a commit whose reply was lost.

use std::ops::{Deref, DerefMut};
use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::{Connection, Fault, Pool, Statement, row, session, sql};
use crate::error::{Error, Result};

const STATUS_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Dropping it rolls back. PostgreSQL ends one that is left idle, so do not call other services
/// while it is open.
pub struct Transaction {
    connection: Connection,
    /// `None` on SQLite.
    id: Option<TransactionId>,
}

/// PostgreSQL can assign a number again after a crash or a failover. The times detect both.
struct TransactionId {
    number: i64,
    began_at: String,
    server_started_at: String,
}
row!(TransactionId: number, began_at, server_started_at);

impl Transaction {
    pub(super) async fn begin(pool: &Pool, lock_timeout: Duration) -> Result<Self> {
        let mut connection = pool.acquire().await?;
        connection.in_transaction = true;
        if connection.is_sqlite() {
            sql!("BEGIN IMMEDIATE").execute(&mut connection).await?;
            return Ok(Self { connection, id: None });
        }
        let begin = format!(
            "{}; SELECT txid_current() AS number, now()::text AS began_at,
                pg_postmaster_start_time()::text AS server_started_at",
            session::postgres_begin(&pool.settings().timeouts, lock_timeout),
        );
        let id = Some(Statement::script(begin).one(&mut connection).await?);
        Ok(Self { connection, id })
    }

    /// If the connection is lost, asks for the outcome on another. If that fails too, the error
    /// has the detail `outcome: unknown`.
    #[crate::boxed]
    pub async fn commit(mut self) -> Result<()> {
        let Err(error) = self.end("COMMIT").await else { return Ok(()) };
        if !matches!(Fault::of(&error), Some(Fault::Timeout | Fault::Connection)) {
            return Err(error);
        }
        let Some(id) = self.id else { return Err(unknown(error)) };
        let pool = self.connection.pool.clone();
        match timeout(pool.settings().timeouts.acquire, Box::pin(id.is_committed(&pool))).await {
            Ok(Some(true)) => Ok(()),
            Ok(Some(false)) => Err(error),
            Ok(None) | Err(_) => Err(unknown(error)),
        }
    }

    pub async fn rollback(mut self) -> Result<()> {
        self.end("ROLLBACK").await
    }

    async fn end(&mut self, statement: &'static str) -> Result<()> {
        Statement::script(statement).execute(&mut self.connection).await?;
        self.connection.in_transaction = false;
        Ok(())
    }
}

impl TransactionId {
    /// Waits until the transaction has ended. `None` if the server can no longer tell.
    async fn is_committed(&self, pool: &Pool) -> Option<bool> {
        // Crash recovery keeps the server's start time, but resets its statistics.
        let select = "SELECT txid_status($1) FROM pg_stat_bgwriter
            WHERE stats_reset < $2::timestamptz AND pg_postmaster_start_time() = $3::timestamptz";
        loop {
            let select = sql!(select, self.number, self.began_at, self.server_started_at);
            match select.optional::<(String,)>(pool).await {
                Ok(None) => return None,
                Ok(Some((status,))) if status != "in progress" => {
                    return Some(status == "committed");
                }
                _ => sleep(STATUS_POLL_INTERVAL).await,
            }
        }
    }
}

fn unknown(error: Error) -> Error {
    metrics::counter!("db_unknown_commits_total").increment(1);
    error.detail("outcome", "unknown")
}

impl Deref for Transaction {
    type Target = Connection;

    fn deref(&self) -> &Connection {
        &self.connection
    }
}

impl DerefMut for Transaction {
    fn deref_mut(&mut self) -> &mut Connection {
        &mut self.connection
    }
}
