//! Decides whether the owner of a place keeps it in a new layout.
//!
//! A zone is kept if the new layout has one of its name, or of the name that it is mapped to, and
//! both are of one kind. A seat is kept if all of these hold, in this order:
//!
//! 1. The new layout has the same seat: by [`SeatMatch::renamed`], or else by name.
//! 2. It has the same restrictions, apart from the waived ones. In the same hall it may also become
//!    an accessible or companion seat.
//! 3. A berth is on the same level, unless the new layout has no berth on that level.
//! 4. It is in the matching zone. In the same hall any zone will do.
//!
//! # Example
//! Ann has 1A in the zone First. Another coach has 1A in the zone Second, so she does not keep it.
//! If row 1 of her hall passes from Stalls to Premium, `across_zones` is set and she does.

use std::collections::BTreeMap;

use proto::ids::{SeatNo, ZoneNo};
use unicode_normalization::UnicodeNormalization as _;

use crate::seat_map::model::{Attributes, Layout, Open, Places, Replaced, ZoneKind, ZoneMapping};

/// Where seats are not matched by name and zone alone. Empty before cluster version 5.
#[derive(Default)]
pub(crate) struct SeatMatch {
    /// The old seats whose names have changed, or now belong to other seats.
    pub(crate) renamed: BTreeMap<SeatNo, Option<SeatNo>>,
    /// Whether a seat is the same in another zone or unit, or as an accessible or companion seat.
    pub(crate) across_zones: bool,
    /// Whether a party keeps each seat that remains, even if it then sits apart.
    pub(crate) keeps_each_seat: bool,
    /// The restrictions that a seat may lose and stay with its owner, because no seat has them now.
    pub(crate) waived: Attributes,
    /// The levels on which a berth stays with its owner only if it keeps its level.
    pub(crate) kept_levels: Attributes,
}

impl SeatMatch {
    pub(crate) const BY_NAME: &Self = &Self {
        renamed: BTreeMap::new(),
        across_zones: false,
        keeps_each_seat: false,
        waived: Attributes::NONE,
        kept_levels: Attributes::NONE,
    };

    /// The same seat in the new layout, whatever its zone and restrictions.
    pub(crate) fn find(&self, old: &Layout, new: &Layout, seat: SeatNo) -> Option<SeatNo> {
        match self.renamed.get(&seat) {
            // Even if it is gone: its name then belongs to another seat.
            Some(&renamed) => renamed,
            None => new.find_seat(&old.seat(seat)?.name),
        }
    }
}

/// A layout and its replacement.
#[derive(Clone, Copy)]
pub(crate) struct LayoutMatch<'a> {
    pub(crate) old: &'a Layout,
    pub(crate) new: &'a Layout,
    pub(crate) zones: &'a ZoneMapping,
    pub(crate) seats: &'a SeatMatch,
}

impl Replaced {
    /// Relates its layout to that of the definition that replaced it.
    pub(crate) fn layouts<'a>(&'a self, new: &'a Open) -> LayoutMatch<'a> {
        LayoutMatch {
            old: &self.open.layout,
            new: &new.layout,
            zones: &self.zones,
            seats: SeatMatch::BY_NAME,
        }
    }
}

impl<'a> LayoutMatch<'a> {
    /// Whether every seat and zone is its own match, so that no name has to be looked up.
    pub(crate) fn is_unchanged(self) -> bool {
        self.old == self.new && self.zones.is_empty()
    }

    /// The new places with the same names, in the matching zones.
    pub(crate) fn places(self, places: &Places) -> Option<Places> {
        convert(places, |seat| self.seat(seat), |zone| self.zone(zone))
    }

    /// The inverse of [`LayoutMatch::places`]. Of several merged zones it returns one.
    pub(crate) fn old_places(self, places: &Places) -> Option<Places> {
        let old_seat = |seat| self.old.find_seat(&self.new.seat(seat)?.name);
        convert(places, old_seat, |zone| self.old_zone(zone))
    }

    fn old_zone(self, zone: ZoneNo) -> Option<ZoneNo> {
        let name = &*self.new.zone(zone)?.name;
        // The old zone of this name can be mapped to another one.
        if let Some(namesake) = self.old.find_zone(name)
            && self.zone(namesake) == Some(zone)
        {
            return Some(namesake);
        }
        let (old_name, _) = self.zones.iter().find(|(_, new_name)| *new_name == name)?;
        self.old.find_zone(old_name)
    }

    /// Whether feed readers, who follow seats by their exact names, get from `old` to `new`, and
    /// undoing the update leads back to the old zone. `new` must have the names of `old`.
    pub(crate) fn is_traceable(self, old: &Places, new: &Places) -> bool {
        let keeps_name = |seat: &SeatNo| {
            self.new.seat_named(&self.old.seats()[seat.index()].name).is_some()
                && !self.seats.renamed.contains_key(seat)
        };
        match old {
            Places::Seats(seats) => seats.iter().all(keeps_name),
            Places::Quantity { .. } => self.old_places(new).as_ref() == Some(old),
        }
    }

    /// See [`SeatMatch::find`].
    pub(crate) fn find_seat(self, seat: SeatNo) -> Option<SeatNo> {
        self.seats.find(self.old, self.new, seat)
    }

    /// The same seat, if it has restrictions and a zone with which its owner can keep it.
    pub(crate) fn seat(self, seat: SeatNo) -> Option<SeatNo> {
        let old = self.old.seat(seat)?;
        if self.is_unchanged() {
            return Some(seat);
        }
        let same = self.find_seat(seat)?;
        // A buyer may need the kind of seat that they chose.
        if !self.keeps_restrictions(seat, same) {
            return None;
        }
        // Vehicles number their berths differently, and a passenger may be unable to climb.
        let level = self.old.level(seat).shared_with(self.seats.kept_levels);
        if !self.new.level(same).contains(level) {
            return None;
        }
        // In the same hall, a seat stays where it is whatever its zone is called.
        if self.seats.across_zones {
            return Some(same);
        }
        // Vehicles share seat names, and a buyer keeps the zone that they paid for.
        let wanted = self.zone_name(old.zone)?;
        let zone = &*self.new.zone(self.new.zone_of(same))?.name;
        let stays_in_zone = wanted == zone || wanted.nfc().eq(zone.nfc());
        if stays_in_zone { Some(same) } else { None }
    }

    fn keeps_restrictions(self, old: SeatNo, new: SeatNo) -> bool {
        let was = self.old.restrictions(old).without(self.seats.waived);
        let is = self.new.restrictions(new);
        if was == is {
            return true;
        }
        if !self.seats.across_zones {
            return false;
        }
        // Its owner can stay on a seat that becomes accessible or a companion seat, but may not be
        // allowed on one that becomes women-only.
        let loses_one = !is.contains(was);
        let becomes_women_only = is.without(was).contains(Attributes::WOMEN_ONLY);
        !loses_one && !becomes_women_only
    }

    /// The restrictions and berth levels of which the `new` seats have fewer than the `old` ones.
    pub(crate) fn lost_kinds(self, old: &[SeatNo], new: &[SeatNo]) -> Attributes {
        let count = |layout: &Layout, seats: &[SeatNo], kind| {
            let is_of_kind =
                |seat: &&SeatNo| layout.seats()[seat.index()].attributes.contains(kind);
            seats.iter().filter(is_of_kind).count()
        };
        let kinds = (Attributes::KEPT | Attributes::LEVELS).each();
        let lost = kinds.filter(|&kind| count(self.new, new, kind) < count(self.old, old, kind));
        lost.fold(Attributes::NONE, |all, kind| all | kind)
    }

    /// The matching zone, if it is of the same kind.
    pub(crate) fn zone(self, zone: ZoneNo) -> Option<ZoneNo> {
        let number = self.new.find_zone(self.zone_name(zone)?)?;
        // A quantity cannot become seats, nor seats a quantity.
        let was_numbered = self.old.zone(zone)?.kind == ZoneKind::Numbered;
        let is_numbered = self.new.zone(number)?.kind == ZoneKind::Numbered;
        if was_numbered == is_numbered { Some(number) } else { None }
    }

    fn zone_name(self, zone: ZoneNo) -> Option<&'a str> {
        let name = &*self.old.zone(zone)?.name;
        Some(self.zones.get(name).map_or(name, String::as_str))
    }
}

fn convert(
    places: &Places,
    to_seat: impl Fn(SeatNo) -> Option<SeatNo>,
    to_zone: impl Fn(ZoneNo) -> Option<ZoneNo>,
) -> Option<Places> {
    match places {
        Places::Seats(seats) => {
            let mut seats: Vec<_> = seats.iter().copied().map(to_seat).collect::<Option<_>>()?;
            seats.sort_unstable();
            // Two names in different Unicode forms can lead to one seat.
            let are_distinct = seats.is_sorted_by(|a, b| a < b);
            if are_distinct { Some(Places::Seats(seats.into())) } else { None }
        }
        &Places::Quantity { zone, count } => Some(Places::Quantity { zone: to_zone(zone)?, count }),
    }
}
