//! Releases every part: on request, or after a refused hold or confirm.
//!
//! The lead part decides between this and a commit. A part that cannot be reached does not delay
//! the others: it expires, or is recovered if it is pinned.
//!
//! 1. Read every part. If one proves the commit, it is too late to abort.
//! 2. Store the intent to release on the open parts other than the lead.
//! 3. Abort the lead part, which stores the cause. If it is gone, skip this step. If its trip is
//!    fenced, suspend the other parts instead. If it cannot be reached, the outcome is unknown.
//! 4. Abort the other parts.
//!
//! For example, a bundle holds seat 1A on `coach` and 7C on `express`, which leads. A release
//! stores its intent on `coach`, frees 7C and then frees 1A. If a confirm commits on `express`
//! before the abort arrives there, the release fails with `HOLD_CONFIRMED` and frees neither seat.

use actors::seat_map::limits::MAX_BUNDLE_FAILURE_BYTES;
use actors::seat_map::{BundleAction, IntentKind};
use prost::Message as _;
use proto::pb::{Code, Problem};

use super::confirm;
use super::machine::{Call, Goal, Machine, Step, call, finish};
use super::part::Part;
use super::problems::{is_gone, is_transient, unknown};

/// Reads every part first, because a restore can leave the lead part behind the others.
pub(super) fn start(m: &mut Machine) -> Step {
    let reads = m.view.unread(&Call::Read);
    if reads.is_empty() { announce(m) } else { call(reads, start) }
}

pub(super) fn announce(m: &mut Machine) -> Step {
    if m.view.is_committed {
        return too_late(m);
    }
    // The intent lets a part's shard finish the release if this coordinator stops. A pinned part
    // asks for a recovery without one, and the lead part is aborted in the next step.
    let needs_intent = |part: &Part| part.is_open() && part.hold.trip_id != m.view.lead.as_str();
    call(m.view.begin(&IntentKind::Release.into(), needs_intent), decide)
}

/// Aborts the lead part, if it can still decide.
fn decide(m: &mut Machine) -> Step {
    let Some(why) = m.view.error(&m.view.lead) else {
        let action = action(m.cause.as_ref(), is_confirm(m));
        return call(m.view.step_lead(&action), lead_answered);
    };
    // A fenced lead part may have committed, so it does not count as gone here.
    if why.code() == Code::TripFenced {
        // A delayed confirm can reach any other part, so all must be known and suspended.
        let knows_all_parts = m.view.links.is_some();
        if !knows_all_parts {
            return Err(why.clone());
        }
        return call(m.view.steps(m.view.others(), &BundleAction::Suspend), suspended);
    }
    // The lead part outlives every pinned part of a committed bundle.
    if is_gone(why) {
        return others(m);
    }
    Err(unknown(why.clone()))
}

fn is_confirm(m: &Machine) -> bool {
    matches!(m.goal, Goal::Confirm(_))
}

fn lead_answered(m: &mut Machine) -> Step {
    match m.error(|_| true) {
        None => others(m),
        // The first of commit and abort wins.
        Some(why) if why.code() == Code::HoldConfirmed => too_late(m),
        // The lead trip was removed or fenced after it had been read.
        Some(why) if is_gone(&why) => decide(m),
        Some(why) => Err(unknown(why)),
    }
}

/// The decision cannot be read. No suspended part accepts a delayed confirm, so if none is
/// confirmed now, none will be.
fn suspended(m: &mut Machine) -> Step {
    m.fail_if(|why| !is_gone(why)).map_err(unknown)?;
    if m.view.is_committed { too_late(m) } else { others(m) }
}

pub(super) fn others(m: &mut Machine) -> Step {
    call(m.view.steps(m.view.others(), &action(None, false)), aborted)
}

fn aborted(m: &mut Machine) -> Step {
    let lead = m.view.part(&m.view.lead);
    // Without a lead part, only the answers of all other parts tell the outcome.
    if lead.is_none() {
        // Another coordinator may have confirmed the bundle before its lead trip was removed.
        let has_confirmed_part = m.error(|why| why.code() == Code::HoldConfirmed).is_some();
        if has_confirmed_part {
            return too_late(m);
        }
        m.fail_if(is_transient).map_err(unknown)?;
    }
    let stored = lead.and_then(|lead| stored_failure(lead, is_confirm(m)));
    // A release on request has no cause, and has now reached its goal.
    let Some(cause) = m.cause.take() else { return finish(m) };
    // No client waits for the refusal.
    if m.is_recovery {
        return finish(m);
    }
    // Copies of a request must get the same answer, so the refusal on the lead part comes first.
    Err(Problem { replayed: cause.replayed, ..stored.unwrap_or(cause) })
}

/// The bundle is committed.
fn too_late(m: &mut Machine) -> Step {
    m.view.is_committed = true;
    match m.goal {
        // These answer with the bundle's present state.
        Goal::Hold(_) | Goal::Change { .. } => finish(m),
        Goal::Release if !m.is_recovery => {
            Err(Problem::new(Code::HoldConfirmed, "the bundle is confirmed; cancel it instead"))
        }
        // All parts are confirmed or none, so a confirm or a recovery follows the decision.
        _ => confirm::complete(m),
    }
}

fn action(cause: Option<&Problem>, failed_to_confirm: bool) -> BundleAction {
    let failure = cause.map(encode_failure).unwrap_or_default();
    BundleAction::Abort { failure, failed_to_confirm }
}

/// A refusal that is too large for the lead part keeps only its code and its trip.
fn encode_failure(cause: &Problem) -> Vec<u8> {
    if cause.encoded_len() <= MAX_BUNDLE_FAILURE_BYTES {
        return cause.encode_to_vec();
    }
    let short = Problem { code: cause.code, trip_id: cause.trip_id.clone(), ..Problem::default() };
    short.encode_to_vec()
}

/// The refusal of the hold or of the confirm that aborted the bundle.
pub(super) fn stored_failure(Part { mark, .. }: &Part, of_confirm: bool) -> Option<Problem> {
    if mark.failure.is_empty() {
        return None;
    }
    // The refusal of a confirm is no answer to a retry of the hold, and the reverse.
    let is_of_same_command = mark.failed_to_confirm == of_confirm;
    if !is_of_same_command {
        return None;
    }
    Problem::decode(&mark.failure[..]).ok()
}
