//! Routes for delays, vehicle swaps and cancellations. The catalog's sync notifies the passengers.

use std::collections::BTreeMap;

use axum::extract::State;
use base::error::{Code, Error, Result};
use base::http::{Data, IdempotencyKey, Json, Page, Paging, Path, Query};
use client_sdk::ids::CommandId;
use client_sdk::{UpdateTrip, new_command_id, pb};
use gateway::inventory::views::Stop;
use identity::audit;
use identity::orgs::plans::{self, Resource};
use identity::orgs::{Member, Permission, Staff, can};
use sales::catalog::edit::overrides::{self, Aspect};
use sales::catalog::edit::times::Delay;
use sales::catalog::edit::{self, ShowCancellation, ShowEdit};
use sales::catalog::facilities::{self, Facility, Need};
use sales::catalog::names::NamesId;
use sales::catalog::plan::{self, ChangePlan};
use sales::catalog::pricing::Price;
use sales::catalog::shows::{self, Show};
use sales::catalog::{known_prices, stop_indexes};
use sales::orders::unrefunded::{Unrefunded, UnrefundedBooking};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::reseat_routes::OtherZone;
use super::swap::{NewLayout, Swap};
use super::template::Template;
use super::trip_routes::{CatalogTrip, own, present};
use super::{buses, lines, named_in, schedules};
use crate::app::{App, Routes};

const MAX_DELAY_MINUTES: u32 = 7 * 24 * 60;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(preview_trip_update))
        .routes(routes!(delay_trip))
        .routes(routes!(preview_delay))
        .routes(routes!(follow_schedule))
        .routes(routes!(swap_vehicle))
        .routes(routes!(preview_vehicle_swap))
        .routes(routes!(cancel_catalog_trip))
        .routes(routes!(list_unrefunded_bookings))
}

/// Preview a change of a trip's stops or times (dry run)
#[utoipa::path(post, path = "/api/v1/catalog/trips/{id}/preview",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<ChangePlan>)))]
async fn preview_trip_update(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    Json(body): Json<ShowEdit>,
) -> Result<Data<ChangePlan>> {
    let show = own(&app, &staff, &id).await?;
    body.ensure_allowed(&staff)?;
    Ok(edit::preview(&app, &show, &body).await?.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct DelayRequest {
    /// Added to the present times. A negative number takes a delay back.
    #[schema(minimum = -10080, maximum = 10080)]
    minutes: i32,
    /// The index of the first stop that is left late. At the last stop, only the arrival is late.
    #[serde(default)]
    from_stop: u16,
    /// The arrival at `from_stop` is late too.
    #[serde(default)]
    from_arrival: bool,
    /// The vehicle is overdue and has not left `from_stop`. Without this, a departure that has
    /// passed never moves into the future, which would reopen sales and refunds.
    #[serde(default)]
    not_departed: bool,
    /// The `plan_id` of a preview. The delay is refused if it would have other effects.
    plan_id: Option<String>,
    /// The `names_id` of the trip that `from_stop` was chosen from.
    if_names: Option<NamesId>,
}

impl DelayRequest {
    async fn to_update(&self, app: &App, show: &Show) -> Result<UpdateTrip> {
        if !(1..=MAX_DELAY_MINUTES).contains(&self.minutes.unsigned_abs()) {
            return Err(Error::invalid("minutes", "must not be 0 or more than a week"));
        }
        let trip = edit::live_trip(app, show).await?;
        NamesId::check(self.if_names, NamesId::from_wire(trip.names_id))?;
        // The default delays the whole trip, wherever it begins.
        if self.from_stop > 0 {
            stop_indexes::check(app, show, self.if_names).await?;
        }
        if usize::from(self.from_stop) >= trip.stops.len() {
            return Err(Error::invalid("from_stop", "must be the index of a stop"));
        }
        let delay = Delay {
            stop: self.from_stop.into(),
            from_arrival: self.from_arrival,
            not_departed: self.not_departed || show.event_id.is_some(),
            reschedules: show.event_id.is_some(),
            by_ms: i64::from(self.minutes) * 60_000,
        };
        Ok(UpdateTrip::new(&show.trip_id, delay.to_update(&trip)?).if_names(trip.names_id))
    }
}

#[derive(Serialize, ToSchema)]
struct DelayPlan {
    #[serde(flatten)]
    plan: ChangePlan,
    /// All stops with their new times.
    stops: Vec<Stop>,
}

/// Preview a delay (dry run)
#[utoipa::path(post, path = "/api/v1/catalog/trips/{id}/delay/preview",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<DelayPlan>)))]
async fn preview_delay(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    Json(body): Json<DelayRequest>,
) -> Result<Data<DelayPlan>> {
    let show = own(&app, &staff, &id).await?;
    let change = body.to_update(&app, &show).await?.update;
    let plan = plan::preview(&app, &show.trip_id, change).await?;
    let stops = plan.stops.iter().map(|stop| Stop::from(&shows::as_expected(stop))).collect();
    Ok(DelayPlan { plan: plan.into(), stops }.into())
}

/// Delay a trip and notify its passengers
#[utoipa::path(post, path = "/api/v1/catalog/trips/{id}/delay",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<CatalogTrip>)))]
async fn delay_trip(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    key: IdempotencyKey,
    Json(body): Json<DelayRequest>,
) -> Result<Data<CatalogTrip>> {
    let show = own(&app, &staff, &id).await?;
    let command = key.command_id(&staff.user.id).unwrap_or_else(new_command_id);
    let request = body.to_update(&app, &show).await?.id(command);
    let request = request.if_plan(plan::parse_id(body.plan_id.as_deref())?);
    edit::update_alone(&app, &show, request, None, &[Aspect::Times]).await?;
    let details = json!({
        "minutes": body.minutes,
        "from_stop": body.from_stop,
        "from_arrival": body.from_arrival,
        "not_departed": body.not_departed,
    });
    audit::submit(&app.store, staff.actor(), "show.delay", &id, details).await?;
    Ok(present(&app, &staff, &id).await?.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct VehicleSwapRequest {
    bus_id: String,
    /// Needed if the vehicle has a zone that the trip's prices do not cover. A zone that replaces
    /// another one takes its price. Without the permission `pricing`, omit this: the zones without
    /// a price then stay off sale.
    prices: Option<Vec<Price>>,
    /// Consents to the preview's losses. Bookings that do not fit are kept as displaced. Unpaid
    /// reservations and blocks that do not fit end, and allocations shrink.
    #[serde(default)]
    force: bool,
    /// Zones of the vehicle that those without a place may use, in order of preference.
    #[serde(default)]
    other_zones: Vec<OtherZone>,
    /// The `block_id`s of the preview's `blocks` that belong to the old vehicle. They are lifted.
    #[serde(default)]
    unblock: Vec<String>,
    /// The vehicle's zone for a zone of the trip, where their names do not tell.
    #[serde(default)]
    zone_mapping: BTreeMap<String, String>,
    /// Fails with `VEHICLE_BUSY` if the vehicle has another trip at the same time.
    /// False allows that.
    #[schema(default = true)]
    if_vehicle_free: Option<bool>,
    /// The `plan_id` of a preview. The swap is refused if it would have other effects.
    plan_id: Option<String>,
}

impl VehicleSwapRequest {
    /// `None` if the request allows an overlap.
    fn need<'a>(&'a self, show: &'a Show) -> Option<Need<'a>> {
        let vehicle = Facility::Vehicle(&self.bus_id);
        (self.if_vehicle_free != Some(false)).then(|| Need::of_move(vehicle, show))
    }

    async fn plan(&self, app: &App, staff: &Member, show: &Show) -> Result<Swap> {
        let bus = buses::get(&app.store.reader, &staff.org.id, &self.bus_id).await;
        let bus = named_in("bus_id", bus)?;
        plans::check(app, &staff.org, Resource::Places, bus.capacity.into())?;
        edit::live_trip(app, show).await?;
        let layout = bus.wire_layout().await?;
        let prices = self.prices.as_deref();
        // In another vehicle, passengers keep the zone that they have paid for.
        let keep_seats = Some(show.bus_id.as_ref() == Some(&bus.id));
        let other_zones = self.other_zones.iter().map(OtherZone::to_wire).collect();
        let mut other = pb::TripUpdate { keep_seats, other_zones, ..Default::default() };
        for id in &self.unblock {
            let id = id.parse::<CommandId>();
            other = other
                .with_unblock(id.map_err(|_| Error::invalid("unblock", "must list block ids"))?);
        }
        let layout = NewLayout { layout, other };
        Swap::plan(app, staff, show, layout, &self.zone_mapping, prices).await
    }
}

/// Move a trip to another vehicle and notify its passengers
#[utoipa::path(post, path = "/api/v1/catalog/trips/{id}/vehicle",
    security(("token" = ["staff:fleet"])), responses((status = 200, body = Data<CatalogTrip>)))]
async fn swap_vehicle(
    State(app): State<App>,
    staff: Staff<can::Fleet>,
    Path(id): Path<String>,
    Json(body): Json<VehicleSwapRequest>,
) -> Result<Data<CatalogTrip>> {
    let show = own(&app, &staff, &id).await?;
    let plan_id = plan::parse_id(body.plan_id.as_deref())?;
    let swap = body.plan(&app, &staff, &show).await?;
    let change = async {
        swap.apply(&app, &show, body.force, plan_id).await?;
        edit::assign_vehicle(&app, &show, &body.bus_id).await
    };
    facilities::if_free(&app, body.need(&show), Box::pin(change)).await?;
    let mut details = json!({"bus_id": body.bus_id, "prices": body.prices, "force": body.force});
    if !body.unblock.is_empty() {
        details["unblock"] = json!(body.unblock);
    }
    if !body.other_zones.is_empty() {
        details["other_zones"] = json!(body.other_zones);
    }
    audit::submit(&app.store, staff.actor(), "show.swap_vehicle", &id, details).await?;
    Ok(present(&app, &staff, &id).await?.into())
}

/// Preview a vehicle swap (dry run)
#[utoipa::path(post, path = "/api/v1/catalog/trips/{id}/vehicle/preview",
    security(("token" = ["staff:fleet"])), responses((status = 200, body = Data<ChangePlan>)))]
async fn preview_vehicle_swap(
    State(app): State<App>,
    staff: Staff<can::Fleet>,
    Path(id): Path<String>,
    Json(body): Json<VehicleSwapRequest>,
) -> Result<Data<ChangePlan>> {
    let show = own(&app, &staff, &id).await?;
    let swap = body.plan(&app, &staff, &show).await?;
    if let Some(need) = body.need(&show) {
        need.check(&app).await?;
    }
    Ok(swap.preview(&app, &show).await?.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct FollowRequest {
    /// The overrides to drop. `prices` needs the permission `pricing`.
    aspects: Vec<Aspect>,
    /// Fails with `VEHICLE_BUSY` if the vehicle has another trip at the same time.
    /// False allows that.
    #[schema(default = true)]
    if_vehicle_free: Option<bool>,
}

/// Make a trip follow its schedule again. This is refused if bookings would not fit
#[utoipa::path(post, path = "/api/v1/catalog/trips/{id}/follow",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<CatalogTrip>)))]
async fn follow_schedule(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    Json(body): Json<FollowRequest>,
) -> Result<Data<CatalogTrip>> {
    let show = own(&app, &staff, &id).await?;
    let db = &app.store.reader;
    let org = &staff.org;
    let day = schedules::day_of(&show).filter(|_| schedules::is_upcoming(&show));
    let Some((schedule, day)) = show.schedule_id.as_ref().zip(day) else {
        return Err(Code::CONFLICT.error("this is not an upcoming trip of a schedule"));
    };
    if body.aspects.contains(&Aspect::Prices) && !staff.may(Permission::Pricing) {
        return Err(known_prices::refusal(&staff, "aspects"));
    }
    let aspects = Aspect::select(Aspect::ALL.map(|it| (it, body.aspects.contains(&it))));
    let schedule = schedules::get(db, &org.id, schedule).await?;
    let line = lines::get(db, &org.id, &schedule.route_id).await?;
    let template = Template::new(&app, org, &schedule, &line).await?;
    template.find_overrides(day, &show).await?;
    if body.if_vehicle_free == Some(false) {
        template.apply(day, &show, &aspects).await?;
    } else {
        template.apply_if_free(day, &show, &aspects).await?;
    }
    overrides::remove(&app.store, &show, &aspects).await?;
    let details = json!({"aspects": aspects});
    audit::submit(&app.store, staff.actor(), "show.follow_schedule", &id, details).await?;
    Ok(present(&app, &staff, &id).await?.into())
}

/// Cancel a trip, and notify and refund its passengers
#[utoipa::path(post, path = "/api/v1/catalog/trips/{id}/cancel",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<CatalogTrip>)))]
async fn cancel_catalog_trip(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    Json(body): Json<ShowCancellation>,
) -> Result<Data<CatalogTrip>> {
    edit::cancel(&app, staff.actor(), &own(&app, &staff, &id).await?, body).await?;
    let mut trip = present(&app, &staff, &id).await?;
    trip.show.warning = trip.unrefunded.as_ref().map(Unrefunded::warning);
    Ok(trip.into())
}

/// List the bookings of a cancelled trip that get no refund, because their ride was over
#[utoipa::path(get, path = "/api/v1/catalog/trips/{id}/unrefunded", params(Paging),
    security(("token" = ["staff:view"])),
    responses((status = 200, body = Page<UnrefundedBooking>)))]
async fn list_unrefunded_bookings(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path(id): Path<String>,
    Query(paging): Query<Paging>,
) -> Result<Page<UnrefundedBooking>> {
    let show = own(&app, &staff, &id).await?;
    paging.slice(UnrefundedBooking::list(&app, &show).await?)
}
