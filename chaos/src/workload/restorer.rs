//! An operator that copies trips, and later restores them from those copies.

use std::collections::BTreeMap;
use std::num::NonZeroU64;
use std::time::Duration;

use actors::feed::{Cursor, export_changes};
use actors::ids::TripId;
use actors::seat_map::restore::{
    Choices, Ledger, PlanError, Prefer, RestorePlan, RestoreRun, TripChanges, TripImport,
};
use actors::seat_map::{Command, SeatMap};
use actors::shard::ShardHandle;

use super::call::Client;
use super::{disruptor, manager};
use crate::oracle::Called;
use crate::trips::{STANDING, STANDING_PLACES};

const MAX_PAUSE_MS: u64 = 3_000;

/// Long enough for faults and other commands to come between two steps.
const MAX_STEP_PAUSE_MS: u64 = 300;

/// A trip, and an offset in its shard's feed from before it was copied.
struct Backup {
    trip: SeatMap,
    offset: u64,
}

/// Abandons a restore at the first failure. A later one takes over.
pub(crate) struct Restorer {
    client: Client,
    trips: Vec<TripId>,
}

impl Restorer {
    pub(crate) fn for_manager(client: Client) -> Self {
        Self { client, trips: (0..manager::TRIPS).map(manager::managed_trip).collect() }
    }

    pub(crate) fn for_disruptor(client: Client) -> Self {
        Self { client, trips: (0..disruptor::TRIPS).map(disruptor::disrupted_trip).collect() }
    }

    /// Works while `open` returns true.
    pub(crate) async fn run(mut self, open: impl Fn() -> bool) {
        let mut backups = BTreeMap::new();
        while open() {
            self.pause(MAX_PAUSE_MS).await;
            let trip =
                self.trips[self.client.rng().below(self.trips.len() as u64) as usize].clone();
            if let Some(backup) = backups.get(&trip)
                && self.client.rng().per_mille(750)
            {
                _ = self.restore(&trip, backup).await;
            } else if let Some(backup) = self.back_up(&trip).await {
                backups.insert(trip, backup);
            }
        }
    }

    async fn back_up(&self, trip: &TripId) -> Option<Backup> {
        let read = |handle: ShardHandle| async move { Ok(handle.feed_info().await) };
        let offset = self.client.on_leader(self.client.shard(trip), read).await?.ok()?.end_offset;
        let trip = self.client.query(trip, TripImport::copy).await?;
        // The oracle knows only the layouts in the log, and a change of capacity derives another.
        (trip.layout().capacity(STANDING) == STANDING_PLACES).then_some(Backup { trip, offset })
    }

    async fn restore(&mut self, trip: &TripId, backup: &Backup) -> Option<()> {
        let run = RestoreRun::new(NonZeroU64::new(self.client.rng().draw())?);
        let (present, mut plan) = self.plan(trip, backup).await?;
        if let Some(present) = present {
            self.send(trip, run.begin(&present)).await?;
            plan = self.plan(trip, backup).await?.1;
        }
        for step in run.steps(&plan) {
            self.send(trip, step).await?;
        }
        Some(())
    }

    async fn plan(
        &mut self,
        trip: &TripId,
        backup: &Backup,
    ) -> Option<(Option<SeatMap>, RestorePlan)> {
        let present = self.client.query_if_open(trip, TripImport::copy).await?;
        let changes = self.changes(trip, backup.offset).await?;
        let mut choices = Choices::default();
        choices.prefer =
            if self.client.rng().per_mille(500) { Prefer::Later } else { Prefer::Earlier };
        let now = present.as_ref().unwrap_or(&backup.trip).clock();
        let ledger = Ledger::new(&backup.trip, &changes, present.as_ref()).ok()?;
        let mut plan = RestorePlan::new(trip, &ledger, &choices, now);
        while let Err(PlanError::MergedZone { zone, mut origins }) = plan {
            let chosen = self.client.rng().below(origins.len() as u64) as usize;
            choices.zone_mapping.insert(zone, origins.swap_remove(chosen));
            plan = RestorePlan::new(trip, &ledger, &choices, now);
        }
        if let Err(PlanError::Refused(refusal)) = &plan {
            self.client
                .world()
                .oracle
                .stuck(&format!("the plan to restore {trip} fails: {refusal}"));
        }
        Some((present, plan.ok()?))
    }

    async fn changes(&self, trip: &TripId, mut offset: u64) -> Option<TripChanges> {
        let mut changes = TripChanges::default();
        let mut end = None;
        while end.is_none_or(|end| offset < end) {
            let read = |handle: ShardHandle| async move {
                Ok(handle.read_feed(Cursor::Offset(offset), usize::MAX).await)
            };
            let batch = self.client.on_leader(self.client.shard(trip), read).await?.ok()?;
            let own = batch.changes.into_iter().filter(|change| change.trip == *trip);
            changes.add(&export_changes(own)).expect("the changes were just encoded");
            offset = batch.next_offset;
            end = end.or(Some(batch.end_offset));
        }
        Some(changes)
    }

    async fn send(&mut self, trip: &TripId, step: Command) -> Option<()> {
        self.pause(MAX_STEP_PAUSE_MS).await;
        matches!(self.client.call_with(trip, step).await, Called::Decided(Ok(_))).then_some(())
    }

    async fn pause(&mut self, max_ms: u64) {
        tokio::time::sleep(Duration::from_millis(self.client.rng().below(max_ms))).await;
    }
}
