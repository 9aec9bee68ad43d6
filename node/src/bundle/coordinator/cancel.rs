//! Cancels the parts that were not transferred, once each of them has the intent.

use actors::ids::HoldId;
use actors::seat_map::{self, Cancel, Command, CommandBody, Conditions, IntentKind, derived_id};
use mutants::InventoryMutant;
use proto::pb::{Code, Problem};

use super::confirm;
use super::machine::{Call, DONE, Machine, Step, call};
use super::part::Part;
use super::problems::unknown;

pub(super) fn start(m: &mut Machine) -> Step {
    let reads = m.view.unread(&Call::Read);
    if !reads.is_empty() {
        return call(reads, start);
    }
    if !m.view.is_committed {
        m.view.check_reachable()?;
        let message = "the bundle is not confirmed; release it instead";
        return Err(Problem::new(Code::HoldNotConfirmed, message));
    }
    if m.view.links.is_none() && !m.is_recovery {
        m.view.check_reachable()?;
        let message = "the bundle's lead part no longer exists; cancel each part on its own trip";
        return Err(Problem::new(Code::NotSupported, message));
    }
    if m.view.any(|part| !part.was_confirmed()) { confirm::complete(m) } else { run(m) }
}

/// Repeats until nothing is left to do: a reply can show a transfer, or a part that was added.
pub(super) fn run(m: &mut Machine) -> Step {
    let (view, intent) = (&m.view, IntentKind::Cancel.into());
    let mut calls = view.read_or_link();
    if calls.is_empty() && !InventoryMutant::CancelsWithoutIntent.is_planted() {
        calls = view.begin(&intent, Part::is_own_booking);
    }
    if calls.is_empty() {
        view.check_reachable().map_err(unknown)?;
        let own = view.parts().filter(|(_, part)| part.is_own_booking());
        calls = own.map(|(trip, part)| (trip.clone(), cancel(view.id, part))).collect();
    }
    if calls.is_empty() {
        calls = view.end(&intent);
    }
    if !calls.is_empty() {
        return call(calls, run);
    }
    if view.any(Part::is_booked) && !view.any(|part| !part.is_booked()) {
        let message = "every remaining part was transferred; cancel each on its own trip";
        return Err(Problem::new(Code::HoldFenced, message));
    }
    DONE
}

/// The fence makes the part refuse if it has been transferred since it was read.
fn cancel(hold: HoldId, part: &Part) -> Call {
    let body = CommandBody::Cancel(Cancel { hold, part: seat_map::Part::All });
    let id = derived_id::of(&body).expect("a cancel has a derived id");
    let mut conditions = Conditions::default();
    // A node that does not report its version accepts no fence from a coordinator.
    conditions.fence = Some(part.hold.fence).filter(|_| part.reply.cluster_version > 0);
    let id = conditions.fence.map_or(id, |fence| derived_id::variant(id, fence));
    let body = body.with_conditions(conditions).expect("a cancel can have a fence");
    Call::Run { command: Command { id, body }, resent: false }
}
