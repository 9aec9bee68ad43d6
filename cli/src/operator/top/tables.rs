//! The rows of a sample, for both the live view and plain output.

use super::sample::{NodeRow, Sample, ShardRow};
use crate::base::escape;
use crate::base::output::{Show, table, table_text};

pub(super) const NODE_HEADER: [&str; 11] = [
    "NODE",
    "STATE",
    "LEADS",
    "OK/S",
    "REFUSED/S",
    "FAILED/S",
    "P50",
    "P99",
    "FSYNC P99",
    "MEMORY",
    "ENDPOINT",
];
pub(super) const SHARD_HEADER: [&str; 9] =
    ["SHARD", "LEADER", "TERM", "UP", "TRIPS", "HOLDS", "QUEUED", "CMD/S", "COMMIT P99"];
pub(super) const TRIP_HEADER: [&str; 3] = ["CMD/S", "SHARD", "HOT TRIP"];

/// The cells of a row, and whether it needs attention.
pub(super) type Row<const N: usize> = ([String; N], bool);

impl Sample {
    pub(super) fn summary(&self) -> String {
        format!(
            "{}: {} ok/s, {} refused/s, {} failed/s; latency p50 {}, p99 {}",
            escape::inline(&self.cluster),
            rate(self.rates.succeeded_per_s),
            rate(self.rates.refused_per_s),
            rate(self.rates.failed_per_s),
            millis(self.reply.p50_ms),
            millis(self.reply.p99_ms),
        )
    }

    pub(super) fn node_rows(&self) -> Vec<Row<11>> {
        self.nodes.iter().map(node_row).collect()
    }

    /// Shards without a leader come first.
    pub(super) fn shard_rows(&self, busiest_first: bool) -> Vec<Row<9>> {
        let mut shards = Vec::from_iter(&self.shards);
        if busiest_first {
            shards.sort_by(|a, b| b.rates.total().total_cmp(&a.rates.total()));
        }
        shards.sort_by_key(|shard| shard.leader.is_some());
        shards.into_iter().map(shard_row).collect()
    }

    pub(super) fn trip_rows(&self) -> Vec<Row<3>> {
        let rows = self.hot_trips.iter();
        rows.map(|hot| ([rate(hot.commands_per_s), hot.shard.to_string(), hot.trip.clone()], false))
            .collect()
    }
}

fn node_row(node: &NodeRow) -> Row<11> {
    let mut cells = [
        node.node.to_string(),
        node.state.to_owned(),
        format!("{}/{}", node.leads, node.replicas),
        rate(node.rates.succeeded_per_s),
        rate(node.rates.refused_per_s),
        rate(node.rates.failed_per_s),
        millis(node.reply.p50_ms),
        millis(node.reply.p99_ms),
        millis(node.fsync.p99_ms),
        format!("{} MiB", node.resident_bytes >> 20),
        node.endpoint.clone(),
    ];
    if let Some(error) = &node.error {
        cells[2..10].fill("-".to_owned());
        cells[10] += &format!(" ({error})");
    }
    (cells, node.state != "up" || node.rates.failed_per_s > 0.0)
}

fn shard_row(shard: &ShardRow) -> Row<9> {
    let cells = [
        shard.shard.to_string(),
        shard.leader.map_or_else(|| "none".to_owned(), |leader| leader.to_string()),
        shard.term.to_string(),
        shard.replicas_up.to_string(),
        shard.trips.to_string(),
        shard.live_holds.to_string(),
        shard.queued.to_string(),
        rate(shard.rates.total()),
        millis(shard.commit.p99_ms),
    ];
    (cells, shard.leader.is_none() || shard.rates.failed_per_s > 0.0)
}

fn rate(per_s: f64) -> String {
    let decimals = usize::from(per_s > 0.0 && per_s < 10.0);
    format!("{per_s:.decimals$}")
}

fn millis(ms: Option<f64>) -> String {
    ms.map_or_else(|| "-".to_owned(), |ms| format!("{ms:.*} ms", usize::from(ms < 100.0)))
}

fn plain<const N: usize>(header: [&str; N], rows: Vec<Row<N>>) -> String {
    let mut table = table(header);
    for (cells, _) in rows {
        table.add_row(cells);
    }
    table_text(&table)
}

impl Show for Sample {
    fn text(&self) -> String {
        let mut parts = vec![
            self.summary(),
            plain(NODE_HEADER, self.node_rows()),
            plain(SHARD_HEADER, self.shard_rows(false)),
        ];
        if !self.hot_trips.is_empty() {
            parts.push(plain(TRIP_HEADER, self.trip_rows()));
        }
        parts.join("\n\n")
    }
}
