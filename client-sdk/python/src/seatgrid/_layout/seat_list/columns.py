"""Decides from its heading what each column of a seat list means.

The basic headings are a row and a seat, with at most one section column. The extended headings add
coaches with decks, compartments, and lists without rows. A list that is valid with the basic
headings is read with them, because earlier releases did so and bookings refer to its seat names.

Example: `Coach,Deck,Row,Seat` gives `Lower-1-4` if that is unique, and otherwise `2-Lower-1-4`.
"""

from dataclasses import dataclass

from seatgrid._enums import Attribute
from seatgrid._layout.seat_list.cells import AISLES, attribute, is_among, keyword

# The headings of each column as keywords, the preferred one first.
SECTION = "section sectionname block deck coach"
OTHER_SECTION = "sec sect sector area level car carriage bereich wagen secteur rang"
ROW = "row rownumber rowno rowname rowlabel"
_OTHER_ROW = "rownum rownr rowletter reihe rangée rang fila rij"
TABLE = "table tablenumber tisch"
SEAT = "seat seatnumber seatno seatlabel"
_OTHER_SEAT = (
    "seatnum seatnr firstseat fromseat seatfrom startseat seatnumbers platz platznummer platznr"
    " sitz sitzplatz siège place asiento posto stoel from von seats"
)
_LAST_SEAT = "lastseat toseat seatto endseat to bis"
# Headings that name the first and the last seat only if both are present.
_RANGE_ENDS = (
    "start-end first-last begin-end seatstart-seatend startnumber-endnumber "
    "anfang-ende début-fin de-à desde-hasta da-a van-tot"
)
_ZONE = (
    "zone zonename category pricezone pricecategory pricelevel priceband pricetier pricecode "
    "seatcategory seatclass class kategorie preiskategorie preisgruppe klasse catégorie "
    "categoría categoria zona"
)
_CAPACITY = "capacity standingplaces places quantity qty kapazität anzahl capacité"
_ATTRIBUTES = "attributes features seattype type"
_POSITION = "position seatposition windowaisle lage platzlage platzart emplacement posición"
_BERTH_LEVEL = "berthtype berthposition berthlevel berth bunk liege bett couchette"
_COACH = (
    "coach coachnumber coachno coachletter car carnumber carno carriage carriagenumber carriageno "
    "wagen wagennummer wagennr wagon voiture nvoiture numérodevoiture coche carrozza rijtuig vagn"
)
# A hall uses these words for other things, so they are a deck only beside a coach.
_OTHER_DECK = "level floor ebene etage stock étage niveau salle piso piano"
_COMPARTMENT = (
    "compartment compartmentnumber compartmentno cabin cabinnumber cabinno bay abteil abteilnummer "
    "abteilnr kabine compartiment cabine compartimento coupé"
)
# Only the extended headings have the following.
_BERTH = "berthnumber berthno berth bed bunk liegeplatz liege bett couchette"
_TRAIN_SEAT = "sitzplatznummer sitzplatznr nplace numérodeplace plaza plaats zitplaats plats"
NUMBER = "number nummer numéro número numero no nr"
_TRAIN_ZONE = "travelclass wagenklasse classe clase"


@dataclass(slots=True, kw_only=True)
class Columns:
    """The indexes of the columns that are used."""

    is_extended: bool
    section: int | None
    #: The word before a section's number in its label.
    section_noun: str
    #: Divides each section, and is part of the seat names.
    deck: int | None
    row: int | None
    #: Stands in for the row.
    compartment: int | None
    seat: int
    last_seat: int | None
    zone: int | None
    capacity: int | None
    rank: int | None
    #: The columns with attributes, each with the one that a `yes` stands for.
    attributes: dict[int, Attribute]
    #: These three are among `attributes`. Their headings can also mean something else.
    aisle: int | None
    position: int | None
    berth: int | None
    #: The coach, deck and compartment. Seats that differ in one of them are not adjacent.
    dividers: list[int]
    has_coaches: bool
    #: Whether the seat's heading is one of `_RANGE_ENDS`.
    has_range_ends: bool

    def used(self) -> set[int | None]:
        places = self.section, self.deck, self.row, self.compartment, self.seat, self.last_seat
        return {*places, self.zone, self.capacity, self.rank, *self.attributes}

    def naming(self) -> tuple[int | None, ...]:
        """The columns that precede the seat in its name."""
        return self.section, self.deck, self.row, self.compartment


class _Headings:
    def __init__(self, headings: list[str]) -> None:
        self.keywords = list(map(keyword, headings))

    def find(self, *lists: str, besides: int | None = None) -> int | None:
        names = " ".join(lists).split()
        found = (self.keywords.index(it) for it in names if it in self.keywords)
        return next((it for it in found if it != besides), None)

    def find_seats(self, is_extended: bool) -> tuple[int, int | None, bool] | None:
        """The first and the last seat, and whether they are one of `_RANGE_ENDS`."""
        seat = self.find(SEAT, _OTHER_SEAT)
        if seat is None and is_extended:
            seat = self.find(_TRAIN_SEAT, _BERTH)
        if seat is not None:
            return seat, seat + 1 if self.find(_LAST_SEAT) == seat + 1 else None, False
        for pair in _RANGE_ENDS.split():
            first, last = map(self.find, pair.split("-"))
            if first is not None and last is not None:
                return first, last, True
        seat = self.find(NUMBER) if is_extended else None
        return None if seat is None else (seat, None, False)

    def find_berth_level(self, seat: int) -> int | None:
        lists_berths = is_among(_BERTH, self.keywords[seat])
        others = (_POSITION, _ATTRIBUTES, "level") if lists_berths else ()
        return self.find(_BERTH_LEVEL, *others, besides=seat)

    def find_flags(self) -> dict[int, Attribute]:
        """The first column of each attribute whose heading has no other meaning."""
        flags: dict[int, Attribute] = {}
        for index, word in enumerate(self.keywords):
            found = attribute(word)
            if found and found not in flags.values() and not is_among(AISLES, word):
                flags[index] = found
        return flags


def find_columns(cells: list[str], *, is_extended: bool) -> Columns | None:
    """Returns `None` if the cells are not the headings of a seat list."""
    headings = _Headings(cells)
    find = headings.find
    if (seats := headings.find_seats(is_extended)) is None:
        return None
    seat, last_seat, has_range_ends = seats
    berth = headings.find_berth_level(seat)
    coach = find(_COACH)
    deck = find("deck") if coach is None else find("deck", _OTHER_DECK, besides=berth)
    compartment = find(_COMPARTMENT)
    dividers = [it for it in (coach, deck, compartment) if it is not None]

    is_train = is_extended and coach is not None
    # In a train, `Table` says whether a seat has one.
    row = find(ROW, _OTHER_ROW) if is_train else find(ROW, _OTHER_ROW, TABLE)
    if row is None and not (is_extended and dividers):
        return None
    section = coach if is_train else find(SECTION, OTHER_SECTION)
    is_deck = is_extended and deck is not None and section == deck
    section_noun = "Coach" if is_train else "Deck" if is_deck else "Section"

    aisle = find(AISLES)
    position = find(_POSITION, besides=berth)
    listed = find(_ATTRIBUTES), position, berth
    attributes = {it: Attribute.NONE for it in listed if it is not None} | headings.find_flags()
    if aisle is not None:
        attributes[aisle] = Attribute.AISLE
    return Columns(
        is_extended=is_extended,
        section=None if section == row else section,
        section_noun=section_noun,
        deck=deck if is_extended and not is_deck else None,
        row=row,
        compartment=compartment if is_extended else None,
        seat=seat,
        last_seat=last_seat,
        zone=find(_ZONE, _TRAIN_ZONE) if is_extended else find(_ZONE),
        capacity=find(_CAPACITY),
        rank=find("rank"),
        attributes=attributes,
        aisle=aisle,
        position=position,
        berth=berth,
        dividers=dividers,
        has_coaches=coach is not None,
        has_range_ends=has_range_ends,
    )
