//! Prints the plan of a restore.

use actors::seat_map::restore::{ItemAction, PlanItem, RestorePlan};
use client_sdk::ids::{HoldId, Timestamp};
use serde::Serialize;

use super::source::Source;
use super::{Args, Side};
use crate::base::escape;
use crate::base::output::{Show, pairs, table, table_text};
use crate::operator::backup::time_text;
use crate::seller::trips::plan_id::id_text;

const CHOOSE: &str = "see each choice with --dry-run and --prefer earlier or --prefer later; a \
                      running shop has refunded the earlier buyers, so it needs later";

#[derive(Debug, Serialize)]
pub(super) struct Report {
    trip: String,
    pub(super) applied: bool,
    plan_id: String,
    backup_time_ms: u64,
    /// The trip does not exist, and is opened again.
    deleted: bool,
    /// The parts of an existing trip's definition that change.
    definition: Vec<&'static str>,
    /// The holds, bookings and blocks of the backup that are in place, and are not listed.
    kept: usize,
    pub(super) conflicts: usize,
    pub(super) losses: usize,
    notes: Vec<Note>,
    items: Vec<Item>,
    /// How to lose less.
    #[serde(skip)]
    advice: Option<String>,
}

#[derive(Debug, Serialize)]
struct Note {
    time_ms: Option<u64>,
    text: String,
    loss: bool,
}

#[derive(Debug, Serialize)]
struct Item {
    hold: String,
    kind: &'static str,
    buyer: String,
    reference: String,
    action: &'static str,
    later: bool,
    conflict: bool,
    loss: bool,
    from: Vec<String>,
    to: Vec<String>,
    reason: &'static str,
}

impl From<&PlanItem> for Item {
    fn from(item: &PlanItem) -> Self {
        Self {
            hold: item.id.to_string(),
            kind: item.kind.name(),
            buyer: item.buyer.as_str().to_owned(),
            reference: item.reference.clone(),
            action: item.action.name(),
            later: item.is_later,
            conflict: item.is_conflict,
            loss: item.is_loss,
            from: item.from.clone(),
            to: item.to.clone(),
            reason: item.reason,
        }
    }
}

impl Report {
    pub(super) fn new(args: &Args, source: &Source, plan: &RestorePlan) -> Self {
        let notes = plan.notes.iter().map(|note| Note {
            time_ms: note.at.map(Timestamp::as_unix_ms),
            text: note.text.clone(),
            loss: note.is_loss,
        });
        let losses = plan.items.iter().map(|item| item.is_loss);
        let losses = losses.chain(plan.notes.iter().map(|note| note.is_loss));
        Self {
            trip: args.trip.to_string(),
            applied: false,
            plan_id: id_text(plan.id),
            backup_time_ms: source.time_ms,
            deleted: plan.opens_trip(),
            definition: plan.definition.clone(),
            kept: plan.kept,
            conflicts: plan.items.iter().filter(|item| item.is_conflict).count(),
            losses: losses.filter(|is_loss| *is_loss).count(),
            notes: notes.collect(),
            items: plan.items.iter().map(Item::from).collect(),
            advice: advice(args, source, plan),
        }
    }

    /// The options that apply exactly this plan.
    pub(super) fn next_step(&self, prefer: Option<Side>) -> String {
        let side = match prefer {
            None if self.conflicts > 0 => return format!("nothing was changed; {CHOOSE}"),
            None => "",
            Some(Side::Earlier) => " --prefer earlier",
            Some(Side::Later) => " --prefer later",
        };
        let may_be_refunded = prefer == Some(Side::Earlier) && self.conflicts > 0;
        let caution =
            if may_be_refunded { "unless the earlier buyers were refunded, " } else { "" };
        let apply = format!("{caution}apply with --plan {}{side}", self.plan_id);
        match (self.losses, &self.advice) {
            (0, _) => format!("nothing was changed; {apply}"),
            (_, None) => format!("nothing was changed; {apply} --force"),
            (_, Some(advice)) => format!("nothing was changed; {advice}, or {apply} --force"),
        }
    }

    /// Corrects the item of a part whose bundle was cancelled during the restore.
    pub(super) fn mark_cancelled(&mut self, part: HoldId) {
        let hold = part.to_string();
        for item in self.items.iter_mut().filter(|item| item.hold == hold) {
            item.action = ItemAction::StaysCancelled.name();
            item.to = Vec::new();
        }
    }

    fn count(&self, action: ItemAction) -> String {
        count_text(self.items.iter().filter(|item| item.action == action.name()).count())
    }
}

/// An option that can avoid some of the plan's losses, and that the operator has not tried.
fn advice(args: &Args, source: &Source, plan: &RestorePlan) -> Option<String> {
    if let Some(zone) = plan.unmapped_zones.first() {
        let advice = format!("give zone {zone} one of the backup with --map-zone '{zone}=ZONE'");
        return Some(escape::inline(&advice));
    }
    if plan.leaves_frozen {
        // A later backup cannot help with a recovery, and may lack the trip.
        let lacks_archive = source.archived.is_none() && args.archive.is_none();
        let can_help = lacks_archive && args.to.is_none() && !source.is_earlier_history;
        return can_help.then(|| "name a log archive with --archive".to_owned());
    }
    let undoes_several = plan.notes.iter().any(|note| note.is_loss && note.at.is_some());
    let loses_later_state = plan.items.iter().any(|item| item.is_loss && !item.is_conflict);
    match args.to {
        Some(_) if undoes_several => Some("move the time past the commands to keep".to_owned()),
        None if undoes_several || loses_later_state => {
            Some("try a later backup or --to shortly before the mistake to lose less".to_owned())
        }
        _ => None,
    }
}

/// Empty for zero, which leaves its line out.
fn count_text(count: usize) -> String {
    if count == 0 { String::new() } else { count.to_string() }
}

impl Show for Report {
    fn text(&self) -> String {
        let definition = match &self.definition[..] {
            _ if self.deleted => "the trip is opened again".to_owned(),
            [] => "unchanged".to_owned(),
            parts => format!("restores the {}", parts.join(", ")),
        };
        let summary = pairs(&[
            ("trip", self.trip.clone()),
            ("as of", time_text(self.backup_time_ms)),
            ("definition", definition),
            ("in place", count_text(self.kept)),
            ("return", self.count(ItemAction::Returns)),
            ("move", self.count(ItemAction::Moves)),
            ("stay", self.count(ItemAction::Stays)),
            ("stay cancelled", self.count(ItemAction::StaysCancelled)),
            ("end", self.count(ItemAction::Ends)),
            ("lost", self.count(ItemAction::Lost)),
            ("conflicts", self.conflicts.to_string()),
            ("losses", self.losses.to_string()),
            ("plan", self.plan_id.clone()),
        ]);
        let mut rows = table(["ACTION", "KIND", "ID", "BUYER", "SOLD", "FROM", "TO", "NOTE"]);
        for item in &self.items {
            let note = match (item.loss, item.conflict) {
                (true, _) => format!("loss: {}", item.reason),
                (_, true) => format!("conflict: {}", item.reason),
                _ => item.reason.to_owned(),
            };
            let sold = if item.later { "later" } else { "earlier" };
            let from = item.from.join(" ");
            let to = item.to.join(" ");
            rows.add_row([
                item.action,
                item.kind,
                &item.hold,
                &item.buyer,
                sold,
                &from,
                &to,
                &note,
            ]);
        }
        let notes = self.notes.iter().map(|Note { time_ms, text, loss }| {
            let time = time_ms.map(|ms| format!(" at {}", time_text(ms))).unwrap_or_default();
            escape::inline(&format!("{}{text}{time}", if *loss { "loss: " } else { "" }))
        });
        let rows = if rows.is_empty() { String::new() } else { table_text(&rows) };
        let mut parts = vec![rows, Vec::from_iter(notes).join("\n"), summary];
        parts.retain(|part| !part.is_empty());
        parts.join("\n\n")
    }
}
