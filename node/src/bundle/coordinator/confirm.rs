//! Pins every part, commits on the lead part, and confirms that one last.
//!
//! A bundle that is already committed continues at step 4. A refusal in steps 1 to 3 aborts the
//! bundle. After any other error there, the outcome is unknown, and the pinned parts are recovered.
//!
//! 1. Pin the lead part.
//! 2. Pin the other parts. A pinned part does not expire, so it cannot refuse step 4.
//! 3. Commit on the lead part. This is the decision.
//! 4. Confirm the other parts.
//! 5. Confirm the lead part. Until then it is pinned, so the decision cannot be deleted.
//! 6. Check that no part was lost.
//!
//! For example, a bundle holds seat 1A on `coach` and 7C on `express`, which leads. The hold on 1A
//! expires, and another buyer books the seat. A confirm pins 7C, but `coach` refuses its pin. The
//! confirm frees 7C and fails with that refusal. A retry gets the same refusal as a replay.

use actors::ids::TripId;
use actors::seat_map::BundleAction;
use mutants::hook;
use proto::pb::{Code, Problem};

use super::machine::{DONE, Goal, Machine, State, Step, call};
use super::part::Part;
use super::problems::{at, is_transient, unknown};
use super::{abort, cancel};

/// The lead trip has been read.
pub(super) fn start(m: &mut Machine) -> Step {
    m.view.check_reachable()?;
    if m.view.is_committed {
        return complete(m);
    }
    // A refused confirm is final, so a retry gets the refusal that the lead part has stored.
    let lead = m.view.part(&m.view.lead);
    let earlier_refusal = lead.and_then(|lead| abort::stored_failure(lead, true));
    m.cause = match earlier_refusal {
        Some(refusal) => Some(Problem { replayed: true, ..refusal }),
        // The lead trip is reachable, so an error says that it has no part to commit on.
        None => m.view.error(&m.view.lead).cloned(),
    };
    if m.cause.is_some() {
        return abort::start(m);
    }
    call(m.view.step_lead(&pin(m)), |m| unless_failed(m, pin_others))
}

fn pin(m: &Machine) -> BundleAction {
    let Goal::Confirm(late) = m.goal else { unreachable!("only a confirm pins parts") };
    BundleAction::Pin(late)
}

fn pin_others(m: &mut Machine) -> Step {
    call(m.view.steps(m.view.others(), &pin(m)), |m| {
        hook!(return super::planted::commit_without_all_pins(m));
        unless_failed(m, commit)
    })
}

pub(super) fn commit(m: &mut Machine) -> Step {
    call(m.view.step_lead(&BundleAction::Commit), |m| unless_failed(m, complete))
}

/// A refusal takes precedence over an unknown outcome.
fn unless_failed(m: &mut Machine, next: State) -> Step {
    m.cause = m.error(|why| !is_transient(why));
    if m.cause.is_some() {
        return abort::start(m);
    }
    m.fail_if(|_| true).map_err(unknown)?;
    next(m)
}

/// Confirms the parts of a committed bundle.
pub(super) fn complete(m: &mut Machine) -> Step {
    // What the lead part said before its trip was fenced does not resume a suspended part, because
    // another coordinator may be aborting that. The proof must be newer than the suspension, or
    // come from a part that the other coordinator reads too.
    let was_suspended_at_start = m.first_seen.as_ref().is_some_and(Part::is_suspended);
    let other_part_proves_commit =
        m.view.parts().any(|(trip, part)| *trip != m.view.lead && part.proves_commit());
    let may_resume = was_suspended_at_start || other_part_proves_commit;
    let resumes = |part: &Part| may_resume && part.is_suspended();
    call(m.view.step_if(resumes, &BundleAction::Commit), confirm_others)
}

fn confirm_others(m: &mut Machine) -> Step {
    let mut trips = m.view.others();
    trips.retain(|trip| !m.view.part(trip).is_some_and(Part::was_confirmed));
    hook!(let trips = super::planted::without_ending_parts(m, trips));
    call(m.view.steps(trips, &BundleAction::Confirm), confirm_lead)
}

fn confirm_lead(m: &mut Machine) -> Step {
    // The lead part stays pinned while an unreachable part still depends on its decision.
    m.fail_if(is_transient).map_err(unknown)?;
    // A cancel first completes an interrupted confirm. It does not need every part to exist.
    let next: State = if matches!(m.goal, Goal::Cancel) { cancel::run } else { check_whole };
    call(m.view.step_lead(&BundleAction::Confirm), next)
}

/// A pinned part cannot refuse. One that did was lost in a restore, or its trip is fenced.
fn check_whole(m: &mut Machine) -> Step {
    let calls = m.view.read_or_link();
    if !calls.is_empty() {
        return call(calls, check_whole);
    }
    m.view.check_reachable().map_err(unknown)?;
    // Without the lead part, only a confirmed part shows the commit. If there is none, another
    // coordinator has suspended the parts to abort them.
    let is_lead_fenced =
        m.view.error(&m.view.lead).is_some_and(|why| why.code() == Code::TripFenced);
    let has_confirmed_part = m.view.any(Part::was_confirmed);
    if is_lead_fenced && !has_confirmed_part {
        let message = "the bundle was released, because its lead trip is fenced";
        return Err(at(&m.view.lead, Problem::new(Code::HoldReleased, message)));
    }
    // The dates that were added later are not part of this decision.
    for trip in m.view.trips().iter().take(m.view.known_links().held().count()) {
        // A trip that is gone may have been archived after its ride.
        let is_removed = m.view.error(trip).is_some_and(|why| why.code() == Code::TripNotFound);
        let was_confirmed = m.view.part(trip).is_some_and(Part::was_confirmed);
        let is_lost = !is_removed && !was_confirmed;
        if is_lost {
            let message = format!(
                "the bundle is confirmed only in part, because its places on trip {trip} are \
                 lost; hold them again, or cancel the bundle"
            );
            return Err(at(trip, Problem::new(Code::HoldLost, message)));
        }
    }
    // A part that has ended its bookings is kept only for a time, so a missing one is no fault.
    let is_unfinished =
        |(trip, part): &(&TripId, &Part)| m.view.is_ending(trip.as_str()) && !part.was_confirmed();
    if let Some((trip, _)) = m.view.parts().find(is_unfinished) {
        let message = format!(
            "the exchange is confirmed, but a restore has brought back its old booking on trip \
             {trip}; cancel that booking"
        );
        return Err(at(trip, Problem::new(Code::HoldLost, message)));
    }
    DONE
}
