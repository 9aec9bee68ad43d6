//! Routes that manage seasons and hold the same places on all their trips.

use axum::extract::State;
use base::error::{Code, Error, Result};
use base::http::{Data, Empty, IdempotencyKey, Json, NoBody, NoQuery, Path, Query};
use base::store::sql;
use base::validate;
use client_sdk::ids::TripId;
use client_sdk::{HoldSeason, new_command_id, pb};
use identity::auth::Reader;
use identity::auth::api_keys::ApiKey;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::sync::Mutex;
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::access::{Booker, Manager};
use super::availability_routes::SellerQuery;
use super::bundles::{self, HeldBundle, reachable_trips};
use super::final_refusal::FinalRefusal;
use super::holds::HoldRequest;
use super::management_routes::record;
use super::receipt::Outcome;
use super::views::{Hold, non_empty};
use crate::app::{App, Routes};

/// The cluster has room for 4,096 in all.
const MAX_ORG_SEASONS: usize = 32;

/// Held from counting an organisation's seasons until its new season exists.
static NEW_SEASON: Mutex<()> = Mutex::const_new(());

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_seasons))
        .routes(routes!(get_season, set_season, delete_season))
        .routes(routes!(add_season_trip))
        .routes(routes!(hold_season))
}

/// The season in a path. The key reaches its name and all its trips.
struct Target {
    name: TripId,
    /// Empty if the season does not exist.
    trips: Vec<TripId>,
}

impl Target {
    /// Lists instead of getting, which would read every trip.
    async fn find(app: &App, key: &ApiKey, name: String) -> Result<Self> {
        let id =
            name.parse().map_err(|_| Error::invalid("season", "must be valid as a trip id"))?;
        key.require_trip(&name)?;
        let request =
            pb::ListSeasonsRequest { prefix: name.clone(), page_size: 1, ..Default::default() };
        let page = list(app, key, request).await?;
        let found = page.seasons.into_iter().find(|season| season.name == name);
        let trips = found.map(|season| reachable_trips(key, "trip_ids", season.trip_ids.iter()));
        Ok(Self { name: id, trips: trips.transpose()?.unwrap_or_default() })
    }

    async fn existing(app: &App, key: &ApiKey, name: String) -> Result<Self> {
        let season = Self::find(app, key, name).await?;
        if season.trips.is_empty() {
            return Err(Code::from(pb::Code::UnknownSeason).error("season not found"));
        }
        Ok(season)
    }

    /// The ids that decide whether a call for `trips` runs as a tenant.
    fn scope(&self, trips: &[TripId]) -> Vec<TripId> {
        [&self.name].into_iter().chain(&self.trips).chain(trips).cloned().collect()
    }
}

async fn list(
    app: &App,
    key: &ApiKey,
    request: pb::ListSeasonsRequest,
) -> Result<pb::ListSeasonsResponse> {
    Ok(Box::pin(app.cluster.client_of(&key.tenant_id).list_seasons_page(request)).await?)
}

/// A named set of trips with the same seats and zones.
#[derive(Serialize, ToSchema)]
struct TripSeason {
    name: String,
    trip_ids: Vec<String>,
}

impl From<pb::Season> for TripSeason {
    fn from(pb::Season { name, trip_ids }: pb::Season) -> Self {
        Self { name, trip_ids }
    }
}

#[derive(Deserialize, IntoParams)]
struct SeasonFilter {
    /// Only seasons whose name starts with this.
    prefix: Option<String>,
    #[param(minimum = 1, maximum = 1000, default = 100)]
    limit: Option<u32>,
    page_token: Option<String>,
}

#[derive(Default, Serialize, ToSchema)]
struct TripSeasonPage {
    seasons: Vec<TripSeason>,
    /// Null on the last page. An earlier page can be empty.
    next_page_token: Option<String>,
}

/// List seasons by name
#[utoipa::path(get, path = "/api/v1/seasons", security(("api_key" = ["read"])),
    params(SeasonFilter), responses((status = 200, body = Data<TripSeasonPage>)))]
async fn list_seasons(
    State(app): State<App>,
    Reader(key): Reader,
    Query(filter): Query<SeasonFilter>,
) -> Result<Data<TripSeasonPage>> {
    let page_size = validate::number("limit", filter.limit.unwrap_or(100), 1..=1000)?;
    let Some(prefix) = key.narrow(filter.prefix.unwrap_or_default()) else {
        return Ok(TripSeasonPage::default().into());
    };
    let page_token = filter.page_token.unwrap_or_default();
    let mut page =
        list(&app, &key, pb::ListSeasonsRequest { prefix, page_size, page_token }).await?;
    page.seasons.retain(|season| season.trip_ids.iter().all(|trip| key.require_trip(trip).is_ok()));
    Ok(Data::from(TripSeasonPage {
        seasons: page.seasons.into_iter().map(TripSeason::from).collect(),
        next_page_token: non_empty(&page.next_page_token),
    }))
}

#[derive(Deserialize, IntoParams)]
struct SeasonQuery {
    /// Lists the free seats.
    #[serde(default)]
    seats: bool,
}

#[derive(Serialize, ToSchema)]
struct TripSeasonAvailability {
    #[serde(flatten)]
    season: TripSeason,
    counted_trip_ids: Vec<String>,
    zones: Vec<TripSeasonZone>,
    /// Free on all legs of all counted trips. Empty unless requested.
    free_seats: Vec<String>,
}

#[derive(Serialize, ToSchema)]
struct TripSeasonZone {
    name: String,
    general_admission: bool,
    /// The smallest on any counted trip.
    capacity: u32,
    /// Places that are free on all counted trips.
    free: u32,
}

impl From<pb::GetSeasonResponse> for TripSeasonAvailability {
    fn from(read: pb::GetSeasonResponse) -> Self {
        let zone = |pb::SeasonZone { zone: name, general_admission, capacity, free }| {
            TripSeasonZone { name, general_admission, capacity, free }
        };
        Self {
            season: read.season.unwrap_or_default().into(),
            counted_trip_ids: read.counted_trip_ids,
            zones: read.zones.into_iter().map(zone).collect(),
            free_seats: read.free_seats,
        }
    }
}

/// Read a season and the places that are free on all its trips
#[utoipa::path(get, path = "/api/v1/seasons/{season}", security(("api_key" = ["read"])),
    params(SeasonQuery, SellerQuery, ("trip_id" = Option<Vec<String>>, Query,
        description = "Counts only these trips. Defaults to those on sale.")),
    responses((status = 200, body = Data<TripSeasonAvailability>)))]
async fn get_season(
    State(app): State<App>,
    Reader(key): Reader,
    Path(name): Path<String>,
    Query(query): Query<SeasonQuery>,
    Query(seller): Query<SellerQuery>,
    Query(pairs): Query<Vec<(String, String)>>,
) -> Result<Data<TripSeasonAvailability>> {
    let season = Target::existing(&app, &key, name.clone()).await?;
    let trip_ids = pairs.into_iter().filter_map(|(name, id)| (name == "trip_id").then_some(id));
    let trip_ids = Vec::from_iter(trip_ids);
    trip_ids.iter().try_for_each(|trip| key.require_trip(trip))?;
    let pb::Seller { channel, entitlements, fare_class, cheapest_class, .. } =
        seller.into_wire()?;
    let request = pb::GetSeasonRequest {
        name,
        trip_ids,
        seats: query.seats,
        channel,
        fare_class,
        cheapest_class,
        entitlements,
    };
    let scope = season.scope(&[]);
    let read = app.cluster.call_on_all(&scope, |client| client.get_season(request)).await?;
    Ok(TripSeasonAvailability::from(read).into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct TripSeasonRequest {
    /// They must have the same seats and zones.
    #[schema(min_items = 1, max_items = 64)]
    trip_ids: Vec<String>,
}

/// Create or replace a season
#[utoipa::path(put, path = "/api/v1/seasons/{season}",
    security(("api_key" = ["manage"])), responses((status = 200, body = Data<TripSeason>)))]
async fn set_season(
    State(app): State<App>,
    Manager(key): Manager,
    Path(name): Path<String>,
    Json(body): Json<TripSeasonRequest>,
) -> Result<Data<TripSeason>> {
    let trips = reachable_trips(&key, "trip_ids", body.trip_ids.iter())?;
    let old = Target::find(&app, &key, name.clone()).await?;
    let _creating = if key.org().is_some() && old.trips.is_empty() {
        let guard = NEW_SEASON.lock().await;
        ensure_room(&app, &key, &name).await?;
        Some(guard)
    } else {
        None
    };
    app.cluster.call_on_all(&old.scope(&trips), |client| client.set_season(&name, &trips)).await?;
    if old.trips != trips {
        record(&app, &key, "season.set", &old.name, json!({"trips": trips.len()})).await;
    }
    Ok(TripSeason { name, trip_ids: body.trip_ids }.into())
}

async fn ensure_room(app: &App, key: &ApiKey, name: &str) -> Result<()> {
    let request = pb::ListSeasonsRequest { prefix: key.trip_prefix(), ..Default::default() };
    let own = list(app, key, request).await?.seasons;
    if own.iter().filter(|season| season.name != name).count() >= MAX_ORG_SEASONS {
        let message = format!("an organisation can have {MAX_ORG_SEASONS} seasons");
        return Err(Code::from(pb::Code::QuotaExceeded).error(message));
    }
    Ok(())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct SeasonTripRequest {
    /// It must have the seats and zones of the season. It may be frozen or not on sale yet.
    trip_id: String,
    page_token: Option<String>,
}

#[derive(Serialize, ToSchema)]
struct AddedSeasonTrip {
    #[serde(flatten)]
    season: TripSeason,
    /// The tickets of this page that have places on the trip, also from an earlier request.
    served: u32,
    unserved: Vec<UnservedTicket>,
    /// Unless it is null, repeat the request with it to serve the next tickets.
    next_page_token: Option<String>,
}

#[derive(Serialize, ToSchema)]
struct UnservedTicket {
    /// The ticket's part on another date.
    part: Hold,
    /// The reason, such as `SEAT_TAKEN`.
    code: String,
    message: String,
}

/// Add a date to a season, and book the places of its tickets on that date
#[utoipa::path(post, path = "/api/v1/seasons/{season}/trips",
    security(("api_key" = ["manage"])), responses((status = 200, body = Data<AddedSeasonTrip>)))]
async fn add_season_trip(
    State(app): State<App>,
    Manager(key): Manager,
    Path(name): Path<String>,
    Json(body): Json<SeasonTripRequest>,
) -> Result<Data<AddedSeasonTrip>> {
    let trips = reachable_trips(&key, "trip_id", std::iter::once(&body.trip_id))?;
    let old = Target::existing(&app, &key, name.clone()).await?;
    app.auth.credentials.ensure_trip_active(&trips[0])?;
    ensure_not_in_shop(&app, &name).await?;
    let trip_id = body.trip_id;
    let page_token = body.page_token.unwrap_or_default();
    let is_first_page = page_token.is_empty();
    let request = pb::AddSeasonTripRequest { name, trip_id, page_token, page_size: 0 };
    let scope = old.scope(&trips);
    let page = bundles::write(&app, &scope, |client| client.add_season_trip_page(request)).await?;
    if is_first_page {
        record(&app, &key, "season.add_trip", &old.name, json!({})).await;
    }
    let unserved = |ticket: pb::UnservedTicket| UnservedTicket {
        code: ticket.code().as_str_name().replace("CODE_", ""),
        part: ticket.part.unwrap_or_default().into(),
        message: ticket.message,
    };
    Ok(Data::from(AddedSeasonTrip {
        season: page.season.unwrap_or_default().into(),
        served: page.served,
        unserved: page.unserved.into_iter().map(unserved).collect(),
        next_page_token: non_empty(&page.next_page_token),
    }))
}

/// The shop would neither issue tickets for the new places nor free them with a refund.
async fn ensure_not_in_shop(app: &App, name: &str) -> Result<()> {
    let Some((_, id)) = name.rsplit_once("season-") else { return Ok(()) };
    match sql!("SELECT COUNT(*) FROM seasons WHERE id = $1", id).count(&app.store.reader).await? {
        0 => Ok(()),
        _ => Err(Code::CONFLICT.error("the shop sells this season, and its dates are fixed")),
    }
}

/// Remove a season, keeping its trips and tickets
#[utoipa::path(delete, path = "/api/v1/seasons/{season}",
    security(("api_key" = ["manage"])), responses((status = 200, body = Data<Empty>)))]
async fn delete_season(
    State(app): State<App>,
    Manager(key): Manager,
    Path(name): Path<String>,
    _: NoQuery,
    _: NoBody,
) -> Result<Data<Empty>> {
    let old = Target::find(&app, &key, name.clone()).await?;
    app.cluster.call_on_all(&old.scope(&[]), |client| client.delete_season(&name)).await?;
    if !old.trips.is_empty() {
        record(&app, &key, "season.delete", &old.name, json!({})).await;
    }
    Ok(Empty {}.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct SeasonHoldRequest {
    hold: HoldRequest,
    /// Holds only these trips of the season. Defaults to all.
    #[schema(min_items = 1, max_items = 64)]
    trip_ids: Option<Vec<String>>,
}

/// Hold the same places on the trips of a season, as one bundle
#[utoipa::path(post, path = "/api/v1/seasons/{season}/holds", params(FinalRefusal),
    security(("api_key" = ["book"])), responses((status = 201, body = Data<HeldBundle>)))]
async fn hold_season(
    State(app): State<App>,
    Booker(api_key): Booker,
    Path(name): Path<String>,
    key: IdempotencyKey,
    final_refusal: FinalRefusal,
    Json(body): Json<SeasonHoldRequest>,
) -> Result<Outcome<HeldBundle>> {
    let season = Target::existing(&app, &api_key, name.clone()).await?;
    // Naming the trips keeps a concurrent change of the season from adding unchecked ones.
    let trips = match &body.trip_ids {
        Some(ids) => reachable_trips(&api_key, "trip_ids", ids.iter())?,
        None => season.trips.clone(),
    };
    trips.iter().try_for_each(|trip| app.auth.credentials.ensure_trip_active(trip))?;
    let places = bundles::wire_part(&app, &api_key, &trips[0], body.hold).await?;
    let id = key.command_id(&api_key.id).unwrap_or_else(new_command_id);
    let scope = season.scope(&trips);
    let hold = HoldSeason::with_wire_places(name, places).id(id.into()).trips(trips);
    let hold = hold.final_refusal(final_refusal.is_wanted);
    HeldBundle::outcome(bundles::write(&app, &scope, |client| client.send(hold)).await?)
}
