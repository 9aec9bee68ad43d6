//! The mark that makes a hold a part of a bundle.

use proto::ids::TripId;
use proto::limits::MAX_BUNDLE_TRIPS;

use super::bundle_links::{BundleIntent, BundleLinks};
use super::invalid_option::InvalidOption;
use super::limits::{MAX_BUNDLE_FAILURE_BYTES, MAX_INTENTS};
use super::open::LatePolicy;

/// Makes a hold a part of a bundle. The seat map sets the fields from `stage` on, except `links`.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct BundleMark {
    /// The trip whose part stores the decision.
    #[prost(string, tag = "1")]
    pub lead_trip: String,
    /// A hash of the request for all parts, so that a retry with other parts is refused.
    #[prost(fixed64, tag = "2")]
    pub request_hash: u64,
    /// On the lead part, the trips of the hold. Empty on the others.
    #[prost(string, repeated, tag = "3")]
    pub trips: Vec<String>,
    /// The part repeats the seats of the lead part, so the rule against single gaps does not apply.
    #[prost(bool, tag = "4")]
    pub follows_lead: bool,
    /// A [`BundleStage`].
    #[prost(enumeration = "BundleStage", tag = "5")]
    pub stage: i32,
    /// Whether the confirm that pinned it reacquires expired parts; `None` for each trip's policy.
    #[prost(bool, optional, tag = "6")]
    pub reacquires: Option<bool>,
    /// Why the bundle was aborted. Opaque, and empty if it was released.
    #[prost(bytes = "vec", tag = "7")]
    pub failure: Vec<u8>,
    /// Whether `failure` answered a confirm rather than the hold.
    #[prost(bool, tag = "8")]
    pub failed_to_confirm: bool,
    /// Holds from before cluster version 5 have none, so it is not in the fingerprint.
    #[prost(message, optional, tag = "9")]
    pub links: Option<BundleLinks>,
    /// The commands that have begun and not yet changed this part, oldest first.
    #[prost(message, repeated, tag = "10")]
    pub intents: Vec<BundleIntent>,
    /// When the part next asks for their recovery, in Unix milliseconds; 0 if there are none.
    #[prost(uint64, tag = "11")]
    pub check_at_ms: u64,
}

/// How far a confirm has come on one part.
#[derive(Clone, Copy, Debug, PartialEq, Eq, prost::Enumeration)]
#[non_exhaustive]
pub enum BundleStage {
    /// No confirm has reached it.
    Open = 0,
    /// It cannot expire, and only a [`super::BundleStep`] can end it.
    Pinned = 1,
    /// Like `Pinned`, and it can no longer be aborted.
    Committed = 2,
    /// Like `Pinned`, and it is confirmed only after a `Commit` of its own.
    Suspended = 3,
}

impl BundleMark {
    /// The late policy of the confirm that pinned it.
    pub fn late(&self) -> Option<LatePolicy> {
        self.reacquires.map(|yes| if yes { LatePolicy::Reacquire } else { LatePolicy::Refuse })
    }

    /// Whether the fields that the seat map sets are empty.
    pub(super) fn is_new(&self) -> bool {
        self.stage == 0
            && self.reacquires.is_none()
            && self.failure.is_empty()
            && !self.failed_to_confirm
            && self.intents.is_empty()
            && self.check_at_ms == 0
    }

    pub(super) fn validate(&self) -> Result<(), InvalidOption> {
        let mut trips = self.trips.iter().chain([&self.lead_trip]);
        if self.trips.len() > MAX_BUNDLE_TRIPS
            || self.failure.len() > MAX_BUNDLE_FAILURE_BYTES
            || BundleStage::try_from(self.stage).is_err()
            || self.links.as_ref().is_some_and(|links| !links.is_valid())
            || self.intents.len() > MAX_INTENTS
            || !self.intents.iter().all(BundleIntent::is_valid)
            || trips.any(|trip| TripId::new(trip).is_err())
        {
            let reason = format!("must have at most {MAX_BUNDLE_TRIPS} trips, with valid ids");
            return Err(InvalidOption { field: "bundle", reason });
        }
        Ok(())
    }
}
