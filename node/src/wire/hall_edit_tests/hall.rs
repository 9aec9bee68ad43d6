//! A hall whose seats have an identity that no file shows, with random edits and its exports.

use std::fmt::Write as _;

use rand::RngExt as _;
use rand::rngs::StdRng;

const ZONES: [&str; 3] = ["Gold", "Silver", "Bronze"];

#[derive(Clone, Debug)]
pub(super) struct Hall {
    sections: Vec<Section>,
    format: Format,
    /// Whether row and seat numbers have leading zeros.
    is_padded: bool,
    /// Moves the whole drawing.
    margin: u32,
    /// The last number that was given to a seat, row or label.
    counter: u32,
}

#[derive(Clone, Copy, Debug)]
enum Format {
    SeatList,
    /// A pretix plan whose ids stay with their seats until it is exported again.
    Uuids {
        export: u32,
    },
    /// A pretix plan whose ids count the seats of the file.
    Counted,
    /// A pretix plan without ids.
    Unnamed,
}

#[derive(Clone, Debug)]
struct Section {
    label: String,
    rows: Vec<Row>,
}

#[derive(Clone, Debug)]
struct Row {
    /// Numbered rows have none.
    prefix: &'static str,
    number: u32,
    y: u32,
    zone: usize,
    seats: Vec<Seat>,
    /// Whether the file lists the second half at the end of the section.
    is_divided: bool,
}

#[derive(Clone, Copy, Debug)]
struct Seat {
    id: u32,
    number: u32,
    x: u32,
    aisle_follows: bool,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Edit {
    RenameSection,
    RenameRow,
    InsertSection,
    InsertRow,
    DivideSection,
    DivideRow,
    Reprice,
    Export,
    MarkAisle,
    RemoveSeat,
}

impl Hall {
    pub(super) fn random(rng: &mut StdRng) -> Self {
        let format = Format::SeatList;
        let is_padded = false;
        let mut hall = Self { sections: Vec::new(), format, is_padded, margin: 0, counter: 0 };
        for _ in 0..rng.random_range(1..4) {
            hall.edit(Edit::InsertSection, rng);
        }
        hall.edit(Edit::Export, rng);
        hall
    }

    fn next(&mut self) -> u32 {
        self.counter += 1;
        self.counter
    }

    /// A long label gives a section's seats names such as `S2-1-4`.
    fn new_label(&mut self, rng: &mut StdRng) -> String {
        let noun = if rng.random() { "Block" } else { "Grand balcony on the upper level" };
        format!("{noun} {}", self.next())
    }

    fn new_row(&mut self, prefix: &'static str, number: u32, seats: u32, zone: usize) -> Row {
        let seat = |number| Seat { id: self.next(), number, x: 30 * number, aisle_follows: false };
        let seats = (1..=seats).map(seat).collect();
        Row { prefix, number, y: 10 * self.next(), zone, seats, is_divided: false }
    }

    pub(super) fn edit(&mut self, edit: Edit, rng: &mut StdRng) {
        let label = self.new_label(rng);
        let number = self.next();
        let zone = rng.random_range(0..3);
        if edit == Edit::InsertSection {
            // Few sizes, so that sections often have the same rows and seats.
            let rows = rng.random_range(2..4);
            let seats = 2 * rng.random_range(3..5);
            let rows = (1..=rows).map(|number| self.new_row("", number, seats, zone)).collect();
            let at = rng.random_range(0..=self.sections.len());
            return self.sections.insert(at, Section { label, rows });
        }
        let new_row = self.new_row("N", number, 6, zone);
        let index = rng.random_range(0..self.sections.len());
        let section = &mut self.sections[index];
        let at = rng.random_range(0..section.rows.len());
        let row = &mut section.rows[at];
        let seat = rng.random_range(0..row.seats.len());
        match edit {
            Edit::RenameSection => section.label = label,
            Edit::RenameRow => {
                row.prefix = "R";
                row.number = number;
            }
            Edit::InsertRow => section.rows.insert(at, new_row),
            Edit::DivideSection => {
                let rows = section.divide(at, rng.random());
                self.sections.extend((!rows.is_empty()).then_some(Section { label, rows }));
            }
            Edit::DivideRow => row.is_divided = true,
            Edit::Reprice => row.zone = zone,
            Edit::Export => {
                let uuids = Format::Uuids { export: number };
                let formats = [Format::SeatList, uuids, Format::Counted, Format::Unnamed];
                self.format = formats[rng.random_range(0..formats.len())];
                self.is_padded = rng.random();
                self.margin = 7 * rng.random_range(0..2);
            }
            Edit::MarkAisle => {
                row.seats[seat].aisle_follows = true;
                row.seats[seat + 1..].iter_mut().for_each(|seat| seat.x += 60);
            }
            Edit::RemoveSeat if row.seats.len() > 1 => drop(row.seats.remove(seat)),
            Edit::RemoveSeat | Edit::InsertSection => {}
        }
    }

    fn number(&self, number: u32) -> String {
        if self.is_padded { format!("{number:02}") } else { number.to_string() }
    }

    fn row_label(&self, row: &Row) -> String {
        format!("{}{}", row.prefix, self.number(row.number))
    }

    /// Each seat's identity, and its section, row and number.
    pub(super) fn seats(&self) -> Vec<(u32, [String; 3])> {
        let mut all = Vec::new();
        for section in &self.sections {
            for (row, seats) in section.lines() {
                let labels = |it: &Seat| {
                    [section.label.clone(), self.row_label(row), self.number(it.number)]
                };
                all.extend(seats.iter().map(|seat| (seat.id, labels(seat))));
            }
        }
        all
    }

    pub(super) fn file(&self) -> String {
        match self.format {
            Format::SeatList => self.seat_list(),
            _ => self.pretix_plan(),
        }
    }

    fn seat_list(&self) -> String {
        let mut text = "Section,Row,Seat,Zone\n".to_owned();
        for section in &self.sections {
            for (row, seats) in section.lines() {
                let start = format!("{},{}", section.label, self.row_label(row));
                let zone = ZONES[row.zone];
                for seat in seats {
                    writeln!(text, "{start},{},{zone}", self.number(seat.number)).unwrap();
                    if seat.aisle_follows {
                        writeln!(text, "{start},aisle,{zone}").unwrap();
                    }
                }
            }
        }
        text
    }

    fn pretix_plan(&self) -> String {
        let mut count = 0;
        let mut seat = |row: &Row, seat: &Seat| {
            count += 1;
            let id = match self.format {
                Format::Uuids { export } => format!("{export:08x}-0000-4000-8000-{:012x}", seat.id),
                Format::Counted => count.to_string(),
                _ => String::new(),
            };
            format!(
                r#"{{"seat_guid": "{id}", "seat_number": "{}", "category": "{}",
                    "position": {{"x": {}, "y": {}}}}}"#,
                self.number(seat.number),
                ZONES[row.zone],
                seat.x + self.margin,
                row.y
            )
        };
        let zones = self.sections.iter().map(|section| {
            let rows = section.lines().map(|(row, seats)| {
                let seats = Vec::from_iter(seats.iter().map(|it| seat(row, it))).join(",");
                format!(r#"{{"row_number": "{}", "seats": [{seats}]}}"#, self.row_label(row))
            });
            let rows = Vec::from_iter(rows).join(",");
            format!(r#"{{"name": "{}", "rows": [{rows}]}}"#, section.label)
        });
        format!(r#"{{"categories": [], "zones": [{}]}}"#, Vec::from_iter(zones).join(","))
    }
}

impl Section {
    /// Gives up the right half of each row, or the rows after `row`.
    fn divide(&mut self, row: usize, is_lengthwise: bool) -> Vec<Row> {
        if !is_lengthwise {
            return self.rows.split_off(row + 1);
        }
        let halves = self.rows.iter_mut().filter(|row| row.seats.len() > 1).map(|row| {
            let seats = row.seats.split_off(row.seats.len() / 2);
            Row { seats, ..row.clone() }
        });
        halves.collect()
    }

    /// The rows as the file lists them.
    fn lines(&self) -> impl Iterator<Item = (&Row, &[Seat])> {
        let cut = |row: &Row| row.seats.len().div_ceil(if row.is_divided { 2 } else { 1 });
        let first = self.rows.iter().map(move |row| (row, &row.seats[..cut(row)]));
        let second = self.rows.iter().map(move |row| (row, &row.seats[cut(row)..]));
        first.chain(second).filter(|(_, seats)| !seats.is_empty())
    }
}
