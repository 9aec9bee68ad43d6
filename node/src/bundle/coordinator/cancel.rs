//! Cancels the parts that were not transferred, once each of them has the intent.
//!
//! 1. Read every part. Refuse a bundle that is not committed, or whose trips are not all known.
//! 2. Complete the confirm, if it was interrupted.
//! 3. Store the intent on each part that still belongs to the buyer.
//! 4. Once every trip is reachable, cancel those parts.
//! 5. Remove the intents that remain. Refuse if only transferred parts exist.
//!
//! For example, a season ticket has seat A1 on three dates, and its holder has transferred the
//! second. A cancel frees A1 on the first and third dates, and succeeds. The second stays booked
//! for its new owner. Had all three been transferred, the cancel would fail with `HOLD_FENCED`.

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
    // A trip that cannot be reached may have the proof of the commit, so its error comes first.
    if !m.view.is_committed {
        m.view.check_reachable()?;
        let message = "the bundle is not confirmed; release it instead";
        return Err(Problem::new(Code::HoldNotConfirmed, message));
    }
    // Before cluster version 5, only the lead part lists the trips. Without that list, a client
    // would be told of success while unknown parts stay booked.
    let knows_all_parts = m.view.links.is_some();
    if !knows_all_parts && !m.is_recovery {
        m.view.check_reachable()?;
        let message = "the bundle's lead part no longer exists; cancel each part on its own trip";
        return Err(Problem::new(Code::NotSupported, message));
    }
    // Only a booking can be cancelled. The confirm continues with `run`.
    let is_confirm_unfinished = m.view.any(|part| !part.was_confirmed());
    if is_confirm_unfinished {
        return confirm::complete(m);
    }
    run(m)
}

/// Repeats until nothing is left to do: a reply can show a transfer, or a part that was added.
pub(super) fn run(m: &mut Machine) -> Step {
    let view = &m.view;
    let intent = IntentKind::Cancel.into();

    let reads_or_links = view.read_or_link();
    if !reads_or_links.is_empty() {
        return call(reads_or_links, run);
    }

    // Any trip can end meanwhile, so each part needs its own intent to be recovered by.
    if !InventoryMutant::CancelsWithoutIntent.is_planted() {
        let begins = view.begin(&intent, Part::is_own_booking);
        if !begins.is_empty() {
            return call(begins, run);
        }
    }

    // A part that cannot be reached may lack the intent, and would then stay booked alone.
    view.check_reachable().map_err(unknown)?;
    // A transferred part belongs to another buyer.
    let own = view.parts().filter(|(_, part)| part.is_own_booking());
    let cancels = Vec::from_iter(own.map(|(trip, part)| (trip.clone(), cancel(view.id, part))));
    if !cancels.is_empty() {
        return call(cancels, run);
    }

    // A part that was transferred after it had got the intent would keep asking for a recovery.
    let ends = view.end(&intent);
    if !ends.is_empty() {
        return call(ends, run);
    }

    // Every booking that is left was transferred. Success needs a part that has ended.
    let has_transferred_part = view.any(Part::is_booked);
    let has_ended_part =
        view.parts().any(|(trip, part)| !part.is_booked() && !view.is_ending(trip.as_str()));
    if has_transferred_part && !has_ended_part {
        let message = "every remaining part was transferred; cancel each on its own trip";
        return Err(Problem::new(Code::HoldFenced, message));
    }
    DONE
}

/// The fence makes the part refuse if it has been transferred since it was read.
fn cancel(hold: HoldId, part: &Part) -> Call {
    let body = CommandBody::Cancel(Cancel { hold, part: seat_map::Part::All });
    let id = derived_id::of(&body).expect("a cancel has a derived id");
    let id = derived_id::variant(id, part.hold.fence);
    let mut conditions = Conditions::default();
    conditions.fence = Some(part.hold.fence);
    let body = body.with_conditions(conditions).expect("a cancel can have a fence");
    Call::Run { command: Command { id, body }, resent: false }
}
