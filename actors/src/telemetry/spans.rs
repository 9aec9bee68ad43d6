//! The spans that a shard emits for a hold; see [`proto::spans`].
//!
//! With tracing disabled, the only cost is one atomic load per batch or entry.

use proto::spans::{LOG_PROPOSE, SEAT_MAP_HOLD, SHARD_APPLY, TARGET, TRIP_ADMIT};
use tracing::{Level, span_enabled, trace_span};

use crate::ids::{HoldId, LogPosition, ShardId};
use crate::seat_map::Command;

/// Whether hold tracing is enabled.
#[inline]
#[must_use]
pub fn is_followed() -> bool {
    span_enabled!(target: TARGET, Level::TRACE)
}

/// The id of the hold that a command creates. Holds inside a batch are not traced.
#[must_use]
pub fn hold_of(command: &Command) -> Option<HoldId> {
    command.borrowed().new_hold()
}

/// `outcome`: the answer's code, or `PROPOSE` where the log has to decide.
#[cold]
pub(crate) fn trip_admit(shard: ShardId, trip: &str, hold: HoldId, outcome: &str) {
    let _ = trace_span!(target: TARGET, TRIP_ADMIT, %hold, %trip, shard = shard.get(), %outcome);
}

/// `commands`: how many the entry has.
#[cold]
pub(crate) fn log_propose(shard: ShardId, trip: &str, hold: HoldId, commands: usize) {
    let _ = trace_span!(target: TARGET, LOG_PROPOSE, %hold, %trip, shard = shard.get(), commands);
}

/// `own`: this replica has proposed the entry, and answers.
#[cold]
pub(crate) fn shard_apply(shard: ShardId, at: LogPosition, trip: &str, hold: HoldId, own: bool) {
    let shard = shard.get();
    let index = at.index().get();
    let slot = at.slot();
    let _ = trace_span!(target: TARGET, SHARD_APPLY, %hold, %trip, shard, index, slot, own);
}

/// Records the outcome. Follows [`shard_apply`].
#[cold]
pub(crate) fn seat_map_hold(shard: ShardId, hold: HoldId, own: bool, outcome: &str) {
    let _ = trace_span!(target: TARGET, SEAT_MAP_HOLD, %hold, shard = shard.get(), own, %outcome);
}
