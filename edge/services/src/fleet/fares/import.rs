//! Reads a fare table from CSV: a list of pairs of stops, or a grid with the stops on both axes.

use std::collections::{BTreeMap, HashMap};

use base::error::{Error, Result};
use iso_currency::Currency;
use sales::catalog::fare_tables::PairFare;
use sales::catalog::spelling;

use super::sheet::{self, Row};
use super::{MAX_FARES, amount, unused};

/// The header must be among this many rows.
const MAX_HEADER_ROW: usize = 20;
/// Bounds the work for repeated rows and repeated stop names.
const MAX_ENTRIES: usize = 20 * MAX_FARES;

// Headings, as `key` spells them.
const FROM: &[&str] = &["from", "fromstop", "origin", "von", "start"];
const TO: &[&str] = &["to", "tostop", "destination", "nach", "bis", "ziel"];
const FARE: &[&str] = &["fare", "price", "amount", "preis", "fahrpreis", "betrag"];
const ZONE: &[&str] = &["zone", "class", "klasse", "category", "kategorie"];
const NOTE: &[&str] =
    &["note", "notes", "comment", "comments", "remark", "remarks", "bemerkung", "hinweis"];
const CURRENCY: &[&str] = &["currency", "wahrung"];

/// The fares of a file, and its probable mistakes.
pub struct ReadFares {
    pub fares: Vec<PairFare>,
    pub warnings: Vec<String>,
    /// Set if the route's direction has only zeros and they hide prices. This needs confirmation.
    pub free_rides: Option<String>,
}

/// `stops` has the id and name of each stop. An error names the line and the cause.
pub fn read_fares(
    file: &[u8],
    stops: &[(String, String)],
    zones: &[String],
    currency: &str,
) -> Result<ReadFares> {
    let currency = Currency::from_code(&currency.to_ascii_uppercase());
    let mut reader = Reader {
        currency: currency.ok_or_else(|| Error::invalid("currency", "must be an ISO 4217 code"))?,
        stops: Names::new(stops.iter().map(|(_, name)| name), "is not a stop of this route"),
        zones: Names::new(zones.iter(), "is not a zone of any vehicle"),
        fares: BTreeMap::new(),
        entries: 0,
        above_header: Vec::new(),
    };
    reader.read(&sheet::decode(file)?)?;
    if reader.fares.is_empty() {
        return Err(Error::invalid("file", "has no fares"));
    }
    let free_one_way = reader.free_one_way();
    // A fare for the opposite direction counts only where the route's own direction has none.
    let (forward, backward): (Vec<_>, Vec<_>) =
        reader.fares.into_iter().partition(|((from, to, _), _)| from < to);
    let has_only_zeros = forward.iter().all(|(_, (amount, _))| *amount == 0);
    let mut fares = BTreeMap::new();
    for ((from, to, zone), (amount, _)) in forward.into_iter().chain(backward) {
        let (from, to) = (from.min(to), from.max(to));
        fares.entry((from, to, zone)).or_insert_with(|| PairFare {
            from: stops[from].0.clone(),
            to: stops[to].0.clone(),
            zone: zone.map(|zone| zones[zone].clone()),
            amount,
        });
    }
    let mut warnings = unused::warnings(&reader.above_header);
    let all_free = fares.values().all(|fare| fare.amount == 0);
    warnings.extend(all_free.then(|| "every ride in this table is free".to_owned()));
    warnings.extend(free_one_way.clone());
    let free_rides = free_one_way.filter(|_| has_only_zeros);
    Ok(ReadFares { fares: fares.into_values().collect(), warnings, free_rides })
}

/// The indexes of two stops and of a zone.
type Ride = (usize, usize, Option<usize>);

struct Reader<'a> {
    currency: Currency,
    stops: Names<'a>,
    zones: Names<'a>,
    /// The amount, and the line that gave it.
    fares: BTreeMap<Ride, (u32, u64)>,
    entries: usize,
    above_header: Vec<Row>,
}

/// The columns of a table.
struct Header {
    row: Row,
    from: usize,
    /// `None` in a grid, where the heading of each fare is its destination.
    to: Option<usize>,
    zone: Option<usize>,
    currency: Option<usize>,
    /// Each with the zone that its heading names.
    fares: Vec<(usize, Option<usize>)>,
    /// The other columns, ascending.
    ignored: Vec<usize>,
}

impl Reader<'_> {
    fn read(&mut self, text: &str) -> Result<()> {
        // A list comes first, because a title that names two stops looks like a grid's header.
        for find_header in [Self::list_header, Self::grid_header] {
            for separator in sheet::SEPARATORS {
                let mut rows = sheet::rows(text, separator);
                let mut above_header = Vec::new();
                for _ in 0..MAX_HEADER_ROW {
                    let Some(row) = rows.next() else { break };
                    if let Some(header) = find_header(self, row.clone())? {
                        self.check_titles(&header, &above_header)?;
                        self.above_header = above_header;
                        return rows.try_for_each(|row| self.add_row(&header, &row));
                    }
                    above_header.push(row);
                }
            }
        }
        let reason = "needs a header row with From, To and Fare, or with the route's stops";
        Err(Error::invalid("file", reason))
    }

    fn list_header(&self, row: Row) -> Result<Option<Header>> {
        let names = Vec::from_iter(row.cells.iter().map(|cell| self.without_unit(cell)));
        let column = |headings: &[&str]| {
            let mut found = (0..names.len()).filter(|&at| headings.contains(&&*key(&names[at])));
            let first = found.next();
            found.next().map_or(Ok(first), |at| Err(row.invalid_cell(at, "repeats a column")))
        };
        let (Some(from), Some(to)) = (column(FROM)?, column(TO)?) else { return Ok(None) };
        let zone = column(ZONE)?;
        let currency = column(CURRENCY)?;
        let mut fares = Vec::from_iter(column(FARE)?.map(|at| (at, None)));
        let has_default = !fares.is_empty();
        let known = [Some(from), Some(to), zone, currency];
        let mut ignored = Vec::new();
        for (at, name) in names.iter().enumerate() {
            if name.contains(['$', '€', '£', '¥']) {
                return Err(row.invalid_cell(at, &format!("is not in {}", self.currency.code())));
            }
            if let [zone] = self.zones.find(name)[..] {
                fares.push((at, Some(zone)));
            } else if !has_default && !name.is_empty() && !known.contains(&Some(at)) {
                let reason = format!("is neither Fare ({}) nor a zone", self.currency.code());
                return Err(row.invalid_cell(at, &reason));
            } else if !known.contains(&Some(at)) && fares.first().is_none_or(|it| it.0 != at) {
                ignored.push(at);
            }
        }
        if fares.is_empty() {
            return Err(row.invalid("the column Fare is missing"));
        }
        Ok(Some(Header { row, from, to: Some(to), zone, currency, fares, ignored }))
    }

    /// Turns "Fare (EUR)" and "Fare in €" into "Fare".
    fn without_unit(&self, heading: &str) -> String {
        let is_unit = |word| amount::without_currency(word, self.currency).is_empty();
        match heading.trim_end_matches([')', ']']).rsplit_once([' ', '(', '[', '_']) {
            Some((name, unit)) if is_unit(unit) => name.trim().trim_end_matches(" in").to_owned(),
            _ => heading.to_owned(),
        }
    }

    fn grid_header(&self, row: Row) -> Result<Option<Header>> {
        let is_stop = |&at: &usize| !self.stops.find(row.cell(at)).is_empty();
        let [first, _, ..] = Vec::from_iter((1..row.cells.len()).filter(is_stop))[..] else {
            return Ok(None);
        };
        let corner = row.cells.iter().take(first).position(|cell| !cell.is_empty());
        let from = corner.unwrap_or(first - 1);
        let named = (from + 1..row.cells.len()).filter(|&at| !row.cell(at).is_empty());
        let fares = named.map(|at| self.stops.in_cell(&row, at).map(|_| (at, None)));
        let fares = fares.collect::<Result<_>>()?;
        Ok(Some(Header {
            row,
            from,
            to: None,
            zone: None,
            currency: None,
            fares,
            ignored: (0..from).collect(),
        }))
    }

    fn add_row(&mut self, header: &Header, row: &Row) -> Result<()> {
        if row.cells == header.row.cells {
            return Ok(());
        }
        header.check_width(row)?;
        if let Some(at) = header.currency
            && !amount::without_currency(row.cell(at), self.currency).is_empty()
        {
            let reason = format!("is not the table's currency, {}", self.currency.code());
            return Err(row.invalid_cell(at, &reason));
        }
        self.check_ignored_cells(header, row)?;
        let origins = self.stops.in_cell(row, header.from)?;
        let zone = header.zone.filter(|&at| !row.cell(at).is_empty());
        let zone = zone.map(|at| self.zones.in_cell(row, at)).transpose()?.map(|found| found[0]);
        for &(at, own_zone) in &header.fares {
            self.count(row)?;
            if matches!(row.cell(at), "" | "-" | "–" | "—" | "x" | "X") {
                continue;
            }
            let amount = amount::parse(row.cell(at), self.currency);
            let amount = amount.map_err(|reason| row.invalid_cell(at, &reason))?;
            let (source, column) = header.to.map_or((&header.row, at), |to| (row, to));
            let destinations = self.stops.in_cell(source, column)?;
            if origins == destinations && origins.len() == 1 && amount > 0 {
                return Err(row.invalid_cell(header.from, "has a fare to itself"));
            }
            for &from in &origins {
                for &to in destinations.iter().filter(|&&to| to != from) {
                    self.add(row, (from, to, own_zone.or(zone)), amount)?;
                }
            }
        }
        Ok(())
    }

    fn check_ignored_cells(&self, header: &Header, row: &Row) -> Result<()> {
        for &at in header.ignored.iter().take_while(|&&at| at < row.cells.len()) {
            if !row.cell(at).is_empty() {
                let is_note = NOTE.contains(&&*key(header.row.cell(at)));
                let is_zone = !self.zones.find(row.cell(at)).is_empty();
                unused::check_cell(&header.row, row, at, is_note, is_zone)?;
            }
        }
        Ok(())
    }

    /// Refuses a fare above the header, and a title that limits fares for all zones to one.
    fn check_titles(&self, header: &Header, above_header: &[Row]) -> Result<()> {
        for row in above_header {
            let has_stop = row.cells.iter().any(|cell| !self.stops.find(cell).is_empty());
            if has_stop && row.cells.iter().any(|cell| looks_like_amount(cell, self.currency)) {
                return Err(row.invalid("it looks like a fare; move it below the header"));
            }
        }
        let names_zones = header.zone.is_some() || header.fares.iter().any(|it| it.1.is_some());
        // In an organisation with one zone, that zone is all zones.
        if names_zones || self.zones.all.len() < 2 {
            return Ok(());
        }
        let titles =
            above_header.iter().flat_map(|row| (0..row.cells.len()).map(move |at| (row, at)));
        let corner = header.to.is_none().then_some((&header.row, header.from));
        for (row, at) in titles.chain(corner) {
            let title = words(row.cell(at));
            if let Some(zone) = self.zones.all.iter().find(|zone| title.contains(&words(zone))) {
                let reason = format!(
                    "names the zone {zone}, but the fares would be for all zones; remove the name, \
                     or list the fares with the columns From, To, Zone and Fare"
                );
                return Err(row.invalid_cell(at, &reason));
            }
        }
        Ok(())
    }

    /// Names the first ride that is free although its opposite direction has a price.
    fn free_one_way(&self) -> Option<String> {
        let mut free = self.fares.iter().filter(|(ride, fare)| ride.0 < ride.1 && fare.0 == 0);
        free.find_map(|(&(from, to, zone), (_, line))| {
            let (_, other) = self.fares.get(&(to, from, zone)).filter(|fare| fare.0 > 0)?;
            let from = self.stops.all[from];
            let to = self.stops.all[to];
            Some(format!(
                "line {line}: {from} to {to} is free, but line {other} has a price for the \
                 opposite direction; leave unused cells empty"
            ))
        })
    }

    fn add(&mut self, row: &Row, ride: Ride, amount: u32) -> Result<()> {
        let (earlier, line) = *self.fares.entry(ride).or_insert((amount, row.line));
        if earlier != amount {
            let from = self.stops.all[ride.0];
            let to = self.stops.all[ride.1];
            return Err(row.invalid(&format!("{from} to {to} has another fare in line {line}")));
        }
        self.count(row)
    }

    fn count(&mut self, row: &Row) -> Result<()> {
        self.entries += 1;
        if self.entries > MAX_ENTRIES {
            return Err(row.invalid(&format!("a table has at most {MAX_FARES} fares")));
        }
        Ok(())
    }
}

impl Header {
    /// A decimal comma without quotes splits an amount in a file that commas separate.
    fn check_width(&self, row: &Row) -> Result<()> {
        let is_number = |at: usize| !row.cell(at).is_empty() && amount::is_digits(row.cell(at));
        let is_split = |&(at, _): &(usize, _)| is_number(at) && is_number(at + 1);
        let has_no_heading = |at: usize| !row.cell(at).is_empty() && self.row.cell(at).is_empty();
        if (self.from + 1..row.cells.len()).any(has_no_heading)
            || row.cells.len() > self.row.cells.len() && self.fares.iter().any(is_split)
        {
            let reason = "it has more cells than the header; put quotes around text with a comma";
            return Err(row.invalid(reason));
        }
        Ok(())
    }
}

/// Finds stops or zones by their names as they are typed.
struct Names<'a> {
    all: Vec<&'a String>,
    by_key: HashMap<String, Vec<usize>>,
    /// What an error says about any other name.
    unknown: &'static str,
}

impl<'a> Names<'a> {
    fn new(names: impl Iterator<Item = &'a String>, unknown: &'static str) -> Self {
        let all = Vec::from_iter(names);
        let mut by_key = HashMap::<_, Vec<_>>::new();
        for (index, name) in all.iter().enumerate() {
            by_key.entry(key(name)).or_default().push(index);
        }
        Self { all, by_key, unknown }
    }

    /// Several indexes if a route calls at a stop twice. Names that differ only in case, accents or
    /// punctuation must be spelled exactly.
    fn find(&self, text: &str) -> Vec<usize> {
        let mut found = self.by_key.get(&key(text)).cloned().unwrap_or_default();
        if text.is_empty() || found.iter().any(|&at| self.all[at] != self.all[found[0]]) {
            found.retain(|&at| self.all[at] == text);
        }
        found
    }

    fn in_cell(&self, row: &Row, column: usize) -> Result<Vec<usize>> {
        let found = self.find(row.cell(column));
        if found.is_empty() { Err(row.invalid_cell(column, self.unknown)) } else { Ok(found) }
    }
}

/// Also true of an ambiguous amount such as `1.200`.
fn looks_like_amount(cell: &str, currency: Currency) -> bool {
    amount::parse(cell, currency).is_ok()
        || cell.replace(',', ".").parse().is_ok_and(f64::is_finite)
}

fn key(name: &str) -> String {
    spelling::fold(name).replace(|c: char| !c.is_alphanumeric(), "")
}

/// With a space before and after each word, so that a search finds only whole words.
fn words(text: &str) -> String {
    let folded = spelling::fold(text);
    let words = folded.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty());
    format!(" {} ", Vec::from_iter(words).join(" "))
}
