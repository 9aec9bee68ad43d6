//! The seats of two layouts as a visitor sees them, in a form that is cheap to compare.

use std::collections::BTreeMap;

use proto::ids::{SeatNo, ZoneNo};
use unicode_normalization::UnicodeNormalization as _;

use super::seat_identity::Labelled;
use crate::seat_map::model::Layout;

/// Stands for the same text in both layouts.
pub(super) type Label = u32;

/// The labels of a row and a seat.
pub(super) type SeatKey = (Label, Label);

/// A seat. Its labels ignore case, leading zeros and the Unicode normal form.
pub(super) struct Shown {
    pub(super) seat: SeatNo,
    pub(super) section: Label,
    pub(super) row: Label,
    pub(super) number: Label,
    /// The three labels as they are written.
    pub(super) spelling: [Label; 3],
    /// The seat of the new layout that has its name.
    pub(super) namesake: Option<SeatNo>,
    /// Its zone in the new layout, if both layouts have that zone.
    pub(super) zone: Option<ZoneNo>,
    /// Its coordinates, if the layout has any.
    pub(super) at: Option<[i64; 2]>,
    /// Its place in its row.
    place: Option<u32>,
    /// A seat without a label is shown by its name.
    pub(super) has_label: bool,
    /// Whether its name changes with the position of its section in the file.
    pub(super) has_positional_name: bool,
}

impl Shown {
    pub(super) fn key(&self) -> SeatKey {
        (self.row, self.number)
    }

    pub(super) fn labels(&self) -> [Label; 3] {
        [self.section, self.row, self.number]
    }

    /// Whether the new seat has its name and its coordinates, or else its place in the row.
    pub(super) fn stays_as(&self, new: &Self) -> bool {
        self.has_name_of(new) && self.at == new.at && (self.at.is_some() || self.place == new.place)
    }

    pub(super) fn has_name_of(&self, new: &Self) -> bool {
        self.namesake == Some(new.seat) && !(self.has_positional_name && new.has_positional_name)
    }

    pub(super) fn has_position_of(&self, new: &Self) -> bool {
        self.at.is_some() && self.at == new.at
    }

    /// False only for a change between two zones that both layouts have.
    pub(super) fn has_zone_of(&self, new: &Self) -> bool {
        self.zone.zip(new.zone).is_none_or(|(old, new)| old == new)
    }
}

/// The old and the new seats, in order of their numbers.
pub(super) fn shown_seats(old: &Layout, new: &Layout) -> [Vec<Shown>; 2] {
    let layouts = [old, new].map(Labelled::or_plain);
    let mut labels = Labels::default();
    layouts.each_ref().map(|side| {
        let layout = side.layout;
        let geometry = &side.geometry;
        let lasting = |name: &str| old.find_zone(name).and(new.find_zone(name));
        let zones = Vec::from_iter(layout.zones().iter().map(|zone| lasting(&zone.name)));
        let seats = side.seats().zip(layout.seats()).map(|(seat, spec)| {
            let [row, number] = side.labels(seat);
            let ids = [side.section_label(seat), row, number].map(|text| labels.get(text));
            let at = geometry.x.get(seat.index()).zip(geometry.y.get(seat.index()));
            Shown {
                seat,
                section: ids[0].folded,
                row: ids[1].folded,
                number: ids[2].folded,
                spelling: ids.map(|id| id.exact),
                namesake: new.find_seat(&spec.name),
                zone: zones[spec.zone.index()],
                at: at.map(|(&x, &y)| [x.into(), y.into()]),
                place: layout.place(seat).map(|at| at.place),
                has_label: !number.is_empty(),
                has_positional_name: side.is_positional(seat),
            }
        });
        seats.collect()
    })
}

#[derive(Default)]
struct Labels<'a> {
    by_text: BTreeMap<&'a str, LabelIds>,
    by_folded_text: BTreeMap<String, Label>,
}

#[derive(Clone, Copy)]
struct LabelIds {
    exact: Label,
    folded: Label,
}

impl<'a> Labels<'a> {
    /// Unicode case tables change with the compiler, so this folds only ASCII base letters.
    fn get(&mut self, text: &'a str) -> LabelIds {
        let exact = self.by_text.len() as Label;
        *self.by_text.entry(text).or_insert_with(|| {
            let folded =
                without_leading_zeros(text).nfd().map(|it| it.to_ascii_lowercase()).collect();
            LabelIds { exact, folded: *self.by_folded_text.entry(folded).or_insert(exact) }
        })
    }
}

/// `Block 02-00` becomes `Block 2-0`.
pub(super) fn without_leading_zeros(text: &str) -> String {
    let mut result = String::new();
    let mut letters = text.chars().peekable();
    while let Some(letter) = letters.next() {
        let is_leading_zero = letter == '0'
            && !result.ends_with(|last: char| last.is_ascii_digit())
            && letters.peek().is_some_and(char::is_ascii_digit);
        if !is_leading_zero {
            result.push(letter);
        }
    }
    result
}

/// Groups old and new items by a key, in their order. Leaves out the items without a key, and the
/// groups that only one layout has.
pub(super) fn groups<T: Copy, K: Ord>(
    sides: &[Vec<T>; 2],
    key: impl Fn(usize, T) -> Option<K>,
) -> Vec<[Vec<T>; 2]> {
    let mut groups = BTreeMap::<K, [Vec<T>; 2]>::new();
    for (side, items) in sides.iter().enumerate() {
        for &item in items {
            if let Some(key) = key(side, item) {
                groups.entry(key).or_default()[side].push(item);
            }
        }
    }
    groups.into_values().filter(|[old, new]| !old.is_empty() && !new.is_empty()).collect()
}

/// Pairs the items of each group in their order, if both layouts have equally many.
pub(super) fn unambiguous_pairs<T>(groups: Vec<[Vec<T>; 2]>) -> impl Iterator<Item = (T, T)> {
    let even = groups.into_iter().filter(|[old, new]| old.len() == new.len());
    even.flat_map(|[old, new]| old.into_iter().zip(new))
}

/// Whether `count` is more than half of the smaller size.
pub(super) fn is_most(count: usize, sizes: [usize; 2]) -> bool {
    2 * count > sizes[0].min(sizes[1])
}
