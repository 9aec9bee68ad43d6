//! A first-come, first-served queue per show. All of its state is in SQL.

pub(crate) mod admission;
pub(crate) mod pass;
mod queue;
mod routes;

pub(crate) use self::queue::depth;
use crate::personal_data::Table;
use crate::service::Service;

pub(crate) const SERVICE: Service = Service {
    routes: routes::routes,
    tasks: |tasks| tasks.every("admission", 500, admission::run),
    personal: &[Table {
        name: "queue_entries",
        export: Some("SELECT show_id, quantity, admitted_at FROM queue_entries WHERE user_id = $1"),
        erase: &["DELETE FROM queue_entries WHERE user_id = $1"],
        ..Table::NONE
    }],
    ..Service::NONE
};
