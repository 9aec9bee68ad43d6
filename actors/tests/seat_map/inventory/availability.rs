//! Compares the reported availability with the choices that a seller has.

use std::collections::BTreeSet;

use proto::ids::{Legs, SeatNo, ZoneNo};
use seatgrid_actors::seat_map::*;

use super::classes::Entry;
use super::scene::{Sale, Scene};
use super::world::World;
use crate::venue::*;

impl Sale<'_> {
    /// The free seats of the zone, in the groups in which they are sold.
    fn lots(self, zone: ZoneNo) -> BTreeSet<Vec<SeatNo>> {
        let seats = self.scene.seats().filter(|&seat| self.scene.zone_of(seat) == zone);
        let lots = seats.map(|seat| match self.unit(seat) {
            0 => vec![seat],
            unit => self.unit_seats(unit),
        });
        lots.filter(|lot| !lot.is_empty() && lot.iter().all(|&seat| self.can_take(seat))).collect()
    }

    /// Every number of places that can be held in the zone without a class.
    fn counts(self, zone: ZoneNo) -> BTreeSet<u32> {
        let layout = &self.scene.open.layout;
        let mut counts = match layout.zones()[zone.index()].kind {
            ZoneKind::Numbered => {
                sums(self.lots(zone).iter().map(|lot| [0, lot.len() as u32].into()))
            }
            ZoneKind::GeneralAdmission { capacity } => (0..=capacity).collect(),
        };
        while counts.last().is_some_and(|&most| most > 0 && !self.has_room(zone, most)) {
            counts.pop_last();
        }
        counts
    }

    /// Whether this is the most that the entry can sell.
    pub(crate) fn is_count_of(self, entry: &Entry, reported: u32) -> bool {
        let Self { scene, legs, .. } = self;
        let sells =
            |count| entry.is_on_sale(scene.now_ms, legs) && scene.admits(entry, legs, count);
        let zones = zones(scene).filter(|&zone| entry.covers(scene.zone_name(zone)));
        self.is_most(&Vec::from_iter(zones), sells, reported)
    }

    /// Only lots of several sizes may make the count an upper bound.
    fn is_most(self, zones: &[ZoneNo], sells: impl Fn(u32) -> bool, reported: u32) -> bool {
        let counts = sums(zones.iter().map(|&zone| self.counts(zone)));
        let most = counts.into_iter().skip(1).take_while(|&count| sells(count)).last().unwrap_or(0);
        let is_mixed = || {
            let lots = zones.iter().flat_map(|&zone| self.lots(zone));
            let sizes = BTreeSet::from_iter(lots.map(|lot| lot.len()));
            sizes.last() > Some(&1) && (sizes.len() > 1 || zones.len() > 1)
        };
        reported == most || most > 0 && reported > most && sells(reported) && is_mixed()
    }
}

impl World {
    /// Checks one seller, which changes with the trip's version.
    pub(crate) fn check_availability(&self, map: &SeatMap, scene: &Scene, legs: Legs) {
        let mut options = HoldOptions::default();
        let turn = map.version() as usize;
        if turn.is_multiple_of(3) && map.channels().next().is_some() {
            options.channel = "agent".into();
        }
        match scene.classes.0.get(turn % 7) {
            Some(entry) => options.fare_class.clone_from(&entry.name),
            None => options.cheapest_class = turn.is_multiple_of(2),
        }
        let sale = scene.sale(&options, legs);
        let found = map.availability(map.clock(), legs, &options).unwrap();
        let statuses = map.fare_classes_for(map.clock(), legs, &options).unwrap();
        for (status, entry) in statuses.iter().zip(&scene.classes.0) {
            assert!(sale.is_count_of(entry, status.available), "{status:?} for {options:?}");
        }
        for (zone, &reported) in zones(scene).zip(&found.by_zone) {
            let sells = |count| {
                let places = scene.zones_of(&Places::Quantity { zone, count });
                sale.has_room(zone, count) && scene.class_for(&options, legs, &places).is_some()
            };
            assert!(sale.is_most(&[zone], sells, reported), "{found:?} for {options:?}");
            let lots = sale.lots(zone).into_iter().filter(|lot| sells(lot.len() as u32));
            let listed = BTreeSet::from_iter(scene.seats().filter(|&seat| {
                let bit = found.unavailable[seat.index() / 8] >> (seat.index() % 8) & 1;
                reported > 0 && scene.zone_of(seat) == zone && bit == 0
            }));
            assert_eq!(listed, lots.flatten().collect(), "{options:?} on {legs:?}");
            let can_board = scene.open.stops[usize::from(legs.from())].boarding;
            if reported > 0
                && listed.len() == reported as usize
                && can_board
                && !scene.policy.no_single_gaps
            {
                let seats = Seats::Numbers(listed.into_iter().collect());
                let legs = Span::Legs(legs);
                let hold = CommandBody::Hold(Hold { buyer: buyer("ann"), seats, legs, ttl_ms: 0 });
                let command = Command {
                    id: id(u64::MAX).into(),
                    body: as_seen(map, hold.with_options(options.clone()).unwrap()),
                };
                assert!(matches!(map.check(map.clock(), &command), Check::Propose), "{command:?}");
                self.note("availability: held in full", true);
            }
        }
    }
}

fn zones(scene: &Scene) -> impl Iterator<Item = ZoneNo> + use<> {
    (0..scene.open.layout.zones().len() as u16).map(ZoneNo::new)
}

/// Every sum of one number from each set.
fn sums(sets: impl Iterator<Item = BTreeSet<u32>>) -> BTreeSet<u32> {
    sets.fold([0].into(), |sums: BTreeSet<u32>, set| {
        sums.iter().flat_map(|sum| set.iter().map(move |more| sum + more)).collect()
    })
}
