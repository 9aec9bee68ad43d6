//! The limits that fare classes put on every command that takes places.

use std::cell::OnceCell;

use mutants::hook;
use proto::ids::{Legs, Timestamp, ZoneNo};

use crate::seat_map::model::{
    FareClass, Obstacle, OptionsRef, Places, Record, Refusal, stored_wording,
};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::channels::by_zone;
use crate::seat_map::state::classes::{ByClass, ClassState, is_named};

/// What the fare classes can sell to one request.
pub(crate) struct Fares<'a> {
    map: &'a SeatMap,
    /// The time for the sale windows; `None` ignores them, and closures too.
    at: Option<Timestamp>,
    legs: Legs,
    /// `None` asks for the cheapest class.
    name: Option<&'a str>,
    remaining: OnceCell<ByClass<u32>>,
}

impl<'a> Fares<'a> {
    /// `None` if no class constrains the request. Refuses an unknown class.
    #[inline]
    pub(crate) fn of(
        map: &'a SeatMap,
        at: Timestamp,
        options: &'a OptionsRef<'a>,
        legs: Legs,
    ) -> Result<Option<Self>, Refusal> {
        let name = options.fare_class;
        if options.cheapest_class {
            Ok(Some(Self::new(map, Some(at), None, legs)))
        } else if name.is_empty() || options.override_rules {
            Ok(None)
        } else if has_class(map, name) {
            Ok(Some(Self::new(map, Some(at), Some(name), legs)))
        } else {
            Err(stored_wording::unknown_class(name))
        }
    }

    pub(crate) fn new(
        map: &'a SeatMap,
        at: Option<Timestamp>,
        name: Option<&'a str>,
        legs: Legs,
    ) -> Self {
        hook!(let legs = crate::seat_map::commands::planted::keep_first_leg(legs));
        Self { map, at, legs, name, remaining: OnceCell::new() }
    }

    fn entries(&self) -> impl Iterator<Item = (&'a ClassState, u32)> {
        let classes: &'a [ClassState] = &self.map.classes;
        let remaining = self.remaining.get_or_init(|| self.map.classes.remaining(self.legs));
        classes.iter().zip(remaining.iter().copied())
    }

    /// Each entry with the places that it can sell.
    pub(crate) fn on_sale(&self) -> impl Iterator<Item = (&'a ClassState, u32)> {
        let is_open = |class, left| self.refuses(class, left, 1).is_none();
        self.entries()
            .map(move |(class, left)| (class, if is_open(class, left) { left } else { 0 }))
    }

    /// The most places that the request can get in the zone.
    pub(crate) fn limit_in(&self, zone: ZoneNo) -> u32 {
        let usable = self.on_sale().filter(|(class, _)| {
            class.covers(zone) && self.name.is_none_or(|name| class.spec.name == name)
        });
        let without_class = if self.name.is_none() { u32::MAX } else { 0 };
        usable.map(|(_, left)| left).max().unwrap_or(without_class)
    }

    /// The order in which a search visits the zone, lowest first; `None` if the class is closed
    /// there. Zones without classes come last.
    pub(crate) fn tier(&self, zone: ZoneNo, quantity: u32) -> Option<u32> {
        let mut in_zone = self.entries().filter(|(class, _)| class.covers(zone)).peekable();
        if self.name.is_none() && in_zone.peek().is_none() {
            return Some(u32::MAX);
        }
        let mut open =
            in_zone.filter(|&(class, left)| self.refuses(class, left, quantity).is_none());
        match self.name {
            Some(name) => open.any(|(class, _)| class.spec.name == name).then_some(0),
            None => open.map(|(class, _)| class.spec.rank).min(),
        }
    }

    /// The class that the places count against; empty if their zones have none.
    pub(crate) fn check(&self, places: &Places) -> Result<&'a str, Refusal> {
        let Some(name) = self.name else {
            let has_classes = |(zone, _)| self.entries().any(|(class, _)| class.covers(zone));
            return match self.cheapest(places) {
                Some(class) => Ok(&class.name),
                None if by_zone(self.map.layout(), places).any(has_classes) => {
                    Err(self.all_closed(places))
                }
                None => Ok(""),
            };
        };
        match self.obstacle(name, places, &Places::none()) {
            None => Ok(name),
            Some(obstacle) => Err(self.closed(name, obstacle, places)),
        }
    }

    /// Like [`Fares::check`]. Returns the class only if the request is for the cheapest.
    pub(crate) fn choose(&self, places: &Places) -> Result<Option<String>, Refusal> {
        let classes = &self.map.classes;
        let count = places.count();
        // Most holds name an open class that is far from its limit.
        if let Some(is_own) = self.name.map(is_named)
            && let Some(class) = classes
                .iter()
                .find(|class| is_own(class) && class.share_of(self.map.layout(), places) == count)
            && self.refuses(class, count, count).is_none()
            && classes.has_own_room(class, self.legs, count)
        {
            debug_assert!(self.check(places).is_ok());
            return Ok(None);
        }
        let class = self.check(places)?;
        Ok(self.name.is_none().then(|| class.to_owned()))
    }

    /// The refusal for a search that `tier` has kept from these zones.
    pub(crate) fn refuse_zones(&self, zones: &[ZoneNo], count: u32) -> Option<Refusal> {
        let all = zones.iter().map(|&zone| Places::Quantity { zone, count });
        let rank = |places: &Places| self.cheapest(places).map(|class| class.rank);
        let best = all.min_by_key(|places| rank(places).map_or(u64::MAX, u64::from))?;
        self.check(&best).err()
    }

    /// The open class with the lowest rank, and then name.
    fn cheapest(&self, places: &Places) -> Option<&'a FareClass> {
        let (first, _) = by_zone(self.map.layout(), places).next()?;
        let mut cheapest: Option<&FareClass> = None;
        for (class, left) in self.entries() {
            let FareClass { rank, name, .. } = &class.spec;
            if class.covers(first)
                && cheapest.is_none_or(|other| (rank, name) < (&other.rank, &other.name))
                && self.refuses(class, left, 1).is_none()
                && self.obstacle(name, places, &Places::none()).is_none()
            {
                cheapest = Some(&class.spec);
            }
        }
        cheapest
    }

    /// Checks `taken` in exchange for `given`, which the class counts already.
    fn obstacle(&self, name: &str, taken: &Places, given: &Places) -> Option<Obstacle> {
        let layout = self.map.layout();
        let refuses = |&(class, left): &(&ClassState, u32)| {
            let more = class.share_of(layout, taken).saturating_sub(class.share_of(layout, given));
            (more > 0).then(|| self.refuses(class, left, more)).flatten()
        };
        let mut own = ByClass::new();
        for entry in self.entries().filter(|(class, _)| class.spec.name == name) {
            // An entry for all zones is the only one of its name.
            if entry.0.zone().is_none() {
                return refuses(&entry);
            }
            own.push(entry);
        }
        for (zone, _) in by_zone(layout, taken) {
            if !own.iter().any(|(class, _)| class.covers(zone)) {
                return Some(Obstacle::NotInZone(zone));
            }
        }
        own.iter().find_map(refuses)
    }

    fn refuses(&self, class: &ClassState, left: u32, quantity: u32) -> Option<Obstacle> {
        match self.at {
            Some(at) if class.spec.has_closed(at) => Some(Obstacle::HasClosed),
            Some(_) if class.spec.is_closed_within(self.legs) => Some(Obstacle::IsClosed),
            Some(at) if !class.spec.is_on_sale(at) => {
                Some(Obstacle::OpensAt(class.spec.opens_at_ms))
            }
            _ => (left < quantity).then_some(Obstacle::SoldOut(left)),
        }
    }

    fn closed(&self, name: &str, obstacle: Obstacle, places: &Places) -> Refusal {
        // An existing hold cannot change its class.
        let next = self.at.and_then(|_| self.cheapest(places)).map_or("", |class| &class.name);
        stored_wording::class_closed(self.map.layout(), name, obstacle, next, places.count())
    }

    fn all_closed(&self, places: &Places) -> Refusal {
        let mut opens_at_ms = None;
        let mut available = 0;
        let mut roomiest = "";
        for (class, _) in self.entries() {
            match self.obstacle(&class.spec.name, places, &Places::none()) {
                Some(Obstacle::OpensAt(at_ms)) => {
                    opens_at_ms = Some(at_ms.min(opens_at_ms.unwrap_or(at_ms)));
                }
                Some(Obstacle::SoldOut(left)) if left > available => {
                    available = left;
                    roomiest = &class.spec.name;
                }
                _ => {}
            }
        }
        stored_wording::all_classes_closed(places, opens_at_ms, roomiest, available)
    }
}

fn has_class(map: &SeatMap, name: &str) -> bool {
    map.classes.iter().any(is_named(name))
}

/// Checks that an existing hold may take places in exchange for `given`. Sale windows and
/// closures do not apply, and a class that has been removed has no limit.
pub(crate) fn check_record(
    map: &SeatMap,
    record: &Record,
    taken: &Places,
    given: &Places,
) -> Result<(), Refusal> {
    let name = record.fare_class();
    if !has_class(map, name) {
        return Ok(());
    }
    let fares = Fares::new(map, None, Some(name), record.legs);
    fares.obstacle(name, taken, given).map_or(Ok(()), |why| Err(fares.closed(name, why, taken)))
}
