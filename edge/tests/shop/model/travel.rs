//! What staff report on the day of travel: a trip is overdue, ends early, or never came.

use anyhow::{Result, ensure};
use serde_json::json;

use super::observation::Observation;
use super::steps::{Action, ROUNDS, Step};
use super::world::{CONNECTING, World};

pub(super) const NEVER_CAME: &str = "a trip that never came keeps no money";

#[derive(Clone, Copy, Debug)]
pub(super) enum TravelAction {
    /// The trip is still at its first stop.
    ReportOverdue {
        trip: usize,
    },
    /// It ends at its second stop.
    EndEarly {
        trip: usize,
    },
    CancelAsNeverLeft {
        trip: usize,
    },
}

/// Two of the actions on one trip, mostly while it is under way.
pub(super) fn steps(seed: u64) -> [Step; 2] {
    use TravelAction::*;
    let trip = if seed % 5 == 4 { CONNECTING } else { 0 };
    let last = ROUNDS.len() - 1;
    let steps = match seed / 4 % 4 {
        0 => [(1, EndEarly { trip }), (last, CancelAsNeverLeft { trip })],
        1 => [(last - 2, EndEarly { trip }), (last, ReportOverdue { trip })],
        2 => [(last - 1, ReportOverdue { trip }), (last, EndEarly { trip })],
        _ => [(last - 1, EndEarly { trip }), (last - 1, CancelAsNeverLeft { trip })],
    };
    steps.map(|(round, action)| (round, Action::Travel(action)))
}

impl TravelAction {
    pub(super) async fn apply(self, world: &mut World<'_>) -> Result<()> {
        let staff = &world.org.staff;
        match self {
            Self::ReportOverdue { trip } => {
                let path = world.shows[trip].console("/progress");
                staff.post(&path, json!({"departed_stops": 0})).await?.ok()?;
                world.overdue.insert(trip);
                world.announced.retimed.insert(trip);
            }
            Self::EndEarly { trip } => {
                let path = world.shows[trip].console("/end");
                let preview =
                    staff.post(&format!("{path}/preview"), json!({"last_stop": 1})).await?;
                let plan = preview.ok()?;
                let end = json!({"last_stop": 1, "force": true, "plan_id": plan["plan_id"]});
                staff.post(&path, end).await?.ok()?;
                world.announced.disrupted.insert(trip);
                world.announced.retimed.insert(trip);
            }
            Self::CancelAsNeverLeft { trip } => {
                let show = &world.shows[trip];
                staff.post(&show.console("/cancel"), json!({"not_departed": true})).await?.ok()?;
                world.never_came.insert((trip, show.title.clone()));
                world.announced.end(trip, u64::MAX);
                world.announced.retimed.insert(trip);
            }
        }
        Ok(())
    }
}

/// The other invariants see to it that an ended booking is refunded once.
pub(super) fn cancelled_trips_are_refunded(world: &World<'_>, now: &Observation) -> Result<()> {
    for sale in now.confirmed() {
        let trip = (sale.trip, sale.booking.title.clone());
        ensure!(!world.never_came.contains(&trip), "{:?} is still confirmed", sale.booking);
    }
    Ok(())
}
