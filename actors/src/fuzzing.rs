//! Exposes private decoders to the fuzz targets.

use crate::feed::Feed;
use crate::ids::{LogPosition, Timestamp, TripId};
use crate::log::entry::{BadEntry, EntryReader, EntryWriter, Kind, audit_mark};
use crate::seat_map::codec::{Layouts, PageStore, Resolver};
use crate::seat_map::{ClusterVersion, Command, EntrySettings, Layout, SeatMap};
use crate::storage::key_prefix;
use crate::storage::page_log::PageRef;
use crate::trips::record::{self, TripRecord};

/// A snapshot record: its key and its value.
pub type Record = (Vec<u8>, Vec<u8>);

/// The records that a shard of one trip writes.
#[must_use]
pub fn records(trip: &TripId, map: &SeatMap, newest: Timestamp) -> [Record; 3] {
    let layout = &map.trip().layout;
    [
        (record::trip_key(trip), record::encode_trip(map)),
        (record::layout_key(layout.digest()), record::encode_layout(layout)),
        (
            record::SHARD_KEY.to_vec(),
            record::encode_shard(&record::ShardRecord::new(newest, ClusterVersion::LATEST)),
        ),
    ]
}

/// The record of a fenced trip.
#[must_use]
pub fn fenced(trip: &TripId, why: &str) -> Record {
    (record::trip_key(trip), record::encode_fenced(why))
}

/// A decoded record.
pub enum Read<'a> {
    /// A trip and whether its record agrees with its seat map.
    Trip {
        /// The seat map.
        map: Box<SeatMap>,
        /// Whether the record header matches the seat map.
        agrees: bool,
    },
    /// Why a trip is fenced.
    Fenced(&'a str),
    /// A layout.
    Layout(Box<Layout>),
    /// The log time of a shard.
    Shard(Timestamp),
}

/// Decodes a record of the type given by its key.
///
/// # Errors
/// Fails if the record is malformed.
pub fn read_record<'a>(
    key: &[u8],
    value: &'a [u8],
    layouts: Resolver<'_>,
    pages: PageStore<'_>,
) -> Result<Read<'a>, String> {
    match key.first() {
        Some(&key_prefix::TRIP) => match record::decode_trip(value).map_err(|bad| bad.0)? {
            TripRecord::Fenced(why) => Ok(Read::Fenced(why)),
            TripRecord::LeftOut(_) => Err("the trip was left out of a backup".to_owned()),
            TripRecord::Map { passive, idle, map } => {
                let map = Box::new(record::decode_map(map, layouts, pages).map_err(|bad| bad.0)?);
                let agrees = passive == record::Passive::of(&map) && idle == map.is_idle();
                Ok(Read::Trip { map, agrees })
            }
        },
        Some(&key_prefix::LAYOUT) => {
            record::decode_layout(value).map(Box::new).map(Read::Layout).map_err(|bad| bad.0)
        }
        Some(&key_prefix::LEGACY_PAGE) => Err("a page is read with its trip".to_owned()),
        _ => record::decode_shard(value)
            .map(|shard| Read::Shard(shard.log_time()))
            .map_err(|bad| bad.0),
    }
}

/// Re-encodes a decoded record.
#[must_use]
pub fn write_record(read: &Read<'_>) -> Vec<u8> {
    match read {
        Read::Trip { map, .. } => record::encode_trip(map),
        Read::Fenced(why) => record::encode_fenced(why),
        Read::Layout(layout) => record::encode_layout(layout),
        Read::Shard(newest) => {
            record::encode_shard(&record::ShardRecord::new(*newest, ClusterVersion::LATEST))
        }
    }
}

/// A log entry as a leader writes it.
#[must_use]
pub fn entry(at: Timestamp, proposal: u64, commands: &[(TripId, Command)]) -> Vec<u8> {
    let mut writer = EntryWriter::with_capacity(0);
    for (trip, command) in commands {
        writer.push(trip, &crate::seat_map::codec::encode_command(command, Layouts::Inline));
    }
    writer.seal(at, proposal, ClusterVersion::LATEST).into()
}

/// An audit mark as a leader writes it.
#[must_use]
pub fn audit_entry(at: Timestamp, proposal: u64) -> Vec<u8> {
    audit_mark(at, proposal, ClusterVersion::LATEST, Default::default()).into()
}

/// The trip ids and encoded commands of an entry.
pub type Commands<'a> = Vec<(&'a str, &'a [u8])>;

/// Reads an entry to its end: its kind, log time, proposal and commands.
///
/// # Errors
/// Fails if the entry is malformed.
pub fn read_entry(bytes: &[u8]) -> Result<(Kind, Timestamp, u64, Commands<'_>), &'static str> {
    let why = |bad: BadEntry| bad.0;
    let mut reader = EntryReader::new(bytes).map_err(why)?;
    let kind = reader.kind;
    let at = reader.at;
    let proposal = reader.proposal;
    let mut commands = Vec::new();
    while let Some(command) = reader.next().map_err(why)? {
        commands.push(command);
    }
    Ok((kind, at, proposal, commands))
}

/// Decodes a page of the change feed.
#[must_use]
pub fn read_feed_page(page: &[u8]) -> Option<Vec<crate::feed::FeedChange>> {
    crate::feed::decode_page(page, 0, None, crate::feed::FeedChange::decode)
        .map(|(_, changes)| changes)
}

/// Applies commands to a copy of a trip and returns the first feed page of their changes.
#[must_use]
pub fn feed_page(trip: &TripId, map: &SeatMap, commands: &[Command]) -> Vec<u8> {
    let mut map = map.clone();
    let mut feed = Feed::default();
    for command in commands {
        let position = LogPosition::from_packed(map.position().packed() + 1);
        let journal = feed.journal.for_trip(trip.as_str());
        let _ = map.with_journal(journal, |map| map.apply(map.clock(), position, command));
        feed.append(trip.as_str());
    }
    feed.take_records(&mut Vec::new());
    match feed.pages.locate(0) {
        PageRef::Memory(page) => page.into(),
        PageRef::Stored(_) => unreachable!("no snapshot was committed"),
    }
}

/// An entry with an outage total and an idempotency window.
#[must_use]
pub fn entry_with_settings(at: Timestamp) -> Vec<u8> {
    let settings =
        EntrySettings { outage_ms: 7, idempotency_window_ms: 60_000, ..ClusterVersion::V3.into() };
    EntryWriter::with_capacity(0).seal(at, 7, settings).into()
}
