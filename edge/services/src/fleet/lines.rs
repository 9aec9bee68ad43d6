//! Transport routes: stops with their travel times. Here they are lines, because a route is also
//! a path of the API.

use axum::extract::State;
use base::error::{Code, Error, Result};
use base::http::{Created, Data, Json, Page, Paging, Path, Query};
use base::store::{row, sql};
use base::time::Time;
use base::{ids, validate};
use client_sdk::pb;
use identity::audit;
use identity::orgs::{self, Org, Staff, can};
use sales::catalog::local::{Day, TimeOfDay};
use sales::catalog::time_zones::{self, TimeZones};
use serde::{Deserialize, Serialize};
use serde_json::json;
use sqlx::AnyExecutor;
use utoipa::ToSchema;
use utoipa_axum::routes;

use crate::app::{App, Routes};

const MAX_STOPS: usize = 200;
/// The cluster's limit.
const MAX_STOP_NAME_BYTES: usize = 128;
const MAX_MINUTES: u32 = 14 * 24 * 60;
const MAX_LINES: i64 = 10_000;

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(list_routes, create_route)).routes(routes!(
        get_route,
        update_route,
        delete_route
    ))
}

#[derive(Serialize, ToSchema)]
#[schema(as = Route)]
pub(super) struct Line {
    pub(super) id: String,
    pub(super) name: String,
    stops: Vec<LineStop>,
}
row!(Line: id, name, stops);

#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RouteStop)]
pub(super) struct LineStop {
    name: String,
    /// The time from the first departure to the arrival here; 0 at the first stop.
    #[serde(default)]
    minutes: u32,
    #[serde(default)]
    dwell_minutes: u32,
    /// The default is the organisation's.
    #[serde(default)]
    #[schema(example = "Europe/Berlin")]
    time_zone: String,
    #[serde(default)]
    no_boarding: bool,
    #[serde(default)]
    no_alighting: bool,
}

impl Line {
    /// The date at the first stop.
    pub(super) fn day_of(&self, time: Time) -> Result<Day> {
        let zone = time_zones::parse("time_zone", &self.stops[0].time_zone)?;
        Ok(Day(zone.to_datetime(time.timestamp()).date()))
    }

    /// The instant of a local time at the first stop. A time that the clocks skip moves forward by
    /// the gap, and one that they repeat means its first occurrence.
    pub(super) fn departure(&self, day: Day, time: TimeOfDay) -> Result<Time> {
        let zone = time_zones::parse("time_zone", &self.stops[0].time_zone)?;
        let instant = zone.to_timestamp(day.0.to_datetime(time.0)).map_err(Error::internal)?;
        Ok(Time(instant.as_millisecond()))
    }

    /// Travel times are elapsed time, so they hold across a change of the clocks.
    pub(super) fn stops_from(&self, departure: Time) -> Vec<pb::Stop> {
        let last = self.stops.len() - 1;
        let after = |minutes: u32, known: bool| {
            Time::to_wire(known.then(|| departure.plus_s(minutes * 60)))
        };
        let stop = |(index, stop): (usize, &LineStop)| pb::Stop {
            name: stop.name.clone(),
            arrival_ms: after(stop.minutes, index > 0),
            departure_ms: after(stop.minutes + stop.dwell_minutes, index < last),
            no_boarding: stop.no_boarding,
            no_alighting: stop.no_alighting,
            ..Default::default()
        };
        self.stops.iter().enumerate().map(stop).collect()
    }

    pub(super) fn time_zones(&self) -> TimeZones {
        let stops = self.stops.iter().map(|stop| (stop.name.clone(), stop.time_zone.clone()));
        TimeZones { default: Some(self.stops[0].time_zone.clone()), stops: stops.collect() }
    }
}

/// A trip's title, within the cluster's limit.
pub(super) fn title(field: &str, text: &str) -> Result<String> {
    let title = validate::line(field, text, 1..=200)?;
    if title.len() > 256 {
        return Err(Error::invalid(field, "must be at most 256 bytes long"));
    }
    Ok(title)
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({
    "name": "Coast express",
    "stops": [{"name": "Central"}, {"name": "Coast", "minutes": 90}]
}))]
struct RouteRequest {
    /// The title of its trips.
    name: String,
    stops: Vec<LineStop>,
    /// In an update: ends and refunds the bookings at stops that are no longer served.
    #[serde(default)]
    force: bool,
}

impl RouteRequest {
    fn into_line(mut self, id: String, org: &Org) -> Result<Line> {
        if !(2..=MAX_STOPS).contains(&self.stops.len()) {
            return Err(Error::invalid("stops", format!("a route has 2 to {MAX_STOPS} stops")));
        }
        let mut left = None;
        for (index, stop) in self.stops.iter_mut().enumerate() {
            let field = |name: &str| format!("stops[{index}].{name}");
            stop.name = validate::line(&field("name"), &stop.name, 1..=MAX_STOP_NAME_BYTES)?;
            if stop.name.len() > MAX_STOP_NAME_BYTES {
                return Err(Error::invalid(&field("name"), "must be at most 128 bytes long"));
            }
            let zone = if stop.time_zone.is_empty() { &org.time_zone } else { &stop.time_zone };
            stop.time_zone = time_zones::name(&time_zones::parse(&field("time_zone"), zone)?);
            validate::number(&field("minutes"), stop.minutes, 0..=MAX_MINUTES)?;
            validate::number(&field("dwell_minutes"), stop.dwell_minutes, 0..=24 * 60)?;
            let reason = match left {
                None if stop.minutes + stop.dwell_minutes > 0 => "the first stop is at 0".into(),
                Some(left) if stop.minutes <= left => {
                    format!("must be more than {left}, when the previous stop is left")
                }
                _ => String::new(),
            };
            if !reason.is_empty() {
                return Err(Error::invalid(&field("minutes"), reason));
            }
            left = Some(stop.minutes + stop.dwell_minutes);
        }
        Ok(Line { id, name: title("name", &self.name)?, stops: self.stops })
    }
}

pub(super) async fn get(db: impl AnyExecutor<'_>, org: &str, id: &str) -> Result<Line> {
    let select = sql!("SELECT * FROM routes WHERE tenant_id = $1 AND id = $2", org, id);
    select.optional(db).await?.ok_or_else(|| Error::not_found("route"))
}

/// List routes by name
#[utoipa::path(get, path = "/api/v1/operator/routes", security(("token" = ["staff:view"])),
    params(Paging), responses((status = 200, body = Page<Line>)))]
async fn list_routes(
    State(app): State<App>,
    staff: Staff<can::View>,
    Query(paging): Query<Paging>,
) -> Result<Page<Line>> {
    let source = "routes WHERE tenant_id = $1";
    paging.select(&app.store, source, "name, id", |statement| statement.bind(&staff.org.id)).await
}

/// Add a route
#[utoipa::path(post, path = "/api/v1/operator/routes", security(("token" = ["staff:catalog"])),
    responses((status = 201, body = Data<Line>)))]
async fn create_route(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Json(body): Json<RouteRequest>,
) -> Result<Created<Line>> {
    let (line, org) = (body.into_line(ids::new(), &staff.org)?, &staff.org.id);
    let insert = "INSERT INTO routes (id, tenant_id, name, stops) VALUES ($1, $2, $3, $4)";
    let mut tx = app.store.begin().await?;
    let count = sql!("SELECT COUNT(*) FROM routes WHERE tenant_id = $1", org);
    if count.count(&mut *tx).await? >= MAX_LINES {
        return Err(Code::CONFLICT.error(format!("an organisation has at most {MAX_LINES} routes")));
    }
    sql!(insert, line.id, org, line.name, line.stops).execute(&mut *tx).await?;
    let details = json!({"name": line.name});
    audit::record(&mut tx, staff.actor(), "route.create", &line.id, details).await?;
    tx.commit().await?;
    Ok(Created(line))
}

/// Read a route
#[utoipa::path(get, path = "/api/v1/operator/routes/{id}", security(("token" = ["staff:view"])),
    responses((status = 200, body = Data<Line>)))]
async fn get_route(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path(id): Path<String>,
) -> Result<Data<Line>> {
    Ok(get(&app.store.reader, &staff.org.id, &id).await?.into())
}

/// Replace a route. The upcoming trips of its schedules follow
#[utoipa::path(put, path = "/api/v1/operator/routes/{id}", security(("token" = ["staff:catalog"])),
    responses((status = 200, body = Data<Line>)))]
async fn update_route(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    Json(body): Json<RouteRequest>,
) -> Result<Data<Line>> {
    let force = body.force;
    let line = body.into_line(id, &staff.org)?;
    let revise = "UPDATE trip_schedules SET revision = revision + 1, forced = $2, due_at = $3
        WHERE route_id = $1 AND deleted = 0";
    let mut tx = app.store.begin().await?;
    orgs::lock(&mut tx, &staff.org.id).await?;
    get(&mut *tx, &staff.org.id, &line.id).await?;
    let update = "UPDATE routes SET name = $2, stops = $3 WHERE id = $1";
    sql!(update, line.id, line.name, line.stops).execute(&mut *tx).await?;
    sql!(revise, line.id, u32::from(force), Time::now()).execute(&mut *tx).await?;
    let details = json!({"name": line.name, "force": force});
    audit::record(&mut tx, staff.actor(), "route.update", &line.id, details).await?;
    tx.commit().await?;
    Ok(line.into())
}

/// Delete a route that has no schedule. Its trips stay on sale
#[utoipa::path(delete, path = "/api/v1/operator/routes/{id}",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<Line>)))]
async fn delete_route(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
) -> Result<Data<Line>> {
    let mut tx = app.store.begin().await?;
    orgs::lock(&mut tx, &staff.org.id).await?;
    let line = get(&mut *tx, &staff.org.id, &id).await?;
    let schedules = sql!("SELECT COUNT(*) FROM trip_schedules WHERE route_id = $1", id);
    if schedules.count(&mut *tx).await? > 0 {
        return Err(Code::CONFLICT.error("a schedule uses this route; delete it first"));
    }
    sql!("DELETE FROM routes WHERE id = $1", id).execute(&mut *tx).await?;
    audit::record(&mut tx, staff.actor(), "route.delete", &id, json!({"name": line.name})).await?;
    tx.commit().await?;
    Ok(line.into())
}
