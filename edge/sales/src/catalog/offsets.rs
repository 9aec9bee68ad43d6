//! How far the shop has followed each shard's change feed.

use base::error::Result;
use base::store::{Store, row, sql};
use base::time::Time;
use client_sdk::FeedStart;
use client_sdk::ids::Timestamp;

use crate::app::App;

/// Covers the difference between the clocks of the edge and of the old and the restored nodes.
const CLOCK_MARGIN_S: u32 = 60;

pub(crate) struct Checkpoint {
    pub next_offset: i64,
    /// The latest reconciliation at the time. The offset means nothing after another one.
    pub run: String,
    /// Absent in older rows.
    pub followed_until: Option<Time>,
}
row!(Checkpoint: next_offset, run, followed_until);

impl Checkpoint {
    /// A start before every change that has not been followed, in any history.
    pub(crate) fn start_by_time(&self) -> FeedStart {
        let time = self.followed_until.map(|time| time.minus_s(CLOCK_MARGIN_S));
        FeedStart::Time(Timestamp::from_unix_ms(Time::to_wire(time)))
    }
}

pub(crate) async fn get(store: &Store, shard: u32) -> Result<Option<Checkpoint>> {
    sql!("SELECT * FROM catalog_offsets WHERE shard = $1", shard).optional(&store.reader).await
}

/// Does nothing after a restore, because reconciliation reads the feed from the old checkpoint.
pub(crate) async fn save(app: &App, shard: u32, checkpoint: Checkpoint) -> Result<()> {
    let upsert = "INSERT INTO catalog_offsets (shard, next_offset, run, followed_until)
        SELECT $1, $2, run, $4 FROM cluster_history
        WHERE run = $3 AND heartbeat >= $5 AND NOT EXISTS (SELECT 1 FROM blocked_trips)
        ON CONFLICT (shard) DO UPDATE SET next_offset = $2, run = $3, followed_until = $4";
    let Checkpoint { next_offset, run, followed_until } = checkpoint;
    let upsert = sql!(upsert, shard, next_offset, run, followed_until, app.history.heartbeat());
    upsert.execute(&app.store.writer).await.map(drop)
}
