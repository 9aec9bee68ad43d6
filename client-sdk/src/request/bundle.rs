//! Requests for bundles: places on several trips, all or nothing.

use std::time::Duration;

use proto::ids::{CommandId, HoldId, TripId};
use proto::pb::bundle_part::Hold as Part;
use proto::pb::{self, LatePolicy};

use super::id::{new_command_id, new_hold_id};
use super::{HoldWith, command_bytes, hold_bytes, wire_ms};

/// Holds places on 1 to 64 trips, all or nothing.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct HoldBundle {
    /// The id of the bundle and of each of its holds, which is also the idempotency key.
    pub id: HoldId,
    pub(crate) final_refusal: bool,
    pub(crate) parts: Vec<pb::BundlePart>,
}

impl HoldBundle {
    /// Creates the request with a new id, from one hold per trip. The holds' own ids are ignored.
    /// If one of them asks for a final refusal, the bundle does.
    #[must_use]
    pub fn new(parts: impl IntoIterator<Item = impl Into<HoldWith>>) -> Self {
        let holds: Vec<HoldWith> = parts.into_iter().map(Into::into).collect();
        let final_refusal = holds.iter().any(|hold| hold.final_refusal);
        let parts = holds.into_iter().map(HoldWith::into_part).collect();
        Self::with_wire_parts(parts).final_refusal(final_refusal)
    }

    /// Like [`HoldBundle::new`], for parts in their wire form.
    #[must_use]
    pub fn with_wire_parts(parts: Vec<pb::BundlePart>) -> Self {
        Self { id: new_hold_id(), final_refusal: false, parts }
    }

    /// Sets the id, for example to retry an earlier request.
    #[must_use]
    pub fn id(mut self, id: HoldId) -> Self {
        self.id = id;
        self
    }

    /// See [`HoldWith::final_refusal`](crate::HoldWith::final_refusal).
    #[must_use]
    pub fn final_refusal(mut self, is_wanted: bool) -> Self {
        self.final_refusal = is_wanted;
        self
    }

    pub(crate) fn into_request(self) -> pb::HoldBundleRequest {
        pb::HoldBundleRequest { bundle_id: hold_bytes(self.id), parts: self.parts }
    }
}

/// The greatest trip id. `None` if there are no parts or that id is invalid.
pub(crate) fn lead_trip(parts: &[pb::BundlePart]) -> Option<TripId> {
    let trips = parts.iter().filter_map(|part| part.hold.as_ref()).map(|hold| match hold {
        Part::Seats(hold) => &hold.trip_id,
        Part::Best(hold) => &hold.trip_id,
        Part::Quantity(hold) => &hold.trip_id,
    });
    TripId::new(trips.max()?).ok()
}

/// Holds the same places on the trips of a season, as one bundle.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct HoldSeason {
    /// The name of the season.
    pub season: String,
    /// The id of the bundle, which is also the idempotency key.
    pub id: HoldId,
    /// The trips to hold. Empty for all trips of the season.
    pub trips: Vec<TripId>,
    pub(crate) final_refusal: bool,
    places: pb::BundlePart,
}

impl HoldSeason {
    /// Creates the request from a hold that names the season in place of a trip. The hold's id
    /// becomes the id of the bundle. It cannot name legs, stops or seat numbers.
    #[must_use]
    pub fn new(hold: impl Into<HoldWith>) -> Self {
        let hold = hold.into();
        let season = hold.trip.to_string();
        let id = hold.id;
        let final_refusal = hold.final_refusal;
        Self::with_wire_places(season, hold.into_part()).id(id).final_refusal(final_refusal)
    }

    /// Creates the request with a new id, for places in their wire form.
    #[must_use]
    pub fn with_wire_places(season: impl Into<String>, places: pb::BundlePart) -> Self {
        Self {
            season: season.into(),
            id: new_hold_id(),
            trips: Vec::new(),
            final_refusal: false,
            places,
        }
    }

    /// Sets the id, for example to retry an earlier request.
    #[must_use]
    pub fn id(mut self, id: HoldId) -> Self {
        self.id = id;
        self
    }

    /// See [`HoldWith::final_refusal`](crate::HoldWith::final_refusal).
    #[must_use]
    pub fn final_refusal(mut self, is_wanted: bool) -> Self {
        self.final_refusal = is_wanted;
        self
    }

    /// Holds only these trips of the season.
    #[must_use]
    pub fn trips(mut self, trips: impl IntoIterator<Item = TripId>) -> Self {
        self.trips = trips.into_iter().collect();
        self
    }

    pub(crate) fn into_request(self) -> pb::HoldSeasonRequest {
        pb::HoldSeasonRequest {
            name: self.season,
            bundle_id: hold_bytes(self.id),
            places: Some(self.places),
            trip_ids: self.trips.iter().map(TripId::to_string).collect(),
        }
    }
}

/// Extends every part of a bundle.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ExtendBundle {
    /// Any trip of the bundle. Its lead trip is the fastest.
    pub trip: TripId,
    /// The bundle.
    pub bundle: HoldId,
    /// The idempotency key.
    pub id: CommandId,
    /// The new time to live, or `None` for each trip's default.
    pub ttl: Option<Duration>,
}

impl ExtendBundle {
    /// Creates the request with a new id.
    #[must_use]
    pub fn new(trip: &TripId, bundle: HoldId) -> Self {
        Self { trip: trip.clone(), bundle, id: new_command_id(), ttl: None }
    }

    /// Sets the id, for example to retry an earlier request.
    #[must_use]
    pub fn id(mut self, id: CommandId) -> Self {
        self.id = id;
        self
    }

    /// Sets the new time to live, counted from now.
    #[must_use]
    pub fn ttl(mut self, ttl: Duration) -> Self {
        self.ttl = Some(ttl);
        self
    }

    pub(crate) fn into_request(self) -> pb::ExtendBundleRequest {
        pb::ExtendBundleRequest {
            trip_id: self.trip.as_str().to_owned(),
            bundle_id: hold_bytes(self.bundle),
            command_id: command_bytes(self.id),
            ttl_ms: wire_ms(self.ttl),
        }
    }
}

/// Begins the payment of every part of a bundle.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct BeginBundlePayment {
    /// Any trip of the bundle. Its lead trip is the fastest.
    pub trip: TripId,
    /// The bundle.
    pub bundle: HoldId,
    /// The idempotency key.
    pub id: CommandId,
    /// The payment window, or `None` for each trip's maximum.
    pub window: Option<Duration>,
}

impl BeginBundlePayment {
    /// Creates the request with a new id.
    #[must_use]
    pub fn new(trip: &TripId, bundle: HoldId) -> Self {
        Self { trip: trip.clone(), bundle, id: new_command_id(), window: None }
    }

    /// Sets the id, for example to retry an earlier request.
    #[must_use]
    pub fn id(mut self, id: CommandId) -> Self {
        self.id = id;
        self
    }

    /// Sets the payment window.
    #[must_use]
    pub fn window(mut self, window: Duration) -> Self {
        self.window = Some(window);
        self
    }

    pub(crate) fn into_request(self) -> pb::BeginBundlePaymentRequest {
        pb::BeginBundlePaymentRequest {
            trip_id: self.trip.as_str().to_owned(),
            bundle_id: hold_bytes(self.bundle),
            command_id: command_bytes(self.id),
            window_ms: wire_ms(self.window),
        }
    }
}

/// Confirms every part of a bundle, or none. A refusal is final and releases the bundle.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ConfirmBundle {
    /// Any trip of the bundle. Its lead trip is the fastest.
    pub trip: TripId,
    /// The bundle.
    pub bundle: HoldId,
    /// Applies to parts that have expired. Defaults to the policy of each trip.
    pub late: LatePolicy,
}

impl ConfirmBundle {
    /// Creates the request. Repeating it is always a retry.
    #[must_use]
    pub fn new(trip: &TripId, bundle: HoldId) -> Self {
        Self { trip: trip.clone(), bundle, late: LatePolicy::Unspecified }
    }

    /// Sets the policy for parts that have expired.
    #[must_use]
    pub fn late(mut self, late: LatePolicy) -> Self {
        self.late = late;
        self
    }

    pub(crate) fn into_request(self) -> pb::ConfirmBundleRequest {
        pb::ConfirmBundleRequest {
            trip_id: self.trip.as_str().to_owned(),
            bundle_id: hold_bytes(self.bundle),
            late: self.late.into(),
        }
    }
}

/// Releases every part of a bundle that is not confirmed.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReleaseBundle {
    /// Any trip of the bundle. Its lead trip is the fastest.
    pub trip: TripId,
    /// The bundle.
    pub bundle: HoldId,
}

impl ReleaseBundle {
    /// Creates the request. Repeating it is always a retry.
    #[must_use]
    pub fn new(trip: &TripId, bundle: HoldId) -> Self {
        Self { trip: trip.clone(), bundle }
    }

    pub(crate) fn into_request(self) -> pb::ReleaseBundleRequest {
        pb::ReleaseBundleRequest {
            trip_id: self.trip.as_str().to_owned(),
            bundle_id: hold_bytes(self.bundle),
        }
    }
}

/// Cancels the remaining parts of a confirmed bundle, except those that were transferred.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct CancelBundle {
    /// Any trip of the bundle. Its lead trip is the fastest.
    pub trip: TripId,
    /// The bundle.
    pub bundle: HoldId,
}

impl CancelBundle {
    /// Creates the request. Repeating it is always a retry.
    #[must_use]
    pub fn new(trip: &TripId, bundle: HoldId) -> Self {
        Self { trip: trip.clone(), bundle }
    }

    pub(crate) fn into_request(self) -> pb::CancelBundleRequest {
        pb::CancelBundleRequest {
            trip_id: self.trip.as_str().to_owned(),
            bundle_id: hold_bytes(self.bundle),
        }
    }
}
