//! The parts of bundles whose recovery has failed, for health checks and metrics.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use actors::ids::{HoldId, TripId};
use parking_lot::Mutex;
use proto::pb;
use tokio::time::Instant;

/// A part that is not reported again for this long was settled, or has another leader.
const FORGET_AFTER: Duration = Duration::from_secs(6);

pub(super) type PartId = (TripId, HoldId);

/// For each part, when its recovery last failed, and the trip that made it fail.
#[derive(Default)]
pub(crate) struct StuckParts(Mutex<BTreeMap<PartId, (Instant, String)>>);

impl StuckParts {
    pub(super) fn record(&self, part: &PartId, failure: Option<&pb::Problem>) {
        match failure {
            Some(why) => self.0.lock().insert(part.clone(), (Instant::now(), why.trip_id.clone())),
            None => self.0.lock().remove(part),
        };
    }

    pub(super) fn forget_old(&self, recovering: &BTreeSet<PartId>) {
        self.0
            .lock()
            .retain(|part, (at, _)| at.elapsed() < FORGET_AFTER || recovering.contains(part));
    }

    pub(crate) fn status(&self) -> Option<pb::StuckBundles> {
        let parts = self.0.lock();
        let ((trip, bundle), (_, waits_for)) = parts.first_key_value()?;
        Some(pb::StuckBundles {
            count: BTreeSet::from_iter(parts.keys().map(|(_, bundle)| bundle)).len() as u64,
            trip_id: trip.to_string(),
            bundle_id: bundle.as_bytes().to_vec().into(),
            waits_for_trip_id: waits_for.clone(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_bundle_is_stuck_until_its_parts_are_recovered_or_no_longer_reported() {
        let stuck = StuckParts::default();
        let parts = ["a", "b"].map(|it| (TripId::new(it).unwrap(), HoldId::from_u128(1).unwrap()));
        let failure = pb::Problem { trip_id: "c".into(), ..Default::default() };
        parts.iter().for_each(|part| stuck.record(part, Some(&failure)));
        assert_eq!(stuck.status().unwrap().count, 1);
        tokio::time::advance(FORGET_AFTER).await;
        stuck.forget_old(&[parts[1].clone()].into());
        assert_eq!(stuck.status().unwrap().trip_id, "b");
        stuck.record(&parts[1], None);
        assert_eq!(stuck.status(), None);
    }
}
