//! The SQL database: connection pools, migrations and transactions.

mod batched;
pub mod columns;
mod commits;
pub mod counters;
pub mod created;
mod fault;
pub mod group_commit;
pub mod keys;
pub mod lists;
mod migrations;
mod pool;
pub mod postgres_tls;
mod session;
mod statement;
mod table;
mod transaction;
pub(crate) mod vault;
mod wildcards;
pub mod writes;

use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{fs, io};

use mutants::ProcessMutant;
use secrecy::ExposeSecret as _;
use sqlx::any::AnyConnectOptions;
use sqlx::sqlite::SqliteConnectOptions;
use tokio::sync::watch;

use self::session::Settings;
use crate::config::Config;
use crate::config::database::Timeouts;
use crate::error::{Error, Result};
use crate::progress::Progress;

pub use self::batched::Batched;
pub use self::columns::{row, text_enum};
pub use self::commits::{CommitSlot, Commits};
pub use self::fault::Fault;
pub use self::migrations::{Migration, Migrations};
pub use self::pool::{Connection, Pool};
pub use self::statement::{Executor, Row, Statement, sql};
pub use self::table::Table;
pub use self::transaction::Transaction;
pub use self::vault::{Sealed, Vault};
pub use self::writes::{Step, Write, Writes, fields};

const SQLITE_READERS: u32 = 4;
const LOCK_POLL_INTERVAL: Duration = Duration::from_millis(20);

#[derive(Clone)]
pub struct Store {
    pub reader: Pool,
    /// One connection on SQLite, so that writers queue here instead of polling the file lock. On
    /// PostgreSQL three quarters of them, so that writers that wait for a lock leave some free.
    pub writer: Pool,
    pub commits: Arc<Commits>,
    /// For frequent single statements.
    pub batched: Batched,
    /// May use every connection that can write, ahead of those that queue for `writer`.
    priority_writer: Pool,
    pub is_sqlite: bool,
    /// Encrypts the columns with personal data.
    pub vault: Arc<Vault>,
    pub job_polls: Arc<Progress>,
    /// Wakes this process's job workers ahead of their next poll.
    new_jobs: watch::Sender<()>,
}

impl Store {
    /// Connects and migrates. A missing SQLite file is created.
    pub async fn open(config: &Config, migrations: Migrations<'_>) -> Result<Self> {
        sqlx::any::install_default_drivers();
        // A missing key is refused before a migration has changed anything.
        let keys = keys::load(config)?;
        let file = sqlite_file(config)?;
        let timeouts = config.database.timeouts();
        let options = config.database_url.expose_secret().parse::<AnyConnectOptions>();
        let mut options = options.map_err(|error| invalid_url(error.to_string()))?;
        let is_sqlite = file.is_some();
        if !is_sqlite {
            postgres_tls::require(config, &mut options.database_url)
                .map_err(|error| invalid_url(error.to_string()))?;
        }
        let settings = Settings { options, is_sqlite, timeouts, migrations: migrations.all.len() };
        let _lock = match &file {
            Some(file) => Some(prepare(file, timeouts.maintenance).await?),
            None => None,
        };
        let (writer, priority_writer, reader) = if is_sqlite {
            let pool = Pool::new(settings.clone(), 1);
            (pool.writer(1), pool, Pool::new(settings, SQLITE_READERS))
        } else {
            let size = config.database.max_connections;
            let pool = Pool::new(settings, size);
            // Reads keep an eighth, so that they go on while commits wait for a standby.
            let all_writes = pool.writer(size - size / 8);
            (all_writes.writer(size - size / 4), all_writes, pool)
        };
        connect(&writer).await.map_err(|error| {
            let cause = postgres_tls::explain(error.cause.unwrap_or(error.message));
            Error::unavailable("the database (edge.database_url)", cause)
        })?;
        Box::pin(migrations::run(&writer, migrations)).await?;
        let vault = Arc::new(Vault::load(keys, &writer).await?);
        let job_polls = Arc::default();
        let new_jobs = watch::Sender::new(());
        let batched = Batched::new(writer.clone());
        // On SQLite, priority would leave all other writers one turn per batch.
        let first = if is_sqlite { &writer } else { &priority_writer };
        let commits = Arc::new(Commits::spawn(first.clone(), writer.clone(), new_jobs.clone()));
        Ok(Self {
            reader,
            writer,
            commits,
            batched,
            priority_writer,
            is_sqlite,
            vault,
            job_polls,
            new_jobs,
        })
    }

    pub fn timeouts(&self) -> &Timeouts {
        &self.writer.settings().timeouts
    }

    /// Begins a write transaction. Using the pools while it is open can deadlock.
    #[crate::boxed]
    pub async fn begin(&self) -> Result<Transaction> {
        Box::pin(Transaction::begin(&self.writer, self.timeouts().lock)).await
    }

    /// Begins a transaction that many requests wait for. It does not queue behind other writers,
    /// and on PostgreSQL soon fails with [`Fault::Locked`] instead of waiting for a lock.
    pub async fn begin_priority(&self) -> Result<Transaction> {
        Box::pin(Transaction::begin(&self.priority_writer, self.timeouts().priority_lock)).await
    }

    /// Like [`Self::begin`], but does not queue behind other writers for SQLite's one connection.
    /// On PostgreSQL it can wait for a lock, so it must not use the reserved connections.
    #[crate::boxed]
    pub async fn begin_first(&self) -> Result<Transaction> {
        let pool = if self.is_sqlite { &self.priority_writer } else { &self.writer };
        Transaction::begin(pool, self.timeouts().lock).await
    }

    /// Checks that the database commits writes, and that this release can use its schema.
    #[crate::boxed]
    pub async fn probe(&self) -> Result<()> {
        if ProcessMutant::SharesAnOrderLock.is_planted() {
            return sql!("SELECT 1").execute(&self.reader).await.map(drop);
        }
        migrations::ensure_compatible(&self.priority_writer).await?;
        let mut tx = Transaction::begin(&self.priority_writer, self.timeouts().lock).await?;
        counters::touch(&mut tx).await?;
        tx.commit().await
    }

    /// Commits a transaction that may have enqueued jobs.
    #[crate::boxed]
    pub async fn commit_jobs(&self, tx: Transaction) -> Result<()> {
        tx.commit().await?;
        self.new_jobs.send_replace(());
        Ok(())
    }

    /// Empties SQLite's write-ahead log, which keeps former versions of rows.
    pub async fn truncate_log(&self) -> Result<()> {
        let checkpoint = "PRAGMA wal_checkpoint(TRUNCATE)";
        if self.is_sqlite && sql!(checkpoint).slow().count(&self.writer).await? != 0 {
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

/// Prepares a statement on two connections. Behind a pooler that shares sessions without tracking
/// prepared statements, their names collide now instead of during a sale.
async fn connect(pool: &Pool) -> Result<()> {
    let mut first = pool.acquire().await?;
    if !first.is_sqlite() {
        sql!("SELECT 1").execute(&mut first).await?;
        sql!("SELECT 1").execute(pool).await?;
    }
    Ok(())
}

/// Creates the SQLite file, and takes the lock under which processes start one at a time.
async fn prepare(file: &Path, limit: Duration) -> Result<fs::File> {
    let failed = |error: io::Error| invalid_url(format!("{}: {error}", file.display()));
    create_private(file).map_err(failed)?;
    let path = file.with_added_extension("lock");
    let started = Instant::now();
    let lock = fs::File::create(&path).map_err(failed)?;
    loop {
        match lock.try_lock() {
            Ok(()) => return Ok(lock),
            Err(fs::TryLockError::Error(error)) => return Err(failed(error)),
            Err(_) if started.elapsed() > limit => return Err(Fault::Locked.error(path.display())),
            Err(_) => {}
        }
        tokio::time::sleep(LOCK_POLL_INTERVAL).await;
    }
}

/// The database holds orders, so only its owner may read it. An existing file is not opened:
/// closing it would drop SQLite's POSIX locks in this process.
fn create_private(file: &Path) -> io::Result<()> {
    file.parent().map_or(Ok(()), fs::create_dir_all)?;
    match fs::File::options().write(true).create_new(true).mode(0o600).open(file) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(error),
        _ => Ok(()),
    }
}
