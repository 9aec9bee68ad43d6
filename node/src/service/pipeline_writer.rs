//! Collects the replies of a pipeline into the messages of its response stream.

use std::collections::VecDeque;
use std::sync::Arc;

use actors::telemetry::spans::is_followed;
use proto::pb::PipelineReply;
use proto::pipeline::Replies;
use proto::pipeline::replies::ReplyWriter;
use tokio::sync::mpsc;
use tonic::Status;

use super::backend::Backend;
use super::pipeline::Window;
use super::reply_sinks::{Queue, put};
use crate::shards::ShardTable;
use crate::telemetry::traffic::OpenPipeline;

/// Maximum number of replies in one message.
const MAX_REPLIES_PER_MESSAGE: usize = 2_048;

/// A message of this size takes no further reply. Only the replies to enquiries reach it.
const FULL_MESSAGE_BYTES: usize = 1 << 20;

/// Messages with the replies to reads and rejected commands, or the error that ends the stream.
pub(super) type Encoded = Result<VecDeque<Replies>, Status>;

pub(super) struct Writer {
    shards: ShardTable,
    queue: Arc<Queue>,
    in_flight: Arc<Window>,
    refused: mpsc::Receiver<Encoded>,
    /// Whether the reader or one of its reads is still running.
    open: bool,
    /// The reader's error, sent as the final status after all pending replies.
    broken: Option<Status>,
    /// Encoded messages in send order.
    ready: VecDeque<Replies>,
    _pipeline: OpenPipeline,
}

impl Writer {
    pub(super) fn new(
        node: &Backend,
        queue: Arc<Queue>,
        in_flight: Arc<Window>,
        refused: mpsc::Receiver<Encoded>,
    ) -> Self {
        Self {
            shards: node.shards.clone(),
            queue,
            in_flight,
            refused,
            open: true,
            broken: None,
            ready: VecDeque::new(),
            _pipeline: node.traffic.pipeline(),
        }
    }

    /// Returns the next message, or `None` once the requests have ended and all have replies.
    pub(super) async fn next(&mut self) -> Option<Result<Replies, Status>> {
        loop {
            if let Some(message) = self.ready.pop_front() {
                return Some(Ok(message));
            }
            if !self.open && self.in_flight.is_empty() {
                return self.broken.take().map(Err);
            }
            tokio::select! {
                answers = self.queue.take() => {
                    self.in_flight.leave(answers.len());
                    if is_followed() {
                        self.queue.traced.replied(&answers);
                    }
                    let put = |into: &mut _, one| put(into, &self.shards, one);
                    self.ready = messages(answers, put);
                }
                refused = self.refused.recv(), if self.open => match refused {
                    Some(Ok(messages)) => self.ready = messages,
                    Some(Err(status)) => self.broken = Some(status),
                    None => self.open = false,
                },
            }
        }
    }
}

pub(super) fn encode(replies: Vec<PipelineReply>) -> VecDeque<Replies> {
    messages(replies, |into, one| into.push(&one))
}

/// Writes replies into messages of at most [`MAX_REPLIES_PER_MESSAGE`].
pub(super) fn messages<T>(
    all: Vec<T>,
    mut put: impl FnMut(&mut ReplyWriter, T),
) -> VecDeque<Replies> {
    let mut all = all.into_iter();
    let mut writer = ReplyWriter::default();
    let mut messages = VecDeque::new();
    while all.len() > 0 {
        writer.reserve(all.len().min(MAX_REPLIES_PER_MESSAGE));
        for one in all.by_ref().take(MAX_REPLIES_PER_MESSAGE) {
            put(&mut writer, one);
            if writer.bytes() >= FULL_MESSAGE_BYTES {
                break;
            }
        }
        messages.push_back(writer.finish());
    }
    messages
}
