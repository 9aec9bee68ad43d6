//! Finds a trip's zones in a new layout.

use std::collections::{BTreeMap, BTreeSet};

use proto::ids::{SeatNo, ZoneNo};
use unicode_normalization::UnicodeNormalization as _;

use crate::seat_map::model::{
    Layout, Refusal, SeatMatch, SeatSpec, ZoneKind, ZoneMapping, stored_wording,
};

/// What two zones must have in common to match. `None` matches nothing.
type Criterion<'a> = &'a dyn Fn(&Layout, ZoneNo) -> Option<Vec<String>>;

/// The zones that get another name: those of `given`, and those with one evident replacement.
pub(super) fn renamed(
    old: &Layout,
    new: &Layout,
    given: &ZoneMapping,
    seats: &SeatMatch,
) -> Result<ZoneMapping, Refusal> {
    let mut matched: BTreeMap<_, _> =
        given.iter().map(|(from, to)| resolve(old, new, from, to)).collect::<Result<_, _>>()?;
    // A zone that `given` merges others into still matches its old self.
    let mut taken = BTreeSet::new();
    let own_names =
        |layout: &Layout, zone: ZoneNo| seat_names(layout, zone, |seat| layout.seat(seat));
    let new_names = |layout: &Layout, zone: ZoneNo| {
        seat_names(layout, zone, |seat| match seats.renamed.get(&seat) {
            Some(&renamed) => new.seat(renamed?),
            None => layout.seat(seat),
        })
    };
    // Each for an old and for a new zone.
    let criteria: [[Criterion<'_>; 2]; 4] = [
        [&exact_name, &exact_name],
        [&folded_name, &folded_name],
        [&is_only_zone, &is_only_zone],
        [&new_names, &own_names],
    ];
    for criterion in criteria {
        if matched.len() == old.zones().len() {
            break;
        }
        let mut groups = BTreeMap::<_, [Vec<ZoneNo>; 2]>::new();
        let old_zones = zones(old).filter(|zone| !matched.contains_key(zone));
        let new_zones = zones(new).filter(|zone| !taken.contains(zone));
        for (side, zone) in old_zones.map(|zone| (0, zone)).chain(new_zones.map(|zone| (1, zone))) {
            let layout = [old, new][side];
            if let Some(key) = criterion[side](layout, zone) {
                groups.entry((is_numbered(layout, zone), key)).or_default()[side].push(zone);
            }
        }
        for [from, to] in groups.values() {
            if let (&[from], &[to]) = (&from[..], &to[..]) {
                matched.insert(from, to);
            }
        }
        taken.extend(matched.values().copied());
    }
    let names = matched.into_iter().map(|(from, to)| (name(old, from), name(new, to)));
    Ok(names.filter(|(from, to)| from != to).map(|(from, to)| (from.into(), to.into())).collect())
}

fn resolve(old: &Layout, new: &Layout, from: &str, to: &str) -> Result<(ZoneNo, ZoneNo), Refusal> {
    match (old.find_zone(from), new.find_zone(to)) {
        (Some(from), Some(to)) if is_numbered(old, from) == is_numbered(new, to) => Ok((from, to)),
        (None, _) => Err(stored_wording::unknown_old_zone(from)),
        (_, None) => Err(stored_wording::unknown_new_zone(to)),
        _ => Err(stored_wording::zone_kinds_differ(from, to)),
    }
}

fn exact_name(layout: &Layout, zone: ZoneNo) -> Option<Vec<String>> {
    Some(vec![name(layout, zone).to_owned()])
}

/// Unicode case tables change with the compiler, so this folds only ASCII base letters.
fn folded_name(layout: &Layout, zone: ZoneNo) -> Option<Vec<String>> {
    Some(vec![name(layout, zone).nfd().map(|letter| letter.to_ascii_lowercase()).collect()])
}

/// General admission beside seats does not count: it may be for standing or for bicycles.
fn is_only_zone(layout: &Layout, zone: ZoneNo) -> Option<Vec<String>> {
    let has_all_seats =
        is_numbered(layout, zone) && layout.capacity(zone) as usize == layout.seats().len();
    (has_all_seats || layout.zones().len() == 1).then(Vec::new)
}

fn seat_names<'a>(
    layout: &Layout,
    zone: ZoneNo,
    spec: impl Fn(SeatNo) -> Option<&'a SeatSpec>,
) -> Option<Vec<String>> {
    let seats = layout.runs_of(zone).iter().cloned().flatten().map(SeatNo::new);
    let mut names: Vec<_> = seats.filter_map(spec).map(|seat| seat.name.to_string()).collect();
    names.sort_unstable();
    (!names.is_empty()).then_some(names)
}

fn zones(layout: &Layout) -> impl Iterator<Item = ZoneNo> {
    (0..).map(ZoneNo::new).take(layout.zones().len())
}

fn name(layout: &Layout, zone: ZoneNo) -> &str {
    &layout.zones()[zone.index()].name
}

fn is_numbered(layout: &Layout, zone: ZoneNo) -> bool {
    layout.zones()[zone.index()].kind == ZoneKind::Numbered
}
