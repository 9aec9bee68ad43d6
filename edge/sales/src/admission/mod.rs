//! How a buyer obtains seats: the waiting room's pass, limits, prices, the hold and its row.

pub mod adopt;
mod group_commit;
pub mod items;
pub mod limits;
pub mod pass;
pub mod queue;
mod reserve;
pub mod reserve_routes;
pub mod writer;

use base::store::Table;

use crate::app::{Service, Tasks};

pub const SERVICE: Service = Service {
    routes: queue::routes,
    // A stored response could promise seats that were cancelled since.
    direct_routes: reserve_routes::routes,
    tasks,
    personal: &[Table {
        name: "reservation_requests",
        key: "id",
        sealed: &[],
        export: Some(
            "SELECT id, items, status, created_at FROM reservation_requests WHERE user_id = $1",
        ),
        erase: &["DELETE FROM reservation_requests WHERE user_id = $1"],
    }],
    ..Service::NONE
};

fn tasks(tasks: &mut Tasks<'_>) {
    tasks.every("queued reservations", 1, queue::process);
    tasks.every("purge of reservation requests", 60_000, queue::purge);
}
