//! Decides which effects of a restore on the whole trip need the operator's consent.
//!
//! After the commands that it undoes and what it cannot know, the notes list, in this order:
//!
//! 1. the channels and classes that the trip has now and the backup lacks;
//! 2. the channels whose places later sales have taken;
//! 3. the classes that later sales take above their limit;
//! 4. a sale that was frozen or closed before the deletion, and stays open.
//!
//! # Example
//! The backup reserves 1A for the box office. The trip is deleted and opened again without that
//! channel, and Bob buys 1A. He keeps it, and a note says that the box office lacks places.

use std::collections::BTreeSet;

use proto::ids::Legs;

use super::choices::Choices;
use super::ledger::Ledger;
use super::plan::RestorePlan;
use super::report::{ItemAction, ItemKind, PlanItem, PlanNote};
use crate::seat_map::model::Record;
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::channels::ChannelState;
use crate::seat_map::state::classes::ClassState;

const RESUMED: &str = "the deleted trip was frozen or closed, but the reopened one stays on sale";
const REBOOKED: &str = "a later booking has the same buyer and reference; cancel one afterwards";
const GAP: &str = "sales, cancellations and updates are unknown since the trip's state";
const EARLIER_HISTORY: &str = "the backup is from before a restore or recovery of the cluster; the \
                               commands that it lost are unknown, and so is whether this is the \
                               same cluster";
const OLD_VERSION: &str = "the backup is from before cluster version 6; a retry of a partial \
                           cancel or transfer from that time can run again";
const FROZEN: &str = "the trip stays frozen; check its bookings before `seatgrid sale thaw`";
const UNCERTAIN: &str = "it is unknown whether its bundle was cancelled; check the other parts";

/// `restored` is the result of the plan's trial.
pub(super) fn all(
    plan: &RestorePlan,
    ledger: &Ledger<'_>,
    choices: &Choices,
    restored: &SeatMap,
) -> Vec<PlanNote> {
    let mut notes = Vec::new();
    // A mistake that was corrected by hand can leave nothing to undo.
    if !plan.is_empty() {
        notes.extend(ledger.timeline.notes());
    }
    let loss = |text: &str| PlanNote { at: None, text: text.to_owned(), is_loss: true };
    if ledger.unknown_since.is_some() {
        notes.push(PlanNote { at: ledger.unknown_since, ..loss(GAP) });
    }
    if choices.is_earlier_history {
        notes.push(loss(EARLIER_HISTORY));
    }
    if choices.is_before_version_6 && !plan.returning.is_empty() {
        notes.push(loss(OLD_VERSION));
    }
    // An empty plan is not applied, except to end an unfinished restore.
    let is_applied = !plan.is_empty() || ledger.present.is_some_and(SeatMap::is_restoring);
    if plan.leaves_frozen && is_applied {
        notes.push(PlanNote { is_loss: false, ..loss(FROZEN) });
    }
    notes.extend(losses(ledger, restored).iter().map(|text| loss(text)));
    notes
}

/// Marks the returning parts whose bundles may have been cancelled without a trace in the feed.
pub(super) fn mark_uncertain(items: &mut [PlanItem], ledger: &Ledger<'_>, choices: &Choices) {
    let mut uncertain = choices.uncertain_bundles.clone();
    if choices.is_before_version_6 {
        uncertain.extend(ledger.revoked_parts().map(|part| part.id));
    }
    for item in items {
        if item.action == ItemAction::Returns && uncertain.contains(&item.id) {
            item.is_loss = true;
            item.reason = UNCERTAIN;
        }
    }
}

fn losses(ledger: &Ledger<'_>, restored: &SeatMap) -> Vec<String> {
    let records = restored.registry.seated_records().map(|(_, record)| record);
    let is_later = |record: &&Record| {
        let entry =
            ledger.entries.get(&record.id).or_else(|| ledger.entries.get(&record.booking()));
        entry.is_none_or(|it| it.is_later)
    };
    let later = Vec::from_iter(records.filter(is_later));
    let was_off_sale = ledger.deleted_sale.closed || ledger.deleted_sale.frozen;
    let is_on_sale = !restored.closed && !restored.restore_status().is_some_and(|it| it.was_frozen);

    let mut losses = Vec::new();
    if let Some(present) = ledger.present {
        losses.extend(removals(present, restored));
    }
    for channel in restored.channels.iter() {
        if has_lost_places(restored, channel, &later) {
            losses.push(format!("channel {} lacks places that were sold since", channel.spec.name));
        }
    }
    for class in restored.classes.iter() {
        if is_oversold(restored, class, &later) {
            losses.push(format!("class {} is sold above its limit", class.spec.name));
        }
    }
    if was_off_sale && is_on_sale {
        losses.push(RESUMED.to_owned());
    }
    losses
}

/// Marks the returning bookings that were probably booked again by hand after the mistake.
pub(super) fn mark_rebooked(items: &mut [PlanItem]) {
    let order = |item: &PlanItem| (item.buyer.clone(), item.reference.clone());
    // Without a reference, two bookings of one buyer need not be the same order.
    let is_order = |item: &PlanItem| item.kind == ItemKind::Booking && !item.reference.is_empty();
    let is_later_order = |item: &&PlanItem| {
        let remains = matches!(item.action, ItemAction::Stays | ItemAction::Moves);
        remains && item.is_later && is_order(item)
    };
    let later_orders = BTreeSet::from_iter(items.iter().filter(is_later_order).map(order));
    for item in items {
        let is_returning_order = item.action == ItemAction::Returns && is_order(item);
        if is_returning_order && later_orders.contains(&order(item)) {
            item.is_loss = true;
            item.reason = REBOOKED;
        }
    }
}

/// The channels and classes that the backup lacks.
fn removals(present: &SeatMap, restored: &SeatMap) -> BTreeSet<String> {
    let names = |map: &SeatMap| {
        let channels = map.channels.iter().map(|it| format!("removes channel {}", it.spec.name));
        let classes = map.classes.iter().map(|it| format!("removes class {}", it.spec.name));
        BTreeSet::from_iter(channels.chain(classes))
    };
    &names(present) - &names(restored)
}

/// Whether others have sold places of the channel while the trip lacked it.
fn has_lost_places(map: &SeatMap, channel: &ChannelState, later: &[&Record]) -> bool {
    // The places of a released channel are on general sale anyway.
    if !channel.is_active(map.clock) {
        return false;
    }
    let is_short = lacks_quota(map, channel);
    let has_listed_seat = |record: &Record| {
        record.places.seats().iter().any(|seat| channel.seats.binary_search(seat).is_ok())
    };
    let mut by_others = later.iter().filter(|record| record.channel() != channel.spec.name);
    by_others.any(|record| is_short || has_listed_seat(record))
}

/// Whether fewer places are free on some leg than the channel has left of its quota.
fn lacks_quota(map: &SeatMap, channel: &ChannelState) -> bool {
    let Some(zone) = map.layout().find_zone(&channel.spec.zone) else { return false };
    (0..map.terms.leg_count).zip(channel.unsold(zone, 0)).any(|(leg, unsold)| {
        let taken = Legs::new(leg, leg + 1).map_or(0, |leg| map.counters.most_taken(zone, leg));
        taken + unsold > map.layout().capacity(zone)
    })
}

/// Whether later sales take the class above its limit.
fn is_oversold(map: &SeatMap, class: &ClassState, later: &[&Record]) -> bool {
    // A nested class may borrow places.
    if class.spec.nested {
        return false;
    }
    // A class can be above a lowered limit without any later sale.
    let was_sold_later = later.iter().any(|record| record.fare_class() == class.spec.name);
    let is_over = |leg: u16| {
        let used = Legs::new(leg, leg + 1).map_or(0, |leg| class.used(leg));
        class.spec.limit_on(leg).is_some_and(|limit| used > limit)
    };
    was_sold_later && (0..map.terms.leg_count).any(is_over)
}
