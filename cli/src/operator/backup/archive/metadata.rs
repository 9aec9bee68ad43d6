//! Archives a copy of the cluster's metadata whenever it has changed.

use backup::archive::Archive;
use client_sdk::Client;

use crate::base::output::Output;
use crate::operator::backup::errors::BackupError;

pub(super) struct MetadataArchiver<'a> {
    client: &'a Client,
    archive: &'a Archive,
    /// The digest before the last copy that this process has stored.
    digest: Option<u64>,
    /// Only the first of consecutive failures is printed.
    is_failing: bool,
}

impl<'a> MetadataArchiver<'a> {
    pub(super) fn new(client: &'a Client, archive: &'a Archive) -> Self {
        Self { client, archive, digest: None, is_failing: false }
    }

    /// A lasting refusal is only a warning, so that the log is still archived.
    pub(super) async fn catch_up(&mut self, output: Output) -> Result<(), BackupError> {
        let result = self.copy_if_changed().await;
        if result.as_ref().is_err_and(BackupError::is_transient) {
            return result;
        }
        let was_failing = std::mem::replace(&mut self.is_failing, result.is_err());
        let Err(BackupError::Cluster(error)) = result else { return result };
        if !was_failing {
            output.warn(&format!("seasons, tenants and credentials were not archived: {error}"));
        }
        Ok(())
    }

    async fn copy_if_changed(&mut self) -> Result<(), BackupError> {
        let digest = Some(self.client.metadata_digest().await?);
        if digest != self.digest {
            let copy = self.client.export_metadata().await?;
            // The newest copy must sort last, even if the nodes' log times differ.
            let previous_ms = self.archive.metadata_times().await?.pop().unwrap_or(0);
            let time_ms = copy.time_ms.max(previous_ms + 1);
            self.archive.put_metadata(time_ms, copy.metadata.into()).await?;
            self.digest = digest;
        }
        Ok(())
    }
}
