//! Tables shared by the Markdown and HTML reports.

use std::collections::BTreeSet;

use super::format::{
    count, fine_percent, mib, min_max, ms, percent, three_digits, times, with_range,
};
use super::sections::{Section, Series, is_ours, ratio, throughput};
use crate::comparison::Trial;
use crate::results::{Row, Run, Spread};

/// A column of a table.
#[derive(Clone, Debug)]
pub(super) struct Column {
    pub(super) name: &'static str,
    pub(super) is_number: bool,
}

/// A line of a table.
#[derive(Clone, Debug)]
pub(super) struct Line {
    /// Whether the line describes Seatgrid.
    pub(super) is_ours: bool,
    pub(super) cells: Vec<String>,
}

/// A table of unescaped text.
#[derive(Clone, Debug)]
pub(super) struct Table {
    pub(super) caption: String,
    pub(super) columns: Vec<Column>,
    pub(super) lines: Vec<Line>,
}

/// Text columns. All others are numeric.
const TEXT_COLUMNS: [&str; 7] =
    ["workload", "system", "caller", "date", "commit", "machine", "command"];

/// A column name and the function that formats its cell.
pub(super) type Cell<'a> = (&'static str, Box<dyn Fn(&Row) -> String + 'a>);

pub(super) fn cell<'a>(name: &'static str, of: impl Fn(&Row) -> String + 'a) -> Cell<'a> {
    (name, Box::new(of))
}

/// Columns that identify the system and load.
pub(super) fn identity() -> Vec<Cell<'static>> {
    vec![
        cell("system", |row| row.system.clone()),
        cell("caller", |row| row.caller.clone()),
        cell("lanes × depth", |row| format!("{} × {}", row.load.lanes, row.load.depth)),
    ]
}

/// Throughput columns.
pub(super) fn rates() -> Vec<Cell<'static>> {
    vec![
        cell("replies/s", |row| count(throughput(row).median)),
        cell("min–max", |row| min_max(&throughput(row), count)),
        cell("granted", granted_share),
    ]
}

/// The share of holds that were granted.
fn granted_share(row: &Row) -> String {
    let sum = |of: fn(&Trial) -> u64| row.turns.iter().map(of).sum::<u64>() as f64;
    let held = sum(|trial| trial.held);
    let taken = sum(|trial| trial.taken);
    if held + taken > 0.0 { percent(held / (held + taken)) } else { "–".to_owned() }
}

/// Latency, resource and failure columns.
pub(super) fn costs() -> Vec<Cell<'static>> {
    vec![
        cell("p50 ms", |row| ms(row.figure(|trial| trial.p50_us).median)),
        cell("p99 ms", |row| ms(row.figure(|trial| trial.p99_us).median)),
        cell("p99.9 ms", |row| ms(row.figure(|trial| trial.p999_us).median)),
        cell("server µs", |row| three_digits(row.figure(|trial| trial.server_us).median)),
        cell("client µs", |row| three_digits(row.figure(|trial| trial.client_us).median)),
        cell("total µs", |row| with_range(&row.figure(processor_us), three_digits)),
        cell("MiB", |row| mib(memory(row).median)),
        cell("CPU steal", stolen),
        cell("failed", |row| count(row.turns.iter().map(|trial| trial.failed as f64).sum())),
    ]
}

/// Server plus client CPU time per reply.
pub(super) fn processor_us(trial: &Trial) -> f64 {
    trial.server_us + trial.client_us
}

/// Median CPU steal, or a dash if any trial lacks it.
fn stolen(row: &Row) -> String {
    let shares: Option<Vec<f64>> = row.turns.iter().map(|trial| trial.stolen).collect();
    shares.map_or("–".to_owned(), |shares| fine_percent(Spread::of(shares).median))
}

/// Memory of all servers, in bytes.
pub(super) fn memory(row: &Row) -> Spread {
    row.figure(|trial| trial.server_bytes as f64)
}

/// Seatgrid's speedup over `row`, unless that is a Seatgrid row.
fn speedup(ours: Option<&Row>, row: &Row) -> Option<Spread> {
    ours.filter(|_| !is_ours(&row.system)).and_then(|ours| ratio(ours, row))
}

pub(super) fn or_dash(ratio: Option<Spread>, write: impl Fn(Spread) -> String) -> String {
    ratio.map_or("–".to_owned(), write)
}

pub(super) fn table(caption: String, cells: &[Cell<'_>], rows: &[&Row]) -> Table {
    let column = |name: &'static str| Column { name, is_number: !TEXT_COLUMNS.contains(&name) };
    Table {
        caption,
        columns: cells.iter().map(|(name, _)| column(name)).collect(),
        lines: rows
            .iter()
            .map(|row| Line {
                is_ours: is_ours(&row.system),
                cells: cells.iter().map(|(_, of)| of(row)).collect(),
            })
            .collect(),
    }
}

/// A table with a label column followed by numeric columns.
pub(super) fn labelled_table(
    caption: String,
    columns: &[&'static str],
    lines: Vec<Vec<String>>,
) -> Table {
    let column = |(place, name): (usize, &&'static str)| Column { name, is_number: place > 0 };
    let line = |cells| Line { is_ours: false, cells };
    Table {
        caption,
        columns: columns.iter().enumerate().map(column).collect(),
        lines: lines.into_iter().map(line).collect(),
    }
}

/// Compares each series' peak with Seatgrid's highest. `None` if there are no peaks.
pub(super) fn peaks(section: &Section<'_>) -> Option<Table> {
    let peaks = section.peaks();
    let ours = section.ours();
    let mut cells = identity();
    cells.extend(rates());
    if ours.is_some() && peaks.iter().any(|row| !is_ours(&row.system)) {
        cells.push(cell("speedup", move |row| {
            or_dash(speedup(ours, row), |ratio| times(ratio.median))
        }));
        cells.push(cell("ratio min–max", move |row| {
            or_dash(speedup(ours, row), |ratio| min_max(&ratio, times))
        }));
        let ways: BTreeSet<&str> = section
            .series()
            .iter()
            .filter(|series| series.is_ours())
            .map(|series| series.caller)
            .collect();
        if ways.len() > 1 {
            cells.push(cell("speedup, same caller", |row| {
                let alike = peaks.iter().copied().filter(|peak| peak.caller == row.caller);
                let ours = Section::ours_among(&alike.collect::<Vec<_>>());
                or_dash(speedup(ours, row), |ratio| times(ratio.median))
            }));
        }
    }
    cells.extend(costs());
    let caption = "Peak throughput: each system at its best load".to_owned();
    (!peaks.is_empty()).then(|| table(caption, &cells, &peaks))
}

/// A table for each number of requests in flight.
pub(super) fn equal_concurrency(section: &Section<'_>) -> Vec<Table> {
    let groups = section.by_outstanding();
    let tables = groups.iter().map(|(outstanding, rows)| {
        let ours = Section::ours_among(rows);
        let mut cells = identity();
        cells.extend(rates());
        if ours.is_some() && rows.iter().any(|row| !is_ours(&row.system)) {
            cells.push(cell("speedup", move |row| {
                or_dash(speedup(ours, row), |ratio| times(ratio.median))
            }));
        }
        cells.extend(costs());
        let requests = if *outstanding == 1 { "request" } else { "requests" };
        let caption = format!("{} {requests} in flight", count(*outstanding as f64));
        table(caption, &cells, rows)
    });
    tables.collect()
}

/// The open-loop rows, by ascending rate.
pub(super) fn open_loop(section: &Section<'_>) -> Option<Table> {
    let mut rows = section.open.clone();
    let rate = |row: &Row| row.rate.unwrap_or_default();
    rows.sort_by(|a, b| rate(a).total_cmp(&rate(b)).then(Series::of(a).cmp(&Series::of(b))));
    let mut cells = vec![cell("offered/s", |row| count(rate(row)))];
    cells.extend(identity());
    cells.extend(rates());
    cells.extend(costs());
    let caption = "Open loop: latency by arrival rate".to_owned();
    (!rows.is_empty()).then(|| table(caption, &cells, &rows))
}

/// The date, commit, machine and command of each run.
pub(super) fn runs(runs: &[Run]) -> Option<Table> {
    let columns = ["run", "date", "commit", "machine", "command"];
    let or_dash = |text: &String| if text.is_empty() { "–".to_owned() } else { text.clone() };
    let line = |(number, run): (usize, &Run)| {
        let shown = [&run.date, &run.commit, &run.machine, &run.command].map(or_dash);
        let cells = std::iter::once(number.to_string()).chain(shown).collect();
        Line { is_ours: false, cells }
    };
    (!runs.is_empty()).then(|| Table {
        caption: "Runs".to_owned(),
        columns: columns.map(|name| Column { name, is_number: false }).to_vec(),
        lines: (1..).zip(runs).map(line).collect(),
    })
}

#[cfg(test)]
mod tests {
    use super::super::fixtures::row;
    use super::super::sections::sections;
    use super::*;
    use crate::results::Results;

    fn column(table: &Table, name: &str) -> Vec<String> {
        let place = table.columns.iter().position(|column| column.name == name);
        let place = place.expect("the table has this column");
        table.lines.iter().map(|line| line.cells[place].clone()).collect()
    }

    #[test]
    fn peaks_are_compared_with_our_highest() {
        let mut results = Results::default();
        results.record(row("Seatgrid", 64, &[90.0, 100.0, 110.0]));
        results.record(row("Seatgrid", 1, &[10.0]));
        results.record(row("Redis", 1, &[40.0, 50.0, 45.0]));
        let unary = |row: Row| Row { caller: "unary".to_owned(), ..row };
        results.record(unary(row("Seatgrid", 1, &[30.0])));
        results.record(unary(row("Postgres", 1, &[20.0])));
        let sections = sections(&results);
        let table = peaks(&sections[0]).expect("there are peaks");
        let systems = ["Seatgrid", "Redis", "Seatgrid", "Postgres"];
        assert_eq!(column(&table, "system"), systems);
        assert_eq!(column(&table, "speedup"), ["–", "2.25×", "–", "4.50×"]);
        let spreads = ["–", "2.00×–2.44×", "–", "4.50×–4.50×"];
        assert_eq!(column(&table, "ratio min–max"), spreads);
        let alike = ["–", "2.25×", "–", "1.50×"];
        assert_eq!(column(&table, "speedup, same caller"), alike);
    }

    #[test]
    fn equal_concurrency_puts_rows_with_as_many_requests_together() {
        let mut results = Results::default();
        results.record(row("Seatgrid", 64, &[100.0]));
        results.record(row("Redis", 64, &[50.0]));
        results.record(row("Redis", 1, &[7.0]));
        let sections = sections(&results);
        let tables = equal_concurrency(&sections[0]);
        let captions: Vec<&str> = tables.iter().map(|table| table.caption.as_str()).collect();
        assert_eq!(captions, ["1 request in flight", "64 requests in flight"]);
        assert_eq!(column(&tables[1], "speedup"), ["–", "2.00×"]);
    }

    #[test]
    fn steal_is_reported_only_if_every_trial_has_it() {
        let mut results = Results::default();
        for (system, shares) in [("a", [Some(0.01), Some(0.04)]), ("b", [Some(0.01), None])] {
            let mut row = row(system, 1, &[1.0, 1.0]);
            row.turns.iter_mut().zip(shares).for_each(|(trial, share)| trial.stolen = share);
            results.record(row);
        }
        let sections = sections(&results);
        let table = peaks(&sections[0]).expect("there are peaks");
        assert_eq!(column(&table, "CPU steal"), ["4.0 %", "–"]);
    }

    #[test]
    fn arrivals_at_a_rate_have_a_table_of_their_own() {
        let mut results = Results::default();
        results.record(Row { rate: Some(2_000.0), ..row("Redis", 1, &[1_990.0]) });
        results.record(Row { rate: Some(1_000.0), ..row("Redis", 1, &[1_000.0]) });
        let sections = sections(&results);
        let table = open_loop(&sections[0]).expect("there are rates");
        assert_eq!(column(&table, "offered/s"), ["1,000", "2,000"]);
        assert_eq!(column(&table, "replies/s"), ["1,000", "1,990"]);
        assert!(peaks(&sections[0]).is_none() && equal_concurrency(&sections[0]).is_empty());
    }
}
