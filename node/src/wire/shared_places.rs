//! The places that a seller can hold on all trips of a season.
//!
//! Seats and zones are numbered as on the first trip. Other layouts are matched to it by the name
//! and the labels of each seat.

use std::collections::{BTreeMap, HashMap};

use proto::pb::{self, GetAvailabilityResponse as Trip};

use super::availability::is_offered;
use super::layout_hashes::labels_agree;

/// Rounds in which units that overlap between trips are resolved. Longer chains stay listed.
const MAX_UNIT_ROUNDS: usize = 4;

pub(crate) struct SharedPlaces<'a> {
    trips: &'a [Trip],
    /// By [`layout_key`].
    layouts: BTreeMap<(u64, u64), MatchedLayout<'a>>,
}

/// Equal for trips with the same seats, zones and labels.
pub(crate) fn layout_key(trip: &Trip) -> (u64, u64) {
    (trip.layout_hash, trip.labels_hash)
}

struct MatchedLayout<'a> {
    /// For each seat of the first trip, its number in this layout.
    seats: Vec<Option<usize>>,
    /// The zone of each seat of this layout.
    seat_zones: &'a [u32],
}

impl<'a> SharedPlaces<'a> {
    /// The first trip of each layout must have its `seat_zones` and, if there are several layouts,
    /// its `seat_names`. `None` if there are no trips.
    pub(crate) fn new(trips: &'a [Trip]) -> Option<Self> {
        let first = trips.first()?;
        let mut layouts = BTreeMap::new();
        let mut labels = first.seat_labels.clone();
        labels.resize(first.seat_names.len(), 0);
        for trip in trips {
            layouts.entry(layout_key(trip)).or_insert_with(|| {
                let seats = if layout_key(trip) == layout_key(first) {
                    (0..first.seat_zones.len()).map(Some).collect()
                } else {
                    match_seats(&first.seat_names, &mut labels, trip)
                };
                MatchedLayout { seats, seat_zones: &trip.seat_zones }
            });
        }
        Some(Self { trips, layouts })
    }

    /// The totals and the names of the free seats. Nothing is free if any sale has closed.
    pub(crate) fn free_places(&self) -> (Vec<pb::SeasonZone>, Vec<String>) {
        let mut free = self.free_seats(1);
        let mut zones = self.totals(&free);
        if self.trips.iter().any(|trip| trip.closed) {
            zones.iter_mut().for_each(|zone| zone.free = 0);
            free.clear();
        }
        let names = self.trips[0].seat_names.iter().zip(free).filter(|(_, is_free)| *is_free);
        (zones, names.map(|(name, _)| name.clone()).collect())
    }

    /// The bitmap of the seats that the first trip must not choose for a party.
    ///
    /// If no zone can serve the party, quotas and classes are left to the trips, whose refusals name
    /// the cause. `shown` is the trip from which the caller has taken the zone's name.
    pub(crate) fn unavailable(&self, zone: Option<&str>, quantity: u32, shown: &Trip) -> Vec<u8> {
        let free_in_zone = |places| {
            let mut free = self.free_seats(places);
            let layout = &self.layouts[&layout_key(shown)];
            if let Some(zone) = shown.zones.iter().position(|it| Some(it.zone.as_str()) == zone) {
                for (is_free, own) in free.iter_mut().zip(&layout.seats) {
                    *is_free &= own.is_some_and(|own| layout.seat_zones[own] as usize == zone);
                }
            }
            free
        };
        let mut free = free_in_zone(quantity);
        self.avoid_foreign_units(&mut free);
        let serves = |total: &pb::SeasonZone| {
            !total.general_admission
                && total.free >= quantity
                && zone.is_none_or(|zone| zone == total.zone)
        };
        if !self.totals(&free).iter().any(serves) {
            free = free_in_zone(0);
        }
        let byte =
            |seats: &[bool]| seats.iter().rfold(0, |byte, &is_free| byte << 1 | u8::from(!is_free));
        free.chunks(8).map(byte).collect()
    }

    fn each(&self) -> impl Iterator<Item = (&Trip, &MatchedLayout<'a>)> {
        self.trips.iter().map(|trip| (trip, &self.layouts[&layout_key(trip)]))
    }

    fn each_with_units(&self) -> impl Iterator<Item = (&Trip, &MatchedLayout<'a>)> {
        self.each().filter(|(trip, _)| !trip.seat_units.is_empty())
    }

    /// Which seats every trip offers, in a zone where it has at least this many places.
    fn free_seats(&self, places: u32) -> Vec<bool> {
        let mut free = vec![true; self.trips[0].seat_zones.len()];
        for (trip, layout) in self.each() {
            let is_available = |seat: usize| {
                is_offered(&trip.unavailable, seat)
                    && trip.zones[layout.seat_zones[seat] as usize].free >= places
            };
            for (is_free, seat) in free.iter_mut().zip(&layout.seats) {
                *is_free = *is_free && seat.is_some_and(is_available);
            }
        }
        for _ in 0..MAX_UNIT_ROUNDS {
            if !self.remove_divided_units(&mut free) {
                break;
            }
        }
        free
    }

    /// Removes each unit of which some trip lacks a seat. Returns whether there was one.
    fn remove_divided_units(&self, free: &mut [bool]) -> bool {
        let mut has_removed = false;
        for (trip, layout) in self.each_with_units() {
            let mut is_shared = vec![false; trip.seat_units.len()];
            selected(layout, free).for_each(|(_, own)| is_shared[own] = true);
            let lacking = (0..is_shared.len())
                .filter(|&own| !is_shared[own] && is_offered(&trip.unavailable, own));
            let divided = lacking.map(|own| trip.seat_units[own]).collect();
            has_removed |= remove_units(trip, layout, divided, free);
        }
        has_removed
    }

    /// Removes the units that the first trip does not sell as a whole, because it could divide them.
    fn avoid_foreign_units(&self, free: &mut [bool]) {
        let first = &self.trips[0];
        for (trip, layout) in self.each_with_units() {
            if (layout_key(trip), &trip.seat_units) == (layout_key(first), &first.seat_units) {
                continue;
            }
            let mut matching = HashMap::new();
            let mut foreign = Vec::new();
            for (seat, own) in selected(layout, free) {
                let unit = trip.seat_units[own];
                let on_first = first.seat_units.get(seat);
                if matches!(on_first, None | Some(0))
                    || *matching.entry(unit).or_insert(on_first) != on_first
                {
                    foreign.push(unit);
                }
            }
            remove_units(trip, layout, foreign, free);
        }
    }

    /// The zones of the first trip, with the places that all trips have and can sell.
    fn totals(&self, free: &[bool]) -> Vec<pb::SeasonZone> {
        let Trip { zones, seat_zones, .. } = &self.trips[0];
        let mut zones = zones.clone();
        for (seat, &zone) in seat_zones.iter().enumerate() {
            let is_missing = self.layouts.values().any(|layout| layout.seats[seat].is_none());
            zones[zone as usize].capacity -= u32::from(is_missing);
        }
        for (key, layout) in &self.layouts {
            // The free seats of each zone, by their zone in this layout.
            let mut seats = vec![BTreeMap::<usize, u32>::new(); zones.len()];
            for (seat, own) in selected(layout, free) {
                *seats[seat_zones[seat] as usize]
                    .entry(layout.seat_zones[own] as usize)
                    .or_default() += 1;
            }
            for trip in self.trips.iter().filter(|trip| layout_key(trip) == *key) {
                let standing = trip.zones.iter().filter(|zone| zone.general_admission);
                let standing: HashMap<_, _> =
                    standing.map(|it| (&it.zone, (it.capacity, it.free))).collect();
                for (zone, seats) in zones.iter_mut().zip(&seats) {
                    let seats = seats.iter().map(|(&own, &count)| count.min(trip.zones[own].free));
                    let (capacity, free) = match zone.general_admission {
                        true => standing.get(&zone.zone).copied().unwrap_or_default(),
                        false => (zone.capacity, seats.sum()),
                    };
                    zone.capacity = zone.capacity.min(capacity);
                    zone.free = zone.free.min(free);
                }
            }
        }
        zones
    }
}

/// The number of each named seat on `trip`, unless it lacks the seat or shows it with other labels.
/// Adds the labels that no earlier trip had, so that later trips are compared with them.
fn match_seats(names: &[String], labels: &mut [u64], trip: &Trip) -> Vec<Option<usize>> {
    let numbers: HashMap<_, usize> = trip.seat_names.iter().zip(0..).collect();
    let find = |(name, known): (&String, &mut u64)| {
        let number = *numbers.get(name)?;
        let own = trip.seat_labels.get(number).copied().unwrap_or(0);
        if *known == 0 {
            *known = own;
        }
        labels_agree(*known, own).then_some(number)
    };
    names.iter().zip(labels).map(find).collect()
}

/// The free seats, each with its number on the first trip and in the layout.
fn selected(layout: &MatchedLayout<'_>, free: &[bool]) -> impl Iterator<Item = (usize, usize)> {
    let seats = layout.seats.iter().enumerate().filter(|(seat, _)| free[*seat]);
    seats.filter_map(|(seat, own)| Some((seat, (*own)?)))
}

/// Returns whether a seat of these units of the trip was free.
fn remove_units(
    trip: &Trip,
    layout: &MatchedLayout<'_>,
    mut units: Vec<u32>,
    free: &mut [bool],
) -> bool {
    units.retain(|&unit| unit != 0);
    units.sort_unstable();
    let is_listed = |&(_, own): &(usize, usize)| units.binary_search(&trip.seat_units[own]).is_ok();
    let removed: Vec<_> = selected(layout, free).filter(is_listed).collect();
    removed.iter().for_each(|&(seat, _)| free[seat] = false);
    !removed.is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each zone has one seat per letter, and a number of places. Capitals are unavailable.
    fn trip(zones: &[(&str, u32)]) -> Trip {
        let mut trip = Trip::default();
        let mut unavailable = 0;
        for (zone, &(seats, free)) in (0..).zip(zones) {
            for seat in seats.chars() {
                unavailable |= u8::from(seat.is_uppercase()) << trip.seat_names.len();
                trip.seat_names.push(seat.to_lowercase().collect());
                trip.seat_zones.push(zone);
            }
            let zone = zone.to_string();
            let capacity = seats.len() as u32;
            trip.zones.push(pb::SeasonZone { zone, capacity, free, general_admission: false });
        }
        let layout = format!("{:?}", (&trip.seat_names, &trip.seat_zones));
        let layout_hash = xxhash_rust::xxh3::xxh3_64(layout.as_bytes());
        Trip { layout_hash, unavailable: vec![unavailable].into(), ..trip }
    }

    /// The capacity and places of each zone, and the free seats.
    fn shown(trips: &[Trip]) -> (Vec<(u32, u32)>, String) {
        let (zones, seats) = SharedPlaces::new(trips).unwrap().free_places();
        (zones.iter().map(|zone| (zone.capacity, zone.free)).collect(), seats.concat())
    }

    fn candidates(trips: &[Trip], quantity: u32) -> String {
        let unavailable = SharedPlaces::new(trips).unwrap().unavailable(None, quantity, &trips[0]);
        let seats = trips[0].seat_names.iter().enumerate();
        seats.filter(|(seat, _)| is_offered(&unavailable, *seat)).map(|(_, name)| &**name).collect()
    }

    #[test]
    fn a_party_gets_a_zone_that_every_date_can_sell() {
        let dates = |places| [trip(&[("abc", 3), ("dE", 1)]), trip(&[("abc", places), ("de", 2)])];
        assert_eq!(shown(&dates(0)), (vec![(3, 0), (2, 1)], "d".into()));
        assert_eq!(shown(&dates(2)), (vec![(3, 2), (2, 1)], "abcd".into()));
        assert_eq!(candidates(&dates(0), 1), "d");
        assert_eq!(candidates(&dates(2), 2), "abc");
        assert_eq!(candidates(&dates(2), 3), "abcd", "the second date refuses by itself");
    }

    #[test]
    fn other_layouts_share_the_seats_of_the_same_name() {
        let dates = [trip(&[("abcde", 5)]), trip(&[("xeD", 2), ("cb", 1)])];
        assert_eq!(shown(&dates), (vec![(4, 2)], "bce".into()));
        assert_eq!(candidates(&dates, 1), "bce");
    }

    #[test]
    fn a_name_with_other_labels_is_another_seat() {
        let labelled = |labels: &[u64]| Trip {
            labels_hash: labels.iter().sum(),
            seat_labels: labels.to_vec(),
            ..trip(&[("abc", 3)])
        };
        let dates = [labelled(&[]), labelled(&[1, 2, 3]), labelled(&[1, 9, 0])];
        assert_eq!(shown(&dates[..2]), (vec![(3, 3)], "abc".into()));
        assert_eq!(shown(&dates), (vec![(2, 2)], "ac".into()));
        assert_eq!(candidates(&dates[1..], 1), "ac");
    }

    #[test]
    fn a_zone_has_the_seats_that_the_caller_saw_in_it() {
        let dates = [trip(&[("abc", 3), ("d", 1)]), trip(&[("ab", 2), ("cd", 2)])];
        let unavailable = SharedPlaces::new(&dates).unwrap().unavailable(Some("0"), 1, &dates[1]);
        assert_eq!(unavailable, [0b1100]);
    }

    #[test]
    fn the_units_of_one_date_bind_the_season() {
        let tables = Trip { seat_units: vec![1, 1, 2, 2, 0], ..trip(&[("abcde", 5)]) };
        let mut dates = [trip(&[("Abcde", 4)]), tables];
        assert_eq!(shown(&dates), (vec![(5, 3)], "cde".into()));
        assert_eq!(candidates(&dates, 1), "e");
        dates.reverse();
        assert_eq!(candidates(&dates, 1), "cde");
    }
}
