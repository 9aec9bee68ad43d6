//! The id of an update's plan, with which a caller consents to exactly what a preview listed.
//!
//! It covers both definitions, the changed channels and classes, and each move, retiming and lost
//! unit. Of the waitlist it covers only the losses, because the rest depends on the time and on
//! every sale. Replicas compare it when they apply an update, so its bytes must never change.
//!
//! # Example
//! A plan moves Ann from 12A to 3C. A sale of 1A leaves its id valid. A sale of 3C does not,
//! because Ann then gets another seat.

use xxhash_rust::xxh3::xxh3_64;

use super::effects::{ClassChange, Retiming, UnitChange};
use super::plan::UpdatePlan;
use crate::seat_map::encoding::open::{self, Layouts};
use crate::seat_map::encoding::wire::{put_legs, put_message, put_moment, put_places, put_text};
use crate::seat_map::model::{TripDetails, gate};
use crate::seat_map::state::SeatMap;

impl UpdatePlan {
    /// It is never 0.
    pub(super) fn id(&self, map: &SeatMap) -> u64 {
        // A sum does not depend on the order of records, which changes when a hold is confirmed.
        let mut id = self.hash_of_trip(map);
        let out = &mut Vec::new();
        for (slot, to) in self.moves() {
            let record = map.registry.record(*slot);
            record.id.as_bytes()[..].clone_into(out);
            put_text(out, record.buyer.as_str());
            put_places(out, &record.places);
            match to {
                Ok(to) => {
                    put_places(out, &to.places);
                    if map.has(gate::PLAN_LEGS) {
                        put_legs(out, to.legs);
                    }
                }
                // Consent to ending a hold does not cover the payment or booking that it becomes.
                Err(_) => out.push(record.state as u8),
            }
            id = id.wrapping_add(xxh3_64(out));
        }
        for booking in self.bookings.iter().filter(|booking| booking.is_changed) {
            let record = map.registry.record(booking.slot);
            record.id.as_bytes()[..].clone_into(out);
            put_text(out, record.buyer.as_str());
            put_places(out, &record.places);
            booking.new.ride.iter().for_each(|ride| put_message(out, ride));
            for segment in &booking.new.segments {
                put_places(out, &segment.places);
                put_legs(out, segment.legs);
            }
            // Consent to ending a payment does not cover the booking that it becomes.
            if booking.ends_if_forced {
                out.push(record.state as u8);
            }
            id = id.wrapping_add(xxh3_64(out));
        }
        for Retiming { hold, departure: [_, new_departure], .. } in self.retimings(map) {
            hold.as_bytes()[..].clone_into(out);
            put_moment(out, new_departure);
            id = id.wrapping_add(xxh3_64(out));
        }
        for UnitChange { hold, needs_force, unsellable } in &self.unit_changes {
            hold.as_bytes()[..].clone_into(out);
            out.push((*needs_force).into());
            out.extend(unsellable.iter().flat_map(|seat| seat.get().to_le_bytes()));
            id = id.wrapping_add(xxh3_64(out));
        }
        id.max(1)
    }

    /// Covers all that is not about a single record.
    fn hash_of_trip(&self, map: &SeatMap) -> u64 {
        let out = &mut map.opened_at.packed().to_le_bytes().to_vec();
        open::put_replaced(out, &self.replaced);
        open::put(out, &self.open, Layouts::ByDigest);
        put_message(out, &self.policy);
        let mut details = TripDetails::clone(&self.details);
        // The time of a new correction differs between the preview and the update.
        if let Some(correction) = &mut details.correction {
            correction.at_ms = 0;
        }
        put_message(out, &details);
        for (old, new) in &self.channels {
            put_message(out, old);
            put_message(out, new);
        }
        if map.has(gate::CLASS_CONSENT) {
            for ClassChange { old, new, .. } in &self.class_changes {
                put_message(out, old);
                if let Some(new) = new {
                    put_message(out, new);
                }
            }
        }
        if let Some(block) = &self.block {
            put_places(out, &block.seating.places);
            put_legs(out, block.seating.legs);
        }
        for &slot in &self.lifted {
            out.extend_from_slice(map.registry.record(slot).id.as_bytes());
        }
        for hold in &self.displaced {
            out.extend_from_slice(hold.as_bytes());
        }
        xxh3_64(out)
    }
}
