//! One open connection to the database, and its settings.

use std::time::{Duration, Instant};

use sqlx::any::AnyConnectOptions;
use sqlx::{AnyConnection, ConnectOptions as _, Connection as _};
use tokio::time::timeout;

use super::{Statement, sql};
use crate::config::database::Timeouts;
use crate::error::Result;

/// `synchronous = FULL` makes commits survive a power cut in WAL mode. `secure_delete` overwrites
/// deleted values; `FAST` would leave them in free pages.
const SQLITE_SETUP: &str = "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;
    PRAGMA cache_size = -65536; PRAGMA wal_autocheckpoint = 16384; PRAGMA temp_store = MEMORY;
    PRAGMA secure_delete = ON;";
const MAX_AGE: Duration = Duration::from_secs(1800);
const RECENT_CHECK: Duration = Duration::from_millis(50);
/// Part of PostgreSQL's `application_name`. The number of known migrations follows it.
pub(super) const APPLICATION: &str = "seatgrid-edge/";

#[derive(Clone)]
pub(super) struct Settings {
    pub(super) options: AnyConnectOptions,
    pub(super) is_sqlite: bool,
    pub(super) timeouts: Timeouts,
    pub(super) migrations: usize,
}

pub(super) struct Session {
    pub(super) raw: AnyConnection,
    pub(super) opened_at: Instant,
    checked_at: Instant,
    pub(super) is_read_only: bool,
    /// SQLite's counter of schema changes at the start.
    schema_version: Option<i64>,
    /// The id of PostgreSQL's server process.
    pub(super) pid: Option<i64>,
}

impl Session {
    /// The caller sets the deadline.
    pub(super) async fn open(settings: &Settings) -> Result<Self> {
        let raw = settings.options.connect().await?;
        let opened_at = Instant::now();
        let mut session = Self {
            raw,
            opened_at,
            checked_at: opened_at,
            is_read_only: false,
            schema_version: None,
            pid: None,
        };
        if settings.is_sqlite {
            let lock_ms = settings.timeouts.lock.as_millis();
            let setup = format!("PRAGMA busy_timeout = {lock_ms}; {SQLITE_SETUP}");
            Statement::script(setup).send(&mut session.raw).await?;
            session.schema_version = Some(session.read_schema_version().await?);
        } else {
            let output = Statement::script(postgres_setup(settings)).send(&mut session.raw).await?;
            let (read_only, pid) = output.last::<(String, i64)>()?;
            session.is_read_only = read_only == "on";
            session.pid = Some(pid);
        }
        Ok(session)
    }

    pub(super) fn is_expired(&self) -> bool {
        self.opened_at.elapsed() > MAX_AGE
    }

    pub(super) fn was_just_checked(&self, is_pool_busy: bool) -> bool {
        self.checked_at.elapsed() < if is_pool_busy { RECENT_CHECK } else { RECENT_CHECK / 10 }
    }

    pub(super) async fn is_usable(&mut self, timeouts: &Timeouts) -> bool {
        self.checked_at = Instant::now();
        match self.schema_version {
            // Replaces the connection after a migration, with its statements and its lock.
            Some(version) => self.read_schema_version().await.is_ok_and(|now| now == version),
            None => matches!(timeout(timeouts.ping, self.raw.ping()).await, Ok(Ok(()))),
        }
    }

    async fn read_schema_version(&mut self) -> Result<i64> {
        Ok(sql!("PRAGMA schema_version").send(&mut self.raw).await?.last::<(i64,)>()?.0)
    }
}

/// A pooler can give each transaction another session, so the settings are repeated here.
pub(super) fn postgres_begin(timeouts: &Timeouts, lock_timeout: Duration) -> String {
    format!(
        "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL statement_timeout = {};
        SET LOCAL lock_timeout = {}; SET LOCAL idle_in_transaction_session_timeout = {}",
        timeouts.statement.as_millis(),
        lock_timeout.as_millis(),
        timeouts.idle_transaction.as_millis(),
    )
}

/// These are statements because PgBouncer refuses them as startup parameters. The TCP settings let
/// the server close the sessions of a host that has disappeared.
///
/// A table scan that is planned before a sale stays cached while the table grows. The cost that
/// discourages it would start the JIT compiler.
fn postgres_setup(Settings { timeouts, migrations, .. }: &Settings) -> String {
    format!(
        "SET default_transaction_isolation = 'read committed';
        SET statement_timeout = {}; SET lock_timeout = {}; SET enable_seqscan = off; SET jit = off;
        SET tcp_user_timeout = {}; SET tcp_keepalives_idle = 30; SET tcp_keepalives_interval = 5;
        SELECT set_config('application_name',
            '{APPLICATION}{migrations} ' || current_setting('application_name'), false);
        SELECT current_setting('transaction_read_only'), pg_backend_pid()::bigint",
        timeouts.statement.as_millis(),
        timeouts.lock.as_millis(),
        timeouts.reply.as_millis(),
    )
}
