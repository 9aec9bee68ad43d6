//! What nodes do beside answering, as their `/metrics` count it.

use std::io;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use super::PATIENCE;

/// Bytes of a node's metrics that are read, at most.
const MAX_METRICS_BYTES: u64 = 16 << 20;

/// What a cluster has done beside answering.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Upkeep {
    /// Snapshots that were written, of all replicas together.
    pub snapshots: u64,
    /// Segment files of all nodes' logs that were purged.
    pub purged_segments: u64,
    /// Holds that expired, each counted once.
    pub expired_holds: u64,
}

impl Upkeep {
    /// Since the start of the nodes with these admin ports.
    pub(super) async fn of_nodes(admins: &[SocketAddr]) -> io::Result<Self> {
        let mut metrics = String::new();
        for admin in admins {
            tokio::time::timeout(PATIENCE, scrape(*admin, &mut metrics)).await??;
        }
        Self::of_metrics(&metrics)
    }

    fn of_metrics(metrics: &str) -> io::Result<Self> {
        Ok(Self {
            snapshots: sum(metrics, "seatgrid_snapshots_written_total")?,
            purged_segments: sum(metrics, "seatgrid_wal_purged_segments_total")?,
            expired_holds: sum(metrics, "seatgrid_shard_expired_holds_total")?,
        })
    }

    /// What was done after an earlier reading.
    #[must_use]
    pub fn since(self, before: Self) -> Self {
        Self {
            snapshots: self.snapshots.saturating_sub(before.snapshots),
            purged_segments: self.purged_segments.saturating_sub(before.purged_segments),
            expired_holds: self.expired_holds.saturating_sub(before.expired_holds),
        }
    }
}

/// Appends a node's answer. In HTTP/1.0 it comes in one piece, and ends with its connection.
async fn scrape(admin: SocketAddr, into: &mut String) -> io::Result<()> {
    let mut stream = TcpStream::connect(admin).await?;
    stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").await?;
    stream.take(MAX_METRICS_BYTES).read_to_string(into).await.map(drop)
}

/// A counter over all its labels. One that nobody tells is an error, and not 0.
fn sum(metrics: &str, counter: &str) -> io::Result<u64> {
    let series = metrics.lines().filter_map(|line| line.rsplit_once(' '));
    let values = series.filter(|(series, _)| series.split('{').next() == Some(counter));
    let counts = values.filter_map(|(_, value)| value.parse().ok());
    counts.reduce(u64::saturating_add).ok_or_else(|| io::Error::other(format!("no {counter}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: &str = "\
        # TYPE seatgrid_snapshots_written_total counter\n\
        seatgrid_snapshots_written_total 2\n\
        seatgrid_wal_purged_segments_total 8\n\
        seatgrid_wal_purged_segments_total_of_others 1000\n\
        seatgrid_shard_expired_holds_total{shard=\"0\"} 30\n\
        seatgrid_shard_expired_holds_total{shard=\"1\"} 5\n";

    #[test]
    fn nodes_and_shards_add_up() {
        let of = |nodes| Upkeep::of_metrics(&NODE.repeat(nodes)).expect("all is told");
        let two = Upkeep { snapshots: 4, purged_segments: 16, expired_holds: 70 };
        assert_eq!(of(3).since(of(1)), two);
    }

    #[test]
    fn a_counter_that_is_not_told_is_not_taken_for_zero() {
        let error = Upkeep::of_metrics(&NODE.replace("purged", "other")).expect_err("one lacks");
        assert_eq!(error.to_string(), "no seatgrid_wal_purged_segments_total");
    }
}
