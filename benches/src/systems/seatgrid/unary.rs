//! A client that makes unary calls, as generated Go or Python stubs would.

use std::collections::HashMap;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use client_sdk::ids::HoldId;
use client_sdk::pb::inventory_client::InventoryClient;
use client_sdk::pb::{Code, Problem};
use client_sdk::{Client, new_hold_id};
use tonic::Status;
use tonic::transport::Channel;

use super::{REQUEST_TIMEOUT, Request, leaders, request};
use crate::lane::{Answer, Lane};
use crate::systems::calls::Calls;
use crate::workload::{SeatRequest, Step};

/// Delay before retrying on the next node.
const PAUSE: Duration = Duration::from_millis(20);

/// A lane that connects to every node and calls the leader of the trip's shard.
pub struct UnaryLane {
    /// Maps trips to shards.
    client: Client,
    nodes: Arc<[InventoryClient<Channel>]>,
    /// Each shard's leader, as an index into `nodes`.
    leaders: Vec<usize>,
    epoch: u32,
    /// The latest hold id of each token.
    holds: HashMap<u32, HoldId>,
    in_flight: Calls<(u32, Answer)>,
}

impl UnaryLane {
    /// Connects to every node of a cluster.
    pub(in crate::systems) async fn connect(
        client: &Client,
        endpoint: &str,
        epoch: u32,
    ) -> io::Result<Self> {
        let known = leaders::known_by(endpoint).await?;
        let node = |endpoint: &String| leaders::connect(endpoint).map(InventoryClient::new);
        let nodes = known.nodes.iter().map(node).collect::<io::Result<_>>()?;
        let client = client.clone();
        let holds = HashMap::new();
        let in_flight = Calls::new();
        Ok(Self { client, nodes, leaders: known.leaders, epoch, holds, in_flight })
    }
}

impl Lane for UnaryLane {
    fn ask(&mut self, ask: &SeatRequest, token: u32) {
        let hold = self.holds.entry(token).or_insert_with(new_hold_id);
        if ask.step == Step::Hold {
            *hold = new_hold_id();
        }
        let (trip, request) = request(self.epoch, ask, *hold);
        let leader = self.leaders[self.client.shard_of(&trip).get() as usize];
        let nodes = Arc::clone(&self.nodes);
        self.in_flight.push(async move { (token, answer(&nodes, leader, request).await) });
    }

    async fn answers(&mut self, into: &mut Vec<(u32, Answer)>) -> io::Result<()> {
        self.in_flight.finished(|answer| into.push(answer)).await;
        Ok(())
    }
}

/// Calls the leader. On failure, retries the nodes in rotation with the same ids.
async fn answer(nodes: &[InventoryClient<Channel>], leader: usize, request: Request) -> Answer {
    let since = Instant::now();
    for number in leader.. {
        match call(nodes[number % nodes.len()].clone(), request.clone()).await {
            Ok(answer) => return answer,
            Err(status) if Problem::from_status(&status).code() == Code::SeatTaken => {
                return Answer::Taken;
            }
            Err(_) if since.elapsed() < REQUEST_TIMEOUT => tokio::time::sleep(PAUSE).await,
            Err(_) => break,
        }
    }
    Answer::Failed
}

async fn call(mut node: InventoryClient<Channel>, request: Request) -> Result<Answer, Status> {
    match request {
        Request::Hold(hold) => node.hold(hold).await.map(|_| Answer::Held),
        Request::Confirm(confirm) => node.confirm(confirm).await.map(|_| Answer::Ended),
        Request::Release(release) => node.release(release).await.map(|_| Answer::Ended),
    }
}
