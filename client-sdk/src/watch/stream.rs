//! One open stream of a watch, and the detection of its silence.

use std::sync::Arc;
use std::time::Duration;

use proto::ids::ShardId;
use proto::pb;
use tokio::time::{Instant, sleep_until};
use tonic::{Status, Streaming};

use crate::topology::Topology;
use crate::topology::node::{Connection, Node};
use crate::topology::refresh::Polling;

/// How often the node sends a progress mark while it has no change.
pub(super) const PROGRESS_MS: u32 = 500;

/// After this time without a message, the leader may be gone.
const LATE: Duration = Duration::from_millis(700);

/// After this time without a message, the connection counts as silent.
pub(super) const SILENCE: Duration = Duration::from_millis(1_500);

/// What a wait on a stream ended with.
#[expect(clippy::large_enum_variant, reason = "almost every result is a message")]
pub(super) enum Received {
    Message(pb::WatchResponse),
    Failed(Status),
    Ended,
    /// The shard has another leader.
    Moved,
    Silent,
}

#[derive(Debug)]
pub(super) struct OpenStream {
    messages: Streaming<pb::WatchResponse>,
    pub(super) connection: Arc<Connection>,
    /// The shard's leader change count when the stream was opened.
    moves: u64,
    heard_at: Instant,
    /// The progress marks that have arrived.
    pub(super) marks: u64,
    polling: Option<Polling>,
}

impl OpenStream {
    pub(super) fn new(
        messages: Streaming<pb::WatchResponse>,
        connection: Arc<Connection>,
        moves: u64,
    ) -> Self {
        Self { messages, connection, moves, heard_at: Instant::now(), marks: 0, polling: None }
    }

    /// Waits for a message, for at most `silence` since the last one. Cancel-safe.
    pub(super) async fn receive(
        &mut self,
        topology: &Topology<Node>,
        shard: ShardId,
        silence: Duration,
    ) -> Received {
        let message = loop {
            let limit = if self.polling.is_none() { LATE } else { silence };
            tokio::select! {
                biased;
                message = self.messages.message() => break message,
                () = topology.moved_since(shard, self.moves) => return Received::Moved,
                () = sleep_until(self.heard_at + limit) => {
                    if self.polling.replace(topology.refresh.poll()).is_some() {
                        return Received::Silent;
                    }
                }
            }
        };
        self.heard_at = Instant::now();
        self.polling = None;
        match message {
            Ok(Some(message)) => {
                self.marks += u64::from(message.progress);
                Received::Message(message)
            }
            Ok(None) => Received::Ended,
            Err(status) => Received::Failed(status),
        }
    }
}
