//! The inventory API: the cluster's commands and reads as REST, for gateways.

pub(crate) mod cache;
pub(crate) mod changes;
mod command_routes;
mod commands;
pub(crate) mod definition;
mod feed_routes;
pub(crate) mod general_sale;
mod hold_routes;
pub(crate) mod holds;
mod management_routes;
mod manifest;
pub(crate) mod open;
mod owner_routes;
mod plan;
mod read_routes;
mod receipt;
mod update_routes;
pub(crate) mod views;
pub(crate) mod watch;

use crate::http::Routes;
use crate::service::Service;

pub(crate) const SERVICE: Service = Service { direct_routes: routes, ..Service::NONE };

fn routes() -> Routes {
    read_routes::routes()
        .merge(command_routes::routes())
        .merge(open::routes())
        .merge(hold_routes::routes())
        .merge(owner_routes::routes())
        .merge(management_routes::routes())
        .merge(update_routes::routes())
        .merge(manifest::routes())
        .merge(feed_routes::routes())
}
