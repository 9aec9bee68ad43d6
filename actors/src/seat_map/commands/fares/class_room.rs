//! What the fare classes have left on any ride, for one scan of the waitlist.

use proto::ids::{Legs, Timestamp};

use crate::seat_map::state::SeatMap;
use crate::seat_map::state::classes::ClassState;
use crate::seat_map::state::demand::Need;
use crate::seat_map::state::steps::step;

/// A segment tree over the legs, so that a ride is checked without visiting each of its legs. The
/// first check reads only its own legs, because a join makes no other.
#[derive(Default)]
pub(crate) struct ClassRoom {
    /// For each node and then each entry, the least that the entry has left on the node's legs. The
    /// root is node 1.
    least: Vec<u32>,
    /// The legs that have been read.
    known: Option<Legs>,
    /// The node of the first leg.
    first_leaf: usize,
    /// Whether some numbered zone has no class.
    has_classless_zone: bool,
}

impl ClassRoom {
    /// Whether the need asks for a class, and none is open to it in any of its zones.
    pub(crate) fn is_closed(&mut self, map: &SeatMap, at: Timestamp, need: &Need) -> bool {
        if map.classes.is_empty() || !need.cheapest_class && need.fare_class.is_empty() {
            return !need.fare_class.is_empty();
        }
        self.read(map, need.legs);
        let in_zone = |class: &ClassState| match need.zone {
            Some(zone) => class.covers(zone),
            None => class.zone().is_none_or(|zone| map.layout().is_numbered(zone)),
        };
        let needs_no_class = || match need.zone {
            Some(_) => !map.classes.iter().any(in_zone),
            None => self.has_classless_zone,
        };
        let is_open = |(entry, class): (usize, &ClassState)| {
            (need.cheapest_class || class.spec.name == need.fare_class)
                && self.has(map, entry, need)
                && in_zone(class)
                && class.spec.is_on_sale(at)
                && !class.spec.is_closed_within(need.legs)
        };
        !(need.cheapest_class && needs_no_class() || map.classes.iter().enumerate().any(is_open))
    }

    /// Reads the counts of these legs again, after an offer.
    pub(crate) fn refresh(&mut self, map: &SeatMap, legs: Legs) {
        if self.known.is_none() {
            return;
        }
        let width = map.classes.len();
        let (mut first, mut last) = self.leaves(legs);
        for (node, leg) in (first..=last).zip(legs.from()..) {
            let leg = Legs::new(leg, leg + 1).expect("the leg is on the trip");
            self.least[node * width..][..width].copy_from_slice(&map.classes.remaining(leg));
        }
        while first > 1 {
            first /= 2;
            last /= 2;
            for node in first..=last {
                let (parents, children) = self.least.split_at_mut(2 * node * width);
                let parent = &mut parents[node * width..];
                let children = &children[..2 * width];
                for entry in 0..width {
                    parent[entry] = children[entry].min(children[width + entry]);
                }
            }
        }
    }

    /// Reads the legs, unless they are known.
    fn read(&mut self, map: &SeatMap, mut legs: Legs) {
        match self.known {
            Some(known) if known.from() <= legs.from() && legs.to() <= known.to() => return,
            Some(_) => legs = map.legs(),
            None => {
                self.first_leaf = usize::from(map.terms.leg_count).next_power_of_two();
                self.least = vec![0; 2 * self.first_leaf * map.classes.len()];
                let is_classless = |zone| !map.classes.iter().any(|class| class.covers(zone));
                self.has_classless_zone = map.layout().zones_to_search(None).any(is_classless);
            }
        }
        self.known = Some(legs);
        self.refresh(map, legs);
    }

    /// Whether the entry has the places on all legs of the need.
    fn has(&self, map: &SeatMap, entry: usize, need: &Need) -> bool {
        let width = map.classes.len();
        let lacks = |node: usize| {
            step();
            self.least[node * width + entry] < need.quantity
        };
        let (mut first, mut last) = self.leaves(need.legs);
        while first <= last {
            if lacks(first) || lacks(last) {
                return false;
            }
            // The parents whose children are both within the ride.
            first = first.div_ceil(2);
            last = (last - 1) / 2;
        }
        true
    }

    /// The nodes of the first and the last leg.
    fn leaves(&self, legs: Legs) -> (usize, usize) {
        (self.first_leaf + usize::from(legs.from()), self.first_leaf + usize::from(legs.to()) - 1)
    }
}
