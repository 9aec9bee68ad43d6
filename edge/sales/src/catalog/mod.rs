//! What the shop sells: events, and shows, which are trips with prices.

pub mod base_fares;
pub(crate) mod cache;
pub mod changes;
pub(crate) mod class_edit;
pub(crate) mod classes;
mod currency_use;
pub(crate) mod definitions;
mod earlier_prices;
pub mod edit;
mod event_routes;
pub mod events;
pub mod facilities;
pub mod fare_tables;
pub mod free_fares;
pub mod halls;
pub mod known_prices;
pub(crate) mod late_swap;
mod layout_routes;
pub mod legacy;
mod listing;
pub mod local;
pub mod names;
pub mod no_price;
mod offer;
pub(crate) mod offsets;
pub mod performances;
pub mod plan;
pub mod pricing;
pub(crate) mod progress;
pub mod publish;
pub mod refund_policy;
pub mod retention;
pub mod sale_state;
pub mod schedule_classes;
pub mod seat_labels;
pub(crate) mod seating;
mod show_routes;
pub mod show_view;
pub mod shows;
pub mod spelling;
pub(crate) mod split_offers;
mod staff_event_routes;
pub mod stop_indexes;
mod suspension_routes;
mod swap_prices;
pub mod sync;
pub mod time_zones;
pub mod trip_restore;
pub mod waiting_room;
pub mod zone_changes;
pub mod zone_moves;

use base::store::Table;

use crate::app::{Routes, Service};

pub const SERVICE: Service = Service {
    routes,
    direct_routes: || suspension_routes::routes().merge(layout_routes::plan_route()),
    uploads: &[halls::layout_upload("/api/v1/catalog/layouts/plan")],
    browse: &["/shows", "/events", "/shop"],
    personal: &[Table {
        name: "events",
        key: "",
        sealed: &[],
        export: Some("SELECT id, slug, name, created_at FROM events WHERE organizer_id = $1"),
        erase: &[],
    }],
    counts: &[
        ("trips_in_currency", |store, org| Box::pin(currency_use::trips(store, org))),
        ("fare_tables_in_currency", |store, org| Box::pin(currency_use::fare_tables(store, org))),
        ("refund_policies_in_currency", |store, org| {
            Box::pin(refund_policy::count_with_fixed_fees(store, org))
        }),
    ],
    expired: &["DELETE FROM facility_claims WHERE expires_at < $1"],
    audit_labels: &[
        "SELECT name, 0 FROM events WHERE id = $1 AND tenant_id = $2",
        "SELECT title, COALESCE(starts_at, 0) FROM shows WHERE id = $1 AND tenant_id = $2",
        "SELECT title, COALESCE(starts_at, 0) FROM shows WHERE trip_id = $1 AND tenant_id = $2",
    ],
    ..Service::NONE
};

fn routes() -> Routes {
    event_routes::routes()
        .merge(staff_event_routes::routes())
        .merge(show_routes::routes())
        .merge(layout_routes::routes())
}
