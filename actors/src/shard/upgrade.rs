//! Activation of cluster versions.
//!
//! The leader writes entries at the highest version that every replica has reported. A version is
//! active once such an entry is applied. It never decreases: a new leader continues with the
//! version of the last entry in its log, even while a replica is unreachable.

use tracing::info;

use super::Shard;
use crate::seat_map::ClusterVersion;

impl Shard {
    /// On the leader, proposes a newer version if all replicas support one.
    pub(super) fn propose_upgrade(&mut self) {
        let Some(log) =
            self.proposer.log.as_ref().filter(|_| self.progress.version < ClusterVersion::LATEST)
        else {
            return;
        };
        if let Some(supported) = ClusterVersion::new(log.supported_version())
            && supported > self.progress.version
        {
            self.proposer.sequencer.raise_version(supported);
            self.proposer.sequencer.mark_time(self.clock.monotonic_ms());
        }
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
