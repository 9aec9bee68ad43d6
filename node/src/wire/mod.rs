//! Conversions between protobuf messages and seat map types.

pub(crate) mod availability;
pub(crate) mod bundle;
pub(crate) mod bundle_parts;
mod definition;
pub(crate) mod departures;
pub(crate) mod enquiry;
pub(crate) mod exchange;
pub(crate) mod feed;
mod geometry;
#[cfg(test)]
mod hall_edit_tests;
pub(crate) mod holds;
mod incoming;
mod layout;
pub(crate) mod layout_file;
pub(crate) mod layout_hashes;
pub(crate) mod load;
pub(crate) mod manage;
mod patches;
pub(crate) mod preview;
mod problem;
pub(crate) mod query;
pub(crate) mod rebooking;
mod reply;
mod request;
mod revision;
mod ride;
pub(crate) mod season;
mod seat_labels;
pub(crate) mod shared_places;
mod text;
mod trip_parts;
mod view;
pub(crate) mod waitlist;

pub(crate) use self::layout::read_layout;
pub(crate) use incoming::{Incoming, Unrouted};
pub(crate) use problem::{
    at_trip, decided_problem, malformed, not_leader, put_taken, refusal_problem,
};
pub use problem::{failure_problem, lost_position, read_problem};
pub(crate) use reply::{Origin, reply};
pub(crate) use request::{
    Routed, RoutedRef, buyer_id, hold_id, legs, new_command_id, route, route_open, trip_id,
};
pub(crate) use trip_parts::TripParts;
pub use view::owners;
pub(crate) use view::{change, explain, trip_view, with_owner};
