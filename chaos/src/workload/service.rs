//! Connects the SDK's retry loop and topology cache to simulated nodes.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use client_sdk::pb::{GetTopologyResponse, LeaderHint, NodeInfo, ShardInfo};
use client_sdk::simulation::{Attempt, Failure, Health, Member, Progress, Shared, keep_fresh};
use client_sdk::{Error, Options};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::devices::network::{CLIENTS, KEEP_ALIVE};
use crate::devices::rng::SeededRng;
use crate::world::World;

/// Prefix of simulated node addresses.
const ADDRESS: &str = "http://node-";

/// An SDK client shared by several buyers.
pub type Service = Arc<Shared<SimNode>>;

/// Starts an SDK client and its topology refresh task.
///
/// # Panics
/// If a node address is invalid.
#[must_use]
pub fn start_service(world: &World, rng: SeededRng) -> Service {
    let endpoints: Vec<String> = (1..=world.nodes).map(endpoint).collect();
    let rng = Mutex::new(rng);
    let draw = move || rng.lock().draw();
    let service = Shared::new(&endpoints, world.clone(), Options::default(), draw);
    let service = service.expect("every node has an address");
    tokio::spawn(keep_fresh(Arc::downgrade(&service)));
    service
}

fn endpoint(node: u64) -> String {
    format!("{ADDRESS}{node}")
}

/// A node, as a booking service sees it.
pub struct SimNode {
    /// Its number.
    pub number: u64,
    world: World,
    health: Health,
    /// How many replies to calls have arrived from it.
    replies: AtomicU64,
}

impl Member for SimNode {
    type Setting = World;

    fn open(endpoint: &str, world: &World) -> Result<Self, Error> {
        let number = endpoint.strip_prefix(ADDRESS).and_then(|number| number.parse().ok());
        let number = number.ok_or_else(|| Error::Protocol { message: endpoint.to_owned() })?;
        let health = Health::new(&Options::default());
        Ok(Self { number, world: world.clone(), health, replies: AtomicU64::new(0) })
    }

    fn health(&self) -> &Health {
        &self.health
    }

    async fn view(&self) -> Result<GetTopologyResponse, Error> {
        let silent =
            || Error::Unavailable { message: format!("node {} did not respond", self.number) };
        self.look().await.ok_or_else(silent)
    }
}

impl SimNode {
    /// The cluster as the node knows it, if it answers.
    async fn look(&self) -> Option<GetTopologyResponse> {
        let network = &self.world.network;
        let number = self.number;
        let &there = network.send(CLIENTS, number).first()?;
        tokio::time::sleep_until(there).await;
        tokio::time::timeout(KEEP_ALIVE, network.awake(number)).await.ok()?;
        let (life, shown) = network.at(number)?;
        let seen = shown.replicas.iter().map(|replica| {
            let status = replica.status();
            ShardInfo {
                shard: replica.shard(),
                leader: status.leadership.leader.unwrap_or(0),
                term: status.leadership.term,
                voters: status.voters.into_keys().collect(),
            }
        });
        let nodes =
            (1..=self.world.nodes).map(|node_id| NodeInfo { node_id, endpoint: endpoint(node_id) });
        let view = GetTopologyResponse {
            cluster_id: "simulation".to_owned(),
            drill: false,
            closed: false,
            cluster_uid: String::new(),
            origin_uid: String::new(),
            tenant_prefix: String::new(),
            history: 0,
            shard_count: self.world.shards,
            nodes: nodes.collect(),
            shards: seen.collect(),
        };
        let &back = network.send(number, CLIENTS).first()?;
        tokio::time::sleep_until(back).await;
        life.goes_on().then_some(view)
    }

    /// Waits for the reply to an attempt until it is overdue, and updates the node's health.
    pub(super) async fn await_reply<'a, T: Send + 'a>(
        attempt: Attempt<Self>,
        reply: impl Future<Output = Result<T, Failure>> + Send + 'a,
    ) -> Progress<'a, T> {
        let node = Arc::clone(&attempt.node);
        let replies = attempt.node.replies.load(Ordering::Relaxed);
        let mut reply = Box::pin(async move {
            let result = reply.await;
            if matches!(result, Err(Failure::Lost(_))) {
                node.health.failure(Instant::now().into_std());
            } else {
                node.replies.fetch_add(1, Ordering::Relaxed);
                node.health.success();
            }
            result
        });
        if let Ok(result) = tokio::time::timeout_at(attempt.overdue_at, &mut reply).await {
            return Progress::Done(result);
        }
        let is_silent = attempt.node.replies.load(Ordering::Relaxed) == replies;
        if is_silent && !attempt.forward {
            attempt.node.health.failure(Instant::now().into_std());
        }
        Progress::Overdue { is_silent, reply }
    }
}

/// The leader hint for a reply.
pub(super) fn hint(shard: u32, leader: Option<u64>) -> Option<LeaderHint> {
    leader.map(|node_id| LeaderHint { shard, node_id, endpoint: endpoint(node_id) })
}
