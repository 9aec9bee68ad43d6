//! Recognises the columns that the mapping leaves open, by their headings and values.
//!
//! The spellings here add to those of [`super::columns`], which cannot change because stored files
//! are read with them. A column with one of those spellings is preferred.

use super::attributes::words;
use super::cells::{is_among, keyword};
use super::columns::{self, Columns, Vocabulary};
use super::mapping::Meaning;
use super::marks::{self, Kind};
use super::survey::Column;
use crate::attribute::Attribute;

/// A heading may put one of these before or after its noun, as in `seat_row` and `Coach Code`.
const PREFIXES: &str = "seat seating is has";
const SUFFIXES: &str = "name label code letter number num no nr id flag";

/// Each meaning with the spellings of [`super::columns`], and with further ones.
const SPELLINGS: [(Meaning, &[&str], &str); 8] = [
    (Meaning::Coach, &[columns::COACH], "railcar waggon vagón vagone bogie вагон"),
    (Meaning::Compartment, &[columns::COMPARTMENT], "coupe scompartimento купе"),
    (
        Meaning::Section,
        &[columns::SECTION, columns::OTHER_SECTION],
        "sección seccion settore setor sektor vak tribune сектор",
    ),
    (Meaning::Row, &[columns::ROW, columns::OTHER_ROW], "rangee fileira rad rząd řada ряд"),
    (
        Meaning::Zone,
        &[columns::ZONE, columns::TRAIN_ZONE],
        "cabinclass fareclass serviceclass classofservice classtype coachclass ticketclass \
        tickettype ticketcategory fareconditions farecondition tier pricegroup priceclass \
        pricingtier grade categorie klasa класс",
    ),
    (Meaning::Capacity, &[columns::CAPACITY], "standingcapacity aforo capacidad capienza"),
    (Meaning::Rank, &["rank"], "ranking"),
    (Meaning::Deck, &["deck"], ""),
];
/// These are the seat only if no other column is, the preferred one first.
const SEATS: &str = "seatname seatcode seatdesignator seatletter assento butaca poltrona miejsce \
    место letter column columnnumber columnno col colnumber colno seatcolumn seatcol seatid";
const SEAT_COUNTS: &str = "seatcount seatscount numberofseats noofseats numseats seatsperrow \
    seatsinrow";
const MARKS: [(Kind, &str); 7] = [
    (Kind::Status, "status state availability statut estado stato"),
    (Kind::Blocked, marks::BLOCKED),
    (Kind::Available, marks::FOR_SALE),
    (Kind::Berth, columns::BERTH_LEVEL),
    (Kind::Position, columns::POSITION),
    (Kind::Attributes, columns::ATTRIBUTES),
    (
        Kind::Attributes,
        "attribute feature characteristics properties amenities tags restriction restrictions \
        gender quota facing direction orientation art typ tipo merkmale",
    ),
];
/// These columns cannot restrict a seat.
const HARMLESS: &str = "id uid uuid guid key index idx sno srno slno serial x y z posx posy xpos \
    ypos xposition yposition positionx positiony xcoord ycoord coordx coordy xcoordinate \
    ycoordinate cx cy angle rotation width height pitch color colour price baseprice ticketprice \
    fare cost preis prix precio prezzo currency createdat updatedat";
/// These say which hall or vehicle the list describes. With several values, it describes several.
const OWNERS: &str = "venue hall theatre theater cinema screen auditorium room stadium event show \
    train bus vehicle aircraft airplane plane flight schedule layout seatmap";
/// A `Type` or `Cabin` that has only such values is the zone.
const CLASSES: &str = "first second business economy premium premiumeconomy economyplus comfort \
    vip gold silver bronze platinum deluxe executive recliner";
const PLAIN_CLASSES: &str = "standard regular normal";
/// A column that has one of these values lists berths, so its `middle` is a berth too.
const BERTHS: &str = "lb ub sidelower sideupper";

/// Sets the meaning of each column that [`Columns::find`] would not recognise, or would misread.
pub(super) fn recognise(columns: &mut [Column]) {
    recognise_by_values(columns);
    for (meaning, known, further) in SPELLINGS {
        let is_known = |word: &str| known.iter().any(|list| is_among(list, word));
        let has_meaning = |it: &Column| match it.meaning {
            Some(own) => own == meaning,
            None => is_known(&it.keyword),
        };
        if columns.iter().any(has_meaning) {
            continue;
        }
        let is_spelt = |word: &str| is_known(word) || is_among(further, word);
        let candidates = (0..columns.len()).filter(|index| {
            let column = &columns[*index];
            is_open(column) && stems(&column.keyword).any(is_spelt)
        });
        // Of `section_id` and `section_label`, buyers know the second.
        if let Some(index) = candidates.min_by_key(|index| columns[*index].keyword.ends_with("id"))
        {
            columns[index].meaning = Some(meaning);
        }
    }
    recognise_seat(columns);
}

/// Whether it has neither a meaning nor a heading that [`Columns::find`] knows.
fn is_open(column: &Column) -> bool {
    column.meaning.is_none() && known_meaning(&column.keyword).is_none()
}

fn recognise_by_values(columns: &mut [Column]) {
    let is_zone = |it: &Column| match it.meaning {
        Some(meaning) => meaning == Meaning::Zone,
        None => stems(&it.keyword).any(|word| spelt_meaning(word) == Some(Meaning::Zone)),
    };
    let mut has_zone = columns.iter().any(is_zone);
    for column in columns.iter_mut().filter(|it| it.meaning.is_none()) {
        let may_be_zone = is_among("type seattype cabin cabintype", &column.keyword);
        if may_be_zone && lists_classes(column) {
            // Beside a zone, `Cabin` must still not be taken for a compartment.
            let other = Meaning::Marks(Kind::Attributes);
            column.meaning = Some(if has_zone { other } else { Meaning::Zone });
            has_zone = true;
        }
        // Tables and rows may be numbered from 0 or 1, or have letters.
        let is_answer = |it: &str| marks::is_yes_or_no(it) || is_among(columns::TABLE, it);
        let has_word = column.values.iter().any(|it| it.chars().count() > 1 || it == "x");
        if is_among(columns::TABLE, &column.keyword) && has_word && column.has_only(is_answer) {
            column.meaning = Some(Meaning::Marks(Kind::Flag(Attribute::Table)));
        }
    }
}

fn lists_classes(column: &Column) -> bool {
    let is_in = |list: &str, cell: &str| {
        let word = keyword(cell);
        is_among(list, word.strip_suffix("class").unwrap_or(&word))
    };
    column.has_only(|it| is_in(CLASSES, it) || is_in(PLAIN_CLASSES, it))
        && column.values.iter().any(|it| is_in(CLASSES, it))
}

fn recognise_seat(columns: &mut [Column]) {
    if Columns::find(&keywords(columns), Vocabulary::Extended).is_some() {
        return;
    }
    // A list without rows may count its lines in a column `No`.
    let is_seat = |it: &Column| match it.meaning {
        Some(meaning) => matches!(meaning, Meaning::Seat | Meaning::SeatCount),
        None => columns::SEAT_LISTS.iter().any(|list| is_among(list, &it.keyword)),
    };
    if columns.iter().any(is_seat) {
        return;
    }
    let seats = SEATS.split(' ').map(|word| (word, Meaning::Seat));
    let counts = SEAT_COUNTS.split(' ').map(|word| (word, Meaning::SeatCount));
    for (word, meaning) in seats.chain(counts) {
        if let Some(column) = columns.iter_mut().find(|it| is_open(it) && it.keyword == word) {
            column.meaning = Some(meaning);
            return;
        }
    }
}

/// The keywords for [`Columns::find`]. A column with a meaning gets its preferred spelling.
pub(super) fn keywords(columns: &[Column]) -> Vec<String> {
    let preferred = |column: &Column| match column.meaning? {
        Meaning::Ignore | Meaning::Marks(_) => Some(String::new()),
        Meaning::SeatCount => Some("seat".to_owned()),
        meaning => Some(keyword(meaning.name())),
    };
    let taken = Vec::from_iter(columns.iter().filter_map(preferred));
    let own = |it: &Column| if taken.contains(&it.keyword) { "" } else { &it.keyword }.to_owned();
    Vec::from_iter(columns.iter().map(|it| preferred(it).unwrap_or_else(|| own(it))))
}

/// How to read a column that names no seat or zone. `None` if its heading is unknown.
pub(super) fn kind(column: &Column) -> Option<Kind> {
    let of_word = |word| {
        let listed = MARKS.iter().find(|(_, list)| is_among(list, word)).map(|(kind, _)| *kind);
        listed.or_else(|| marks::flag(word).map(Kind::Flag))
    };
    // Only a prefix is dropped, because `Status Code` and `Window No` are not answers.
    let word = column.keyword.strip_suffix("flag").unwrap_or(&column.keyword);
    without_prefix(word).find_map(of_word)
}

/// Whether a column of types or positions describes berths.
pub(super) fn lists_berths(column: &Column, is_train: bool) -> bool {
    let all = Vec::from_iter(column.values.iter().flat_map(|cell| words(cell)).map(keyword));
    let has = |wanted: &str| all.iter().any(|word| is_among(wanted, word));
    // Two levels could be the decks of a coach.
    has(BERTHS) || is_train && has("lower") && has("middle") && has("upper")
}

/// Whether a column that is not used can be dropped without asking.
pub(super) fn is_harmless(column: &Column) -> bool {
    let word = column.keyword.as_str();
    let is_owner = stems(word).any(|it| is_among(OWNERS, it));
    column.values.is_empty()
        || column.is_index
        || without_prefix(word).any(|it| is_among(HARMLESS, it))
        || is_among(SEATS, word)
        || is_owner && column.values.len() == 1
}

pub(super) fn is_seat_heading(word: &str) -> bool {
    [SEATS, SEAT_COUNTS, columns::NUMBER]
        .iter()
        .chain(&columns::SEAT_LISTS)
        .any(|it| is_among(it, word))
}

/// The meaning that a heading usually has for [`Columns::find`].
pub(super) fn known_meaning(word: &str) -> Option<Meaning> {
    let is_known = |lists: &[&str]| lists.iter().any(|list| is_among(list, word));
    SPELLINGS.iter().find(|(_, known, _)| is_known(known)).map(|(meaning, ..)| *meaning)
}

fn spelt_meaning(word: &str) -> Option<Meaning> {
    let further = SPELLINGS.iter().find(|(.., further)| is_among(further, word));
    known_meaning(word).or(further.map(|(meaning, ..)| *meaning))
}

/// A keyword, and what remains of it without a prefix, a suffix or both.
fn stems(word: &str) -> impl Iterator<Item = &str> {
    let stems = without_prefix(word).flat_map(|word| {
        let shorter = SUFFIXES.split(' ').filter_map(move |suffix| word.strip_suffix(suffix));
        [word].into_iter().chain(shorter)
    });
    stems.filter(|stem| !stem.is_empty())
}

fn without_prefix(word: &str) -> impl Iterator<Item = &str> {
    let shorter = PREFIXES.split(' ').filter_map(move |prefix| word.strip_prefix(prefix));
    [word].into_iter().chain(shorter)
}
