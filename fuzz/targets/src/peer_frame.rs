//! Peer protocol messages. The first byte selects the message.
//!
//! Decoded messages round-trip, as do the entries and memberships in them.

use bytes::Bytes;
use proto::pb::{self, install_snapshot_request::Part};
use raft::fuzzing;

use crate::{Seed, named, once};

/// Reads a frame and what is in it.
pub fn run(bytes: &[u8]) {
    let Some((kind, bytes)) = bytes.split_first() else { return };
    match kind % 8 {
        0 => {
            let Some(frame) = once::<pb::ReplicateRequest>(bytes) else { return };
            let first = frame.prev.map_or(0, |id| id.index.saturating_add(1));
            for (entry, past) in frame.entries.iter().zip(0..) {
                let Some(again) = fuzzing::entry(first.saturating_add(past), entry) else {
                    continue;
                };
                assert_eq!(fuzzing::entry(first, &again).as_ref(), Some(&again));
            }
        }
        1 => drop(once::<pb::ReplicateResponse>(bytes)),
        2 => drop(once::<pb::VoteRequest>(bytes)),
        3 => drop(once::<pb::HandOverRequest>(bytes)),
        4 => drop(once::<pb::VoteResponse>(bytes)),
        6 => drop(once::<pb::RecallRequest>(bytes)),
        7 => drop(once::<pb::RecallResponse>(bytes)),
        _ => {
            let part = once::<pb::InstallSnapshotRequest>(bytes).and_then(|frame| frame.part);
            let Some(Part::Header(header)) = part else { return };
            let Some(again) = fuzzing::membership(&header.membership) else { return };
            assert_eq!(fuzzing::membership(&again).as_ref(), Some(&again));
        }
    }
}

/// A frame of most kinds.
pub fn seeds() -> Vec<Seed> {
    let id = |index| Some(pb::LogId { term: 3, node_id: 2, index });
    let vote = Some(pb::RaftVote { term: 3, node_id: 2, committed: true });
    let envelope =
        Some(pb::Envelope { cluster_id: "a".into(), from: 2, to: 1, ..Default::default() });
    let samples = fuzzing::samples();
    let recall = pb::RecallResponse { whole: true, term: 3, last_index: 8, ..Default::default() };
    let replicate = pb::ReplicateRequest {
        envelope: envelope.clone(),
        session: 1,
        vote,
        prev: id(8),
        leader_commit: id(7),
        entries: samples[..3].to_vec(),
        ..Default::default()
    };
    let asked =
        pb::VoteRequest { envelope: envelope.clone(), vote, last: id(8), ..Default::default() };
    let membership = samples.last().cloned().unwrap_or_else(Bytes::new);
    let header = pb::SnapshotHeader {
        envelope,
        vote,
        last: id(8),
        membership,
        membership_at: id(1),
        range: None,
        bytes: 0,
    };
    let record = |key, value, part| pb::SnapshotRecord {
        key: Bytes::from_static(key),
        value: Bytes::from_static(value),
        damaged: false,
        part,
    };
    let records = vec![record(b"", b"a page", Some(7)), record(b"s", b"v", None)];
    let records = pb::SnapshotRecords { records, complete: true };
    let install = |part| named(5, &pb::InstallSnapshotRequest { part: Some(part) });
    vec![
        ("replicate", named(0, &replicate)),
        ("recall", named(7, &recall)),
        ("vote", named(2, &asked)),
        ("snapshot-header", install(Part::Header(header))),
        ("snapshot-records", install(Part::Records(records))),
    ]
}
