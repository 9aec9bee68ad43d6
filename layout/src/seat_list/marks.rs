//! Reads the columns that set a seat's attributes or keep it off sale. A value that is not known
//! could be a restriction, so the user is asked for its meaning.

use std::collections::HashMap;

use super::attributes::{LEVELS, MIDDLE, NO, POSITIONS, YES, berth_levels, words};
use super::cells::{self, is_among, keyword};
use super::mapping;
use crate::attribute::Attribute::{
    self, Accessible, Aisle, Backward, BerthLower, BerthMiddle, BerthUpper, ExtraLegroom, Family,
    Forward, LimitedView, Power, Quiet, Table, Window, WomenOnly,
};
use crate::attribute::Attributes;
use crate::cursor::{ParseError, Place};
use crate::error::Problem;

/// What a mapping calls an empty cell.
pub(super) const EMPTY: &str = "empty";

const PLAIN_NO: &str = "no n 0 false f nein falsch non nee";
const OTHER_YES: &str = "t sim vrai";
/// Not `booked` or `reserved`, which may describe one past performance. Not `disabled`, which may
/// mean accessible.
pub(super) const BLOCKED: &str = "blocked unavailable notavailable notforsale nosale unsellable \
    outofservice outoforder outofuse broken damaged defective maintenance inactive closed killed \
    removed gesperrt defekt bloqué indisponible bloqueado bloccato geblokkeerd";
pub(super) const FOR_SALE: &str = "available free open vacant active enabled sellable bookable \
    forsale onsale ok frei verfügbar disponible libre libero disponibile vrij";
const ORDINARY: &str = "ms middleseat chair sitting seater sitz sitzplatz ordinary general any all \
    mixed unisex na standing ga generaladmission stehplatz";
/// Keywords in a heading or a cell, beside those of [`cells::attribute`].
const WORDS: &[(&str, &[Attribute])] = &[
    (
        "womenonly women womensonly onlywomen ladiesonly ladies ladiesquota ladiesseat ladiescoupe \
        femaleonly female womenscompartment ladiescompartment frauen nurfrauen frauenabteil damen \
        damenabteil femmes dames damesseules espacedames mujeres solomujeres donne solodonne",
        &[WomenOnly],
    ),
    (
        "handicap handicapped handicapaccessible wheelchairaccess accessibleseat disability \
        disabledaccess prm barrierefrei accesible",
        &[Accessible],
    ),
    ("partialview obstructed sichtbehindert", &[LimitedView]),
    ("legroom extraspace", &[ExtraLegroom]),
    ("table tableseat attable tisch tischplatz", &[Table]),
    ("quiet quietzone quietcoach quietarea silence ruhebereich", &[Quiet]),
    ("power powersocket poweroutlet socket outlet steckdose", &[Power]),
    ("family familyarea familienbereich", &[Family]),
    ("forward forwards forwardfacing facingforward vorwärts", &[Forward]),
    ("backward backwards backwardfacing rearfacing rearward rückwärts", &[Backward]),
    ("ws windowside", &[Window]),
    ("as aisleside", &[Aisle]),
    ("berthlower lowerbunk", &[BerthLower]),
    ("berthmiddle middlebunk", &[BerthMiddle]),
    ("berthupper upperbunk", &[BerthUpper]),
    ("sidelowerberth slb", &[BerthLower, Aisle]),
    ("sidemiddleberth smb", &[BerthMiddle, Aisle]),
    ("sideupperberth sub", &[BerthUpper, Aisle]),
];

/// How the values of a column are read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// Words such as `available` and `blocked`.
    Status,
    /// `yes` keeps the seat off sale.
    Blocked,
    /// `no` keeps the seat off sale.
    Available,
    Attributes,
    Position,
    Berth,
    /// `yes` sets the attribute.
    Flag(Attribute),
    /// Only the mapping gives its values a meaning.
    Values,
}

/// What some values say about a seat.
#[derive(Clone, Copy, Default, PartialEq)]
pub(super) struct Mark {
    pub(super) attributes: Attributes,
    pub(super) is_blocked: bool,
}

impl Mark {
    const NONE: Self = Self { attributes: Attributes::NONE, is_blocked: false };
    const BLOCKED: Self = Self { attributes: Attributes::NONE, is_blocked: true };

    fn of(attributes: &[Attribute]) -> Self {
        Self { attributes: attributes.iter().copied().collect(), is_blocked: false }
    }

    /// What a mapping can say of a value.
    pub(super) fn names() -> impl Iterator<Item = &'static str> {
        ["ignore", "blocked"].into_iter().chain(Attribute::NAMES)
    }

    /// Reads one of [`Self::names`], or several that are joined by `+`.
    pub(super) fn parse(names: &str) -> Option<Self> {
        names.split('+').map(keyword).try_fold(Self::NONE, |all, word| {
            let mark = match word.as_str() {
                "ignore" => Self::NONE,
                "blocked" => Self::BLOCKED,
                _ => {
                    Self::of(&[Attribute::ALL.into_iter().find(|it| keyword(it.name()) == word)?])
                }
            };
            Some(all.union(mark))
        })
    }

    pub(super) fn union(self, other: Self) -> Self {
        Self {
            attributes: self.attributes.union(other.attributes),
            is_blocked: self.is_blocked || other.is_blocked,
        }
    }
}

/// The attribute that a heading names.
pub(super) fn flag(keyword: &str) -> Option<Attribute> {
    let found = look_up(WORDS, keyword).and_then(|mark| mark.attributes.iter().last());
    cells::attribute(keyword).or(found)
}

pub(super) fn is_yes_or_no(word: &str) -> bool {
    is_yes(word) || is_among(PLAIN_NO, word) || word == "-"
}

fn is_yes(word: &str) -> bool {
    is_among(YES, word) || is_among(OTHER_YES, word)
}

fn look_up(table: &[(&str, &[Attribute])], keyword: &str) -> Option<Mark> {
    table.iter().find(|(names, _)| is_among(names, keyword)).map(|(_, found)| Mark::of(found))
}

#[derive(Clone)]
pub(super) struct MarkColumn {
    pub(super) column: usize,
    pub(super) kind: Kind,
    /// The values that the mapping names, by [`mapping::key`].
    given: HashMap<String, Mark>,
    /// Where seats are marked as being for sale, an empty cell may mean the opposite.
    is_empty_unclear: bool,
    /// Where a column has both seats and berths, `middle` may be either.
    is_middle_unclear: bool,
}

impl MarkColumn {
    /// `values` are some of the column's cells.
    pub(super) fn new(
        column: usize,
        kind: Kind,
        given: HashMap<String, Mark>,
        values: &[String],
    ) -> Self {
        let mut this =
            Self { column, kind, given, is_empty_unclear: false, is_middle_unclear: false };
        let all_words = values.iter().flat_map(|cell| words(cell));
        let marks = Vec::from_iter(all_words.filter_map(|word| this.read(word)));
        let has_berths =
            kind == Kind::Berth || marks.iter().any(|it| berth_levels(it.attributes) > 0);
        let has_seats =
            kind != Kind::Berth || marks.iter().any(|it| it.attributes.contains(Window));
        this.is_middle_unclear = has_berths && has_seats;
        this.is_empty_unclear =
            matches!(kind, Kind::Status | Kind::Available) && marks.contains(&Mark::NONE);
        this
    }

    /// `None` if the user has to say what an empty cell means.
    pub(super) fn read_empty(&self) -> Option<Mark> {
        match self.given.get(EMPTY) {
            Some(mark) => Some(*mark),
            None if self.is_empty_unclear => None,
            None => Some(Mark::NONE),
        }
    }

    /// Whether an empty cell could be the lower part of a merged cell that says "women only".
    pub(super) fn may_merge_women_only(&self) -> bool {
        self.kind == Kind::Flag(WomenOnly) && !self.given.contains_key(EMPTY)
    }

    /// `None` if the user has to say what the word means.
    pub(super) fn read(&self, word: &str) -> Option<Mark> {
        if !self.given.is_empty()
            && let Some(mark) = self.given.get(&mapping::key(word))
        {
            return Some(*mark);
        }
        let key = keyword(word);
        if cells::is_formula_error(word) || self.is_middle_unclear && is_among(MIDDLE, &key) {
            return None;
        }
        let is_no = is_among(PLAIN_NO, word);
        match self.kind {
            Kind::Values => None,
            // A cross may tick a seat or cross it out.
            Kind::Available if key == "x" => None,
            Kind::Available if is_yes(word) => Some(Mark::NONE),
            Kind::Available if is_no => Some(Mark::BLOCKED),
            Kind::Blocked if is_yes(word) => Some(Mark::BLOCKED),
            Kind::Blocked if is_no || word == "-" => Some(Mark::NONE),
            Kind::Status | Kind::Available | Kind::Blocked => read_status(&key),
            // It may stand for female or for false.
            Kind::Flag(WomenOnly) if key == "f" => None,
            Kind::Flag(own) if is_yes(word) => Some(Mark::of(&[own])),
            Kind::Flag(_) if is_no => Some(Mark::NONE),
            Kind::Flag(_) | Kind::Attributes => read_word(word, &key),
            Kind::Position => look_up(POSITIONS, &key).or_else(|| read_word(word, &key)),
            Kind::Berth => look_up(LEVELS, &key).or_else(|| read_word(word, &key)),
        }
    }
}

fn read_status(key: &str) -> Option<Mark> {
    if is_among(BLOCKED, key) {
        return Some(Mark::BLOCKED);
    }
    is_among(FOR_SALE, key).then_some(Mark::NONE)
}

/// Reads a word that means the same in every column.
fn read_word(word: &str, key: &str) -> Option<Mark> {
    if let Some(attribute) = cells::attribute(key) {
        return Some(Mark::of(&[attribute]));
    }
    if is_among(NO, word) || is_among(MIDDLE, key) || is_among(ORDINARY, key) {
        return Some(Mark::NONE);
    }
    look_up(WORDS, key).or_else(|| read_status(key))
}

/// Finds a compartment whose "women only" is in a merged cell, which a spreadsheet saves only on
/// its first line.
#[derive(Default)]
pub(super) struct WomenOnlyCompartments {
    /// The line of a women-only place, by the cells that name its compartment.
    lines: HashMap<Vec<String>, u32>,
}

impl WomenOnlyCompartments {
    pub(super) fn check(
        &mut self,
        compartment: &[&str],
        line: u32,
        mark: Mark,
        is_cell_empty: bool,
    ) -> Result<(), ParseError> {
        let key = Vec::from_iter(compartment.iter().copied().map(cells::folded));
        if mark.attributes.contains(WomenOnly) {
            self.lines.entry(key).or_insert(line);
        } else if is_cell_empty && let Some(first) = self.lines.get(&key) {
            let found =
                format!("an empty cell in a compartment that is women-only on line {first}");
            let allowed = "yes or no for each of its places; fill in merged cells";
            return Err(ParseError::new(Place::Line(line), Problem::WrongType { found, allowed }));
        }
        Ok(())
    }
}
