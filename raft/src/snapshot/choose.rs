//! Chooses the generation with which a shard starts. The first of these that the log continues:
//!
//! 1. The newest generation that verifies.
//! 2. None, if the log is whole.
//! 3. The newest generation whose damaged records all have a stand-in. The shard starts damaged.

use std::sync::atomic::Ordering;

use tracing::{info, warn};

use super::kinds::StandIn;
use super::store::Generation;
use super::view::ScanResult;
use super::{DAMAGED, ShardSnapshots, SnapshotError, SnapshotView};

/// A generation that can be used.
struct Candidate {
    generation: Generation,
    found: ScanResult,
    /// The first of its records that need a stand-in.
    damage: Option<SnapshotError>,
}

impl ShardSnapshots {
    /// Returns the damage of the chosen generation.
    pub(super) fn choose_generation(
        &mut self,
        log_reaches: impl Fn(Option<u64>) -> bool,
        stand_in: StandIn,
    ) -> Result<Option<SnapshotError>, SnapshotError> {
        let stored = self.stored_manifests()?;
        let mut chosen = None;
        for (number, manifest) in stored.iter().cloned() {
            let Some((manifest, digest)) = manifest else {
                let error = "its manifest cannot be read";
                warn!(shard = self.group, generation = number, error, "{DAMAGED}");
                continue;
            };
            let last = manifest.last.map(|id| id.index);
            let generation = Generation { number, manifest, digest };
            let Some(candidate) = self.verify_candidate(generation, stand_in)? else { continue };
            if !log_reaches(last) {
                warn!(shard = self.group, generation = number, "snapshot predates the log");
            } else if candidate.damage.is_none() {
                chosen = Some(candidate);
                break;
            } else if chosen.is_none() && !log_reaches(None) {
                chosen = Some(candidate);
            }
        }
        self.lost = chosen.is_none() && !stored.is_empty();
        self.is_missed = chosen.is_none() && !log_reaches(None);
        let damage = match chosen {
            Some(Candidate { generation, found, damage }) => {
                // First, because the garbage is filed under the newest generation.
                *self.newest.lock() = Some(Generation { digest: found.digest, ..generation });
                self.found(found);
                self.drop_newer_than(self.newest_number(), &stored)?;
                damage
            }
            None => {
                // Keep unusable generations, and records without a manifest, until the next write.
                self.clean.store(false, Ordering::Release);
                None
            }
        };
        let generation = self.newest_number();
        info!(shard = self.group, generation, lost = self.lost, "opened snapshots");
        Ok(damage)
    }

    fn verify_candidate(
        &self,
        generation: Generation,
        stand_in: StandIn,
    ) -> Result<Option<Candidate>, SnapshotError> {
        let number = generation.number;
        let report = |error: &SnapshotError| {
            warn!(shard = self.group, generation = number, %error, "{DAMAGED}");
        };
        match SnapshotView::new(self.clone(), generation.clone()).verify(stand_in) {
            Ok((found, damage)) => {
                damage.iter().for_each(report);
                Ok(Some(Candidate { generation, found, damage }))
            }
            // A store-wide error, which says nothing about this generation.
            Err(error @ SnapshotError::Store { .. }) => Err(error),
            Err(error) => {
                report(&error);
                Ok(None)
            }
        }
    }
}
