//! Serializable benchmark results that can be merged across runs.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::comparison::{Load, Slice, Trial};

/// The results of one or more runs.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Results {
    /// Metadata of each run.
    pub runs: Vec<Run>,
    /// The measurements.
    pub rows: Vec<Row>,
    /// Systems that were not measured, and why.
    pub absent: Vec<String>,
    /// Configuration lines by system name.
    pub configurations: BTreeMap<String, Vec<String>>,
}

/// One run of the command.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Run {
    /// The command line.
    pub command: String,
    /// The commit, if known, and any non-default build settings.
    pub commit: String,
    /// Start time, such as `2026-11-22 09:00 UTC`.
    pub date: String,
    /// The machine: processor, cores, memory, kernel.
    pub machine: String,
}

/// One system at one load, with all its trials.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Row {
    /// Index into [`Results::runs`].
    #[serde(default)]
    pub run: u32,
    /// The workload's name.
    pub workload: String,
    /// Seats per hold.
    pub per_hold: u16,
    /// Legs per trip.
    pub legs: u16,
    /// The inventory size, if not the workload's default.
    #[serde(default)]
    pub size: Option<Size>,
    /// The system's name.
    pub system: String,
    /// The calling mode: see [`crate::system::System::caller`], or the name of a driver.
    pub caller: String,
    /// Arrivals per second, or `None` for a closed loop.
    pub rate: Option<f64>,
    /// Connections, and requests in flight on each.
    #[serde(flatten)]
    pub load: Load,
    /// Whether CPU sleep states were disabled.
    #[serde(default)]
    pub awake: bool,
    /// Whether the servers reserved memory at startup, which hides per-trip and per-hold usage.
    #[serde(default)]
    pub reserved: bool,
    /// One trial per round.
    pub turns: Vec<Trial>,
}

/// The size of an inventory.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Size {
    /// Number of trips.
    pub trips: u32,
    /// Seats per trip.
    pub seats: u32,
}

/// A metric's change per minute during a trial.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Trend {
    /// The least-squares slope.
    pub slope: f64,
    /// The slope's standard error, assuming independent intervals.
    pub error: f64,
}

/// Fits a trend to a metric. Needs at least three intervals.
#[must_use]
pub fn trend(slices: &[Slice], of: impl Fn(&Slice) -> f64) -> Option<Trend> {
    let count = slices.len() as f64;
    let mean = |of: &dyn Fn(&Slice) -> f64| slices.iter().map(of).sum::<f64>() / count;
    let time = mean(&|slice| slice.end_s);
    let figure = mean(&of);
    let both: f64 = slices.iter().map(|s| (s.end_s - time) * (of(s) - figure)).sum();
    let square: f64 = slices.iter().map(|s| (s.end_s - time).powi(2)).sum();
    let slope = both / square;
    let left = |s: &Slice| of(s) - figure - slope * (s.end_s - time);
    let left: f64 = slices.iter().map(|slice| left(slice).powi(2)).sum();
    let error = (left / (count - 2.0) / square).sqrt();
    (slices.len() > 2).then_some(Trend { slope: slope * 60.0, error: error * 60.0 })
}

/// The median and range of a sample.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Spread {
    /// The minimum.
    pub least: f64,
    /// The median; the upper one for an even count.
    pub median: f64,
    /// The maximum.
    pub most: f64,
}

impl Spread {
    /// Summarizes the values. An empty sample gives zeros.
    #[must_use]
    pub fn of(figures: impl IntoIterator<Item = f64>) -> Self {
        let mut sorted: Vec<f64> = figures.into_iter().collect();
        sorted.sort_by(f64::total_cmp);
        let at = |index: usize| sorted.get(index).copied().unwrap_or(0.0);
        Self { least: at(0), median: at(sorted.len() / 2), most: at(sorted.len().max(1) - 1) }
    }
}

impl Row {
    /// Summarizes one metric over all trials.
    #[must_use]
    pub fn figure(&self, of: impl Fn(&Trial) -> f64) -> Spread {
        Spread::of(self.turns.iter().map(of))
    }

    /// Maximum in-flight requests over all connections.
    #[must_use]
    pub fn outstanding(&self) -> u64 {
        self.load.outstanding()
    }

    /// Whether the row has per-interval measurements.
    #[must_use]
    pub fn is_long(&self) -> bool {
        self.turns.iter().any(|trial| !trial.slices.is_empty())
    }

    /// Whether both rows have the same system, workload and load.
    #[must_use]
    pub fn is_of(&self, other: &Self) -> bool {
        let key = |row: &Self| {
            let rate = row.rate.map(f64::to_bits);
            (
                row.workload.clone(),
                row.per_hold,
                row.legs,
                row.size,
                row.system.clone(),
                row.caller.clone(),
                row.awake,
                rate,
            )
        };
        self.load == other.load && key(self) == key(other)
    }
}

impl Results {
    /// Merges a later run, whose rows replace those with the same parameters.
    pub fn add(&mut self, later: Self) {
        let runs = u32::try_from(self.runs.len()).expect("the run count fits in u32");
        self.rows.retain(|row| !later.rows.iter().any(|new| new.is_of(row)));
        self.rows.extend(later.rows.into_iter().map(|row| Row { run: row.run + runs, ..row }));
        self.runs.extend(later.runs);
        self.configurations.extend(later.configurations);
        self.absent.extend(later.absent);
        self.absent.sort();
        self.absent.dedup();
        self.forget_replaced_runs();
    }

    /// Removes runs that have no rows left.
    fn forget_replaced_runs(&mut self) {
        for run in (0..self.runs.len()).rev() {
            if self.rows.iter().all(|row| row.run as usize != run) {
                self.runs.remove(run);
                self.rows.iter_mut().for_each(|row| row.run -= u32::from(row.run as usize > run));
            }
        }
    }

    /// Appends the trials to the matching row, or adds a new row.
    pub fn record(&mut self, of: Row) {
        match self.rows.iter_mut().find(|row| row.is_of(&of)) {
            Some(row) => row.turns.extend(of.turns),
            None => self.rows.push(of),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn trial(per_second: f64) -> Trial {
        Trial { per_second, server_bytes: 6, ..Trial::default() }
    }

    fn row(system: &str, rates: &[f64]) -> Row {
        Row {
            run: 0,
            workload: "spread".to_owned(),
            per_hold: 1,
            legs: 1,
            size: None,
            system: system.to_owned(),
            caller: "pipeline".to_owned(),
            rate: None,
            load: Load { lanes: 4, depth: 16 },
            awake: false,
            reserved: false,
            turns: rates.iter().copied().map(trial).collect(),
        }
    }

    #[test]
    fn a_spread_has_the_median_and_range() {
        assert_eq!(Spread::of([]), Spread::default());
        let spread = Spread { least: 1.0, median: 3.0, most: 9.0 };
        assert_eq!(Spread::of([9.0, 1.0, 3.0]), spread);
    }

    #[test]
    fn a_trend_has_a_slope_per_minute_and_a_standard_error() {
        let of = |figures: &[f64]| {
            let slice = |(per_second, n)| Slice {
                end_s: f64::from(n) * 30.0,
                per_second,
                ..Slice::default()
            };
            let slices: Vec<_> = figures.iter().copied().zip(1..).map(slice).collect();
            let round = |figure: f64| (figure * 1e3).round() / 1e3;
            trend(&slices, |slice| slice.per_second).map(|it| (round(it.slope), round(it.error)))
        };
        assert_eq!(of(&[9.0, 6.0, 3.0]), Some((-6.0, 0.0)));
        // Residuals -1, 2 and -1 at -0.5, 0 and 0.5 minutes give sqrt(6 / 0.5).
        assert_eq!(of(&[1.0, 4.0, 1.0]), Some((0.0, 3.464)));
        assert_eq!(of(&[1.0, 4.0]), None);
    }

    #[test]
    fn a_later_run_replaces_matching_rows() {
        let mut all = Results::default();
        all.record(row("a", &[1.0]));
        all.record(row("b", &[2.0]));
        all.record(row("a", &[3.0]));
        all.runs.push(Run::default());
        assert_eq!(all.rows.len(), 2);
        assert_eq!(all.rows[0].turns.len(), 2);
        let mut later = Results::default();
        later.record(row("a", &[7.0]));
        later.record(Row { awake: true, ..row("b", &[8.0]) });
        all.add(later);
        let rates = |row: &Row| row.turns.iter().map(|trial| trial.per_second).collect::<Vec<_>>();
        assert_eq!(
            all.rows.iter().map(rates).collect::<Vec<_>>(),
            [vec![2.0], vec![7.0], vec![8.0]]
        );
        assert_eq!(all.rows.iter().map(|row| row.run).collect::<Vec<_>>(), [0, 1, 1]);
    }

    #[test]
    fn a_run_without_rows_is_removed() {
        let mut all = Results::default();
        for system in ["a", "b", "a"] {
            let rows = vec![row(system, &[1.0])];
            let runs = vec![Run::default()];
            all.add(Results { rows, runs, ..Results::default() });
        }
        let rows: Vec<_> = all.rows.iter().map(|row| (&*row.system, row.run)).collect();
        assert_eq!((rows, all.runs.len()), (vec![("b", 0), ("a", 1)], 2));
    }

    #[test]
    fn results_round_trip_through_json() {
        let mut all = Results::default();
        all.record(Row { rate: Some(50_000.0), ..row("a", &[1.0]) });
        let text = serde_json::to_string(&all).expect("figures are written");
        let read: Results = serde_json::from_str(&text).expect("and read");
        assert!(read.rows[0].is_of(&all.rows[0]) && read.rows[0].turns[0].server_bytes == 6);
    }

    /// An inexact round trip could change the rounding in a regenerated report.
    #[test]
    fn floats_round_trip_exactly() {
        let rates: Vec<f64> = (1..1000).map(|answers| f64::from(answers) / 0.007).collect();
        let text = serde_json::to_string(&row("a", &rates)).expect("figures are written");
        let read: Row = serde_json::from_str(&text).expect("and read");
        assert_eq!(read.turns.len(), rates.len());
        for (trial, rate) in read.turns.iter().zip(rates) {
            assert_eq!(trial.per_second.to_bits(), rate.to_bits(), "{rate}");
        }
    }
}
