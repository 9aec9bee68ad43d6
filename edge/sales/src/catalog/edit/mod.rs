//! Changes to a show that is on sale. The cluster changes first, and the sync does the rest.

pub mod overrides;
pub mod times;

use base::crash;
use base::error::{Code, Error, Result};
use base::jobs::Payload as _;
use base::store::sql;
use base::time::Time;
use base::turns::Turn;
use base::validate;
use base::version::Version;
use client_sdk::{CancelTrip, TripView, UpdateTrip, pb};
use gateway::inventory::views::{Stop, StopPatch};
use identity::audit::{self, Actor};
use identity::orgs::{Member, Permission};
use serde::Deserialize;
use serde_json::json;
use utoipa::ToSchema;

use self::overrides::Aspect;
use super::facilities::{self, Facility, Need};
use super::names::NamesId;
use super::plan::{self, ChangePlan};
use super::pricing::{self, Price};
use super::progress::Progress;
use super::shows::{self, Offer, Show, TripState};
use super::swap_prices::{self, SwapPrices};
use super::sync::{self, FollowShow};
use super::{fare_tables, free_fares, known_prices};
use crate::app::App;

/// Absent fields keep their value. Amounts that buyers have agreed to stay.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"prices": [{"amount": 2500}]}))]
pub struct ShowEdit {
    /// For a journey. The shows of an event have its name.
    title: Option<String>,
    /// For a journey: all stops, matched to the old ones by id, station or name. If none of
    /// their times was edited, a delay stays.
    stops: Option<Vec<Stop>>,
    /// For a journey: changes of single stops, instead of `stops`.
    #[serde(default)]
    stop_patches: Vec<StopPatch>,
    /// For an event's show. Without `ends_at`, the show keeps its length.
    starts_at: Option<Time>,
    ends_at: Option<Time>,
    /// Staff need the permission `pricing` for this and for `use_fare_table`.
    prices: Option<Vec<Price>>,
    /// Whether the route's fare table takes precedence over `prices`. If absent, changed prices
    /// replace the table.
    use_fare_table: Option<bool>,
    waiting_room: Option<bool>,
    /// The time zone in which all its times are shown. They keep their instants. A trip of a
    /// schedule has the zones of its route.
    #[schema(example = "Europe/Berlin")]
    time_zone: Option<String>,
    /// Fails with `VEHICLE_BUSY` if the vehicle has another trip at the same time.
    /// False allows that.
    #[schema(default = true)]
    if_vehicle_free: Option<bool>,
    /// Fails with `HALL_BUSY` if the hall has another show at the same time.
    /// False allows that.
    #[schema(default = true)]
    if_hall_free: Option<bool>,
    /// Consents to the preview's losses. Bookings that do not fit the new stops are kept, with a
    /// shorter ride or none. Unpaid reservations that do not fit end.
    #[serde(default)]
    force: bool,
    /// Consents to shorter rides alone.
    #[serde(default)]
    shorten_rides: bool,
    /// The `plan_id` of a preview. The edit is refused if it would have other effects.
    plan_id: Option<String>,
    /// The `names_id` of the show whose zones and stops the edit names.
    if_names: Option<NamesId>,
    /// The `prices_version` that was edited. Any other fails with `VERSION_MISMATCH`.
    if_prices_version: Option<Version>,
}

/// The version of what a form for a show's prices replaces.
pub fn prices_version(show: &Show) -> Version {
    Version::of(&(show.terms.offer().prices, show.terms.ignores_fare_table))
}

impl ShowEdit {
    fn is_repriced(&self) -> bool {
        self.prices.is_some() || self.use_fare_table.is_some()
    }

    /// The rights of an organizer or an admin do not depend on a staff role, so they skip this.
    pub fn ensure_allowed(&self, staff: &Member) -> Result<()> {
        if self.is_repriced() && !staff.may(Permission::Pricing) {
            return Err(known_prices::refusal(staff, "prices"));
        }
        Ok(())
    }

    /// What the show needs for the `new` stops. `None` if they are empty, or if the request allows
    /// an overlap.
    fn need<'a>(&self, show: &'a Show, old: &[pb::Stop], new: &[pb::Stop]) -> Option<Need<'a>> {
        let facility = Facility::of(show)?;
        let if_free = match facility {
            Facility::Vehicle(_) => self.if_vehicle_free,
            Facility::Hall(_) => self.if_hall_free,
        };
        let is_checked = !new.is_empty() && if_free != Some(false);
        is_checked.then(|| Need::of_change(facility, show, old, new))
    }

    fn to_update(&self, event: bool, trip: &pb::GetTripResponse) -> Result<pb::TripUpdate> {
        let mut stops = Vec::new();
        let stop_patches = self.stop_patches.iter().map(StopPatch::to_wire);
        let stop_patches: Vec<_> = stop_patches.collect::<Result<_>>()?;
        if event && (self.title.is_some() || self.stops.is_some() || !stop_patches.is_empty()) {
            return Err(Error::invalid("body", "an event's show has no title or stops of its own"));
        }
        if let Some(given) = &self.stops {
            stops = given.iter().map(Stop::to_wire).collect::<Result<_>>()?;
            times::check("stops", trip, &stops)?;
            stops = times::keeping_delay(trip, stops);
        }
        if self.starts_at.is_some() || self.ends_at.is_some() {
            if !event {
                return Err(Error::invalid("starts_at", "a journey's times are in its stops"));
            }
            stops = self.rescheduled(trip)?;
        }
        let title = self.title.as_ref().map(|title| validate::line("title", title, 1..=200));
        let shorten_rides = self.shorten_rides && !(stops.is_empty() && stop_patches.is_empty());
        Ok(pb::TripUpdate {
            title: title.transpose()?,
            stops,
            stop_patches,
            shorten_rides,
            ..Default::default()
        })
    }

    fn rescheduled(&self, trip: &pb::GetTripResponse) -> Result<Vec<pb::Stop>> {
        let mut stops = Vec::from_iter(trip.stops.iter().map(shows::as_expected));
        if let Some(start) = self.starts_at {
            if start.has_passed() {
                return Err(Error::invalid("starts_at", "must be in the future"));
            }
            let by_ms = start.0 - stops[0].departure_ms.cast_signed();
            times::shift(&mut stops, 0, by_ms);
            stops[0].departure_ms = Time::to_wire(Some(start));
        }
        if let (Some(end), Some(last)) = (self.ends_at, stops.last_mut()) {
            last.arrival_ms = Time::to_wire(Some(end));
        }
        times::check("ends_at", trip, &stops).map(|()| stops)
    }
}

/// The show's trip as it is now.
pub async fn own_trip(app: &App, show: &Show) -> Result<pb::GetTripResponse> {
    let id = &show.trip_id;
    let trip = app.cluster.call(id, |client| client.trip(id, TripView::default())).await?;
    if !show.terms.describe(&trip) {
        return Err(Error::not_found("trip"));
    }
    Ok(trip)
}

/// The show's trip as it is now, unless it has ended.
pub async fn live_trip(app: &App, show: &Show) -> Result<pb::GetTripResponse> {
    let trip = own_trip(app, show).await?;
    if trip.cancelled {
        return Err(Code::TRIP_CANCELLED.error("the trip is cancelled"));
    }
    Ok(trip)
}

#[base::boxed]
pub async fn preview(app: &App, show: &Show, edit: &ShowEdit) -> Result<ChangePlan> {
    let trip = live_trip(app, show).await?;
    let mut change = edit.to_update(show.event_id.is_some(), &trip)?;
    // An edit of prices alone would be an empty update.
    change.title.get_or_insert(trip.title);
    let plan = plan::preview(app, &show.trip_id, change).await?;
    if let Some(need) = edit.need(show, &trip.stops, &plan.stops) {
        need.check(app).await?;
    }
    let plan = ChangePlan::from(plan);
    plan.labelled(app, show, None).await
}

/// Waits for this process's other edits of the show, and reads it again. Of two edits of the same
/// version, the second then finds the first.
pub(crate) async fn take_turn<'a>(app: &'a App, show: &Show) -> Result<(Turn<'a>, Show)> {
    let turn = app.show_turns.take(show.id.clone(), app.config.http.timeout()).await;
    Ok((turn, shows::get(&app.store, &show.id).await?))
}

pub async fn apply(app: &App, actor: Actor<'_>, show: &Show, edit: ShowEdit) -> Result<()> {
    let (_turn, show) = &take_turn(app, show).await?;
    let trip = live_trip(app, show).await?;
    let names_id = NamesId::from_wire(trip.names_id);
    NamesId::check(edit.if_names, names_id)?;
    prices_version(show).require(edit.if_prices_version)?;
    let change = edit.to_update(show.event_id.is_some(), &trip)?;
    let mut new_stops = change.stops.clone();
    if !change.stop_patches.is_empty() {
        new_stops = plan::preview(app, &show.trip_id, change.clone()).await?.stops;
        times::check("stop_patches", &trip, &new_stops)?;
    }
    let mut details = json!({
        "title": change.title,
        "times_or_stops": !new_stops.is_empty(),
        "prices": edit.prices,
        "waiting_room": edit.waiting_room,
        "force": edit.force,
    });
    if let Some(used) = edit.use_fare_table {
        details["use_fare_table"] = used.into();
    }
    let mut offer = show.terms.offer();
    if let Some(prices) = edit.prices.clone() {
        pricing::check(&prices, &Vec::from_iter(trip.zones.iter().map(|zone| &*zone.zone)))?;
        pricing::check_payable(&app.config, &offer.currency, &prices)?;
        offer.set_prices(prices);
        offer.set_zones(names_id, trip.zones.iter().map(|zone| zone.zone.clone()));
    }
    offer.ignores_fare_table = ignores_fare_table(app, show, &trip, &edit).await?;
    offer.waiting_room = edit.waiting_room.unwrap_or(offer.waiting_room);
    if let Some(zone) = &edit.time_zone {
        if show.schedule_id.is_some() {
            return Err(Error::invalid("time_zone", "change it in the stops of the trip's route"));
        }
        offer = offer.time_zone(zone)?;
        details["time_zone"] = zone.as_str().into();
    }
    let aspects = changed_aspects(show, &trip, change.title.as_ref(), &new_stops, &offer);
    let has_new_offer =
        edit.is_repriced() || edit.waiting_room.is_some() || edit.time_zone.is_some();
    let offer = has_new_offer.then_some(&offer);
    let request =
        UpdateTrip::new(&show.trip_id, change).displace(edit.force).if_names(trip.names_id);
    let request = request.if_plan(plan::parse_id(edit.plan_id.as_deref())?);
    let need = edit.need(show, &trip.stops, &new_stops);
    let change = update_alone(app, show, request, offer, &aspects);
    facilities::if_free(app, need, Box::pin(change)).await?;
    audit::submit(&app.store, actor, "show.update", &show.id, details).await
}

async fn ignores_fare_table(
    app: &App,
    show: &Show,
    trip: &pb::GetTripResponse,
    edit: &ShowEdit,
) -> Result<bool> {
    match (edit.use_fare_table, &edit.prices) {
        (Some(used), _) => Ok(!used),
        (None, Some(prices)) if differs_in_price(show, trip, prices) => {
            let zones = Vec::from_iter(trip.zones.iter().map(|zone| zone.zone.clone()));
            free_fares::check_leaving_table(app, show, prices, &zones).await?;
            Ok(true)
        }
        // These may be meant to replace the table, or come from a form that was not edited.
        (None, Some(_)) if fare_tables::applies(app, show).await? => Err(Error::invalid(
            "use_fare_table",
            "is required, because the route's fare table takes precedence over these prices; \
            false charges them instead",
        )),
        (None, _) => Ok(show.terms.ignores_fare_table),
    }
}

fn differs_in_price(show: &Show, trip: &pb::GetTripResponse, prices: &[Price]) -> bool {
    let zones = Vec::from_iter(trip.zones.iter().map(|zone| zone.zone.clone()));
    pricing::differ(&show.terms.offer().prices, prices, &zones)
}

/// Forms send back values that were not edited, and those override nothing.
fn changed_aspects(
    show: &Show,
    trip: &pb::GetTripResponse,
    title: Option<&String>,
    stops: &[pb::Stop],
    offer: &Offer,
) -> Vec<Aspect> {
    let leaves_table = offer.ignores_fare_table && !show.terms.ignores_fare_table;
    let zones = Vec::from_iter(trip.zones.iter().map(|zone| zone.zone.clone()));
    let is_repriced = differs_in_price(show, trip, &offer.prices)
        || pricing::differ_in_sale(&show.terms.offer().prices, &offer.prices, &zones);
    let mut aspects = Aspect::select([
        (Aspect::Title, title.is_some_and(|title| *title != trip.title)),
        (Aspect::Prices, leaves_table || is_repriced),
        (Aspect::WaitingRoom, offer.waiting_room != show.terms.waiting_room),
    ]);
    if !stops.is_empty() {
        aspects.extend(times::differences(&trip.stops, stops));
    }
    aspects
}

/// Updates the trip, and then its show and bookings.
pub async fn update(app: &App, request: UpdateTrip, offer: Option<&Offer>) -> Result<()> {
    let trip = request.trip.clone();
    send(app, request).await?;
    sync::run(app, &trip, offer).await
}

/// Like [`update`], and keeps the trip's schedule from overwriting these aspects.
pub async fn update_alone(
    app: &App,
    show: &Show,
    request: UpdateTrip,
    offer: Option<&Offer>,
    aspects: &[Aspect],
) -> Result<()> {
    match request.update.layout.as_ref().zip(offer) {
        Some((layout, offer)) => {
            let prices = SwapPrices::new(layout, offer);
            Box::pin(send_swap(app, show, request, prices)).await?;
        }
        None => send(app, request).await?,
    }
    overrides::add(&app.store, show, aspects).await?;
    sync::run(app, &show.trip_id, offer).await
}

/// Records the prices first, so that they apply whichever task sees the new layout first.
async fn send_swap(app: &App, show: &Show, request: UpdateTrip, prices: SwapPrices) -> Result<()> {
    swap_prices::store(app, &show.id, Some(prices)).await?;
    let result = send(app, request).await;
    let is_refused = result.as_ref().is_err_and(|error| error.status() < 500);
    if is_refused {
        swap_prices::store(app, &show.id, None).await?;
    }
    result.inspect(|()| crash::point("layout_swapped"))
}

/// The cluster's hint names its own kinds of consent. The shop has one, which keeps bookings.
fn with_own_hint(mut error: Error) -> Error {
    if let Some((cause, _)) = error.message.split_once("; set displace") {
        error.message = format!(
            "{cause}; where a change has force, it consents to that and keeps the bookings"
        );
    }
    error
}

/// Updates the trip in the cluster, unless the change is empty.
pub async fn send(app: &App, request: UpdateTrip) -> Result<()> {
    let trip = &request.trip.clone();
    if request.update != pb::TripUpdate::default() {
        match app.cluster.call(trip, |client| client.update_trip(request)).await {
            // An earlier attempt was applied, so this one was computed from its result.
            Err(error) if error.is(pb::Code::IdReused) => {}
            Err(error) if error.is(pb::Code::BookingsAffected) => return Err(with_own_hint(error)),
            result => drop(result?),
        }
        app.trips.record_update(trip).await;
    }
    Ok(())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ShowCancellation {
    /// Shown to the passengers.
    #[schema(max_length = 200)]
    reason: Option<String>,
    /// The trip never left, or the show never began, so bookings whose times have passed are
    /// refunded too. It can follow a cancellation without it.
    #[serde(default)]
    not_departed: bool,
    /// The trip has run, so the rides that are over get no refund. Once a booking's ride or
    /// show is over by its times, a cancellation needs this or `not_departed`.
    #[serde(default)]
    ran: bool,
    /// Keeps the bookings without a place, so that staff can rebook them. Those that are left are
    /// refunded when their ride would be over, or by a second cancellation without this.
    #[serde(default)]
    keep_bookings: bool,
}

impl ShowCancellation {
    pub(crate) fn never_departed() -> Self {
        Self { reason: None, not_departed: true, ran: false, keep_bookings: false }
    }

    /// Refuses to keep money only because the timetable says that rides were over.
    async fn check(&self, app: &App, show: &Show) -> Result<()> {
        if self.ran && self.not_departed {
            return Err(Error::invalid("ran", "cannot be combined with not_departed"));
        }
        let is_known = show.terms.correction().is_some() || show.trip_state == TripState::Cancelled;
        if self.ran || self.not_departed || is_known {
            return Ok(());
        }
        let needs_answer = if show.has_departed(show.terms.leg_count()) {
            // The cluster has this rule, but would refuse only after the cancellation was recorded.
            let (_, holds) = app.cluster.trip_with_holds(&show.trip_id).await?;
            holds.iter().any(|hold| hold.state() == pb::HoldState::Confirmed)
        } else {
            app.hooks()?.must_ask_if_run(show).await?
        };
        if needs_answer {
            let reason = "the times of booked rides have passed; set ran if the trip or show took \
                place, or not_departed to refund its bookings";
            return Err(Error::invalid("ran", reason));
        }
        Ok(())
    }
}

/// Repeating it changes nothing.
pub async fn cancel(
    app: &App,
    actor: Actor<'_>,
    show: &Show,
    body: ShowCancellation,
) -> Result<()> {
    let reason = validate::line("reason", body.reason.as_deref().unwrap_or(""), 0..=200)?;
    let is_cancelled = show.trip_state == TripState::Cancelled;
    let never_departs = show.terms.correction().is_some_and(Progress::never_departs);
    // Bookings that have outlived the first cancellation end with this one.
    let has_bookings = own_trip(app, show).await?.displaced.is_some();
    if is_cancelled && !has_bookings && (never_departs || !body.not_departed) {
        return Ok(());
    }
    body.check(app, show).await?;
    let mut details = json!({"reason": reason});
    if body.ran {
        details["ran"] = true.into();
        app.hooks()?.record_as_run(show).await?;
    }
    if body.not_departed {
        details["not_departed"] = true.into();
    }
    if body.keep_bookings {
        details["keep_bookings"] = true.into();
    }
    let mut tx = app.store.begin().await?;
    let keeps_reason = is_cancelled && reason.is_empty();
    if !keeps_reason {
        // Stored first, because any process may be the one that notifies the passengers.
        let update = "UPDATE shows SET cancel_reason = NULLIF($2, '') WHERE id = $1";
        sql!(update, show.id, reason).execute(&mut *tx).await?;
    }
    audit::record(&mut tx, actor, "show.cancel", &show.id, details).await?;
    tx.commit().await?;
    let request = CancelTrip::new(&show.trip_id).not_departed(body.not_departed).ran(body.ran);
    send_cancellation(app, request.displace(body.keep_bookings)).await
}

pub async fn send_cancellation(app: &App, request: CancelTrip) -> Result<()> {
    let trip = &request.trip.clone();
    match app.cluster.call(trip, |client| client.cancel_trip(request)).await {
        Err(error) if error.code != Code::TRIP_CANCELLED => return Err(error),
        _ => app.trips.record_update(trip).await,
    }
    crash::point("trip_cancelled");
    sync::run(app, trip, None).await
}

/// Records the vehicle of a trip that has its layout already. `before` is the show before the swap.
#[base::boxed]
pub async fn assign_vehicle(app: &App, before: &Show, bus: &str) -> Result<()> {
    let show = shows::get(&app.store, &before.id).await?;
    let update = "UPDATE shows SET bus_id = $2 WHERE id = $1 AND (bus_id IS NULL OR bus_id <> $2)";
    let mut tx = app.store.begin().await?;
    let assigned = sql!(update, show.id, bus).execute(&mut *tx).await? == 1;
    sql!("UPDATE shows SET has_own_vehicle = 1 WHERE id = $1", show.id).execute(&mut *tx).await?;
    // The sync announces another layout. It cannot see a swap between vehicles of the same type.
    if assigned && before.bus_id.is_some() && !before.terms.was_swapped(&show.terms) {
        sql!("UPDATE shows SET swaps = swaps + 1 WHERE id = $1", show.id).execute(&mut *tx).await?;
        FollowShow(show.id).job(&show.tenant_id).unique().enqueue(&mut tx).await?;
    }
    app.store.commit_jobs(tx).await
}

/// Makes the trip use this route's fare table, and count for the route in reports.
pub async fn assign_route(app: &App, show: &Show, route: &str) -> Result<()> {
    if show.route_id.as_deref() != Some(route) {
        let update = sql!("UPDATE shows SET route_id = $2 WHERE id = $1", show.id, route);
        update.execute(&app.store.writer).await?;
        app.shows.invalidate();
    }
    Ok(())
}
