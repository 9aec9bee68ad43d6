//! A trip's load on each leg, whichever interface sold its places.

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, Path};
use client_sdk::pb;
use identity::orgs::{Staff, can};
use serde::Serialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::trip_routes::own;
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(get_trip_load))
}

/// The leg from one stop to the next.
#[derive(Default, Serialize, ToSchema)]
struct LegOccupancy {
    /// Those with a confirmed booking, with or without a place.
    passengers: u32,
    /// The part of `passengers` that has no place.
    without_place: u32,
    /// Places that are held, or being paid for.
    reserved: u32,
    blocked: u32,
    /// The expected arrival at the leg's end minus the planned one.
    late_minutes: i64,
}

impl LegOccupancy {
    fn ending_at(stop: &pb::Stop) -> Self {
        let is_retimed = stop.arrival_ms != 0 && stop.expected_arrival_ms != 0;
        if !is_retimed {
            return Self::default();
        }
        let late_ms = stop.expected_arrival_ms.cast_signed() - stop.arrival_ms.cast_signed();
        Self { late_minutes: late_ms / 60_000, ..Self::default() }
    }
}

/// Empty for a ride that is not served.
fn within(loads: &mut [LegOccupancy], legs: Option<pb::Legs>) -> &mut [LegOccupancy] {
    let range = legs.map_or(0..0, |legs| legs.from as usize..legs.to as usize);
    loads.get_mut(range).unwrap_or_default()
}

fn add_booking(loads: &mut [LegOccupancy], booking: &pb::GetHoldResponse) {
    let is_confirmed = booking.state() == pb::HoldState::Confirmed;
    for load in within(loads, booking.ride_legs()) {
        if is_confirmed {
            load.passengers += booking.party_size();
        } else {
            load.reserved += booking.party_size();
        }
    }
    for gap in booking.ride.iter().flat_map(|ride| &ride.missing) {
        for load in within(loads, gap.legs) {
            if is_confirmed {
                load.without_place += gap.quantity;
            } else {
                load.reserved = load.reserved.saturating_sub(gap.quantity);
            }
        }
    }
}

/// Count a trip's passengers, reserved places and blocked places on each leg
#[utoipa::path(get, path = "/api/v1/operator/seat-maps/{id}/load",
    security(("token" = ["staff:view"])), responses((status = 200, body = Data<Vec<LegOccupancy>>)))]
async fn get_trip_load(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path(id): Path<String>,
) -> Result<Data<Vec<LegOccupancy>>> {
    let show = own(&app, &staff, &id).await?;
    let trip_id = &show.trip_id;
    let (trip, holds) = Box::pin(app.cluster.trip_with_holds(trip_id)).await?;
    if !show.terms.describe(&trip) {
        return Err(Error::not_found("trip"));
    }
    let mut loads = Vec::from_iter(trip.stops.iter().skip(1).map(LegOccupancy::ending_at));
    // The first segment stands for a split booking.
    for booking in holds.iter().filter(|hold| hold.split_of.is_empty()) {
        add_booking(&mut loads, booking);
    }
    for block in app.cluster.call(trip_id, |client| client.list_blocks(trip_id)).await? {
        for load in within(&mut loads, block.legs) {
            load.blocked += block.quantity.max(block.seats.len() as u32);
        }
    }
    Ok(loads.into())
}
