//! Streams a snapshot to a peer in chunks.

use std::sync::Arc;
use std::time::Duration;

use mutants::hook;
use prost::Message as _;
use proto::limits::{MAX_DECODED_LIST_BYTES, MAX_WHOLE_RECORD_BYTES, RECORD_FRAGMENT_BYTES};
use proto::pb;
use proto::pb::install_snapshot_request::Part;
use tokio::sync::mpsc;

use super::throttle::Throttle;
use crate::log::codec;
use crate::machine::GroupSnapshot;
use crate::runtime;
use crate::snapshot::{Item, SnapshotPin, SnapshotView, ViewIter};
use crate::types::Vote;

/// Target size of a chunk, in bytes of keys and values.
const SNAPSHOT_PART_BYTES: usize = 1 << 20;

/// Overhead counted per record.
const RECORD_BYTES: usize = 8;

const _: () = {
    let records = SNAPSHOT_PART_BYTES / RECORD_BYTES;
    assert!(records * size_of::<pb::SnapshotRecord>() <= MAX_DECODED_LIST_BYTES);
};

/// Parts of a snapshot read ahead of the network.
const SNAPSHOT_PARTS_QUEUED: usize = 4;

/// How often a throttled transfer renews its pin and checks whether it was cancelled.
const THROTTLE_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// What the sender does with a record that it cannot read.
#[derive(Clone, Copy)]
pub(crate) enum OnDamage {
    /// Ends the stream.
    Fail,
    /// Marks the record, so that the receiver can use its own, or note that it is lost.
    Mark,
}

/// Sends the header, then chunks of about [`SNAPSHOT_PART_BYTES`]. After a read error the stream
/// ends without the `complete` flag, so the peer rejects it. Also returns the shards' pins.
pub(crate) fn send_snapshot(
    envelope: pb::Envelope,
    vote: Vote,
    snapshot: GroupSnapshot,
    throttle: Arc<Throttle>,
    on_damage: OnDamage,
) -> (mpsc::Receiver<pb::InstallSnapshotRequest>, Vec<SnapshotPin>) {
    let (parts, queue) = mpsc::channel(SNAPSHOT_PARTS_QUEUED);
    let header = Part::Header(header(envelope, vote, &snapshot));
    let pins = Vec::from_iter(snapshot.views.into_iter().map(SnapshotView::pin));
    let records = |pin: &SnapshotPin| match on_damage {
        OnDamage::Fail => pin.view().records(),
        OnDamage::Mark => pin.view().records_or(|_| Some(Vec::new())),
    };
    let shards = pins.iter().rev().map(records).collect();
    let mut all = std::iter::once(header).chain(Parts { shards, oversized: None });
    let renewed = pins.clone();
    tokio::spawn(async move {
        while let Ok((Some(part), rest)) = runtime::blocking(move || (all.next(), all)).await {
            all = rest;
            let part = pb::InstallSnapshotRequest { part: Some(part) };
            let mut delay = throttle.reserve(part.encoded_len());
            while !delay.is_zero() && !parts.is_closed() {
                let pause = delay.min(THROTTLE_POLL_INTERVAL);
                tokio::time::sleep(pause).await;
                renewed.iter().for_each(SnapshotPin::renew);
                delay -= pause;
            }
            // Sending fails once the peer closes the stream; its response gives the reason.
            if parts.send(part).await.is_err() {
                return;
            }
            renewed.iter().for_each(SnapshotPin::renew);
        }
    });
    (queue, pins)
}

/// Splits a snapshot into chunks.
struct Parts {
    /// The shards that remain, in reverse order.
    shards: Vec<ViewIter>,
    /// The rest of a record that is sent in fragments.
    oversized: Option<pb::SnapshotRecord>,
}

impl Iterator for Parts {
    type Item = Part;

    fn next(&mut self) -> Option<Part> {
        let records = self.shards.last_mut()?;
        let mut part = pb::SnapshotRecords::default();
        let mut bytes = 0;
        let is_long = |rest: &&mut pb::SnapshotRecord| rest.value.len() > RECORD_FRAGMENT_BYTES;
        if let Some(rest) = self.oversized.as_mut().filter(is_long) {
            return Some(Part::Fragment(rest.value.split_to(RECORD_FRAGMENT_BYTES)));
        }
        part.records.extend(self.oversized.take());
        while bytes < SNAPSHOT_PART_BYTES {
            match records.next() {
                Some(Ok(item)) => {
                    let damaged = records.is_stand_in();
                    let record = pb::SnapshotRecord { damaged, ..to_wire(item) };
                    if record.value.len() > MAX_WHOLE_RECORD_BYTES {
                        self.oversized = Some(record);
                        break;
                    }
                    bytes += RECORD_BYTES + record.key.len() + record.value.len();
                    part.records.push(record);
                }
                Some(Err(error)) => {
                    tracing::error!(%error, "cannot send a snapshot");
                    self.shards.clear();
                    return None;
                }
                None => {
                    hook!(super::planted::lose_record(&mut part));
                    part.complete = true;
                    self.shards.pop();
                    break;
                }
            }
        }
        Some(Part::Records(part))
    }
}

pub(crate) fn to_wire(item: Item) -> pb::SnapshotRecord {
    match item {
        Item::Part(number, part) => {
            pb::SnapshotRecord { value: part.into(), part: Some(number), ..Default::default() }
        }
        Item::Record(key, value) => {
            pb::SnapshotRecord { key: key.into(), value: value.into(), ..Default::default() }
        }
    }
}

fn header(envelope: pb::Envelope, vote: Vote, snapshot: &GroupSnapshot) -> pb::SnapshotHeader {
    let manifest = snapshot.manifest().clone();
    pb::SnapshotHeader {
        envelope: Some(envelope),
        vote: Some(codec::vote_to_wire(&vote)),
        last: manifest.last,
        membership_at: manifest.membership_at,
        membership: manifest.membership,
        range: Some(snapshot.range.clone()),
        bytes: snapshot.views.iter().map(SnapshotView::copy_bytes).sum(),
    }
}
