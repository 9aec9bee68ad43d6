//! Decides from its heading what each column of a seat list means.
//!
//! A list that is valid with the basic headings is read with them, because earlier releases did so
//! and bookings refer to its seat names. Any other list is read with the extended headings.
//!
//! Stored files are read with these spellings, so add new ones to [`super::recognition`].
//!
//! # Example
//! `Coach,Deck,Row,Seat` gives `Lower-1-4` if that is unique, and otherwise `2-Lower-1-4`.

use super::cells::{AISLES, attribute, is_among};
use crate::attribute::Attribute;

// The headings of each column as keywords, the preferred one first.
pub(super) const SECTION: &str = "section sectionname block deck coach";
pub(super) const OTHER_SECTION: &str = "sec sect sector area level car carriage bereich wagen \
    secteur rang";
pub(super) const ROW: &str = "row rownumber rowno rowname rowlabel";
pub(super) const OTHER_ROW: &str = "rownum rownr rowletter reihe rangée rang fila rij";
pub(super) const TABLE: &str = "table tablenumber tisch";
pub(super) const SEAT: &str = "seat seatnumber seatno seatlabel";
const OTHER_SEAT: &str = "seatnum seatnr firstseat fromseat seatfrom startseat seatnumbers platz \
    platznummer platznr sitz sitzplatz siège place asiento posto stoel from von seats";
const LAST_SEAT: &str = "lastseat toseat seatto endseat to bis";
// Headings that name the first and the last seat only if both are present.
const RANGE_ENDS: &str = "start-end first-last begin-end seatstart-seatend startnumber-endnumber \
    anfang-ende début-fin de-à desde-hasta da-a van-tot";
pub(super) const ZONE: &str = "zone zonename category pricezone pricecategory pricelevel priceband pricetier \
    pricecode seatcategory seatclass class kategorie preiskategorie preisgruppe klasse catégorie \
    categoría categoria zona";
pub(super) const CAPACITY: &str =
    "capacity standingplaces places quantity qty kapazität anzahl capacité";
pub(super) const ATTRIBUTES: &str = "attributes features seattype type";
pub(super) const POSITION: &str = "position seatposition windowaisle lage platzlage platzart emplacement \
    posición";
pub(super) const BERTH_LEVEL: &str =
    "berthtype berthposition berthlevel berth bunk liege bett couchette";
pub(super) const COACH: &str = "coach coachnumber coachno coachletter car carnumber carno carriage \
    carriagenumber carriageno wagen wagennummer wagennr wagon voiture nvoiture numérodevoiture \
    coche carrozza rijtuig vagn";
// A hall uses these words for other things, so they are a deck only beside a coach.
const OTHER_DECK: &str = "level floor ebene etage stock étage niveau salle piso piano";
pub(super) const COMPARTMENT: &str = "compartment compartmentnumber compartmentno cabin cabinnumber cabinno \
    bay abteil abteilnummer abteilnr kabine compartiment cabine compartimento coupé";
// Only the extended headings have the following.
const BERTH: &str = "berthnumber berthno berth bed bunk liegeplatz liege bett couchette";
const TRAIN_SEAT: &str = "sitzplatznummer sitzplatznr nplace numérodeplace plaza plaats zitplaats \
    plats";
pub(super) const NUMBER: &str = "number nummer numéro número numero no nr";
pub(super) const TRAIN_ZONE: &str = "travelclass wagenklasse classe clase";
pub(super) const SEAT_LISTS: [&str; 3] = [SEAT, OTHER_SEAT, TRAIN_SEAT];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Vocabulary {
    /// A row and a seat, with at most one section column.
    Basic,
    /// Adds coaches with decks, compartments, and lists without rows.
    Extended,
    /// Adds lists that have neither rows nor coaches, such as `Seat,Class`.
    Rowless,
}

/// The indexes of the columns that are used.
#[derive(Clone)]
pub(super) struct Columns {
    pub(super) vocabulary: Vocabulary,
    pub(super) section: Option<usize>,
    /// The word before a section's number in its label.
    pub(super) section_noun: &'static str,
    /// Divides each section, and is part of the seat names.
    pub(super) deck: Option<usize>,
    pub(super) row: Option<usize>,
    /// Stands in for the row.
    pub(super) compartment: Option<usize>,
    pub(super) seat: usize,
    pub(super) last_seat: Option<usize>,
    pub(super) zone: Option<usize>,
    pub(super) capacity: Option<usize>,
    pub(super) rank: Option<usize>,
    /// The columns with attributes, each with the one that a `yes` stands for.
    pub(super) attributes: Vec<(usize, Option<Attribute>)>,
    /// These three are among `attributes`. Their headings can also mean something else.
    pub(super) aisle: Option<usize>,
    pub(super) position: Option<usize>,
    pub(super) berth: Option<usize>,
    /// The coach, deck and compartment. Seats that differ in one of them are not adjacent.
    pub(super) dividers: Vec<usize>,
    pub(super) has_coaches: bool,
    /// Whether the seat's heading is one of [`RANGE_ENDS`].
    pub(super) has_range_ends: bool,
}

impl Columns {
    /// `None` if the keywords are not the headings of a seat list.
    pub(super) fn find(keywords: &[String], vocabulary: Vocabulary) -> Option<Self> {
        let is_extended = vocabulary != Vocabulary::Basic;
        let headings = Headings(keywords);
        let find = |names| headings.find(&[names], None);
        let (seat, last_seat, has_range_ends) = headings.find_seats(is_extended)?;
        let berth = headings.find_berth_level(seat);
        let coach = find(COACH);
        let deck = find("deck").or(coach.and(headings.find(&[OTHER_DECK], berth)));
        let compartment = find(COMPARTMENT);
        let dividers = Vec::from_iter([coach, deck, compartment].into_iter().flatten());

        let is_train = is_extended && coach.is_some();
        // In a train, `Table` says whether a seat has one.
        let row = find(ROW).or(find(OTHER_ROW)).or(find(TABLE).filter(|_| !is_train));
        let may_lack_rows =
            vocabulary == Vocabulary::Rowless || is_extended && !dividers.is_empty();
        if row.is_none() && !may_lack_rows {
            return None;
        }
        let section = if is_train { coach } else { find(SECTION).or(find(OTHER_SECTION)) };
        let is_deck = is_extended && deck.is_some() && section == deck;
        let other_noun = if is_deck { "Deck" } else { "Section" };

        let aisle = find(AISLES);
        let position = headings.find(&[POSITION], berth);
        let listed = [find(ATTRIBUTES).filter(|it| Some(*it) != berth), position, berth];
        let mut attributes = Vec::from_iter(listed.into_iter().flatten().map(|it| (it, None)));
        attributes.extend(headings.find_flags());
        attributes.extend(aisle.map(|it| (it, Some(Attribute::Aisle))));
        Some(Self {
            vocabulary,
            section: section.filter(|_| section != row),
            section_noun: if is_train { "Coach" } else { other_noun },
            deck: deck.filter(|_| is_extended && !is_deck),
            row,
            compartment: compartment.filter(|_| is_extended),
            seat,
            last_seat,
            zone: find(ZONE).or(find(TRAIN_ZONE).filter(|_| is_extended)),
            capacity: find(CAPACITY),
            rank: find("rank"),
            attributes,
            aisle,
            position,
            berth,
            dividers,
            has_coaches: coach.is_some(),
            has_range_ends,
        })
    }

    pub(super) fn used(&self) -> Vec<usize> {
        let others = [Some(self.seat), self.last_seat, self.zone, self.capacity, self.rank];
        let attributes = self.attributes.iter().map(|(column, _)| *column);
        self.naming().into_iter().chain(others).flatten().chain(attributes).collect()
    }

    /// The columns that precede the seat in its name.
    pub(super) fn naming(&self) -> [Option<usize>; 4] {
        [self.section, self.deck, self.row, self.compartment]
    }
}

/// The keyword of each column.
struct Headings<'a>(&'a [String]);

impl Headings<'_> {
    fn find(&self, lists: &[&str], besides: Option<usize>) -> Option<usize> {
        let names = lists.iter().flat_map(|list| list.split(' '));
        let mut found = names.filter_map(|name| self.0.iter().position(|it| it == name));
        found.find(|it| Some(*it) != besides)
    }

    /// The first and the last seat, and whether they are one of [`RANGE_ENDS`].
    fn find_seats(&self, is_extended: bool) -> Option<(usize, Option<usize>, bool)> {
        let find = |names| self.find(&[names], None);
        let of_train = find(TRAIN_SEAT).or(find(BERTH)).filter(|_| is_extended);
        if let Some(seat) = find(SEAT).or(find(OTHER_SEAT)).or(of_train) {
            return Some((seat, find(LAST_SEAT).filter(|last| *last == seat + 1), false));
        }
        let mut pairs = RANGE_ENDS.split(' ').filter_map(|pair| pair.split_once('-'));
        if let Some((first, last)) = pairs.find_map(|(first, last)| find(first).zip(find(last))) {
            return Some((first, Some(last), true));
        }
        find(NUMBER).filter(|_| is_extended).map(|seat| (seat, None, false))
    }

    fn find_berth_level(&self, seat: usize) -> Option<usize> {
        let lists_berths = is_among(BERTH, &self.0[seat]);
        let other = self.find(&[POSITION, ATTRIBUTES, "level"], None).filter(|_| lists_berths);
        self.find(&[BERTH_LEVEL], Some(seat)).or(other)
    }

    /// The first column of each attribute whose heading has no other meaning.
    fn find_flags(&self) -> Vec<(usize, Option<Attribute>)> {
        let mut flags: Vec<(usize, Option<Attribute>)> = Vec::new();
        for (column, word) in self.0.iter().enumerate() {
            let found = attribute(word).filter(|_| !is_among(AISLES, word));
            if found.is_some() && flags.iter().all(|(_, known)| *known != found) {
                flags.push((column, found));
            }
        }
        flags
    }
}
