//! What an organisation runs: vehicles, routes, schedules, uploaded timetables and their trips.

mod bus_routes;
mod buses;
mod crew;
mod endings;
pub(crate) mod fares;
mod geometry;
mod hall_routes;
mod horizon;
mod import_routes;
mod import_rules;
mod importer;
mod imports;
mod layouts;
mod line_routes;
mod lines;
mod load_routes;
mod overlaps;
mod progress_routes;
mod rebook_routes;
mod refund_policy_routes;
mod reseat_routes;
mod schedule_prices;
mod schedule_routes;
mod schedules;
mod sold;
mod stop_ids;
mod swap;
mod template;
mod timetables;
mod trip_change_routes;
mod trip_routes;
mod trip_stops;
mod withdrawal;

use base::error::{Error, Result};
use base::jobs::Policy;
use base::service::Upload;
use base::store::{Table, Transaction, sql};
use client_sdk::{OpenTrip, pb};
use sales::catalog::performances::ARCHIVE_AFTER_MS;
use sales::catalog::shows::Show;

pub(crate) use self::overlaps::ensure_free;
use crate::app::{App, Routes, Service, Tasks};

pub(crate) const SERVICE: Service = Service {
    routes,
    uploads: &[Upload {
        route: "/api/v1/operator/imports",
        max_bytes: import_routes::MAX_UPLOAD_BYTES,
        permission: "catalog",
    }],
    counts: &[
        ("vehicles", |store, org| {
            let select = sql!("SELECT COUNT(*) FROM buses WHERE tenant_id = $1", org);
            Box::pin(select.count(&store.reader))
        }),
        ("schedules", |store, org| {
            let select = sql!("SELECT COUNT(*) FROM trip_schedules WHERE tenant_id = $1", org);
            Box::pin(select.count(&store.reader))
        }),
        ("schedules_in_currency", |store, org| Box::pin(schedules::count_in_currency(store, org))),
    ],
    tasks,
    expired: &["DELETE FROM announced_endings WHERE created_at < $1"],
    personal: &[Table {
        name: "crew",
        key: "",
        sealed: &[],
        export: Some("SELECT tenant_id, subject_id, duty FROM crew WHERE user_id = $1"),
        erase: &["DELETE FROM crew WHERE user_id = $1"],
    }],
    audit_labels: &[
        "SELECT plate, 0 FROM buses WHERE id = $1 AND tenant_id = $2",
        "SELECT name, 0 FROM routes WHERE id = $1 AND tenant_id = $2",
        "SELECT name, 0 FROM imports WHERE id = $1 AND tenant_id = $2",
        "SELECT name, 0 FROM trip_schedules s JOIN routes r ON r.id = s.route_id
        WHERE s.id = $1 AND s.tenant_id = $2",
    ],
    ..Service::NONE
};

fn routes() -> Routes {
    bus_routes::routes()
        .merge(line_routes::routes())
        .merge(fares::routes::routes())
        .merge(refund_policy_routes::routes())
        .merge(schedule_routes::routes())
        .merge(trip_routes::routes())
        .merge(trip_change_routes::routes())
        .merge(progress_routes::routes())
        .merge(load_routes::routes())
        .merge(reseat_routes::routes())
        .merge(rebook_routes::routes())
        .merge(hall_routes::routes())
        .merge(import_routes::routes())
}

fn tasks(tasks: &mut Tasks<'_>) {
    tasks.every("schedules", 1000, horizon::enqueue_due);
    tasks.every("adding geometry to trips", geometry::INTERVAL_MS, geometry::backfill);
    tasks.jobs(Policy::LONG, horizon::run);
    // Each running import has a feed in memory.
    tasks.jobs(Policy { in_flight: 2, in_flight_per_tenant: 1, ..Policy::LONG }, importer::run);
}

/// Opens a trip of a route.
async fn open_trip(app: &App, open: OpenTrip) -> Result<()> {
    let open = open.rules(sale_rules(pb::SaleRules::default()));
    let trip = open.trip.clone();
    app.cluster.call(&trip, |client| client.open_trip(open)).await.map(drop)
}

/// Deletes the rows of a show that is being purged.
pub(crate) async fn purge_show(tx: &mut Transaction, show: &Show) -> Result<()> {
    crew::replace(tx, &show.tenant_id, &show.id, &[]).await
}

/// Adds the rules that every trip of an organisation has.
fn sale_rules(base: pb::SaleRules) -> pb::SaleRules {
    let archive_after_ms = match base.archive_after_ms {
        0 => ARCHIVE_AFTER_MS,
        chosen => chosen,
    };
    pb::SaleRules { close_at_departure: true, archive_after_ms, ..base }
}

/// An object that a request's body names is invalid input if it does not exist.
fn named_in<T>(field: &str, found: Result<T>) -> Result<T> {
    found.map_err(|error| match error.status() {
        404 => Error::invalid(field, error.message),
        _ => error,
    })
}
