//! What the repair and the salvage of a snapshot must know about a shard's records.

use raft::salvage::{RecordKind, Records};

use super::record::{self, TripRecord};
use crate::storage::key_prefix;

/// The records of a shard.
pub const RECORDS: Records = Records { kind, newest_index, position, after_truncation, stand_in };

/// The names of a shard's queues, as a report shows them.
const FEED: &str = "feed";
const SPILL: &str = "idempotency records";

/// The trip that the record of this key holds.
#[must_use]
pub fn trip_of(key: &str) -> Option<&str> {
    key.strip_prefix(char::from(key_prefix::TRIP))
}

fn kind(key: &[u8]) -> RecordKind {
    match key {
        [key_prefix::TRIP, ..] => RecordKind::Unit(key.to_vec()),
        [key_prefix::LEGACY_PAGE, name @ ..] => match record::split_page_key(name) {
            Some((trip, _)) => RecordKind::Unit([&[key_prefix::TRIP], trip.as_bytes()].concat()),
            None => RecordKind::Essential,
        },
        [key_prefix::LAYOUT, ..] => RecordKind::Immutable,
        [key_prefix::FEED_PAGE, queue, ..] => RecordKind::Page { name: FEED, queue: vec![*queue] },
        [key_prefix::SPILL_PAGE, queue, ..] => {
            RecordKind::Page { name: SPILL, queue: vec![*queue] }
        }
        _ => RecordKind::Essential,
    }
}

/// One trip or one page of old changes must not keep a shard from starting.
fn stand_in(key: &[u8]) -> Option<Vec<u8>> {
    match key {
        [key_prefix::TRIP, ..] => Some(record::stand_in()),
        [key_prefix::FEED_PAGE, ..] => Some(Vec::new()),
        _ => None,
    }
}

/// A node that starts from the result names a record that does not decode, so salvage copies it.
fn shard_record(key: &[u8], value: &[u8]) -> Option<record::ShardRecord> {
    if key != record::SHARD_KEY {
        return None;
    }
    record::decode_shard(value).ok()
}

fn newest_index(key: &[u8], value: &[u8]) -> Option<u64> {
    Some(shard_record(key, value)?.applied_index)
}

fn position(key: &[u8], value: &[u8]) -> Option<u64> {
    if let [key_prefix::TRIP, ..] = key {
        let Ok(TripRecord::Map { passive, .. }) = record::decode_trip(value) else { return None };
        return Some(passive.position.index().get());
    }
    let shard = shard_record(key, value)?;
    Some(shard.applied_index.saturating_add(shard.history.unwrap_or_default().skipped))
}

/// A trip's earlier state is computed from the feed, so the shard must know that changes are gone.
fn after_truncation(key: &[u8], value: Vec<u8>, queues: &[&str]) -> Vec<u8> {
    match shard_record(key, &value) {
        Some(mut shard) if queues.contains(&FEED) => {
            shard.feed_complete_after_ms = shard.log_time_ms;
            record::encode_shard(&shard)
        }
        _ => value,
    }
}
