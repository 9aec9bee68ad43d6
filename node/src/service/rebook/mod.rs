//! `Bundles.Rebook`: moves the bookings of a trip to other trips.
//!
//! 1. Pause the sale of the targets (`pause.rs`).
//! 2. Settle the holds that an interrupted run has left there, copy what is taken, and plan
//!    (`plan.rs`). A dry run only copies and plans.
//! 3. Run one exchange for each booking, and plan again for those that failed (`moves.rs`).
//!
//! A run stores nothing. Each exchange is all or nothing, so another run finds what is left to do.

mod connections;
mod moves;
mod pause;
mod plan;
mod suggestions;
mod trips;

use std::sync::Arc;

use proto::pb::{self, Code, Problem};

use super::coordinators::Coordinators;
use super::parts::Leaders;
use crate::security::{Priority, Reach, scope};
use crate::wire::rebooking::{self, Rebook};
use crate::wire::{self, at_trip};

/// One call.
struct Run {
    leaders: Arc<Leaders>,
    request: Rebook,
    /// The trips that the caller may learn of.
    reach: Reach,
    /// What their ids start with.
    prefix: String,
}

pub(super) async fn run(
    coordinators: &Coordinators,
    request: pb::RebookRequest,
) -> Result<pb::RebookResponse, Problem> {
    let request = rebooking::request(request).map_err(wire::malformed)?;
    let trips = [&request.source].into_iter().chain(&request.targets);
    scope::admit_trips(&Vec::from_iter(trips.map(|trip| trip.as_str())), Priority::Command)?;
    let reach = scope::reach();
    let mut prefix = String::new();
    scope::narrow(&mut prefix)?;
    if request.dry_run || request.targets.is_empty() {
        scope::mark_no_op();
    }
    // Any other priority would keep a backup from taking its cut until the whole run has ended.
    let work = |leaders| Run { leaders, request, reach, prefix }.execute();
    coordinators.run(Priority::Read, work).await
}

impl Run {
    async fn execute(self) -> Result<pb::RebookResponse, Problem> {
        let parties = self.parties().await?;
        if let Some(id) = parties.unknown.first() {
            let source = &self.request.source;
            let message = format!("trip {source} has no booking {}", wire::hold_id(id)?);
            return Err(at_trip(source.as_str(), Problem::new(Code::UnknownHold, message)));
        }
        if self.request.targets.is_empty() {
            let suggestions = self.suggest(&parties.list).await?;
            return Ok(pb::RebookResponse { suggestions, ..Default::default() });
        }

        let targets = self.targets().await?;
        let mut named = self.request.targets.iter().zip(&targets);
        if let Some((trip, _)) = named.find(|(_, target)| target.is_cancelled()) {
            let why = Problem::invalid("to_trip_ids", format!("trip {trip} is cancelled"));
            return Err(at_trip(trip.as_str(), why));
        }
        let has_work =
            !parties.list.is_empty() || targets.iter().any(|it| !it.unfinished.is_empty());
        if self.request.dry_run || !has_work {
            let remaining = parties.remaining;
            let planned = self.plan(parties.list, targets).await?;
            let bookings = planned.into_iter().map(|step| step.booking).collect();
            return Ok(pb::RebookResponse { bookings, remaining, ..Default::default() });
        }
        self.while_paused(self.move_all()).await
    }
}
