//! What the steps of a bundle's coordinator do to a part of an exchange, apart from its own hold.

use proto::ids::{HoldId, Timestamp};

use super::old_side;
use crate::seat_map::commands::parts::pins;
use crate::seat_map::commands::sale::confirm::{self, Confirmable};
use crate::seat_map::model::{
    ChangeKind, Exchange, HoldState, PartForm, Record, Refusal, Replacement, Successor, Winners,
};
use crate::seat_map::state::mutations::Ending;
use crate::seat_map::state::{ApplyContext, SeatMap};

fn ends(record: &Record) -> &[Replacement] {
    record.exchange().map_or(&[], |exchange| &exchange.ends)
}

/// Refuses a part whose old bookings have changed, or whose new places are gone.
pub(crate) fn check_pin(map: &SeatMap, at: Timestamp, part: &Record) -> Result<(), Refusal> {
    // The buyer must not give up a booking for one that has lost its places or part of its ride.
    let has_lost_places = part.form() != PartForm::Ending && (map.cancelled || is_curtailed(part));
    if has_lost_places {
        return Err(Refusal::HoldLost {
            expired_at: at.min(part.deadline),
            winners: Winners::new(),
        });
    }
    ends(part).iter().try_for_each(|end| old_side::check(map, at, end).map(drop))
}

fn is_curtailed(part: &Record) -> bool {
    part.sold_ride().is_some_and(|ride| ride.is_displaced || ride.is_shortened())
}

/// Makes an expired part without new places live again. Its trip can have refused an extension, so it
/// can expire before the other parts.
pub(crate) fn revive_ending(map: &mut SeatMap, mut part: Record, until: Timestamp) {
    part.state = HoldState::Held;
    part.deadline = until;
    part.revision = map.revision();
    let slot = map.registry.revive(part);
    map.reschedule(slot);
}

/// Protects the old bookings and the segments of a part that has just been pinned.
pub(crate) fn pin(map: &mut SeatMap, ctx: ApplyContext, slot: u32) {
    let Record { id, deadline, .. } = *map.registry.record(slot);
    let segments = map.segment_slots(slot).split_off(1);
    for &own in old_slots(map, slot).iter().chain(&segments) {
        map.registry.record_mut(own).edit_exchange(|it| it.pinned_by = id.as_bytes().to_vec());
    }
    for segment in segments {
        map.set_deadline(segment, deadline);
        let places = map.registry.record(segment).places.clone();
        map.record_change(ctx.at, ctx.pos, ChangeKind::Paying, segment, places);
        map.reclass(segment, HoldState::Paying);
    }
}

/// Ends the protection of the old bookings that this part has pinned.
pub(crate) fn unpin(map: &mut SeatMap, slot: u32) {
    let id = map.registry.record(slot).id;
    for first in old_slots(map, slot) {
        // A displaced booking can have got further segments since, with a copy of its options.
        for old in map.segment_slots(first) {
            let record = map.registry.record_mut(old);
            if record.pinned_by() == Some(id) {
                record.edit_exchange(|exchange| exchange.pinned_by.clear());
            }
        }
    }
}

fn old_slots(map: &SeatMap, slot: u32) -> Vec<u32> {
    let ends = ends(map.registry.record(slot));
    ends.iter().filter_map(|end| map.registry.live_slot(end.id())).collect()
}

/// Releases the segments of a live part that shares places.
pub(crate) fn release_segments(map: &mut SeatMap, ctx: ApplyContext, slot: u32) {
    if !map.registry.record(slot).is_detached() {
        return;
    }
    for segment in map.segment_slots(slot).split_off(1) {
        map.finish(ctx.at, ctx.pos, segment, Ending::RELEASED);
    }
}

/// Ends the old places of a pinned part, and books its new ones.
pub(crate) fn confirm(map: &mut SeatMap, ctx: ApplyContext, slot: u32) {
    let part = map.registry.record(slot);
    let id = part.id;
    let exchange = part.exchange().cloned().expect("it is a part of an exchange");
    unpin(map, slot);
    release_segments(map, ctx, slot);
    end_old_side(map, ctx, id, &exchange);
    if exchange.form() == PartForm::Ending {
        return map.finish(ctx.at, ctx.pos, slot, Ending::CANCELLED);
    }
    let places = map.registry.record(slot).places.clone();
    let was_sharing = exchange.form() == PartForm::Sharing;
    if was_sharing {
        // It has counted only for the limits.
        map.free_places(slot, &places);
    }
    let Exchange { replaces, is_rebooking, .. } = exchange;
    let version = map.version + 1;
    let record = map.registry.record_mut(slot);
    record.edit_exchange(|own| *own = Exchange { replaces, is_rebooking, ..Exchange::default() });
    if was_sharing {
        // Readers of the feed see an ordinary hold, which is confirmed at once.
        record.edit_ride_note(|note| note.is_unseated = false);
        record.options_mut().split = None;
        record.state = HoldState::Held;
        record.version = version;
        map.take_places(slot, &places);
        map.record_change(ctx.at, ctx.pos, ChangeKind::Held, slot, places);
    }
    confirm::book(map, ctx, id, Confirmable::in_time(slot));
}

fn end_old_side(map: &mut SeatMap, ctx: ApplyContext, id: HoldId, exchange: &Exchange) {
    let successor = Successor {
        hold: id.as_bytes().to_vec(),
        trips: exchange.new_trips.clone(),
        position: ctx.pos.packed(),
        is_rebooking: exchange.is_rebooking,
    };
    for end in &exchange.ends {
        let slot = map.registry.live_slot(end.id()).expect("the pin has protected the booking");
        if !end.is_block {
            for segment in map.segment_slots(slot) {
                let record = map.registry.record_mut(segment);
                record.edit_exchange(|own| own.successor = Some(successor.clone()));
            }
        }
        old_side::end(map, ctx, slot, end);
    }
}

/// Refuses a command that would move or end records, while a part of an exchange is pinned.
pub(crate) fn check_none_pinned(map: &SeatMap) -> Result<(), Refusal> {
    let records = map.registry.records().map(|(_, record)| record);
    pins::check_all_unpinned(records.filter(|record| is_unconfirmed_part(record)))
}

fn is_unconfirmed_part(record: &Record) -> bool {
    record.exchange().is_some_and(Exchange::is_unconfirmed_part)
}

/// Releases every unconfirmed part of an exchange. None may be pinned. Returns how many of them had
/// new places.
pub(crate) fn release_all(map: &mut SeatMap, ctx: ApplyContext) -> u32 {
    let mut parts = map.live_slots();
    parts.retain(|&slot| is_unconfirmed_part(map.registry.record(slot)));
    let mut with_places = 0;
    for slot in parts {
        with_places += u32::from(map.registry.record(slot).form() != PartForm::Ending);
        release_segments(map, ctx, slot);
        map.revoke(ctx, slot);
    }
    with_places
}
