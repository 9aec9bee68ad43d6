//! The steps by which a bundle's coordinator changes a part.

use proto::ids::{BuyerId, HoldId, TripId};

use super::bundle_links::{BundleIntent, BundleLinks};
use super::limits::{
    MAX_BUNDLE_FAILURE_BYTES, MAX_SEAT_NAME_BYTES, MAX_SEATS_PER_HOLD, MAX_ZONE_NAME_BYTES,
};
use super::open::LatePolicy;
use super::options::HoldOptions;

/// A step of a bundle's coordinator on one part. Its effect depends only on the state of the part,
/// so it may be repeated and is not deduplicated.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct BundleStep {
    /// The id of the bundle and of the part.
    pub bundle: HoldId,
    /// Tells the part from an unrelated hold with the same id.
    pub lead_trip: TripId,
    /// What to do.
    pub action: BundleAction,
}

impl BundleStep {
    /// A step for the part with this id and lead trip.
    pub fn new(bundle: HoldId, lead_trip: TripId, action: BundleAction) -> Self {
        Self { bundle, lead_trip, action }
    }
}

/// What a [`BundleStep`] does. Only `Abort` is refused once the part is confirmed.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum BundleAction {
    /// Pins the part under the rules of a confirm with this late policy.
    Pin(Option<LatePolicy>),
    /// Decides on a pinned lead part that the bundle is confirmed.
    Commit,
    /// Turns the part into a booking.
    Confirm,
    /// Releases the part for good, also if it has expired. Refused after `Commit`.
    Abort {
        /// See [`super::BundleMark::failure`].
        failure: Vec<u8>,
        /// See [`super::BundleMark::failed_to_confirm`].
        failed_to_confirm: bool,
    },
    /// Adds to what the part knows about the others, unless it has ended.
    Link(BundleLinks),
    /// Records that a command has begun, if the command can apply to the part.
    Begin(BundleIntent),
    /// Removes that record from a part that the command does not change.
    End(BundleIntent),
    /// Makes a pinned part refuse `Confirm`, so that the bundle can be decided without its lead.
    Suspend,
    /// Creates the part as a booking, unless it exists.
    Join(Box<JoiningPart>),
}

impl BundleAction {
    /// Whether its argument is within the limits of the log.
    pub(crate) fn is_valid(&self) -> bool {
        match self {
            Self::Pin(_) | Self::Commit | Self::Confirm | Self::Suspend => true,
            Self::Abort { failure, .. } => failure.len() <= MAX_BUNDLE_FAILURE_BYTES,
            Self::Link(links) => links.is_valid(),
            Self::Begin(intent) | Self::End(intent) => intent.is_valid(),
            Self::Join(part) => part.is_valid(),
        }
    }
}

/// A booking for a whole trip that is added to a confirmed bundle.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct JoiningPart {
    /// The buyer.
    #[prost(string, tag = "1")]
    pub buyer: String,
    /// The names of its seats; empty for general admission.
    #[prost(string, repeated, tag = "2")]
    pub seats: Vec<String>,
    /// The general-admission zone.
    #[prost(string, tag = "3")]
    pub zone: String,
    /// The places in that zone.
    #[prost(uint32, tag = "4")]
    pub quantity: u32,
    /// Its options, with a bundle mark.
    #[prost(message, required, tag = "5")]
    pub options: HoldOptions,
    /// The names id that the trip must have, or 0 to skip the check.
    #[prost(fixed64, tag = "6")]
    pub if_names: u64,
}

impl JoiningPart {
    pub(super) fn is_valid(&self) -> bool {
        BuyerId::new(&self.buyer).is_ok()
            && self.seats.len() <= MAX_SEATS_PER_HOLD as usize
            && self.seats.iter().all(|name| name.len() <= MAX_SEAT_NAME_BYTES)
            && self.zone.len() <= MAX_ZONE_NAME_BYTES
            && self.options.bundle.is_some()
            && self.options.exchange.is_none()
            && self.options.borrowed().validate_request().is_ok()
    }
}
