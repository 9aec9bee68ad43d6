//! Finds the seats whose names change because a section is renamed or changes its position.
//!
//! Seat lists and imported plans name a seat after its section: `Stalls-A-1`, or `S2-A-1` after
//! the section's position if that is too long. The labels in the geometry identify such a seat.
//!
//! These are the rules of cluster version 5, which its log entries need. Later versions use
//! `label_match`.

use std::collections::{BTreeMap, BTreeSet};

use prost::Message as _;
use proto::ids::SeatNo;
use proto::pb;

use crate::seat_map::model::Layout;
use crate::seat_map::model::limits::MAX_SEAT_NAME_BYTES;

/// The most lookups of seats that are spent on comparing every section with every other.
const MAX_COMPARISONS: usize = 1_000_000;

/// The old seats that must not be matched by name. Each has the new seat with another name, or
/// `None` if it is gone and another seat has its name. No new seat is matched twice.
pub(crate) fn renamed_seats(old: &Layout, new: &Layout) -> BTreeMap<SeatNo, Option<SeatNo>> {
    let mut renamed = BTreeMap::new();
    if old == new {
        return renamed;
    }
    let (Some(was), Some(is)) = (Labelled::new(old), Labelled::new(new)) else { return renamed };
    let namesake = |seat: SeatNo| new.find_seat(&old.seats()[seat.index()].name);
    let keeps_names = was.seats().all(|seat| namesake(seat).is_some());
    let reused = if keeps_names { BTreeSet::new() } else { reused_labels(&was, &is) };
    let mut old_kept = BTreeSet::new();
    let mut new_kept = BTreeSet::new();
    for seat in was.seats() {
        let Some(other) = namesake(seat) else { continue };
        let label = was.section_label(seat);
        let is_another_seat = if label == is.section_label(other) {
            reused.contains(label) && old.seats()[seat.index()].name.starts_with(label)
        } else {
            was.is_positional(seat) && is.is_positional(other)
        };
        if is_another_seat {
            renamed.insert(seat, None);
        } else {
            old_kept.insert(seat);
            new_kept.insert(other);
        }
    }
    for (from, to) in pair([was.sections(&old_kept, new), is.sections(&new_kept, old)], &reused) {
        for (key, &(seat, _)) in &from.seats {
            match to.seats.get(key) {
                Some(&(other, _)) if namesake(seat) == Some(other) => renamed.remove(&seat),
                Some(&(other, _)) => renamed.insert(seat, Some(other)),
                None => None,
            };
        }
    }
    renamed
}

/// The labels that have passed from one section to another, while both have kept their seats.
fn reused_labels<'a>(was: &'a Labelled<'_>, is: &'a Labelled<'_>) -> BTreeSet<&'a str> {
    let none = &BTreeSet::new();
    let mut changed = [was.sections(none, is.layout), is.sections(none, was.layout)];
    take_pairs(&mut changed, |section| (section.label, section.form()));
    let pairs = take_pairs(&mut changed, Section::form);
    let (old, new): (BTreeSet<&str>, BTreeSet<&str>) =
        pairs.iter().map(|(old, new)| (old.label, new.label)).unzip();
    &old & &new
}

/// A layout with its decoded geometry.
pub(super) struct Labelled<'a> {
    pub(super) layout: &'a Layout,
    pub(super) geometry: pb::Geometry,
}

/// The labels of a row and a seat, and the number of earlier seats of the section with both.
type SeatKey<'a> = (&'a str, &'a str, u32);

/// The seats of a section that their names do not match.
#[derive(Default)]
struct Section<'a> {
    label: &'a str,
    /// Each with its zone's name, if both layouts have that zone.
    seats: BTreeMap<SeatKey<'a>, (SeatNo, Option<&'a str>)>,
    /// The position of its last seat.
    at: Option<(&'a i32, &'a i32)>,
    has_positional_names: bool,
    /// Whether other seats of it are matched by name, so that it was not renamed.
    has_kept_names: bool,
}

impl<'a> Labelled<'a> {
    fn new(layout: &'a Layout) -> Option<Self> {
        let geometry = pb::Geometry::decode(&layout.geometry()?.bytes()[..]).ok()?;
        Some(Self { layout, geometry })
    }

    /// A layout without a geometry gets an empty one.
    pub(super) fn or_plain(layout: &'a Layout) -> Self {
        Self::new(layout).unwrap_or(Self { layout, geometry: pb::Geometry::default() })
    }

    pub(super) fn seats(&self) -> impl Iterator<Item = SeatNo> {
        (0..self.layout.seats().len() as u32).map(SeatNo::new)
    }

    pub(super) fn section_label(&self, seat: SeatNo) -> &str {
        let deck = usize::from(self.layout.seats()[seat.index()].deck);
        self.geometry.sections.get(deck).map_or("", |section| &section.label)
    }

    /// The labels of a seat's row and of the seat.
    pub(super) fn labels(&self, seat: SeatNo) -> [&str; 2] {
        let pb::Geometry { row_labels, seat_labels, .. } = &self.geometry;
        let row = self.layout.place(seat).and_then(|at| row_labels.get(at.row as usize));
        [row, seat_labels.get(seat.index())].map(|label| label.map_or("", String::as_str))
    }

    /// Whether the name begins like `S2-` or `Z2-` because the section's label does not fit in it.
    pub(super) fn is_positional(&self, seat: SeatNo) -> bool {
        let name = self.layout.seats()[seat.index()].name.strip_prefix(['S', 'Z']);
        let Some((number, rest)) = name.and_then(|name| name.split_once('-')) else { return false };
        let [row, label] = self.labels(seat);
        let rest = rest.len().max(row.len() + 1 + label.len());
        number.parse::<u32>().is_ok()
            && self.section_label(seat).len() + 1 + rest > MAX_SEAT_NAME_BYTES
    }

    fn sections(&self, kept: &BTreeSet<SeatNo>, other: &Layout) -> Vec<Section<'_>> {
        let zones = self.layout.zones().iter().map(|zone| &*zone.name);
        let zones = Vec::from_iter(zones.map(|name| other.zone_named(name).map(|_| name)));
        let mut sections = BTreeMap::<u8, Section<'_>>::new();
        let mut repeats = BTreeMap::new();
        for (seat, spec) in self.seats().zip(self.layout.seats()) {
            let section = sections.entry(spec.deck).or_default();
            let [row, label] = self.labels(seat);
            let is_positional = self.is_positional(seat);
            if kept.contains(&seat) {
                section.has_kept_names = true;
            } else if is_positional || !label.is_empty() {
                let earlier = repeats.entry((spec.deck, row, label)).or_insert(0);
                section.seats.insert((row, label, *earlier), (seat, zones[spec.zone.index()]));
                *earlier += 1;
                let pb::Geometry { x, y, .. } = &self.geometry;
                section.at = x.get(seat.index()).zip(y.get(seat.index()));
                section.label = self.section_label(seat);
                section.has_positional_names |= is_positional;
            }
        }
        sections.into_values().filter(|section| !section.seats.is_empty()).collect()
    }
}

impl<'a> Section<'a> {
    fn form(&self) -> Vec<(SeatKey<'a>, Option<&'a str>)> {
        self.seats.iter().map(|(key, (_, zone))| (*key, *zone)).collect()
    }

    /// The seats that the other section also has, unless they changed between two lasting zones.
    fn shared(&self, other: &Self) -> usize {
        let shared = self.seats.iter().filter(|(key, (_, zone))| {
            other.seats.get(*key).is_some_and(|(_, new)| zone.zip(*new).is_none_or(|(a, b)| a == b))
        });
        shared.count()
    }

    /// Whether they share at least half of the smaller section's seats.
    fn resembles(&self, other: &Self) -> bool {
        2 * self.shared(other) >= self.seats.len().min(other.seats.len())
    }

    /// Grows with the share of their seats that both have.
    fn similarity(&self, other: &Self) -> u64 {
        ((self.shared(other) as u64) << 32) / (self.seats.len() + other.seats.len()) as u64
    }
}

/// Pairs old and new sections by label, then by their seats and position, then by their seats
/// alone, and then by similarity.
fn pair<'a>(
    mut rest: [Vec<Section<'a>>; 2],
    reused: &BTreeSet<&'a str>,
) -> Vec<(Section<'a>, Section<'a>)> {
    let mut pairs = take_pairs(&mut rest, |section| {
        (section.label, reused.contains(section.label).then(|| section.form()))
    });
    rest.iter_mut().for_each(|sections| sections.retain(|section| !section.has_kept_names));
    pairs.extend(take_pairs(&mut rest, |section| (section.at, section.form())));
    pairs.extend(take_pairs(&mut rest, Section::form));
    pairs.extend(closest_pairs(rest));
    // The coaches of two trains can have the same label and nothing else in common.
    pairs.retain(|(old, new)| {
        old.label == new.label && old.has_positional_names || old.resembles(new)
    });
    pairs
}

/// Pairs the sections with the same key in their order, if both layouts have equally many.
fn take_pairs<'a, K: Ord>(
    rest: &mut [Vec<Section<'a>>; 2],
    key: impl Fn(&Section<'a>) -> K,
) -> Vec<(Section<'a>, Section<'a>)> {
    let mut groups = BTreeMap::<K, [Vec<Section<'a>>; 2]>::new();
    for (side, sections) in rest.iter_mut().enumerate() {
        for section in sections.drain(..) {
            groups.entry(key(&section)).or_default()[side].push(section);
        }
    }
    let mut pairs = Vec::new();
    for [old, new] in groups.into_values() {
        if old.len() == new.len() {
            pairs.extend(old.into_iter().zip(new));
        } else {
            rest[0].extend(old);
            rest[1].extend(new);
        }
    }
    for sections in rest {
        sections.sort_by_key(|section| section.seats.values().next().map(|(seat, _)| *seat));
    }
    pairs
}

/// Pairs the sections that are most similar to each other. Ties are paired in their order, if both
/// layouts have equally many.
fn closest_pairs([old, new]: [Vec<Section<'_>>; 2]) -> Vec<(Section<'_>, Section<'_>)> {
    let seats: usize = old.iter().map(|section| section.seats.len()).sum();
    if seats * new.len() > MAX_COMPARISONS {
        return Vec::new();
    }
    let scores: Vec<Vec<u64>> =
        old.iter().map(|from| new.iter().map(|to| from.similarity(to)).collect()).collect();
    let mut new = Vec::from_iter(new.into_iter().map(Some));
    let mut pairs = Vec::new();
    for (index, from) in old.into_iter().enumerate() {
        let targets = highest(&scores[index]);
        let Some(&first) = targets.first() else { break };
        let sources = highest(&Vec::from_iter(scores.iter().map(|row| row[first])));
        if let Some(tie) = sources.iter().position(|source| *source == index)
            && sources.len() == targets.len()
        {
            pairs.extend(new[targets[tie]].take().map(|to| (from, to)));
        }
    }
    pairs
}

/// The indexes of the highest score.
fn highest(scores: &[u64]) -> Vec<usize> {
    let best = scores.iter().max();
    (0..scores.len()).filter(|index| scores.get(*index) == best).collect()
}
