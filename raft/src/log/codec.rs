//! Encodings of log entries, votes and log ids.
//!
//! An entry is a kind byte, the leader's term and node id (little-endian u64 each), then the
//! payload. Its position implies its index. Votes and log ids are fixed-width little-endian.
//!
//! These records have no version field. [`crate::wal::FORMAT_VERSION`] covers them on disk and the
//! peer protocol version covers them on the wire.

use bytes::{BufMut, Bytes, BytesMut};
use proto::pb;
use thiserror::Error;

use crate::types::{Entry, EntryPayload, LogId, Membership, Payload, Vote, log_id};

const BLANK: u8 = 0;
const NORMAL: u8 = 1;
const MEMBERSHIP: u8 = 2;
/// Written only by groups of several shards, which need cluster version 4.
const SHARED: u8 = 3;

/// Bytes before the payload of an entry.
const ENTRY_HEADER_BYTES: usize = 17;

/// Bytes of a log id.
const LOG_ID_BYTES: usize = 24;

/// A Raft record that cannot be decoded.
#[derive(Debug, Error)]
#[error("cannot decode {what}: {why}")]
pub(crate) struct CodecError {
    what: &'static str,
    why: String,
}

fn damaged(what: &'static str, why: impl Into<String>) -> CodecError {
    CodecError { what, why: why.into() }
}

/// The error for a missing required field.
pub(crate) fn missing(what: &'static str) -> CodecError {
    damaged(what, "missing field")
}

pub(crate) fn encode_entry(entry: &Entry) -> Bytes {
    let header = |kind| {
        let mut header = [kind; ENTRY_HEADER_BYTES];
        header[1..9].copy_from_slice(&entry.log_id.leader_id.term.to_le_bytes());
        header[9..].copy_from_slice(&entry.log_id.leader_id.node_id.to_le_bytes());
        header
    };
    match &entry.payload {
        EntryPayload::Blank => Bytes::copy_from_slice(&header(BLANK)),
        EntryPayload::Membership(membership) => {
            [&header(MEMBERSHIP)[..], &encode_membership(membership)].concat().into()
        }
        EntryPayload::Normal(payload) => {
            let header = header(if payload.is_shared { SHARED } else { NORMAL });
            match payload.entry_with(&header) {
                Some(entry) => entry.clone(),
                None => [&header, payload.as_bytes()].concat().into(),
            }
        }
    }
}

pub(crate) fn decode_entry(index: u64, bytes: &Bytes) -> Result<Entry, CodecError> {
    let term = u64_at(bytes, 1, "entry")?;
    let node = u64_at(bytes, 9, "entry")?;
    let payload = &bytes[ENTRY_HEADER_BYTES..];
    let payload = match bytes[0] {
        BLANK if payload.is_empty() => EntryPayload::Blank,
        BLANK => return Err(damaged("log entry", "no-op entry has a payload")),
        kind @ (NORMAL | SHARED) => EntryPayload::Normal(Payload::of_entry(
            bytes.clone(),
            ENTRY_HEADER_BYTES,
            kind == SHARED,
        )),
        MEMBERSHIP => EntryPayload::Membership(decode_membership(payload)?),
        kind => return Err(damaged("log entry", format!("unknown kind {kind}"))),
    };
    Ok(Entry { log_id: log_id(term, node, index), payload })
}

pub(crate) fn encode_membership(membership: &Membership) -> Bytes {
    serde_json::to_vec(membership).expect("a membership has string keys only").into()
}

pub(crate) fn decode_membership(bytes: &[u8]) -> Result<Membership, CodecError> {
    serde_json::from_slice(bytes).map_err(|e| damaged("membership", e.to_string()))
}

pub(crate) fn encode_vote(vote: &Vote) -> Bytes {
    let mut out = BytesMut::with_capacity(17);
    out.put_u64_le(vote.leader_id.term);
    out.put_u64_le(vote.leader_id.node_id);
    out.put_u8(u8::from(vote.committed));
    out.freeze()
}

pub(crate) fn decode_vote(bytes: &[u8]) -> Result<Vote, CodecError> {
    let term = u64_at(bytes, 0, "vote")?;
    let node = u64_at(bytes, 8, "vote")?;
    match bytes.get(16..) {
        Some([0]) => Ok(Vote::new(term, node)),
        Some([1]) => Ok(Vote::new_committed(term, node)),
        _ => Err(damaged("vote", "invalid length or flag")),
    }
}

pub(crate) fn encode_log_id(id: LogId) -> Bytes {
    let mut out = BytesMut::with_capacity(LOG_ID_BYTES);
    out.put_u64_le(id.leader_id.term);
    out.put_u64_le(id.leader_id.node_id);
    out.put_u64_le(id.index);
    out.freeze()
}

pub(crate) fn decode_log_id(bytes: &[u8]) -> Result<LogId, CodecError> {
    let part = |at| u64_at(bytes, at, "log id");
    let id = log_id(part(0)?, part(8)?, part(16)?);
    if bytes.len() == LOG_ID_BYTES { Ok(id) } else { Err(damaged("log id", "too long")) }
}

fn u64_at(bytes: &[u8], at: usize, what: &'static str) -> Result<u64, CodecError> {
    let end = at + 8;
    let field = bytes.get(at..end).ok_or_else(|| damaged(what, "too short"))?;
    Ok(u64::from_le_bytes(field.try_into().expect("the slice is eight bytes long")))
}

pub(crate) fn log_id_to_wire(id: LogId) -> pb::LogId {
    pb::LogId { term: id.leader_id.term, node_id: id.leader_id.node_id, index: id.index }
}

pub(crate) fn log_id_from_wire(id: pb::LogId) -> LogId {
    log_id(id.term, id.node_id, id.index)
}

pub(crate) fn vote_to_wire(vote: &Vote) -> pb::RaftVote {
    let term = vote.leader_id.term;
    let node_id = vote.leader_id.node_id;
    pb::RaftVote { term, node_id, committed: vote.committed }
}

pub(crate) fn vote_from_wire(vote: pb::RaftVote) -> Vote {
    if vote.committed {
        Vote::new_committed(vote.term, vote.node_id)
    } else {
        Vote::new(vote.term, vote.node_id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_survives_encoding_and_its_bytes_are_golden() {
        let entry = Entry {
            log_id: log_id(3, 2, 9),
            payload: EntryPayload::Normal(Bytes::from_static(b"seat").into()),
        };
        let bytes = encode_entry(&entry);
        assert_eq!(&bytes[..], b"\x01\x03\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0seat");
        let back = decode_entry(9, &bytes).unwrap();
        assert_eq!((back.log_id, &back.payload), (entry.log_id, &entry.payload));
        assert_eq!(encode_entry(&back).as_ptr(), bytes.as_ptr(), "nothing is copied");
        let elsewhere = Entry { log_id: log_id(4, 2, 9), payload: back.payload };
        assert_eq!(&encode_entry(&elsewhere)[..], b"\x01\x04\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0seat");
    }

    #[test]
    fn truncated_records_are_refused() {
        let vote = encode_vote(&Vote::new_committed(7, 3));
        assert_eq!(decode_vote(&vote).unwrap(), Vote::new_committed(7, 3));
        for cut in 0..vote.len() {
            assert!(decode_vote(&vote[..cut]).is_err());
        }
        assert!(decode_entry(1, &Bytes::from_static(b"\x01short")).is_err());
        assert!(decode_log_id(&[0; 23]).is_err() && decode_log_id(&[0; 25]).is_err());
        assert!(decode_entry(1, &Bytes::from_static(&[BLANK; 18])).is_err());
    }
}
