//! Finds the best seats for a party, under channels, entitlements and the selection rules.

use proto::ids::{SeatNo, ZoneNo};

use super::choose::{IntoSorted as _, Miss, Search};
use super::entitlement::Party;
use super::rules::Selection;
use super::{choose, compartments, entitlement, together, units};
use crate::seat_map::commands::fares::channel::Access;
use crate::seat_map::model::{
    Adjacent, Attributes, Conditions, HoldBest, Refusal, SeatList, ZoneRef, gate, stored_wording,
};
use crate::seat_map::state::SeatMap;

/// One party's search on one range of legs.
#[derive(Clone, Copy)]
pub(crate) struct Seating<'a> {
    /// The request. It avoids the seats for which the party lacks an entitlement.
    pub(crate) best: &'a HoldBest,
    pub(crate) party: Party<'a>,
    pub(crate) rules: Selection<'a>,
    pub(crate) conditions: &'a Conditions,
}

impl Seating<'_> {
    /// The best seats in one of the zones. A party that has not asked for the restricted seats to
    /// which it is entitled gets them only if other seats do not suffice.
    pub(crate) fn find(self, zones: &[ZoneNo]) -> Result<SeatList, Refusal> {
        let found = self.find_as_asked(zones);
        if found.is_ok() || !self.rules.map.has(gate::ENTITLED_SEATING) {
            return found;
        }
        let HoldBest { required, wanted, avoided, .. } = *self.best;
        let unasked =
            entitlement::stated(self.party.entitlements).without(required | wanted | avoided);
        if unasked.is_empty() {
            return found;
        }
        let best = &HoldBest { wanted: wanted | unasked, ..self.best.clone() };
        Seating { best, ..self }.find_as_asked(zones)
    }

    /// Units are used only if other seats do not suffice.
    fn find_as_asked(self, zones: &[ZoneNo]) -> Result<SeatList, Refusal> {
        match self.outside_units(zones) {
            Err(refusal) if self.rules.whole_units => self.in_units(zones).unwrap_or(Err(refusal)),
            found => found,
        }
    }

    /// Whether a search outside units may choose the seat, if it is free and has the attributes.
    #[inline]
    pub(crate) fn allows(self, seat: SeatNo) -> bool {
        self.is_offered(seat) && !self.rules.is_in_unit(seat)
    }

    #[inline]
    fn is_offered(self, seat: SeatNo) -> bool {
        self.rules.access.allows(seat) && !self.conditions.excludes(seat)
    }

    fn suits(self, seat: SeatNo) -> bool {
        let attributes = self.rules.map.layout().seats()[seat.index()].attributes;
        attributes.matches(self.best.required, choose::barred(self.best)) && self.is_offered(seat)
    }

    pub(crate) fn outside_units(self, zones: &[ZoneNo]) -> Result<SeatList, Refusal> {
        let Self { best, party, rules: Selection { map, access, .. }, .. } = self;
        let mut seats = choose(map, best, zones, access, &|seat| self.allows(seat))?;
        if let Err(refusal) = entitlement::check(map, party, &seats) {
            let companions = entitlement::Companions::new(map, party, &[]);
            let allowed = |seat| self.allows(seat) && !companions.is_alone(seat);
            let others = choose(map, best, zones, access, &allowed).ok();
            seats = others.or_else(|| self.with_companion_seats(zones)).ok_or(refusal)?;
        }
        let suits = |seat| self.suits(seat) && map.layout().restrictions(seat).is_empty();
        Ok(self.rules.without_gaps(&seats, &suits).map_or(seats, |(_, better)| better.into()))
    }

    /// Seats for a party that fits only if it also takes companion seats. It takes those last, so
    /// that it has the accessible seat of each.
    fn with_companion_seats(self, zones: &[ZoneNo]) -> Option<SeatList> {
        let Self { best, party, rules: Selection { map, access, legs, .. }, .. } = self;
        if best.adjacent == Adjacent::Required || !map.has(gate::ENTITLED_SEATING) {
            return None;
        }
        let in_zone = |zone| {
            let allowed = |seat| self.allows(seat);
            let search = Search::new(map, best, zone, &allowed);
            let mut seats = Vec::new();
            search.runs().for_each(|run| seats.extend(search.seats_of(&run)));
            seats.sort_unstable();
            let mut seats = entitlement::without_lone_companions(map, party, &seats);
            seats.sort_by_key(|&seat| {
                let kind = map.layout().restrictions(seat);
                (!kind.contains(Attributes::ACCESSIBLE), kind.contains(Attributes::COMPANION))
            });
            let seats = seats.get(..best.quantity as usize)?.to_vec().into_sorted();
            entitlement::check(map, party, &seats).ok()?;
            Some(seats)
        };
        zones
            .iter()
            .copied()
            .filter(|&zone| access.has(zone, legs, best.quantity))
            .find_map(in_zone)
    }

    /// One unit of the party's size or, unless it must sit together, several units and further
    /// seats. `None` if no zone has both room for the party and a free unit.
    fn in_units(self, zones: &[ZoneNo]) -> Option<Result<SeatList, Refusal>> {
        let Self { best, party, rules, .. } = self;
        let quantity = self.best.quantity as usize;
        let distance = |unit: &Vec<SeatNo>| (unit.len() < quantity, unit.len().abs_diff(quantity));
        let mut nearest = None;
        for &zone in zones.iter().filter(|&&zone| rules.access.has(zone, rules.legs, best.quantity))
        {
            let is_allowed = |unit: &[SeatNo]| entitlement::check(rules.map, party, unit).is_ok();
            let free = rules.best_units(zone, quantity, &|seat| self.suits(seat), &is_allowed);
            let found = match best.adjacent {
                Adjacent::Required => free.iter().find(|unit| unit.len() == quantity).cloned(),
                Adjacent::Preferred => self.fill(zone, units::combine(&free, quantity)),
            };
            if let Some(seats) = found {
                return Some(Ok(seats.into_sorted()));
            }
            nearest = nearest.into_iter().chain(free).min_by_key(distance);
        }
        nearest.map(|unit| Err(stored_wording::no_unit_fits(quantity, rules.alternatives(&unit))))
    }

    /// Adds seats outside units for the rest of the party.
    fn fill(self, zone: ZoneNo, mut seats: Vec<SeatNo>) -> Option<Vec<SeatNo>> {
        let quantity = self.best.quantity - seats.len() as u32;
        if seats.is_empty() {
            return None;
        }
        if quantity > 0 {
            let best = &HoldBest { quantity, ..self.best.clone() };
            seats.extend_from_slice(&Seating { best, ..self }.outside_units(&[zone]).ok()?);
        }
        Some(seats)
    }
}

/// Adjacent seats come first, then one compartment. Among those, preferences and ranks decide, and
/// then the order of zones. Before cluster version 3 the first zone that fits is taken.
fn choose(
    map: &SeatMap,
    best: &HoldBest,
    zones: &[ZoneNo],
    access: Access<'_>,
    allowed: &dyn Fn(SeatNo) -> bool,
) -> Result<SeatList, Refusal> {
    let requested = best.quantity;
    let mut nearest = Miss { available: 0, longest: 0 };
    let mut adjacent = Vec::new();
    let mut roomy = Vec::new();
    for &zone in zones {
        let search = Search::new(map, best, zone, allowed);
        let available = access.available(zone, best.legs.legs());
        let found = if available < requested {
            Err(Miss { available, longest: 0 })
        } else {
            choose::side_by_side(&search)
        };
        match found {
            Ok(((unmet, rank, ..), seats))
                if (unmet, rank) == (0, 0)
                    || search.first_fit
                    || !map.has(gate::RANKED_SEATING) =>
            {
                return Ok(seats);
            }
            Ok(((unmet, rank, ..), seats)) => adjacent.push(((unmet, rank), seats)),
            Err(miss) => {
                nearest.available = nearest.available.max(miss.available);
                nearest.longest = nearest.longest.max(miss.longest);
                roomy.extend((miss.available >= requested).then_some(search));
            }
        }
    }
    if let Some((_, seats)) = adjacent.into_iter().min_by_key(|(score, _)| *score) {
        return Ok(seats);
    }
    if nearest.available < requested {
        let zone = best.zone.as_ref().map(ZoneRef::number);
        let available = nearest.available;
        return Err(Refusal::InsufficientStock { zone, requested, available });
    }
    if map.layout().has_compartments() && map.has(gate::COMPARTMENTS) {
        let found = roomy.iter().filter_map(compartments::best).min_by_key(|(cost, _)| *cost);
        if let Some((_, seats)) = found {
            return Ok(seats);
        }
    }
    if best.adjacent == Adjacent::Required {
        return Err(Refusal::NotAdjacent { requested, longest: nearest.longest });
    }
    let pieces = if map.has(gate::RANKED_SEATING) {
        if together::is_over_limit(map) {
            roomy.truncate(1);
        }
        roomy
            .iter()
            .filter_map(|search| together::closest(search, roomy.len()))
            .min_by_key(|(cost, _)| cost.across_zones())
            .map(|(_, seats)| seats)
    } else {
        roomy.into_iter().find_map(choose::in_pieces)
    };
    Ok(pieces.expect("a zone has enough seats, as counted above"))
}
