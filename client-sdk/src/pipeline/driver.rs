//! The task that connects a stream, reads its replies and enforces deadlines.

use std::sync::Arc;
use std::task::Waker;
use std::time::Duration;

use proto::limits::{MAX_REQUEST_BYTES, MAX_RESPONSE_BYTES};
use proto::pb::Problem;
use proto::pipeline::Replies;
use proto::problem::PROBLEM_KEY;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::{Request, Status, Streaming};

use super::stream::Pipe;
use super::wire::PipelineCodec;
use crate::backoff::Backoff;
use crate::clock;
use crate::credentials::Channel;
use crate::health::Health;

/// Interval between deadline checks.
const SWEEP: Duration = Duration::from_millis(10);

/// Connects `pipe` whenever it has commands to send, until it is closed.
pub(crate) async fn drive(pipe: Arc<Pipe>, channel: Channel, health: Arc<Health>) {
    let mut backoff = Backoff::new(Duration::from_millis(5), Duration::from_millis(200));
    let mut wake = Vec::new();
    loop {
        while !pipe.has_work() && !pipe.is_closed() {
            pipe.work.notified().await;
        }
        if pipe.is_closed() {
            return pipe.fail(&mut wake);
        }
        let ending = run(&pipe, &channel, &health).await;
        if ending == Ending::Rejected {
            // Commands that have arrived since then belong to the next stream.
            continue;
        }
        pipe.fail(&mut wake);
        if pipe.is_closed() {
            return;
        }
        if ending == (Ending::Failed { answered: true }) {
            backoff.reset();
        }
        health.failure(clock::now());
        tokio::time::sleep(backoff.next(rand::random())).await;
    }
}

#[derive(PartialEq, Eq)]
enum Ending {
    /// The node refused to open the stream, and its commands have that error.
    Rejected,
    Closed,
    Failed {
        answered: bool,
    },
}

/// Runs one gRPC stream until it ends.
async fn run(pipe: &Arc<Pipe>, channel: &Channel, health: &Health) -> Ending {
    let mut wake = Vec::new();
    let mut answered = false;
    let mut sweep = tokio::time::interval(SWEEP);
    sweep.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let opening = open(pipe, channel);
    tokio::pin!(opening);
    let mut replies = loop {
        tokio::select! {
            opened = &mut opening => match opened {
                Ok(replies) => break replies,
                Err(status) if status.metadata().contains_key(PROBLEM_KEY) => {
                    pipe.reject(&Problem::from_status(&status), &mut wake);
                    health.success();
                    return Ending::Rejected;
                }
                Err(status) => {
                    tracing::debug!(%status, "failed to open pipeline stream");
                    return Ending::Failed { answered: false };
                }
            },
            _ = sweep.tick() => if !tick(pipe, health, &mut wake) { return Ending::Closed },
        }
    };
    loop {
        tokio::select! {
            biased;
            message = replies.message() => match message {
                Ok(Some(replies)) => {
                    health.success();
                    answered = true;
                    if let Err(error) = pipe.deliver(replies, &mut wake) {
                        tracing::debug!(%error, "failed to decode reply");
                        return Ending::Failed { answered };
                    }
                }
                Ok(None) => return Ending::Failed { answered },
                Err(status) => {
                    tracing::debug!(%status, "pipeline stream failed");
                    return Ending::Failed { answered };
                }
            },
            _ = sweep.tick() => if !tick(pipe, health, &mut wake) { return Ending::Closed },
        }
    }
}

/// Enforces the deadlines. Returns whether the stream is still open.
fn tick(pipe: &Pipe, health: &Health, wake: &mut Vec<Waker>) -> bool {
    // The failure of a retired connection has been counted, and its successor may work.
    if pipe.sweep(clock::now(), wake) > 0 && !pipe.is_retired() {
        health.failure(clock::now());
    }
    !pipe.is_closed()
}

async fn open(pipe: &Arc<Pipe>, channel: &Channel) -> Result<Streaming<Replies>, Status> {
    let mut grpc = tonic::client::Grpc::new(channel.clone())
        .max_decoding_message_size(MAX_RESPONSE_BYTES)
        .max_encoding_message_size(MAX_REQUEST_BYTES);
    grpc.ready().await.map_err(|error| Status::unavailable(error.to_string()))?;
    let path = PathAndQuery::from_static("/seatgrid.v1.Inventory/Pipeline");
    let request = Request::new(pipe.open());
    Ok(grpc.streaming(request, path, PipelineCodec).await?.into_inner())
}
