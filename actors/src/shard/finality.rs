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
        Source::Replay => true,
    };
    is_stored || is_permanent(command, refusal)
}

/// Whether the hold has left the state that the command needs, and cannot return to it.
fn is_permanent(command: &CommandRef<'_>, refusal: &Refusal) -> bool {
    match refusal {
        // The hold has ended. Not even a late confirm takes its seats again.
        Refusal::HoldReleased | Refusal::HoldCancelled => true,
        // A late confirm can still turn an expired hold into a booking, so a confirm or cancel may
        // yet run. Neither a booking nor an expired hold ever becomes a live hold again.
        Refusal::HoldConfirmed { .. } | Refusal::HoldExpired { .. } => {
            matches!(command.body.op, OpRef::Release(_) | OpRef::BeginPayment(_))
        }
        _ => false,
    }
}
