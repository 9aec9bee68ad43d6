//! The inventory API: the cluster's commands and reads as REST, for gateways.

pub(crate) mod access;
mod availability_routes;
mod bundle_routes;
mod bundles;
pub mod cache;
pub(crate) mod changes;
mod class_routes;
pub mod classes;
mod command_routes;
mod commands;
pub(crate) mod definition;
mod departure_routes;
mod enquiry_routes;
mod exchange_routes;
mod feed_routes;
mod final_refusal;
pub mod general_sale;
mod hold_routes;
pub mod holds;
pub(crate) mod management_routes;
mod manifest;
pub mod names;
pub mod open;
mod owner_routes;
mod plan;
pub mod progress;
mod read_routes;
mod rebook_routes;
mod receipt;
mod season_routes;
pub mod seat_map;
pub mod seating;
pub mod seats;
mod stop_list;
mod update_routes;
pub mod views;
mod waitlist_routes;
pub mod watch;

use crate::app::{Routes, Service};

pub use self::commands::BlockRequest;
pub use self::management_routes::ChannelRequest;
pub use self::owner_routes::{BlockPage, BlockQuery};

pub const SERVICE: Service = Service { direct_routes: routes, ..Service::NONE };

/// Starts the names of the consumer groups that are reserved for sinks.
pub const SINK_GROUP_PREFIX: &str = "sink.";

fn routes() -> Routes {
    read_routes::routes()
        .merge(command_routes::routes())
        .merge(open::routes())
        .merge(hold_routes::routes())
        .merge(owner_routes::routes())
        .merge(management_routes::routes())
        .merge(class_routes::routes())
        .merge(availability_routes::routes())
        .merge(enquiry_routes::routes())
        .merge(bundle_routes::routes())
        .merge(exchange_routes::routes())
        .merge(rebook_routes::routes())
        .merge(departure_routes::routes())
        .merge(season_routes::routes())
        .merge(update_routes::routes())
        .merge(manifest::routes())
        .merge(names::routes())
        .merge(waitlist_routes::routes())
        .merge(feed_routes::routes())
}
