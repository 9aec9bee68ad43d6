//! The inventory API: the cluster's commands and reads as REST, for gateways.

pub(crate) mod cache;
mod command_routes;
mod commands;
pub(crate) mod feed;
pub(crate) mod holds;
pub(crate) mod open;
mod read_routes;
mod receipt;
pub(crate) mod views;

use crate::http::Routes;

pub(crate) fn routes() -> Routes {
    read_routes::routes().merge(command_routes::routes()).merge(open::routes())
}
