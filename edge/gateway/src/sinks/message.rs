//! A change as every sink sends it.

use std::collections::BTreeMap;

use base::store::row;
use futures::{StreamExt as _, stream};
use serde_json::json;

use crate::inventory::changes::FeedChange;

/// Per sink and shard.
const TRIPS_IN_FLIGHT: usize = 16;

pub struct Message {
    /// The same in every delivery of the change.
    pub id: String,
    pub feed_offset: i64,
    pub trip_id: String,
    pub kind: String,
    pub body: String,
}
row!(Message: id, feed_offset, trip_id, kind, body);

fn encode(data: &FeedChange) -> String {
    let event_type = format!("seatgrid.{}", data.change.kind);
    json!({"type": event_type, "timestamp": data.change.at, "data": data}).to_string()
}

impl Message {
    /// Above `max_bytes`, omits the layout and then the whole definition, because a message that
    /// the broker refuses would hold back its shard.
    pub(super) fn new(mut data: FeedChange, max_bytes: usize) -> Self {
        let mut body = encode(&data);
        if body.len() > max_bytes
            && let Some(definition) = &mut data.definition
        {
            definition.omit_layout();
            body = encode(&data);
        }
        if body.len() > max_bytes && data.definition.take().is_some() {
            data.definition_omitted = Some(true);
            body = encode(&data);
        }
        Self {
            body,
            id: data.id,
            feed_offset: data.offset.cast_signed(),
            trip_id: data.trip_id,
            kind: data.change.kind,
        }
    }
}

/// Sends each trip's messages one after the other, and different trips concurrently.
pub(super) async fn in_trip_order<'a, F>(messages: &'a [Message], send: impl Fn(&'a Message) -> F)
where
    F: Future<Output = ()>,
{
    let mut trips = BTreeMap::<_, Vec<_>>::new();
    for message in messages {
        trips.entry(&message.trip_id).or_default().push(message);
    }
    let sends = Vec::from_iter(trips.into_values().map(|trip| stream::iter(trip).for_each(&send)));
    stream::iter(sends).buffer_unordered(TRIPS_IN_FLIGHT).collect().await
}
