//! Snapshot records of a shard: trips, layouts, and the shard itself.
//!
//! [`key_prefix`] lists the keys. A trip record starts with a summary, so startup need not decode
//! passive trips. Its parts are the trip's idempotency pages. The legacy format stored pages as
//! separate records. Shorter keys sort first, so a trip precedes those pages.

use bytes::{Buf as _, BufMut as _};
use prost::Message as _;

use crate::feed::{Gap, Group};
use crate::ids::{LogPosition, Timestamp, TripId};
use crate::log::history::{History, LostPositions};
use crate::seat_map::{ClusterVersion, Layout, LayoutDigest, RetentionLag, SeatMap, codec};
use crate::storage::key_prefix;
use crate::trips::audit::Tally;

/// The first byte of a record: its format.
const VERSION: u8 = 2;
/// Format of the shard's record from cluster version 2 on.
const TAGGED_SHARD_VERSION: u8 = 3;

/// The second byte of a trip record: its kind.
const MAP: u8 = 1;
const FENCED: u8 = 2;
/// A seat map whose summary begins with the time at which it is archived.
const MAP_WITH_ARCHIVE_TIME: u8 = 3;
/// A trip whose seat map was damaged. Only its position, digest and tally follow.
const LEFT_OUT: u8 = 4;

/// The values of the summary's flag that says whether the trip is idle.
const BUSY: u8 = 0;
const IDLE: u8 = 1;

/// The summary after the archive time: the flag, the position, the digest and the tally.
const SUMMARY_BYTES: usize = size_of::<u8>() + 2 * size_of::<u64>() + Tally::BYTES;

/// Key of the shard's own record.
pub(crate) const SHARD_KEY: &[u8] = &[key_prefix::SHARD];

/// The summary kept in memory for a passive trip.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Passive {
    /// The last command applied.
    pub(crate) position: LogPosition,
    /// Digest of the seat map.
    pub(crate) digest: u64,
    /// Its places by state.
    pub(crate) tally: Tally,
    /// When its policy archives it.
    pub(crate) archive_at: Option<Timestamp>,
}

impl Passive {
    /// The digest of a trip whose record was damaged before the node started.
    pub(crate) const UNKNOWN_DIGEST: u64 = 0;

    pub(crate) fn of(map: &SeatMap) -> Self {
        Self {
            position: map.position(),
            digest: map.digest(),
            tally: Tally::of(map),
            archive_at: map.archive_at(),
        }
    }
}

/// A trip's record.
pub(crate) enum TripRecord<'a> {
    /// A seat map, encoded.
    Map { passive: Passive, idle: bool, map: &'a [u8] },
    /// The trip is fenced.
    Fenced(&'a str),
    /// The seat map was damaged. A [`stand_in`] has the default position.
    LeftOut(Passive),
}

/// A record with a valid checksum that cannot be decoded, due to a version mismatch or a bug.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct BadRecord(pub(crate) String);

pub(crate) fn trip_key(trip: &TripId) -> Vec<u8> {
    [&[key_prefix::TRIP], trip.as_str().as_bytes()].concat()
}

/// The key of a page in the legacy format.
pub(crate) fn page_key(trip: &TripId, page: u64) -> Vec<u8> {
    [&[key_prefix::LEGACY_PAGE], trip.as_str().as_bytes(), &page.to_be_bytes()].concat()
}

/// Splits a page key, without its prefix, into trip id and page number.
pub(crate) fn split_page_key(name: &[u8]) -> Option<(&str, u64)> {
    let (trip, page) = name.split_last_chunk()?;
    Some((std::str::from_utf8(trip).ok()?, u64::from_be_bytes(*page)))
}

pub(crate) fn layout_key(digest: LayoutDigest) -> Vec<u8> {
    [[key_prefix::LAYOUT].as_slice(), &digest.0].concat()
}

pub(crate) fn encode_trip(map: &SeatMap) -> Vec<u8> {
    let mut out = Vec::with_capacity(64 + codec::about_bytes(map));
    out.put_u8(VERSION);
    match map.archive_at() {
        None => out.put_u8(MAP),
        Some(at) => {
            out.put_u8(MAP_WITH_ARCHIVE_TIME);
            out.put_u64_le(at.as_unix_ms());
        }
    }
    out.put_u8(if map.is_idle() { IDLE } else { BUSY });
    out.put_u64_le(map.position().packed());
    let digest = out.len();
    out.put_u64_le(0);
    Tally::of(map).encode(&mut out);
    let state = out.len();
    codec::put_state(&mut out, map, codec::Pages::Apart);
    // Digest these bytes instead of encoding again, which takes milliseconds for a large trip.
    let of_state = codec::digest_of_state(&out[state..]);
    (&mut out[digest..]).put_u64_le(of_state);
    out
}

pub(crate) fn encode_fenced(why: &str) -> Vec<u8> {
    let mut out = vec![VERSION, FENCED];
    out.extend_from_slice(why.as_bytes());
    out
}

/// What a backup has in place of a damaged record. The trip is never archived.
pub(crate) fn encode_left_out(passive: &Passive) -> Vec<u8> {
    let mut out = vec![VERSION, LEFT_OUT];
    out.put_u64_le(passive.position.packed());
    out.put_u64_le(passive.digest);
    passive.tally.encode(&mut out);
    out
}

/// What a reader of a whole snapshot gets in place of a trip's damaged record. It is never stored.
pub(crate) fn stand_in() -> Vec<u8> {
    encode_left_out(&Passive {
        position: LogPosition::default(),
        digest: Passive::UNKNOWN_DIGEST,
        tally: Tally::default(),
        archive_at: None,
    })
}

pub(crate) fn decode_trip(bytes: &[u8]) -> Result<TripRecord<'_>, BadRecord> {
    let bad = |why: &str| BadRecord(format!("a trip record {why}"));
    let (&[version, kind], mut rest) =
        bytes.split_first_chunk::<2>().ok_or_else(|| bad("is truncated"))?;
    if version != VERSION {
        return Err(bad("has an unknown version"));
    }
    let archive_at = (kind == MAP_WITH_ARCHIVE_TIME && rest.len() >= size_of::<u64>())
        .then(|| Timestamp::from_unix_ms(rest.get_u64_le()));
    match kind {
        FENCED => std::str::from_utf8(rest)
            .map(TripRecord::Fenced)
            .map_err(|_| bad("has a fence reason that is not UTF-8")),
        MAP | MAP_WITH_ARCHIVE_TIME if rest.len() >= SUMMARY_BYTES => {
            let idle = rest.get_u8() == IDLE;
            let position = LogPosition::from_packed(rest.get_u64_le());
            let digest = rest.get_u64_le();
            let tally = Tally::decode(&mut rest);
            let passive = Passive { position, digest, tally, archive_at };
            Ok(TripRecord::Map { passive, idle, map: rest })
        }
        LEFT_OUT if rest.len() == 2 * size_of::<u64>() + Tally::BYTES => {
            let position = LogPosition::from_packed(rest.get_u64_le());
            let digest = rest.get_u64_le();
            let tally = Tally::decode(&mut rest);
            Ok(TripRecord::LeftOut(Passive { position, digest, tally, archive_at: None }))
        }
        _ => Err(bad("is truncated or has an unknown kind")),
    }
}

pub(crate) fn decode_map(
    bytes: &[u8],
    layouts: codec::Resolver<'_>,
    pages: codec::PageStore<'_>,
) -> Result<SeatMap, BadRecord> {
    let map = codec::decode_state_with(bytes, layouts, pages);
    map.map_err(|e| BadRecord(format!("cannot decode seat map: {e}")))
}

pub(crate) fn encode_layout(layout: &Layout) -> Vec<u8> {
    let mut out = vec![VERSION];
    out.extend_from_slice(&codec::encode_layout(layout));
    out
}

pub(crate) fn decode_layout(bytes: &[u8]) -> Result<Layout, BadRecord> {
    let (&version, rest) =
        bytes.split_first().ok_or_else(|| BadRecord("a layout record is empty".into()))?;
    if version != VERSION {
        return Err(BadRecord("a layout record has an unknown version".into()));
    }
    codec::decode_layout(rest).map_err(|e| BadRecord(format!("cannot decode layout: {e}")))
}

#[derive(prost::Message)]
pub(crate) struct ShardRecord {
    /// The time of the last applied entry.
    #[prost(uint64, tag = "1")]
    pub(crate) log_time_ms: u64,
    /// The fields below are set from version 3 on.
    #[prost(uint32, tag = "2")]
    pub(crate) cluster_version: u32,
    /// The set of trips, the feed, the groups and the spilled entries are exact at this index.
    #[prost(uint64, tag = "3")]
    pub(crate) applied_index: u64,
    /// The outage total of that entry.
    #[prost(uint64, tag = "4")]
    pub(crate) outage_ms: u64,
    /// The offset of the next change.
    #[prost(uint64, tag = "5")]
    pub(crate) feed_end_offset: u64,
    /// Every later change is retained.
    #[prost(uint64, tag = "6")]
    pub(crate) feed_complete_after_ms: u64,
    /// The consumer groups.
    #[prost(message, repeated, tag = "7")]
    pub(crate) groups: Vec<Group>,
    /// This and the gaps are set after a restore or unsafe recovery, at any version.
    #[prost(message, optional, tag = "8")]
    pub(crate) history: Option<History>,
    #[prost(message, repeated, tag = "9")]
    pub(crate) feed_gaps: Vec<Gap>,
    /// What is left of this replica's wait after a jump of the clocks. It is not replicated state.
    #[prost(uint64, tag = "10")]
    pub(crate) jump_wait_ms: u64,
    /// The retention lag of the last applied entry, from version 6 on.
    #[prost(message, optional, tag = "11")]
    pub(crate) retention_lag: Option<RetentionLag>,
    /// One range for each restore or unsafe recovery, from version 7 on.
    #[prost(message, repeated, tag = "12")]
    pub(crate) lost_positions: Vec<LostPositions>,
    /// From version 8 on. It is not replicated state.
    #[prost(message, repeated, tag = "13")]
    pub(crate) unused_layouts: Vec<UnusedLayout>,
}

/// When a replica found that no trip uses a layout.
#[derive(Clone, Copy, prost::Message)]
pub(crate) struct UnusedLayout {
    #[prost(fixed64, tag = "1")]
    digest_high: u64,
    #[prost(fixed64, tag = "2")]
    digest_low: u64,
    #[prost(uint64, tag = "3")]
    since_ms: u64,
    /// No change from this offset on names the layout.
    #[prost(uint64, tag = "4")]
    pub(crate) feed_end_offset: u64,
}

impl UnusedLayout {
    pub(crate) fn new(digest: LayoutDigest, since: Timestamp, feed_end_offset: u64) -> Self {
        let digest = u128::from_be_bytes(digest.0);
        let digest_high = (digest >> 64) as u64;
        Self {
            digest_high,
            digest_low: digest as u64,
            since_ms: since.as_unix_ms(),
            feed_end_offset,
        }
    }

    pub(crate) fn digest(&self) -> LayoutDigest {
        let digest = (u128::from(self.digest_high) << 64) | u128::from(self.digest_low);
        LayoutDigest(digest.to_be_bytes())
    }

    pub(crate) fn since(&self) -> Timestamp {
        Timestamp::from_unix_ms(self.since_ms)
    }
}

impl ShardRecord {
    pub(crate) fn new(at: Timestamp, version: ClusterVersion) -> Self {
        Self { log_time_ms: at.as_unix_ms(), cluster_version: version.get(), ..Self::default() }
    }

    pub(crate) fn log_time(&self) -> Timestamp {
        Timestamp::from_unix_ms(self.log_time_ms)
    }
}

pub(crate) fn encode_shard(record: &ShardRecord) -> Vec<u8> {
    [vec![TAGGED_SHARD_VERSION], record.encode_to_vec()].concat()
}

pub(crate) fn decode_shard(bytes: &[u8]) -> Result<ShardRecord, BadRecord> {
    let too_new = || BadRecord("written by a newer release; upgrade this node".into());
    let record = match bytes {
        [VERSION, rest @ ..] if rest.len() == size_of::<u64>() => ShardRecord {
            log_time_ms: { rest }.get_u64_le(),
            cluster_version: ClusterVersion::V1.get(),
            ..ShardRecord::default()
        },
        [] | [VERSION, ..] => return Err(BadRecord("the shard record has a wrong length".into())),
        [TAGGED_SHARD_VERSION, rest @ ..] => codec::decode_message(rest).map_err(|_| too_new())?,
        _ => return Err(too_new()),
    };
    ClusterVersion::new(record.cluster_version).map(|_| record).ok_or_else(too_new)
}
