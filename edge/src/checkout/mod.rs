//! From reservation to booking or refund.
//!
//! Every status change of an order or its payments happens in a transaction that locks the order
//! first (`transitions.rs`). Calls to the cluster and the provider happen outside transactions and
//! are safe to repeat (`saga.rs`). A single booking is an order of one.

pub(crate) mod adopt;
mod booking_routes;
pub(crate) mod bookings;
mod bulk_insert;
pub(crate) mod cancellation;
mod counters;
pub(crate) mod deadlines;
pub(crate) mod events;
mod group_commit;
pub(crate) mod items;
pub(crate) mod locked;
pub(crate) mod orders;
mod payment_routes;
pub(crate) mod queue;
pub(crate) mod reconcile;
pub(crate) mod reseat;
mod reserve;
pub(crate) mod reserve_routes;
pub(crate) mod restore;
pub(crate) mod saga;
pub(crate) mod transitions;
pub(crate) mod writer;

use crate::app::App;
use crate::error::Result;
use crate::http::Routes;
use crate::payments::webhook;
use crate::personal_data::Table;
use crate::service::Service;
use crate::store::jobs::{Job, JobKind, Progress};
use crate::store::maintenance;
use crate::workers::Tasks;

pub(crate) const SERVICE: Service = Service {
    routes,
    direct_routes: || self_replaying_routes().merge(webhook::routes()),
    tasks,
    personal: PERSONAL_DATA,
    ..Service::NONE
};

/// Bookings and payments are accounting records, so they outlast the erasure of their user.
const PERSONAL_DATA: &[Table] = &[
    Table {
        name: "bookings",
        key: "id",
        sealed: &[],
        export: Some(
            "SELECT b.id, journey_id, s.title, s.trip_id, from_stop, to_stop, seats, zone, quantity,
                fares, amount, currency, b.status, refund_status, end_reason, b.created_at
            FROM bookings b JOIN shows s ON s.id = b.show_id WHERE user_id = $1",
        ),
        erase: &[],
    },
    Table {
        name: "payments",
        key: "id",
        sealed: &[],
        export: Some(
            "SELECT id, booking_id, status, amount, refunded_amount, currency, provider,
                transaction_id, failed_reason, created_at
            FROM payments WHERE booking_id IN (SELECT id FROM bookings WHERE user_id = $1)",
        ),
        erase: &[],
    },
    Table {
        name: "reservation_requests",
        key: "id",
        sealed: &[],
        export: Some(
            "SELECT id, items, status, created_at FROM reservation_requests WHERE user_id = $1",
        ),
        erase: &["DELETE FROM reservation_requests WHERE user_id = $1"],
    },
];

/// Routes that answer a retry with the booking's present state. A stored response could promise
/// seats that were cancelled since.
fn self_replaying_routes() -> Routes {
    reserve_routes::routes().merge(booking_routes::confirm_route())
}

fn routes() -> Routes {
    booking_routes::routes().merge(payment_routes::routes()).merge(queue::routes())
}

fn tasks(tasks: &mut Tasks) {
    let retries = tasks.app.config.saga.max_retries;
    tasks.jobs(JobKind::SyncPayment, retries, async |app: App, job: Job| {
        saga::sync_payment(&app, &job.subject).await.map(|()| Progress::Done)
    });
    tasks.jobs(JobKind::ConfirmBooking, u32::MAX, async |app: App, job: Job| {
        saga::confirm_or_release(&app, job.subject.parse()?).await.map(|()| Progress::Done)
    });
    tasks.jobs(JobKind::ReleaseSeats, u32::MAX, async |app: App, job: Job| {
        saga::release_seats(&app, job.subject.parse()?).await.map(|()| Progress::Done)
    });
    tasks.jobs(JobKind::RefundPayment, retries, async |app: App, job: Job| {
        saga::refund_payment(&app, &job.subject).await
    });
    tasks.every("queued reservations", 1, queue::process);
    tasks.every("purge of reservation requests", 60_000, queue::purge);
    tasks.every("reconciliation", 1000, reconcile_if_due);
}

async fn reconcile_if_due(app: App) -> Result<()> {
    let interval_s = app.config.saga.reconcile_interval_s.get();
    if app.provider.is_some() && maintenance::claim(&app.store, "reconcile", interval_s).await? {
        reconcile::run(&app).await?.log();
    }
    Ok(())
}
