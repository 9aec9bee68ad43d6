//! Routes that update a trip or move it to another vehicle.

use std::collections::BTreeMap;

use base::error::{Error, Result};
use base::http::{Data, Json, NoQuery, Query};
use base::validate;
use client_sdk::ids::HoldId;
use client_sdk::{TripView, UpdateTrip, pb};
use identity::orgs::Org;
use identity::orgs::plans::{self, Resource};
use serde::Deserialize;
use serde_json::{Map, Value};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::access;
use super::holds::{wire_id, wire_legs};
use super::management_routes::{Management, TripReceipt};
use super::names::NamesId;
use super::open::{LayoutFile, file_warning};
use super::plan::{self, UpdatePlan};
use super::receipt::Outcome;
use super::stop_list::{self, ListedStop};
use super::views::{Rules, Stop, StopPatch, Suspension};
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
    /// All stops. They are matched to the old ones by id or station, then by name. An absent
    /// expected time keeps its value, and null removes it.
    #[serde(default)]
    #[schema(value_type = Vec<Stop>)]
    stops: Vec<ListedStop>,
    /// Changes single stops, instead of `stops`.
    #[serde(default)]
    stop_patches: Vec<StopPatch>,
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
    block: Option<NewBlock>,
    /// The ids of blocks to lift, such as those that belong to the old vehicle.
    #[serde(default)]
    unblock: Vec<String>,
    /// Zones that the bookings which lack a place may use, in order of preference.
    #[serde(default)]
    other_zones: Vec<OtherZone>,
    /// Takes rides off sale. Each replaces the suspension of its owner.
    #[serde(default)]
    suspend: Vec<Suspension>,
    /// The owners whose suspensions end.
    #[serde(default)]
    resume: Vec<String>,
    /// Consents to shorter rides for those that lose a stop, but not to taking a place.
    #[serde(default)]
    shorten_rides: bool,
    /// Keeps the bookings and payments that do not fit, with the places that exist for them. Ends
    /// the unpaid holds and blocks that do not fit, and accepts the plan's other losses.
    #[serde(default)]
    displace: bool,
    /// Like `displace`, but ends the bookings and payments that have `ends_if_forced` in the plan.
    #[serde(default)]
    force: bool,
    /// The `plan_id` of a preview, to apply exactly that plan.
    if_plan: Option<String>,
    /// The version that the trip must have.
    if_version: Option<u64>,
    if_names: Option<NamesId>,
}

/// Blocks places, also sold ones, whose owners then get others or do not fit. Its names and stops
/// are those after the update.
#[derive(Default, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
#[schema(as = UpdateBlock)]
struct NewBlock {
    seats: Vec<String>,
    /// A general-admission zone, instead of seats.
    zone: String,
    quantity: u32,
    reason: String,
    from_stop: Option<u16>,
    to_stop: Option<u16>,
}

impl NewBlock {
    fn into_wire(self) -> Result<pb::NewBlock> {
        Ok(pb::NewBlock {
            seats: self.seats,
            zone: self.zone,
            quantity: self.quantity,
            legs: wire_legs(self.from_stop, self.to_stop)?,
            reason: validate::line("block.reason", &self.reason, 0..=256)?,
        })
    }
}

/// The bookings that lack a place remember this, also for places that become free later.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = UpdateOtherZone)]
struct OtherZone {
    /// The zone that was sold. Absent for any.
    #[serde(default)]
    sold: String,
    allowed: String,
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
    /// Returns the forms for [`send_in_turn`], and the warnings of the layout file.
    async fn into_wire(self, call: &Management) -> Result<(Vec<pb::TripUpdate>, Vec<String>)> {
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
        let other_zone =
            |zone: OtherZone| pb::ZoneMapping { old_zone: zone.sold, new_zone: zone.allowed };
        let block_id = |id: &String| id.parse::<HoldId>().map(wire_id);
        let patches = self.stop_patches.iter().map(StopPatch::to_wire);
        let rules = self.rules.filter(|rules| !rules.fields.is_empty());
        let update = pb::TripUpdate {
            title: self.title.map(|title| validate::line("title", &title, 0..=256)).transpose()?,
            stops: self.stops.iter().map(ListedStop::to_wire).collect::<Result<_>>()?,
            stop_patches: patches.collect::<Result<_>>()?,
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
            block: self.block.map(NewBlock::into_wire).transpose()?,
            unblock: self.unblock.iter().map(block_id).collect::<Result<_, _>>()?,
            other_zones: self.other_zones.into_iter().map(other_zone).collect(),
            suspend: self.suspend.into_iter().map(Into::into).collect(),
            resume: self.resume,
        };
        if update == pb::TripUpdate::default() {
            let reason = "give a title, stops, stop_patches, rules, capacities, a layout, a block, \
                          unblock, other_zones, suspend, resume or departed_stops";
            return Err(Error::invalid("body", reason));
        }
        let forms = if self.stops.iter().any(ListedStop::leaves_out_a_time) {
            let trip = call.app.trips.current(&call.trip).await?;
            stop_list::forms(update, &self.stops, &trip.stops)
        } else {
            vec![update]
        };
        Ok((forms, warnings.unwrap_or_default()))
    }
}

/// Sends the first form of an update, and the next one only if that could not be used.
///
/// The forms depend on the trip, which the update changes. So the first attempt of a retried
/// request may have had another form, and only that one gets its answer again. Once an id is known
/// to be used, no form can run under it.
async fn send_in_turn<T, F>(
    forms: Vec<pb::TripUpdate>,
    send: impl Fn(pb::TripUpdate) -> F,
) -> Result<T>
where
    F: Future<Output = Result<T>>,
{
    let mut refusal = Error::key_reused();
    for form in forms {
        let is_patch = !form.stop_patches.is_empty();
        // Before cluster version 8 there are no patches, and they are stricter than a list.
        let needs_list =
            |error: &Error| error.is(pb::Code::NotSupported) || error.is(pb::Code::InvalidArgument);
        match send(form).await {
            Err(error) if error.is(pb::Code::IdReused) => {}
            Err(error) if is_patch && needs_list(&error) => refusal = error,
            result => return result,
        }
    }
    Err(refusal)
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
    let displace = body.displace;
    let version = body.if_version.unwrap_or(0);
    let plan = body.if_plan.as_deref().map_or(Ok(0), plan::parse_id)?;
    let names = NamesId::to_wire(body.if_names);
    let (forms, warnings) = body.into_wire(&call).await?;
    let send = |change| {
        let update =
            UpdateTrip::new(&call.trip, change).id(call.id).force(force).displace(displace);
        let update = update.if_version(version).if_plan(plan).if_names(names);
        call.run("trip.update", |client| client.update_trip(update))
    };
    let mut outcome = send_in_turn(forms, send).await?;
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
    let (forms, warnings) = body.into_wire(&call).await?;
    let send = |update| {
        let request = pb::PreviewUpdateRequest {
            trip_id: call.trip.to_string(),
            update: Some(update),
            page_token: query.page_token.clone(),
        };
        call.app.cluster.call(&call.trip, |client| client.preview_update_page(request))
    };
    let mut plan = UpdatePlan::from(send_in_turn(forms, send).await?);
    plan.warning = file_warning(&warnings);
    Ok(plan.into())
}
