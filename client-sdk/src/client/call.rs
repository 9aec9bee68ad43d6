//! Runs commands through the retry loop: over a pipeline, or as unary calls that a node forwards.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use proto::limits::MAX_RESPONSE_BYTES;
use proto::pb::inventory_client::InventoryClient;
use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;
use proto::pipeline::replies::Answer;
use tokio::time::{Instant, timeout_at};
use tracing::Instrument as _;

use crate::client::unary::{self, Target};
use crate::clock::Deadline;
use crate::error::Error;
use crate::pipeline::{Lost, Pending, Sendable, SubmitError};
use crate::retry;
use crate::retry::attempt::{Failure, throttled, too_large};
use crate::retry::call::{Attempt, Call, Progress};
use crate::spans;
use crate::topology::node::Node;

/// How long a connection whose window is full must be silent before a command gives up on it.
const MIN_ROOM_WAIT: Duration = Duration::from_secs(1);

/// State shared by all clones of a client.
pub(crate) type Shared = retry::Shared<Node>;

impl Shared {
    /// Sends a command to the leader of its shard, retrying until the deadline. Also returns
    /// whether another attempt may have executed.
    pub(crate) async fn execute(
        &self,
        call: Call,
        command: &Command,
    ) -> Result<(Reply, bool), Error> {
        let tracked = self.unanswered.track(command);
        let mut was_resent = false;
        let attempt = |attempt: Attempt<Node>| {
            was_resent |= attempt.overlaps;
            send(attempt, command)
        };
        let span = spans::command(call.shard(), command);
        let attempts = self.run(unary::begin(call, &tracked), attempt);
        let ended = attempts.instrument(span.clone()).await;
        spans::record_result(&span, &ended.result);
        tracked.finish(ended).map(|reply| (reply, was_resent))
    }
}

/// One attempt at a command, or at a read that a pipeline carries.
pub(super) async fn send(attempt: Attempt<Node>, command: &Command) -> Progress<'_, Reply> {
    if attempt.forward {
        return send_unary(attempt, command).await;
    }
    send_pipelined(attempt, command.into()).await
}

/// One attempt on the node's pipeline.
pub(super) async fn send_pipelined(
    mut attempt: Attempt<Node>,
    command: Sendable<'_>,
) -> Progress<'_, Reply> {
    let (mut pending, replies) = match submit(&mut attempt, command).await {
        Ok(submitted) => submitted,
        Err(failure) => return Progress::Done(Err(failure)),
    };
    let node = attempt.node;
    if let Some(outcome) = pending.until_overdue().await {
        return Progress::Done(received(&node, outcome));
    }
    let liveness = &pending.pipe().liveness;
    let was_suspect = liveness.is_suspect();
    let is_silent = liveness.check_silence(replies);
    // One silence is one failure, however many commands it delays.
    if is_silent && !was_suspect {
        node.health.failure(Instant::now().into_std());
    }
    let reply = Box::pin(async move { received(&node, pending.await) });
    Progress::Overdue { is_silent, reply }
}

/// Also returns the number of replies that the connection had delivered.
async fn submit(
    attempt: &mut Attempt<Node>,
    command: Sendable<'_>,
) -> Result<(Pending, u64), Failure> {
    let command = command.sent_before(attempt.resent);
    let deadline = Deadline::new(attempt.deadline.into_std(), attempt.sent_at.into_std());
    loop {
        let pipe = attempt.node.pipe(attempt.overlaps);
        let replies = pipe.liveness.replies();
        match pipe.submit(command, attempt.overdue_at.into_std(), deadline) {
            Ok(pending) => return Ok((pending, replies)),
            Err(SubmitError::TooLarge { bytes }) => return Err(too_large(bytes).into()),
            Err(SubmitError::Throttled) => return Err(throttled().into()),
            Err(SubmitError::Full) => {
                // A full window on a connection that delivers replies is only backpressure.
                let waits_from = Instant::now();
                let until = attempt.overdue_at.max(waits_from + MIN_ROOM_WAIT);
                let room = Box::pin(timeout_at(until.min(attempt.deadline), pipe.room()));
                if room.await.is_err()
                    && (pipe.liveness.check_silence(replies) || Instant::now() >= attempt.deadline)
                {
                    return Err(Failure::Lost(Lost::NotSent));
                }
                // The node cannot be late with a command that has not been sent.
                attempt.overdue_at =
                    attempt.deadline.min(attempt.overdue_at + waits_from.elapsed());
            }
        }
    }
}

fn received(node: &Arc<Node>, outcome: Result<Answer, Lost>) -> Result<Reply, Failure> {
    match outcome.map_err(Failure::Lost)?.into_reply() {
        Reply::Problem(problem) => Err(Failure::Problem(problem)),
        reply => {
            node.accepts_pipeline.get_or_init(|| ());
            Ok(reply)
        }
    }
}

/// One attempt as the command's own RPC.
pub(super) fn send_unary(
    attempt: Attempt<Node>,
    command: &Command,
) -> BoxFuture<'_, Progress<'_, Reply>> {
    unary::attempt(attempt, |target| Box::pin(call_rpc(target, command)))
}

pub(super) async fn call_rpc(target: Target, command: &Command) -> Result<Reply, tonic::Status> {
    let _room = target.node.unary_commands.acquire().await;
    let mut inventory =
        InventoryClient::new(target.channel.clone()).max_decoding_message_size(MAX_RESPONSE_BYTES);
    macro_rules! rpc {
        ($method:ident, $request:expr) => {
            inventory.$method(target.request($request.clone())).await?.into_inner()
        };
    }
    let no_hold = || tonic::Status::internal("the response has no hold");
    Ok(match command {
        Command::Hold(it) => Reply::Held(rpc!(hold, it)),
        Command::HoldBest(it) => Reply::Held(rpc!(hold_best, it).held.ok_or_else(no_hold)?),
        Command::HoldQuantity(it) => Reply::Held(rpc!(hold_quantity, it).held.ok_or_else(no_hold)?),
        Command::Extend(it) => Reply::Extended(rpc!(extend, it)),
        Command::BeginPayment(it) => Reply::PaymentBegun(rpc!(begin_payment, it)),
        Command::Confirm(it) => Reply::Confirmed(rpc!(confirm, it)),
        Command::Release(it) => Reply::Released(rpc!(release, it)),
        Command::Cancel(it) => Reply::Cancelled(rpc!(cancel, it)),
        Command::Swap(it) => Reply::Swapped(rpc!(swap, it)),
        Command::Block(it) => Reply::Blocked(rpc!(block, it)),
        Command::Unblock(it) => Reply::Unblocked(rpc!(unblock, it)),
        Command::SetSale(it) => Reply::SaleSet(rpc!(set_sale, it)),
        Command::OpenTrip(it) => Reply::Opened(rpc!(open_trip, **it)),
        Command::Batch(it) => Reply::Batch(rpc!(batch, it)),
        Command::GetHold(it) => Reply::Hold(rpc!(get_hold, it).into()),
        Command::Enquire(it) => Reply::Enquired(rpc!(enquire, it)),
    })
}
