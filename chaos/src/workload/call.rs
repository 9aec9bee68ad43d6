//! Client calls over the simulated network. The SDK's real retry loop drives simulated attempts.

use std::sync::Arc;

use actors::ids::{CommandId, ShardId, TripId};
use actors::request::Answer;
use actors::seat_map::{Command, CommandBody, RejectionCode, SeatMap};
use actors::shard::ShardHandle;
use client_sdk::simulation::{Attempt, Call, Failure};
use client_sdk::{Error, Lost};
use mutants::FaultMutant;
use node::simulation::{failure_problem, read_problem};
use parking_lot::Mutex;
use proto::methods::Method;
use proto::pb::{Code, Problem};
use proto::ring;
use raft::mutant::{Mutant, planted};
use tokio::sync::mpsc;

use super::request::{Decision, Request, unary};
use super::service::{Service, SimNode, hint};
use crate::devices::rng::SeededRng;
use crate::invariant::Observation;
use crate::oracle::Called;
use crate::trips::is_managed;
use crate::world::World;

/// Maximum concurrent copies of a request.
pub const MAX_COPIES: u64 = 5;

/// Longer than a node's delay, which keeps the logs of simulations short.
const PINNED_RETRY_MS: u64 = 200;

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
    pub(crate) fn fork(&mut self) -> Self {
        let service = Arc::clone(&self.service);
        let rng = self.rng.fork("fork");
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
    pub(super) async fn on_leader<T: Send, F>(
        &self,
        shard: ShardId,
        work: impl Fn(ShardHandle) -> F + Sync,
    ) -> Option<T>
    where
        F: Future<Output = Result<T, Failure>> + Send,
    {
        let work = &work;
        let world = &self.world;
        let send = |attempt: Attempt<SimNode>| {
            let node = attempt.node.number;
            let forward = attempt.forward;
            let reply = async move { unary(world, node, forward, shard, work).await.flatten() };
            SimNode::await_reply(attempt, reply)
        };
        self.service.attempts(Call::to(Method::GetTrip, shard), send).await.ok()
    }

    /// A new id.
    pub fn new_id(&mut self) -> CommandId {
        new_id(&mut self.rng)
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
        world.oracle.observe(&Observation::CallBegun { trip, id: command.id });
        let asked = Arc::new(world.oracle.asked(trip, Some(command), resent));
        let mut once = !is_copied;
        let newest = &Mutex::new(None);
        let send = |attempt: Attempt<SimNode>| {
            let copies = if is_copied { rng.between(2, MAX_COPIES) } else { 1 };
            let (answers, arriving) = mpsc::channel(2 * MAX_COPIES as usize);
            let asked = match attempt.forward && FaultMutant::ForwardsWithNewId.is_planted() {
                true => Arc::new(world.oracle.asked(trip, with_id(&asked.command, rng), resent)),
                false => Arc::clone(&asked),
            };
            for copy in 0..copies {
                let any = rng.between(1, world.nodes);
                let request = Request {
                    world: world.clone(),
                    asked: Arc::clone(&asked),
                    resent: attempt.resent,
                    shard,
                    node: if copy == 0 { attempt.node.number } else { any },
                    forward: attempt.forward,
                    via: None,
                    answers: answers.clone(),
                };
                let often = request.send(attempt.deadline);
                once &= often <= 1;
            }
            SimNode::await_reply(attempt, async move {
                let reply = first_answer(shard, arriving, copies).await;
                if let Ok(decision) = &reply {
                    *newest.lock() = Some(decision.clone());
                }
                reply.and_then(refusal_as_failure)
            })
        };
        let call = match FaultMutant::TrustsUnstoredRefusals.is_planted() {
            true => Call::to(Method::GetTrip, shard),
            false => Call::to(Method::Pipeline, shard),
        };
        let result = match service.attempts(call.with_final_refusal(resent), send).await {
            Err(error) if !error.is_retryable() => newest.lock().take().ok_or(error),
            result => result,
        };
        let called = match &result {
            Ok((Answer::Decided { outcome, .. }, _)) => Called::Decided(outcome.clone()),
            Err(Error::Unknown { .. }) => Called::Unknown,
            // The SDK does not know about duplicates, which may still execute after its error.
            _ if !once => Called::Unknown,
            _ => Called::Unavailable,
        };
        if let Some(command) = &asked.command {
            let is_refused = matches!(called, Called::Decided(Err(_)));
            let is_final = matches!(&result, Ok((_, status)) if status.is_final || status.replayed);
            // Only a final refusal also holds for the duplicates that the SDK does not know about.
            let may_still_run = is_refused && !once && !is_final;
            let told = if may_still_run { &Called::Unknown } else { &called };
            world.oracle.called(trip, command, told, (asked_us, id_use == IdUse::Fresh));
            // A managed trip may have been deleted, with the command's effect, since an earlier
            // attempt.
            if is_refused && !may_still_run && !is_managed(trip) {
                world.oracle.observe(&Observation::CallRefused { trip, id: command.id });
            }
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
        look: impl FnOnce(&SeatMap) -> T + Clone + Send + Sync + 'static,
    ) -> Option<T> {
        self.query_if_open(trip, look).await.flatten()
    }

    /// Like [`Client::query`], with `Some(None)` if the trip does not exist.
    pub(super) async fn query_if_open<T: Send + 'static>(
        &self,
        trip: &TripId,
        look: impl FnOnce(&SeatMap) -> T + Clone + Send + Sync + 'static,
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

/// The command with a new id, for a planted bug.
fn with_id(command: &Option<Command>, rng: &mut SeededRng) -> Option<Command> {
    command.clone().map(|command| Command { id: new_id(rng), ..command })
}

fn new_id(rng: &mut SeededRng) -> CommandId {
    let number = u128::from(rng.draw()) << 64 | u128::from(rng.draw() | 1);
    CommandId::from_u128(number).expect("the number is odd")
}

/// Waits for the first answer to some copies that is not a failure, or the last failure.
async fn first_answer(
    shard: ShardId,
    mut arriving: mpsc::Receiver<Result<Decision, Failure>>,
    copies: u64,
) -> Result<Decision, Failure> {
    let mut last = None;
    let came = loop {
        match arriving.recv().await.map(|came| as_received(shard, came?)) {
            Some(Err(failure)) if copies > 1 => last = Some(failure),
            Some(came) => break came,
            None => break Err(last.unwrap_or(Failure::Lost(Lost::Broken))),
        }
    };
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

/// Lets the retry loop decide whether a refusal completes the call. That depends on the shard's
/// status, and not on the code.
fn refusal_as_failure(decision: Decision) -> Result<Decision, Failure> {
    let (Answer::Decided { outcome: Err(refusal), .. }, status) = &decision else {
        return Ok(decision);
    };
    let problem = Problem::new(Code::SeatTaken, refusal.code());
    Err(Problem { is_final: status.is_final, replayed: status.replayed, ..problem }.into())
}
