//! What the shop sells: events, and shows, which are trips with prices.

pub(crate) mod cache;
mod cancellation;
pub(crate) mod changes;
pub(crate) mod edit;
mod event_routes;
pub(crate) mod events;
pub(crate) mod follower;
pub(crate) mod local;
mod notices;
pub(crate) mod performances;
pub(crate) mod plan;
pub(crate) mod pricing;
pub(crate) mod publish;
mod show_routes;
pub(crate) mod shows;
mod staff_event_routes;
pub(crate) mod sync;
pub(crate) mod time_zones;

use crate::http::Routes;
use crate::personal_data::Table;
use crate::service::Service;
use crate::store::jobs::JobKind;
use crate::workers::Tasks;

pub(crate) const SERVICE: Service = Service {
    routes,
    browse: &["/shows", "/events", "/shop"],
    tasks,
    personal: &[Table {
        name: "events",
        key: "",
        sealed: &[],
        export: Some("SELECT id, slug, name, created_at FROM events WHERE organizer_id = $1"),
        erase: &[],
    }],
    ..Service::NONE
};

fn tasks(tasks: &mut Tasks) {
    tasks.jobs(JobKind::EndBooking, u32::MAX, cancellation::run_job);
    for shard in 0..tasks.app.cluster.client.shard_count() {
        tasks.every("catalog sync", 1000, move |app| follower::follow(app, shard));
    }
}

fn routes() -> Routes {
    event_routes::routes().merge(staff_event_routes::routes()).merge(show_routes::routes())
}
