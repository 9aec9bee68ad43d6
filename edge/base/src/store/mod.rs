//! The SQL database: connection pools, migrations and transactions.

pub mod bulk_insert;
pub mod columns;
pub mod counters;
pub mod keys;
mod statement;
mod table;
mod vault;

use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use secrecy::ExposeSecret as _;
use sqlx::any::AnyPoolOptions;
use sqlx::migrate::{Migration, MigrationType, Migrator};
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{AnyPool, Executor as _, SqlSafeStr as _};
use tokio::sync::watch;
use tokio::task::spawn_blocking;

use crate::config::Config;
use crate::error::{Error, Result};

pub use self::columns::{row, text_enum};
pub use self::statement::{Row, Statement, sql};
pub use self::table::Table;
pub use self::vault::{Sealed, Vault};

pub type Transaction = sqlx::Transaction<'static, sqlx::Any>;

/// `synchronous = FULL` makes commits survive a power cut in WAL mode. `secure_delete` overwrites
/// deleted values; `FAST` would leave them in free pages.
const SQLITE_SETUP: &str = "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;
    PRAGMA cache_size = -65536; PRAGMA wal_autocheckpoint = 16384; PRAGMA temp_store = MEMORY;
    PRAGMA secure_delete = ON;";

const ACQUIRE_TIMEOUT: Duration = Duration::from_secs(5);
const POSTGRES_CONNECTIONS: u32 = 16;
const SQLITE_READERS: u32 = 4;

#[derive(Clone)]
pub struct Store {
    pub reader: AnyPool,
    /// One connection on SQLite, so that writers queue here instead of polling the file lock.
    pub writer: AnyPool,
    pub is_sqlite: bool,
    /// Encrypts the columns with personal data.
    pub vault: Arc<Vault>,
    /// Wakes this process's job workers ahead of their next poll.
    new_jobs: watch::Sender<()>,
}

impl Store {
    /// Connects and migrates. A missing SQLite file is created.
    pub async fn open(
        config: &Config,
        migrations: &[(&'static str, &'static str)],
    ) -> Result<Self> {
        sqlx::any::install_default_drivers();
        let url = config.database_url.expose_secret();
        let options = AnyPoolOptions::new().acquire_timeout(ACQUIRE_TIMEOUT);
        let failed = |error| Error::unavailable("the database (edge.database_url)", error);
        let file = sqlite_file(config)?;
        let _lock = match file.clone() {
            Some(file) => {
                Some(spawn_blocking(move || prepare(&file)).await.map_err(Error::internal)??)
            }
            None => None,
        };
        let (writer, reader) = if file.is_some() {
            let options = options.test_before_acquire(false).after_connect(|connection, _| {
                Box::pin(async move { connection.execute(SQLITE_SETUP).await.map(drop) })
            });
            let writer = options.clone().max_connections(1).connect(url).await.map_err(failed)?;
            (writer, options.max_connections(SQLITE_READERS).connect_lazy(url)?)
        } else {
            let pool = options.max_connections(POSTGRES_CONNECTIONS).connect(url).await;
            pool.map(|pool| (pool.clone(), pool)).map_err(failed)?
        };
        migrator(migrations).run(&writer).await.map_err(|error| invalid_url(error.to_string()))?;
        let vault = Arc::new(Vault::load(config, &writer).await?);
        let new_jobs = watch::Sender::new(());
        Ok(Self { reader, writer, is_sqlite: file.is_some(), vault, new_jobs })
    }

    /// Begins a write transaction. Using the pools while it is open can deadlock.
    pub async fn begin(&self) -> Result<Transaction> {
        let statement = if self.is_sqlite { "BEGIN IMMEDIATE" } else { "BEGIN" };
        let pool = self.writer.clone();
        // A client disconnect cancels its handler. The task lets BEGIN finish, so that a connection
        // never returns to the pool inside an untracked transaction.
        let begun = tokio::spawn(async move { pool.begin_with(statement).await });
        Ok(begun.await.map_err(Error::internal)??)
    }

    /// Commits a transaction that may have enqueued jobs.
    pub async fn commit_jobs(&self, tx: Transaction) -> Result<()> {
        tx.commit().await?;
        self.new_jobs.send_replace(());
        Ok(())
    }

    /// Empties SQLite's write-ahead log, which keeps former versions of rows.
    pub async fn truncate_log(&self) -> Result<()> {
        let checkpoint = "PRAGMA wal_checkpoint(TRUNCATE)";
        if self.is_sqlite && sql!(checkpoint).count(&self.writer).await? != 0 {
            return Err(Error::unavailable("the database", "a reader blocks the checkpoint"));
        }
        Ok(())
    }

    pub fn watch_jobs(&self) -> watch::Receiver<()> {
        self.new_jobs.subscribe()
    }
}

/// The database file, or `None` for PostgreSQL.
pub fn sqlite_file(config: &Config) -> Result<Option<PathBuf>> {
    let url = config.database_url.expose_secret();
    match url.split_once(':') {
        Some(("postgres" | "postgresql", _)) => Ok(None),
        Some(("sqlite", rest)) if !rest.contains(":memory:") && !rest.contains("mode=memory") => {
            let options = url.parse::<SqliteConnectOptions>();
            let options = options.map_err(|error| invalid_url(error.to_string()))?;
            Ok(Some(options.get_filename().to_owned()))
        }
        _ => Err(invalid_url("must be sqlite://FILE or postgres://HOST/DATABASE".into())),
    }
}

fn invalid_url(reason: String) -> Error {
    Error::invalid("edge.database_url", reason)
}

/// Creates the file and takes the migration lock, which sqlx has only for PostgreSQL.
fn prepare(file: &Path) -> Result<fs::File> {
    create_private(file)
        .and_then(|()| fs::File::create(file.with_added_extension("lock")))
        .and_then(|lock| lock.lock().map(|()| lock))
        .map_err(|error| invalid_url(format!("{}: {error}", file.display())))
}

/// The database holds signing keys, so only its owner may read it. An existing file is not opened:
/// closing it would drop SQLite's POSIX locks in this process.
fn create_private(file: &Path) -> io::Result<()> {
    file.parent().map_or(Ok(()), fs::create_dir_all)?;
    match fs::File::options().write(true).create_new(true).mode(0o600).open(file) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(error),
        _ => Ok(()),
    }
}

fn migrator(migrations: &[(&'static str, &'static str)]) -> Migrator {
    let migrations = (1..).zip(migrations).map(|(version, &(name, text))| {
        Migration::new(version, name.into(), MigrationType::Simple, text.into_sql_str(), false)
    });
    Migrator::with_migrations(migrations.collect())
}
