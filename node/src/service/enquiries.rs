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
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout_at};

use super::call_limits::deadline_exceeded;
use super::enquiry_forwarding::{Forwarded, Forwarding, Routed};
use super::forward::Forwarder;
use crate::call_memory::Charge;
use crate::security::scope;
use crate::shards::LocalShard;
use crate::wire;
use crate::wire::enquiry::{self, Counted, EnquiryCall, ItemResult};

/// The result of a call, with the tag that it was added with.
pub(super) type Finished = (u32, Result<Vec<ItemResult>, Problem>);

struct OpenCall {
    tag: u32,
    results: Vec<Option<ItemResult>>,
    /// The items that have no result yet.
    missing: usize,
    max_staleness_ms: u32,
    local_only: bool,
    /// When its missing items fail.
    deadline: Instant,
}

/// Where the result of an item goes.
#[derive(Clone, Copy)]
struct Origin {
    call: usize,
    place: usize,
    shard: ShardId,
}

/// Calls whose items have not been sent to their shards yet.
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
    finished: Vec<Finished>,
}

impl Results {
    fn origin(&self, index: usize) -> Origin {
        self.origins[index].expect("an item has one result")
    }

    fn set(&mut self, index: usize, result: ItemResult) {
        let Some(origin) = self.origins[index].take() else { return };
        let call = &mut self.calls[origin.call];
        call.results[origin.place] = Some(result);
        call.missing -= 1;
        if call.missing == 0 {
            self.finished.push((call.tag, response(std::mem::take(&mut call.results))));
        }
    }

    /// Fails the missing items of the calls whose deadline is not after `until`.
    fn fail_missing(&mut self, until: Instant, problem: impl Fn(ShardId) -> Problem) {
        for index in 0..self.origins.len() {
            if let Some(origin) = self.origins[index]
                && self.calls[origin.call].deadline <= until
            {
                self.set(index, ItemResult::failed(problem(origin.shard)));
            }
        }
    }

    fn open_deadlines(&self) -> impl Iterator<Item = Instant> {
        self.calls.iter().filter(|call| call.missing > 0).map(|call| call.deadline)
    }
}

/// A call in which nothing but passing errors has happened fails as a whole. Clients then retry it,
/// on another node if this one is the cause.
fn response(results: Vec<Option<ItemResult>>) -> Result<Vec<ItemResult>, Problem> {
    let results = Vec::from_iter(results.into_iter().map(|it| it.expect("no item is missing")));
    let is_retryable = |result: &ItemResult| {
        result.problem().is_some_and(|it| meaning(it.code()).retry == Retry::SameId)
    };
    match results.first().and_then(ItemResult::problem) {
        Some(problem) if results.iter().all(is_retryable) => Err(problem.clone()),
        _ => Ok(results),
    }
}

impl Enquiries {
    /// For calls that together have this many items.
    pub(super) fn with_capacity(items: usize) -> Self {
        let results = Results { origins: Vec::with_capacity(items), ..Results::default() };
        Self { items: Vec::with_capacity(items), batches: BTreeMap::new(), results }
    }

    /// Adds a call. An item that is invalid, or about another tenant's trip, fails at once.
    pub(super) fn add(
        &mut self,
        node: &Forwarder,
        tag: u32,
        request: EnquiryCall,
        deadline: Instant,
    ) {
        let call = self.results.calls.len();
        let first = self.items.len();
        let mut results = Vec::with_capacity(request.items.len());
        for (place, item) in request.items.into_iter().enumerate() {
            let item = match item {
                Ok(item) => item,
                Err(invalid) => {
                    results.push(Some(ItemResult::failed(*invalid)));
                    continue;
                }
            };
            if let Err(denied) = scope::check_trip(item.trip.as_str()) {
                results.push(Some(ItemResult::failed(denied)));
                continue;
            }
            let shard = node.node.shards.shard_of(&item.trip);
            let batch = self.batches.entry((shard, request.max_staleness_ms)).or_default();
            batch.push(self.items.len());
            self.items.push(item);
            self.results.origins.push(Some(Origin { call, place, shard }));
            results.push(None);
        }
        let missing = self.items.len() - first;
        if missing == 0 {
            return self.results.finished.push((tag, response(results)));
        }
        self.results.calls.push(OpenCall {
            tag,
            results,
            missing,
            max_staleness_ms: request.max_staleness_ms,
            local_only: request.local_only,
            // The items of a shard that hangs must fail while the caller still waits for the
            // others.
            deadline: deadline - deadline.saturating_duration_since(Instant::now()) / 5,
        });
    }

    /// Sends the items to their shards.
    pub(super) fn start(self, node: &Forwarder, charge: Option<Charge>) -> Running<'_> {
        let deadline = self.results.open_deadlines().max().unwrap_or_else(Instant::now);
        let items = Arc::new(self.items);
        let (sink, outcomes) = mpsc::unbounded_channel();
        let mut running = Running {
            node,
            items,
            deadline,
            charge,
            results: self.results,
            outcomes: Some(outcomes),
            elsewhere: BTreeMap::new(),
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
    let max = Duration::from_millis(max_staleness_ms.into());
    if local.replica.is_within_staleness(max) { Recency::Local } else { Recency::Linearizable }
}

/// Calls that wait for their results. Dropping it cancels them.
pub(super) struct Running<'a> {
    node: &'a Forwarder,
    items: Arc<Vec<EnquiryItem>>,
    /// The latest deadline of the calls. They share what is forwarded.
    deadline: Instant,
    charge: Option<Charge>,
    results: Results,
    /// `None` once no local shard has any of the items.
    outcomes: Option<mpsc::UnboundedReceiver<Vec<EnquiryOutcome>>>,
    /// The items that are to be forwarded, by maximum staleness.
    elsewhere: BTreeMap<u32, Vec<Routed>>,
    forwarded: FuturesUnordered<BoxFuture<'a, Forwarded>>,
}

impl Running<'_> {
    /// Waits for the next calls to finish. `None` after the last.
    pub(super) async fn next(&mut self) -> Option<Vec<Finished>> {
        while self.results.finished.is_empty() {
            let earliest = self.results.open_deadlines().min()?;
            if timeout_at(earliest, self.advance()).await.is_err() {
                self.results.fail_missing(earliest, |_| deadline_exceeded());
            }
        }
        Some(std::mem::take(&mut self.results.finished))
    }

    /// Waits for at least one more outcome.
    async fn advance(&mut self) {
        for (max_staleness_ms, routed) in std::mem::take(&mut self.elsewhere) {
            let items = Arc::clone(&self.items);
            let forwarding =
                Forwarding { node: self.node, items, max_staleness_ms, deadline: self.deadline };
            self.forwarded.extend(forwarding.calls(&routed));
        }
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
                for (index, result) in results {
                    self.set_charged(index, ItemResult::Message(Box::new(result)));
                }
            }
            // A shard that stops drops its items.
            else => {
                let stopped = |shard| shards.read_problem(shard, ReadFailure::Stopped);
                self.results.fail_missing(self.deadline, stopped);
            }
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
        // Its call may have timed out while others still wait.
        let Some(Origin { shard, call, .. }) = self.results.origins[index] else { return };
        let accepts_staleness = self.results.calls[call].max_staleness_ms > 0;
        let shards = &self.node.node.shards;
        let problem = match result {
            Ok(answer) => {
                let counted = Counted { answer, shard, position };
                return self.set_charged(index, ItemResult::Counted(counted));
            }
            // Another replica can be more recent than a leader that has no lease.
            Err(EnquiryFailure::Read(failure @ ReadFailure::NotLeader { leads, .. }))
                if !leads || accepts_staleness =>
            {
                return self.redirect(index, || shards.read_problem(shard, failure));
            }
            Err(EnquiryFailure::Read(failure)) => shards.read_problem(shard, failure),
            Err(EnquiryFailure::Refused(refusal)) => wire::refusal_problem(&refusal, None, true),
            Err(EnquiryFailure::Lost) => wire::lost_position(),
        };
        self.results.set(index, ItemResult::failed(problem));
    }

    /// An answer with many zones or classes fails if the memory of the calls is full.
    fn set_charged(&mut self, index: usize, result: ItemResult) {
        if let Some(bytes) = result.large_answer_bytes()
            && let Some(charge) = &self.charge
            && let Err(full) = charge.add_part(bytes)
        {
            return self.results.set(index, ItemResult::failed(full));
        }
        self.results.set(index, result);
    }

    /// Forwards an item that this node cannot answer, unless its caller has asked for the error.
    fn redirect(&mut self, index: usize, problem: impl FnOnce() -> Problem) {
        let origin = self.results.origin(index);
        let OpenCall { max_staleness_ms, local_only, .. } = self.results.calls[origin.call];
        if local_only {
            return self.results.set(index, ItemResult::failed(problem()));
        }
        self.elsewhere.entry(max_staleness_ms).or_default().push((index, origin.shard));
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
            let call = EnquiryCall::new(&request)?;
            let mut enquiries = Enquiries::with_capacity(call.items.len());
            enquiries.add(self, 0, call, deadline);
            let finished = enquiries.start(self, Charge::current()).next().await;
            let (_, result) = finished.and_then(|mut all| all.pop()).expect("every call finishes");
            result.map(enquiry::response)
        })
    }
}
