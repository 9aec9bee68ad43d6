//! Encoding of idempotency entries, used both in memory and in snapshots.

use proto::ids::{CommandId, LogPosition, Timestamp};
use xxhash_rust::xxh3::xxh3_64;

use super::error::DecodeError;
use super::outcome;
use super::record::{Searchable, get_fingerprint, get_record, put_record, skim_record, state_of};
use super::stored_outcome::StoredOutcome;
use super::tags;
use super::wire::{Reader, invalid, put_number};
use crate::seat_map::model::{HoldState, Record};

/// Maximum size of a stored outcome, in bytes. Fits a batch of large grants.
const MAX_OUTCOME_BYTES: usize = 1 << 24;

/// Panic message for decoding an in-memory entry.
const CHECKED: &str = "entries are validated before they are stored";

/// A finished record or command outcome.
pub(crate) enum Finished {
    /// A hold, booking or block.
    Record(Record),
    /// A command that created no record.
    Command {
        /// Its id.
        id: CommandId,
        /// Fingerprint of the command body.
        fingerprint: u64,
        /// Its log position.
        position: LogPosition,
        /// Its outcome.
        answer: StoredOutcome,
    },
}

/// Writes a length-prefixed entry and returns the offset of its payload.
pub(crate) fn put_entry(out: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>)) -> usize {
    let begin = out.len();
    out.push(0);
    write(out);
    let length = out.len() - begin - 1;
    if length < 0x80 {
        out[begin] = length as u8;
        return begin + 1;
    }
    let mut long = Vec::new();
    put_number(&mut long, length as u64);
    out.splice(begin..=begin, long.iter().copied());
    begin + long.len()
}

/// Splits off the first entry. This process must have written or validated the bytes.
#[inline]
pub(crate) fn split_entry(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    if let [length @ ..0x80, rest @ ..] = bytes {
        return rest.split_at_checked((*length).into());
    }
    let mut reader = Reader::new(bytes);
    let length = reader.number().ok()?;
    let entry = reader.take(usize::try_from(length).ok()?).ok()?;
    Some((entry, reader.rest()))
}

/// Writes an entry's finish time, kind and payload.
pub(crate) fn put(out: &mut Vec<u8>, at: Timestamp, what: &Finished) {
    put_number(out, at.as_unix_ms());
    match what {
        Finished::Record(record) => {
            out.push(tags::entry::RECORD);
            put_record(out, record);
        }
        Finished::Command { id, fingerprint, position, answer } => {
            out.push(tags::entry::COMMAND);
            out.extend_from_slice(id.as_bytes());
            out.extend_from_slice(&fingerprint.to_le_bytes());
            put_number(out, position.packed());
            put_answer(out, answer);
        }
    }
}

/// Reads an entry without validating it against a trip.
pub(crate) fn get(reader: &mut Reader<'_>) -> Result<(Timestamp, Finished), DecodeError> {
    let at = reader.timestamp()?;
    match reader.byte()? {
        tags::entry::RECORD => return Ok((at, Finished::Record(get_record(reader)?))),
        tags::entry::COMMAND => {}
        _ => return invalid("entry"),
    }
    let id = reader.command_id()?;
    let fingerprint = get_fingerprint(reader)?;
    let position = LogPosition::from_packed(reader.number()?);
    let answer = get_answer(reader)?;
    Ok((at, Finished::Command { id, fingerprint, position, answer }))
}

/// What a search needs of an entry; `None` for the outcome of a command.
pub(crate) fn skim(entry: &[u8]) -> Result<Option<Searchable<'_>>, DecodeError> {
    let mut reader = Reader::new(entry);
    reader.timestamp()?;
    match reader.byte()? {
        tags::entry::RECORD => skim_record(&mut reader).map(Some),
        tags::entry::COMMAND => Ok(None),
        _ => invalid("entry"),
    }
}

/// The digest of an entry. The sum over a page is the page's.
pub(crate) fn digest(entry: &[u8]) -> u64 {
    xxh3_64(entry)
}

/// When an entry finished, and its id.
#[inline]
pub(crate) fn name(entry: &[u8]) -> (Timestamp, CommandId) {
    let mut reader = Reader::new(entry);
    let at = reader.timestamp().expect(CHECKED);
    reader.byte().expect(CHECKED);
    (at, reader.command_id().expect(CHECKED))
}

/// Whether a validated entry is an expired hold.
pub(crate) fn is_expired_hold(entry: &[u8]) -> bool {
    let mut reader = Reader::new(entry);
    reader.timestamp().expect(CHECKED);
    let [kind, .., tag] = reader.array::<18>().expect(CHECKED);
    kind == tags::entry::RECORD && state_of(tag) == Ok(HoldState::Expired)
}

/// Decodes a validated entry.
pub(crate) fn read(entry: &[u8]) -> Finished {
    get(&mut Reader::new(entry)).expect(CHECKED).1
}

fn put_answer(out: &mut Vec<u8>, answer: &StoredOutcome) {
    let (tag, number) = match answer {
        StoredOutcome::Extended(at) => (tags::answer::EXTENDED, Some(at.as_unix_ms())),
        StoredOutcome::Paying(at) => (tags::answer::PAYING, Some(at.as_unix_ms())),
        StoredOutcome::Confirmed(fence) => (tags::answer::CONFIRMED, Some(fence.get())),
        StoredOutcome::Reacquired(fence) => (tags::answer::REACQUIRED, Some(fence.get())),
        StoredOutcome::Released => (tags::answer::RELEASED, None),
        StoredOutcome::Cancelled(left) => (tags::answer::CANCELLED, Some((*left).into())),
        StoredOutcome::Unblocked(left) => (tags::answer::UNBLOCKED, Some((*left).into())),
        StoredOutcome::Frozen => (tags::answer::FROZEN, None),
        StoredOutcome::Thawed => (tags::answer::THAWED, None),
        StoredOutcome::SalesClosed => (tags::answer::SALES_CLOSED, None),
        StoredOutcome::Other(bytes) => (tags::answer::OTHER, Some(bytes.len() as u64)),
    };
    out.push(tag);
    if let Some(number) = number {
        put_number(out, number);
    }
    if let StoredOutcome::Other(bytes) = answer {
        out.extend_from_slice(bytes);
    }
}

fn get_answer(reader: &mut Reader<'_>) -> Result<StoredOutcome, DecodeError> {
    Ok(match reader.byte()? {
        tags::answer::EXTENDED => StoredOutcome::Extended(reader.timestamp()?),
        tags::answer::PAYING => StoredOutcome::Paying(reader.timestamp()?),
        tags::answer::CONFIRMED => StoredOutcome::Confirmed(reader.fence()?),
        tags::answer::REACQUIRED => StoredOutcome::Reacquired(reader.fence()?),
        tags::answer::RELEASED => StoredOutcome::Released,
        tags::answer::CANCELLED => StoredOutcome::Cancelled(reader.small("count")?),
        tags::answer::UNBLOCKED => StoredOutcome::Unblocked(reader.small("count")?),
        tags::answer::FROZEN => StoredOutcome::Frozen,
        tags::answer::THAWED => StoredOutcome::Thawed,
        tags::answer::SALES_CLOSED => StoredOutcome::SalesClosed,
        tags::answer::OTHER => {
            let count = reader.count(MAX_OUTCOME_BYTES, "outcome")?;
            let bytes = reader.take(count)?;
            outcome::decode(bytes).map(drop)?;
            StoredOutcome::Other(bytes.into())
        }
        _ => return invalid("answer"),
    })
}
