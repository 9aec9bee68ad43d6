//! Searches new seats for one hold or booking.

use std::collections::{BTreeMap, BTreeSet};

use proto::ids::{BuyerId, Legs, SeatNo, Timestamp, ZoneNo};

use super::companions;
use super::companions::ROW_DISTANCE;
use super::occupants::Share;
use super::units::{UnitRequest, UnitSeating};
use crate::seat_map::commands::fares::channel::Access;
use crate::seat_map::commands::selection::choose::{IntoSorted as _, Search};
use crate::seat_map::commands::selection::{choose, together};
use crate::seat_map::model::stored_wording::{NO_ROOM, NO_SEAT_OF_KIND, NO_ZONE};
use crate::seat_map::model::{
    Adjacent, Attributes, HoldBest, LayoutMatch, Places, Record, SeatList, Span, gate,
};
use crate::seat_map::state::SeatMap;

/// A party's seats by whether they are ordinary, their restrictions and their new zone.
type Groups = BTreeMap<(bool, u32, ZoneNo), HoldBest>;

/// A record that needs other seats.
pub(crate) struct Party<'a> {
    /// The trip under its new definition, with the places that are assigned so far.
    pub(crate) new: &'a SeatMap,
    pub(crate) layouts: LayoutMatch<'a>,
    pub(crate) units: Option<&'a UnitSeating<'a>>,
    pub(crate) record: &'a Record,
    /// The record's seats that need a replacement, ascending.
    pub(crate) seats: &'a [SeatNo],
    /// The new zone for those whose own zone is gone.
    pub(crate) spare_zone: Option<ZoneNo>,
    pub(crate) legs: Legs,
    /// Whether it has both an accessible and a companion seat, alone or with its partner.
    pub(crate) is_accompanied: bool,
}

impl Party<'_> {
    /// Seats each kind of seat in turn, close to `near` or else to the first.
    pub(crate) fn reseat(&self, mut near: Option<SeatNo>) -> Result<Places, &'static str> {
        let (mut places, mut rest) = (Places::none(), self.seats.to_vec());
        if let Some(units) = self.units.filter(|_| near.is_none()) {
            for share in self.lost_units() {
                let Some(seats) = self.replace_unit(units, &share.own, &places) else { continue };
                rest.retain(|seat| !share.own.contains(seat));
                near.get_or_insert(seats[0]);
                places = places.with(&Places::Seats(seats.into_sorted()));
            }
        }
        for ((is_ordinary, _, zone), group) in self.groups(&rest)? {
            let is_unused = |seat| places.seats().binary_search(&seat).is_err();
            let search = |group: &HoldBest| self.search(group, zone, near, &is_unused);
            let seats = match (group.required, near) {
                _ if !self.new.has(gate::RESEAT_BY_NEEDS) => search(&group),
                (Attributes::NONE, _) => self
                    .formerly_restricted(&group, zone)
                    .filter(|_| near.is_none())
                    .or_else(|| search(&group))
                    .or_else(|| search(&self.widened(&group))),
                (Attributes::ACCESSIBLE, None) if self.is_accompanied => {
                    self.beside_companion(&group, zone).or_else(|| search(&group))
                }
                (Attributes::COMPANION, Some(seat)) if self.is_accompanied => {
                    self.beside_accessible(&group, seat, search)
                }
                _ => search(&group),
            };
            let seats = seats.ok_or(if is_ordinary { NO_ROOM } else { NO_SEAT_OF_KIND })?;
            near.get_or_insert(seats[0]);
            places = places.with(&Places::Seats(seats));
        }
        Ok(places)
    }

    /// The units that the party has to itself, and in which it keeps no seat.
    pub(crate) fn lost_units(&self) -> Vec<Share> {
        let mut shares = self.units.map_or_else(Vec::new, |it| it.old.private_units(self.record));
        shares.retain(|share| share.own.iter().all(|seat| self.seats.binary_search(seat).is_ok()));
        shares
    }

    /// A unit of its own in exchange for the old `seats`, which are in one.
    fn replace_unit(
        &self,
        units: &UnitSeating<'_>,
        seats: &[SeatNo],
        assigned: &Places,
    ) -> Option<Vec<SeatNo>> {
        let (old, legs) = (self.layouts.old, self.legs);
        let zone = self.layouts.zone(old.zone_of(seats[0]))?;
        let kinds = &Vec::from_iter(seats.iter().map(|&seat| old.restrictions(seat)));
        let former = self.layouts.find_seat(seats[0]);
        self.own_channel_first(&|seat| assigned.seats().binary_search(&seat).is_err(), |allowed| {
            units.private(&UnitRequest { zone, legs, kinds, allowed }, former)
        })
    }

    /// Restricted seats that are not available become ordinary ones, where the rules allow it.
    fn groups(&self, seats: &[SeatNo]) -> Result<Groups, &'static str> {
        let (mut groups, mut available) = (Groups::new(), BTreeMap::new());
        for &seat in seats {
            let spec = &self.layouts.old.seats()[seat.index()];
            let zone = self.layouts.zone(spec.zone).or(self.spare_zone).ok_or(NO_ZONE)?;
            let mut one = self.request(spec.attributes);
            if !one.required.is_empty() && self.may_give_up(one.required) {
                let left = available.entry((one.required.bits(), zone));
                match left.or_insert_with(|| self.count_free(&one, zone)) {
                    0 => one = ordinary(&one),
                    left => *left -= 1,
                }
            }
            groups
                .entry((one.required.is_empty(), one.required.bits(), zone))
                .and_modify(|group| {
                    group.quantity += 1;
                    group.wanted = group.wanted.shared_with(one.wanted);
                })
                .or_insert(one);
        }
        Ok(groups)
    }

    /// A request for one seat with these attributes.
    fn request(&self, attributes: Attributes) -> HoldBest {
        HoldBest {
            buyer: BuyerId::default(),
            quantity: 1,
            zone: None,
            required: attributes.shared_with(Attributes::KEPT),
            wanted: attributes,
            avoided: Attributes::NONE,
            adjacent: Adjacent::Preferred,
            legs: Span::Legs(self.legs),
            ttl_ms: 0,
        }
    }

    /// Without an entitlement rule any buyer could take such a seat, so it implies no need.
    fn may_give_up(&self, kind: Attributes) -> bool {
        self.new.has(gate::RESEAT_BY_NEEDS) && self.new.policy.entitlements & kind.bits() == 0
    }

    fn count_free(&self, request: &HoldBest, zone: ZoneNo) -> usize {
        let mut count = 0;
        for run in Search::new(self.new, request, zone, &|_| true).runs() {
            count += run.len;
            if count >= self.seats.len() {
                break;
            }
        }
        count
    }

    /// The party's seats by name, if they have only lost their restrictions and are side by side.
    fn formerly_restricted(&self, group: &HoldBest, zone: ZoneNo) -> Option<SeatList> {
        let (old, seats) = (self.layouts.old, self.seats);
        seats.iter().find(|&&seat| !old.restrictions(seat).is_empty())?;
        let same = seats.iter().map(|&seat| self.layouts.find_seat(seat));
        let same: BTreeSet<_> = same.collect::<Option<_>>()?;
        let is_same = |seat| same.contains(&seat);
        Some(choose::side_by_side(&Search::new(self.new, group, zone, &is_same)).ok()?.1)
    }

    /// Also accepts the accessible and companion seats that the rules sell to any buyer.
    fn widened(&self, group: &HoldBest) -> HoldBest {
        let open = match self.new.policy.companion_needs_accessible {
            true => Attributes::ACCESSIBLE,
            false => Attributes::ACCESSIBLE | Attributes::COMPANION,
        };
        let open = open.without(Attributes::from_bits(self.new.policy.entitlements));
        HoldBest { wanted: group.wanted | open, ..group.clone() }
    }

    /// Accessible seats with a free companion seat close by, or else a free ordinary one.
    fn beside_companion(&self, group: &HoldBest, zone: ZoneNo) -> Option<SeatList> {
        let (layout, companion) = (self.layouts.new, Attributes::COMPANION);
        let choices = [(companion, 1), (companion, ROW_DISTANCE), (Attributes::NONE, 1)];
        choices.into_iter().find_map(|(kind, reach)| {
            let suits = |other| {
                layout.restrictions(other) == kind && self.new.occupancy.is_free(other, self.legs)
            };
            self.search(group, zone, None, &|seat| {
                companions::around(layout, seat, reach).any(suits)
            })
        })
    }

    /// Companion seats, unless they are far from the accessible seat and ordinary ones are closer.
    fn beside_accessible(
        &self,
        group: &HoldBest,
        accessible: SeatNo,
        search: impl Fn(&HoldBest) -> Option<SeatList>,
    ) -> Option<SeatList> {
        let distance = |seats: &SeatList| {
            seats.iter().map(|&seat| companions::distance(self.layouts.new, seat, accessible)).min()
        };
        let seats = search(group)?;
        if distance(&seats) <= Some(ROW_DISTANCE) || !self.may_give_up(group.required) {
            return Some(seats);
        }
        search(&ordinary(group))
            .filter(|closer| distance(closer) < distance(&seats))
            .or(Some(seats))
    }

    fn search(
        &self,
        group: &HoldBest,
        zone: ZoneNo,
        near: Option<SeatNo>,
        suits: &dyn Fn(SeatNo) -> bool,
    ) -> Option<SeatList> {
        let taken = self.new.counters.most_taken(zone, self.legs);
        if taken + group.quantity > self.layouts.new.capacity(zone) {
            return None;
        }
        let among = |allowed: &dyn Fn(SeatNo) -> bool| {
            let search = Search::new(self.new, group, zone, allowed);
            match near {
                Some(seat) => together::near(&search, seat),
                None => choose::side_by_side(&search)
                    .ok()
                    .map(|(_, seats)| seats)
                    .or_else(|| Some(together::closest(&search, 1)?.1)),
            }
        };
        self.own_channel_first(suits, |allowed| {
            // A companion's distance matters more than a unit.
            let units = self.units.filter(|units| units.sells_whole && !self.is_accompanied);
            let Some(units) = units else { return among(allowed) };
            let kinds = &vec![group.required; group.quantity as usize];
            let in_one_unit = UnitRequest { zone, legs: self.legs, kinds, allowed };
            among(&|seat| self.layouts.new.unit_of(seat).is_none() && allowed(seat))
                .or_else(|| {
                    Some(units.shared(&in_one_unit).filter(|_| near.is_none())?.into_sorted())
                })
                .or_else(|| among(&|seat| !units.is_private(seat) && allowed(seat)))
                .or_else(|| among(allowed))
        })
    }

    /// Takes seats of another channel only as a last resort. Release times are ignored, so that a
    /// preview stays valid.
    fn own_channel_first<T>(
        &self,
        suits: &dyn Fn(SeatNo) -> bool,
        find: impl Fn(&dyn Fn(SeatNo) -> bool) -> Option<T>,
    ) -> Option<T> {
        let access = Access::of(self.new, Timestamp::default(), self.record);
        find(&|seat| access.allows(seat) && suits(seat)).or_else(|| find(suits))
    }
}

/// The request without its restrictions.
fn ordinary(request: &HoldBest) -> HoldBest {
    let wanted = request.wanted.without(Attributes::KEPT);
    HoldBest { required: Attributes::NONE, wanted, ..request.clone() }
}
