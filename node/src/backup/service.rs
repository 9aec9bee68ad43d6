//! `Backup`: exports of shards, the committed log and the metadata.

use std::sync::Arc;
use std::time::Duration;

use actors::clock::Clock;
use actors::entry::EntryReader;
use actors::request::Failure;
use actors::shard::ShardHandle;
use prost::Message as _;
use proto::limits::{MAX_WHOLE_RECORD_BYTES, RECORD_FRAGMENT_BYTES};
use proto::pb::backup_server::{Backup, BackupServer};
use proto::pb::export_shard_response::Part;
use proto::pb::{self, Code, Problem};
use raft::backup::{Export, ExportError};
use raft::runtime;
use raft::wal::Wal;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};
use tracing::{info, warn};

use super::cut::{self, CutTaker};
use super::records;
use crate::audit::results;
use crate::metadata::Metadata;
use crate::net::closed;
use crate::shards::{Shard, ShardTable};

/// Concurrent exports per node. Each pins a snapshot and has a few chunks in memory.
const MAX_EXPORTS: usize = 4;

/// Concurrent reads of the log. Each occupies a blocking thread.
const MAX_LOG_READS: usize = 16;

/// How long an export waits for its client to read a message.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);

/// WAL growth at which an export fails, because its pin keeps the WAL from being purged.
const MAX_WAL_GROWTH_BYTES: u64 = 8 << 30;

/// How long the audit at the end of an export's log may take.
pub(super) const AUDIT_TIMEOUT: Duration = Duration::from_secs(120);

/// How long the export of a damaged shard waits for a new snapshot.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(5);

const AUDIT_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The retry delay for a call that exceeds a concurrency limit.
const BUSY_RETRY_MS: u64 = 200;

type ExportMessage = Result<pb::ExportShardResponse, Status>;

/// What a backup reads.
pub(crate) struct Sources {
    pub(crate) shards: ShardTable,
    pub(crate) metadata: Metadata,
    pub(crate) wal: Wal,
    pub(crate) clock: Arc<dyn Clock>,
}

/// Serves `seatgrid.v1.Backup`.
pub(crate) struct BackupService {
    sources: Sources,
    cuts: CutTaker,
    closing: watch::Receiver<bool>,
    exports: Arc<Semaphore>,
    log_reads: Arc<Semaphore>,
}

pub(crate) fn server(
    sources: Sources,
    cuts: CutTaker,
    closing: watch::Receiver<bool>,
) -> BackupServer<BackupService> {
    let [exports, log_reads] = [MAX_EXPORTS, MAX_LOG_READS].map(Semaphore::new).map(Arc::new);
    BackupServer::new(BackupService { sources, cuts, closing, exports, log_reads })
}

impl BackupService {
    /// The local replica of a shard.
    fn shard(&self, number: u32) -> Result<Shard, Problem> {
        let shards = &self.sources.shards;
        let id = self.sources.shards.id(number)?;
        shards.serving(id).map(|shard| Shard::clone(&shard)).ok_or_else(|| shards.not_here(id))
    }

    async fn export(
        &self,
        request: pb::ExportShardRequest,
    ) -> Result<mpsc::Receiver<ExportMessage>, Problem> {
        let Shard { handle, replica } = self.shard(request.shard)?;
        let permit = admit(&self.exports)?;
        // The previous export may have found damage, which the replica is replacing.
        replica.wait_for_repair().await;
        if request.accepts_damage && replica.snapshots().is_beyond_repair() {
            // This replaces the damaged records of the trips in memory. The log stays, because an
            // archiver may need it. After a failure, the export names what is still damaged.
            let _ = replica.write_snapshot_keeping(SNAPSHOT_TIMEOUT, || Some(0)).await;
        }
        // Pinned first, so that no record is newer than the audit entry.
        let export = replica.export();
        let last_index = self.append_audit_entry(&handle, request.accepts_follower).await?;
        let (messages, receiver) = mpsc::channel(1);
        let stream = ExportStream {
            handle,
            wal: self.sources.wal.clone(),
            last_index,
            max_mib_per_second: request.max_mib_per_second,
            accepts_fragments: request.accepts_fragments,
            accepts_damage: request.accepts_damage,
            messages,
        };
        let closing = closed(self.closing.clone());
        let shard = request.shard;
        tokio::spawn(async move {
            let sent = tokio::select! {
                sent = stream.send_all(export) => sent,
                () = stream.messages.closed() => return,
                () = closing => return,
            };
            drop(permit);
            match sent {
                Ok(bytes) => info!(shard, index = last_index, bytes, "exported a shard"),
                Err(problem) => {
                    warn!(shard, error = problem.message, "the export of a shard failed");
                    // If this fails too, the missing end mark tells the client.
                    let status = Err(problem.into_status());
                    let _ = stream.messages.send_timeout(status, STALL_TIMEOUT).await;
                }
            }
        });
        Ok(receiver)
    }

    /// Returns the index at which an export ends. A follower asks the leader for that entry.
    async fn append_audit_entry(
        &self,
        handle: &ShardHandle,
        accepts_follower: bool,
    ) -> Result<u64, Problem> {
        let shards = &self.sources.shards;
        let shard = handle.shard();
        match handle.start_audit().await {
            Ok(index) => Ok(index),
            Err(Failure::NotLeader { leader: Some(leader) }) if accepts_follower => {
                let index = results::start(shards, &self.cuts.peers, leader, shard).await;
                index.ok_or_else(|| unavailable(format!("node {leader} did not start an audit")))
            }
            Err(failure) => Err(shards.failure_problem(shard, failure)),
        }
    }

    async fn read(&self, request: pb::ReadLogRequest) -> Result<pb::ReadLogResponse, Problem> {
        // A replica that has left its group may be the only one that still has these entries.
        let local = self.sources.shards.get(request.shard);
        let replica =
            match local.filter(|it| it.replica.status().applied_index > request.from_index) {
                Some(local) => local.replica.clone(),
                None => self.shard(request.shard)?.replica,
            };
        let permit = admit(&self.log_reads)?;
        let mut log = blocking(move || {
            let _permit = permit;
            replica.read_applied(request.from_index)
        })
        .await?;
        add_log_times(&mut log.entries);
        Ok(log)
    }
}

#[tonic::async_trait]
impl Backup for BackupService {
    type ExportShardStream = ReceiverStream<ExportMessage>;

    async fn export_shard(
        &self,
        request: Request<pb::ExportShardRequest>,
    ) -> Result<Response<Self::ExportShardStream>, Status> {
        let messages = self.export(request.into_inner()).await.map_err(Problem::into_status)?;
        Ok(Response::new(ReceiverStream::new(messages)))
    }

    async fn read_log(
        &self,
        request: Request<pb::ReadLogRequest>,
    ) -> Result<Response<pb::ReadLogResponse>, Status> {
        self.read(request.into_inner()).await.map(Response::new).map_err(Problem::into_status)
    }

    async fn export_metadata(
        &self,
        _request: Request<pb::ExportMetadataRequest>,
    ) -> Result<Response<pb::ExportMetadataResponse>, Status> {
        self.sources.metadata.catch_up().await.map_err(|why| Problem::from(why).into_status())?;
        let metadata = self.sources.metadata.export();
        let time_ms = self.sources.shards.now(&*self.sources.clock).as_unix_ms();
        let cluster_uid =
            self.sources.metadata.state().map.as_ref().map_or(0, |map| map.cluster_uid);
        Ok(Response::new(pb::ExportMetadataResponse { metadata, time_ms, cluster_uid }))
    }

    async fn get_metadata_digest(
        &self,
        _request: Request<pb::GetMetadataDigestRequest>,
    ) -> Result<Response<pb::GetMetadataDigestResponse>, Status> {
        self.sources.metadata.catch_up().await.map_err(|why| Problem::from(why).into_status())?;
        let digest = self.sources.metadata.state().digest();
        Ok(Response::new(pb::GetMetadataDigestResponse { digest }))
    }

    async fn take_cut(
        &self,
        _request: Request<pb::TakeCutRequest>,
    ) -> Result<Response<pb::TakeCutResponse>, Status> {
        cut::take(&self.cuts).await.map(Response::new).map_err(Problem::into_status)
    }

    async fn record_backup(
        &self,
        request: Request<pb::RecordBackupRequest>,
    ) -> Result<Response<pb::RecordBackupResponse>, Status> {
        let Sources { metadata, shards, clock, .. } = &self.sources;
        let recorded =
            records::record(metadata, shards, &**clock, request.into_inner().event).await;
        recorded.map_err(Problem::into_status)?;
        Ok(Response::new(pb::RecordBackupResponse {}))
    }
}

/// The sending side of one export.
struct ExportStream {
    handle: ShardHandle,
    wal: Wal,
    /// The index of the audit entry.
    last_index: u64,
    max_mib_per_second: u32,
    accepts_fragments: bool,
    accepts_damage: bool,
    messages: mpsc::Sender<ExportMessage>,
}

impl ExportStream {
    /// Returns the bytes sent. The pin is released on return.
    async fn send_all(&self, mut export: Export) -> Result<usize, Problem> {
        let last_index = self.last_index;
        let wal_start = self.wal.stats().position;
        let header = timeout(AUDIT_TIMEOUT, self.header(&mut export)).await;
        self.send(Part::Header(header.map_err(|_| unavailable("the audit timed out"))?)).await?;
        let mut total = 0;
        loop {
            let started = Instant::now();
            let chunk;
            (chunk, export) =
                blocking(move || Ok((export.next_chunk(last_index)?, export))).await?;
            let Some(mut chunk) = chunk else { break };
            add_log_times(&mut chunk.entries);
            self.mark_damaged_trips(&mut chunk.records, export.snapshot_index()).await?;
            let bytes = chunk.encoded_len();
            total += bytes;
            for chunk in if self.accepts_fragments { fragments(chunk) } else { vec![chunk] } {
                export.renew();
                self.send(Part::Chunk(chunk)).await?;
            }
            if self.wal.stats().position.saturating_sub(wal_start) > MAX_WAL_GROWTH_BYTES {
                return Err(unavailable("the log grows too fast for this export; raise its rate"));
            }
            if self.max_mib_per_second > 0 {
                let mib = Duration::from_secs(bytes as u64) / (1 << 20);
                sleep_until(started + mib / self.max_mib_per_second).await;
            }
        }
        self.send(Part::End(true)).await?;
        Ok(total)
    }

    /// Gives the stand-in of each damaged trip what the shard knows of that trip, so that a restore
    /// reaches the digest of the audit.
    async fn mark_damaged_trips(
        &self,
        records: &mut [pb::BackupRecord],
        snapshot_index: u64,
    ) -> Result<(), Problem> {
        for record in records {
            let Some(trip) = actors::left_out_trip(&record.key, &record.value) else { continue };
            let damaged = || unavailable(format!("the record of trip {trip} is damaged"));
            if !self.accepts_damage {
                return Err(damaged());
            }
            let mark = self.handle.left_out_record(trip, snapshot_index).await;
            record.value = mark.ok_or_else(damaged)?.into();
        }
        Ok(())
    }

    /// Waits for the result of the audit.
    async fn header(&self, export: &mut Export) -> pb::ExportHeader {
        loop {
            if let Some(audit) = self.handle.audit(self.last_index).await {
                return pb::ExportHeader {
                    snapshot_index: export.snapshot_index(),
                    last_index: self.last_index,
                    digest: audit.digest,
                    trips: audit.trips,
                    fenced_trips: audit.fenced,
                    skipped_digest: audit.skipped_digest,
                };
            }
            export.renew();
            sleep(AUDIT_POLL_INTERVAL).await;
        }
    }

    async fn send(&self, part: Part) -> Result<(), Problem> {
        let message = Ok(pb::ExportShardResponse { part: Some(part) });
        let sent = self.messages.send_timeout(message, STALL_TIMEOUT).await;
        sent.map_err(|_| unavailable("the client stopped reading the export"))
    }
}

/// Divides a chunk whose last record does not fit in a message. A large record ends its chunk.
fn fragments(mut chunk: pb::BackupChunk) -> Vec<pb::BackupChunk> {
    let oversized = chunk.records.pop_if(|last| last.value.len() > MAX_WHOLE_RECORD_BYTES);
    let mut chunks = vec![chunk];
    let Some(mut rest) = oversized else { return chunks };
    let alone = |record| pb::BackupChunk { records: vec![record], entries: Vec::new() };
    while rest.value.len() > RECORD_FRAGMENT_BYTES {
        let value = rest.value.split_to(RECORD_FRAGMENT_BYTES);
        chunks.push(alone(pb::BackupRecord { value, continues: true, ..Default::default() }));
    }
    chunks.push(alone(rest));
    chunks
}

fn admit(limit: &Arc<Semaphore>) -> Result<OwnedSemaphorePermit, Problem> {
    Arc::clone(limit).try_acquire_owned().map_err(|_| Problem {
        retry_after_ms: BUSY_RETRY_MS,
        ..Problem::new(Code::Overloaded, "too many backups are reading from this node")
    })
}

async fn blocking<T: Send + 'static>(
    read: impl FnOnce() -> Result<T, ExportError> + Send + 'static,
) -> Result<T, Problem> {
    match runtime::blocking(read).await {
        Ok(read) => read.map_err(|error| unavailable(error.to_string())),
        Err(error) => Err(Problem::new(Code::Internal, error.to_string())),
    }
}

pub(super) fn unavailable(why: impl Into<String>) -> Problem {
    Problem::new(Code::Unavailable, why)
}

fn add_log_times(entries: &mut [pb::BackupEntry]) {
    for entry in entries {
        entry.time_ms = EntryReader::new(&entry.payload).map_or(0, |read| read.at.as_unix_ms());
    }
}

#[cfg(test)]
mod tests {
    use proto::limits::MAX_PEER_MESSAGE_BYTES;

    use super::*;
    use crate::backup::replay::join_fragments;

    #[test]
    fn a_record_that_exceeds_a_message_is_exported_in_fragments() {
        let record = |repeats| pb::BackupRecord {
            key: "key".into(),
            value: b"0123456".repeat(repeats).into(),
            ..Default::default()
        };
        let records = vec![record(1), record(MAX_PEER_MESSAGE_BYTES / 7 + 1)];
        let chunks = fragments(pb::BackupChunk { records: records.clone(), entries: Vec::new() });
        assert!(chunks.iter().all(|chunk| chunk.encoded_len() < MAX_PEER_MESSAGE_BYTES));
        let sent = chunks.into_iter().flat_map(|it| it.records);
        let mut pending = Vec::new();
        assert!(sent.filter_map(|it| join_fragments(&mut pending, it)).eq(records));
    }
}
