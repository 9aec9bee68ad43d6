//! Groups result rows by workload and finds each system's peak.

use std::collections::{BTreeMap, BTreeSet};

use crate::comparison::Trial;
use crate::results::{Results, Row, Spread};
use crate::system::{BATCH, LANE, POLLING};

/// The order of workloads; others follow by their names.
const WORKLOADS: [&str; 3] = ["spread", "hot", "life"];

/// A system's role in the comparison, in display order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    /// Seatgrid in one of its configurations.
    Ours,
    /// A third-party system.
    Other,
    /// A null server, which shows the limit of the client and the kernel.
    Ceiling,
}

impl Role {
    pub(super) fn of(system: &str) -> Self {
        match system {
            _ if system.starts_with("Seatgrid") => Self::Ours,
            _ if system.starts_with("null") => Self::Ceiling,
            _ => Self::Other,
        }
    }
}

/// Whether a system is Seatgrid.
pub(super) fn is_ours(system: &str) -> bool {
    Role::of(system) == Role::Ours
}

/// Whether the configuration fsyncs before it replies.
fn is_durable(system: &str) -> bool {
    !["no persistence", "everysec", "synchronous_commit off"]
        .iter()
        .any(|loses| system.contains(loses))
}

/// Whether a row is Seatgrid with one ordinary call per hold, like the other systems.
fn is_comparable(row: &Row) -> bool {
    is_ours(&row.system) && ![BATCH, LANE, POLLING].contains(&row.caller.as_str())
}

/// One workload's rows from one run. Runs are not compared, as machine conditions differ.
#[derive(Clone, Debug)]
pub(super) struct Section<'a> {
    /// Zero-based run, or `None` if the workload has only one section.
    pub(super) run: Option<u32>,
    pub(super) workload: &'a str,
    pub(super) per_hold: u16,
    pub(super) legs: u16,
    /// Whether CPU sleep states were disabled.
    pub(super) awake: bool,
    /// Closed-loop rows.
    pub(super) closed: Vec<&'a Row>,
    /// Open-loop rows.
    pub(super) open: Vec<&'a Row>,
}

/// All sections in display order. Skips empty rows, and the custom sizes and long runs that
/// `growth` reports.
pub(super) fn sections(results: &Results) -> Vec<Section<'_>> {
    let is_included = |row: &&Row| !row.turns.is_empty() && row.size.is_none() && !row.is_long();
    let key = |row: &Row| {
        let workload = row.workload.clone();
        let place = WORKLOADS.iter().position(|known| *known == workload);
        (place.unwrap_or(WORKLOADS.len()), workload, row.legs, row.per_hold)
    };
    let mut by_key: BTreeMap<_, BTreeMap<u32, Section<'_>>> = BTreeMap::new();
    for row in results.rows.iter().filter(is_included) {
        let section = by_key.entry(key(row)).or_default().entry(row.run);
        let section = section.or_insert_with(|| Section {
            run: Some(row.run),
            workload: &row.workload,
            per_hold: row.per_hold,
            legs: row.legs,
            awake: row.awake,
            closed: Vec::new(),
            open: Vec::new(),
        });
        match row.rate {
            None => section.closed.push(row),
            Some(_) => section.open.push(row),
        }
    }
    by_key.into_values().flat_map(of_all_runs).collect()
}

/// Combines a workload's runs. Open-loop-only runs have no ratios and join the first section.
fn of_all_runs(runs: BTreeMap<u32, Section<'_>>) -> Vec<Section<'_>> {
    let mut sections: Vec<Section<'_>> = Vec::new();
    for run in runs.into_values() {
        match sections.first_mut() {
            Some(first) if run.closed.is_empty() => first.open.extend(run.open),
            Some(first) if first.closed.is_empty() => {
                let open = std::mem::take(&mut first.open);
                *first = Section { open: open.into_iter().chain(run.open).collect(), ..run };
            }
            _ => sections.push(run),
        }
    }
    if let [only] = &mut sections[..] {
        only.run = None;
    }
    sections
}

/// A system and calling mode, measured at several loads. Seatgrid sorts first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Series<'a> {
    role: Role,
    pub(super) system: &'a str,
    pub(super) caller: &'a str,
}

impl<'a> Series<'a> {
    pub(super) fn of(row: &'a Row) -> Self {
        Self { role: Role::of(&row.system), system: &row.system, caller: &row.caller }
    }

    pub(super) fn is_ours(&self) -> bool {
        self.role == Role::Ours
    }
}

/// The throughput of a row's trials.
pub(super) fn throughput(row: &Row) -> Spread {
    row.figure(|trial| trial.per_second)
}

/// The first row with the highest median throughput.
fn fastest<'a>(rows: impl IntoIterator<Item = &'a Row>) -> Option<&'a Row> {
    let median = |row: &Row| throughput(row).median;
    rows.into_iter().reduce(|best, row| if median(row) > median(best) { row } else { best })
}

/// Throughput ratios, taken per round so that machine drift cancels out. `None` if there is no
/// common round in which `other` replied.
pub(super) fn ratio(ours: &Row, other: &Row) -> Option<Spread> {
    ratio_of(|trial| trial.per_second, ours, other)
}

/// Like [`ratio`], for any metric.
pub(super) fn ratio_of(figure: fn(&Trial) -> f64, ours: &Row, other: &Row) -> Option<Spread> {
    let speedup = |ours: &Trial| {
        let other = figure(other.turns.iter().find(|other| other.round == ours.round)?);
        (other > 0.0).then(|| figure(ours) / other)
    };
    let ratios: Vec<f64> = ours.turns.iter().filter_map(speedup).collect();
    (!ratios.is_empty()).then(|| Spread::of(ratios))
}

impl<'a> Section<'a> {
    /// The closed-loop series.
    pub(super) fn series(&self) -> BTreeSet<Series<'a>> {
        self.closed.iter().copied().map(Series::of).collect()
    }

    /// The fastest row of a series, whatever its latency.
    pub(super) fn peak(&self, series: Series<'_>) -> Option<&'a Row> {
        fastest(self.closed.iter().copied().filter(|row| Series::of(row) == series))
    }

    /// The peaks of all series, the highest first.
    pub(super) fn peaks(&self) -> Vec<&'a Row> {
        let mut peaks: Vec<&Row> =
            self.series().into_iter().filter_map(|series| self.peak(series)).collect();
        peaks.sort_by(|a, b| throughput(b).median.total_cmp(&throughput(a).median));
        peaks
    }

    /// The highest peak among the durable, or the non-durable, third-party systems.
    pub(super) fn best_other(&self, durable: bool) -> Option<&'a Row> {
        let is_one =
            |row: &&Row| Role::of(&row.system) == Role::Other && is_durable(&row.system) == durable;
        fastest(self.peaks().into_iter().filter(is_one))
    }

    /// Seatgrid's highest comparable peak.
    pub(super) fn ours(&self) -> Option<&'a Row> {
        fastest(self.peaks().into_iter().filter(|row| is_comparable(row)))
    }

    /// A system's highest peak over all calling modes.
    pub(super) fn peak_of(&self, system: &str) -> Option<&'a Row> {
        fastest(self.peaks().into_iter().filter(|row| row.system == system))
    }

    /// Groups rows by concurrency, with the fastest first in each group.
    pub(super) fn by_outstanding(&self) -> BTreeMap<u64, Vec<&'a Row>> {
        let mut groups: BTreeMap<u64, Vec<&Row>> = BTreeMap::new();
        for row in self.closed.iter().copied() {
            groups.entry(row.outstanding()).or_default().push(row);
        }
        for rows in groups.values_mut() {
            rows.sort_by(|a, b| throughput(b).median.total_cmp(&throughput(a).median));
        }
        groups
    }

    /// Seatgrid's fastest comparable row in `rows`.
    pub(super) fn ours_among(rows: &[&'a Row]) -> Option<&'a Row> {
        fastest(rows.iter().copied().filter(|row| is_comparable(row)))
    }
}

#[cfg(test)]
mod tests {
    use super::super::fixtures::{row, slow};
    use super::*;

    #[test]
    fn the_fastest_peer_is_compared_whatever_its_latency() {
        let mut results = Results::default();
        results.record(row("Seatgrid", 1, &[10.0]));
        results.record(row("Seatgrid", 64, &[90.0, 100.0, 110.0]));
        results.record(slow("Redis", 64, &[40.0, 50.0, 45.0], 5e6));
        results.record(row("Postgres", 64, &[2.0]));
        results.record(row("null server", 64, &[9_000.0]));
        let sections = sections(&results);
        let ours = sections[0].ours();
        let other = sections[0].best_other(true);
        let ours = ours.expect("it was measured");
        let other = other.expect("it was measured");
        assert_eq!((ours.outstanding(), other.system.as_str()), (64, "Redis"));
        let ratio = ratio(ours, other).expect("it answered");
        let expected = Spread { least: 100.0 / 50.0, median: 90.0 / 40.0, most: 110.0 / 45.0 };
        assert_eq!(ratio, expected);
    }

    #[test]
    fn each_workload_gets_a_section() {
        let mut results = Results::default();
        results.record(Row { workload: "other".to_owned(), ..row("Redis", 1, &[1.0]) });
        results.record(Row { workload: "hot".to_owned(), ..row("Redis", 1, &[1.0]) });
        results.record(Row { per_hold: 4, ..row("Redis", 1, &[1.0]) });
        results.record(Row { legs: 3, ..row("Redis", 1, &[1.0]) });
        results.record(Row { rate: Some(5.0), ..row("Redis", 1, &[1.0]) });
        results.record(row("Redis", 2, &[]));
        let found: Vec<_> = sections(&results)
            .iter()
            .map(|section| (section.workload.to_owned(), section.per_hold, section.legs))
            .collect();
        let expected = [("spread", 1, 1), ("spread", 4, 1), ("spread", 1, 3), ("hot", 1, 1)];
        let expected = expected.into_iter().chain([("other", 1, 1)]);
        assert_eq!(found, expected.map(|(a, b, c)| (a.to_owned(), b, c)).collect::<Vec<_>>());
        let all = sections(&results);
        assert_eq!((all[0].closed.len(), all[0].open.len()), (0, 1), "no row without a trial");
    }

    #[test]
    fn batches_and_lanes_are_excluded_from_ratios() {
        let mut results = Results::default();
        results.record(Row { caller: BATCH.to_owned(), ..row("Seatgrid", 64, &[900.0]) });
        results.record(Row { caller: LANE.to_owned(), ..row("Seatgrid", 64, &[200.0]) });
        results.record(row("Seatgrid", 64, &[100.0]));
        let sections = sections(&results);
        let ours = sections[0].ours().expect("it has a peak");
        assert_eq!((sections[0].peaks().len(), ours.caller.as_str()), (3, "pipeline"));
    }

    #[test]
    fn different_runs_are_not_compared() {
        let mut results = Results::default();
        results.record(row("Seatgrid", 1, &[1.0]));
        results.record(Row { run: 3, ..row("Redis", 1, &[1.0]) });
        results.record(Row { run: 2, rate: Some(5.0), ..row("Redis", 1, &[1.0]) });
        let sections = sections(&results);
        let shown = |s: &Section<'_>| (s.run, s.closed.len(), s.open.len());
        assert_eq!(
            sections.iter().map(shown).collect::<Vec<_>>(),
            [(Some(0), 1, 1), (Some(3), 1, 0)]
        );
        assert!(sections.iter().all(|s| s.ours().is_none() || s.best_other(true).is_none()));
    }

    #[test]
    fn zero_throughput_has_no_ratio() {
        let ours = row("Seatgrid", 1, &[5.0]);
        let empty = row("Redis", 1, &[0.0]);
        assert_eq!(ratio(&ours, &empty), None);
    }

    #[test]
    fn ratios_pair_trials_of_the_same_round() {
        let ours = row("Seatgrid", 1, &[60.0, 10.0]);
        let mut other = row("Redis", 1, &[2.0, 1.0]);
        // Its first trial failed.
        other.turns.remove(0);
        let ratio = ratio(&ours, &other).expect("they had the second round together");
        assert_eq!(ratio, Spread { least: 10.0, median: 10.0, most: 10.0 });
    }
}
