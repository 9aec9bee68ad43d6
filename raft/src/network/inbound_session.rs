//! The follower's end of a replication session: passes its frames to openraft, and answers them.

use bytes::Bytes;
use futures::StreamExt as _;
use mutants::hook;
use openraft::raft::AppendError;
use proto::pb;
use tokio::sync::mpsc;
use tokio::sync::mpsc::error::TrySendError;
use tokio::time::Instant;
use tokio_stream::wrappers::ReceiverStream;

use crate::group::Replica;
use crate::log::codec;
use crate::machine::Machine;
use crate::transport::{LinkError, SESSION_QUEUE_FRAMES};
use crate::types::{AppendRequest, AppendResult, Vote};

/// A session that is open.
pub(super) struct InboundSession<M: Machine> {
    pub(super) peer: u64,
    pub(super) replica: Replica<M>,
    pub(super) requests: mpsc::Sender<AppendRequest>,
}

impl<M: Machine> InboundSession<M> {
    /// Queues a request for openraft.
    pub(super) fn pass(&self, frame: pb::ReplicateRequest) -> Result<(), LinkError> {
        // The entry may have been proposed before this node joined.
        let limit = self.replica.group_shards().wal.record_limit();
        if let Some(bytes) = frame.entries.iter().map(Bytes::len).find(|&bytes| bytes > limit) {
            return Err(LinkError(format!(
                "an entry of {bytes} bytes exceeds this node's limit of {limit}; start it with an \
                 empty data directory and the storage.segment_mib of its peers"
            )));
        }
        let request = read_request(frame).map_err(|error| LinkError(error.to_string()))?;
        self.replica.admit_leader(request.vote)?;
        match self.requests.try_send(request) {
            // The leader has exceeded its window.
            Err(TrySendError::Full(_)) => Err(LinkError("too many entries await the disk".into())),
            // A session whose replica has gone ends by itself.
            Ok(()) | Err(TrySendError::Closed(_)) => Ok(()),
        }
    }
}

/// Feeds a session's requests to openraft and sends its answers back. `heartbeat` is the leader's
/// vote if the session is a heartbeat.
pub(super) fn start_session<M: Machine>(
    replica: Replica<M>,
    session: u64,
    heartbeat: Option<Vote>,
    answers: mpsc::Sender<pb::ReplicateResponse>,
) -> mpsc::Sender<AppendRequest> {
    let (requests, stream) = mpsc::channel(SESSION_QUEUE_FRAMES);
    tokio::spawn(async move {
        let received_at = Instant::now();
        let results = replica.raft().stream_append(ReceiverStream::new(stream));
        let mut results = std::pin::pin!(results);
        while let Some(result) = results.next().await {
            hook!(super::planted::sync_before_ack(replica.log(), heartbeat).await);
            if !matches!(result, Ok(Err(AppendError::HigherVote(_))) | Err(_)) {
                replica.heartbeats().record_leader_contact();
            }
            if let (Some(leader), Ok(Ok(_))) = (heartbeat, &result) {
                replica.granted_lease().grant(leader, received_at);
            }
            let result = match result {
                Ok(result) => write_answer(result),
                Err(fatal) => pb::replicate_response::Result::Error(fatal.to_string()),
            };
            let response =
                pb::ReplicateResponse { session, result: Some(result), ..Default::default() };
            if answers.send(response).await.is_err() || heartbeat.is_some() {
                return;
            }
        }
    });
    requests
}

fn write_answer(result: AppendResult) -> pb::replicate_response::Result {
    use pb::replicate_response::Result as Answer;
    match result {
        Ok(Some(id)) => Answer::Matched(codec::log_id_to_wire(id)),
        Ok(None) => Answer::MatchedNothing(true),
        Err(AppendError::Conflict { log_id, hint: _ }) => {
            Answer::Conflict(codec::log_id_to_wire(log_id))
        }
        Err(AppendError::HigherVote(vote)) => Answer::HigherVote(codec::vote_to_wire(&vote)),
    }
}

fn read_request(frame: pb::ReplicateRequest) -> Result<AppendRequest, codec::CodecError> {
    let prev = frame.prev.map(codec::log_id_from_wire);
    let first = prev.map_or(0, |id| id.index + 1);
    let entries = frame.entries.iter().zip(first..);
    let vote = frame.vote.ok_or_else(|| codec::missing("vote"))?;
    Ok(AppendRequest {
        vote: codec::vote_from_wire(vote),
        prev_log_id: prev,
        entries: entries
            // Copy, or the log cache would keep the whole message buffer alive.
            .map(|(bytes, i)| codec::decode_entry(i, &Bytes::copy_from_slice(bytes)))
            .collect::<Result<_, _>>()?,
        leader_commit: frame.leader_commit.map(codec::log_id_from_wire),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{Entry, log_id};

    /// The log cache accounts only for an entry's own bytes.
    #[test]
    fn an_entry_does_not_keep_the_message_in_which_it_came() {
        let payload = Bytes::from_static(b"seat").into();
        let sent = codec::encode_entry(&Entry {
            log_id: log_id(1, 1, 0),
            payload: openraft::EntryPayload::Normal(payload),
        });
        let message = Bytes::from([&sent[..], &[0; 8_000]].concat());
        let entry = message.slice(..sent.len());
        let vote = Some(pb::RaftVote { term: 1, node_id: 1, committed: true });
        let frame = pb::ReplicateRequest { vote, entries: vec![entry], ..Default::default() };
        let request = read_request(frame).expect("it can be read");
        let kept = codec::encode_entry(&request.entries[0]);
        assert_eq!(kept, sent);
        assert!(message.is_unique(), "the message is held by its entry");
    }
}
