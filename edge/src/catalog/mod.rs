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

use crate::http::Routes;

pub(crate) fn routes() -> Routes {
    event_routes::routes().merge(show_routes::routes())
}
