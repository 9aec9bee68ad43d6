//! A hold as JSON.

use base::error::enum_word;
use base::time::Time;
use client_sdk::pb;
use serde::Serialize;
use utoipa::ToSchema;

use super::{Entitlement, ExchangeLinks, Ride, Stops, id_text, non_empty};

#[derive(Serialize, ToSchema)]
pub(crate) struct Hold {
    trip_id: String,
    pub(crate) hold_id: String,
    pub(crate) reference: Option<String>,
    pub(crate) buyer_id: Option<String>,
    pub(crate) channel: Option<String>,
    entitlements: Vec<Entitlement>,
    /// `held`, `paying`, `confirmed`, `released`, `expired` or `cancelled`; `blocked` for a block.
    state: String,
    pub(crate) seats: Vec<String>,
    /// The `seats` as buyers see them. Absent if they have no labels.
    #[serde(skip_serializing_if = "Option::is_none")]
    seat_labels: Option<Vec<String>>,
    pub(crate) zone: Option<String>,
    pub(crate) quantity: u32,
    #[serde(flatten)]
    stops: Stops,
    fence: u64,
    /// Rises with each change of its state, buyer, places or ride. Send it as `if_revision`.
    revision: u64,
    granted_at: Option<Time>,
    expires_at: Option<Time>,
    #[serde(flatten)]
    links: HoldLinks,
    /// Present if it comes from an exchange, or an exchange has replaced any of its places.
    #[serde(skip_serializing_if = "Option::is_none")]
    exchange: Option<ExchangeLinks>,
    /// All segments of a split booking. `seats` and the stops are those of the first.
    #[serde(skip_serializing_if = "Option::is_none")]
    segments: Option<Vec<SeatSegment>>,
    /// Present if its places differ from what was sold. `seats`, `zone`, `quantity` and the stops
    /// are then those of one segment, and there may be none.
    #[serde(skip_serializing_if = "Option::is_none")]
    ride: Option<Ride>,
    #[serde(flatten)]
    changes: RideChanges,
}

impl From<pb::GetHoldResponse> for Hold {
    fn from(hold: pb::GetHoldResponse) -> Self {
        use pb::HoldState::{Expired, Held, Paying};
        let expires = matches!(hold.state(), Held | Paying | Expired);
        let exchange = hold.exchange.as_ref().map(|links| ExchangeLinks::new(&hold.trip_id, links));
        let bundle_id = (!hold.bundle_trip_id.is_empty()).then_some(&hold.hold_id[..]);
        Self {
            state: state_word(hold.state()).unwrap_or_else(|| "blocked".into()),
            links: HoldLinks::new(&hold.fare_class, &hold.split_of, bundle_id),
            exchange,
            segments: SeatSegment::all(&hold.segments),
            ride: hold.ride.as_deref().map(Ride::from),
            changes: RideChanges::new(&hold.booked_to_stop, hold.former_places),
            trip_id: hold.trip_id,
            hold_id: id_text(&hold.hold_id).unwrap_or_default(),
            buyer_id: non_empty(&hold.buyer_id),
            reference: non_empty(&hold.reference),
            channel: non_empty(&hold.channel),
            entitlements: Entitlement::from_wire(hold.entitlements),
            zone: non_empty(&hold.zone),
            quantity: hold.quantity.max(hold.seats.len() as u32),
            seats: hold.seats,
            seat_labels: None,
            stops: hold.legs.into(),
            fence: hold.fence,
            revision: hold.revision,
            granted_at: Time::from_wire(hold.granted_at_ms),
            expires_at: Time::from_wire(hold.expires_at_ms).filter(|_| expires),
        }
    }
}

impl Hold {
    pub(crate) fn with_labels(mut self, labels: impl Fn(&[String]) -> Option<Vec<String>>) -> Self {
        // The present layout can have other seats with these names.
        let has_former_places = self.changes.former_places.is_some();
        self.seat_labels = if has_former_places { None } else { labels(&self.seats) };
        for segment in self.segments.iter_mut().flatten() {
            segment.seat_labels = labels(&segment.seats);
        }
        self
    }
}

/// What updates on the day of travel have done to a hold.
#[derive(Serialize, ToSchema)]
pub(crate) struct RideChanges {
    /// If an update has shortened its ride: the name of the stop that it was booked to.
    #[serde(skip_serializing_if = "Option::is_none")]
    booked_to_stop: Option<String>,
    /// True if its ride was over when an update took its places away, and in the feed also if it is
    /// displaced without any place. It has not ended, and takes no place in the present layout.
    #[serde(skip_serializing_if = "Option::is_none")]
    former_places: Option<bool>,
}

impl RideChanges {
    pub(crate) fn new(booked_to_stop: &str, former_places: bool) -> Self {
        Self {
            booked_to_stop: non_empty(booked_to_stop),
            former_places: former_places.then_some(true),
        }
    }
}

/// The class, split booking and bundle that a hold belongs to.
#[derive(Serialize, ToSchema)]
pub(crate) struct HoldLinks {
    #[serde(skip_serializing_if = "Option::is_none")]
    fare_class: Option<String>,
    /// For a later segment of a split booking: the id of the booking.
    #[serde(skip_serializing_if = "Option::is_none")]
    split_of: Option<String>,
    /// For a part of a bundle. Equal to `hold_id`.
    #[serde(skip_serializing_if = "Option::is_none")]
    bundle_id: Option<String>,
}

impl HoldLinks {
    /// The bundle's lead trip is left out, because it can be another organisation's.
    pub(crate) fn new(fare_class: &str, split_of: &[u8], bundle_id: Option<&[u8]>) -> Self {
        Self {
            fare_class: non_empty(fare_class),
            split_of: id_text(split_of),
            bundle_id: bundle_id.and_then(id_text),
        }
    }
}

/// The places of a booking between two changes.
#[derive(Serialize, ToSchema)]
pub(crate) struct SeatSegment {
    /// The segment's id in lists and in the feed.
    hold_id: String,
    seats: Vec<String>,
    /// The `seats` as buyers see them. Absent if they have no labels.
    #[serde(skip_serializing_if = "Option::is_none")]
    seat_labels: Option<Vec<String>>,
    /// With `quantity`, in place of seats: general admission. Only a booking with a `ride` has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    zone: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    quantity: Option<u32>,
    #[serde(flatten)]
    stops: Stops,
}

impl SeatSegment {
    /// `None` if there are none.
    pub(crate) fn all(segments: &[pb::SeatSegment]) -> Option<Vec<Self>> {
        let view = |segment: &pb::SeatSegment| Self {
            hold_id: id_text(&segment.hold_id).unwrap_or_default(),
            seats: segment.seats.clone(),
            seat_labels: None,
            zone: non_empty(&segment.zone),
            quantity: (segment.quantity > 0).then_some(segment.quantity),
            stops: segment.legs.into(),
        };
        (!segments.is_empty()).then(|| segments.iter().map(view).collect())
    }
}

pub(crate) fn state_word(state: pb::HoldState) -> Option<String> {
    (state != pb::HoldState::Unspecified).then(|| enum_word(state.as_str_name()))
}
