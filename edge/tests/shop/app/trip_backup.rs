//! Restores a trip with the plan and the calls of `seatgrid trip restore`, from a copy in memory.

use std::num::NonZeroU64;

use actors::seat_map::codec::{Layouts, encode_command};
use actors::seat_map::restore::{
    Choices, Ledger, PlanError, Prefer, RestorePlan, RestoreRun, TripChanges, TripImport,
};
use actors::seat_map::{Command, SeatMap};
use anyhow::{Context as _, Result};
use client_sdk::ids::{Timestamp, TripId};
use client_sdk::{DeleteTrip, pb};

use super::TestApp;

pub(crate) struct TripBackup<'a> {
    app: &'a TestApp,
    id: TripId,
    trip: SeatMap,
}

impl<'a> TripBackup<'a> {
    pub(crate) async fn take(app: &'a TestApp, trip: &str) -> Result<Self> {
        let id = trip.parse()?;
        Ok(Self { app, trip: read(app, &id).await?.context("no such trip")?, id })
    }

    /// Needs no edge.
    pub(crate) async fn delete_trip(&self) -> Result<()> {
        Ok(self.app.cluster.delete_trip(DeleteTrip::new(&self.id).force(true)).await.map(drop)?)
    }

    pub(crate) async fn restore(&self) -> Result<()> {
        self.send(&self.steps().await?).await
    }

    /// Prefers the later sales, and maps each merged zone to its first origin. Returns the plan,
    /// and the zones that needed such a mapping.
    pub(crate) async fn undo(&self) -> Result<(RestorePlan, Vec<String>)> {
        let mut choices = Choices::default();
        choices.prefer = Prefer::Later;
        loop {
            match self.plan(&choices).await {
                Ok((plan, steps)) => {
                    self.send(&steps).await?;
                    self.app.settle().await?;
                    return Ok((plan, choices.zone_mapping.into_keys().collect()));
                }
                Err(error) => match error.downcast::<PlanError>()? {
                    PlanError::MergedZone { zone, mut origins } => {
                        choices.zone_mapping.insert(zone, origins.remove(0));
                    }
                    other => return Err(other.into()),
                },
            }
        }
    }

    /// Earlier bookings keep their seats.
    pub(crate) async fn steps(&self) -> Result<Vec<Command>> {
        Ok(self.plan(&Choices::default()).await?.1)
    }

    async fn plan(&self, choices: &Choices) -> Result<(RestorePlan, Vec<Command>)> {
        let present = read(self.app, &self.id).await?;
        let mut changes = TripChanges::default();
        let mut offset = 0;
        loop {
            let page = self.app.cluster.export_trip_changes(&self.id, offset).await?;
            changes.add(&page.changes)?;
            offset = page.next_offset;
            if offset >= page.end_offset {
                break;
            }
        }
        let ledger = Ledger::new(&self.trip, &changes, present.as_ref())?;
        let now = Timestamp::from_unix_ms(self.app.clock.now_ms().cast_unsigned());
        let plan = RestorePlan::new(&self.id, &ledger, choices, now)?;
        // Every run adds to the feed, so the offset is a new id.
        let run = RestoreRun::new(NonZeroU64::MIN.saturating_add(offset));
        let steps = present.iter().map(|trip| run.begin(trip)).chain(run.steps(&plan)).collect();
        Ok((plan, steps))
    }

    pub(crate) async fn send(&self, steps: &[Command]) -> Result<()> {
        for step in steps {
            let step = encode_command(step, Layouts::ByDigest).into();
            self.app.cluster.restore_trip(&self.id, step).await?;
        }
        Ok(())
    }
}

/// These trips fit into one page.
async fn read(app: &TestApp, trip: &TripId) -> Result<Option<SeatMap>> {
    match app.cluster.export_trip(trip, Vec::new().into()).await {
        Err(error) if error.code() == pb::Code::TripNotFound => Ok(None),
        page => Ok(Some(TripImport::new(&page?.page)?.finish())),
    }
}
