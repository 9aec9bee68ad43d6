//! Benchmark results as a terminal table.

use benches::comparison::Trial;
use benches::results::{Results, Row};
use serde::{Serialize, Serializer};

use crate::base::output::{Show, table, table_text};

/// The results of one run.
#[derive(Debug)]
pub(super) struct Table(pub(super) Results);

impl Serialize for Table {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.serialize(serializer)
    }
}

impl Show for Table {
    fn text(&self) -> String {
        let mut rows = table([
            "SYSTEM",
            "CLIENT",
            "LANES",
            "OFFERED/S",
            "REPLIES/S",
            "MIN-MAX",
            "P50 MS",
            "P99 MS",
            "P99.9 MS",
            "SERVER µs",
            "CLIENT µs",
            "MiB",
            "GRANTED",
        ]);
        for row in &self.0.rows {
            rows.add_row(cells(row));
        }
        let mut text = table_text(&rows);
        let round_trips = self.0.configurations.iter();
        for (name, lines) in round_trips.filter(|(name, _)| name.starts_with(super::ROUND_TRIP)) {
            text += &format!("\n{name}: {}", lines.join(", "));
        }
        for absent in &self.0.absent {
            text += &format!("\nskipped: {absent}");
        }
        text
    }
}

fn cells(row: &Row) -> [String; 13] {
    let rate = row.figure(|trial| trial.per_second);
    let ms = |of: fn(&Trial) -> f64| format!("{:.2}", row.figure(of).median / 1e3);
    let us = |of: fn(&Trial) -> f64| format!("{:.1}", row.figure(of).median);
    let size = row.size.map(|size| format!(", {}×{} seats", size.trips, size.seats));
    let round_trip = row.workload.find(',').map_or("", |at| &row.workload[at..]);
    [
        row.system.clone() + &size.unwrap_or_default() + round_trip,
        row.caller.clone(),
        format!("{}×{}", row.load.lanes, row.load.depth),
        row.rate.map_or(String::new(), |rate| format!("{rate:.0}")),
        format!("{:.0}", rate.median),
        format!("{:.0}-{:.0}", rate.least, rate.most),
        ms(|trial| trial.p50_us),
        ms(|trial| trial.p99_us),
        ms(|trial| trial.p999_us),
        us(|trial| trial.server_us),
        us(|trial| trial.client_us),
        format!("{:.0}", row.figure(|trial| trial.server_bytes as f64).median / 1_048_576.0),
        format!("{:.0} %", row.figure(granted_percent).median),
    ]
}

/// Percentage of answered hold requests that were granted.
fn granted_percent(trial: &Trial) -> f64 {
    trial.held as f64 * 100.0 / (trial.held + trial.taken).max(1) as f64
}
