//! Background work counters, scraped from the nodes' `/metrics`.

use std::io;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use super::REQUEST_TIMEOUT;

/// Maximum size of a metrics response.
const MAX_METRICS_BYTES: u64 = 16 << 20;

/// A cluster's background work.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Upkeep {
    /// Snapshots written by all replicas.
    pub snapshots: u64,
    /// WAL segments purged by all nodes.
    pub purged_segments: u64,
    /// Holds that expired, each counted once.
    pub expired_holds: u64,
}

impl Upkeep {
    /// Sums the counters of the nodes at these admin addresses.
    pub(super) async fn of_nodes(admins: &[SocketAddr]) -> io::Result<Self> {
        let mut metrics = String::new();
        for admin in admins {
            tokio::time::timeout(REQUEST_TIMEOUT, scrape(*admin, &mut metrics)).await??;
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

    /// The increase since an earlier reading.
    #[must_use]
    pub fn since(self, before: Self) -> Self {
        Self {
            snapshots: self.snapshots.saturating_sub(before.snapshots),
            purged_segments: self.purged_segments.saturating_sub(before.purged_segments),
            expired_holds: self.expired_holds.saturating_sub(before.expired_holds),
        }
    }
}

/// Appends a node's metrics. HTTP/1.0 avoids chunking and closes the connection at the end.
async fn scrape(admin: SocketAddr, into: &mut String) -> io::Result<()> {
    let mut stream = TcpStream::connect(admin).await?;
    stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").await?;
    stream.take(MAX_METRICS_BYTES).read_to_string(into).await.map(drop)
}

/// Sums a counter over all labels. A missing counter is an error.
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
    fn a_missing_counter_is_an_error() {
        let error = Upkeep::of_metrics(&NODE.replace("purged", "other")).expect_err("one lacks");
        assert_eq!(error.to_string(), "no seatgrid_wal_purged_segments_total");
    }
}
