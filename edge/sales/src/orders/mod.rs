//! Orders, from the payment to the ticket or the refund.
//!
//! `change.rs` and `follow.rs` decide, without I/O, and post each movement of money to `ledger`.
//! `driver.rs` stores their result if the order's version is unchanged, and `locked.rs` under its
//! lock. Calls to the cluster and the provider happen outside transactions and are safe to repeat
//! (`saga.rs`, `sync.rs`). Other crates load an [`Order`] or use [`reads`].

mod adoption;
pub(crate) mod amendments;
mod assignment;
mod attempts;
mod booking_routes;
pub mod bookings;
pub mod cancellation;
mod change;
pub mod contacts;
pub(crate) mod deadlines;
pub(crate) mod direct;
pub mod disruption;
mod driver;
mod effects;
pub mod events;
mod exchange;
mod exchange_hold;
mod follow;
pub mod holders;
mod holds;
pub mod issues;
pub mod jobs;
mod journal;
pub(crate) mod kept_seats;
pub mod ledger;
pub mod legacy;
mod live_hold;
pub mod locked;
mod notices;
pub(crate) mod observe;
mod order;
mod order_routes;
mod payment_routes;
pub(crate) mod payment_sync;
pub(crate) mod period;
pub(crate) mod places;
mod purchase;
pub mod reads;
pub mod reconcile;
pub mod reference;
pub mod refunds;
pub mod reminders;
mod repayment;
mod reported_links;
pub mod restore;
mod retake;
pub mod retention;
mod returns;
pub mod ride;
pub(crate) mod rows;
pub(crate) mod saga;
mod settlement;
pub(crate) mod shown_amount;
pub mod split;
pub(crate) mod successors;
pub mod sync;
pub(crate) mod terms;
pub(crate) mod testing;
pub(crate) mod ticket_changes;
pub mod tickets;
mod trip_change;
pub mod trip_refunds;
mod trip_restore;
mod unknown;
pub mod unrefunded;
mod unsold;
mod views;

use base::error::Result;
use base::jobs::{Policy, timers};
use base::service::ErasureBlocker;
use base::store::Table;

use self::jobs::{ConfirmBooking, ReleaseSeats};
use crate::app::{App, Service, Tasks};
use crate::payments::webhook;

pub use self::order::Order;
pub use self::purchase::Purchase;
pub use self::rows::{by_reference, get, of};
pub use self::saga::Screening;
pub use self::views::{BookingView, TicketView};

pub const SERVICE: Service = Service {
    routes: || {
        let buyers = booking_routes::routes().merge(payment_routes::routes());
        buyers.merge(order_routes::routes()).merge(issues::routes::routes())
    },
    // A stored response to a confirm could promise seats that were cancelled since.
    direct_routes: || booking_routes::confirm_route().merge(webhook::routes()),
    tasks,
    personal: PERSONAL_DATA,
    erase_at_once: &[contacts::ERASE, holders::ERASE],
    erasure_blockers: &[LIVE_BOOKINGS, OPEN_PAYMENTS, OWED_REFUNDS],
    audit_labels: &[
        "SELECT reference, 0 FROM bookings b JOIN orders o ON o.id = COALESCE(b.journey_id, b.id)
        WHERE (b.id = $1 OR b.journey_id = $1) AND b.tenant_id = $2",
    ],
    bookings_of_order: Some("SELECT id FROM bookings WHERE id = $1 OR journey_id = $1"),
    ..Service::NONE
};

/// A buyer without an account could not be told of a cancellation or show a ticket.
const LIVE_BOOKINGS: ErasureBlocker = ErasureBlocker {
    name: "bookings",
    message: "the account has reservations or upcoming bookings; first cancel them, or give up \
        the tickets that cannot be refunded",
    count: "SELECT COUNT(*) FROM bookings b
        WHERE b.user_id = $1 AND (b.status IN ('confirming', 'review')
            OR b.status = 'confirmed' AND b.starts_at > $2
            OR b.status IN ('reserved', 'paying') AND b.expires_at > $2)",
};

/// A payment is undecided while a bank processes it, and until the job of its deadline has run.
const OPEN_PAYMENTS: ErasureBlocker = ErasureBlocker {
    name: "payments",
    message: "a payment of the account is still in progress; try again once it has ended",
    count: "SELECT COUNT(*) FROM orders o JOIN payments p ON p.booking_id = o.id
        WHERE o.user_id = $1 AND o.created_at <= $2 AND p.status IN ('pending', 'failed')
            AND (p.delayed_since IS NOT NULL OR o.status = 'paying'
                AND EXISTS (SELECT 1 FROM jobs WHERE id = 'sync_payment.' || p.id || '.deadline'))",
};

/// The seller needs a name and an address to pay a refund that has failed.
const OWED_REFUNDS: ErasureBlocker = ErasureBlocker {
    name: "refunds",
    message: "money is still owed to the account; try again once it has been refunded",
    count: "SELECT COUNT(*) FROM orders o JOIN payments p ON p.booking_id = o.id
        WHERE o.user_id = $1 AND o.created_at <= $2 AND p.refunded_amount < p.refund_due",
};

/// Bookings and payments are accounting records, so they outlast the erasure of their user.
const PERSONAL_DATA: &[Table] = &[
    contacts::TABLE,
    holders::TABLE,
    Table {
        name: "bookings",
        export: Some(
            "SELECT b.id, journey_id, s.title, s.trip_id, from_stop, to_stop, seats, zone, quantity,
                fares, amount, currency, b.status, refund_status, end_reason, b.created_at
            FROM bookings b JOIN shows s ON s.id = b.show_id WHERE user_id = $1",
        ),
        ..Table::NONE
    },
    Table {
        name: "payments",
        export: Some(
            "SELECT id, booking_id, status, amount, refunded_amount, currency, provider,
                transaction_id, failed_reason, created_at
            FROM payments WHERE booking_id IN (SELECT id FROM bookings WHERE user_id = $1)",
        ),
        ..Table::NONE
    },
    Table {
        name: "orders",
        export: Some(
            "SELECT id, reference, created_at FROM orders WHERE user_id = $1",
        ),
        ..Table::NONE
    },
    Table {
        name: "tickets",
        export: Some(
            "SELECT id, seat, zone, passenger, price, state FROM tickets
            WHERE order_id IN (SELECT id FROM orders WHERE user_id = $1)",
        ),
        ..Table::NONE
    },
    Table {
        name: "check_ins",
        export: Some(
            "SELECT id, booking_id, checked_in_at FROM tickets
            WHERE checked_in_at IS NOT NULL
                AND order_id IN (SELECT id FROM orders WHERE user_id = $1) ORDER BY id",
        ),
        ..Table::NONE
    },
    Table {
        name: "refunds",
        export: Some(
            "SELECT id, payment_id, booking_id, kind, amount, fee, reason, state, created_at
            FROM refunds WHERE order_id IN (SELECT id FROM orders WHERE user_id = $1)",
        ),
        ..Table::NONE
    },
];

fn tasks(tasks: &mut Tasks<'_>) {
    payment_sync::tasks(tasks);
    let cluster = Policy::UNTIL_DONE;
    tasks.jobs(cluster, async |app: App, ConfirmBooking(id)| {
        saga::confirm_and_verify(&app, id).await
    });
    tasks.jobs(cluster, async |app: App, ReleaseSeats(id)| saga::release_seats(&app, id).await);
    tasks.jobs(cluster, places::follow);
    tasks.jobs(cluster, disruption::compensation::run);
    tasks.jobs(Policy::LONG, sync::show);
    restore::tasks(tasks);
    reminders::tasks(tasks);
    tasks.every("reconciliation", 1000, reconcile_if_due);
}

async fn reconcile_if_due(app: App) -> Result<()> {
    app.cluster.until_agreed().await;
    let interval_s = app.config.saga.reconcile_interval_s.get();
    if timers::claim(&app.store, "reconcile", interval_s).await? {
        reconcile::run(&app).await?.log();
    }
    Ok(())
}
