//! Which outcomes a shard must remember, and for how long.

use actors::seat_map::limits::MIN_REMEMBER_MS;
use actors::seat_map::{ClusterVersion, Command, Outcome, Refusal, derived_id};

use super::Observation;

/// The idempotency rules of the entries replayed so far.
#[derive(Default)]
pub(super) struct IdempotencyRules {
    /// The shortest window of any leader.
    window_ms: Option<u64>,
    /// The version of the command being decided.
    pub(super) version: ClusterVersion,
}

impl IdempotencyRules {
    pub(super) fn observe(&mut self, observation: &Observation<'_>) {
        let Observation::Deciding { settings, .. } = observation else { return };
        self.version = settings.version;
        let window_ms = match settings.version >= ClusterVersion::V3 {
            true => settings.idempotency_window_ms,
            false => MIN_REMEMBER_MS,
        };
        self.window_ms = Some(self.window_ms.map_or(window_ms, |ms| ms.min(window_ms)));
    }

    pub(super) fn window_ms(&self) -> u64 {
        self.window_ms.unwrap_or(MIN_REMEMBER_MS)
    }
}

/// Whether this is a refusal under a derived id, which must not outlast its reason. The workload
/// derives ids only for releases, and only at cluster version 3.
pub(super) fn is_temporary(command: &Command, outcome: &Outcome) -> bool {
    outcome.as_ref().is_err_and(|refusal| *refusal != Refusal::IdReused)
        && derived_id::is_derived(command)
}
