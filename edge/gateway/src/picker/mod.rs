//! Tokens that let a buyer's browser fill a cart with a limited number of places on given trips.
//!
//! The cluster owns the holds. A token's row lists their ids, and has a lock that serialises the
//! changes of all processes, so that each is checked against the holds that really exist. The cart
//! is computed from those holds on every read, and gets a new version when the result differs.

mod batch;
mod cart;
mod change;
mod checkout;
mod contents;
mod credential;
mod edit;
mod places;
mod positions;
mod prices;
mod routes;
mod seating;
mod spots;
mod terms;
mod token_routes;
mod tokens;
mod updates;
mod views;

use base::store::Table;

use crate::app::Service;

pub use self::credential::token_id;

pub const SERVICE: Service = Service {
    direct_routes: || routes::routes().merge(token_routes::routes()),
    browse: &["/picker/"],
    personal: &[Table { name: "picker_tokens", sealed: &["terms"], ..Table::NONE }],
    expired: &["DELETE FROM picker_tokens WHERE expires_at < $1"],
    ..Service::NONE
};
