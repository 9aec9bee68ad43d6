//! Finds the command that has left a part unfinished, and runs it again.

use actors::seat_map::IntentKind;
use mutants::InventoryMutant;

use super::machine::{self, DONE, Goal, Machine, Step, read_lead};
use super::part::Part;

pub(super) fn start(m: &mut Machine) -> Step {
    let is_unfinished = m.view.any(|part| part.is_pinned() || !part.mark.intents.is_empty());
    if !is_unfinished || InventoryMutant::SkipsBundleRecovery.is_planted() {
        return DONE;
    }
    read_lead(m, resume)
}

fn resume(m: &mut Machine) -> Step {
    let own = m.first_seen.as_ref().expect("the entry part has been read");
    let (lead, intent) = (m.view.part(&m.view.lead), own.mark.intents.first());
    // The shard of a lead part in the same state recovers all parts.
    let is_alike = |lead: &Part| match intent {
        Some(intent) => lead.has(intent),
        None => lead.is_pinned() && !own.is_suspended(),
    };
    if m.view.entry != m.view.lead && lead.is_some_and(is_alike) {
        return DONE;
    }
    m.goal = match intent.map(|intent| (intent.kind(), intent.command(m.view.id))) {
        None => Goal::Confirm(lead.unwrap_or(own).mark.late()),
        Some((_, Some(command))) => Goal::Change { command, resent: true },
        Some((IntentKind::Release, _)) => Goal::Release,
        Some((IntentKind::Cancel, _)) => Goal::Cancel,
        Some(_) => Goal::Announce,
    };
    machine::start(m)
}
