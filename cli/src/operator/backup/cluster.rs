//! The connection to the cluster that is backed up.

use std::collections::BTreeSet;
use std::num::NonZeroU64;
use std::time::Duration;

use client_sdk::Client;
use client_sdk::pb::record_backup_request::Event;
use tokio::time::{Instant, sleep};

use super::errors::BackupError;
use crate::base::failure::Failure;
use crate::base::history;
use crate::context::Context;

const RETRY_DELAY: Duration = Duration::from_millis(100);

/// Time after which a record is not sent again. A new cluster has no metadata group for a moment.
const RECORD_RETRY_TIME: Duration = Duration::from_secs(3);

/// A cluster in one history. After a restore or unsafe recovery, all calls fail.
pub(super) struct Cluster {
    pub(super) client: Client,
    pub(super) history: u64,
}

impl Cluster {
    pub(super) async fn connect(context: &Context) -> Result<Self, Failure> {
        let client = context.client().await?;
        let (client, history) = history::pin(&client).await.map_err(BackupError::from)?;
        Ok(Self { client, history })
    }

    /// The cluster's random identity. `None` until its metadata group has started.
    pub(super) async fn uid(&self) -> Result<Option<NonZeroU64>, BackupError> {
        let started = Instant::now();
        loop {
            let uid = NonZeroU64::new(self.client.export_metadata().await?.cluster_uid);
            if uid.is_some() || started.elapsed() >= RECORD_RETRY_TIME {
                return Ok(uid);
            }
            sleep(RETRY_DELAY).await;
        }
    }

    /// The client addresses that the nodes advertise.
    pub(super) async fn addresses(&self) -> Result<BTreeSet<String>, BackupError> {
        let started = Instant::now();
        let timeout = self.client.options().deadline;
        loop {
            match self.client.topology().await {
                Err(error) if error.is_retryable() && started.elapsed() < timeout => {
                    sleep(RETRY_DELAY).await;
                }
                topology => {
                    let addresses = topology?.nodes.into_iter().map(|node| node.endpoint);
                    return Ok(addresses.filter(|address| !address.is_empty()).collect());
                }
            }
        }
    }

    /// Stores an event in the cluster's metadata.
    pub(super) async fn record(&self, event: Event) -> Result<(), BackupError> {
        let started = Instant::now();
        // A late copy of a report only makes the nodes keep more log, until the next report.
        let is_report = !matches!(event, Event::ForgetArchives(_));
        loop {
            match self.client.record_backup(event.clone()).await {
                Err(error @ client_sdk::Error::Unknown { .. }) if !is_report => {
                    return Err(error.into());
                }
                Err(error) if error.is_retryable() && started.elapsed() < RECORD_RETRY_TIME => {
                    sleep(RETRY_DELAY).await;
                }
                result => return Ok(result?),
            }
        }
    }
}
