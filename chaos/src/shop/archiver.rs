//! A `seatgrid backup archive` process. Each history of the cluster has its own archive, and a
//! backup from its beginning.

use std::sync::atomic::{AtomicU32, Ordering};

use anyhow::{Context as _, Result, ensure};
use parking_lot::Mutex;

use super::process::{Process, Seatgrid};
use super::wait::until;

pub(super) struct Archiver {
    pub(super) process: Process,
    seatgrid: Seatgrid,
    last_number: AtomicU32,
    archive: Mutex<String>,
    first_backup: Mutex<String>,
}

impl Archiver {
    pub(super) fn new(seatgrid: &Seatgrid) -> Self {
        Self {
            process: Process::new("archiver", &seatgrid.directory),
            seatgrid: seatgrid.clone(),
            last_number: AtomicU32::new(0),
            archive: Mutex::default(),
            first_backup: Mutex::default(),
        }
    }

    fn unused_path(&self, kind: &str) -> String {
        format!("{kind}-{}", self.last_number.fetch_add(1, Ordering::Relaxed) + 1)
    }

    pub(super) fn start(&self) -> Result<()> {
        let line =
            format!("backup archive {} --follow --interval 2s --timeout 60s", self.archive.lock());
        self.process.start(self.seatgrid.command(&line))
    }

    pub(super) async fn begin_archive(&self) -> Result<()> {
        *self.archive.lock() = self.unused_path("archive");
        let backup = self.back_up().await?;
        *self.first_backup.lock() = backup;
        self.catch_up().await?;
        self.start()
    }

    async fn catch_up(&self) -> Result<()> {
        let line = format!("backup archive {}", self.archive.lock());
        until(async || self.seatgrid.run(&line).await).await.map(drop)
    }

    /// Returns the path of a new backup.
    pub(super) async fn back_up(&self) -> Result<String> {
        until(async || {
            let path = self.unused_path("backup");
            self.seatgrid.run(&format!("backup create {path} --max-rate 0")).await.map(|_| path)
        })
        .await
    }

    fn source(&self) -> String {
        format!("{} --archive {}", self.first_backup.lock(), self.archive.lock())
    }

    /// The arguments of `backup restore` for the end of the archive.
    pub(super) fn latest(&self) -> String {
        format!("{} --to latest", self.source())
    }

    /// Requires that the archiver refuses the cluster's new history and leaves its archive intact.
    pub(super) async fn check_refusal(&self) -> Result<()> {
        self.process.wait().await.context("the cluster has a new history")?;
        let has_failed = self.process.exit_status().is_some_and(|status| !status.success());
        ensure!(has_failed, "the archiver exited without an error");
        self.check_restore(&self.latest()).await
    }

    /// Requires that the running archiver gets past `time` on every shard.
    pub(super) async fn check_reaches(&self, time: jiff::Timestamp) -> Result<()> {
        until(async || self.check_restore(&format!("{} --to {time:.3}", self.source())).await).await
    }

    async fn check_restore(&self, source: &str) -> Result<()> {
        let scratch = self.unused_path("restored");
        self.seatgrid.run(&format!("backup restore {source} --id 1 --data-dir {scratch}")).await?;
        self.seatgrid.run(&format!("backup verify {}", self.source())).await.map(drop)
    }
}
