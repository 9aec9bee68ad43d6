//! Counts the free places of many rides in one call.

use std::time::Duration;

use futures::future::BoxFuture;
use proto::ids::ShardId;
use proto::limits::{MAX_ENQUIRY_ITEMS, PIPELINE_ENQUIRY_ITEMS};
use proto::methods::Method;
use proto::pb::enquiry_result::Result as Outcome;
use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;
use proto::pb::{self, Code};
use proto::pipeline::enquire::EncodedEnquire;
use tokio::sync::Semaphore;
use tracing::Instrument as _;

use crate::client::{Client, call, unary};
use crate::error::Error;
use crate::options::Options;
use crate::pipeline::Sendable;
use crate::reply::unexpected;
use crate::request::Enquiry;
use crate::retry::attempt::Failure;
use crate::retry::call::{Attempt, Call, Progress};
use crate::spans;
use crate::topology::node::Node;

/// A call takes at least this much of a client's room for items, which bounds the calls too.
const MIN_ITEMS_PER_CALL: usize = 8;

/// The result of each item, in their order.
type Answers = Vec<Result<pb::EnquiryAnswer, Error>>;

/// The items of one call.
struct Request {
    encoded: EncodedEnquire,
    count: usize,
    /// Whether any of them is linearizable.
    needs_leader: bool,
}

/// Room for the items that a client has in flight. Its enquiries take at most a third of a stream's
/// window, so its holds never wait behind them.
pub(super) fn room(options: &Options) -> Semaphore {
    let items = options.window / 3 * MIN_ITEMS_PER_CALL;
    Semaphore::new(items.clamp(MAX_ENQUIRY_ITEMS, PIPELINE_ENQUIRY_ITEMS / 2))
}

impl Client {
    /// Counts the free places of up to 256 rides, on any trips. It loads no bookings. Each item is
    /// linearizable unless it has a position, and fails on its own.
    ///
    /// # Errors
    /// The call fails if it has too many items, or if no item could be served until the deadline.
    pub async fn enquire(
        &self,
        items: impl IntoIterator<Item = Enquiry>,
    ) -> Result<Answers, Error> {
        self.enquire_stale(items, Duration::ZERO).await
    }

    /// Like [`Client::enquire`], but any replica may answer whose state is at most `max_staleness`
    /// old. The calls are spread over the nodes.
    pub async fn enquire_stale(
        &self,
        items: impl IntoIterator<Item = Enquiry>,
        max_staleness: Duration,
    ) -> Result<Answers, Error> {
        let mut items = items.into_iter().peekable();
        let Some(shard) = items.peek().map(|first| self.shard_of(&first.trip)) else {
            return Ok(Vec::new());
        };
        let max_staleness_ms = u32::try_from(max_staleness.as_millis()).unwrap_or(u32::MAX);
        let mut request = Request {
            encoded: EncodedEnquire::with_capacity(items.size_hint().0.min(MAX_ENQUIRY_ITEMS)),
            count: 0,
            needs_leader: false,
        };
        for item in items {
            let min_position = self.min_position(&item.trip, item.after)?;
            request.encoded.push(item.to_wire(min_position));
            request.count += 1;
            request.needs_leader |= max_staleness_ms == 0 && min_position == 0;
        }
        request.encoded.set_max_staleness_ms(max_staleness_ms);
        self.send_enquiries(shard, request).await
    }

    /// Boxed, so that the retry loop is compiled once. The node forwards the items of other leaders.
    fn send_enquiries(
        &self,
        shard: ShardId,
        Request { encoded, count, needs_leader }: Request,
    ) -> BoxFuture<'_, Result<Answers, Error>> {
        Box::pin(async move {
            // After a restart a node builds summaries, and an early attempt would add to its work.
            let call = Call::to(Method::Enquire, shard).slow(self.options().attempt_timeout);
            let call = call.on_any_replica(!needs_leader);
            let weight = count.clamp(MIN_ITEMS_PER_CALL, MAX_ENQUIRY_ITEMS) as u32;
            let _room = self.enquiry_room.acquire_many(weight).await;
            let span = spans::call(shard);
            let attempts = self.shared.attempts(call, |attempt| try_enquire(attempt, &encoded));
            let reply = attempts.instrument(span.clone()).await;
            spans::record_result(&span, &reply);
            match reply? {
                Reply::Enquired(response) if response.results.len() == count => {
                    Ok(response.results.into_iter().map(answer).collect())
                }
                Reply::Enquired(_) => Err(Error::protocol("an enquiry needs one result per item")),
                other => Err(unexpected("enquire", &other)),
            }
        })
    }
}

fn answer(result: pb::EnquiryResult) -> Result<pb::EnquiryAnswer, Error> {
    match result.result {
        Some(Outcome::Answer(answer)) => Ok(answer),
        Some(Outcome::Problem(problem)) => Err(Error::from(*problem)),
        None => Err(Error::protocol("an item of an enquiry has no result")),
    }
}

/// Uses the pipeline, unless the credential cannot open one or the call is traced.
async fn try_enquire(attempt: Attempt<Node>, request: &EncodedEnquire) -> Progress<'_, Reply> {
    let node = attempt.node.clone();
    if node.needs_unary_enquiries.get().is_none() && proto::trace::current().is_none() {
        // A node forwards the items of a pipeline too.
        let pipelined = Attempt { node: node.clone(), forward: false, ..attempt };
        match call::send_pipelined(pipelined, Sendable::enquire(request)).await {
            Progress::Done(Err(Failure::Problem(it))) if it.code() == Code::PermissionDenied => {
                node.needs_unary_enquiries.get_or_init(|| ());
            }
            progress => return progress,
        }
    }
    unary::attempt(attempt, |target| {
        Box::pin(
            async move { call::call_rpc(target, &Command::Enquire(request.to_request())).await },
        )
    })
    .await
}
