//! Decides which zone of a new layout replaces each old zone.
//!
//! The caller's mapping comes first, and may merge zones. Each [`Criterion`] is then tried in turn
//! on the zones that are left. It matches two zones only if they are of one kind, and no other
//! remaining zone of either layout meets it in the same way.
//!
//! # Example
//! A coach has the zones `first` (1A, 1B) and `Economy` (2A, 2B). The new one has `First` (1A) and
//! `Standard` (2A, 2B). `first` matches by its folded name, and `Economy` by its seat names. If
//! `Standard` also had 2C, `Economy` would need a mapping.

use std::collections::{BTreeMap, BTreeSet};

use proto::ids::{SeatNo, ZoneNo};
use unicode_normalization::UnicodeNormalization as _;

use crate::seat_map::matching::SeatMatch;
use crate::seat_map::model::{Layout, Refusal, SeatSpec, ZoneKind, ZoneMapping, stored_wording};

/// What two zones must have in common to match.
#[derive(Clone, Copy)]
enum Criterion {
    ExactName,
    /// The name, whatever its case and Unicode form.
    FoldedName,
    /// Each is the only zone of its layout, or has all of its seats.
    OnlyZone,
    /// The names that their seats have in the new layout.
    SeatNames,
}

impl Criterion {
    /// The strongest evidence comes first.
    const ALL: [Self; 4] = [Self::ExactName, Self::FoldedName, Self::OnlyZone, Self::SeatNames];

    /// Equal for zones that match. `None` matches nothing.
    fn key<'a>(
        self,
        layout: &Layout,
        zone: ZoneNo,
        new_seat: impl Fn(SeatNo) -> Option<&'a SeatSpec>,
    ) -> Option<Vec<String>> {
        match self {
            Self::ExactName => Some(vec![name(layout, zone).to_owned()]),
            Self::FoldedName => Some(vec![folded(name(layout, zone))]),
            Self::OnlyZone if is_only_zone(layout, zone) => Some(Vec::new()),
            Self::OnlyZone => None,
            Self::SeatNames => seat_names(layout, zone, new_seat),
        }
    }
}

/// The zones of one kind that have the same key.
#[derive(Default)]
struct Candidates {
    old: Vec<ZoneNo>,
    new: Vec<ZoneNo>,
}

/// The zones that get another name: those of `given`, and those with one evident replacement.
pub(super) fn renamed(
    old: &Layout,
    new: &Layout,
    given: &ZoneMapping,
    seats: &SeatMatch,
) -> Result<ZoneMapping, Refusal> {
    let mut matched: BTreeMap<_, _> =
        given.iter().map(|(from, to)| resolve(old, new, from, to)).collect::<Result<_, _>>()?;
    // This begins empty, so a zone that `given` merges others into still matches its old self.
    let mut taken = BTreeSet::new();
    let renamed_seat = |seat| match seats.renamed.get(&seat) {
        Some(&renamed) => new.seat(renamed?),
        None => old.seat(seat),
    };
    for criterion in Criterion::ALL {
        if matched.len() == old.zones().len() {
            break;
        }
        let mut groups = BTreeMap::<_, Candidates>::new();
        for zone in zones(old).filter(|zone| !matched.contains_key(zone)) {
            if let Some(key) = criterion.key(old, zone, renamed_seat) {
                groups.entry((is_numbered(old, zone), key)).or_default().old.push(zone);
            }
        }
        for zone in zones(new).filter(|zone| !taken.contains(zone)) {
            if let Some(key) = criterion.key(new, zone, |seat| new.seat(seat)) {
                groups.entry((is_numbered(new, zone), key)).or_default().new.push(zone);
            }
        }
        for group in groups.values() {
            // A guess could put buyers in another class than they paid for.
            let is_unambiguous = group.old.len() == 1 && group.new.len() == 1;
            if is_unambiguous {
                matched.insert(group.old[0], group.new[0]);
            }
        }
        taken.extend(matched.values().copied());
    }
    let names = matched.into_iter().map(|(from, to)| (name(old, from), name(new, to)));
    Ok(names.filter(|(from, to)| from != to).map(|(from, to)| (from.into(), to.into())).collect())
}

/// Checks one entry of the caller's mapping.
fn resolve(old: &Layout, new: &Layout, from: &str, to: &str) -> Result<(ZoneNo, ZoneNo), Refusal> {
    let old_zone = old.find_zone(from).ok_or_else(|| stored_wording::unknown_old_zone(from))?;
    let new_zone = new.find_zone(to).ok_or_else(|| stored_wording::unknown_new_zone(to))?;
    if is_numbered(old, old_zone) != is_numbered(new, new_zone) {
        return Err(stored_wording::zone_kinds_differ(from, to));
    }
    Ok((old_zone, new_zone))
}

/// Unicode case tables change with the compiler, so this folds only ASCII base letters.
fn folded(name: &str) -> String {
    name.nfd().map(|letter| letter.to_ascii_lowercase()).collect()
}

/// General admission beside seats does not count: it may be for standing or for bicycles.
fn is_only_zone(layout: &Layout, zone: ZoneNo) -> bool {
    let has_all_seats =
        is_numbered(layout, zone) && layout.capacity(zone) as usize == layout.seats().len();
    has_all_seats || layout.zones().len() == 1
}

/// `None` for a zone without seats, because all of those would be equal.
fn seat_names<'a>(
    layout: &Layout,
    zone: ZoneNo,
    spec: impl Fn(SeatNo) -> Option<&'a SeatSpec>,
) -> Option<Vec<String>> {
    let seats = layout.runs_of(zone).iter().cloned().flatten().map(SeatNo::new);
    let mut names: Vec<_> = seats.filter_map(spec).map(|seat| seat.name.to_string()).collect();
    names.sort_unstable();
    if names.is_empty() { None } else { Some(names) }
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
