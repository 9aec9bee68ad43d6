//! Routes that update a trip or move it to another vehicle.

use std::collections::BTreeMap;

use base::error::{Error, Result};
use base::http::{Data, Json, NoQuery, Query};
use base::validate;
use client_sdk::{TripView, UpdateTrip, pb};
use identity::orgs::Org;
use identity::orgs::plans::{self, Resource};
use serde::Deserialize;
use serde_json::{Map, Value};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::access;
use super::management_routes::{Management, TripReceipt};
use super::names::NamesId;
use super::open::{LayoutFile, file_warning};
use super::plan::{self, UpdatePlan};
use super::receipt::Outcome;
use super::views::{Rules, Stop};
use crate::app::Routes;

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(update_trip)).routes(routes!(preview_update))
}

/// Absent fields keep their value.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"title": "Replacement coach"}))]
struct UpdateRequest {
    title: Option<String>,
    /// All stops. They are matched to the old ones by id or station, then by name.
    #[serde(default)]
    stops: Vec<Stop>,
    /// Matches stops by index instead.
    #[serde(default)]
    rename_stops: bool,
    /// The rules to change. The others keep their value. Zero restores a default.
    #[schema(value_type = Option<Rules>)]
    rules: Option<RuleChanges>,
    /// Places by general-admission zone.
    #[serde(default)]
    capacities: BTreeMap<String, u32>,
    layout: Option<LayoutFile>,
    /// The zone of `layout` for each old zone that cannot be matched by name.
    #[serde(default)]
    zone_mapping: BTreeMap<String, String>,
    /// Whether bookings keep seats that `layout` has in another zone. By default they do only in
    /// an edited hall.
    keep_seats: Option<bool>,
    source_key: Option<String>,
    /// Corrects how many of the new stops the trip has left; 0 if it has not departed.
    departed_stops: Option<u32>,
    /// Treats new planned times as a delay, which leaves past departures alone.
    #[serde(default)]
    keep_past_departures: bool,
    /// If the trip ends before a booking's destination, shortens its ride instead of ending it.
    #[serde(default)]
    shorten_rides: bool,
    /// Ends the holds, bookings and blocks that do not fit, and accepts the plan's other losses.
    #[serde(default)]
    force: bool,
    /// The `plan_id` of a preview, to apply exactly that plan.
    if_plan: Option<String>,
    /// The version that the trip must have.
    if_version: Option<u64>,
    if_names: Option<NamesId>,
}

/// Sale rules, and the fields of `SaleRules` that the caller has named.
#[derive(Deserialize)]
#[serde(try_from = "Map<String, Value>")]
struct RuleChanges {
    values: pb::SaleRules,
    fields: Vec<String>,
}

impl TryFrom<Map<String, Value>> for RuleChanges {
    type Error = serde_json::Error;

    fn try_from(given: Map<String, Value>) -> serde_json::Result<Self> {
        let field = |key: &String| match key.as_str() {
            "sale_opens_at" | "sale_closes_at" => format!("{key}_ms"),
            _ => key.clone(),
        };
        let fields = given.keys().map(field).collect();
        let values: Rules = serde_json::from_value(Value::Object(given))?;
        Ok(Self { values: values.into(), fields })
    }
}

impl UpdateRequest {
    /// Also returns the warnings of the layout file.
    async fn into_wire(self, call: &Management) -> Result<(pb::TripUpdate, Vec<String>)> {
        let org = access::org_of(&call.app, &call.api_key).await?;
        let file = match self.layout {
            Some(file) => Some(file.parse(&call.app, org.as_ref()).await?),
            None => None,
        };
        let (layout, warnings) = file.map(|file| (file.to_wire(), file.warnings)).unzip();
        if let Some(org) = org.filter(|_| !self.capacities.is_empty()) {
            check_capacities(call, &org, layout.as_ref(), &self.capacities).await?;
        }
        let capacity = |(zone, capacity)| pb::ZoneCapacity { zone, capacity };
        let mapping = |(old_zone, new_zone)| pb::ZoneMapping { old_zone, new_zone };
        let rules = self.rules.filter(|rules| !rules.fields.is_empty());
        let update = pb::TripUpdate {
            title: self.title.map(|title| validate::line("title", &title, 0..=256)).transpose()?,
            stops: self.stops.iter().map(Stop::to_wire).collect::<Result<_>>()?,
            rename_stops: self.rename_stops,
            keep_seats: self.keep_seats,
            rules: rules.as_ref().map(|rules| rules.values),
            rule_fields: rules.map(|rules| rules.fields).unwrap_or_default(),
            // The SDK sets it.
            knows_selection_rules: false,
            capacities: self.capacities.into_iter().map(capacity).collect(),
            layout,
            source: None,
            source_key: self.source_key,
            zone_mapping: self.zone_mapping.into_iter().map(mapping).collect(),
            departed_stops: self.departed_stops,
            keep_past_departures: self.keep_past_departures,
            shorten_rides: self.shorten_rides,
        };
        if update == pb::TripUpdate::default() {
            return Err(Error::invalid(
                "body",
                "give a title, stops, rules, capacities, a layout or departed_stops",
            ));
        }
        Ok((update, warnings.unwrap_or_default()))
    }
}

/// A trip that exceeds the plan already can shrink, but not grow.
async fn check_capacities(
    Management { app, trip, .. }: &Management,
    org: &Org,
    layout: Option<&pb::Layout>,
    capacities: &BTreeMap<String, u32>,
) -> Result<()> {
    let read = app.cluster.call(trip, |client| client.trip(trip, TripView::default())).await?;
    let kept =
        |zone: &str, places: u32| if capacities.contains_key(zone) { 0 } else { i64::from(places) };
    let unchanged: i64 = if let Some(layout) = layout {
        let places = layout.rows.iter().flat_map(|row| &row.places);
        let standing =
            layout.zones.iter().map(|it| kept(&it.name, it.general_admission_capacity()));
        places.filter(|place| !place.seat.is_empty()).count() as i64 + standing.sum::<i64>()
    } else {
        read.zones.iter().map(|it| kept(&it.zone, it.totals.unwrap_or_default().capacity)).sum()
    };
    let places = unchanged + capacities.values().copied().map(i64::from).sum::<i64>();
    if places <= i64::from(read.totals.unwrap_or_default().capacity) {
        return Ok(());
    }
    plans::check(app, org, Resource::Places, places)
}

/// Update a trip or swap its vehicle, keeping its bookings
#[utoipa::path(post, path = "/api/v1/trips/{trip}/update",
    security(("api_key" = ["manage"])), responses((status = 200, body = Data<TripReceipt>)))]
async fn update_trip(
    call: Management,
    _: NoQuery,
    Json(body): Json<UpdateRequest>,
) -> Result<Outcome<TripReceipt>> {
    let force = body.force;
    let version = body.if_version.unwrap_or(0);
    let plan = body.if_plan.as_deref().map_or(Ok(0), plan::parse_id)?;
    let names = NamesId::to_wire(body.if_names);
    let (change, warnings) = body.into_wire(&call).await?;
    let update = UpdateTrip::new(&call.trip, change).id(call.id);
    let update = update.force(force).if_version(version).if_plan(plan).if_names(names);
    let mut outcome = call.run("trip.update", |client| client.update_trip(update)).await?;
    outcome.data.warning = file_warning(&warnings);
    Ok(outcome)
}

#[derive(Deserialize, IntoParams)]
struct PlanQuery {
    #[serde(default)]
    page_token: String,
}

/// Preview an update (dry run)
#[utoipa::path(post, path = "/api/v1/trips/{trip}/update/preview", params(PlanQuery),
    security(("api_key" = ["manage"])), responses((status = 200, body = Data<UpdatePlan>)))]
async fn preview_update(
    call: Management,
    Query(query): Query<PlanQuery>,
    Json(body): Json<UpdateRequest>,
) -> Result<Data<UpdatePlan>> {
    if body.if_names.is_some() {
        let present = call.app.trips.current(&call.trip).await?.names_id;
        NamesId::check(body.if_names, NamesId::from_wire(present))?;
    }
    let (update, warnings) = body.into_wire(&call).await?;
    let request = pb::PreviewUpdateRequest {
        trip_id: call.trip.to_string(),
        update: Some(update),
        page_token: query.page_token,
    };
    let page = call.app.cluster.call(&call.trip, |client| client.preview_update_page(request));
    let mut plan = UpdatePlan::from(page.await?);
    plan.warning = file_warning(&warnings);
    Ok(plan.into())
}
