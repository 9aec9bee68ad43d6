//! Decides the commands that carry out the plan of a restore. Each has a bounded size.
//!
//! 0. `Begin` takes the trip off sale, or `Open` creates a missing one.
//! 1. `Rearrange` sets the definition, and moves or ends live records. It cannot be divided.
//! 2. Each `Return` brings back a batch of bookings, every one with all its segments.
//! 3. Each `Rejoin` brings back a batch of waiting parties.
//! 4. `Finish` seats the displaced bookings. It resumes the sale, unless the plan leaves the trip frozen.
//!
//! # Example
//! Ann is to return to 1A, which Bob has bought since. `Rearrange` moves Bob to 1B, so that the
//! seat is free when `Return` gives it to Ann.

use std::num::NonZeroU64;

use proto::ids::{CommandId, LogPosition, Timestamp};
use proto::limits::MAX_REQUEST_BYTES;

use super::ledger::Ledger;
use super::plan::RestorePlan;
use super::report::PlanError;
use crate::seat_map::commands::displaced::upkeep;
use crate::seat_map::encoding::open::Layouts;
use crate::seat_map::encoding::restore::{put_claim, put_rearrangement};
use crate::seat_map::encoding::wire::to_bytes;
use crate::seat_map::hashes::derived_id;
use crate::seat_map::model::limits::MAX_RESTORE_BATCH;
use crate::seat_map::model::{
    Claim, Class, ClusterVersion, Command, Manage, Rearrangement, RestoreAction, RestoreStep,
};
use crate::seat_map::state::{ApplyContext, SeatMap};

/// The claims of one step take about this many bytes, which also bounds their seats.
const RETURN_BYTES: usize = 128 << 10;

/// Leaves room for the other fields of a request.
const MAX_STEP_BYTES: usize = MAX_REQUEST_BYTES - 1024;

/// One attempt at a restore. Its commands can be repeated, and must be applied in order.
#[derive(Clone, Copy, Debug)]
pub struct RestoreRun(NonZeroU64);

impl RestoreRun {
    /// Every attempt needs a new random id.
    pub fn new(id: NonZeroU64) -> Self {
        Self(id)
    }

    /// Takes the trip off sale. A plan that is made afterwards cannot be overtaken by sales.
    pub fn begin(self, present: &SeatMap) -> Command {
        let previous_run = present.restore_status().map_or(0, |status| status.run);
        let incarnation = present.opened_at.packed();
        self.command(0, RestoreAction::Begin { incarnation, previous_run })
    }

    /// The commands after [`RestoreRun::begin`]. If the plan opens the trip, they replace it.
    pub fn steps(self, plan: &RestorePlan) -> Vec<Command> {
        let mut opening = plan.opening.clone().map(|action| self.command(0, action));
        if let (Some(command), Some(trip)) = (&mut opening, &plan.opened_as) {
            // Repeating the command that opened the trip then still succeeds.
            command.id = derived_id::of_open(trip.as_str());
        }
        let returns = batches(&plan.returning).into_iter().map(RestoreAction::Return);
        let rejoins = plan.rejoining.chunks(MAX_RESTORE_BATCH).map(<[_]>::to_vec);
        let actions = [RestoreAction::Rearrange(plan.rearrangement.clone())]
            .into_iter()
            .chain(returns)
            .chain(rejoins.map(RestoreAction::Rejoin))
            .chain([RestoreAction::Finish { thaw: !plan.leaves_frozen }]);
        let steps = (1..).zip(actions).map(|(number, action)| self.command(number, action));
        opening.into_iter().chain(steps).collect()
    }

    /// A whole run that only ends the [cancelled parts](RestorePlan::cancelled_parts) of a plan.
    /// The trip must already have the definition of the backup.
    pub fn end_parts(self, present: &SeatMap, plan: &RestorePlan) -> [Command; 3] {
        let ends = plan.cancelled_parts().into_iter().map(|id| (id, Class::Sold)).collect();
        let mut step = Rearrangement {
            moves: Vec::new(),
            rides: Vec::new(),
            ends,
            ..plan.rearrangement.clone()
        };
        // A repeated command must still find its consent.
        step.source.plan_id = present.restore_status().map_or(0, |status| status.plan_id);
        let finish = self.command(2, RestoreAction::Finish { thaw: !plan.leaves_frozen });
        [self.begin(present), self.command(1, RestoreAction::Rearrange(step)), finish]
    }

    /// Ends a run that has only begun. With `thaw`, the sale is as it was before.
    pub fn give_up(self, thaw: bool) -> Command {
        self.command(1, RestoreAction::Finish { thaw })
    }

    fn command(self, number: u32, action: RestoreAction) -> Command {
        let run = self.0.get();
        let id = CommandId::from_u128(u128::from(run) << 64 | u128::from(number));
        let step = Manage::Restore(Box::new(RestoreStep { run, number, action }));
        Command { id: id.expect("the run is not zero"), body: step.into() }
    }
}

/// Applies the plan to a copy of the trip, up to the step that would resume its sale.
pub(super) fn try_out(
    plan: &RestorePlan,
    ledger: &Ledger<'_>,
    now: Timestamp,
) -> Result<SeatMap, PlanError> {
    let rearrangement = &plan.rearrangement;
    let bytes = to_bytes(|out| put_rearrangement(out, rearrangement, Layouts::ByDigest));
    if bytes.len() > MAX_STEP_BYTES {
        let Rearrangement { moves, rides, ends, .. } = rearrangement;
        return Err(PlanError::TooManyMoves(moves.len() + rides.len() + ends.len()));
    }
    let last_run = ledger.present.and_then(SeatMap::restore_status).map_or(0, |it| it.run);
    // 1 or 2, whichever differs from the last run. Its steps would otherwise count as repeated.
    let run = RestoreRun(NonZeroU64::MIN.saturating_add(last_run % 2));
    let mut steps = run.steps(plan);
    // Without `Finish`, no waiting party gets an offer.
    steps.pop();
    let next = |position: LogPosition| LogPosition::from_packed(position.packed() + 1);
    let mut map = match ledger.present {
        Some(present) => {
            steps.insert(0, run.begin(present));
            present.clone()
        }
        None => SeatMap::open_by(now, next(ledger.position), &steps.remove(0))?,
    };
    map.configure(ClusterVersion::LATEST.into());
    for step in &steps {
        // Time stands still, because an expiry could lead to offers that the plan does not know.
        map.apply(map.clock, next(map.position), step)?;
    }
    Ok(map)
}

/// The result of [`try_out`] once the displaced bookings are seated, as the last step does.
pub(super) fn finished(tried: &SeatMap) -> SeatMap {
    let mut map = tried.clone();
    map.restore = None;
    let ctx = ApplyContext { at: map.clock, pos: map.position, fingerprint: 0 };
    map.schedule_seating();
    upkeep::seat_if_due(&mut map, ctx);
    map
}

/// Divides the bookings into steps, without separating the segments of one.
fn batches(bookings: &[Vec<Claim>]) -> Vec<Vec<Claim>> {
    let mut batches = Vec::new();
    let mut batch = Vec::new();
    let mut bytes = Vec::new();
    for segments in bookings {
        let has_room =
            batch.len() + segments.len() <= MAX_RESTORE_BATCH && bytes.len() < RETURN_BYTES;
        if !has_room && !batch.is_empty() {
            batches.push(std::mem::take(&mut batch));
            bytes.clear();
        }
        for claim in segments {
            put_claim(&mut bytes, claim);
            batch.push(claim.clone());
        }
    }
    if !batch.is_empty() {
        batches.push(batch);
    }
    batches
}
