//! Activation of cluster versions.
//!
//! A version is active once an entry of it is applied. It never decreases: a new leader continues
//! with the version of the last entry in its log, even while a replica is unreachable.
//!
//! 1. A leader writes no entry below [`ClusterVersion::OLDEST_LIVE`]. Every node can read that
//!    version, so a majority activates it with the first entry. Until then a shard that is new or
//!    has older data serves no read.
//! 2. The leader writes a higher version once every replica has reported it.

use raft::Leadership;
use tracing::info;

use super::{ReadFailure, Shard};
use crate::seat_map::ClusterVersion;

impl Shard {
    /// On the leader, proposes an entry if that activates a newer version.
    pub(super) fn propose_upgrade(&mut self) {
        if self.progress.version == ClusterVersion::LATEST {
            return;
        }
        let Some(log) = &self.proposer.log else { return };
        let sequencer = &mut self.proposer.sequencer;
        if let Some(supported) = ClusterVersion::new(log.supported_version()) {
            sequencer.raise_version(supported);
        }
        if sequencer.version() > self.progress.version {
            sequencer.mark_time(self.clock.monotonic_ms());
        }
    }

    /// Whether the active version is one that a node may serve.
    pub(super) fn has_live_version(&self) -> bool {
        self.progress.version >= ClusterVersion::OLDEST_LIVE
    }

    /// Sends a read to the leader while the active version is one that is only replayed.
    pub(super) fn check_version(&self) -> Result<(), ReadFailure> {
        // A shard without a log replays a backup, which is read at its own version.
        if self.has_live_version() || self.proposer.log.is_none() {
            return Ok(());
        }
        let Leadership { leader, leads, .. } = self.leadership();
        Err(ReadFailure::NotLeader { leader, leads })
    }

    /// Records the version of an applied entry or a restored snapshot.
    pub(super) fn activate_version(&mut self, version: ClusterVersion) {
        if version > self.progress.version {
            info!(shard = %self.id, %version, "cluster version is active");
            self.progress.version = version;
            self.answers.metrics.cluster_version = version;
            self.proposer.sequencer.raise_version(version);
        }
    }
}
