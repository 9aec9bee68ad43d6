//! Routes that join, leave and read a trip's waitlist.

use std::time::Duration;

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, Empty, IdempotencyKey, Json, NoQuery, Path, Query};
use base::time::Time;
use base::validate;
use client_sdk::ids::{BuyerId, HoldId, TripId};
use client_sdk::{
    HoldBest, JoinWaitlist, LeaveWaitlist, WaitlistStatus, attribute_names, new_command_id, pb,
};
use identity::auth::Reader;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::access::Booker;
use super::final_refusal::FinalRefusal;
use super::holds::{attributes, legs};
use super::names::NamesId;
use super::receipt::{Outcome, Receipt};
use super::views::{Entitlement, Hold, Stops, id_text, non_empty};
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(join_trip_waitlist, list_trip_waitlist))
        .routes(routes!(get_trip_waitlist_entry))
        .routes(routes!(leave_trip_waitlist))
}

/// The fields mean what they do in a hold.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"quantity": 2}))]
struct TripWaitlistRequest {
    /// The party gets all its places or none.
    quantity: u32,
    /// Required for general admission.
    zone: Option<String>,
    #[serde(default)]
    adjacent: bool,
    #[serde(default)]
    require: Vec<String>,
    #[serde(default)]
    avoid: Vec<String>,
    #[serde(default)]
    prefer: Vec<String>,
    buyer_id: Option<String>,
    reference: Option<String>,
    channel: Option<String>,
    #[serde(default)]
    entitlements: Vec<Entitlement>,
    /// The party also waits while this class is closed.
    fare_class: Option<String>,
    #[serde(default)]
    cheapest_class: bool,
    /// The lifetime of the offer, counted from when it is made.
    ttl_ms: Option<u64>,
    from_stop: Option<u16>,
    to_stop: Option<u16>,
    origin: Option<String>,
    destination: Option<String>,
    if_names: Option<NamesId>,
}

impl TripWaitlistRequest {
    fn into_command(self, trip: &TripId, id: HoldId) -> Result<JoinWaitlist> {
        let hold = HoldBest {
            trip: trip.clone(),
            id,
            buyer: BuyerId::new(self.buyer_id.as_deref().unwrap_or_default())?,
            quantity: self.quantity,
            zone: self.zone.unwrap_or_default(),
            require: attributes("require", &self.require)?,
            avoid: attributes("avoid", &self.avoid)?,
            prefer: attributes("prefer", &self.prefer)?,
            adjacent: self.adjacent,
            legs: legs(self.from_stop, self.to_stop)?,
            ttl: self.ttl_ms.filter(|&ms| ms > 0).map(Duration::from_millis),
        };
        Ok(JoinWaitlist::new(hold)
            .between(self.origin.unwrap_or_default(), self.destination.unwrap_or_default())
            .reference(self.reference.unwrap_or_default())
            .channel(self.channel.unwrap_or_default())
            .entitlements(Entitlement::to_wire(&self.entitlements))
            .fare_class(self.fare_class.unwrap_or_default())
            .cheapest_class(self.cheapest_class)
            .if_names(NamesId::to_wire(self.if_names)))
    }
}

/// Wait for places, or hold them at once if they are free
#[utoipa::path(post, path = "/api/v1/trips/{trip}/waitlist", params(FinalRefusal),
    security(("api_key" = ["book"])), responses((status = 201, body = Data<Receipt>)))]
async fn join_trip_waitlist(
    State(app): State<App>,
    Booker(api_key): Booker,
    Path(trip): Path<String>,
    key: IdempotencyKey,
    final_refusal: FinalRefusal,
    Json(body): Json<TripWaitlistRequest>,
) -> Result<Outcome<Receipt>> {
    let trip: TripId = trip.parse()?;
    app.auth.credentials.ensure_trip_active(&trip)?;
    let id = key.command_id(&api_key.id).unwrap_or_else(new_command_id);
    let request = body.into_command(&trip, id.into())?.final_refusal(final_refusal.is_wanted);
    let joined = app.cluster.call(&trip, |client| client.send(request)).await?;
    app.trips.record_write(&trip);
    Receipt::of_join(&joined).into_outcome().map(Outcome::created)
}

#[derive(Serialize, ToSchema)]
struct TripWaitlistExit {
    /// This is the stored result of an earlier request. Nothing was executed.
    replayed: bool,
    /// The party had an offer, which was released.
    released: bool,
}

/// Leave a waitlist, or release the offer if it was made in the meantime
#[utoipa::path(post, path = "/api/v1/trips/{trip}/waitlist/{hold}/leave",
    security(("api_key" = ["book"])), responses((status = 200, body = Data<TripWaitlistExit>)))]
async fn leave_trip_waitlist(
    State(app): State<App>,
    Booker(api_key): Booker,
    Path((trip, hold)): Path<(String, String)>,
    key: IdempotencyKey,
    _: NoQuery,
    Json(_body): Json<Empty>,
) -> Result<Outcome<TripWaitlistExit>> {
    let trip: TripId = trip.parse()?;
    let id = key.command_id(&api_key.id).unwrap_or_else(new_command_id);
    let request = LeaveWaitlist::new(&trip, hold.parse()?).id(id);
    let pb::Receipt { replayed, ended, .. } =
        app.cluster.call(&trip, |client| client.leave_waitlist(request)).await?;
    app.trips.record_write(&trip);
    Ok(Outcome::new(replayed, TripWaitlistExit { replayed, released: ended > 0 }))
}

#[derive(Serialize, ToSchema)]
struct TripWaitlistEntry {
    /// Also the id of its offer.
    hold_id: String,
    /// From 1. A later entry is served first if the free places fit only that one.
    queue_position: u32,
    quantity: u32,
    zone: Option<String>,
    adjacent: bool,
    require: Vec<&'static str>,
    avoid: Vec<&'static str>,
    prefer: Vec<&'static str>,
    buyer_id: Option<String>,
    reference: Option<String>,
    channel: Option<String>,
    entitlements: Vec<Entitlement>,
    fare_class: Option<String>,
    cheapest_class: bool,
    ttl_ms: u64,
    #[serde(flatten)]
    stops: Stops,
    joined_at: Option<Time>,
}

impl From<pb::WaitlistEntry> for TripWaitlistEntry {
    fn from(entry: pb::WaitlistEntry) -> Self {
        Self {
            hold_id: id_text(&entry.hold_id).unwrap_or_default(),
            queue_position: entry.queue_position,
            quantity: entry.quantity,
            zone: non_empty(&entry.zone),
            adjacent: entry.adjacent,
            require: attribute_names(entry.require),
            avoid: attribute_names(entry.avoid),
            prefer: attribute_names(entry.prefer),
            buyer_id: non_empty(&entry.buyer_id),
            reference: non_empty(&entry.reference),
            channel: non_empty(&entry.channel),
            entitlements: Entitlement::from_wire(entry.entitlements),
            fare_class: non_empty(&entry.fare_class),
            cheapest_class: entry.cheapest_class,
            ttl_ms: entry.ttl_ms,
            stops: entry.legs.into(),
            joined_at: Time::from_wire(entry.joined_at_ms),
        }
    }
}

/// One of the two fields is null.
#[derive(Serialize, ToSchema)]
struct TripWaitlistStatus {
    waiting: Option<TripWaitlistEntry>,
    /// The hold in its present state.
    offer: Option<Hold>,
}

/// Read a waiting entry or its offer
#[utoipa::path(get, path = "/api/v1/trips/{trip}/waitlist/{hold}",
    security(("api_key" = ["read"])), responses((status = 200, body = Data<TripWaitlistStatus>)))]
async fn get_trip_waitlist_entry(
    State(app): State<App>,
    _: Reader,
    Path((trip_id, hold)): Path<(String, String)>,
) -> Result<Data<TripWaitlistStatus>> {
    let trip = trip_id.parse()?;
    let id = hold.parse()?;
    let status = app.cluster.call(&trip, |client| client.waitlist_status(&trip, id)).await?;
    let (waiting, offer) = match status {
        WaitlistStatus::Waiting(entry) => (Some(entry.into()), None),
        WaitlistStatus::Offered(hold) => {
            (None, Some(pb::GetHoldResponse { trip_id, ..hold }.into()))
        }
        _ => return Err(Error::internal("unknown waitlist status")),
    };
    Ok(TripWaitlistStatus { waiting, offer }.into())
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
struct WaitlistFilter {
    buyer_id: Option<String>,
    #[param(minimum = 1, maximum = 1000, default = 100)]
    limit: Option<u32>,
    page_token: Option<String>,
}

#[derive(Serialize, ToSchema)]
struct TripWaitlistPage {
    entries: Vec<TripWaitlistEntry>,
    /// The number of waiting entries of the trip, regardless of the filter.
    length: u32,
    /// Null on the last page.
    next_page_token: Option<String>,
}

/// List a trip's waiting entries, first in line first
#[utoipa::path(get, path = "/api/v1/trips/{trip}/waitlist", security(("api_key" = ["read"])),
    params(WaitlistFilter), responses((status = 200, body = Data<TripWaitlistPage>)))]
async fn list_trip_waitlist(
    State(app): State<App>,
    _: Reader,
    Path(trip_id): Path<String>,
    Query(filter): Query<WaitlistFilter>,
) -> Result<Data<TripWaitlistPage>> {
    let trip: TripId = trip_id.parse()?;
    let request = pb::ListWaitlistRequest {
        trip_id,
        buyer_id: filter.buyer_id.unwrap_or_default(),
        page_size: validate::number("limit", filter.limit.unwrap_or(100), 1..=1000)?,
        page_token: filter.page_token.unwrap_or_default(),
        ..Default::default()
    };
    let page = app.cluster.call(&trip, |client| client.list_waitlist_page(request)).await?;
    let entries = page.entries.into_iter().map(TripWaitlistEntry::from).collect();
    let next_page_token = non_empty(&page.next_page_token);
    Ok(TripWaitlistPage { entries, length: page.length, next_page_token }.into())
}
