//! The calls from which backups and log archives are made.

use std::time::Duration;

use proto::ids::ShardId;
use proto::limits::MAX_PEER_MESSAGE_BYTES;
use proto::methods::Method;
use proto::pb;
use proto::pb::backup_client::BackupClient;
use proto::pb::export_shard_response::Part;
use proto::pb::record_backup_request::Event;
use tonic::{Response, Status, Streaming};

use crate::client::Client;
use crate::client::operator_routes::may_send_again;
use crate::client::unary::Target;
use crate::error::Error;
use crate::retry::attempt::Failure;
use crate::retry::call::Call;

/// The longest wait for a message of an export. The first one follows an audit of the shard.
const MESSAGE_TIMEOUT: Duration = Duration::from_secs(180);

/// A consistent copy of one shard, read in chunks: first the log, then the snapshot's records.
#[derive(Debug)]
pub struct ShardExport {
    header: pb::ExportHeader,
    /// `None` after the end mark.
    stream: Option<Streaming<pb::ExportShardResponse>>,
}

impl ShardExport {
    async fn begin(mut stream: Streaming<pb::ExportShardResponse>) -> Result<Self, Error> {
        match receive(&mut stream).await? {
            Part::Header(header) => Ok(Self { header, stream: Some(stream) }),
            _ => Err(Error::protocol("the export has no header")),
        }
    }

    /// The range of the log, and the digest of the state at its end.
    #[must_use]
    pub fn header(&self) -> &pb::ExportHeader {
        &self.header
    }

    /// The next chunk, or `None` once the copy is complete.
    ///
    /// # Errors
    /// An export cannot be resumed. After an error, discard its chunks and start another.
    pub async fn next(&mut self) -> Result<Option<pb::BackupChunk>, Error> {
        let Some(stream) = &mut self.stream else { return Ok(None) };
        match receive(stream).await? {
            Part::Chunk(chunk) => Ok(Some(chunk)),
            Part::End(_) => {
                self.stream = None;
                Ok(None)
            }
            Part::Header(_) => Err(Error::protocol("the export has a second header")),
        }
    }
}

impl Client {
    /// Exports a shard from its leader. The copy has every command acknowledged before this call.
    /// A rate of 0 means no limit.
    pub async fn export_shard(
        &self,
        shard: ShardId,
        max_mib_per_second: u32,
    ) -> Result<ShardExport, Error> {
        self.export_from_leader(shard, max_mib_per_second, false).await
    }

    /// Like [`Client::export_shard`], but has only a mark for each trip without an intact copy.
    #[doc(hidden)]
    pub async fn export_damaged_shard(
        &self,
        shard: ShardId,
        max_mib_per_second: u32,
    ) -> Result<ShardExport, Error> {
        self.export_from_leader(shard, max_mib_per_second, true).await
    }

    async fn export_from_leader(
        &self,
        shard: ShardId,
        max_mib_per_second: u32,
        accepts_damage: bool,
    ) -> Result<ShardExport, Error> {
        let request = pb::ExportShardRequest {
            shard: shard.get(),
            max_mib_per_second,
            accepts_fragments: true,
            accepts_follower: false,
            accepts_damage,
        };
        let call = move |target: Target| async move {
            // A record can be as large as in a snapshot transfer between nodes.
            let mut backup = BackupClient::new(target.channel.clone())
                .max_decoding_message_size(MAX_PEER_MESSAGE_BYTES);
            Ok(backup.export_shard(target.request(request)).await?.into_inner())
        };
        ShardExport::begin(self.shared.unary(Method::ExportShard, shard, call).await?).await
    }

    /// Like [`Client::export_shard`], from the replica at `endpoint`, which may be a follower. The
    /// call is not retried.
    pub async fn export_shard_from(
        &self,
        endpoint: &str,
        shard: ShardId,
        max_mib_per_second: u32,
    ) -> Result<ShardExport, Error> {
        let node = self.node(endpoint)?;
        // The timeout covers only the start of the stream.
        let target = Target::only(&node, self.shared.options.deadline);
        let request = target.request(pb::ExportShardRequest {
            shard: shard.get(),
            max_mib_per_second,
            accepts_fragments: true,
            accepts_follower: true,
            accepts_damage: false,
        });
        let mut backup = BackupClient::new(target.channel.clone())
            .max_decoding_message_size(MAX_PEER_MESSAGE_BYTES);
        ShardExport::begin(self.call_node(&node, backup.export_shard(request)).await?).await
    }

    /// Reads committed entries of a shard, starting at `from_index`. If no replica that responds
    /// has that entry any more, they start at the oldest one that was found.
    pub async fn read_log(
        &self,
        shard: ShardId,
        from_index: u64,
    ) -> Result<pb::ReadLogResponse, Error> {
        let request = pb::ReadLogRequest { shard: shard.get(), from_index };
        let read = move |target: Target| async move {
            let mut backup = BackupClient::new(target.channel.clone())
                .max_decoding_message_size(MAX_PEER_MESSAGE_BYTES);
            backup.read_log(target.request(request)).await
        };
        let deadline = self.shared.options.deadline;
        let mut best = match self.shared.unary(Method::ReadLog, shard, read).await {
            Ok(log) => log.into_inner(),
            // The leader may be unable to read its log. Every replica has the committed entries.
            Err(error) if error.is_retryable() => {
                let nodes = self.shared.topology.nodes();
                let mut reads = Vec::new();
                for node in &nodes {
                    reads.push(self.call_node(node, read(Target::only(node, deadline))));
                }
                let logs = futures::future::join_all(reads).await;
                let useful = logs.into_iter().flatten().filter(|log| !log.entries.is_empty());
                useful.min_by_key(|log| log.entries[0].index).ok_or(error)?
            }
            Err(error) => return Err(error),
        };
        let first_index = |log: &pb::ReadLogResponse| {
            log.entries.first().map_or(log.applied_index + 1, |entry| entry.index)
        };
        // Nodes purge their logs at different times.
        for node in self.shared.topology.nodes() {
            if first_index(&best) <= from_index {
                break;
            }
            if let Ok(other) = self.call_node(&node, read(Target::only(&node, deadline))).await
                && !other.entries.is_empty()
                && first_index(&other) < first_index(&best)
            {
                best = other;
            }
        }
        Ok(best)
    }

    /// Returns the cluster's metadata without its nodes and placement, as opaque bytes.
    pub async fn export_metadata(&self) -> Result<pb::ExportMetadataResponse, Error> {
        let call = |target: Target| async move {
            let request = target.request(pb::ExportMetadataRequest {});
            let mut backup = BackupClient::new(target.channel.clone())
                .max_decoding_message_size(MAX_PEER_MESSAGE_BYTES);
            Ok(backup.export_metadata(request).await?.into_inner())
        };
        // Any node can answer; the shard only selects the first one to ask.
        let to_any = Call::to(Method::ExportMetadata, ShardId::new(0));
        self.shared.unary_as(to_any.slow(self.options().deadline), call).await
    }

    /// A number that changes with the seasons, tenants and credentials in the metadata.
    pub async fn metadata_digest(&self) -> Result<u64, Error> {
        let call = |target: Target| async move {
            let request = target.request(pb::GetMetadataDigestRequest {});
            BackupClient::new(target.channel.clone()).get_metadata_digest(request).await
        };
        Ok(self.on_any_node(Method::GetMetadataDigest, self.options().deadline, call).await?.digest)
    }

    /// Appends an audit entry to every shard at a moment when no bundle is half done.
    pub async fn take_cut(&self) -> Result<pb::TakeCutResponse, Error> {
        let call = |target: Target| async move {
            let mut backup = BackupClient::new(target.channel.clone())
                .max_decoding_message_size(MAX_PEER_MESSAGE_BYTES);
            backup.take_cut(target.request(pb::TakeCutRequest {})).await
        };
        self.on_any_node(Method::TakeCut, MESSAGE_TIMEOUT, call).await
    }

    /// Records a backup or an archive's progress in the cluster's metadata.
    pub async fn record_backup(&self, event: Event) -> Result<(), Error> {
        let request = &pb::RecordBackupRequest { event: Some(event) };
        let call = |target: Target| async move {
            let request = target.request(request.clone());
            BackupClient::new(target.channel.clone()).record_backup(request).await
        };
        self.on_any_node(Method::RecordBackup, self.options().deadline, call).await.map(drop)
    }

    /// Tries each node once, those without recent failures first.
    async fn on_any_node<T, R: Future<Output = Result<Response<T>, Status>>>(
        &self,
        method: Method,
        timeout: Duration,
        call: impl Fn(Target) -> R,
    ) -> Result<T, Error> {
        let mut first_error = None;
        let mut nodes = self.shared.topology.nodes();
        nodes.sort_by_cached_key(|node| node.health.is_troubled());
        for node in nodes {
            match self.call_node_within(timeout, &node, call(Target::only(&node, timeout))).await {
                Ok(response) => return Ok(response),
                Err(error) if !may_send_again(method, &error) => return Err(error),
                Err(error) => first_error = first_error.or(Some(error)),
            }
        }
        Err(first_error.unwrap_or(Error::Unavailable { message: "no node is known".to_owned() }))
    }
}

async fn receive(stream: &mut Streaming<pb::ExportShardResponse>) -> Result<Part, Error> {
    let interrupted = |why: &str| Error::Unavailable { message: format!("the export {why}") };
    match tokio::time::timeout(MESSAGE_TIMEOUT, stream.message()).await {
        Ok(Ok(Some(message))) => {
            message.part.ok_or_else(|| Error::protocol("an export message is empty"))
        }
        Ok(Ok(None)) => Err(interrupted("ended early")),
        Ok(Err(status)) => Err(match Failure::from(status) {
            Failure::Problem(problem) => Error::from(*problem),
            Failure::Lost(_) => interrupted("lost its connection"),
        }),
        Err(_) => Err(interrupted("timed out")),
    }
}
