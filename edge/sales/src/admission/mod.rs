//! How a buyer obtains seats: the waiting room's pass, limits, prices, the hold and its row.
//!
//! Every way to obtain seats takes the same steps. An [`items::Item`] is on sale and has a price,
//! [`gate::admit`] checks the waiting room, and only its result can record an order or a change of
//! one, which enforces the buyer's limits.

pub mod adopt;
pub(crate) mod amend;
mod bundle;
pub(crate) mod exchange;
mod fingerprint;
pub mod gate;
pub mod incarnation;
pub mod items;
pub mod late_payment;
pub mod limits;
pub mod load;
pub mod pass;
pub mod queue;
mod replay;
pub(crate) mod reserve;
pub(crate) mod reserve_routes;
mod surplus;
pub(crate) mod writer;

use base::store::Table;

use crate::app::Service;

pub const SERVICE: Service = Service {
    routes: queue::routes,
    // A stored response could promise seats that were cancelled since.
    direct_routes: reserve_routes::routes,
    tasks: |tasks| tasks.jobs(queue::worker::POLICY, queue::worker::run),
    expired: &["DELETE FROM reservation_requests WHERE created_at < $1 AND status <> 'queued'"],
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
