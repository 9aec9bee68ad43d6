//! The signed codes of tickets, and check-in.

mod boarding;
pub mod check_in;
mod check_in_routes;
pub(crate) mod code;
pub mod content;
mod details;
mod door;
mod gate_file;
pub(crate) mod keys;
pub mod link;
mod offline;
mod passengers;
mod reissue;
pub mod replace;
mod routes;
mod scans;
mod validity;

use base::jobs::Policy;
use identity::accounts::address::AddressCorrected;

use crate::app::{App, Service};
use crate::orders::ticket_changes;

pub use self::details::BookingDetails;
pub use self::link::Link;

pub const SERVICE: Service = Service {
    direct_routes: || {
        routes::routes()
            .merge(check_in_routes::routes())
            .merge(boarding::routes())
            .merge(passengers::routes())
    },
    tasks: |tasks| {
        // One batch at a time leaves the database to reservations.
        tasks.jobs(Policy { in_flight: 1, ..Policy::UNTIL_DONE }, reissue::run);
        tasks.jobs(Policy::UNTIL_DONE, async |app: App, correction: AddressCorrected| {
            replace::after_correction(&app, &correction).await
        });
    },
    expired: &[ticket_changes::EXPIRED],
    personal: &[keys::TABLE],
    ..Service::NONE
};
