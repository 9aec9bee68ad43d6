//! Routes that list, create and edit an organisation's trips and shows.

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Created, Data, IdempotencyKey, Json, Page, Paging, Path, Query};
use base::store::{Statement, sql};
use base::time::Time;
use base::validate;
use base::version::Version;
use client_sdk::{OpenTrip, new_command_id};
use futures::future::try_join_all;
use identity::audit;
use identity::orgs::plans::{self, Resource};
use identity::orgs::{self, Member, Staff, can};
use sales::catalog::edit::overrides::{self, Aspect};
use sales::catalog::edit::{self, ShowEdit};
use sales::catalog::facilities::{self, Facility, Need};
use sales::catalog::known_prices::{self, Siblings};
use sales::catalog::local::{Day, TimeOfDay};
use sales::catalog::pricing::Price;
use sales::catalog::publish::{self, Origin};
use sales::catalog::show_view::ShowView;
use sales::catalog::shows::{self, Show, TripState};
use sales::catalog::time_zones;
use sales::orders::reads;
use sales::orders::trip_refunds::TripRefunds;
use sales::orders::unrefunded::Unrefunded;
use sales::pricing::{Depth, PriceReview};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::crew::{self, CrewMember};
use super::{buses, lines, named_in, overlaps, sold};
use crate::app::{App, Routes};
use crate::hold_acceptance::HoldAcceptance;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_catalog_trips, create_catalog_trip))
        .routes(routes!(get_catalog_trip, update_catalog_trip))
        .routes(routes!(assign_crew))
}

#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum CatalogState {
    OnSale,
    /// Its event is not published.
    Hidden,
    /// A zone has no price.
    Unpriced,
    Departed,
    Cancelled,
    /// Deleted from the cluster before it ran.
    Removed,
}

#[derive(Serialize, ToSchema)]
pub(super) struct CatalogTrip {
    #[serde(flatten)]
    pub(super) show: ShowView,
    state: CatalogState,
    /// Whether the cluster accepts holds, which `state` does not consider. Null if the trip is
    /// cancelled or archived, or the cluster did not answer.
    sale_state: Option<HoldAcceptance>,
    /// Null unless the trip's rules have this time.
    sale_opens_at: Option<Time>,
    /// How many stops the trip has left. The last stop counts as left on arrival.
    departed_stops: usize,
    cancel_reason: Option<String>,
    /// Present if the trip is cancelled, and the ride of some bookings was over by then. A list of
    /// trips leaves it out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) unrefunded: Option<Unrefunded>,
    /// Present if the trip is cancelled or ends early. A list of trips leaves it out.
    #[serde(skip_serializing_if = "Option::is_none")]
    refunds: Option<TripRefunds>,
    prices: Vec<Price>,
    /// Changes with `prices` and `use_fare_table`. Pass it as `if_prices_version`.
    prices_version: Version,
    zones: Vec<String>,
    /// The zones that keep the trip off sale until they get a price. They are not in `zones`.
    unpriced_zones: Vec<String>,
    /// The tickets that are off sale for want of a price, and why. A list of trips checks the price
    /// rules for fewer rides.
    price_review: PriceReview,
    capacity: u32,
    /// Tickets sold through any interface, over all legs.
    tickets: i64,
    /// Those that the shop sold.
    shop_tickets: i64,
    /// False if `tickets` counts only the shop's, because the trip is cancelled or archived, or the
    /// cluster did not answer.
    tickets_from_cluster: bool,
    /// The passengers who lack a place, whoever sold it. Null unless `tickets_from_cluster`, or
    /// this is a single cancelled trip that has kept bookings.
    displaced: Option<u32>,
    bus_id: Option<String>,
    plate: Option<String>,
    /// Names another trip that needs the vehicle at the same time.
    vehicle_conflict: Option<String>,
    /// Names another show that needs the hall at the same time.
    hall_conflict: Option<String>,
    route_id: Option<String>,
    /// Whether the route's fare table, if there is one, takes precedence over `prices`.
    use_fare_table: bool,
    schedule_id: Option<String>,
    /// Whether it has a schedule and no overrides.
    follows_schedule: bool,
    /// The aspects that were edited on this trip. It follows its schedule in the others.
    overrides: Vec<Aspect>,
    /// Changes with `crew`. Pass it as `if_version` to assign another.
    crew_version: Version,
    crew: Vec<CrewMember>,
}

async fn view(app: &App, show: &Show, depth: Depth) -> Result<CatalogTrip> {
    let plate = sql!("SELECT plate FROM buses WHERE id = $1", show.bus_id);
    let crew = crew::of_trip(&app.store.reader, show).await?;
    let shop_tickets = reads::tickets_sold(&app.store, &show.id).await?;
    let live = sold::read(app, show).await;
    let trip = live.as_ref().map(|it| &it.0);
    let tickets = live.as_ref().map(|it| it.1);
    let last_departure = show.terms.left_at(show.terms.leg_count() - 1);
    let overrides = overrides::of(&app.store, show).await?;
    let conflict = overlaps::of_show(app, show).await?;
    let (hall_conflict, vehicle_conflict) = match Facility::of(show) {
        Some(Facility::Hall(_)) => (conflict, None),
        _ => (None, conflict),
    };
    Ok(CatalogTrip {
        show: ShowView::load(app, show).await?,
        state: match show.trip_state {
            TripState::Cancelled => CatalogState::Cancelled,
            _ if show.has_departed(show.terms.leg_count() - 1) => CatalogState::Departed,
            TripState::Removed => CatalogState::Removed,
            TripState::Unpriced => CatalogState::Unpriced,
            TripState::Open if show.is_listed() => CatalogState::OnSale,
            TripState::Open => CatalogState::Hidden,
        },
        sale_state: trip.map(|trip| HoldAcceptance::of(trip, last_departure)),
        sale_opens_at: trip.and_then(|trip| Time::from_wire(trip.rules?.sale_opens_at_ms)),
        departed_stops: show.departed_stops(),
        cancel_reason: show.cancel_reason.clone(),
        unrefunded: None,
        refunds: None,
        prices: show.terms.offer().prices,
        prices_version: edit::prices_version(show),
        zones: show.terms.all_zones().map(|it| it.name.clone()).collect(),
        unpriced_zones: show.terms.unpriced.iter().cloned().collect(),
        price_review: PriceReview::of(app, show, depth).await?,
        capacity: show.terms.capacity,
        tickets: tickets.unwrap_or(shop_tickets),
        shop_tickets,
        tickets_from_cluster: tickets.is_some(),
        displaced: trip.map(|trip| trip.displaced.as_ref().map_or(0, |it| it.passengers)),
        bus_id: show.bus_id.clone(),
        plate: plate.optional::<(String,)>(&app.store.reader).await?.map(|(plate,)| plate),
        vehicle_conflict,
        hall_conflict,
        route_id: show.route_id.clone(),
        use_fare_table: !show.terms.ignores_fare_table,
        schedule_id: show.schedule_id.clone(),
        follows_schedule: show.schedule_id.is_some() && overrides.is_empty(),
        overrides,
        crew_version: Version::of(&crew),
        crew,
    })
}

pub(super) async fn own(app: &App, staff: &Member, id: &str) -> Result<Show> {
    shows::of_org(&app.store, &staff.org.id, id).await
}

pub(super) async fn present(app: &App, staff: &Member, id: &str) -> Result<CatalogTrip> {
    let show = own(app, staff, id).await?;
    let unrefunded = Unrefunded::of(app, &show).await?;
    let trip = view(app, &show, Depth::Full).await?;
    let displaced = sold::stranded(app, &show).await.or(trip.displaced);
    let ends_early = show.terms.stops.last().is_some_and(|stop| stop.no_alighting);
    let mut refunds = None;
    if ends_early || show.trip_state == TripState::Cancelled {
        refunds = Some(TripRefunds::of(&app.store, &show).await?);
    }
    Ok(CatalogTrip { unrefunded, refunds, displaced, ..trip })
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct TripFilter {
    /// The day of the first departure, in the organisation's time zone. Without it, the trips that
    /// have not left their last boarding stop more than six hours ago.
    #[param(inline)]
    date: Option<Day>,
    /// False lists only the trips whose start is still to come. True lists the others, latest
    /// first.
    started: Option<bool>,
    /// Text in the title or the stops.
    #[param(max_length = 200)]
    q: Option<String>,
    bus_id: Option<String>,
    schedule_id: Option<String>,
    event_id: Option<String>,
    route_id: Option<String>,
    /// A user in the crew.
    crew: Option<String>,
}

/// Applies the optional filters to the shows of a `$period`, which is read through an index.
macro_rules! filtered {
    ($period:literal) => {
        concat!(
            "(",
            $period,
            ") AS shows WHERE (trip_state <> 'removed'
                OR listed_until < $4 AND COALESCE(schedule_revision, 1) <> 0)
            AND",
            sales::search_text_matches!("$5"),
            "AND ($6 IS NULL OR bus_id = $6)
            AND ($7 IS NULL OR schedule_id = $7) AND ($8 IS NULL OR event_id = $8)
            AND ($10 IS NULL OR route_id = $10)
            AND ($11 IS NULL OR $11 = CASE WHEN starts_at <= $4 THEN 1 ELSE 0 END)
            AND ($9 IS NULL OR EXISTS (SELECT 1 FROM crew WHERE user_id = $9
                AND subject_id = COALESCE(
                    (SELECT MIN(own.subject_id) FROM crew own WHERE own.subject_id = shows.id),
                    shows.schedule_id)))"
        )
    };
}

const BY_START: &str =
    filtered!("SELECT * FROM shows WHERE tenant_id = $1 AND starts_at BETWEEN $2 AND $3");
const BY_LAST_DEPARTURE: &str = filtered!(
    "SELECT * FROM shows WHERE tenant_id = $1 AND listed_until BETWEEN $2 AND $3
    UNION ALL SELECT * FROM shows WHERE tenant_id = $1 AND listed_until IS NULL"
);

impl TripFilter {
    async fn select(&self, app: &App, staff: &Member, paging: Paging) -> Result<Page<Show>> {
        let now = Time::now();
        let (source, from, until) = if let Some(Day(day)) = self.date {
            let zone = time_zones::parse("time_zone", &staff.org.time_zone)?;
            let start = |day: jiff::civil::Date| {
                let start = day.to_zoned_datetime(zone.clone()).map_err(Error::internal);
                start.map(|start| start.timestamp().as_millisecond())
            };
            (BY_START, start(day)?, start(gtfs::add_days(day, 1))? - 1)
        } else {
            (BY_LAST_DEPARTURE, now.minus_s(6 * 3600).0, i64::MAX)
        };
        let text = validate::line("q", self.q.as_deref().unwrap_or(""), 0..=200)?;
        let pattern = shows::like_pattern(&text);
        let bind = |statement: Statement| {
            let statement = statement.bind(&staff.org.id).bind(&from).bind(&until);
            let ids = [&self.bus_id, &self.schedule_id, &self.event_id, &self.crew, &self.route_id];
            let statement = statement.bind(&now).bind(&pattern);
            let statement = ids.into_iter().fold(statement, |all, id| all.bind(id));
            statement.bind(&self.started.map(u32::from))
        };
        // With `NULLS LAST`, SQLite would read all past shows in the order of an index.
        let order = match self.started {
            Some(true) => "starts_at IS NULL, starts_at DESC, id",
            _ => "starts_at IS NULL, starts_at, id",
        };
        paging.select(&app.store, source, order, bind).await
    }
}

/// List the organisation's trips and shows by start time
#[utoipa::path(get, path = "/api/v1/catalog/trips", security(("token" = ["staff:view"])),
    params(TripFilter, Paging), responses((status = 200, body = Page<CatalogTrip>)))]
async fn list_catalog_trips(
    State(app): State<App>,
    staff: Staff<can::View>,
    Query(filter): Query<TripFilter>,
    Query(paging): Query<Paging>,
) -> Result<Page<CatalogTrip>> {
    let page = filter.select(&app, &staff, paging).await?;
    let views = Vec::from_iter(page.data.iter().map(|show| view(&app, show, Depth::Quick)));
    Ok(page.with(try_join_all(views).await?))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct CatalogTripRequest {
    route_id: String,
    bus_id: String,
    /// The date and time at the route's first stop.
    date: Day,
    departure: TimeOfDay,
    /// The default is the route's name.
    title: Option<String>,
    /// The default is the organisation's.
    currency: Option<String>,
    /// Without the permission `pricing`, those of an upcoming trip of the route.
    prices: Vec<Price>,
    #[serde(default)]
    waiting_room: bool,
    /// Fails with `VEHICLE_BUSY` if the vehicle has another trip at the same time.
    /// False allows that.
    #[schema(default = true)]
    if_vehicle_free: Option<bool>,
}

/// Put a single trip on sale
#[utoipa::path(post, path = "/api/v1/catalog/trips", security(("token" = ["staff:catalog"])),
    responses((status = 201, body = Data<CatalogTrip>)))]
async fn create_catalog_trip(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    key: IdempotencyKey,
    Json(body): Json<CatalogTripRequest>,
) -> Result<Created<CatalogTrip>> {
    let db = &app.store.reader;
    let org = &staff.org;
    let line = named_in("route_id", lines::get(db, &org.id, &body.route_id).await)?;
    let bus = named_in("bus_id", buses::get(db, &org.id, &body.bus_id).await)?;
    let currency = body.currency.as_ref().unwrap_or(&org.currency);
    let mut offer = bus
        .offer(&app.config, currency, &body.prices, body.waiting_room)?
        .time_zones(line.time_zones());
    let siblings = Siblings::Route(&line.id);
    offer.prices = known_prices::for_new(&app, &staff, siblings, &offer, &bus.zones).await?;
    let title = lines::title("title", body.title.as_ref().unwrap_or(&line.name))?;
    let departure = line.departure(body.date, body.departure)?;
    if departure.has_passed() {
        return Err(Error::invalid("date", "the departure must be in the future"));
    }
    plans::check(&app, org, Resource::Places, bus.capacity.into())?;
    let unique = key.command_id(&staff.user.id).unwrap_or_else(new_command_id);
    let trip = org.trip_id(&format!("trip/{unique}"))?;
    let id = shows::id_of(trip.as_str());
    let stops = line.stops_from(departure);
    // A retry must not be refused for what has happened since.
    let is_new = shows::find(&app.store, &id).await?.is_none();
    let mut need = None;
    if is_new {
        line.check_time_zones(org)?;
    }
    if is_new && body.if_vehicle_free != Some(false) {
        need = Some(Need::of_new_trip(Facility::Vehicle(&bus.id), &org.id, &id, &title, &stops));
    }
    let open =
        OpenTrip::with_wire_layout(&trip, bus.wire_layout().await?).title(&title).stops(stops);
    let origin = Origin { bus: Some(&bus.id), route: Some(&line.id), ..Origin::default() };
    let create = async {
        plans::with_trip(&app, org, &trip, super::open_trip(&app, open)).await?;
        publish::all(&app, std::slice::from_ref(&trip), &offer, origin).await
    };
    if facilities::if_free(&app, need, Box::pin(create)).await? > 0 {
        let details = json!({"route_id": line.id, "bus_id": bus.id, "prices": offer.prices});
        audit::submit(&app.store, staff.actor(), "show.create", &id, details).await?;
    }
    present(&app, &staff, &id).await.map(Created)
}

/// Read a trip or show of the organisation
#[utoipa::path(get, path = "/api/v1/catalog/trips/{id}", security(("token" = ["staff:view"])),
    responses((status = 200, body = Data<CatalogTrip>)))]
async fn get_catalog_trip(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path(id): Path<String>,
) -> Result<Data<CatalogTrip>> {
    Ok(present(&app, &staff, &id).await?.into())
}

/// Change a trip's title, stops, times or prices, and notify its passengers
#[utoipa::path(put, path = "/api/v1/catalog/trips/{id}", security(("token" = ["staff:catalog"])),
    responses((status = 200, body = Data<CatalogTrip>)))]
async fn update_catalog_trip(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    Json(body): Json<ShowEdit>,
) -> Result<Data<CatalogTrip>> {
    let show = own(&app, &staff, &id).await?;
    body.ensure_allowed(&staff)?;
    edit::apply(&app, staff.actor(), &show, body).await?;
    Ok(present(&app, &staff, &id).await?.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct CrewRequest {
    /// An empty list gives the trip the crew of its schedule.
    crew: Vec<CrewMember>,
    /// The `crew_version` that was edited. Any other fails with `VERSION_MISMATCH`.
    if_version: Option<Version>,
}

/// Assign staff to a trip
#[utoipa::path(put, path = "/api/v1/catalog/trips/{id}/crew",
    security(("token" = ["staff:fleet"])), responses((status = 200, body = Data<CatalogTrip>)))]
async fn assign_crew(
    State(app): State<App>,
    staff: Staff<can::Fleet>,
    Path(id): Path<String>,
    Json(body): Json<CrewRequest>,
) -> Result<Data<CatalogTrip>> {
    let show = own(&app, &staff, &id).await?;
    let mut tx = app.store.begin().await?;
    orgs::lock(&mut tx, &staff.org.id).await?;
    Version::of(&crew::of_trip(&mut *tx, &show).await?).require(body.if_version)?;
    crew::replace(&mut tx, &staff.org.id, &id, &body.crew).await?;
    audit::record(&mut tx, staff.actor(), "show.crew", &id, json!({"crew": body.crew})).await?;
    tx.commit().await?;
    Ok(view(&app, &show, Depth::Full).await?.into())
}
