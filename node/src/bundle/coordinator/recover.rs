//! Finds the command that has left a part unfinished, and runs it again.
//!
//! The coordinator stores nothing, so the entry part, whose shard has asked for the recovery, must
//! show the command. The first rule that applies decides:
//!
//! 1. A part that is not pinned and has no intent needs nothing.
//! 2. If the lead part is another one and waits for the same command, its shard recovers all parts.
//! 3. A part with intents runs the command of the first.
//! 4. Any other part is pinned, so the confirm runs again. It can end in an abort.
//!
//! For example, a bundle holds seat 1A on `coach` and 7C on `express`, which leads. A confirm pins
//! both parts, and its node stops. The recovery from `coach` finds the lead part pinned too, and
//! does nothing. The recovery from `express` commits, confirms 1A and then confirms 7C.

use actors::ids::HoldId;
use actors::seat_map::{BundleIntent, IntentKind};
use mutants::InventoryMutant;

use super::machine::{self, DONE, Goal, Machine, Step, read_lead};
use super::part::Part;

pub(super) fn start(m: &mut Machine) -> Step {
    // A confirm leaves a pin, and the other commands that can be recovered leave an intent.
    let is_unfinished = m.view.any(|part| part.is_pinned() || !part.mark.intents.is_empty());
    if !is_unfinished || InventoryMutant::SkipsBundleRecovery.is_planted() {
        return DONE;
    }
    read_lead(m, resume)
}

fn resume(m: &mut Machine) -> Step {
    let own = m.first_seen.as_ref().expect("the entry part has been read");
    let lead = m.view.part(&m.view.lead);

    // The lead part's shard asks for the same recovery, which covers all parts.
    let is_lead = m.view.entry == m.view.lead;
    let lead_recovers = lead.is_some_and(|lead| wait_for_same_command(own, lead));
    if !is_lead && lead_recovers {
        return DONE;
    }

    m.goal = match own.mark.intents.first() {
        Some(intent) => goal_of(intent, m.view.id),
        // The lead part is pinned first, so it has the confirm's policy for expired parts.
        None => Goal::Confirm(lead.unwrap_or(own).mark.late()),
    };
    machine::start(m)
}

/// Whether the command that has left `own` unfinished has also left the `lead` part unfinished.
fn wait_for_same_command(own: &Part, lead: &Part) -> bool {
    if let Some(intent) = own.mark.intents.first() {
        return lead.has(intent);
    }
    // An abort has suspended this part, and only a recovery that starts here may resume it
    // without proof from another part. See `confirm::complete`.
    if own.is_suspended() {
        return false;
    }
    lead.is_pinned()
}

/// The goal of the command that has stored the intent.
fn goal_of(intent: &BundleIntent, hold: HoldId) -> Goal {
    // An extension or the start of a payment. Some parts may have run it already.
    if let Some(command) = intent.command(hold) {
        return Goal::Change { command, resent: true };
    }
    match intent.kind() {
        IntentKind::Release => Goal::Release,
        IntentKind::Cancel => Goal::Cancel,
        // `Join`: a new date is booked with its intent, so only the links can be missing.
        _ => Goal::Announce,
    }
}
