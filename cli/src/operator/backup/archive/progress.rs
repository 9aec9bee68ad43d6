//! Reports an archive's progress to the cluster, which keeps the log after it.

use std::convert::Infallible;
use std::time::Duration;

use client_sdk::pb;
use client_sdk::pb::record_backup_request::Event;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::base::output::Output;
use crate::operator::backup::cluster::Cluster;

/// Each report is a write to the metadata group.
const MIN_INTERVAL: Duration = Duration::from_secs(1);

/// Unchanged progress is reported too, to keep the log during a long round or a store's outage.
const MAX_INTERVAL: Duration = Duration::from_secs(10);

pub(super) struct Reporter<'a> {
    cluster: &'a Cluster,
    progress: watch::Receiver<pb::ArchiveProgress>,
    output: Output,
    /// Only the first of consecutive failures is printed.
    is_failing: bool,
}

impl<'a> Reporter<'a> {
    pub(super) fn new(
        cluster: &'a Cluster,
        progress: watch::Receiver<pb::ArchiveProgress>,
        output: Output,
    ) -> Self {
        Self { cluster, progress, output, is_failing: false }
    }

    /// A failure is only a warning, since archiving works without the metadata group.
    pub(super) async fn report(&mut self) {
        let progress = self.progress.borrow_and_update().clone();
        let result = self.cluster.record(Event::Archive(progress)).await;
        let was_failing = std::mem::replace(&mut self.is_failing, result.is_err());
        if let Err(error) = result
            && !was_failing
        {
            let what = "the cluster has not recorded the archive's progress, and may purge its log";
            self.output.warn(&format!("{what}: {error}"));
        }
    }

    pub(super) async fn keep_reporting(&mut self) -> Infallible {
        loop {
            sleep(MIN_INTERVAL).await;
            let _ = timeout(MAX_INTERVAL - MIN_INTERVAL, self.progress.changed()).await;
            self.report().await;
        }
    }
}
