//! The edges' database.

mod postgres;
mod proxy;

use std::path::{Path, PathBuf};

use anyhow::{Result, bail};
use rustix::process::Signal;

pub(super) use self::postgres::Postgres;
pub(super) use self::proxy::Mode;
use super::process::Process;

const SQLITE_FILES: [&str; 2] = ["edge.db", "edge.db-wal"];

pub(super) enum Database {
    Postgres(Box<Postgres>),
    /// The directory of its files.
    Sqlite(PathBuf),
}

impl Database {
    /// Uses PostgreSQL if it is installed, unless `sqlite` is set.
    pub(super) async fn create(directory: &Path, sqlite: bool) -> Result<Self> {
        match postgres::programs().filter(|_| !sqlite) {
            Some(programs) => {
                Ok(Self::Postgres(Box::new(Postgres::create(programs, directory).await?)))
            }
            None => Ok(Self::Sqlite(directory.to_owned())),
        }
    }

    pub(super) fn postgres(&self) -> Result<&Postgres> {
        match self {
            Self::Postgres(postgres) => Ok(postgres),
            Self::Sqlite(_) => bail!("PostgreSQL is not in use"),
        }
    }

    /// One for each edge.
    pub(super) fn urls(&self) -> Vec<String> {
        match self {
            Self::Postgres(postgres) => postgres.urls(),
            Self::Sqlite(_) => vec![format!("sqlite://{}", SQLITE_FILES[0])],
        }
    }

    /// With SQLite, freezes `edge` to copy the files as a file system snapshot would.
    pub(super) async fn back_up(&self, edge: &Process) -> Result<()> {
        match self {
            Self::Postgres(postgres) => postgres.back_up().await,
            Self::Sqlite(directory) => {
                edge.signal(Signal::STOP)?;
                // Lets a write that is in progress finish.
                tokio::time::sleep(super::wait::POLL).await;
                copy_files(directory, &directory.join("database-backup"))?;
                edge.signal(Signal::CONT)
            }
        }
    }

    /// Restores the last backup. The edges must be stopped.
    pub(super) async fn restore(&self) -> Result<()> {
        match self {
            Self::Postgres(postgres) => postgres.restore().await,
            Self::Sqlite(directory) => copy_files(&directory.join("database-backup"), directory),
        }
    }
}

fn copy_files(from: &Path, to: &Path) -> Result<()> {
    std::fs::create_dir_all(to)?;
    for name in SQLITE_FILES {
        std::fs::copy(from.join(name), to.join(name))?;
    }
    Ok(())
}
