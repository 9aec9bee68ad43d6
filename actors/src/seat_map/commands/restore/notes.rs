//! What a restore does to a trip as a whole that its operator may not expect.

use std::collections::BTreeSet;

use proto::ids::Legs;

use super::ledger::Ledger;
use super::report::{ItemAction, ItemKind, PlanItem, PlanNote};
use crate::seat_map::model::Record;
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::channels::ChannelState;

const RESUMED: &str = "the deleted trip was frozen or closed, but the reopened one stays on sale";
const REBOOKED: &str = "a later booking has the same buyer and reference; cancel one afterwards";

/// `restored` is the result of the plan's trial.
pub(super) fn all(ledger: &Ledger<'_>, restored: &SeatMap) -> Vec<PlanNote> {
    let records = restored.registry.records().map(|(_, record)| record);
    let is_later = |record: &&Record| ledger.entries.get(&record.id).is_none_or(|it| it.is_later);
    let later = Vec::from_iter(records.filter(is_later));
    let was_off_sale = ledger.deleted_sale.closed || ledger.deleted_sale.frozen;
    let is_on_sale = !restored.closed && !restored.restore_status().is_some_and(|it| it.was_frozen);
    let losses = ledger.present.into_iter().flat_map(|present| removals(present, restored));
    let losses = losses
        .chain(channel_losses(restored, &later))
        .chain(oversold_classes(restored, &later))
        .chain((was_off_sale && is_on_sale).then(|| RESUMED.to_owned()));
    let losses = losses.map(|text| PlanNote { at: None, text, is_loss: true });
    ledger.timeline.notes().chain(losses).collect()
}

/// Marks the returning bookings that were probably booked again by hand after the mistake.
pub(super) fn mark_rebooked(items: &mut [PlanItem]) {
    let order = |item: &PlanItem| (item.buyer.clone(), item.reference.clone());
    let is_order = |item: &PlanItem| item.kind == ItemKind::Booking && !item.reference.is_empty();
    let live = items.iter().filter(|it| matches!(it.action, ItemAction::Stays | ItemAction::Moves));
    let later = BTreeSet::from_iter(live.filter(|it| it.is_later && is_order(it)).map(order));
    for item in items.iter_mut().filter(|it| it.action == ItemAction::Returns && is_order(it)) {
        if later.contains(&order(item)) {
            (item.is_loss, item.reason) = (true, REBOOKED);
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

/// The channels whose places were sold by others while the trip lacked them.
fn channel_losses(map: &SeatMap, later: &[&Record]) -> impl Iterator<Item = String> {
    let active = map.channels.iter().filter(|channel| channel.is_active(map.clock));
    active.filter_map(|channel| {
        let name = &channel.spec.name;
        let mut others = later.iter().filter(|record| record.channel() != name);
        let is_listed = |seat| channel.seats.binary_search(seat).is_ok();
        let is_short = lacks_quota(map, channel);
        others
            .any(|record| is_short || record.places.seats().iter().any(is_listed))
            .then(|| format!("channel {name} lacks places that were sold since"))
    })
}

/// Whether fewer places are free on some leg than the channel has left of its quota.
fn lacks_quota(map: &SeatMap, channel: &ChannelState) -> bool {
    let Some(zone) = map.layout().find_zone(&channel.spec.zone) else { return false };
    (0..map.terms.leg_count).zip(channel.unsold(zone, 0)).any(|(leg, unsold)| {
        let taken = Legs::new(leg, leg + 1).map_or(0, |leg| map.counters.most_taken(zone, leg));
        taken + unsold > map.layout().capacity(zone)
    })
}

/// The classes that later sales take above their limit. Nested ones may borrow places.
fn oversold_classes(map: &SeatMap, later: &[&Record]) -> impl Iterator<Item = String> {
    map.classes.iter().filter(|class| !class.spec.nested).filter_map(|class| {
        let is_over = |leg: u16| {
            let used = Legs::new(leg, leg + 1).map_or(0, |leg| class.used(leg));
            class.spec.limit_on(leg).is_some_and(|limit| used > limit)
        };
        let name = &class.spec.name;
        (later.iter().any(|record| record.fare_class() == name)
            && (0..map.terms.leg_count).any(is_over))
        .then(|| format!("class {name} is sold above its limit"))
    })
}
