//! The output of `seatgrid trip manifest --csv`, also after a spreadsheet has saved it.

use csv::StringRecord;
use proto::ids::TripId;
use proto::pb;

use super::{Entry, FORMER_PLACES, IRREGULAR_PLACES, id_bytes, parse_id, trip_of};
use crate::ride_text;

/// Without one of these columns, a booking would get other places or legs than it had.
const REQUIRED: [&str; 6] = ["seats", "zone", "quantity", "origin", "destination", "hold_id"];

/// Any other column is refused, because it could say something that the load would ignore.
const OPTIONAL: [&str; 7] =
    ["trip", "buyer_id", "reference", "channel", "class", "seat_labels", "note"];

pub(super) fn read(text: &str, default_trip: Option<&TripId>) -> Result<Vec<Entry>, String> {
    let mut lines = text.lines().enumerate();
    let heading = lines.find(|(_, line)| line.to_lowercase().contains("hold_id"));
    let (skipped, heading) =
        heading.ok_or("it is neither JSON lines nor a manifest with the column `hold_id`")?;
    let delimiter = b";\t".iter().copied().find(|&it| heading.as_bytes().contains(&it));
    let table = String::from_iter(text.split_inclusive('\n').skip(skipped));
    let mut reader = csv::ReaderBuilder::new()
        .delimiter(delimiter.unwrap_or(b','))
        .trim(csv::Trim::All)
        .flexible(true)
        .from_reader(table.as_bytes());
    let columns = reader.headers().map_err(|error| error.to_string())?;
    let columns = Vec::from_iter(columns.iter().map(str::to_lowercase));
    let is_known =
        |name: &str| name.is_empty() || REQUIRED.contains(&name) || OPTIONAL.contains(&name);
    if let Some(unknown) = columns.iter().find(|name| !is_known(name)) {
        let known = [&REQUIRED[..], &OPTIONAL].concat().join(", ");
        return Err(format!("line {}: the column {unknown:?} is not one of {known}", skipped + 1));
    }
    for name in REQUIRED {
        let count = columns.iter().filter(|column| *column == name).count();
        if count != 1 {
            return Err(format!("line {}: it needs exactly one column `{name}`", skipped + 1));
        }
    }
    let mut entries = Vec::new();
    for record in reader.records() {
        let record = record.map_err(|error| error.to_string())?;
        if record.iter().all(str::is_empty) {
            continue;
        }
        let number = skipped + record.position().map_or(0, |position| position.line() as usize);
        let entry = Row { columns: &columns, record }.entry(number, default_trip);
        entries.push(entry.map_err(|why| format!("line {number}: {why}"))?);
    }
    Ok(entries)
}

struct Row<'a> {
    columns: &'a [String],
    record: StringRecord,
}

impl Row<'_> {
    /// Without the apostrophe that keeps a cell text in a spreadsheet.
    fn cell(&self, name: &str) -> &str {
        let index = self.columns.iter().position(|column| column == name);
        let cell = index.and_then(|index| self.record.get(index)).unwrap_or_default();
        cell.strip_prefix('\'').unwrap_or(cell)
    }

    fn entry(&self, number: usize, default_trip: Option<&TripId>) -> Result<Entry, String> {
        let trip = trip_of(self.cell("trip"), default_trip)?;
        let id = parse_id(self.cell("hold_id"))?;
        let note = self.cell("note");
        let obstacle = if note.contains(ride_text::FORMER_PLACES) {
            Some(FORMER_PLACES)
        } else {
            ride_text::notes_irregular_places(note).then_some(IRREGULAR_PLACES)
        };
        let quantity = self.cell("quantity");
        let quantity: u32 =
            quantity.parse().map_err(|_| format!("the quantity {quantity:?} is not a number"))?;
        let mut booking = pb::BookingToLoad {
            hold_id: id_bytes(id),
            buyer_id: self.cell("buyer_id").to_owned(),
            reference: self.cell("reference").to_owned(),
            from_stop: self.cell("origin").to_owned(),
            to_stop: self.cell("destination").to_owned(),
            fare_class: self.cell("class").to_owned(),
            channel: self.cell("channel").to_owned(),
            ..Default::default()
        };
        if obstacle.is_some() {
            return Ok(Entry { number, trip, id, is_cancelled: false, obstacle, booking });
        }
        if self.cell("seats").is_empty() {
            booking.zone = self.cell("zone").to_owned();
            booking.quantity = quantity;
        } else {
            booking.seats = seat_names(self.cell("seats"), quantity)?;
        }
        Ok(Entry { number, trip, id, is_cancelled: false, obstacle, booking })
    }
}

/// Spaces separate the seats, but a name can have spaces too.
fn seat_names(cell: &str, quantity: u32) -> Result<Vec<String>, String> {
    let has_seat_change = cell.contains("; change to ");
    if quantity == 1 && !has_seat_change {
        return Ok(vec![cell.to_owned()]);
    }
    let names = Vec::from_iter(cell.split_whitespace().map(str::to_owned));
    if has_seat_change || names.len() != quantity as usize {
        return Err(format!(
            "{cell:?} is not a list of {quantity} seats; seat changes and names with spaces need \
             the manifest from `-o json`"
        ));
    }
    Ok(names)
}
