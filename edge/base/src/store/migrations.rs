//! Applies migrations, and decides whether this release can use a newer schema.
//!
//! The table is that of sqlx's migrator, which is not used because a frozen process would keep its
//! session lock.

use std::time::{Duration, Instant};

use aws_lc_rs::digest::{SHA384, digest};
use tokio::time::sleep;

use super::columns::Parameter;
use super::session::APPLICATION;
use super::{Connection, Fault, Pool, Statement, Transaction, sql};
use crate::error::{Code, Error, Result};

/// A name and a script. Its number is its position in the list, from 1.
pub type Migration = (&'static str, &'static str);

#[derive(Clone, Copy)]
pub struct Migrations<'a> {
    pub all: &'a [Migration],
    /// By number, scripts that PostgreSQL runs instead. The checksum stays that of the original,
    /// which earlier releases verify.
    pub on_postgres: &'a [(usize, &'a str)],
}

impl Migrations<'_> {
    fn script(self, number: usize, is_sqlite: bool) -> String {
        let (_, original) = self.all[number - 1];
        if is_sqlite {
            return original.to_owned();
        }
        let own = self.on_postgres.iter().find(|(replaced, _)| *replaced == number);
        own.map_or(original, |(_, script)| script).replace(POSTGRES_ONLY, "")
    }
}

/// Starts the name of a migration after which earlier releases must not run.
const BREAKING: &str = "breaking: ";
/// Starts a line of a script that SQLite reads as a comment, and that PostgreSQL runs.
const POSTGRES_ONLY: &str = "-- PostgreSQL only: ";
/// "seatgrid" in ASCII.
const ADVISORY_LOCK: i64 = 0x7365_6174_6772_6964;
const RETRY_DELAY: Duration = Duration::from_millis(500);

struct Checksum(Vec<u8>);

impl Checksum {
    fn of(script: &str) -> Self {
        Self(digest(&SHA384, script.as_bytes()).as_ref().to_vec())
    }
}

impl Parameter for Checksum {
    type Sql = Vec<u8>;

    fn to_sql(&self) -> Vec<u8> {
        self.0.clone()
    }
}

/// Applies all pending migrations or none. If there are none, it takes no lock.
pub(super) async fn run(pool: &Pool, migrations: Migrations<'_>) -> Result<()> {
    let settings = pool.settings();
    let started = Instant::now();
    let applied = count_applied(&mut pool.acquire().await?, migrations.all).await?;
    if applied >= migrations.all.len() {
        return ensure_compatible(pool).await;
    }
    if settings.is_sqlite {
        return apply_exclusively(pool, migrations).await;
    }
    if applied > 0 && migrations.all[applied..].iter().any(|(name, _)| name.starts_with(BREAKING)) {
        ensure_no_other_release(pool).await?;
    }
    loop {
        match apply(pool, migrations).await {
            Err(error)
                if Fault::of(&error) == Some(Fault::Locked)
                    && started.elapsed() < settings.timeouts.maintenance =>
            {
                tracing::warn!(%error, "the migration is waiting for a lock");
                sleep(settings.timeouts.lock).await;
            }
            result => return result,
        }
    }
}

/// Closes the pool if a later release has applied a breaking migration.
pub(super) async fn ensure_compatible(pool: &Pool) -> Result<()> {
    let known = pool.settings().migrations as i64;
    let select = "SELECT version, description FROM _sqlx_migrations
        WHERE version > $1 AND description LIKE $2 || '%' ORDER BY version LIMIT 1";
    let found: Option<(i64, String)> = sql!(select, known, BREAKING).optional(pool).await?;
    let Some((version, name)) = found else { return Ok(()) };
    let error = Code::UNAVAILABLE.error("the database needs a newer release").caused_by(format!(
        "it has migration {version} ({name}), and this release knows {known}; upgrade this \
        process, or restore the backup from before that migration"
    ));
    pool.refuse(&error);
    Err(error)
}

async fn count_applied(db: &mut Connection, migrations: &[Migration]) -> Result<usize> {
    let tables = if db.is_sqlite() {
        "SELECT COUNT(*) FROM sqlite_schema WHERE name = '_sqlx_migrations'"
    } else {
        "SELECT COUNT(to_regclass('_sqlx_migrations'))"
    };
    if sql!(tables).count(&mut *db).await? == 0 {
        return Ok(0);
    }
    let select = sql!("SELECT version, checksum FROM _sqlx_migrations ORDER BY version");
    let applied: Vec<(i64, Vec<u8>)> = select.all(db).await?;
    for ((version, checksum), (_, script)) in applied.iter().zip(migrations) {
        if *checksum != Checksum::of(script).0 {
            let reason = format!("its migration {version} differs from that of this release");
            return Err(Error::invalid("edge.database_url", reason));
        }
    }
    Ok(applied.len())
}

async fn apply(pool: &Pool, migrations: Migrations<'_>) -> Result<()> {
    let mut tx = Transaction::begin(pool, pool.settings().timeouts.lock).await?;
    if !tx.is_sqlite() {
        sql!("SELECT pg_advisory_xact_lock($1)", ADVISORY_LOCK).execute(&mut *tx).await?;
    }
    let (time, bytes) =
        if tx.is_sqlite() { ("TIMESTAMP", "BLOB") } else { ("TIMESTAMPTZ", "BYTEA") };
    let create = format!(
        "CREATE TABLE IF NOT EXISTS _sqlx_migrations (version BIGINT PRIMARY KEY,
            description TEXT NOT NULL, installed_on {time} NOT NULL DEFAULT CURRENT_TIMESTAMP,
            success BOOLEAN NOT NULL, checksum {bytes} NOT NULL, execution_time BIGINT NOT NULL)"
    );
    Statement::script(create).execute(&mut *tx).await?;
    let insert = "INSERT INTO _sqlx_migrations
        (version, description, success, checksum, execution_time) VALUES ($1, $2, TRUE, $3, $4)";
    let applied = count_applied(&mut tx, migrations.all).await?;
    for (version, &(name, script)) in (1_i64..).zip(migrations.all).skip(applied) {
        let started = Instant::now();
        let text = migrations.script(version as usize, tx.is_sqlite());
        if let Err(mut error) = Statement::script(text).slow().execute(&mut *tx).await {
            error.message = format!("migration {version} failed: {}", error.message);
            return Err(error);
        }
        let elapsed_ns = started.elapsed().as_nanos() as i64;
        sql!(insert, version, name, Checksum::of(script), elapsed_ns).execute(&mut *tx).await?;
    }
    tx.commit().await
}

/// SQLite grants the exclusive lock only if no other connection has the file open. The pool has one
/// connection, and replaces it once the schema has changed, which releases the lock.
async fn apply_exclusively(pool: &Pool, migrations: Migrations<'_>) -> Result<()> {
    Statement::script("PRAGMA locking_mode = EXCLUSIVE").execute(pool).await?;
    apply(pool, migrations).await.map_err(|error| match Fault::of(&error) {
        Some(Fault::Locked) => in_use("another process has the file open"),
        _ => error,
    })?;
    // A migration may have changed only rows. The next read then releases the lock.
    Statement::script("PRAGMA locking_mode = NORMAL; PRAGMA schema_version").execute(pool).await?;
    Ok(())
}

/// A running edge polls at least once a second. Release 88ac380 does not name its sessions.
async fn ensure_no_other_release(pool: &Pool) -> Result<()> {
    let select =
        "SELECT format('session %s from %s', pid, COALESCE(host(client_addr), 'localhost'))
        FROM pg_stat_activity
        WHERE datname = current_database() AND usename = session_user
            AND state_change > now() - interval '2 seconds'
            AND application_name NOT LIKE $1 || $2 || ' %'
            AND (application_name LIKE $1 || '%' OR application_name =
                (SELECT reset_val FROM pg_settings WHERE name = 'application_name'))";
    let settings = pool.settings();
    let started = Instant::now();
    loop {
        let select = sql!(select, APPLICATION, settings.migrations.to_string());
        let Some((session,)) = select.optional::<(String,)>(pool).await? else { return Ok(()) };
        if started.elapsed() > settings.timeouts.lock {
            return Err(in_use(&format!("{session} is active")));
        }
        sleep(RETRY_DELAY).await;
    }
}

fn in_use(cause: &str) -> Error {
    let message =
        "stop all edge processes of earlier releases before this one migrates the database";
    Code::CONFLICT.error(message).caused_by(cause)
}
