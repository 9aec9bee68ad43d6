//! The route that holds new places in exchange for bookings.

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, IdempotencyKey, Json, NoQuery};
use client_sdk::ids::HoldId;
use client_sdk::{Exchange, new_command_id, pb};
use identity::auth::api_keys::Scope;
use serde::Deserialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::access::Booker;
use super::bundles::{self, BundlePartRequest, HeldBundle, reachable_trips};
use super::commands::{quantity_needs_key, wire_selection};
use super::final_refusal::FinalRefusal;
use super::holds::wire_id;
use super::receipt::Outcome;
use crate::app::{App, Routes};

const MAX_REPLACED_BOOKINGS: usize = 16;

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(hold_exchange))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct HoldExchangeRequest {
    /// The new places, each on another trip. They can include places of `replaces`.
    #[schema(min_items = 1, max_items = 64)]
    parts: Vec<BundlePartRequest>,
    /// On the same trips or on others.
    #[schema(min_items = 1, max_items = 16)]
    replaces: Vec<ReplacedBooking>,
    /// Confirms it in the same request, for a caller that takes no payment.
    #[serde(default)]
    confirm: bool,
    /// Lets the parts that name their seats have blocked ones, which the confirm unblocks. Needs
    /// `manage`.
    #[serde(default)]
    take_blocked: bool,
}

/// A confirmed booking, or with `seats` or `quantity` some of its places.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ReplacedBooking {
    trip_id: String,
    hold_id: String,
    #[schema(min_items = 1)]
    seats: Option<Vec<String>>,
    #[schema(minimum = 1)]
    quantity: Option<u32>,
    /// The booking's fencing token, which a transfer replaces. Not checked if absent.
    fence: Option<u64>,
    /// The `revision` that it must have now. With or without it, the confirm fails if the booking
    /// changes later.
    if_revision: Option<u64>,
}

impl ReplacedBooking {
    fn into_wire(self) -> Result<pb::ReplacedBooking> {
        let (seats, quantity) = wire_selection(self.seats, self.quantity)?;
        Ok(pb::ReplacedBooking {
            trip_id: self.trip_id,
            hold_id: wire_id(self.hold_id.parse::<HoldId>()?),
            seats,
            quantity,
            fence: self.fence.unwrap_or(0),
            if_revision: self.if_revision.unwrap_or(0),
        })
    }
}

/// Hold a bundle that replaces bookings
///
/// Its confirm books the new places and cancels the old ones, or does neither.
#[utoipa::path(post, path = "/api/v1/bundles/exchange", params(FinalRefusal),
    security(("api_key" = ["book"])), responses((status = 201, body = Data<HeldBundle>)))]
async fn hold_exchange(
    State(app): State<App>,
    Booker(api_key): Booker,
    key: IdempotencyKey,
    final_refusal: FinalRefusal,
    _: NoQuery,
    Json(body): Json<HoldExchangeRequest>,
) -> Result<Outcome<HeldBundle>> {
    if body.take_blocked {
        api_key.require(Scope::Manage)?;
    }
    if !(1..=MAX_REPLACED_BOOKINGS).contains(&body.replaces.len()) {
        let reason = format!("must have 1 to {MAX_REPLACED_BOOKINGS} entries");
        return Err(Error::invalid("replaces", reason));
    }
    // The old side needs what its cancel needs: a key that reaches the trip, and protection against
    // a retry. Like a cancel, it can be on a suspended organisation's trip.
    let old_ids = body.replaces.iter().map(|old| &old.trip_id);
    let old_trips = reachable_trips(&api_key, "replaces", old_ids)?;
    let id = key.command_id(&api_key.id);
    if id.is_none() && body.replaces.iter().any(|old| old.quantity.is_some()) {
        return Err(quantity_needs_key());
    }
    let replaces = body.replaces.into_iter().map(ReplacedBooking::into_wire);
    let replaces = replaces.collect::<Result<Vec<_>>>()?;
    let (new_trips, parts) = bundles::wire_parts(&app, &api_key, body.parts).await?;
    let exchange = Exchange::with_wire_parts(replaces, parts)
        .id(id.unwrap_or_else(new_command_id).into())
        .confirm(body.confirm)
        .take_blocked(body.take_blocked)
        .final_refusal(final_refusal.is_wanted);
    let trips = [new_trips, old_trips].concat();
    HeldBundle::outcome(bundles::write(&app, &trips, |client| client.send(exchange)).await?)
}
