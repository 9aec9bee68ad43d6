//! Changes as JSON.

use base::error::enum_word;
use base::time::Time;
use client_sdk::pb;
use serde::Serialize;
use utoipa::ToSchema;

use super::definition::TripDefinition;
use super::names::NamesId;
use super::views::{ExchangeLinks, HoldLinks, Places, Ride, RideChanges, id_text, non_empty};

#[derive(Serialize, ToSchema)]
pub(crate) struct Change {
    version: u64,
    pub kind: String,
    pub at: Option<Time>,
    #[serde(flatten)]
    places: Places,
    /// The state of these places afterwards: `free`, `held`, `paying`, `sold` or `blocked`.
    #[serde(skip_serializing_if = "Option::is_none")]
    state: Option<String>,
    /// What the places refer to. Only in a trip's stream.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) names_id: Option<NamesId>,
    #[serde(flatten)]
    owner: OwnerDetails,
}

/// Fields of a hold, booking or block that only gateways see.
#[derive(Default, Serialize, ToSchema)]
struct OwnerDetails {
    #[serde(skip_serializing_if = "Option::is_none")]
    hold_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    buyer_id: Option<String>,
    /// The buyer before a transfer.
    #[serde(skip_serializing_if = "Option::is_none")]
    previous_buyer_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    fence: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    expires_at: Option<Time>,
    /// Why the places are blocked.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
    /// What was sold, if the owner's places differ from that.
    #[serde(skip_serializing_if = "Option::is_none")]
    ride: Option<Ride>,
}

impl Change {
    pub(super) fn new(change: &pb::Change, seats: Vec<String>) -> Self {
        let state = Some(change.state()).filter(|&state| state != pb::SeatState::Unspecified);
        Self {
            version: change.version,
            kind: enum_word(change.kind().as_str_name()),
            at: Time::from_wire(change.at_ms),
            places: Places::new(seats, &change.zone, change.quantity, change.legs),
            state: state.map(|state| enum_word(state.as_str_name())),
            names_id: None,
            owner: OwnerDetails {
                hold_id: id_text(&change.hold_id),
                buyer_id: non_empty(&change.buyer_id),
                previous_buyer_id: non_empty(&change.previous_buyer_id),
                fence: (change.fence > 0).then_some(change.fence),
                expires_at: Time::from_wire(change.expires_at_ms),
                reason: non_empty(&change.reason),
                ride: change.ride.as_deref().map(Ride::from),
            },
        }
    }

    pub(super) fn anonymized(self) -> Self {
        Self { owner: OwnerDetails::default(), ..self }
    }
}

#[derive(Serialize, ToSchema)]
pub(crate) struct FeedChange {
    /// Unique, also if a rebuilt cluster uses the offset again.
    pub id: String,
    shard: u32,
    pub offset: u64,
    pub trip_id: String,
    #[serde(flatten)]
    pub change: Change,
    reference: Option<String>,
    channel: Option<String>,
    #[serde(flatten)]
    links: HoldLinks,
    /// On the changes of a booking that comes from an exchange, and on the `cancelled` that an
    /// exchange has made. After that one the buyer has other places, and is owed no refund.
    #[serde(skip_serializing_if = "Option::is_none")]
    exchange: Option<ExchangeLinks>,
    #[serde(flatten)]
    ride: RideChanges,
    /// For `opened` and `updated`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub definition: Option<TripDefinition>,
    /// Only in a sink's message that would be too large with its definition.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub definition_omitted: Option<bool>,
}

impl FeedChange {
    pub(crate) fn new(shard: u32, record: pb::FeedChange) -> Self {
        let change = record.change.unwrap_or_default();
        let bundle_id = (!record.bundle_trip_id.is_empty()).then_some(&change.hold_id[..]);
        let exchange = record.exchange.map(|links| ExchangeLinks::new(&record.trip_id, &links));
        Self {
            id: format!("{shard}-{}-{}", record.offset, change.at_ms),
            shard,
            offset: record.offset,
            trip_id: record.trip_id,
            change: Change::new(&change, record.seat_names),
            reference: non_empty(&record.reference),
            channel: non_empty(&record.channel),
            links: HoldLinks::new(&record.fare_class, &record.split_of, bundle_id),
            exchange,
            ride: RideChanges::new(&record.booked_to_stop, record.former_places),
            definition: record.definition.map(|definition| (*definition).into()),
            definition_omitted: None,
        }
    }
}
