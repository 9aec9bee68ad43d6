//! Opens the database and brings its contents up to date.

use base::config::Config;
use base::error::Result;
use base::store::{Migration, Migrations, Store};

use crate::{layers, shop};

/// Applied in order. A released migration is never edited. A name starts with `breaking: ` if the
/// previous release cannot run after the migration; docs/shop/database.md has the rules.
const MIGRATIONS: &[Migration] = &[
    ("initial", include_str!("../migrations/0001_initial.sql")),
    ("trip changes", include_str!("../migrations/0002_trip_changes.sql")),
    ("dead letters", include_str!("../migrations/0003_dead_letters.sql")),
    ("booking traces", include_str!("../migrations/0004_booking_traces.sql")),
    ("organisations", include_str!("../migrations/0005_organisations.sql")),
    ("fleet", include_str!("../migrations/0006_fleet.sql")),
    ("orders", include_str!("../migrations/0007_orders.sql")),
    ("tickets", include_str!("../migrations/0008_tickets.sql")),
    ("waitlist", include_str!("../migrations/0009_waitlist.sql")),
    ("job queue", include_str!("../migrations/0010_job_queue.sql")),
    ("breaking: order rows", include_str!("../migrations/0011_order_rows.sql")),
    ("accounts", include_str!("../migrations/0012_accounts.sql")),
    ("breaking: tenancy", include_str!("../migrations/0013_tenancy.sql")),
    ("breaking: schedules", include_str!("../migrations/0014_schedules.sql")),
    ("queued work", include_str!("../migrations/0015_queued_work.sql")),
    ("breaking: history", include_str!("../migrations/0016_history.sql")),
    ("payment outcomes", include_str!("../migrations/0017_payment_outcomes.sql")),
    ("cluster history", include_str!("../migrations/0018_cluster_history.sql")),
    ("delivery", include_str!("../migrations/0019_delivery.sql")),
    ("breaking: process counters", include_str!("../migrations/0020_process_counters.sql")),
    ("waiting room control", include_str!("../migrations/0021_waiting_room_control.sql")),
    ("breaking: after sale", include_str!("../migrations/0022_after_sale.sql")),
    ("order search", include_str!("../migrations/0023_order_search.sql")),
    ("counter", include_str!("../migrations/0024_counter.sql")),
    ("sellers", include_str!("../migrations/0025_sellers.sql")),
    ("fare classes", include_str!("../migrations/0026_fare_classes.sql")),
    ("bundles", include_str!("../migrations/0027_bundles.sql")),
    ("halls", include_str!("../migrations/0028_halls.sql")),
    ("picker tokens", include_str!("../migrations/0029_picker_tokens.sql")),
    ("breaking: ledger", include_str!("../migrations/0030_ledger.sql")),
    ("zone names", include_str!("../migrations/0031_zone_names.sql")),
    ("reservation changes", include_str!("../migrations/0032_reservation_changes.sql")),
    ("carts", include_str!("../migrations/0033_carts.sql")),
    ("breaking: waiting rooms", include_str!("../migrations/0034_waiting_rooms.sql")),
    ("refund journal", include_str!("../migrations/0035_refund_journal.sql")),
    ("payment keys", include_str!("../migrations/0036_payment_keys.sql")),
    ("first cluster", include_str!("../migrations/0037_first_cluster.sql")),
    ("modes", include_str!("../migrations/0038_modes.sql")),
    ("price checks", include_str!("../migrations/0039_price_checks.sql")),
    ("ticket codes", include_str!("../migrations/0040_ticket_codes.sql")),
    ("breaking: signing keys", include_str!("../migrations/0041_signing_keys.sql")),
    ("facilities and time zones", include_str!("../migrations/0042_facilities_and_time_zones.sql")),
    ("timetables", include_str!("../migrations/0043_timetables.sql")),
];

/// By number, the scripts that PostgreSQL runs instead of a released one with the same result.
const POSTGRES_SCRIPTS: &[(usize, &str)] =
    &[(34, include_str!("../migrations/postgres/0034_waiting_rooms.sql"))];

#[base::boxed]
pub(crate) async fn open(config: &Config) -> Result<Store> {
    let store =
        Store::open(config, Migrations { all: MIGRATIONS, on_postgres: POSTGRES_SCRIPTS }).await?;
    identity::auth::signing::replace_clear_keys(&store, config).await?;
    identity::personal_data::encrypt_existing(&store, &layers::manifest()).await?;
    shop::migrate(&store, config).await?;
    Ok(store)
}
