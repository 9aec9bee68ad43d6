//! Decides which members of a party the places on one leg are for.
//!
//! Places have no names of passengers. Each [`Fit`] is tried in turn, and within it the groups with
//! needs come first. A place that is left over is one too many.
//!
//! # Example
//! A party of two was sold an accessible and an ordinary seat. If it has only an ordinary one, the
//! member with the need lacks a place.

use proto::ids::{SeatNo, ZoneNo};

use crate::seat_map::model::{Attributes, Layout, Places, Ride, RideGroup};

/// Places of one kind.
#[derive(Clone, Copy)]
pub(crate) struct Held {
    /// `None` for general admission.
    pub(crate) seat: Option<SeatNo>,
    pub(crate) zone: ZoneNo,
    pub(crate) restrictions: Attributes,
    pub(crate) count: u32,
}

/// How well a place suits a group, best first.
#[derive(Clone, Copy)]
enum Fit {
    Exact,
    /// The restricted kind of seat that it was sold, in a zone that staff have allowed.
    KindElsewhere,
    /// In its zone, with all the restrictions that it was sold. A spare seat thus goes to a member
    /// who can use it, and not to one who needs another kind.
    Spare,
    /// In its zone, and accessible if the group needs that.
    Zone,
    /// In a zone that staff have allowed, with all the restrictions that it was sold.
    AllowedZone,
    /// In another zone, and accessible if the group needs that.
    Need,
    /// An edited hall can take the mark from a seat whose owner stays.
    Any,
}

impl Fit {
    const ALL: [Self; 7] = [
        Self::Exact,
        Self::KindElsewhere,
        Self::Spare,
        Self::Zone,
        Self::AllowedZone,
        Self::Need,
        Self::Any,
    ];

    fn applies(
        self,
        layout: &Layout,
        group: &RideGroup,
        sold_zone: Option<ZoneNo>,
        held: &Held,
    ) -> bool {
        let is_in_zone = sold_zone == Some(held.zone);
        let need = group.attributes().shared_with(Attributes::ACCESSIBLE);
        let meets_need = held.restrictions.contains(need);
        let has_all = held.restrictions.contains(group.attributes());
        let is_allowed = || {
            let zone = &*layout.zones()[held.zone.index()].name;
            group.allowed_zones.iter().any(|name| name == zone)
        };
        match self {
            Self::Exact => is_in_zone && held.restrictions == group.attributes(),
            Self::KindElsewhere => group.needs != 0 && has_all && is_allowed(),
            Self::Spare => is_in_zone && has_all,
            Self::AllowedZone => has_all && is_allowed(),
            Self::Zone => is_in_zone && meets_need,
            Self::Need => meets_need,
            Self::Any => true,
        }
    }
}

/// The result of matching a party with its places on one leg.
pub(crate) struct Assignment {
    /// For each group, how many of it have no place.
    pub(crate) lacking: Vec<u32>,
    /// The places that are in use, each with the index of its group.
    pub(crate) used: Vec<(Held, usize)>,
}

pub(crate) fn held<'a>(layout: &Layout, all: impl IntoIterator<Item = &'a Places>) -> Vec<Held> {
    let mut held = Vec::new();
    for places in all {
        if let Some((zone, count)) = places.standing() {
            held.push(Held { seat: None, zone, restrictions: Attributes::NONE, count });
        }
        held.extend(places.seats().iter().map(|&seat| Held {
            seat: Some(seat),
            zone: layout.zone_of(seat),
            restrictions: layout.restrictions(seat),
            count: 1,
        }));
    }
    held
}

/// Of equally suitable places, the earlier ones are used first.
pub(crate) fn assign(layout: &Layout, groups: &[RideGroup], mut held: Vec<Held>) -> Assignment {
    let mut lacking = Vec::from_iter(groups.iter().map(|group| group.count));
    let mut used = Vec::new();
    for fit in Fit::ALL {
        held.retain(|one| one.count > 0);
        if held.is_empty() {
            break;
        }
        for (index, group) in groups.iter().enumerate() {
            let sold_zone = group.zone_in(layout);
            for one in held.iter_mut().filter(|one| fit.applies(layout, group, sold_zone, one)) {
                let count = one.count.min(lacking[index]);
                if count > 0 {
                    used.push((Held { count, ..*one }, index));
                    one.count -= count;
                    lacking[index] -= count;
                }
            }
        }
    }
    Assignment { lacking, used }
}

/// Removes the members who have these places from the party.
pub(crate) fn remove_members(layout: &Layout, ride: &mut Ride, places: &Places) {
    for (one, group) in assign(layout, &ride.groups, held(layout, [places])).used {
        ride.groups[group].count -= one.count;
    }
    ride.groups.retain(|group| group.count > 0);
}

/// Records that the member who had `old` was sold `new` instead, if that is of another kind.
pub(crate) fn replace_member(old_layout: &Layout, ride: &mut Ride, old: SeatNo, new: RideGroup) {
    let was = RideGroup::new(old_layout, old_layout.zone_of(old), old_layout.restrictions(old), 1);
    if was != new {
        remove_members(old_layout, ride, &Places::Seats([old][..].into()));
        ride.add_members(new);
    }
}

impl Held {
    pub(crate) fn places(self) -> Places {
        match self.seat {
            Some(seat) => Places::Seats([seat][..].into()),
            None => Places::Quantity { zone: self.zone, count: self.count },
        }
    }
}
