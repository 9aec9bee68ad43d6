//! From reservation to booking or refund.
//!
//! Every status change of a booking or its payments happens in a transaction that locks the booking
//! row first (`transitions.rs`). Calls to the cluster and the provider happen outside transactions
//! and are safe to repeat (`saga.rs`).

mod booking_routes;
pub(crate) mod bookings;
mod deadlines;
mod payment_routes;
pub(crate) mod reconcile;
pub(crate) mod reseat;
mod reserve;
pub(crate) mod restore;
pub(crate) mod saga;
mod transitions;
pub(crate) mod writer;

use crate::http::Routes;

/// Routes that answer a retry with the booking's present state. A stored response could promise
/// seats that were cancelled since.
pub(crate) fn self_replaying_routes() -> Routes {
    reserve::routes().merge(booking_routes::confirm_route())
}

pub(crate) fn routes() -> Routes {
    booking_routes::routes().merge(payment_routes::routes())
}
