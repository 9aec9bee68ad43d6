//! Stores the new ride and segments of a booking, and reports them to the feed.
//!
//! All its segments are swapped out, and the new ones are swapped in. A reader that knows only
//! holds and swaps therefore keeps the right occupancy. The booking keeps its id and its fence.
//!
//! # Example
//! Ann has 1A as far as Birch, and gets 2A from there. The feed has her `SwappedOut` of 1A, her
//! `SwappedIn` of 1A, and a `SwappedIn` of 2A under the id of her second segment.

use std::sync::Arc;

use super::booking::Settled;
use crate::seat_map::hashes::derived_id;
use crate::seat_map::model::{ChangeKind, Extra, Places, Record, RideNote, Seating, Split};
use crate::seat_map::state::mutations::Ending;
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Gives a booking other segments within one definition.
pub(crate) fn replace(map: &mut SeatMap, ctx: ApplyContext, slot: u32, new: Settled) {
    withdraw(map, ctx, slot, &new);
    assign(map, ctx, slot, new);
}

/// Frees all places of a booking, which is then one unseated record. [`assign`] must follow.
pub(crate) fn withdraw(map: &mut SeatMap, ctx: ApplyContext, slot: u32, new: &Settled) {
    for later in map.segment_slots(slot).into_iter().skip(1).rev() {
        map.finish(ctx.at, ctx.pos, later, Ending::SWAPPED_OUT);
    }
    let record = map.registry.record_mut(slot);
    record.keep_first_grant();
    if !record.is_unseated() {
        let places = record.places.clone();
        map.free_places(slot, &places);
        if new.segments.is_empty() {
            // This tells a reader that no `SwappedIn` follows.
            map.record_unseating(ctx, slot);
        } else {
            map.record_change(ctx.at, ctx.pos, ChangeKind::SwappedOut, slot, places);
        }
    }
    let record = map.registry.record_mut(slot);
    record.edit_ride_note(|note| note.is_unseated = true);
    record.options_mut().split = None;
}

/// Gives a booking that was withdrawn its ride and its segments, whose places are free.
pub(crate) fn assign(map: &mut SeatMap, ctx: ApplyContext, slot: u32, new: Settled) {
    let Settled { ride, segments } = new;
    let note = RideNote { sold: ride, is_unseated: segments.is_empty(), ..RideNote::default() };
    map.registry.record_mut(slot).edit_ride_note(|old| *old = note);
    if segments.is_empty() {
        map.record_change(ctx.at, ctx.pos, ChangeKind::SwappedOut, slot, Places::none());
    }
    let count = segments.len();
    map.has_splits |= count > 1;
    for (index, Seating { places, legs }) in segments.into_iter().enumerate() {
        let own = if index == 0 { slot } else { add_segment(map, slot, index) };
        let booking = map.registry.record(slot).id;
        let revision = map.revision();
        let record = map.registry.record_mut(own);
        record.places = places.clone();
        record.legs = legs;
        record.revision = revision;
        if count > 1 {
            record.options_mut().split = Some(Arc::new(Split::new(booking, index, count)));
        }
        map.take_places(own, &places);
        map.record_change(ctx.at, ctx.pos, ChangeKind::SwappedIn, own, places);
    }
    map.note_ride(slot);
}

/// Adds a record like that of the first segment. The caller gives it its places.
fn add_segment(map: &mut SeatMap, first: u32, index: usize) -> u32 {
    let first = map.registry.record(first);
    let mut options = first.extra.as_ref().and_then(|extra| extra.options.clone());
    // A bundle has one part on each trip, which is the first segment.
    options.iter_mut().for_each(|options| options.bundle = None);
    let record = Record {
        id: derived_id::of_segment(first.id, index as u32),
        buyer: first.buyer.clone(),
        places: Places::none(),
        // It had no grant of its own, so its history begins with its `SwappedIn`.
        version: 0,
        extra: Some(Box::new(Extra { options, outage_ms: first.outage_ms(), ..Extra::default() })),
        ..*first
    };
    let slot = map.registry.revive(record);
    map.reschedule(slot);
    slot
}
