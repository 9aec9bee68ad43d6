//! Decides which stop, zone and seat of the backup each one of a later definition is.
//!
//! 1. Each update's own mapping passes the origins on, so a restore can apply it backwards.
//! 2. What an update adds has no origin, unless it brings back a stop, zone or seat of the backup.
//! 3. A zone with several origins, or with none, has no inverse. The operator can give it one.
//! 4. The feed has no mapping of seats, so each update's layouts are matched again. Comparing only
//!    the last layout with the backup would confuse sections that have passed a label on.
//!
//! # Example
//! A swap maps First to Business, and merges Front and Rear into Economy. Bob's Business seat
//! becomes one of First. Carl has bought Economy, so the restore needs `Economy=Front` or
//! `Economy=Rear`.

use std::collections::{BTreeMap, BTreeSet};

use proto::ids::SeatNo;

use super::settings::Settings;
use crate::seat_map::commands::update::match_stops;
use crate::seat_map::matching::{SeatMatch, match_by_labels};
use crate::seat_map::model::{Layout, Open, Renaming, ZoneKind, ZoneMapping};

type ZoneOrigins = BTreeMap<String, BTreeSet<String>>;

/// Where the stops, zones and seats of one definition are in the backup.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Origins {
    stops: Vec<Option<u16>>,
    /// For each zone, the zones of the backup that the updates have mapped to it.
    zones: ZoneOrigins,
    seats: Vec<Option<SeatNo>>,
}

/// One update, and the backup that the origins refer to.
#[derive(Clone, Copy)]
pub(super) struct Transition<'a> {
    pub(super) backup: &'a Settings,
    pub(super) old: &'a Settings,
    pub(super) new: &'a Settings,
    pub(super) mapping: &'a Renaming,
}

impl Origins {
    pub(super) fn of_backup(open: &Open) -> Self {
        let own = |name: &str| (name.to_owned(), BTreeSet::from([name.to_owned()]));
        Self {
            stops: (0..=open.leg_count()).map(Some).collect(),
            zones: zone_names(&open.layout).map(own).collect(),
            seats: seat_numbers(&open.layout).map(Some).collect(),
        }
    }

    /// The origins of the next definition.
    pub(super) fn after(&self, update: Transition<'_>) -> Self {
        Self {
            stops: self.stops_after(update),
            zones: self.zones_after(update),
            seats: self.seats_after(update),
        }
    }

    /// Whether this definition has the zone, and it stands for none or several of the backup.
    pub(super) fn lacks_inverse(&self, zone: &str) -> bool {
        self.zones.get(zone).is_some_and(|origins| origins.len() != 1)
    }

    /// The seats of `layout` that are not the backup's seats of their names, with their origins.
    pub(super) fn renamed_seats(
        &self,
        layout: &Layout,
        backup: &Layout,
    ) -> BTreeMap<SeatNo, Option<SeatNo>> {
        let origins = seat_numbers(layout).zip(self.seats.iter().copied());
        let namesake = |seat| SeatMatch::BY_NAME.find(layout, backup, seat);
        origins.filter(|&(seat, origin)| origin != namesake(seat)).collect()
    }

    /// The zones of the backup that were merged into this one. Empty unless there are several.
    pub(super) fn merged_into(&self, zone: &str) -> Vec<String> {
        let origins = &self.zones[zone];
        if origins.len() > 1 { origins.iter().cloned().collect() } else { Vec::new() }
    }

    /// The mapping back to the backup. `chosen` is the operator's, and comes first.
    pub(super) fn reversal(&self, backup: &Layout, chosen: &ZoneMapping) -> Renaming {
        let mut zones = ZoneMapping::new();
        for (name, origins) in &self.zones {
            // A zone that others were merged into stays itself, as long as nobody has bought it.
            let origin = if origins.len() == 1 { origins.first() } else { origins.get(name) };
            match chosen.get(name).or(origin) {
                Some(origin) if origin == name => {}
                Some(origin) => _ = zones.insert(name.clone(), origin.clone()),
                // Without an entry, it would become the other zone that has its name there.
                None if backup.find_zone(name).is_some() => {
                    zones.insert(name.clone(), String::new());
                }
                None => {}
            }
        }
        Renaming { stops: self.stops.clone(), zones }
    }

    fn stops_after(
        &self,
        Transition { backup, new, mapping, .. }: Transition<'_>,
    ) -> Vec<Option<u16>> {
        let mut stops = vec![None; new.open.stops.len()];
        let mut added = BTreeSet::from_iter(0..stops.len());
        for (index, &origin) in self.stops.iter().enumerate() {
            let new_index = match mapping.stops.get(index) {
                Some(mapped) => mapped.map(usize::from),
                None => Some(index),
            };
            if let Some(new_index) = new_index
                && added.remove(&new_index)
            {
                stops[new_index] = origin;
            }
        }
        if added.is_empty() {
            return stops;
        }
        // No mapping leads to a stop that was removed and is now added again.
        let same_stops = match_stops::by_identity(new.route(), backup.route());
        for index in added {
            if !stops.contains(&same_stops[index]) {
                stops[index] = same_stops[index];
            }
        }
        stops
    }

    fn seats_after(
        &self,
        Transition { backup, old, new, .. }: Transition<'_>,
    ) -> Vec<Option<SeatNo>> {
        let [backup, old, new] = [backup, old, new].map(|it| &*it.open.layout);
        if new == old {
            return self.seats.clone();
        }
        if new == backup {
            return seat_numbers(backup).map(Some).collect();
        }
        let mut seats = vec![None; new.seats().len()];
        for (same, &origin) in same_seats(old, new).zip(&self.seats) {
            if let Some(same) = same {
                seats[same.index()] = origin;
            }
        }
        if !seats.contains(&None) {
            return seats;
        }
        // No update leads to a seat that was removed and is now added again.
        let mut taken = BTreeSet::from_iter(seats.iter().flatten().copied());
        for (origin, same) in seats.iter_mut().zip(same_seats(new, backup)) {
            if let Some(same) = same
                && origin.is_none()
                && !taken.contains(&same)
            {
                taken.insert(same);
                *origin = Some(same);
            }
        }
        seats
    }

    fn zones_after(&self, Transition { backup, old, new, mapping }: Transition<'_>) -> ZoneOrigins {
        // Such a mapping only moves bookings. Each zone is still sold as what it was.
        if old.open.names_id() == new.open.names_id() {
            return self.zones.clone();
        }
        let [backup, old, new] = [backup, old, new].map(|it| &*it.open.layout);
        let mut zones = ZoneOrigins::new();
        for (name, origins) in &self.zones {
            let mapped = mapping.zones.get(name).unwrap_or(name);
            if let Some(new_name) = same_kind(old, name, new, mapped) {
                zones.entry(new_name.to_owned()).or_default().extend(origins.iter().cloned());
            }
        }
        for name in zone_names(new) {
            if zones.contains_key(name) {
                continue;
            }
            let mut origins = BTreeSet::new();
            // No mapping leads to a zone that was dropped or merged, and is now added again.
            if let Some(namesake) = same_kind(new, name, backup, name) {
                let reuses_name = old.find_zone(name).is_some();
                let was_renamed = zones.values().any(|it| it.len() == 1 && it.contains(namesake));
                if !reuses_name && !was_renamed {
                    zones.values_mut().for_each(|merged| _ = merged.remove(namesake));
                    origins.insert(namesake.to_owned());
                }
            }
            zones.insert(name.to_owned(), origins);
        }
        zones
    }
}

/// The zone `to` as `new` spells it, if `old` has `from` and both are of one kind.
pub(super) fn same_kind<'a>(
    old: &Layout,
    from: &str,
    new: &'a Layout,
    to: &str,
) -> Option<&'a str> {
    let was = old.zone(old.find_zone(from)?)?;
    let is = new.zone(new.find_zone(to)?)?;
    let keeps_kind = (was.kind == ZoneKind::Numbered) == (is.kind == ZoneKind::Numbered);
    if keeps_kind { Some(&is.name) } else { None }
}

/// For each seat of `old`, the same one in `new`, as an update finds it.
fn same_seats<'a>(old: &'a Layout, new: &'a Layout) -> impl Iterator<Item = Option<SeatNo>> + 'a {
    let seats = SeatMatch { renamed: match_by_labels(old, new, false), ..SeatMatch::default() };
    seat_numbers(old).map(move |seat| seats.find(old, new, seat))
}

fn seat_numbers(layout: &Layout) -> impl Iterator<Item = SeatNo> {
    (0..).map(SeatNo::new).take(layout.seats().len())
}

fn zone_names(layout: &Layout) -> impl Iterator<Item = &str> {
    layout.zones().iter().map(|zone| &*zone.name)
}
