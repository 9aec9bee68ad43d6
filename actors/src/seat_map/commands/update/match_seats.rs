//! Decides whether a new layout is an edited hall or another vehicle, and which seats are the same.
//!
//! 1. Seats are matched by their labels, and else by name.
//! 2. `keep_seats` decides if it is set. Otherwise the layout is an edited hall if the trip has one
//!    leg, the layout has a stage or seat labels, and more than half of the old seats are in it.
//! 3. In an edited hall, owners keep their seats in any zone. The exception is an update with a
//!    zone mapping and without `keep_seats`.
//! 4. From cluster version 6 on, they also keep the remaining seats if some of theirs are gone.
//! 5. From cluster version 8 on, a berth of another vehicle is the same only on the same level.
//!
//! # Example
//! Row B of a theatre passes from the zone Stalls to Premium, and Ann keeps B4. A train's new coach
//! has 1A in second class instead of first, and Bob, who had 1A, gets another seat in first class.

use prost::Message as _;
use proto::ids::SeatNo;
use proto::pb;

use crate::seat_map::matching::{SeatMatch, match_by_labels, renamed_seats};
use crate::seat_map::model::{Attributes, Layout, Open, TripPolicy, Update, gate};
use crate::seat_map::state::SeatMap;

/// How the trip's seats relate to those of `open`.
pub(super) fn find(map: &SeatMap, open: &Open, policy: TripPolicy, update: &Update) -> SeatMatch {
    let old = map.layout();
    let new = &*open.layout;
    let renamed = if map.has(gate::SEATS_BY_LABEL) {
        match_by_labels(old, new, update.keep_seats == Some(true))
    } else {
        renamed_seats(old, new)
    };
    let mut seats = SeatMatch { renamed, ..SeatMatch::default() };

    // Vehicles share seat names, and a passenger in first class must stay there. By default, seats
    // are therefore followed into another zone only in a hall that keeps most of them.
    let is_edited_hall = match update.keep_seats {
        Some(keep_seats) => keep_seats,
        None => is_hall(open) && keeps_most_seats(&seats, old, new),
    };
    if !is_edited_hall {
        if map.has(gate::BERTH_LEVELS) {
            seats.kept_levels = Attributes::LEVELS.without(missing_kinds(new, Attributes::LEVELS));
        }
        return seats;
    }
    // A zone mapping says where the owners belong, unless the caller also asks to keep the seats.
    let follows_mapping = update.keep_seats.is_none() && !update.zone_mapping.is_empty();
    seats.across_zones = !follows_mapping;
    if map.has(gate::KEEP_REMAINING_SEATS) {
        seats.keeps_each_seat = true;
        // A file that marks no accessible seats moves nobody, unless these need an entitlement.
        let missing = missing_kinds(new, Attributes::KEPT);
        seats.waived = missing.without(Attributes::from_bits(policy.entitlements));
    }
    seats
}

fn is_hall(open: &Open) -> bool {
    if open.leg_count() != 1 {
        return false;
    }
    let Some(stored) = open.layout.geometry() else { return false };
    let Ok(geometry) = pb::Geometry::decode(&stored.bytes()[..]) else { return false };
    let has_seat_labels = !geometry.seat_labels.is_empty();
    let has_stage = geometry.shapes.iter().any(|shape| shape.kind() == pb::ShapeKind::Stage);
    has_seat_labels || has_stage
}

fn keeps_most_seats(seats: &SeatMatch, old: &Layout, new: &Layout) -> bool {
    let all = (0..).map(SeatNo::new).take(old.seats().len());
    let kept = all.filter_map(|seat| seats.find(old, new, seat)).count();
    2 * kept > old.seats().len()
}

/// Those of the kinds of seat that the layout does not have.
fn missing_kinds(layout: &Layout, kinds: Attributes) -> Attributes {
    layout.seats().iter().fold(kinds, |missing, seat| missing.without(seat.attributes))
}
