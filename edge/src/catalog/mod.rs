//! What the shop sells: events, and shows, which are trips with prices.

pub(crate) mod cache;
mod event_routes;
pub(crate) mod events;
pub(crate) mod follower;
pub(crate) mod pricing;
pub(crate) mod publish;
mod show_routes;
pub(crate) mod shows;
pub(crate) mod sync;
pub(crate) mod time_zones;

use crate::http::Routes;
use crate::service::Service;
use crate::workers::Tasks;

pub(crate) const SERVICE: Service =
    Service { routes, browse: &["/shows", "/events", "/shop"], tasks, ..Service::NONE };

fn tasks(tasks: &mut Tasks) {
    for shard in 0..tasks.app.cluster.client.shard_count() {
        tasks.every("catalog sync", 1000, move |app| follower::follow(app, shard));
    }
}

fn routes() -> Routes {
    event_routes::routes().merge(show_routes::routes())
}
