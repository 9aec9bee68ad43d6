//! The way of one request over the simulated network, and of its reply.
//!
//! A node forwards a request once, to the leader that it knows, if the client allows it.

use std::sync::Arc;

use actors::clock::Clock as _;
use actors::ids::ShardId;
use actors::request::{Answer, AnswerSink, CommandRequest, Waiter};
use actors::seat_map::ReplyStatus;
use actors::shard::ShardHandle;
use client_sdk::Lost;
use client_sdk::simulation::Failure;
use tokio::sync::mpsc;
use tokio::time::Instant;

use crate::devices::network::{CLIENTS, Incarnation};
use crate::invariant::Admission;
use crate::oracle::Asked;
use crate::world::World;

/// An answer that carries an outcome, and its status.
pub(super) type Decision = (Answer, Box<ReplyStatus>);

/// The leader of `shard` as `node` knows it, unless that is `node` itself.
fn other_leader(world: &World, node: u64, shard: ShardId) -> Option<u64> {
    let (_, shown) = world.network.at(node)?;
    shown.replicas[shard.get() as usize].status().leadership.leader.filter(|&it| it != node)
}

/// Carries a message that is never duplicated, until its recipient can read it.
async fn carry(world: &World, from: u64, to: u64) -> Result<(), Failure> {
    let &at = world.network.send(from, to).first().ok_or(Failure::Lost(Lost::Broken))?;
    tokio::time::sleep_until(at).await;
    world.network.awake(to).await;
    Ok(())
}

/// One request to a replica and its response, either of which the network may lose.
pub(super) async fn unary<F: Future>(
    world: &World,
    first: u64,
    forward: bool,
    shard: ShardId,
    work: impl FnOnce(ShardHandle) -> F,
) -> Result<F::Output, Failure> {
    carry(world, CLIENTS, first).await?;
    let node = forward.then(|| other_leader(world, first, shard)).flatten().unwrap_or(first);
    if node != first {
        carry(world, first, node).await?;
    }
    let (life, shown) = world.network.at(node).ok_or(Failure::Lost(Lost::NotSent))?;
    let response = work(shown.shards[shard.get() as usize].clone()).await;
    world.network.awake(node).await;
    if !life.goes_on() {
        return Err(Failure::Lost(Lost::Broken));
    }
    if node != first {
        carry(world, node, first).await?;
    }
    carry(world, first, CLIENTS).await?;
    Ok(response)
}

/// One in-flight copy of a command.
#[derive(Clone)]
pub(super) struct Request {
    pub(super) world: World,
    pub(super) asked: Arc<Asked>,
    pub(super) resent: bool,
    pub(super) shard: ShardId,
    pub(super) node: u64,
    /// Whether `node` may forward it.
    pub(super) forward: bool,
    /// The node that has forwarded it.
    pub(super) via: Option<(u64, Incarnation)>,
    pub(super) answers: mpsc::Sender<Result<Decision, Failure>>,
}

impl Request {
    /// Sends the request and returns the number of deliveries.
    pub(super) fn send(self, until: Instant) -> usize {
        let arrivals = self.world.network.send(CLIENTS, self.node);
        let often = arrivals.len();
        for at in arrivals {
            tokio::spawn(self.clone().arrive(at, until));
        }
        often
    }

    async fn arrive(mut self, at: Instant, until: Instant) {
        tokio::time::sleep_until(at).await;
        self.world.network.awake(self.node).await;
        if self.forward
            && let Some(leader) = other_leader(&self.world, self.node, self.shard)
        {
            self.via = self.world.network.at(self.node).map(|(life, _)| (self.node, life));
            if carry(&self.world, self.node, leader).await.is_err() {
                return;
            }
            self.node = leader;
        }
        let Some(command) = self.asked.command.clone() else { return };
        let Some((life, shown)) = self.world.network.at(self.node) else {
            // Connection refused. If the queue is full, the client has other replies.
            let _ = self.answers.try_send(Err(Failure::Lost(Lost::NotSent)));
            return;
        };
        let handle = shown.shards[self.shard.get() as usize].clone();
        let trip = self.asked.trip.clone();
        let resent = self.resent;
        let left = until.saturating_duration_since(Instant::now());
        let clock = &shown.clock;
        let wanted_until_ms = clock.monotonic_ms() + left.as_millis() as u64;
        let admission = self.world.oracle.admitted(self.shard, &trip, command.id);
        let sink = Arc::new(Reply { request: self, life, admission });
        let waiter = Waiter { sink, tag: 0 };
        handle.admit(vec![CommandRequest { trip, command, waiter, resent, wanted_until_ms }]);
    }

    /// Takes the answer of the process `life` back to the client.
    async fn reply(self, life: Incarnation, decision: Decision) {
        let Self { world, mut node, shard, .. } = self;
        world.network.awake(node).await;
        if !life.goes_on() {
            return;
        }
        if let Some((via, life)) = self.via {
            if carry(&world, node, via).await.is_err() || !life.goes_on() {
                return;
            }
            node = via;
        }
        for at in world.network.send(node, CLIENTS) {
            let oracle = world.oracle.clone();
            let asked = Arc::clone(&self.asked);
            let decision = decision.clone();
            let answers = self.answers.clone();
            tokio::spawn(async move {
                tokio::time::sleep_until(at).await;
                oracle.answered(shard, &asked, &decision.0);
                // The client may already have another reply.
                let _ = answers.try_send(Ok(decision));
            });
        }
    }
}

/// Receives the answer to one copy.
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
        if self.life.goes_on() {
            let Request { world, asked, .. } = &self.request;
            world.oracle.replied(asked, self.admission, &answer, &status);
            tokio::spawn(self.request.clone().reply(self.life.clone(), (answer, status)));
        }
    }
}
