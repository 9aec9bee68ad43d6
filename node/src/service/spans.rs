//! Tracing spans for a hold's arrival, routing and reply.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use proto::ids::{HoldId, ShardId};
use proto::spans::{NODE_HOLD, NODE_REPLY, SHARD_ROUTE, TARGET};
use tracing::trace_span;

use super::reply_sinks::Tagged;
use crate::wire::RoutedRef;

/// A stream's in-flight holds by tag. Empty unless hold tracing is enabled.
#[derive(Default)]
pub(super) struct TracedHolds(Mutex<BTreeMap<u32, HoldId>>);

impl TracedHolds {
    /// Records an admitted hold.
    #[cold]
    pub(super) fn add(&self, tag: u32, hold: HoldId) {
        self.0.lock().insert(tag, hold);
    }

    /// Emits the reply span of each traced hold in `answers`.
    #[cold]
    pub(super) fn replied(&self, answers: &[Tagged]) {
        let mut traced = self.0.lock();
        for Tagged { tag, answer: (answer, _), .. } in answers {
            if let Some(hold) = traced.remove(tag) {
                replied(hold, answer.code());
            }
        }
    }
}

/// If the command creates a hold, emits the arrival span and returns the hold id.
#[cold]
pub(super) fn arrived(routed: &RoutedRef<'_>) -> Option<HoldId> {
    let hold = routed.command.new_hold()?;
    let _ = trace_span!(target: TARGET, NODE_HOLD, %hold, trip = %routed.trip);
    Some(hold)
}

/// Emits the routing span.
#[cold]
pub(super) fn routed(hold: HoldId, routed: &RoutedRef<'_>, shard: ShardId) {
    let trip = &routed.trip;
    let shard = shard.get();
    let _ = trace_span!(target: TARGET, SHARD_ROUTE, %hold, %trip, shard);
}

/// Emits the reply span.
#[cold]
pub(super) fn replied(hold: HoldId, outcome: &str) {
    let _ = trace_span!(target: TARGET, NODE_REPLY, %hold, %outcome);
}
