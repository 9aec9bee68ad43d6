//! Turns the planner's choice into the exchanges to run and the answers to give.

use actors::ids::{HoldId, TripId};
use actors::seat_map::rebook::{self, NewPlaces, Party, Target, Unplaced};
use proto::pb::{self, LeftReason, Problem};

use super::Run;
use super::connections::Connections;
use super::trips::compute;
use crate::wire::{new_command_id, rebooking};

/// What is planned for one booking.
pub(super) struct Step {
    pub(super) party: Party,
    /// Its entry in the response, without the new id.
    pub(super) booking: pb::Rebooking,
    /// `None` if it stays.
    pub(super) exchange: Option<PlannedExchange>,
}

pub(super) struct PlannedExchange {
    pub(super) target: TripId,
    /// Random, because an id that was refused once stays refused.
    pub(super) id: HoldId,
    pub(super) request: pb::HoldExchangeRequest,
}

impl Run {
    /// One step for each party, in their order.
    pub(super) async fn plan(
        &self,
        parties: Vec<Party>,
        targets: Vec<Target>,
    ) -> Result<Vec<Step>, Problem> {
        let connections = self.connections(&parties).await?;
        let (choices, parties) =
            compute(move || (rebook::plan(&parties, &targets), parties)).await?;
        let step = |(party, choice)| match choice {
            Ok(places) => self.moving(party, places, &connections),
            Err(why) => Step { booking: left(&party, reason(why)), party, exchange: None },
        };
        Ok(parties.into_iter().zip(choices).map(step).collect())
    }

    fn moving(&self, party: Party, places: NewPlaces, connections: &Connections) -> Step {
        let target = self.request.targets[places.target].clone();
        let mut booking = rebooking::moved(&party, &target, &places);
        booking.missed_trip_ids = connections.missed(&party, &booking);
        let id = new_command_id().into();
        let request = rebooking::exchange(id, &self.request.source, &party, &target, places);
        Step { party, booking, exchange: Some(PlannedExchange { target, id, request }) }
    }
}

pub(super) fn left(party: &Party, reason: LeftReason) -> pb::Rebooking {
    pb::Rebooking { left: reason.into(), ..rebooking::old_booking(party) }
}

fn reason(why: Unplaced) -> LeftReason {
    match why {
        Unplaced::NotConfirmed => LeftReason::NotConfirmed,
        Unplaced::NotServed => LeftReason::NotServed,
        Unplaced::NoRoom => LeftReason::NoRoom,
    }
}
