//! Shards that share a log do not wait for each other.

use std::sync::Arc;
use std::time::Duration;

use actors::ids::{ShardId, TripId};
use actors::limits::MAX_ENTRIES_IN_FLIGHT;
use actors::request::{Answer, AnswerSink, CommandRequest, NEVER, Waiter};
use actors::seat_map::{Command, CommandBody};
use actors::shard::{Retention, ShardHandle, ShardScheduler, ShardSettings};
use ractor::{Actor, ActorProcessingErr, ActorRef};
use raft::{RaftConfig, RaftNode, ReplicaOrigin, ShardLog as _};
use testkit::{DEADLINE, until};
use tokio::sync::Barrier;

struct Root;

impl Actor for Root {
    type Msg = ();
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, _: ActorRef<()>, (): ()) -> Result<(), ActorProcessingErr> {
        Ok(())
    }
}

struct Stopped;

impl actors::clock::Clock for Stopped {
    fn wall_ms(&self) -> u64 {
        1_000
    }

    fn monotonic_ms(&self) -> u64 {
        0
    }
}

/// Blocks the shard that answers, from the first time that the test waits until the second.
struct Stall(Barrier);

impl AnswerSink for Stall {
    fn answer(&self, _tag: u32, _answer: Answer) {
        for _ in 0..2 {
            let wait = tokio::time::timeout(2 * DEADLINE, self.0.wait());
            tokio::task::block_in_place(|| drop(tokio::runtime::Handle::current().block_on(wait)));
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stalled_shard_does_not_stop_its_group() {
    let dir = tempfile::tempdir().unwrap();
    let config = RaftConfig {
        cluster_id: "test".to_owned(),
        node_id: 1,
        peers: Default::default(),
        shards: 2,
        data_dir: dir.path().to_owned(),
        heartbeat: Duration::from_millis(50),
        election_timeout_min: Duration::from_millis(200),
        election_timeout_max: Duration::from_millis(300),
        wal_segment_bytes: 1 << 20,
        wal_cache_bytes: 1 << 20,
        wal_spare_segments: 1,
    };
    let transport = Arc::new(raft::network::grpc::GrpcTransport::default());
    let (raft, _) =
        RaftNode::open(config, Arc::new(raft::disk::RealDisk::new()), transport).unwrap();
    let root = Root::spawn(None, Root, ()).await.unwrap().0;
    let scheduler = ShardScheduler::start();
    let spawn = async |shard| {
        let settings = ShardSettings {
            shard: ShardId::new(shard),
            clock: Arc::new(Stopped),
            snapshots: raft.snapshots(shard),
            first_proposal: 1,
            passivate_after: DEADLINE,
            remember_bytes: 1 << 20,
        };
        ShardHandle::spawn_in(scheduler.clone(), settings, Retention::default(), root.get_cell())
            .await
            .unwrap()
    };
    let slow = spawn(0).await;
    let fast = spawn(1).await;
    let machines = vec![Arc::new(slow.machine()), Arc::new(fast.machine())];
    let replica = raft.start_group(0, machines, ReplicaOrigin::Initial([1].into())).await.unwrap();
    slow.attach(Arc::new(replica.for_shard(0)));
    fast.attach(Arc::new(replica.for_shard(1)));
    let test = async {
        replica.initialize([(1, String::new())].into()).await.unwrap();
        until("a leader", async || replica.leadership().may_answer).await;
        slow.start_audit().await.unwrap();
        let entry = replica.newest_payload().unwrap().unwrap();
        let stall = Arc::new(Stall(Barrier::new(2)));
        slow.admit(vec![CommandRequest {
            trip: TripId::new("unknown").unwrap(),
            command: Command {
                id: actors::ids::CommandId::from_u128(1).unwrap(),
                body: CommandBody::Freeze,
            },
            waiter: Waiter { sink: stall.clone(), tag: 0 },
            resent: false,
            wanted_until_ms: NEVER,
        }]);
        stall.0.wait().await;
        // As many entries as the stalled shard can have in flight, each before one of the other.
        let mut last = 0;
        for _ in 0..MAX_ENTRIES_IN_FLIGHT {
            replica
                .propose(replica.leadership().term, entry.clone(), Box::new(drop))
                .await
                .unwrap();
            last = fast.start_audit().await.unwrap();
        }
        stall.0.wait().await;
        assert!(slow.start_audit().await.unwrap() > last);
    };
    tokio::time::timeout(DEADLINE, test).await.expect("the other shard commits");
    replica.stop().await;
    raft.close();
}
