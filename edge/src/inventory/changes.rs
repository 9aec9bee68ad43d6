//! Changes as JSON.

use client_sdk::pb;
use serde::Serialize;
use utoipa::ToSchema;

use super::views::{Stops, id_text, non_empty};
use crate::error::enum_word;
use crate::time::Time;

#[derive(Serialize, ToSchema)]
pub(crate) struct Change {
    version: u64,
    pub(crate) kind: String,
    pub(crate) at: Option<Time>,
    seats: Vec<String>,
    zone: Option<String>,
    quantity: u32,
    #[serde(flatten)]
    stops: Stops,
    #[serde(skip_serializing_if = "Option::is_none")]
    hold_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    buyer_id: Option<String>,
}

impl Change {
    pub(super) fn new(change: &pb::Change, seats: Vec<String>) -> Self {
        Self {
            version: change.version,
            kind: enum_word(change.kind().as_str_name()),
            at: Time::from_wire(change.at_ms),
            quantity: change.quantity.max(seats.len() as u32),
            seats,
            zone: non_empty(&change.zone),
            stops: change.legs.into(),
            hold_id: id_text(&change.hold_id),
            buyer_id: non_empty(&change.buyer_id),
        }
    }

    pub(super) fn anonymized(self) -> Self {
        Self { hold_id: None, buyer_id: None, ..self }
    }
}

#[derive(Serialize, ToSchema)]
pub(crate) struct FeedChange {
    /// Unique, also if a rebuilt cluster uses the offset again.
    pub(crate) id: String,
    shard: u32,
    pub(crate) offset: u64,
    pub(crate) trip_id: String,
    #[serde(flatten)]
    pub(crate) change: Change,
    reference: Option<String>,
    channel: Option<String>,
}

impl FeedChange {
    pub(crate) fn new(shard: u32, record: pb::FeedChange) -> Self {
        let change = record.change.unwrap_or_default();
        Self {
            id: format!("{shard}-{}-{}", record.offset, change.at_ms),
            shard,
            offset: record.offset,
            trip_id: record.trip_id,
            change: Change::new(&change, record.seat_names),
            reference: non_empty(&record.reference),
            channel: non_empty(&record.channel),
        }
    }
}
