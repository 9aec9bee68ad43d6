//! Deduplicates deletions. A trip's own records go with it, so the shard keeps this outcome. A
//! retry then gets the first answer, and cannot delete a new trip of the same id. The shard also
//! passes the ids of all other commands on to such a trip, which refuses them.

use prost::Message as _;
use xxhash_rust::xxh3::xxh3_64;

use super::admit::Response;
use crate::ids::{LogPosition, Timestamp};
use crate::request::Answer;
use crate::seat_map::limits::REMEMBER_MS;
use crate::seat_map::{
    CommandRef, Manage, Receipt, Refusal, Reply, ReplyStatus, RetiredIds, derived_id,
};
use crate::storage::spill::{SharedSpill, SpillKey};
use crate::trips::trip::CommandContext;

/// Keeps the scopes of tombstones apart from the log positions under which trips spill.
const TOMBSTONE_SCOPE_BIT: u64 = 1 << 63;

/// No trip is opened at log position 0, so that scope is free.
const RETIRED_IDS_SCOPE: u64 = 0;

/// Entry 0 has no commands, so this scope is free too.
const VOIDED_SCOPE: u64 = 1;

#[derive(prost::Message)]
struct Tombstone {
    #[prost(uint64, tag = "1")]
    position: u64,
    #[prost(message, required, tag = "2")]
    receipt: Receipt,
    #[prost(bool, tag = "3")]
    archive: bool,
    #[prost(bool, tag = "4")]
    force: bool,
}

/// What remains of a trip that a command has removed.
pub(super) struct Deleted<'a> {
    pub(super) trip: &'a str,
    pub(super) receipt: Receipt,
    pub(super) retired: Option<RetiredIds>,
}

/// The outcome of an earlier deletion with this id.
#[inline]
pub(super) fn replay(
    spill: &SharedSpill,
    CommandContext { at, position, settings }: CommandContext,
    trip: &str,
    command: &CommandRef<'_>,
) -> Result<Option<Response>, String> {
    let Some(&Manage::Delete { archive, force }) = command.body.manage() else {
        return Ok(None);
    };
    let now = settings.retention_time(at);
    let Some(stored) = spill.try_get(key(trip, command), position.packed(), now)? else {
        return Ok(None);
    };
    let first = Tombstone::decode(&stored[..]).map_err(|error| error.to_string())?;
    if let Some(voided) = spill.try_get(voided_key(trip), position.packed(), now)?
        && first.position < u64::decode(&voided[..]).map_err(|error| error.to_string())?
    {
        return Ok(None);
    }
    let replayed = (first.archive, first.force) == (archive, force);
    let outcome = if replayed { Ok(Reply::Managed(first.receipt)) } else { Err(Refusal::IdReused) };
    let answer = Answer::Decided {
        outcome,
        position: LogPosition::from_packed(first.position),
        layout: None,
    };
    let status = ReplyStatus { replayed, is_final: !replayed, ..ReplyStatus::default() };
    Ok(Some(Response { answer, status: Some(Box::new(status)) }))
}

/// The ids of the last deleted trip of this id, while any is within its window.
pub(super) fn retired_ids(
    spill: &SharedSpill,
    CommandContext { at, position, settings }: CommandContext,
    trip: &str,
) -> Result<Option<RetiredIds>, String> {
    let stored =
        spill.try_get(retired_key(trip), position.packed(), settings.retention_time(at))?;
    let stored = stored.filter(|bytes| !bytes.is_empty());
    stored.map(|bytes| RetiredIds::decode(&bytes[..])).transpose().map_err(|e| e.to_string())
}

/// Keeps the outcome for the idempotency window, and the retired ids until they expire.
pub(super) fn record(
    spill: &SharedSpill,
    CommandContext { at, position, settings }: CommandContext,
    command: &CommandRef<'_>,
    Deleted { trip, receipt, retired }: Deleted<'_>,
) {
    if let Some(ids) = retired {
        let until = Timestamp::from_unix_ms(ids.until_ms);
        spill.insert(retired_key(trip), position.packed(), until, &ids.encode_to_vec());
    }
    if let Some(&Manage::Delete { archive, force }) = command.body.manage() {
        let key = key(trip, command);
        let until = at.plus_ms(settings.idempotency_window_ms);
        let tombstone = Tombstone { position: position.packed(), receipt, archive, force };
        spill.insert(key, position.packed(), until, &tombstone.encode_to_vec());
    }
}

/// Hides what earlier deletions of a trip have left. A replica that has skipped one lacks that.
pub(super) fn void_earlier(
    spill: &SharedSpill,
    CommandContext { at, position, .. }: CommandContext,
    trip: &str,
) {
    // No earlier entry is kept for longer.
    let until = at.plus_ms(REMEMBER_MS);
    spill.insert(retired_key(trip), position.packed(), until, &[]);
    spill.insert(voided_key(trip), position.packed(), until, &position.packed().encode_to_vec());
}

fn voided_key(trip: &str) -> SpillKey {
    SpillKey::new(VOIDED_SCOPE, derived_id::of_open(trip))
}

fn key(trip: &str, command: &CommandRef<'_>) -> SpillKey {
    SpillKey::new(xxh3_64(trip.as_bytes()) | TOMBSTONE_SCOPE_BIT, command.id)
}

fn retired_key(trip: &str) -> SpillKey {
    SpillKey::new(RETIRED_IDS_SCOPE, derived_id::of_open(trip))
}
