//! What buyers and staff do with sold tickets: returns, seat changes, exchanges and goodwill.
//!
//! Both use the same functions, with an `Agent` that says what is allowed. The state changes are in
//! `orders`, and new places come through `admission`.

mod agent;
mod alternatives;
mod buyer_routes;
mod exchanges;
mod options;
mod refunds;
mod seat_changes;
mod staff_routes;

use crate::app::Service;

pub(crate) const SERVICE: Service = Service {
    routes: || buyer_routes::routes().merge(staff_routes::routes()),
    // A stored response could promise seats that were cancelled since.
    direct_routes: || buyer_routes::exchange_routes().merge(staff_routes::exchange_routes()),
    ..Service::NONE
};
