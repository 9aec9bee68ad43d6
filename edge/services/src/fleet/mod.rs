//! What an organisation runs: vehicles, routes, schedules, uploaded timetables and their trips.

mod bus_routes;
mod buses;
mod crew;
mod horizon;
mod import_routes;
mod importer;
mod imports;
mod layouts;
mod lines;
mod schedule_routes;
mod schedules;
mod trip_change_routes;
mod trip_routes;

use base::error::{Error, Result};
use base::service::Upload;
use base::store::{Table, sql};
use client_sdk::pb;
use sales::catalog::performances::ARCHIVE_AFTER_MS;

use crate::app::{Routes, Service, Tasks};

pub const SERVICE: Service = Service {
    routes,
    direct_routes: import_routes::upload_route,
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
    ],
    tasks,
    personal: &[Table {
        name: "crew",
        key: "",
        sealed: &[],
        export: Some("SELECT tenant_id, subject_id, duty FROM crew WHERE user_id = $1"),
        erase: &["DELETE FROM crew WHERE user_id = $1"],
    }],
    ..Service::NONE
};

fn routes() -> Routes {
    bus_routes::routes()
        .merge(lines::routes())
        .merge(schedule_routes::routes())
        .merge(trip_routes::routes())
        .merge(trip_change_routes::routes())
        .merge(import_routes::routes())
}

fn tasks(tasks: &mut Tasks<'_>) {
    tasks.every("schedules", 1000, horizon::run_due);
    tasks.every("timetable imports", 500, importer::run_due);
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
