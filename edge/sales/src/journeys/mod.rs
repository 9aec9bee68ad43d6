//! Journeys: a return trip or a connection, reserved and paid as one order.
//!
//! A journey goes through the same reserve and the same saga as a single booking, as one bundle.
//! This module checks that its trips fit together, and has its routes.

mod itinerary;
pub(crate) mod routes;

use crate::app::Service;

pub(crate) const SERVICE: Service =
    Service { routes: routes::routes, direct_routes: routes::reserve_route, ..Service::NONE };
