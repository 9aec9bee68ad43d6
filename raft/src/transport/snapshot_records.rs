//! Writes the records that a peer streams.

use bytes::Bytes;
use futures::StreamExt as _;
use proto::pb;
use proto::pb::install_snapshot_request::Part;

use super::{Inbound, LinkError};
use crate::snapshot::{SnapshotError, SnapshotWriter};

/// Receives the records of one shard. Returns the keys of those that the sender could not read.
pub(crate) async fn receive_records(
    parts: &mut Inbound<pb::InstallSnapshotRequest>,
    writer: &mut SnapshotWriter,
    failed: impl Fn(SnapshotError) -> LinkError,
) -> Result<Vec<Bytes>, LinkError> {
    let mut fragments = Vec::new();
    let mut damaged = Vec::new();
    while let Some(part) = parts.next().await.transpose()? {
        let mut records = match part.part {
            Some(Part::Records(records)) => records,
            Some(Part::Fragment(bytes)) => {
                fragments.push(bytes);
                continue;
            }
            _ => return Err(LinkError("expected snapshot records".into())),
        };
        if let Some(first) = records.records.first_mut().filter(|_| !fragments.is_empty()) {
            fragments.push(first.value.clone());
            first.value = std::mem::take(&mut fragments).concat().into();
        }
        for record in &records.records {
            if record.damaged {
                writer.discard_parts();
                // A slice would keep the whole message in memory.
                damaged.push(Bytes::copy_from_slice(&record.key));
            } else {
                write_record(writer, record).map_err(&failed)?;
            }
        }
        if records.complete {
            return Ok(damaged);
        }
    }
    Err(LinkError("the snapshot stream ended early".into()))
}

/// Writes a record, or a part of the next one.
pub(crate) fn write_record(
    writer: &mut SnapshotWriter,
    record: &pb::SnapshotRecord,
) -> Result<(), SnapshotError> {
    match record.part {
        Some(number) => writer.put_parts(&[(number, &record.value)]),
        None => writer.put(&record.key, &record.value),
    }
}
