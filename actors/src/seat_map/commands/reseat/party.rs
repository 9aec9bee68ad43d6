//! Decides which new seats one hold or booking gets.
//!
//! 1. Each table or compartment that the party had to itself is replaced by another, if possible.
//! 2. Its other seats are grouped by kind and zone. A restricted kind that has run out becomes an
//!    ordinary seat, unless it needs an entitlement.
//! 3. The groups are seated in turn, restricted kinds first, each near the first seat that was
//!    found. Berths keep their levels if possible (`berths.rs`). If one group finds no seats, the
//!    whole party does not fit.
//!
//! Every search prefers the seats of the party's own channel. Where units are sold whole, it then
//! prefers seats outside units.
//!
//! # Example
//! Ann had the accessible seat 1A, the companion seat 1B and the ordinary seat 1C. The new coach
//! has accessible seats at 2A and 7A, and a companion seat at 7B. She gets 7A, because it has a
//! companion seat beside it, then 7B, and then the nearest ordinary seat, 7C.

use std::collections::{BTreeMap, BTreeSet};

use proto::ids::{BuyerId, Legs, SeatNo, Timestamp, ZoneNo};

use super::companions::ROW_DISTANCE;
use super::occupants::Share;
use super::units::{UnitRequest, UnitSeating};
use super::{berths, companions};
use crate::seat_map::commands::displaced::booking;
use crate::seat_map::commands::fares::channel::Access;
use crate::seat_map::commands::selection::choose::{IntoSorted as _, Search};
use crate::seat_map::commands::selection::compartments::Compartment;
use crate::seat_map::commands::selection::{choose, together};
use crate::seat_map::matching::LayoutMatch;
use crate::seat_map::model::stored_wording::{NO_ROOM, NO_SEAT_OF_KIND, NO_ZONE};
use crate::seat_map::model::{
    Adjacent, Attributes, HoldBest, Places, Record, SeatList, Span, gate,
};
use crate::seat_map::state::SeatMap;

/// What the seats of a group have in common. The order of the fields is the order of seating.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Kind {
    is_ordinary: bool,
    restrictions: u32,
    /// In the new layout.
    zone: ZoneNo,
}

/// The members of a party who need the same kind of seat.
struct Group {
    request: HoldBest,
    /// The seats that they had.
    old_seats: Vec<SeatNo>,
}

type Groups = BTreeMap<Kind, Group>;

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
        let mut places = Places::none();
        let mut rest = self.seats.to_vec();
        // A party that must sit near a given seat cannot take a unit elsewhere.
        if near.is_none()
            && let Some(units) = self.units
        {
            for share in self.lost_units() {
                // Without a replacement, these seats are searched like all others.
                let Some(seats) = self.replace_unit(units, &share.own, &places) else { continue };
                rest.retain(|seat| !share.own.contains(seat));
                near.get_or_insert(seats[0]);
                places = places.with(&Places::Seats(seats.into_sorted()));
            }
        }
        for (kind, group) in self.groups(&rest)? {
            let Some(seats) = self.seat_group(&group.request, kind.zone, near, &places) else {
                return Err(if kind.is_ordinary { NO_ROOM } else { NO_SEAT_OF_KIND });
            };
            let seats = self.on_old_levels(&group, &seats, near, &places).unwrap_or(seats);
            near.get_or_insert(seats[0]);
            places = places.with(&Places::Seats(seats));
        }
        Ok(places)
    }

    /// Berths on the group's old levels, in place of the seats that were `found` without regard to
    /// levels. `None` if it should keep those.
    fn on_old_levels(
        &self,
        group: &Group,
        found: &[SeatNo],
        near: Option<SeatNo>,
        assigned: &Places,
    ) -> Option<SeatList> {
        let LayoutMatch { old, new, .. } = self.layouts;
        let lost = self.layouts.lost_kinds(&group.old_seats, found).shared_with(Attributes::LEVELS);
        // A companion's distance matters more than a level.
        if lost.is_empty() || self.is_accompanied || !self.new.has(gate::BERTH_LEVELS) {
            return None;
        }
        let levels = Vec::from_iter(group.old_seats.iter().map(|&seat| old.level(seat)));
        let shares_a_compartment = levels.len() > 1
            && Compartment::has_all(old, &group.old_seats)
            && Compartment::has_all(new, found);
        // No other party loses its private unit for the sake of a level.
        let is_private = |seat| self.units.is_some_and(|it| it.sells_whole && it.is_private(seat));
        let suits = |seat| assigned.seats().binary_search(&seat).is_err() && !is_private(seat);
        self.own_channel_first(&suits, |allowed| {
            let search = Search::new(self.new, &group.request, new.zone_of(found[0]), allowed);
            let in_one = berths::in_one_compartment(&search, &levels, near);
            if in_one.is_some() || shares_a_compartment {
                return in_one;
            }
            berths::around(&search, &levels, near.unwrap_or(found[0]))
        })
    }

    /// Seats for one group, other than those that are `assigned` to the party already.
    fn seat_group(
        &self,
        group: &HoldBest,
        zone: ZoneNo,
        near: Option<SeatNo>,
        assigned: &Places,
    ) -> Option<SeatList> {
        let is_unused = |seat| assigned.seats().binary_search(&seat).is_err();
        let search = |group: &HoldBest| self.search(group, zone, near, &is_unused);
        if !self.new.has(gate::RESEAT_BY_NEEDS) {
            return search(group);
        }
        match (group.required, near) {
            (Attributes::NONE, _) => {
                // A seat that only loses its restriction is kept.
                if near.is_none()
                    && let Some(same) = self.formerly_restricted(group, zone)
                {
                    return Some(same);
                }
                // A booking takes a spare accessible or companion seat rather than end.
                search(group).or_else(|| search(&self.widened(group)))
            }
            // The accessible seat is chosen first, so it must leave room for the companion.
            (Attributes::ACCESSIBLE, None) if self.is_accompanied => {
                self.beside_companion(group, zone).or_else(|| search(group))
            }
            (Attributes::COMPANION, Some(accessible)) if self.is_accompanied => {
                self.beside_accessible(group, accessible, search)
            }
            _ => search(group),
        }
    }

    /// The units that the party has to itself, and in which it keeps no seat.
    pub(crate) fn lost_units(&self) -> Vec<Share> {
        let Some(units) = self.units else { return Vec::new() };
        let needs_replacement = |seat: &SeatNo| self.seats.binary_search(seat).is_ok();
        let mut shares = units.old.private_units(self.record);
        shares.retain(|share| share.own.iter().all(needs_replacement));
        shares
    }

    /// A unit of its own in exchange for the old `seats`, which are in one.
    fn replace_unit(
        &self,
        units: &UnitSeating<'_>,
        seats: &[SeatNo],
        assigned: &Places,
    ) -> Option<Vec<SeatNo>> {
        let old = self.layouts.old;
        let zone = self.layouts.zone(old.zone_of(seats[0]))?;
        let kinds = &Vec::from_iter(seats.iter().map(|&seat| old.restrictions(seat)));
        let former = self.layouts.find_seat(seats[0]);
        let is_unused = |seat| assigned.seats().binary_search(&seat).is_err();
        self.own_channel_first(&is_unused, |allowed| {
            units.private(&UnitRequest { zone, legs: self.legs, kinds, allowed }, former)
        })
    }

    /// Restricted seats that are not available become ordinary ones, where the rules allow it.
    fn groups(&self, seats: &[SeatNo]) -> Result<Groups, &'static str> {
        let mut groups = Groups::new();
        // The free seats of each restricted kind and zone that this party has not yet asked for.
        let mut available = BTreeMap::new();
        for &seat in seats {
            let spec = &self.layouts.old.seats()[seat.index()];
            let zone = self.layouts.zone(spec.zone).or(self.spare_zone).ok_or(NO_ZONE)?;
            let mut one = self.request(spec.attributes);

            let is_restricted = !one.required.is_empty();
            if is_restricted && self.may_give_up(one.required) {
                let left = available.entry((one.required.bits(), zone));
                let left = left.or_insert_with(|| self.count_free(&one, zone));
                if *left == 0 {
                    one = ordinary(&one);
                } else {
                    *left -= 1;
                }
            }

            let restrictions = one.required.bits();
            let kind = Kind { is_ordinary: one.required.is_empty(), restrictions, zone };
            if let Some(Group { request, old_seats }) = groups.get_mut(&kind) {
                request.quantity += 1;
                // The group prefers only the attributes that all of its old seats had.
                request.wanted = request.wanted.shared_with(one.wanted);
                old_seats.push(seat);
            } else {
                groups.insert(kind, Group { request: one, old_seats: vec![seat] });
            }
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

    /// Without an entitlement rule any buyer could take such a seat, so it implies no need. From
    /// cluster version 8 on, an accessible seat always does.
    fn may_give_up(&self, kind: Attributes) -> bool {
        if self.new.has(gate::DISPLACEMENT) {
            return booking::required(&self.new.policy, kind).is_empty();
        }
        let needs_entitlement = self.new.policy.entitlements & kind.bits() != 0;
        self.new.has(gate::RESEAT_BY_NEEDS) && !needs_entitlement
    }

    /// Stops counting once there are enough seats for the whole party.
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
        let was_restricted = |&seat: &SeatNo| !self.layouts.old.restrictions(seat).is_empty();
        if !self.seats.iter().any(was_restricted) {
            return None;
        }
        let same = self.seats.iter().map(|&seat| self.layouts.find_seat(seat));
        let same: BTreeSet<_> = same.collect::<Option<_>>()?;
        let is_same = |seat| same.contains(&seat);
        let (_, seats) =
            choose::side_by_side(&Search::new(self.new, group, zone, &is_same)).ok()?;
        Some(seats)
    }

    /// Also accepts the accessible and companion seats that the rules sell to any buyer.
    fn widened(&self, group: &HoldBest) -> HoldBest {
        let policy = &self.new.policy;
        let spare = if policy.companion_needs_accessible {
            Attributes::ACCESSIBLE
        } else {
            Attributes::ACCESSIBLE | Attributes::COMPANION
        };
        let spare = spare.without(Attributes::from_bits(policy.entitlements));
        HoldBest { wanted: group.wanted | spare, ..group.clone() }
    }

    /// Accessible seats with a free companion seat close by, or else a free ordinary one.
    fn beside_companion(&self, group: &HoldBest, zone: ZoneNo) -> Option<SeatList> {
        let layout = self.layouts.new;
        let choices = [
            (Attributes::COMPANION, 1),
            (Attributes::COMPANION, ROW_DISTANCE),
            (Attributes::NONE, 1),
        ];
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
        let is_close = distance(&seats) <= Some(ROW_DISTANCE);
        if is_close || !self.may_give_up(group.required) {
            return Some(seats);
        }
        match search(&ordinary(group)) {
            Some(others) if distance(&others) < distance(&seats) => Some(others),
            _ => Some(seats),
        }
    }

    /// The best seats for the group among those that suit.
    fn search(
        &self,
        group: &HoldBest,
        zone: ZoneNo,
        near: Option<SeatNo>,
        suits: &dyn Fn(SeatNo) -> bool,
    ) -> Option<SeatList> {
        // The counters rule out a full zone without visiting its seats.
        let taken = self.new.counters.most_taken(zone, self.legs);
        if taken + group.quantity > self.layouts.new.capacity(zone) {
            return None;
        }
        self.own_channel_first(suits, |allowed| match self.units {
            // A companion's distance matters more than a unit.
            Some(units) if units.sells_whole && !self.is_accompanied => {
                self.sparing_units(units, group, zone, near, allowed)
            }
            _ => self.closest(group, zone, near, allowed),
        })
    }

    /// A unit in which a party has a seat can no longer be sold, so this touches few of them.
    fn sparing_units(
        &self,
        units: &UnitSeating<'_>,
        group: &HoldBest,
        zone: ZoneNo,
        near: Option<SeatNo>,
        allowed: &dyn Fn(SeatNo) -> bool,
    ) -> Option<SeatList> {
        let outside_units = |seat| self.layouts.new.unit_of(seat).is_none() && allowed(seat);
        if let Some(seats) = self.closest(group, zone, near, &outside_units) {
            return Some(seats);
        }
        // The best single unit can be anywhere, so it is no choice for the rest of a party.
        if near.is_none() {
            let kinds = &vec![group.required; group.quantity as usize];
            let in_one_unit = UnitRequest { zone, legs: self.legs, kinds, allowed };
            if let Some(seats) = units.shared(&in_one_unit) {
                return Some(seats.into_sorted());
            }
        }
        // Another party loses its private unit only if this one would otherwise end.
        let outside_private_units = |seat| !units.is_private(seat) && allowed(seat);
        self.closest(group, zone, near, &outside_private_units)
            .or_else(|| self.closest(group, zone, near, allowed))
    }

    /// Seats around `near`. Without one, seats side by side, or else close to each other.
    fn closest(
        &self,
        group: &HoldBest,
        zone: ZoneNo,
        near: Option<SeatNo>,
        allowed: &dyn Fn(SeatNo) -> bool,
    ) -> Option<SeatList> {
        let search = Search::new(self.new, group, zone, allowed);
        if let Some(seat) = near {
            return together::near(&search, seat);
        }
        if let Ok((_, seats)) = choose::side_by_side(&search) {
            return Some(seats);
        }
        together::closest(&search, 1).map(|(_, seats)| seats)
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
