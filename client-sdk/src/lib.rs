//! The Rust client for a Seatgrid cluster.
//!
//! ```no_run
//! # async fn book() -> Result<(), seatgrid_client_sdk::Error> {
//! use seatgrid_client_sdk::{Client, Hold, Options, ids::TripId};
//!
//! let client = Client::connect(["http://127.0.0.1:7001"], Options::default()).await?;
//! let trip = TripId::new("coach-101")?;
//! let held = client.hold(Hold::seats(&trip, ["14A", "14B"])).await?;
//! let booked = client.book(&held).await?;
//! println!("ticket for {}", booked.seats.join(" "));
//! # Ok(())
//! # }
//! ```
//!
//! A [`Client`] caches the cluster topology and sends each command to the leader of the trip's
//! shard over a few shared streams. If it cannot reach the leader, another node forwards. It
//! retries failed and overdue attempts until the deadline, reusing the request's id so that the
//! cluster can deduplicate them. [`Error`] tells whether a failed call may have executed.
//!
//! - [`Credentials`] sets up TLS and authentication.
//! - [`HoldGuard`] releases a hold on drop.
//! - [`HoldBundle`] and [`HoldSeason`] hold places on several trips, all or nothing.
//! - [`Exchange`] replaces bookings in one step, and [`Client::rebook`] those of a whole trip.
//! - [`Client::enquire`] counts the free places of many rides in one call.
//! - [`Watch`] streams a trip's changes, and [`SeatMapView`] applies them.
//! - [`TripReplica`] rebuilds a trip, leg by leg, from a watch or from the change feed.
//! - [`Outcome`] tells whether a result was replayed, and whether it still applies.
//! - [`FeedTail`] and [`Consumer`] read the durable change feed of all trips.
//! - [`Lane`] keeps thousands of commands in flight from one task.
//! - [`layout`] parses layout files, and [`plan`] draws them.
//! - [`trace`] continues the caller's distributed trace on the nodes.
//! - [`Faults`] injects faults into a staging cluster.
//! - [`testing`] starts a cluster for a test, and advances its clock.
//!
//! See the `examples` directory for complete programs.

#![warn(missing_docs)]
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod backoff;
#[doc(hidden)]
pub mod booking_file;
mod client;
mod clock;
mod credentials;
mod error;
mod feed;
mod health;
mod manifest;
mod options;
mod pipeline;
mod position;
mod replica;
mod reply;
pub mod request;
mod retry;
mod ride_text;
mod spans;
pub mod testing;
mod topology;
mod watch;

#[doc(inline)]
pub use layout;
#[doc(inline)]
pub use layout::{attribute_bits, attribute_names, layout_seats, plan, wire_layout};
pub use proto::limits::MAX_ENQUIRY_ITEMS;
#[doc(hidden)]
pub use proto::limits::SHOP_GROUP_PREFIX;
pub use proto::pipeline::hold_end::{Ending, HoldEnd};
pub use proto::pipeline::seat_hold::{SeatHold, pack_seats};
pub use proto::{code, ids, pb, trace};

/// The retry loop without a transport, for simulators that supply their own nodes and randomness.
#[doc(hidden)]
pub mod simulation {
    pub use crate::health::Health;
    pub use crate::retry::Shared;
    pub use crate::retry::attempt::Failure;
    pub use crate::retry::call::{Attempt, Call, Progress};
    pub use crate::retry::refresh::{keep_fresh, read};
    pub use crate::topology::member::Member;
}

pub use self::client::Client;
pub use self::client::backup::ShardExport;
pub use self::client::cluster::SNAPSHOT_TIMEOUT;
pub use self::client::exchanges::REBOOK_TIMEOUT;
pub use self::client::faults::Faults;
pub use self::client::guard::HoldGuard;
pub use self::client::lane::{Advice, Answer, Completion, Lane, Lost, Sendable, Taken};
pub use self::client::names::NameMapping;
pub use self::client::operation::Operation;
pub use self::client::reads::TripView;
pub use self::client::waitlist::{Joined, WaitlistStatus};
pub use self::credentials::Credentials;
pub use self::error::{Error, Invalid, Refusal};
pub use self::feed::{Consumer, Delivery, FeedBatch, FeedStart, FeedTail, GroupOptions};
pub use self::manifest::{Manifest, text_cell};
pub use self::options::Options;
pub use self::position::Position;
pub use self::replica::event::{Event, Gap};
pub use self::replica::{ReplicaError, TripReplica};
pub use self::reply::outcome::Outcome;
pub use self::reply::{
    Batched, Blocked, Booked, Confirmed, Done, Extended, Held, Opened, PaymentBegun, Reduced,
    Swapped, Transferred,
};
pub use self::request::id::{new_command_id, new_hold_id};
pub use self::request::*;
pub use self::ride_text::{
    booking_note, places_text, ride_note, ride_text, seat_changes, segments_text,
};
pub use self::watch::Watch;
pub use self::watch::view::{SeatMapView, SeatView};
