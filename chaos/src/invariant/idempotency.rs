//! Which outcomes a shard must remember, and for how long.

use actors::ids::TripId;
use actors::seat_map::limits::MIN_REMEMBER_MS;
use actors::seat_map::{Command, Outcome, Refusal, RejectionCode, derived_id};
use xxhash_rust::xxh3::xxh3_64;

use super::Observation;
use crate::trips::is_priced;

/// The idempotency rules of the entries replayed so far.
#[derive(Default)]
pub(super) struct IdempotencyRules {
    /// The shortest window of any leader.
    window_ms: Option<u64>,
}

impl IdempotencyRules {
    pub(super) fn observe(&mut self, observation: &Observation<'_>) {
        let Observation::Deciding { settings, .. } = observation else { return };
        let window_ms = settings.idempotency_window_ms;
        self.window_ms = Some(self.window_ms.map_or(window_ms, |ms| ms.min(window_ms)));
    }

    pub(super) fn window_ms(&self) -> u64 {
        self.window_ms.unwrap_or(MIN_REMEMBER_MS)
    }
}

/// Whether a retry must be decided again. That holds for the steps of a bundle, and for refusals
/// that must not outlast their reason: those of a pinned part, and those under a derived id. The
/// workload never derives the id of a late confirm.
pub(super) fn is_temporary(command: &Command, outcome: &Outcome) -> bool {
    !command.body.is_deduplicated()
        || outcome.as_ref().is_err_and(|refusal| {
            matches!(
                refusal.rejection_code(),
                Some(RejectionCode::Pinned | RejectionCode::NamesChanged)
            ) || *refusal != Refusal::IdReused && derived_id::is_derived(command)
        })
}

/// Tells apart the trips on which the parts of a bundle share their ids. 0 for all other trips.
pub(crate) fn id_scope(trip: &TripId) -> u64 {
    if is_priced(trip) { xxh3_64(trip.as_str().as_bytes()) } else { 0 }
}
