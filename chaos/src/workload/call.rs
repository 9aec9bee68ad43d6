//! Client calls over the simulated network. The SDK's real retry loop drives simulated attempts.

use std::sync::Arc;

use actors::clock::Clock as _;
use actors::ids::{CommandId, ShardId, TripId};
use actors::request::{Answer, AnswerSink, CommandRequest, Waiter};
use actors::seat_map::{Command, CommandBody, Outcome, RejectionCode, ReplyStatus, SeatMap};
use actors::shard::ShardHandle;
use client_sdk::simulation::Failure;
use client_sdk::{Error, Lost};
use node::simulation::{failure_problem, read_problem};
use proto::pb::{Code, Problem};
use proto::ring;
use raft::mutant::{Mutant, planted};
use tokio::sync::mpsc;
use tokio::time::Instant;

use super::service::{Service, SimNode, attempt_deadline, hint};
use crate::invariant::Admission;
use crate::oracle::Asked;
use crate::sim::network::{CLIENTS, Incarnation};
use crate::sim::node::World;
use crate::sim::rng::SeededRng;

/// Maximum concurrent copies of a request.
pub const MAX_COPIES: u64 = 5;

/// Longer than a node's delay, which keeps the logs of simulations short.
const PINNED_RETRY_MS: u64 = 200;

/// The outcome of a call.
#[derive(Clone, Debug)]
pub enum Called {
    /// The seat map decided.
    Decided(Outcome),
    /// The call may or may not have executed.
    Unknown,
    /// The call was not executed.
    Unavailable,
}

/// An answer that carries an outcome, and its status.
pub(super) type Decision = (Answer, Box<ReplyStatus>);

/// What a caller knows about the id of its command.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum IdUse {
    /// No other command uses it.
    Fresh,
    /// It was perhaps used before.
    Shared,
    /// Like `Shared`, and every attempt is marked as a retry.
    Resent,
}

/// One caller of a booking service.
pub struct Client {
    service: Service,
    world: World,
    rng: SeededRng,
    /// Share of requests sent as several copies, in per mille.
    copied: u64,
}

impl Client {
    /// A caller of a service.
    #[must_use]
    pub fn new(service: Service, world: World, rng: SeededRng, copied: u64) -> Self {
        Self { service, world, rng, copied }
    }

    /// Another caller of the same service.
    pub(super) fn fork(&mut self) -> Self {
        let (service, rng) = (Arc::clone(&self.service), self.rng.fork("fork"));
        Self::new(service, self.world.clone(), rng, self.copied)
    }

    /// The client's random stream.
    pub fn rng(&mut self) -> &mut SeededRng {
        &mut self.rng
    }

    /// Shared simulation state.
    pub(super) fn world(&self) -> &World {
        &self.world
    }

    /// The shard's presumed leader or a random node, with equal probability.
    pub(super) fn leader_or_any(&mut self, shard: ShardId) -> u64 {
        let any = self.rng.between(1, self.world.nodes);
        if self.rng.per_mille(500) { any } else { self.service.node_for(shard, 0).number }
    }

    /// The shard of a trip.
    #[must_use]
    pub fn shard(&self, trip: &TripId) -> ShardId {
        ring::shard_of(trip, self.world.shards)
    }

    /// Makes a call to the presumed leader of a shard, with the SDK's retries.
    pub(super) async fn on_leader<T, F>(
        &self,
        shard: ShardId,
        work: impl Fn(ShardHandle) -> F,
    ) -> Option<T>
    where
        F: Future<Output = Result<T, Failure>>,
    {
        let (work, deadline) = (&work, Instant::now() + self.service.options().deadline);
        let attempt = |node: Arc<SimNode>, _| async move {
            let until = attempt_deadline(&self.service, deadline);
            let result =
                tokio::time::timeout_at(until, unary(&self.world, node.number, shard, work)).await;
            let result = result.unwrap_or(Err(Failure::Lost(Lost::TimedOut))).flatten();
            node.note(&result);
            result
        };
        self.service.attempts(shard, deadline, attempt).await.ok()
    }

    /// A new id.
    pub fn new_id(&mut self) -> CommandId {
        let number = u128::from(self.rng.draw()) << 64 | u128::from(self.rng.draw() | 1);
        CommandId::from_u128(number).expect("the number is odd")
    }

    /// Makes a call with a unique id.
    pub async fn call(&mut self, trip: &TripId, body: CommandBody) -> Called {
        let id = self.new_id();
        self.make(trip, Command { id, body }, IdUse::Fresh).await.0
    }

    /// Makes a call with an id that was perhaps used before.
    pub async fn call_with(&mut self, trip: &TripId, command: Command) -> Called {
        self.make(trip, command, IdUse::Shared).await.0
    }

    /// Makes a call. Also returns the whole answer if the seat map decided.
    pub(super) async fn make(
        &mut self,
        trip: &TripId,
        command: Command,
        id_use: IdUse,
    ) -> (Called, Option<Decision>) {
        let shard = self.shard(trip);
        let Self { service, world, rng, copied } = self;
        let asked_us = world.trace.now_us();
        // Concurrent copies are always marked as retries; other attempts only after a lost reply.
        let is_copied = rng.per_mille(*copied);
        let resent = is_copied || id_use == IdUse::Resent;
        let asked = Arc::new(world.oracle.asked(trip, Some(command), resent));
        let deadline = Instant::now() + service.options().deadline;
        let (mut once, mut repeated) = (!is_copied, false);
        let attempt = |node: Arc<SimNode>, maybe_done| {
            let until = attempt_deadline(service, deadline);
            let copies = if is_copied { rng.between(2, MAX_COPIES) } else { 1 };
            let (answers, arriving) = mpsc::channel(2 * MAX_COPIES as usize);
            for copy in 0..copies {
                let any = rng.between(1, world.nodes);
                let request = Request {
                    world: world.clone(),
                    asked: Arc::clone(&asked),
                    resent: asked.resent || maybe_done,
                    shard,
                    node: if copy == 0 { node.number } else { any },
                    answers: answers.clone(),
                };
                let often = request.send(until);
                once &= often <= 1;
                repeated |= often > 1;
            }
            first_answer(node, arriving, copies, until)
        };
        let result = service.attempts(shard, deadline, attempt).await;
        let called = match &result {
            Ok((Answer::Decided { outcome, .. }, _)) => Called::Decided(outcome.clone()),
            Err(Error::Unknown { .. }) => Called::Unknown,
            // The SDK does not know about duplicates, which may still execute after its error.
            _ if !once => Called::Unknown,
            _ => Called::Unavailable,
        };
        if let Some(command) = &asked.command {
            // Precheck refusals are stored only for requests marked as retries, so a network
            // duplicate of an unmarked request may still execute later.
            let late = repeated && !asked.resent && matches!(called, Called::Decided(Err(_)));
            let told = if late { &Called::Unknown } else { &called };
            world.oracle.called(trip, command, told, (asked_us, id_use == IdUse::Fresh));
        }
        (called, result.ok())
    }

    /// Reads a trip from its leader and returns its version; `None` on failure.
    pub async fn read(&mut self, trip: &TripId) -> Option<u64> {
        let shard = self.shard(trip);
        let asked = self.world.oracle.asked(trip, None, false);
        let look = |map: &SeatMap| (map.position(), map.version(), map.digest());
        let (position, version, digest) = self.query(trip, look).await?;
        self.world.oracle.read(shard, &asked, position, digest);
        Some(version)
    }

    /// Runs `look` on the trip's leader; `None` on failure.
    pub(super) async fn query<T: Send + 'static>(
        &self,
        trip: &TripId,
        look: impl FnOnce(&SeatMap) -> T + Clone + Send + 'static,
    ) -> Option<T> {
        self.query_if_open(trip, look).await.flatten()
    }

    /// Like [`Client::query`], with `Some(None)` if the trip does not exist.
    pub(super) async fn query_if_open<T: Send + 'static>(
        &self,
        trip: &TripId,
        look: impl FnOnce(&SeatMap) -> T + Clone + Send + 'static,
    ) -> Option<Option<T>> {
        let shard = self.shard(trip);
        let read = |handle: ShardHandle| {
            let look = look.clone();
            async move {
                let hint = |leader| hint(shard.get(), leader);
                let read = handle.read(trip.clone(), false, look).await;
                match read.map_err(|failure| read_problem(failure, hint)) {
                    Err(why) if why.code() == Code::TripNotFound => Ok(None),
                    read => Ok(Some(read?)),
                }
            }
        };
        self.on_leader(shard, read).await
    }
}

/// Waits for the first answer to some copies that is not a failure, or the last failure.
async fn first_answer(
    node: Arc<SimNode>,
    mut arriving: mpsc::Receiver<Result<Decision, Failure>>,
    copies: u64,
    until: Instant,
) -> Result<Decision, Failure> {
    let mut last = None;
    let came = loop {
        match tokio::time::timeout_at(until, arriving.recv()).await {
            Ok(Some(Err(failure))) if copies > 1 => last = Some(failure),
            Ok(Some(came)) => break came,
            Ok(None) => break Err(last.unwrap_or(Failure::Lost(Lost::Broken))),
            Err(_) => break Err(last.unwrap_or(Failure::Lost(Lost::TimedOut))),
        }
    };
    node.note(&came);
    came.map_err(|failure| match failure {
        Failure::Lost(_) if planted(Mutant::TakesLostForUnsent) => Failure::Lost(Lost::NotSent),
        failure => failure,
    })
}

/// An answer as the SDK's retry loop sees it. The refusal of a pinned part asks for a retry.
fn as_received(shard: ShardId, decision: Decision) -> Result<Decision, Failure> {
    match &decision.0 {
        Answer::Decided { outcome: Err(refusal), .. }
            if refusal.rejection_code() == Some(RejectionCode::Pinned) =>
        {
            let problem = Problem::new(Code::Overloaded, "a part of a bundle is pinned");
            Err(Problem { retry_after_ms: PINNED_RETRY_MS, ..problem }.into())
        }
        Answer::Decided { .. } => Ok(decision),
        Answer::Failed(failure) => {
            Err(failure_problem(*failure, |leader| hint(shard.get(), leader)).into())
        }
    }
}

/// One request to a replica and its response, either of which the network may lose.
pub(super) async fn unary<F: Future>(
    world: &World,
    node: u64,
    shard: ShardId,
    work: impl FnOnce(ShardHandle) -> F,
) -> Result<F::Output, Failure> {
    let broken = || Failure::Lost(Lost::Broken);
    let &there = world.network.send(CLIENTS, node).first().ok_or_else(broken)?;
    tokio::time::sleep_until(there).await;
    world.network.awake(node).await;
    let (life, shown) = world.network.at(node).ok_or(Failure::Lost(Lost::NotSent))?;
    let response = work(shown.shards[shard.get() as usize].clone()).await;
    world.network.awake(node).await;
    if !life.goes_on() {
        return Err(broken());
    }
    let &back = world.network.send(node, CLIENTS).first().ok_or_else(broken)?;
    tokio::time::sleep_until(back).await;
    Ok(response)
}

/// One in-flight copy of a request.
#[derive(Clone)]
struct Request {
    world: World,
    asked: Arc<Asked>,
    resent: bool,
    shard: ShardId,
    node: u64,
    answers: mpsc::Sender<Result<Decision, Failure>>,
}

impl Request {
    /// Sends the request and returns the number of deliveries.
    fn send(self, until: Instant) -> usize {
        let arrivals = self.world.network.send(CLIENTS, self.node);
        let often = arrivals.len();
        for at in arrivals {
            tokio::spawn(self.clone().arrive(at, until));
        }
        often
    }

    async fn arrive(self, at: Instant, until: Instant) {
        tokio::time::sleep_until(at).await;
        self.world.network.awake(self.node).await;
        let Some(command) = self.asked.command.clone() else { return };
        let Some((life, shown)) = self.world.network.at(self.node) else {
            // Connection refused. If the queue is full, the client has other replies.
            let _ = self.answers.try_send(Err(Failure::Lost(Lost::NotSent)));
            return;
        };
        let handle = shown.shards[self.shard.get() as usize].clone();
        let (trip, resent) = (self.asked.trip.clone(), self.resent);
        let (left, clock) = (until.saturating_duration_since(Instant::now()), &shown.clock);
        let wanted_until_ms = clock.monotonic_ms() + left.as_millis() as u64;
        let admission = self.world.oracle.admitted(self.shard, &trip, command.id);
        let sink = Arc::new(Reply { request: self, life, admission });
        let waiter = Waiter { sink, tag: 0 };
        handle.admit(vec![CommandRequest { trip, command, waiter, resent, wanted_until_ms }]);
    }
}

/// Takes the answer of one copy back to the client.
struct Reply {
    request: Request,
    life: Incarnation,
    admission: Admission,
}

impl AnswerSink for Reply {
    fn answer(&self, tag: u32, answer: Answer) {
        self.answer_with_status(tag, answer, Box::default());
    }

    fn answer_with_status(&self, _tag: u32, answer: Answer, status: Box<ReplyStatus>) {
        if !self.life.goes_on() {
            return;
        }
        let Request { world, asked, shard, node, answers, .. } = &self.request;
        world.oracle.replied(asked, self.admission, &answer, &status);
        let (world, asked, answers) = (world.clone(), asked.clone(), answers.clone());
        let (shard, node, life) = (*shard, *node, self.life.clone());
        tokio::spawn(async move {
            world.network.awake(node).await;
            if !life.goes_on() {
                return;
            }
            for at in world.network.send(node, CLIENTS) {
                let (oracle, asked, answers) =
                    (world.oracle.clone(), asked.clone(), answers.clone());
                let (answer, status) = (answer.clone(), status.clone());
                tokio::spawn(async move {
                    tokio::time::sleep_until(at).await;
                    oracle.answered(shard, &asked, &answer);
                    // The client may already have another reply.
                    let _ = answers.try_send(as_received(shard, (answer, status)));
                });
            }
        });
    }
}
