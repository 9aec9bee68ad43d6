//! Tables of scaling with inventory size and of drift during long runs.

use super::format::{count, ms, signed, three_digits, times, with_range};
use super::sections::ratio_of;
use super::tables::{
    Cell, Table, cell, costs, identity, labelled_table, or_dash, processor_us, rates, table,
};
use crate::comparison::{Slice, Trial};
use crate::results::{Results, Row, Size, Spread, Trend, trend};
use crate::systems::seatgrid::Upkeep;

/// Maximum number of samples listed for a long run.
const POINTS: usize = 12;

const MIB: f64 = 1024.0 * 1024.0;

/// Tabulates the rows with a custom inventory size, if any, ordered by run and size.
pub(super) fn growth(results: &Results) -> Option<Table> {
    let sized = results.rows.iter().filter(|row| row.size.is_some() && !row.is_long());
    let mut rows: Vec<&Row> = sized.filter(|row| !row.turns.is_empty()).collect();
    rows.sort_by_key(|row| (row.run, row.size));
    let size = |row: &Row| row.size.unwrap_or_default();
    let mut cells: Vec<Cell<'_>> = vec![
        cell("trips", move |row| count(size(row).trips.into())),
        cell("seats per trip", move |row| count(size(row).seats.into())),
    ];
    cells.extend(identity());
    cells.push(cell("workload", |row| row.workload.clone()));
    cells.push(cell("run", |row| (row.run + 1).to_string()));
    cells.push(cell("CPU ÷ first row of run", |row| {
        let first =
            rows.iter().find(|first| first.run == row.run).filter(|first| !first.is_of(row));
        let ratio = first.and_then(|first| ratio_of(processor_us, row, first));
        or_dash(ratio, |ratio| with_range(&ratio, times))
    }));
    cells.extend(rates());
    cells.extend(costs());
    let shown = |bytes: Option<f64>| bytes.map_or("–".to_owned(), three_digits);
    cells.push(cell("bytes per trip", move |row| shown(bytes_per_trip(row, size(row)))));
    if rows.iter().any(|row| bytes_per_idle_trip(row, size(row)).is_some()) {
        cells.push(cell("bytes per idle trip", move |row| {
            shown(bytes_per_idle_trip(row, size(row)))
        }));
    }
    cells.push(cell("bytes per hold", move |row| shown(bytes_per_hold(row))));
    let caption = "Growth: scaling with trips, seats and shards".to_owned();
    (!rows.is_empty()).then(|| table(caption, &cells, &rows))
}

/// Server bytes per opened trip. `None` if memory was reserved at startup.
fn bytes_per_trip(row: &Row, size: Size) -> Option<f64> {
    let opened = |trial: &Trial| trial.opened_bytes.saturating_sub(trial.empty_bytes) as f64;
    (!row.reserved).then(|| row.figure(opened).median / f64::from(size.trips.max(1)))
}

/// Server bytes per trip after the idle period, if there was one.
fn bytes_per_idle_trip(row: &Row, size: Size) -> Option<f64> {
    let was_left = row.turns.iter().any(|trial| trial.asked_bytes > 0);
    let rested = |trial: &Trial| trial.asked_bytes.saturating_sub(trial.empty_bytes) as f64;
    (was_left && !row.reserved).then(|| row.figure(rested).median / f64::from(size.trips.max(1)))
}

/// Server bytes per granted hold. Only for `spread`, which never releases holds.
fn bytes_per_hold(row: &Row) -> Option<f64> {
    let grown = |trial: &Trial| trial.server_bytes.saturating_sub(trial.opened_bytes) as f64;
    (!row.reserved && row.workload == "spread")
        .then(|| row.figure(|trial| grown(trial) / trial.granted.max(1) as f64).median)
}

/// For each long run: the medians over its rounds, then each round's summary and samples.
pub(super) fn long_runs(results: &Results) -> Vec<Table> {
    let long = results.rows.iter().filter(|row| row.is_long());
    long.flat_map(|row| {
        let each = row.turns.iter().flat_map(|trial| [whole(row, trial), points(trial)]);
        medians(row).into_iter().chain(each)
    })
    .collect()
}

/// The medians of a long run with more than one round.
fn medians(row: &Row) -> Option<Table> {
    let cells = [
        cell("replies/s", |row| with_range(&row.figure(|trial| trial.per_second), count)),
        cell("p50 ms", |row| with_range(&row.figure(|trial| trial.p50_us), ms)),
        cell("p99 ms", |row| with_range(&row.figure(|trial| trial.p99_us), ms)),
        cell("p99.9 ms", |row| with_range(&row.figure(|trial| trial.p999_us), ms)),
    ];
    let caption = format!("Medians of {} long runs: {}", row.turns.len(), subject(row));
    (row.turns.len() > 1).then(|| table(caption, &cells, &[row]))
}

/// Describes a long run's system, workload and rate.
fn subject(row: &Row) -> String {
    let rate = row.rate.map_or(String::new(), |rate| format!(", {} offered/s", count(rate)));
    format!("{}, {}{rate}", row.system, row.workload)
}

/// A column name, its accessor and its formatter.
type Quantity = (&'static str, fn(&Slice) -> f64, fn(f64) -> String);

const QUANTITIES: [Quantity; 7] = [
    ("replies/s", |slice| slice.per_second, count),
    ("p50 ms", |slice| slice.p50_us / 1e3, three_digits),
    ("p99 ms", |slice| slice.p99_us / 1e3, three_digits),
    ("p99.9 ms", |slice| slice.p999_us / 1e3, three_digits),
    ("memory MiB", |slice| slice.server_bytes as f64 / MIB, count),
    ("disk MiB", |slice| slice.disk_bytes as f64 / MIB, count),
    ("CPU steal %", |slice| slice.stolen.unwrap_or(f64::NAN) * 100.0, three_digits),
];

/// The quantities that were recorded in every interval.
fn quantities(trial: &Trial) -> impl Iterator<Item = &'static Quantity> {
    QUANTITIES.iter().filter(|(_, of, _)| trial.slices.iter().all(|slice| !of(slice).is_nan()))
}

fn whole(row: &Row, trial: &Trial) -> Table {
    let end = trial.slices.last().map_or(0.0, |slice| slice.end_s);
    let caption = format!(
        "Long run: {}, {} minutes in {} s intervals; overall p50 {} ms, p99 {} ms, p99.9 {} ms{}",
        subject(row),
        three_digits(end / 60.0),
        three_digits(end / trial.slices.len().max(1) as f64),
        ms(trial.p50_us),
        ms(trial.p99_us),
        ms(trial.p999_us),
        trial.upkeep.map_or_else(String::new, background_work),
    );
    let later = &trial.slices[trial.slices.len() / 2..];
    let lines = quantities(trial).map(|(name, of, write)| {
        let Spread { least, median, most } = Spread::of(trial.slices.iter().map(of));
        let slope = |slices| {
            trend(slices, of).map_or("–".to_owned(), |Trend { slope, error }| {
                format!("{} ± {}", signed(slope), three_digits(error))
            })
        };
        let [least, median, most] = [least, median, most].map(write);
        vec![(*name).to_owned(), least, median, most, slope(&trial.slices), slope(later)]
    });
    let columns = ["metric", "min", "median", "max", "slope per minute", "second-half slope"];
    labelled_table(caption, &columns, lines.collect())
}

/// The caption suffix that lists background work.
fn background_work(Upkeep { snapshots, purged_segments, expired_holds }: Upkeep) -> String {
    let [snapshots, purged, expired] =
        [snapshots, purged_segments, expired_holds].map(|number| count(number as f64));
    format!(
        "; snapshots written: {snapshots}, log segments purged: {purged}, holds expired: {expired}"
    )
}

/// Evenly spaced samples of a long run.
fn points(trial: &Trial) -> Table {
    let step = trial.slices.len().div_ceil(POINTS).max(1);
    let lines = trial.slices.chunks(step).filter_map(|chunk| chunk.last()).map(|slice| {
        let at = std::iter::once(format!("{:.0} s", slice.end_s));
        at.chain(quantities(trial).map(|(_, of, write)| write(of(slice)))).collect()
    });
    let names = quantities(trial).map(|(name, ..)| *name);
    let columns: Vec<&str> = std::iter::once("time").chain(names).collect();
    labelled_table("Samples over time".to_owned(), &columns, lines.collect())
}

#[cfg(test)]
mod tests {
    use super::super::fixtures::row;
    use super::*;

    fn text(table: &Table) -> Vec<String> {
        table.lines.iter().map(|line| line.cells.join(" ")).collect()
    }

    #[test]
    fn memory_is_reported_per_trip_and_per_hold() {
        let mut results = Results::default();
        assert!(growth(&results).is_none());
        for (trips, opened_bytes) in [(1_000, 3_000_000), (10, 1_030_000)] {
            let mut row = row("Seatgrid", 1, &[100.0]);
            row.size = Some(Size { trips, seats: 50 });
            let granted = 50;
            let empty_bytes = 1_000_000;
            let server_bytes = opened_bytes + 12_000;
            let trial = row.turns[0].clone();
            row.turns = vec![Trial { granted, empty_bytes, opened_bytes, server_bytes, ..trial }];
            results.record(row);
        }
        let lines = text(&growth(&results).expect("there are sizes"));
        assert!(lines[0].starts_with("10 50 Seatgrid") && lines[0].ends_with("3,000 240"));
        assert!(lines[1].starts_with("1,000 50") && lines[1].ends_with("2,000 240"));
    }

    #[test]
    fn idle_memory_is_reported_only_after_an_idle_period() {
        let mut results = Results::default();
        for (trips, asked_bytes) in [(10, 5_000), (20, 0)] {
            let mut row = row("Seatgrid", 1, &[100.0]);
            row.size = Some(Size { trips, seats: 50 });
            let empty_bytes = 1_000;
            let opened_bytes = 9_000;
            row.turns[0] = Trial { asked_bytes, empty_bytes, opened_bytes, ..row.turns[0].clone() };
            results.record(row);
        }
        let table = growth(&results).expect("there are sizes");
        let place = table.columns.iter().position(|column| column.name == "bytes per idle trip");
        let place = place.expect("one trip rested");
        assert_eq!([&table.lines[0].cells[place], &table.lines[1].cells[place]], ["400", "–"]);
    }

    #[test]
    fn a_cost_is_compared_round_by_round_and_only_within_its_run() {
        let mut results = Results::default();
        for (run, trips, server_us) in
            [(1, 5, [2.0; 3]), (0, 20, [4.0, 6.0, 28.0]), (0, 10, [2.0, 6.0, 8.0])]
        {
            let size = Some(Size { trips, seats: 50 });
            let mut row = Row { run, size, ..row("Seatgrid", 1, &[100.0; 3]) };
            row.turns.iter_mut().zip(server_us).for_each(|(trial, us)| trial.server_us = us);
            results.record(row);
        }
        let table = growth(&results).expect("there are sizes");
        let place = table.columns.iter().position(|column| column.name.starts_with("CPU ÷"));
        let place = place.expect("costs are compared");
        let ratios: Vec<_> = table.lines.iter().map(|line| &line.cells[place]).collect();
        // With 2 µs of client time per trial, the ratios are 6/4, 8/8 and 30/10.
        assert_eq!(ratios, ["–", "1.50× [1.00×–3.00×]", "–"]);
    }

    #[test]
    fn medians_precede_the_individual_long_runs() {
        let mut row = row("Seatgrid", 1, &[100.0, 300.0, 200.0]);
        row.turns.iter_mut().for_each(|trial| trial.slices = vec![Slice::default()]);
        let tables = long_runs(&Results { rows: vec![row], ..Results::default() });
        assert_eq!(tables.len(), 1 + 3 * 2);
        assert_eq!(tables[0].lines[0].cells[0], "200 [100–300]");
    }

    #[test]
    fn background_work_is_reported_only_if_recorded() {
        let row = row("Seatgrid", 1, &[100.0]);
        let caption = |upkeep| whole(&row, &Trial { upkeep, ..Trial::default() }).caption;
        let upkeep = Upkeep { snapshots: 7, purged_segments: 30, expired_holds: 1_500 };
        let shown = "; snapshots written: 7, log segments purged: 30, holds expired: 1,500";
        assert_eq!(caption(Some(upkeep)), caption(None) + shown);
    }

    #[test]
    fn a_long_run_reports_its_slopes() {
        let mut row = row("Seatgrid", 1, &[100.0]);
        let slice = |n: u32| Slice {
            end_s: f64::from(n) * 10.0,
            per_second: 1_000.0,
            server_bytes: (100 + u64::from(n.min(18))) << 20,
            ..Slice::default()
        };
        row.turns[0].slices = (1..=36).map(slice).collect();
        let mut results = Results::default();
        results.record(row);
        let tables = long_runs(&results);
        let whole = text(&tables[0]);
        assert_eq!(whole[0], "replies/s 1,000 1,000 1,000 +0.000 ± 0.000 +0.000 ± 0.000");
        // A MiB in ten seconds, until 118 are reached.
        assert_eq!(whole[4], "memory MiB 101 118 118 +2.87 ± 0.257 +0.000 ± 0.000");
        assert_eq!(tables[1].lines.len(), POINTS);
    }
}
