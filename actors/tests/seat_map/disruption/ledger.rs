//! What was sold to each booking. Only the commands of its buyer change that.

use std::collections::BTreeMap;

use proto::ids::HoldId;
use seatgrid_actors::seat_map::*;

use crate::bookings::{Booking, Bookings};

/// The passengers of one zone.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Group {
    count: u32,
    /// How many of them need an accessible seat.
    accessible: u32,
}

type Party = BTreeMap<String, Group>;

#[derive(Clone, Debug)]
struct Ticket {
    from: String,
    to: String,
    party: Party,
    /// What staff have last allowed it, for as long as it lacks a place.
    other_zones: Vec<OtherZone>,
}

#[derive(Default)]
pub(super) struct Ledger(BTreeMap<HoldId, Ticket>);

impl Ledger {
    /// Enters new bookings, and removes those that have ended.
    pub(super) fn follow(&mut self, map: &SeatMap, bookings: &Bookings) {
        self.0.retain(|id, _| bookings.contains_key(id));
        for (id, booking) in bookings {
            let ticket = self.0.entry(*id).or_insert_with(|| {
                let [from, to] = ends(map, booking).unwrap();
                Ticket { from, to, party: party(map, booking), other_zones: Vec::new() }
            });
            // An unpaid hold that is moved to a spare accessible seat buys that seat.
            if booking.state == HoldState::Held {
                for (zone, group) in party(map, booking) {
                    ticket
                        .party
                        .entry(zone)
                        .and_modify(|it| it.accessible = it.accessible.max(group.accessible));
                }
            }
            if booking.ride.as_ref().is_none_or(|ride| !ride.is_displaced) {
                ticket.other_zones.clear();
            }
        }
    }

    /// After a swap or a partial cancel, the party is what the buyer has chosen.
    pub(super) fn amend(&mut self, map: &SeatMap, id: HoldId, booking: &Booking) {
        self.0.get_mut(&id).unwrap().party = party(map, booking);
    }

    /// It applies to the party as it is, and not to a zone into which a member swaps later.
    pub(super) fn allow(&mut self, id: HoldId, zones: &[OtherZone]) {
        let ticket = self.0.get_mut(&id).unwrap();
        let applies = |zone: &&OtherZone| {
            zone.sold.is_empty() || ticket.party.contains_key(zone.sold.as_str())
        };
        ticket.other_zones = zones.iter().filter(applies).cloned().collect();
    }

    pub(super) fn allowed(&self, id: HoldId, sold: &str) -> Vec<String> {
        let applies = |zone: &&OtherZone| zone.sold.is_empty() || zone.sold == sold;
        self.0[&id].other_zones.iter().filter(applies).map(|it| it.allowed.clone()).collect()
    }

    pub(super) fn assert_matches(&self, map: &SeatMap, bookings: &Bookings, departed_stops: u16) {
        let stops = &map.trip().stops;
        for (id, booking) in bookings {
            let ticket = &self.0[id];
            let [from, to] = [&ticket.from, &ticket.to]
                .map(|name| stops.iter().position(|it| *it.name == **name));
            let is_over = booking.legs.is_some_and(|legs| legs.to() < departed_stops);
            // The places of a ride that is over can be those of an earlier vehicle.
            if is_over && booking.ride.is_none() {
                continue;
            }
            assert_eq!(party(map, booking), ticket.party, "{id}: {booking:?}");
            let sold =
                booking.ride.as_ref().map(|it| [it.from_stop(), it.to_stop()].map(String::from));
            let sold = sold.or_else(|| ends(map, booking)).unwrap();
            assert_eq!(sold, [&*ticket.from, &*ticket.to], "{id}: {booking:?}");

            // While the trip has both stops ahead of it, it serves the whole ride.
            let (Some(from), Some(to)) = (from, to) else { continue };
            if stops[from].boarding && stops[to].alighting && from >= departed_stops.into() {
                let served = booking.legs.map(|legs| [legs.from(), legs.to()].map(usize::from));
                assert_eq!(served, Some([from, to]), "{id}: {booking:?}");
            }
        }
    }
}

fn ends(map: &SeatMap, booking: &Booking) -> Option<[String; 2]> {
    let legs = booking.legs?;
    Some([legs.from(), legs.to()].map(|it| map.trip().stops[usize::from(it)].name.to_string()))
}

/// The party that its ride states, or else the one that its last places show.
fn party(map: &SeatMap, booking: &Booking) -> Party {
    let mut party = Party::new();
    let mut add = |zone: &str, needs: u32, count: u32| {
        let is_accessible = needs & Attributes::ACCESSIBLE.bits() != 0;
        let group = party.entry(zone.into()).or_default();
        group.count += count;
        group.accessible += if is_accessible { count } else { 0 };
    };
    if let Some(ride) = &booking.ride {
        ride.groups.iter().for_each(|group| add(&group.zone, group.needs, group.count));
        return party;
    }
    let HoldDetails { hold, layout, .. } =
        map.hold_details(*booking.records.last().unwrap()).unwrap();
    if let Places::Quantity { zone, count } = hold.places {
        add(&layout.zones()[zone.index()].name, 0, count);
    }
    for seat in hold.places.seats().iter().map(|seat| &layout.seats()[seat.index()]) {
        add(&layout.zones()[seat.zone.index()].name, seat.attributes.bits(), 1);
    }
    party
}
