//! Decides which target each party moves to, and which places it gets there.
//!
//! 1. A party gets places for all its members on one target, and keeps them for the whole ride.
//!    They are all seats, or all in one general-admission zone.
//! 2. Parties with needs are placed before all others. Then come those on board, and then age.
//! 3. Each [`Choice`] is tried for all these parties, on all their targets, before the next.
//! 4. If that leaves parties without room, other [`Order`]s replace age. The plan that leaves the
//!    fewest passengers wins.
//!
//! Blocks, entitlements and other sellers' channels are respected, as for any displaced booking.
//!
//! # Example
//! One coach has a free seat and another, later one has two. Ann is alone, and has booked before
//! the party of Bob and Cy. She gets the first coach, and they get the second.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use proto::ids::{Legs, Timestamp, ZoneNo};

use super::parties::Party;
use super::rides::{Alternative, alternatives};
use super::target::Target;
use crate::seat_map::commands::displaced::booking::Booking;
use crate::seat_map::commands::displaced::seater::{Round, Seater};
use crate::seat_map::model::{Attributes, Layout, Places, Ride, RideGroup};
use crate::seat_map::state::SeatMap;

/// Where a party goes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewPlaces {
    /// The index of the target.
    pub target: usize,
    /// The names id that the legs and the names refer to.
    pub names_id: u64,
    /// The ride.
    pub legs: Legs,
    /// The names of its seats; empty for general admission.
    pub seats: Vec<String>,
    /// Its general-admission zone; empty for seats.
    pub zone: String,
    /// Its channel, if the target has one of that name.
    pub channel: String,
    /// The zones of the places that were not sold to it. Sorted.
    pub other_zones: Vec<String>,
    /// The expected or else planned departure.
    pub departure: Option<Timestamp>,
    /// The expected or else planned arrival.
    pub arrival: Option<Timestamp>,
}

/// Why a party stays.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unplaced {
    /// It is not a booking yet.
    NotConfirmed,
    /// No target has a ride that it can take.
    NotServed,
    /// No such target has places for it.
    NoRoom,
}

/// Which places a party may take.
#[derive(Clone, Copy)]
enum Choice {
    /// Those of the zones and kinds that it was sold.
    AsSold,
    /// Also the unused accessible and companion seats of these zones.
    SpareSeats,
    /// Those of any zone. It sits if it was sold seats, unless it can only stand.
    OtherZones,
}

/// The order among parties of equal priority.
#[derive(Clone, Copy)]
enum Order {
    Age,
    /// Small parties fill the gaps that large ones leave.
    Size,
    /// In this order, single passengers leave no unusable gaps between the rides on a seat.
    BoardingStop,
}

/// A party that some target serves.
struct Candidate<'a> {
    /// Its index among all parties.
    index: usize,
    party: &'a Party,
    rides: &'a [Alternative],
}

/// The places of each party that has some, by its index.
type Placed = BTreeMap<usize, NewPlaces>;

/// What becomes of each of the parties, which are oldest first. It can take long, and must not run
/// on a shard.
pub fn plan(parties: &[Party], targets: &[Target]) -> Vec<Result<NewPlaces, Unplaced>> {
    let mut rides = BTreeMap::new();
    for Party { journey, .. } in parties {
        rides.entry(journey).or_insert_with(|| alternatives(journey, targets));
    }
    let mut results = Vec::new();
    let mut candidates = Vec::new();
    for (index, party) in parties.iter().enumerate() {
        let rides = &rides[&party.journey];
        if !party.is_confirmed {
            results.push(Err(Unplaced::NotConfirmed));
        } else if rides.is_empty() {
            results.push(Err(Unplaced::NotServed));
        } else {
            results.push(Err(Unplaced::NoRoom));
            candidates.push(Candidate { index, party, rides });
        }
    }
    let mut best = place_all(&candidates, targets, Order::Age);
    for order in [Order::Size, Order::BoardingStop] {
        if best.len() == candidates.len() {
            break;
        }
        let other = place_all(&candidates, targets, order);
        if passengers_left(&candidates, &other) < passengers_left(&candidates, &best) {
            best = other;
        }
    }
    best.into_iter().for_each(|(index, places)| results[index] = Ok(places));
    results
}

/// Those of parties with needs, those on board, and all. Lower is better.
fn passengers_left(candidates: &[Candidate<'_>], placed: &Placed) -> [u32; 3] {
    let count = |counts: fn(&Party) -> bool| {
        let left = candidates.iter().filter(|it| !placed.contains_key(&it.index));
        left.filter(|it| counts(it.party)).map(|it| it.party.quantity()).sum()
    };
    [count(has_needs), count(|party| party.journey.is_on_board), count(|_| true)]
}

fn has_needs(party: &Party) -> bool {
    party.needs != 0
}

fn place_all(candidates: &[Candidate<'_>], targets: &[Target], order: Order) -> Placed {
    let mut queue = Vec::from_iter(candidates);
    // These sorts are stable, so age breaks their ties.
    match order {
        Order::Age => {}
        Order::Size => queue.sort_by_key(|it| Reverse(it.party.quantity())),
        Order::BoardingStop => {
            queue.sort_by_key(|it| (it.party.journey.from_index, Reverse(it.party.quantity())));
        }
    }
    queue.sort_by_key(|it| !it.party.journey.is_on_board);
    let (with_needs, others): (Vec<_>, Vec<_>) =
        queue.into_iter().partition(|it| has_needs(it.party));
    let mut targets = targets.to_vec();
    let mut placed = Placed::new();
    for mut waiting in [with_needs, others] {
        for choice in [Choice::AsSold, Choice::SpareSeats, Choice::OtherZones] {
            for Candidate { index, party, rides } in &waiting {
                let place_on = |ride: &Alternative| {
                    let target = &mut targets[ride.target];
                    let places = place(target, party, ride.legs, choice)?;
                    Some(describe(&target.map, party, ride, &places))
                };
                placed.extend(rides.iter().find_map(place_on).map(|places| (*index, places)));
            }
            waiting.retain(|it| !placed.contains_key(&it.index));
        }
    }
    placed
}

/// Reserves places for the whole party, or none.
fn place(target: &mut Target, party: &Party, legs: Legs, choice: Choice) -> Option<Places> {
    let groups = groups_on(&target.map, party);
    let attempts = match choice {
        Choice::AsSold => vec![(groups, Round::AsSold)],
        Choice::SpareSeats => vec![(groups, Round::SpareSeats)],
        Choice::OtherZones => in_other_zones(&target.map, &groups, legs),
    };
    attempts.into_iter().find_map(|(groups, last_round)| {
        let mut ride = Ride::default();
        ride.set_legs(Some(legs));
        groups.into_iter().for_each(|group| ride.add_members(group));
        let entitlements = Attributes::from_bits(party.entitlements);
        let mut booking = Booking::planned(ride, &party.channel, entitlements);
        // Each party has its own allowance of work, so that no search overlooks a free place.
        let mut seater = Seater::new(target.at, target.departed_stops);
        seater.seat_whole(&mut target.map, &mut booking, legs, last_round)
    })
}

/// The groups of a party, without a claim to seats that the target keeps for others.
fn groups_on(map: &SeatMap, party: &Party) -> Vec<RideGroup> {
    let barred = map.policy.entitlements & !(party.entitlements | party.needs);
    let on_target = |group: &RideGroup| RideGroup {
        needs: group.needs & !barred,
        allowed_zones: Vec::new(),
        ..group.clone()
    };
    party.groups.iter().map(on_target).collect()
}

/// The ways to place the groups outside their zones, best first.
fn in_other_zones(map: &SeatMap, groups: &[RideGroup], legs: Legs) -> Vec<(Vec<RideGroup>, Round)> {
    let layout = map.layout();
    let quantity: u32 = groups.iter().map(|group| group.count).sum();
    let free = |zone: ZoneNo| layout.capacity(zone) - map.counters.most_taken(zone, legs);
    let zones = (0..).map(ZoneNo::new).take(layout.zones().len()).filter(|&zone| free(zone) > 0);
    let (numbered, standing): (Vec<_>, Vec<_>) = zones.partition(|&zone| layout.is_numbered(zone));
    let in_one_of = |zones: &[ZoneNo]| {
        let large_enough = zones.iter().filter(|&&zone| free(zone) >= quantity);
        Vec::from_iter(large_enough.map(|&zone| {
            let moved = |it: &RideGroup| RideGroup::new(layout, zone, it.attributes(), it.count);
            (groups.iter().map(moved).collect(), Round::SpareSeats)
        }))
    };
    let mut seated = in_one_of(&numbered);
    if numbered.len() > 1 {
        let spread = |group: &RideGroup| RideGroup {
            is_standing: false,
            allowed_zones: numbered.iter().map(|&zone| zone_name(layout, zone)).collect(),
            ..group.clone()
        };
        // The members of a party that was sold several zones keep theirs where they can.
        let position = if groups.len() > 1 { 0 } else { seated.len() };
        seated.insert(position, (groups.iter().map(spread).collect(), Round::OtherZones));
    }
    let was_standing = groups.iter().all(|group| group.is_standing);
    let standing = in_one_of(&standing);
    if was_standing { [standing, seated].concat() } else { [seated, standing].concat() }
}

fn zone_name(layout: &Layout, zone: ZoneNo) -> String {
    layout.zones()[zone.index()].name.to_string()
}

fn describe(map: &SeatMap, party: &Party, ride: &Alternative, places: &Places) -> NewPlaces {
    let layout = map.layout();
    let standing = places.standing().map(|(zone, _)| zone);
    let zones = places.seats().iter().map(|&seat| layout.zone_of(seat)).chain(standing);
    let was_sold =
        |zone: ZoneNo| party.groups.iter().any(|it| layout.find_zone(&it.zone) == Some(zone));
    let other_zones = zones.filter(|&zone| !was_sold(zone)).map(|zone| zone_name(layout, zone));
    let has_channel = map.channels.index_of(&party.channel).is_some();
    NewPlaces {
        target: ride.target,
        names_id: map.terms.names_id,
        legs: ride.legs,
        seats: places
            .seats()
            .iter()
            .map(|it| layout.seats()[it.index()].name.to_string())
            .collect(),
        zone: standing.map(|zone| zone_name(layout, zone)).unwrap_or_default(),
        channel: if has_channel { party.channel.clone() } else { String::new() },
        other_zones: BTreeSet::from_iter(other_zones).into_iter().collect(),
        departure: ride.departure,
        arrival: ride.arrival,
    }
}
