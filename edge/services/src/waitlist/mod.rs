//! The shop's side of the waitlist. The cluster keeps the order and makes the offers.
//!
//! A row records what the buyer asked for before the cluster is called. `sync.rs` then brings both
//! sides into agreement, and repeats this until the entry is settled.

mod entries;
mod inventory;
mod join;
mod offers;
mod shop_routes;
mod staff_routes;
mod sync;

pub use self::sync::notice;
use base::store::Table;

use crate::app::{Service, Tasks};

pub const SERVICE: Service = Service {
    routes: staff_routes::routes,
    direct_routes: shop_routes::routes,
    tasks,
    personal: &[Table {
        name: "waitlist_entries",
        key: "id",
        sealed: &[],
        export: Some(
            "SELECT id, show_id, party, status, created_at, ended_at FROM waitlist_entries
            WHERE user_id = $1",
        ),
        erase: &["DELETE FROM waitlist_entries WHERE user_id = $1"],
    }],
    erase: Some(|app, user| Box::pin(sync::leave_all(app, user))),
    ..Service::NONE
};

fn tasks(tasks: &mut Tasks<'_>) {
    tasks.every("waitlist sync", 250, sync::run_due);
    tasks.every("waitlist purge", 60_000, entries::purge);
}
