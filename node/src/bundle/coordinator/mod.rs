//! Runs the commands of a bundle on its trips.
//!
//! The parts store all durable state, so any number of coordinators may work on one bundle at once,
//! and any of them may stop at any point. A pure state machine makes the decisions, in one file for
//! each command. This file only makes its calls. The protocol is described in
//! `docs/adr/0020-the-lead-part-decides-a-bundle.md`.

mod abort;
mod cancel;
mod change;
mod confirm;
mod finality;
mod hold;
mod inherit;
mod join;
mod machine;
mod new_date;
mod own_places;
mod part;
#[cfg(feature = "mutants")]
mod planted;
mod problems;
mod recover;
mod request;
#[cfg(test)]
mod tests;
mod view;

use actors::ids::{HoldId, TripId};
use actors::seat_map::{Command, LatePolicy};
use futures::future::join_all;
use proto::pb::{self, Problem, RunPartResponse};

pub use self::join::Joined;
use self::machine::{Goal, Machine, Progress};
pub use self::new_date::{DateNames, DateState, NewDate};
pub use crate::wire::bundle_parts::{Call, NewBundle, NewPart};

type PartResult = Result<RunPartResponse, Problem>;

/// Reaches the leaders of trips.
pub trait Trips: Sync {
    /// Makes the call, and then reads the hold `bundle`. The refusal of a command is an error.
    fn call(
        &self,
        trip: &TripId,
        bundle: HoldId,
        call: Call,
    ) -> impl Future<Output = PartResult> + Send;
}

async fn drive(trips: &impl Trips, mut machine: Machine) -> Result<Machine, Problem> {
    let mut results = Vec::new();
    loop {
        let calls = match machine.advance(results) {
            Ok(Progress::Calls(calls)) => calls,
            Ok(Progress::Done) => return Ok(machine),
            Err(problem) => return Err(finality::judge(&machine, problem)),
        };
        let mut running = Vec::with_capacity(calls.len());
        for (trip, call) in &calls {
            running.push(trips.call(trip, machine.view.id, call.clone()));
        }
        results = join_all(running).await;
    }
}

async fn run(
    trips: &impl Trips,
    trip: &TripId,
    id: HoldId,
    goal: Goal,
) -> Result<Machine, Problem> {
    drive(trips, Machine::new(trip.clone(), id, goal)).await
}

/// Holds every part, or releases those it got.
pub async fn hold(trips: &impl Trips, new: NewBundle) -> Result<pb::HoldBundleResponse, Problem> {
    Ok(hold::response(&drive(trips, hold::machine(new).map_err(crate::wire::malformed)?).await?))
}

/// Holds a bundle that replaces bookings, and confirms it if asked to.
pub async fn exchange(
    trips: &impl Trips,
    mut new: NewBundle,
    confirms: bool,
) -> Result<pb::HoldExchangeResponse, Problem> {
    let missing = inherit::buyer_and_reference(trips, &mut new).await?;
    let held = drive(trips, hold::machine(new).map_err(crate::wire::malformed)?).await;
    let held = held.map_err(|why| inherit::explain(why, missing))?;
    let pb::HoldBundleResponse { mut bundle, replayed, superseded } = hold::response(&held);
    if confirms {
        let id = held.view.id;
        let confirmed = run(trips, &held.view.lead, id, Goal::Confirm(None)).await;
        // Other errors would promise that nothing is held.
        let confirmed = confirmed.map_err(|why| match problems::is_refusal(&why) {
            true => why,
            false if why.code() == pb::Code::UnknownOutcome => why,
            false => problems::unknown(why),
        });
        bundle = Some(confirmed?.view.describe());
    }
    Ok(pb::HoldExchangeResponse { bundle, replayed, superseded })
}

/// Runs an `Extend` or `BeginPayment` for the id of the bundle on every part, or on none.
pub async fn change(
    trips: &impl Trips,
    trip: &TripId,
    id: HoldId,
    command: Command,
    resent: bool,
) -> Result<pb::Bundle, Problem> {
    Ok(run(trips, trip, id, Goal::Change { command, resent }).await?.view.describe())
}

/// Confirms every part, or releases them all.
pub async fn confirm(
    trips: &impl Trips,
    trip: &TripId,
    id: HoldId,
    late: Option<LatePolicy>,
) -> Result<pb::Bundle, Problem> {
    Ok(run(trips, trip, id, Goal::Confirm(late)).await?.view.describe())
}

/// Releases every part, unless the bundle is confirmed.
pub async fn release(trips: &impl Trips, trip: &TripId, id: HoldId) -> Result<pb::Bundle, Problem> {
    Ok(run(trips, trip, id, Goal::Release).await?.view.describe())
}

/// Cancels the parts of a confirmed bundle that were not transferred.
pub async fn cancel(trips: &impl Trips, trip: &TripId, id: HoldId) -> Result<pb::Bundle, Problem> {
    Ok(run(trips, trip, id, Goal::Cancel).await?.view.describe())
}

/// Reads every part.
pub async fn get(trips: &impl Trips, trip: &TripId, id: HoldId) -> Result<pb::Bundle, Problem> {
    Ok(run(trips, trip, id, Goal::Get).await?.view.describe())
}

/// Lists the trips with as few reads as possible.
pub(crate) async fn locate(
    trips: &impl Trips,
    trip: &TripId,
    id: HoldId,
) -> Result<actors::seat_map::BundleLinks, Problem> {
    Ok(run(trips, trip, id, Goal::Locate).await?.view.known_links())
}

/// Gives a season ticket its places on another date.
pub async fn join(
    trips: &impl Trips,
    trip: &TripId,
    id: HoldId,
    date: NewDate,
) -> Result<Joined, Problem> {
    Ok(join::outcome(&run(trips, trip, id, Goal::Join(date)).await?))
}

/// Completes the command that has left a part pinned or with an intent. Returns whether this call
/// has done so. After an error, the part is reported as stalled again.
pub async fn recover(trips: &impl Trips, trip: &TripId, id: HoldId) -> Result<bool, Problem> {
    match run(trips, trip, id, Goal::Recover).await {
        Ok(machine) => Ok(!matches!(machine.goal, Goal::Recover)),
        Err(why) if problems::is_refusal(&why) => Ok(true),
        Err(why) => Err(why),
    }
}
