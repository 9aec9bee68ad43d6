//! Decides whether a refusal is final: whether no other attempt of the command can still run.
//!
//! A client may have sent the same command before, and that attempt may still be on its way. The
//! client can report a refusal only if the delayed attempt will be refused too. That is certain in
//! two cases:
//!
//! 1. The trip has stored the refusal under the command's id.
//! 2. The cause of the refusal is permanent.
//!
//! Example: a cancel without an id finds seat 1A only held, and is refused. That is not stored,
//! because a later cancel derives the same id and must be able to succeed. It is not permanent
//! either: the buyer can confirm, and the delayed attempt would then cancel the booking. So it is
//! not final. If the hold has been released instead, nothing can revive it, and the refusal is final.

use mutants::FaultMutant;

use crate::ids::Fence;
use crate::seat_map::{CommandRef, OpRef, Refusal, SeatMap};

/// How a shard has arrived at an outcome.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Source {
    /// The leader has checked the command against its state, and logged nothing.
    Precheck,
    /// The command was applied from the log.
    Log,
    /// The trip already had an outcome under the command's id.
    Replay,
}

pub(super) fn is_final(
    map: &SeatMap,
    source: Source,
    command: &CommandRef<'_>,
    refusal: &Refusal,
) -> bool {
    let is_stored = match source {
        Source::Precheck => false,
        Source::Log => {
            map.records_refusal(command, refusal)
                || FaultMutant::CallsUnstoredRefusalsFinal.is_planted()
        }
        // The id of a waiting party is only reserved. It is free again if the party leaves.
        Source::Replay => map.waitlist_entry(command.id.into()).is_none(),
    };
    is_stored || is_permanent(command, refusal)
}

/// Whether the hold has left the state that the command needs, and cannot return to it.
fn is_permanent(command: &CommandRef<'_>, refusal: &Refusal) -> bool {
    let op = &command.body.op;
    let needs_live_hold = matches!(op, OpRef::Release(_) | OpRef::BeginPayment(_));
    let is_confirm = matches!(op, OpRef::Confirm(_));
    match refusal {
        // The hold has ended. Not even a late confirm takes its seats again.
        Refusal::HoldReleased | Refusal::HoldCancelled => true,
        // A booking never becomes a hold again.
        Refusal::HoldConfirmed { .. } => needs_live_hold || is_confirm,
        // Nor does an expired hold. But a late confirm can book it, so a confirm or cancel may run.
        Refusal::HoldExpired { .. } => needs_live_hold,
        // Fences only grow, so an outdated one stays outdated.
        Refusal::HoldFenced { fence } => required_fence(command).is_some_and(|own| own < *fence),
        _ => false,
    }
}

/// The fence of a confirm or cancel. Other commands with a fence have an id.
fn required_fence(command: &CommandRef<'_>) -> Option<Fence> {
    match &command.body.op {
        OpRef::Confirm(confirm) => confirm.fence,
        _ => command.body.conditions().fence.map(Fence::new),
    }
}
