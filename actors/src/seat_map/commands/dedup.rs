//! Decides whether a command is a retry, which gets the outcome of the first command with its id.
//!
//! 1. The id is looked up among the records and stored outcomes, and then in the history of the
//!    booking that the command changes.
//! 2. If it is found with the same fingerprint, the command is a retry. With another, it gets
//!    `IdReused`.
//! 3. The id of a waiting party also gets `IdReused`, and that of the opening matches by
//!    definition, or by the file that its layout was read from.
//!
//! Only a command that is applied from the log leaves an outcome. The leader usually refuses a
//! first attempt without logging it (see `shard/admit.rs`). That refusal is not stored, and the
//! same id can succeed later. A client marks an attempt as resent to have it logged.
//!
//! The outcome of an applied command is stored, with three exceptions: a new hold or block, whose
//! record implies it; the refusals `Pinned` and `NamesChanged`; and most refusals of a command with
//! a derived id.
//!
//! # Example
//! Ann holds 1A under the id 7, and later releases it. A delayed copy of her hold gets the first
//! reply, and takes no seat. A hold of 1B under the id 7 gets `IdReused`.
//!
//! While Ann has 1A, the leader refuses Bob's hold of it under the id 8. After her release, a copy
//! of his hold takes the seat. Had the refused attempt been marked as resent, the copy would get
//! the stored refusal.

use std::sync::Arc;

use mutants::{Mutant, planted};
use proto::ids::{CommandId, HoldId, LogPosition, Timestamp};
use smallvec::SmallVec;

use super::resolve::canonical::is_canonical;
use crate::seat_map::encoding::fingerprint;
use crate::seat_map::encoding::finished::Finished;
use crate::seat_map::encoding::history;
use crate::seat_map::encoding::stored_outcome::StoredOutcome;
use crate::seat_map::hashes::derived_id;
use crate::seat_map::model::limits::MAX_HISTORY_BYTES;
use crate::seat_map::model::{
    BodyRef, CommandRef, Manage, OpRef, Open, Outcome, Record, Refusal, RejectionCode, Reply,
    TripDetails, TripPolicy, gate, hold_of,
};
use crate::seat_map::prepare::{without_geometry, without_stage_ranks};
use crate::seat_map::state::registry::Stored;
use crate::seat_map::state::{ApplyContext, SeatMap};

impl SeatMap {
    /// Returns a recorded outcome and sets `decided_at` to its original position.
    pub(super) fn again(&mut self, decided_at: LogPosition, outcome: Outcome) -> Outcome {
        if !planted(Mutant::NamesTheLatestPosition) {
            self.decided_at = decided_at;
        }
        self.replayed = true;
        outcome
    }

    /// Looks up the original position and outcome of the id. A different body yields `IdReused`,
    /// also at the original position.
    pub(in crate::seat_map) fn known(
        &self,
        at: Timestamp,
        command: &CommandRef<'_>,
    ) -> Option<(LogPosition, Outcome)> {
        let Some(variant) = self.variant_id(command) else {
            return self.known_as(at, command.id, &command.body);
        };
        // A success under the plain id was recorded before cluster version 3.
        let plain = self.known_as(at, command.id, &command.body);
        if matches!(plain, Some((_, Ok(_)))) {
            return plain;
        }
        self.known_as(at, variant, &command.body)
    }

    /// The derived id of a cancel or payment depends only on the hold. Such commands are recorded
    /// under an id that also covers their arguments.
    #[inline]
    pub(super) fn variant_id(&self, command: &CommandRef<'_>) -> Option<CommandId> {
        let has_variants = matches!(command.body.op, OpRef::Cancel(_) | OpRef::BeginPayment(_));
        if has_variants && self.has(gate::DERIVED_ID_VARIANTS) && command.has_derived_id() {
            return Some(derived_id::variant(command.id, fingerprint::of(&command.body)));
        }
        None
    }

    fn known_as(
        &self,
        at: Timestamp,
        id: CommandId,
        body: &BodyRef<'_>,
    ) -> Option<(LogPosition, Outcome)> {
        let Some(stored) = self.registry.lookup(id, at).or_else(|| self.pinned(id, body)) else {
            // The id of a waiting party is reserved for its offer.
            if let Some((_, entry)) = self.waitlist_entry(id.into()) {
                return Some((entry.position, Err(Refusal::IdReused)));
            }
            // The opening has no stored outcome, and is known for as long as the trip exists.
            if id == self.opened_by {
                return Some((self.opened_at, self.opened_again(body)));
            }
            return None;
        };
        Some(match stored {
            // A derived id opens every incarnation of a trip, so it can be retired and in use.
            Stored::Retired if id == self.opened_by => (self.opened_at, self.opened_again(body)),
            // A late retry for the deleted trip must not run on the reopened one.
            Stored::Retired => (self.opened_at, Err(Refusal::IdReused)),
            Stored::Live(slot) => self.created_again(self.registry.record(slot), body),
            Stored::Finished(Finished::Record(record)) => self.created_again(&record, body),
            Stored::Finished(Finished::Command { fingerprint, position, answer, .. }) => {
                let is_retry = self.has_fingerprint(body, position, fingerprint);
                (position, if is_retry { answer.outcome(body) } else { Err(Refusal::IdReused) })
            }
        })
    }

    /// The position and outcome for a command that has the id of a hold or block.
    fn created_again(&self, record: &Record, body: &BodyRef<'_>) -> (LogPosition, Outcome) {
        let position = record.decided_at();
        let is_retry = self.has_fingerprint(body, position, record.fingerprint)
            || planted(Mutant::ForgetsTheFingerprint);
        (position, if is_retry { Ok(record.first_reply()) } else { Err(Refusal::IdReused) })
    }

    /// Whether the body is that of the command which was decided at `position`.
    fn has_fingerprint(&self, body: &BodyRef<'_>, position: LogPosition, expected: u64) -> bool {
        // A command that had no canonical form was fingerprinted as it was sent.
        if fingerprint::of(body) == expected {
            return true;
        }
        if is_canonical(body) {
            return false;
        }
        // An update may have changed the seat numbers, stops or defaults since.
        let as_then = self.canonical_at(position, body);
        as_then.is_some_and(|body| fingerprint::of(&body) == expected)
    }

    /// Looks for the outcome in the histories of the live records that the command changes. A new
    /// hold changes none.
    #[inline]
    fn pinned(&self, wanted: CommandId, body: &BodyRef<'_>) -> Option<Stored> {
        let is_new_hold = body.buyer().is_some();
        if is_new_hold {
            return None;
        }
        let slots = pin_targets(body).filter_map(|(_, hold)| self.registry.live_slot(hold));
        let mut histories = slots.map(|slot| self.registry.record(slot).history());
        histories.find_map(|history| history::find_outcome(history, wanted)).map(Stored::Finished)
    }

    /// The outcome of a command that has the id of `Open`, with the first or current definition.
    fn opened_again(&self, body: &BodyRef<'_>) -> Outcome {
        let opening = body.opening().ok_or(Refusal::IdReused)?;
        let open = opening.open;
        if let Some(given) = file_fingerprint(body)
            && Some(given) == self.first_definition
        {
            return Ok(opened(open));
        }
        let details = opening.details_or_default();
        let matches = |given: &Arc<Open>, current: &Arc<Open>| {
            let given = definition_fingerprint(given, opening.policy, &details);
            let current = definition_fingerprint(current, self.policy, &self.trip_details);
            given == current || Some(given) == self.first_definition
        };
        if matches(open, &self.open) {
            return Ok(opened(open));
        }
        // Seats are not ranked by the stage before version 5, or if a client sends no geometry.
        let differs_only_in_ranks = self.has(gate::STAGE_RANKS)
            && matches(&without_stage_ranks(open), &without_stage_ranks(&self.open));
        if differs_only_in_ranks {
            return Ok(opened(open));
        }
        Err(Refusal::IdReused)
    }

    /// Records the outcome of an applied command, with the exceptions at the top of this file.
    pub(super) fn remember(
        &mut self,
        ctx: ApplyContext,
        command: &CommandRef<'_>,
        outcome: &Outcome,
    ) {
        let skip = match outcome {
            Ok(reply) => matches!(reply, Reply::Held(_) | Reply::Blocked { .. }),
            Err(refusal) => !self.records_refusal(command, refusal),
        };
        if skip || planted(Mutant::ForgetsAnswers) {
            return;
        }
        let id = self.variant_id(command).unwrap_or(command.id);
        let finished = Finished::Command {
            id,
            fingerprint: ctx.fingerprint,
            position: ctx.pos,
            answer: StoredOutcome::of(outcome),
        };
        self.registry.remember(ctx.at, id, &finished);
        // A booking outlives the idempotency window, and a late retry must not change it twice.
        let lasts_with_booking = outcome.is_ok() && self.has(gate::IDEMPOTENCY_WINDOW);
        if lasts_with_booking && !planted(Mutant::DropsBookingOutcomes) {
            self.pin(&command.body, &finished);
        }
    }

    /// Whether applying the command stores this refusal under its id.
    pub(crate) fn records_refusal(&self, command: &CommandRef<'_>, refusal: &Refusal) -> bool {
        if !command.body.is_deduplicated() || is_never_recorded(refusal) {
            return false;
        }
        // Before cluster version 3, a command without an id kept its first refusal too.
        !(self.has(gate::RETRY_AFTER_REFUSAL) && is_temporary(command, refusal))
    }

    /// Adds an outcome to the histories of the live records that the command changed.
    fn pin(&mut self, body: &BodyRef<'_>, outcome: &Finished) {
        let is_batch = matches!(body.op, OpRef::Batch(_));
        let mut slots = SmallVec::<u32, 4>::new();
        for (index, hold) in pin_targets(body) {
            // A replayed part has changed nothing, so batches of retries must not grow a history.
            let was_replayed =
                is_batch && self.report.replayed_parts().iter().any(|(part, _)| *part == index);
            if !was_replayed && let Some(slot) = self.registry.live_slot(hold) {
                slots.push(slot);
            }
        }
        slots.sort_unstable();
        slots.dedup();
        for slot in slots {
            let history = &mut self.registry.record_mut(slot).extra_mut().history;
            // The outcome of a batch can be large, and those of its parts are kept anyway.
            let is_full = history.len() >= MAX_HISTORY_BYTES;
            if is_batch && is_full {
                continue;
            }
            history::put_outcome(history, outcome);
        }
    }
}

/// The records that keep a command's outcome for as long as they are live. Extensions and payments
/// only move a deadline, and there can be any number of them. Each comes with the index of its
/// command in the batch.
fn pin_targets(body: &BodyRef<'_>) -> impl Iterator<Item = (usize, HoldId)> {
    let target = |body: &BodyRef<'_>| match &body.op {
        OpRef::Extend(_) | OpRef::BeginPayment(_) | OpRef::Release(_) => None,
        _ => hold_of(body),
    };
    let parts = if let OpRef::Batch(commands) = &body.op { &commands[..] } else { &[] };
    let in_batch = parts.iter().map(move |part| match part.body.op {
        OpRef::Block(_) => Some(part.id.into()),
        _ => target(&part.body),
    });
    in_batch.chain([target(body)]).enumerate().filter_map(|(index, hold)| Some((index, hold?)))
}

fn is_never_recorded(refusal: &Refusal) -> bool {
    matches!(refusal.rejection_code(), Some(RejectionCode::Pinned | RejectionCode::NamesChanged))
}

/// A caller without its own id cannot retry under a new one, so its refusals are not recorded. The
/// exception is a confirm that came too late: the caller refunds, so a copy must not succeed.
fn is_temporary(command: &CommandRef<'_>, refusal: &Refusal) -> bool {
    let is_refunded = matches!(command.body.op, OpRef::Confirm(_))
        && matches!(
            refusal,
            Refusal::HoldExpired { .. }
                | Refusal::HoldLost { .. }
                | Refusal::MaxPerBuyerExceeded { .. }
        );
    !is_refunded && command.has_derived_id()
}

/// Leaves out the geometry, which only newer clients send for the same layout file.
pub(super) fn definition_fingerprint(
    open: &Arc<Open>,
    policy: TripPolicy,
    details: &TripDetails,
) -> u64 {
    let details = TripDetails::new(details.stops.clone(), String::new());
    let policy = TripPolicy { source: 0, ..policy };
    fingerprint::of_manage(Manage::open(without_geometry(open), policy, details))
}

/// Like [`definition_fingerprint`], with the file in place of the layout. `None` unless the command
/// opens a trip from a file.
pub(super) fn file_fingerprint(body: &BodyRef<'_>) -> Option<u64> {
    let Manage::OpenFromFile(open, policy, details, file) = body.manage()? else { return None };
    let details = Arc::new(TripDetails::new(details.stops.clone(), String::new()));
    let policy = TripPolicy { source: 0, ..*policy };
    Some(fingerprint::of_manage(Manage::OpenFromFile(Arc::clone(open), policy, details, *file)))
}

/// The reply to opening a trip.
pub(super) fn opened(open: &Open) -> Reply {
    let zones = (0..).map(proto::ids::ZoneNo::new).take(open.layout.zones().len());
    Reply::Opened {
        places: zones.map(|zone| open.layout.capacity(zone)).sum(),
        legs: open.leg_count(),
    }
}
