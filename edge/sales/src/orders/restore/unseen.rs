//! Changes in the cluster that the database may lack, which reconciliation must not undo.
//!
//! They were made while no edge was running, after the database's backup, or since the restore.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::time::Duration;

use base::error::Result;
use base::time::Time;
use client_sdk::ids::{HoldId, ShardId, Timestamp, TripId};
use client_sdk::pb::{self, ChangeKind};
use client_sdk::{Client, FeedStart};

use crate::app::App;
use crate::catalog::offsets;

const BATCH_CHANGES: u32 = 10_000;

/// Those of one trip. Log positions are of the last such change, or 0.
#[derive(Default)]
pub(super) struct Changes {
    pub(super) updated: u64,
    pub(super) frozen_or_thawed: u64,
    /// The position and time of the deletion or archiving.
    pub(super) removed: Option<(u64, Time)>,
    /// When bookings lost places.
    pub(super) cancelled: HashMap<HoldId, Time>,
}

pub(super) struct Unseen {
    shard: u32,
    /// `None` stands for the database's checkpoint.
    start: Option<FeedStart>,
    trips: HashMap<String, Changes>,
}

/// The ids of the bookings that have lost places since the first of these was made.
pub(super) async fn reduced(
    app: &App,
    holds: Vec<&pb::GetHoldResponse>,
) -> Result<HashSet<HoldId>> {
    let client = &app.cluster.client;
    let mut starts = BTreeMap::new();
    let mut found = HashSet::new();
    for hold in holds {
        let start = starts.entry(client.shard_of(&hold.trip_id.parse()?).get()).or_insert(u64::MAX);
        *start = hold.granted_at_ms.min(*start);
    }
    for (shard, start) in starts {
        let mut unseen = Unseen::new(shard, Some(FeedStart::Time(Timestamp::from_unix_ms(start))));
        unseen.catch_up(app, client).await?;
        found.extend(unseen.trips.into_values().flat_map(|trip| trip.cancelled.into_keys()));
    }
    Ok(found)
}

impl Unseen {
    pub(super) fn new(shard: u32, start: Option<FeedStart>) -> Self {
        Self { shard, start, trips: HashMap::new() }
    }

    /// Reads the shard's feed to its end.
    pub(super) async fn catch_up(&mut self, app: &App, client: &Client) -> Result<()> {
        let mut start = match self.start {
            Some(start) => start,
            None => offsets::get(&app.store, self.shard)
                .await?
                .map_or(FeedStart::Oldest, |checkpoint| checkpoint.start_by_time()),
        };
        let shard = ShardId::new(self.shard);
        loop {
            let read = match client.read_feed(shard, start, BATCH_CHANGES, Duration::ZERO).await {
                Err(client_sdk::Error::CursorExpired { .. }) => {
                    client
                        .read_feed(shard, FeedStart::Oldest, BATCH_CHANGES, Duration::ZERO)
                        .await?
                }
                read => read?,
            };
            read.changes.into_iter().for_each(|record| self.add(record));
            start = FeedStart::Offset(read.next_offset);
            self.start = Some(start);
            if read.next_offset >= read.end_offset {
                return Ok(());
            }
        }
    }

    pub(super) fn take(&mut self, trip: &TripId) -> Changes {
        self.trips.remove(trip.as_str()).unwrap_or_default()
    }

    fn add(&mut self, record: pb::FeedChange) {
        let Some(change) = record.change else { return };
        let position = change.position.unwrap_or_default().index;
        let at = Time(change.at_ms.cast_signed());
        let trip = self.trips.entry(record.trip_id).or_default();
        match change.kind() {
            ChangeKind::Updated => trip.updated = position,
            ChangeKind::Frozen | ChangeKind::Thawed => trip.frozen_or_thawed = position,
            ChangeKind::Deleted | ChangeKind::Archived => trip.removed = Some((position, at)),
            ChangeKind::Cancelled => {
                trip.cancelled.extend(HoldId::from_slice(&change.hold_id).map(|id| (id, at)));
            }
            _ => {}
        }
    }
}
