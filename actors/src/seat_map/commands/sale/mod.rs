//! The commands for holds, bookings and blocks, one file each. A command has a `check` that can
//! refuse, and an `apply` that calls it before mutating anything.

mod availability;
pub(super) mod block;
pub(super) mod cancel;
pub(super) mod confirm;
mod enquiry;
pub(super) mod expire;
pub(super) mod extend;
pub(super) mod grant;
pub(super) mod hold;
pub(super) mod hold_best;
pub(super) mod hold_quantity;
pub(super) mod lookup;
pub(super) mod payment;
pub(super) mod release;
pub(super) mod sales;
pub(super) mod segments;
mod set_time_back;
mod summary;
pub(super) mod swap;
mod timetable;
pub(super) mod transfer;

pub use availability::{Availability, ClassStatus};
pub use enquiry::{ClassPlaces, Enquiry, EnquiryAnswer, SaleStatus, ZonePlaces};
pub use summary::Summary;
pub(crate) use timetable::Boarding;
pub use timetable::{Departure, DepartureQuery};
