//! A first-come, first-served queue per show. All of its state is in SQL.

pub mod admission;
mod queue;
mod routes;

pub use self::queue::depth;
use base::store::Table;

use crate::app::Service;

pub const SERVICE: Service = Service {
    routes: routes::routes,
    tasks: |tasks| tasks.every("admission", 500, admission::run),
    personal: &[Table {
        name: "queue_entries",
        export: Some("SELECT show_id, quantity, admitted_at FROM queue_entries WHERE user_id = $1"),
        erase: &["DELETE FROM queue_entries WHERE user_id = $1"],
        ..Table::NONE
    }],
    expired: &["DELETE FROM queue_entries WHERE expires_at < $1 OR EXISTS (
        SELECT 1 FROM shows WHERE id = show_id AND listed_until < $1)"],
    ..Service::NONE
};
