//! Verifies the stores of a running node, one part at a time. The replicas repair what is found.

use std::io;
use std::time::Duration;

use tokio::time::Instant;

use super::RaftNode;
use crate::damage::DamageCounts;
use crate::machine::Machine;
use crate::runtime;

/// What is verified in one piece.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum StorePart {
    /// Both snapshot generations of a shard, with its feed.
    Shard(u32),
    /// sled's files.
    Index,
    /// The write-ahead log.
    Log,
}

/// Returns the pause after a step that has verified these bytes in this time.
#[doc(hidden)]
pub type Pace<'a> = &'a (dyn Fn(u64, Duration) -> Duration + Sync);

impl<M: Machine> RaftNode<M> {
    /// All parts, including the shards of which the node has no replica.
    #[doc(hidden)]
    #[must_use]
    pub fn store_parts(&self) -> Vec<StorePart> {
        let shards = (0..self.config.shards).map(StorePart::Shard);
        shards.chain([StorePart::Index, StorePart::Log]).collect()
    }

    /// Reads a part from the device and verifies it. Damage is no error: the replicas report it.
    ///
    /// # Errors
    /// When the part cannot be read.
    #[doc(hidden)]
    pub async fn scrub(&self, part: StorePart, pace: Pace<'_>) -> io::Result<()> {
        match part {
            StorePart::Shard(shard) => {
                let store = &self.slot(shard).map_err(io::Error::other)?.snapshots;
                let mut scan = store.scan().await.map_err(io::Error::other)?;
                run_steps(move || scan.step().map_err(io::Error::other), pace).await
            }
            StorePart::Index => {
                let started_at = Instant::now();
                let bytes = self.groups[0].snapshots.scrub_index().await;
                tokio::time::sleep(pace(bytes.map_err(io::Error::other)?, started_at.elapsed()))
                    .await;
                Ok(())
            }
            StorePart::Log => {
                let mut scan = self.wal.scan();
                run_steps(move || scan.step().map_err(io::Error::other), pace).await
            }
        }
    }

    /// The totals of all stores since they were opened.
    #[doc(hidden)]
    #[must_use]
    pub fn damage_counts(&self) -> DamageCounts {
        let shards = self.groups.iter().map(|slot| slot.snapshots.damage());
        let mut total = DamageCounts::default();
        for flag in shards.chain([self.groups[0].snapshots.index_damage(), self.wal.damage()]) {
            let counts = flag.counts();
            total.found += counts.found;
            total.repaired += counts.repaired;
        }
        total
    }
}

/// Calls `step` on a low-priority thread until it returns `None`.
async fn run_steps<F>(mut step: F, pace: Pace<'_>) -> io::Result<()>
where
    F: FnMut() -> io::Result<Option<u64>> + Send + 'static,
{
    loop {
        let timed = runtime::blocking(move || {
            let started_at = Instant::now();
            let bytes = step();
            (bytes, started_at.elapsed(), step)
        });
        let (bytes, took, next) = timed.await?;
        let Some(bytes) = bytes? else { return Ok(()) };
        step = next;
        tokio::time::sleep(pace(bytes, took)).await;
    }
}
