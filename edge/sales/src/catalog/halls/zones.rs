//! The names of a hall's zones, and which zone of a show's earlier plan each of them is.

use std::collections::{BTreeMap, HashMap, HashSet};

use base::error::{Error, Result};
use base::{ids, validate};
use client_sdk::layout::limits::MAX_ZONE_NAME_BYTES;
use client_sdk::layout::{Layout, ZoneKind};
use client_sdk::pb;
use serde::{Deserialize, Serialize};
use unicode_normalization::UnicodeNormalization as _;

const FIELD: &str = "rename_zones";

/// New names by old name.
pub(super) type Renames = BTreeMap<String, String>;

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Zone {
    /// Stays the same when the zone is renamed. It is the zone's first name, if that was free.
    id: String,
    /// Its name in the hall's layout file.
    pub(super) in_file: String,
    /// What shows get, and buyers see.
    pub(super) name: String,
}

impl Zone {
    fn new(name: &str) -> Self {
        Self { id: name.to_owned(), in_file: name.to_owned(), name: name.to_owned() }
    }
}

/// The zones of a file, in its order. One without a `stored` entry has never been renamed.
pub(super) fn of_file(in_file: &[String], stored: &[Zone]) -> Vec<Zone> {
    let stored: HashMap<_, _> = stored.iter().map(|zone| (&zone.in_file, zone)).collect();
    let zone = |name: &String| stored.get(name).map_or_else(|| Zone::new(name), |&it| it.clone());
    in_file.iter().map(zone).collect()
}

/// The names that differ from those in the file.
pub(super) fn own_names(zones: &[Zone]) -> Renames {
    let renamed = zones.iter().filter(|zone| zone.name != zone.in_file);
    renamed.map(|zone| (zone.in_file.clone(), zone.name.clone())).collect()
}

/// The zones after an edit of the hall, which may bring a file with the zones `new_file`.
pub(super) fn edit(
    mut zones: Vec<Zone>,
    renames: Option<&Renames>,
    new_file: Option<&[String]>,
) -> Result<Vec<Zone>> {
    let known: HashSet<&String> = zones.iter().map(|zone| &zone.name).collect();
    if let Some(name) = renames.into_iter().flat_map(Renames::keys).find(|it| !known.contains(it)) {
        return Err(Error::invalid(FIELD, format!("the hall has no zone {name:?}")));
    }
    let zones = match (renames, new_file) {
        (None, None) => zones,
        (None, Some(file)) => carry_over(zones, file),
        (Some(renames), Some(file)) => rename_in_file(zones, renames, file)?,
        (Some(renames), None) => {
            for zone in &mut zones {
                if let Some(name) = renames.get(&zone.name) {
                    zone.name = valid_name(name)?;
                }
            }
            zones
        }
    };
    ensure_distinct(zones.iter().map(|zone| &zone.name))?;
    Ok(zones)
}

fn valid_name(typed: &str) -> Result<String> {
    let name = validate::line(FIELD, typed, 1..=MAX_ZONE_NAME_BYTES)?;
    if name.len() > MAX_ZONE_NAME_BYTES {
        let reason = format!("{name:?} is longer than {MAX_ZONE_NAME_BYTES} bytes");
        return Err(Error::invalid(FIELD, reason));
    }
    Ok(name)
}

fn ensure_distinct<'a>(mut names: impl Iterator<Item = &'a String>) -> Result<()> {
    let mut seen = HashSet::new();
    match names.find(|name| !seen.insert(String::from_iter(name.nfc()))) {
        Some(name) => Err(Error::invalid(FIELD, format!("two zones would be named {name:?}"))),
        None => Ok(()),
    }
}

/// The file has the new names already. Zones that `renames` leaves out are found by their name.
fn rename_in_file(zones: Vec<Zone>, renames: &Renames, file: &[String]) -> Result<Vec<Zone>> {
    ensure_distinct(renames.values())?;
    if let Some(name) = renames.values().find(|name| !file.contains(name)) {
        return Err(Error::invalid(FIELD, format!("the layout has no zone {name:?}")));
    }
    let targets: HashSet<&String> = renames.values().collect();
    let renamed = zones.into_iter().filter_map(|Zone { id, name, .. }| {
        let name = renames.get(&name).or((!targets.contains(&name)).then_some(&name))?;
        Some(Zone { id, ..Zone::new(name) })
    });
    Ok(carry_over(renamed.collect(), file))
}

/// A zone of the new file is the one with its name in the old file, or else with its name.
fn carry_over(mut old: Vec<Zone>, file: &[String]) -> Vec<Zone> {
    let taken: HashSet<String> = old.iter().map(|zone| zone.id.clone()).collect();
    let key = |zone: &Zone| {
        if file.contains(&zone.in_file) { zone.in_file.clone() } else { zone.name.clone() }
    };
    // Of two zones with one key, the map keeps the later.
    old.sort_by_cached_key(|zone| file.contains(&zone.in_file));
    let mut old: HashMap<String, Zone> = old.into_iter().map(|zone| (key(&zone), zone)).collect();
    let zone = |name: &String| match old.remove(name) {
        Some(zone) => Zone { in_file: name.clone(), ..zone },
        None if taken.contains(name) => Zone { id: ids::new(), ..Zone::new(name) },
        None => Zone::new(name),
    };
    file.iter().map(zone).collect()
}

/// The zones of a show's trip that the hall has renamed. `copied` are the hall's zones when the
/// show got its plan, and `present` those of `layout`.
pub(super) fn renamed_since(
    trip: &[pb::ZoneTotals],
    copied: Option<Vec<Zone>>,
    present: &[Zone],
    layout: &Layout,
) -> Renames {
    let names = Vec::from_iter(trip.iter().map(|zone| &zone.zone));
    let copied = copied.unwrap_or_else(|| names.iter().map(|name| Zone::new(name)).collect());
    // Otherwise another interface has changed the trip, or an earlier attempt has. Zones must then
    // not trade names, which a retry would reverse.
    let is_as_copied = copied.iter().map(|zone| &zone.name).eq(names.iter().copied());
    let renamed = copied.into_iter().filter_map(|Zone { id, name, .. }| {
        let old = trip.iter().find(|zone| zone.zone == name)?;
        let new = &present.iter().find(|zone| zone.id == id)?.name;
        let kind = layout.zones.iter().find(|zone| zone.name == *new)?.kind;
        let is_alike = old.general_admission == (kind != ZoneKind::Numbered);
        (is_alike && *new != name && (is_as_copied || !names.contains(&new)))
            .then(|| (name, new.clone()))
    });
    renamed.collect()
}
