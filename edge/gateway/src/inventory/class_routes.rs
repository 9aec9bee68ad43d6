//! Routes that list and change a trip's fare classes.

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, Json, NoBody, Path, Query};
use base::time::Time;
use client_sdk::ids::{Timestamp, TripId};
use client_sdk::{SetClass, SetClasses};
use identity::auth::Reader;
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::cache::{Audience, Detail, ReadQuery};
use super::classes::ClassAvailability;
use super::holds::legs;
use super::management_routes::{Management, TripReceipt};
use super::names::NamesId;
use super::receipt::Outcome;
use super::views::present;
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_trip_classes, change_trip_classes))
        .routes(routes!(put_trip_class, delete_trip_class))
}

/// List a trip's fare classes by zone, cheapest first
#[utoipa::path(get, path = "/api/v1/trips/{trip}/classes", security(("api_key" = ["read"])),
    params(ReadQuery), responses((status = 200, body = Data<Vec<ClassAvailability>>)))]
async fn list_trip_classes(
    State(app): State<App>,
    _: Reader,
    Path(trip): Path<String>,
    Query(query): Query<ReadQuery>,
) -> Result<Data<Vec<ClassAvailability>>> {
    let read = app.trips.get(&trip.parse()?, query, Detail::Totals, Audience::Gateway).await?;
    Ok(Vec::from_iter(read.trip.classes.iter().map(ClassAvailability::from)).into())
}

/// Absent fields keep their value. A new class has no limit and no window, and ranks last.
#[derive(Default, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
#[schema(example = json!({"limit": 10}))]
struct TripClassRequest {
    /// Selects the class's entry for one zone. Without it, all zones count together.
    #[serde(skip_serializing_if = "Option::is_none")]
    zone: Option<String>,
    /// Places per leg. Null removes the limits of all legs.
    #[serde(deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<u32>)]
    limit: Option<Option<u32>>,
    /// With `to_stop`: applies `limit` and `closed` only to these legs.
    #[serde(skip_serializing_if = "Option::is_none")]
    from_stop: Option<u16>,
    #[serde(skip_serializing_if = "Option::is_none")]
    to_stop: Option<u16>,
    /// Lower is cheaper.
    #[serde(skip_serializing_if = "Option::is_none")]
    rank: Option<u32>,
    /// May also use the unsold places of the zone's cheaper nested classes.
    #[serde(skip_serializing_if = "Option::is_none")]
    nested: Option<bool>,
    /// The start of the sale window. Null removes it.
    #[serde(deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Time>)]
    opens_at: Option<Option<Time>>,
    /// The exclusive end of the sale window. Null removes it.
    #[serde(deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Time>)]
    closes_at: Option<Option<Time>>,
    /// Stops or resumes new holds. The limit still counts for the other nested classes.
    #[serde(skip_serializing_if = "Option::is_none")]
    closed: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    if_names: Option<NamesId>,
}

impl TripClassRequest {
    fn into_change(self, trip: &TripId, name: String) -> Result<SetClass> {
        let mut set = SetClass::new(trip, name).zone(self.zone.unwrap_or_default());
        set.limit = self.limit.flatten();
        set.unlimited = self.limit == Some(None);
        set.legs = legs(self.from_stop, self.to_stop)?;
        if set.legs.is_some() && set.limit.is_none() && (set.unlimited || self.closed.is_none()) {
            return Err(Error::invalid("limit", "must be a number if stops are given"));
        }
        let bound = |time| Timestamp::from_unix_ms(Time::to_wire(time));
        set.opens_at = self.opens_at.map(bound);
        set.closes_at = self.closes_at.map(bound);
        set.rank = self.rank;
        set.nested = self.nested;
        set.closed = self.closed;
        Ok(set.if_names(NamesId::to_wire(self.if_names)))
    }
}

/// Create or change a fare class
#[utoipa::path(put, path = "/api/v1/trips/{trip}/classes/{class}",
    security(("api_key" = ["manage"])), responses((status = 200, body = Data<TripReceipt>)))]
async fn put_trip_class(
    call: Management,
    Path((_trip, name)): Path<(String, String)>,
    Json(body): Json<TripClassRequest>,
) -> Result<Outcome<TripReceipt>> {
    let mut details = json!(body);
    details["class"] = name.as_str().into();
    let set = body.into_change(&call.trip, name)?.id(call.id);
    call.run_with_details("class.set", details, |client| client.set_class(set)).await
}

#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"changes": [{"name": "saver", "set": {"closed": true}}]}))]
struct TripClassChanges {
    /// Applied in this order.
    changes: Vec<TripClassChange>,
    /// Removes all classes first.
    #[serde(default)]
    replace: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    if_names: Option<NamesId>,
}

#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct TripClassChange {
    name: String,
    #[serde(default)]
    set: TripClassRequest,
    /// Removes the entry for `set.zone`.
    #[serde(default)]
    remove: bool,
}

/// Change several fare classes, all or none
#[utoipa::path(post, path = "/api/v1/trips/{trip}/classes",
    security(("api_key" = ["manage"])), responses((status = 200, body = Data<TripReceipt>)))]
async fn change_trip_classes(
    call: Management,
    Json(body): Json<TripClassChanges>,
) -> Result<Outcome<TripReceipt>> {
    let details = json!(body);
    let mut request = SetClasses::new(&call.trip, []).replace(body.replace).id(call.id);
    request.if_names = NamesId::to_wire(body.if_names);
    for TripClassChange { name, set, remove } in body.changes {
        let mut change = set.into_change(&call.trip, name)?;
        change.remove = remove;
        request.changes.push(change);
    }
    call.run_with_details("classes.set", details, |client| client.set_classes(request)).await
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
struct ClassZone {
    /// Selects the class's entry for one zone.
    zone: Option<String>,
    #[param(inline)]
    if_names: Option<NamesId>,
}

/// Remove a fare class, keeping its holds and bookings
#[utoipa::path(delete, path = "/api/v1/trips/{trip}/classes/{class}", params(ClassZone),
    security(("api_key" = ["manage"])), responses((status = 200, body = Data<TripReceipt>)))]
async fn delete_trip_class(
    call: Management,
    Path((_trip, name)): Path<(String, String)>,
    Query(query): Query<ClassZone>,
    _: NoBody,
) -> Result<Outcome<TripReceipt>> {
    let zone = query.zone;
    let details = json!({"class": name, "zone": zone});
    let remove = SetClass::remove(&call.trip, name).id(call.id).zone(zone.unwrap_or_default());
    let remove = remove.if_names(NamesId::to_wire(query.if_names));
    call.run_with_details("class.remove", details, |client| client.set_class(remove)).await
}
