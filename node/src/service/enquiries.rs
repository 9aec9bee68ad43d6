//! Runs `Enquire` calls: those of one pipeline message together, or one unary call.
//!
//! All items go into one list. Each local shard gets the indexes of its items in one message. The
//! items that no local replica can answer are forwarded, again together. A call is handed back as
//! soon as it has all its results, so a slow shard delays only the calls that ask about its trips.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use actors::shard::{EnquiryFailure, EnquiryItem, EnquiryOutcome, ReadFailure, Recency};
use futures::StreamExt as _;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use proto::code::{Retry, meaning};
use proto::ids::ShardId;
use proto::pb::{self, Problem};
use raft::ShardLog as _;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout_at};

use super::call_limits::deadline_exceeded;
use super::enquiry_forwarding::Forwarded;
use super::forward::Forwarder;
use crate::security::scope;
use crate::shards::LocalShard;
use crate::wire::{self, enquiry};

/// The result of a call, with the tag that it was added with.
pub(super) type Finished = (u32, Result<pb::EnquireResponse, Problem>);

struct OpenCall {
    tag: u32,
    results: Vec<pb::EnquiryResult>,
    /// The items that have no result yet.
    missing: usize,
    local_only: bool,
}

/// Where the result of an item goes.
#[derive(Clone, Copy)]
struct Origin {
    call: usize,
    place: usize,
    shard: ShardId,
}

/// Calls whose items have not been sent to their shards yet.
#[derive(Default)]
pub(super) struct Enquiries {
    items: Vec<EnquiryItem>,
    /// The indexes of the items, by shard and maximum staleness.
    batches: BTreeMap<(ShardId, u32), Vec<usize>>,
    results: Results,
}

#[derive(Default)]
struct Results {
    calls: Vec<OpenCall>,
    /// For each item, until it has a result.
    origins: Vec<Option<Origin>>,
    /// The items that have no result yet.
    missing: usize,
    finished: Vec<Finished>,
}

impl Results {
    fn origin(&self, index: usize) -> Origin {
        self.origins[index].expect("an item has one result")
    }

    fn set(&mut self, index: usize, result: pb::EnquiryResult) {
        let Some(origin) = self.origins[index].take() else { return };
        let call = &mut self.calls[origin.call];
        call.results[origin.place] = result;
        call.missing -= 1;
        self.missing -= 1;
        if call.missing == 0 {
            self.finished.push((call.tag, response(std::mem::take(&mut call.results))));
        }
    }

    fn fail_missing(&mut self, problem: impl Fn(ShardId) -> Problem) {
        for index in 0..self.origins.len() {
            if let Some(origin) = self.origins[index] {
                self.set(index, enquiry::failed(problem(origin.shard)));
            }
        }
    }
}

/// A call in which nothing but passing errors has happened fails as a whole. Clients then retry it,
/// on another node if this one is the cause.
fn response(results: Vec<pb::EnquiryResult>) -> Result<pb::EnquireResponse, Problem> {
    let is_retryable = |result| {
        enquiry::problem_of(result).is_some_and(|it| meaning(it.code()).retry == Retry::SameId)
    };
    match results.first().and_then(enquiry::problem_of) {
        Some(problem) if results.iter().all(is_retryable) => Err(problem.clone()),
        _ => Ok(pb::EnquireResponse { results }),
    }
}

impl Enquiries {
    /// Adds a call. An item that is invalid, or about another tenant's trip, fails at once.
    pub(super) fn add(&mut self, node: &Forwarder, tag: u32, request: pb::EnquireRequest) {
        let call = self.results.calls.len();
        let first = self.items.len();
        let mut results = Vec::with_capacity(request.items.len());
        self.items.reserve(request.items.len());
        for (place, wire) in request.items.into_iter().enumerate() {
            let item = scope::check_trip(&wire.trip_id).and_then(|()| enquiry::item(wire));
            let item = match item {
                Ok(item) => item,
                Err(problem) => {
                    results.push(enquiry::failed(problem));
                    continue;
                }
            };
            let shard = node.node.shards.shard_of(&item.trip);
            let batch = self.batches.entry((shard, request.max_staleness_ms)).or_default();
            batch.push(self.items.len());
            self.items.push(item);
            self.results.origins.push(Some(Origin { call, place, shard }));
            results.push(pb::EnquiryResult::default());
        }
        let missing = self.items.len() - first;
        if missing == 0 {
            return self.results.finished.push((tag, response(results)));
        }
        self.results.missing += missing;
        self.results.calls.push(OpenCall { tag, results, missing, local_only: request.local_only });
    }

    /// Sends the items to their shards.
    pub(super) fn start(self, node: &Forwarder, deadline: Instant) -> Running<'_> {
        // The items of a shard that hangs must fail while the caller still waits for the others.
        let deadline = deadline - deadline.saturating_duration_since(Instant::now()) / 5;
        let items = Arc::new(self.items);
        let (sink, outcomes) = mpsc::unbounded_channel();
        let mut running = Running {
            node,
            items,
            deadline,
            results: self.results,
            outcomes: Some(outcomes),
            elsewhere: Vec::new(),
            forwarded: FuturesUnordered::new(),
        };
        for ((shard, max_staleness_ms), indexes) in self.batches {
            let Some(local) = node.node.shards.serving(shard) else {
                let problem = || node.node.shards.not_here(shard);
                indexes.into_iter().for_each(|index| running.redirect(index, problem));
                continue;
            };
            let recency = recency(&local, max_staleness_ms);
            local.handle.enquire(Arc::clone(&running.items), indexes, recency, sink.clone());
        }
        running
    }
}

/// What the local replica must include to answer.
fn recency(local: &LocalShard, max_staleness_ms: u32) -> Recency {
    if max_staleness_ms == 0 {
        // A replica without a leader falls behind without limit, which a position does not allow.
        return if local.is_cut_off() {
            Recency::Linearizable
        } else {
            Recency::LinearizableOrAfter
        };
    }
    if local.replica.leadership().leads {
        return Recency::Linearizable;
    }
    let max = Duration::from_millis(max_staleness_ms.into());
    let position = local.leader_reports.take_position(Instant::now(), max);
    position.map_or(Recency::Linearizable, Recency::Including)
}

/// Calls that wait for their results. Dropping it cancels them.
pub(super) struct Running<'a> {
    node: &'a Forwarder,
    items: Arc<Vec<EnquiryItem>>,
    deadline: Instant,
    results: Results,
    /// `None` once no local shard has any of the items.
    outcomes: Option<mpsc::UnboundedReceiver<Vec<EnquiryOutcome>>>,
    /// The items that are to be forwarded, with their shards.
    elsewhere: Vec<(usize, ShardId)>,
    forwarded: FuturesUnordered<BoxFuture<'a, Forwarded>>,
}

impl Running<'_> {
    /// Waits for the next calls to finish. `None` after the last.
    pub(super) async fn next(&mut self) -> Option<Vec<Finished>> {
        while self.results.finished.is_empty() {
            if self.results.missing == 0 {
                return None;
            }
            if timeout_at(self.deadline, self.advance()).await.is_err() {
                self.results.fail_missing(|_| deadline_exceeded());
            }
        }
        Some(std::mem::take(&mut self.results.finished))
    }

    /// Waits for at least one more outcome.
    async fn advance(&mut self) {
        let elsewhere = std::mem::take(&mut self.elsewhere);
        self.forwarded.extend(self.node.forward_enquiries(&self.items, elsewhere, self.deadline));
        let shards = &self.node.node.shards;
        let outcomes = &mut self.outcomes;
        let local = async { Some(outcomes.as_mut()?.recv().await) };
        tokio::select! {
            biased;
            Some(received) = local => match received {
                Some(outcomes) => self.take_all(outcomes),
                None => self.outcomes = None,
            },
            Some(results) = self.forwarded.next() => {
                results.into_iter().for_each(|(index, result)| self.results.set(index, result));
            }
            // A shard that stops drops its items.
            else => self.results.fail_missing(|it| shards.read_problem(it, ReadFailure::Stopped)),
        }
    }

    /// Also takes what other shards have sent, so that their replies share a message.
    fn take_all(&mut self, first: Vec<EnquiryOutcome>) {
        first.into_iter().for_each(|outcome| self.take(outcome));
        while let Some(more) = self.outcomes.as_mut().and_then(|it| it.try_recv().ok()) {
            more.into_iter().for_each(|outcome| self.take(outcome));
        }
    }

    fn take(&mut self, EnquiryOutcome { index, position, result }: EnquiryOutcome) {
        let shard = self.results.origin(index).shard;
        let shards = &self.node.node.shards;
        let problem = match result {
            Ok(answer) => {
                return self.results.set(index, enquiry::answered(&answer, shard, position));
            }
            Err(EnquiryFailure::Read(failure @ ReadFailure::NotLeader { leads: false, .. })) => {
                return self.redirect(index, || shards.read_problem(shard, failure));
            }
            Err(EnquiryFailure::Read(failure)) => shards.read_problem(shard, failure),
            Err(EnquiryFailure::Refused(refusal)) => wire::refusal_problem(&refusal, None, true),
            Err(EnquiryFailure::Lost) => wire::lost_position(),
        };
        self.results.set(index, enquiry::failed(problem));
    }

    /// Forwards an item that this node cannot answer, unless its caller has asked for the error.
    fn redirect(&mut self, index: usize, problem: impl FnOnce() -> Problem) {
        let origin = self.results.origin(index);
        if self.results.calls[origin.call].local_only {
            return self.results.set(index, enquiry::failed(problem()));
        }
        self.elsewhere.push((index, origin.shard));
    }
}

impl Forwarder {
    /// Runs one call.
    pub(super) fn enquire(
        &self,
        request: pb::EnquireRequest,
        deadline: Instant,
    ) -> BoxFuture<'_, Result<pb::EnquireResponse, Problem>> {
        Box::pin(async move {
            let mut enquiries = Enquiries::default();
            enquiries.add(self, 0, request);
            let finished = enquiries.start(self, deadline).next().await;
            let (_, result) = finished.and_then(|mut all| all.pop()).expect("every call finishes");
            result
        })
    }
}
