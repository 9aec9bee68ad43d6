//! A `seatgrid feed tail` process in a consumer group.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};

use super::process::{Process, Seatgrid};
use super::wait::until;

pub(super) struct Consumer {
    pub(super) process: Process,
    seatgrid: Seatgrid,
}

impl Consumer {
    pub(super) fn new(seatgrid: &Seatgrid) -> Self {
        Self { process: Process::new("consumer", &seatgrid.directory), seatgrid: seatgrid.clone() }
    }

    pub(super) fn start(&self) -> Result<()> {
        self.process.start(self.seatgrid.command("feed tail --group chaos -o json --timeout 60s"))
    }

    /// Requires that it prints every change that the feed has now, and returns their number.
    ///
    /// Where an exit is allowed, it may report an error once and is started again.
    pub(super) async fn check(&self) -> Result<usize> {
        let feed = until(async || self.seatgrid.run("feed tail --no-follow -o json").await).await?;
        until(async || {
            self.process.check_exit()?;
            if let Some(status) = self.process.exit_status() {
                ensure!(!status.success(), "the consumer exited without an error");
                self.start()?;
            }
            let printed = std::fs::read_to_string(self.process.stdout())?;
            let printed = BTreeSet::from_iter(printed.lines());
            let missed = Vec::from_iter(feed.lines().filter(|line| !printed.contains(line)));
            ensure!(missed.is_empty(), "{} changes were missed, first {}", missed.len(), missed[0]);
            Ok(feed.lines().count())
        })
        .await
    }
}
