//! The seating that a token sees, in the same names as its terms.

use base::error::Result;
use client_sdk::ids::{Legs, TripId};
use serde::Deserialize;
use utoipa::IntoParams;

use super::terms::PickerTrip;
use super::tokens::Token;
use super::updates::mapping_to;
use crate::app::App;
use crate::inventory::cache::ReadQuery;
use crate::inventory::names::{NamesId, names_changed};
use crate::inventory::seating::{SeatMap, layout_changing};

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct LegNames {
    /// What `from_stop` and `to_stop` refer to. The ride then keeps its stops across updates.
    #[param(inline)]
    names_id: Option<NamesId>,
}

#[base::boxed]
pub(super) async fn seat_map(
    app: &App,
    token: &mut Token,
    trip_id: &str,
    mut query: ReadQuery,
    LegNames { names_id }: LegNames,
) -> Result<SeatMap> {
    token.follow_trip(app, trip_id).await?;
    let (id, _) = token.terms.permit(trip_id, ReadQuery::default())?;
    if let Some(legs) = query.legs()? {
        query = query.with_legs(present_legs(app, token, &id, legs, names_id).await?);
    }
    let query = token.terms.permit(trip_id, query)?.1;
    let viewer = token.terms.viewer(trip_id);
    let uses_names =
        query.legs()?.is_some() || token.written.trip(trip_id).is_some_and(PickerTrip::names_zones);
    let present = token.trip(trip_id)?;
    // A cached read can be older than an update.
    for query in [query, query.with_min_version(present.version)] {
        let map = SeatMap::read(app, &id, query, viewer.clone()).await?;
        if !uses_names {
            return Ok(map);
        }
        if map.trip().names_id == present.names_id {
            return Ok(map.until_names_change());
        }
    }
    Err(layout_changing(&id))
}

async fn present_legs(
    app: &App,
    token: &Token,
    id: &TripId,
    legs: Legs,
    names_id: Option<NamesId>,
) -> Result<Legs> {
    // A request without an id repeats the token's ride as it was first read.
    let written = token.written.trip(id.as_str()).filter(|trip| trip.ride() == Some(legs));
    let Some(since) = names_id.or(written.and_then(|trip| trip.names_id)) else { return Ok(legs) };
    let trip = token.trip(id.as_str())?;
    if NamesId::from_wire(trip.names_id) == Some(since) {
        return Ok(legs);
    }
    let mapping = mapping_to(app, id, Some(since), &trip).await?;
    mapping.ok_or_else(|| layout_changing(id))?.legs(legs).ok_or_else(names_changed)
}
