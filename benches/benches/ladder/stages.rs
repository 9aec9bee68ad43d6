//! The in-process stages, each adding one layer around the seat map.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use actors::clock::Clock;
use actors::ids::{LogIndex, LogPosition, ShardId, Timestamp, TripId};
use actors::machine::ShardMachine;
use actors::request::{Answer, AnswerSink, CommandRequest, NEVER, Waiter};
use actors::seat_map::{Command, CommandBody, SeatMap};
use actors::shard::{ShardHandle, ShardSettings};
use bytes::Bytes;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use raft::disk::RealDisk;
use raft::network::grpc::{GrpcTransport, PeerService};
use raft::snapshot::{ShardSnapshots, SnapshotStore};
use raft::wal::{DEFAULT_SPARE_SEGMENTS, Op, Options, Wal};
use raft::{
    Committed, Leadership, Machine as _, OnFailure, RaftConfig, RaftNode, Replica, ShardLog,
    Stopped,
};
use tempfile::TempDir;
use tokio::sync::Notify;
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;

use crate::work::{BATCH, TRIPS, Work, open, trip_id};

/// A stack of layers that executes commands to completion.
pub(crate) trait Stage {
    /// Executes commands and returns the elapsed time.
    fn run(&mut self, commands: Vec<(TripId, Command)>) -> Duration;

    /// Times the given number of holds, excluding the releases that free seats in between.
    fn holds(&mut self, work: &mut Work, mut count: u64) -> Duration {
        let mut time = Duration::ZERO;
        while count > 0 {
            let holds = work.holds(BATCH.min(count as usize));
            if holds.is_empty() {
                let releases = work.releases();
                for some in releases.chunks(BATCH) {
                    self.run(some.to_vec());
                }
                continue;
            }
            count -= holds.len() as u64;
            time += self.run(holds);
        }
        time
    }
}

/// The seat maps alone.
pub(crate) struct Maps {
    maps: Vec<SeatMap>,
    index: u64,
}

impl Maps {
    pub(crate) fn new() -> Self {
        let map = |number| {
            let Command { id, body: CommandBody::Open(open) } = open(number) else {
                unreachable!("it opens a trip")
            };
            let pos = LogPosition::new(LogIndex::new(1), 0);
            SeatMap::open(Timestamp::default(), pos, id, &open).expect("a plain trip opens")
        };
        Self { maps: (0..TRIPS).map(map).collect(), index: 1 }
    }
}

impl Stage for Maps {
    fn run(&mut self, commands: Vec<(TripId, Command)>) -> Duration {
        let number = |trip: &TripId| -> usize {
            let (_, number) = trip.as_str().rsplit_once('-').expect("it has a number");
            number.parse().expect("it has a number")
        };
        let commands: Vec<(usize, Command)> =
            commands.into_iter().map(|(trip, command)| (number(&trip), command)).collect();
        let begun = Instant::now();
        for (trip, command) in &commands {
            self.index += 1;
            let pos = LogPosition::new(LogIndex::new(self.index), 0);
            let done = self.maps[*trip].apply(Timestamp::default(), pos, command);
            assert!(done.is_ok(), "{done:?}");
        }
        begun.elapsed()
    }
}

/// A log that commits at once and costs nothing.
#[derive(Default)]
struct MemoryLog(Mutex<Vec<Bytes>>);

impl ShardLog for MemoryLog {
    fn propose(
        &self,
        _term: u64,
        payload: Bytes,
        _failed: OnFailure,
    ) -> BoxFuture<'_, Result<(), Stopped>> {
        self.0.lock().push(payload);
        Box::pin(async { Ok(()) })
    }

    fn newest_payload(&self) -> Result<Option<Bytes>, Stopped> {
        Ok(None)
    }

    fn leadership(&self) -> Leadership {
        let leader = Some(1);
        let term = 1;
        Leadership {
            leader,
            term,
            leads: true,
            confirmed: true,
            may_answer: true,
            handing_over: false,
        }
    }

    fn leadership_moves(&self) -> BoxFuture<'static, ()> {
        Box::pin(std::future::pending())
    }
}

/// A shard clock under which the benchmark's holds never expire.
struct BenchClock(Instant);

impl Clock for BenchClock {
    fn wall_ms(&self) -> u64 {
        1_800_000_000_000 + self.monotonic_ms()
    }

    fn monotonic_ms(&self) -> u64 {
        u64::try_from(self.0.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}

struct Root;

impl Actor for Root {
    type Msg = ();
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, _: ActorRef<()>, (): ()) -> Result<(), ActorProcessingErr> {
        Ok(())
    }
}

/// Counts replies and signals the last one.
#[derive(Default)]
struct Answers {
    came: AtomicU64,
    more: Notify,
}

impl AnswerSink for Answers {
    fn answer(&self, _tag: u32, answer: Answer) {
        assert!(matches!(&answer, Answer::Decided { outcome: Ok(_), .. }), "{answer:?}");
        self.came.fetch_add(1, Ordering::AcqRel);
        self.more.notify_one();
    }
}

impl Answers {
    async fn all(&self, count: u64) {
        while self.came.load(Ordering::Acquire) < count {
            self.more.notified().await;
        }
    }
}

fn requests(commands: Vec<(TripId, Command)>, sink: &Arc<Answers>) -> Vec<CommandRequest> {
    let ask = |(trip, command)| CommandRequest {
        trip,
        command,
        waiter: Waiter { sink: Arc::clone(sink) as Arc<dyn AnswerSink>, tag: 0 },
        resent: false,
        wanted_until_ms: NEVER,
    };
    commands.into_iter().map(ask).collect()
}

async fn shard(snapshots: ShardSnapshots) -> ShardHandle {
    let (root, _) = Root::spawn(None, Root, ()).await.expect("an actor starts");
    let settings = ShardSettings {
        shard: ShardId::new(0),
        clock: Arc::new(BenchClock(Instant::now())),
        snapshots,
        first_proposal: 1,
        passivate_after: Duration::from_secs(3_600),
        remember_bytes: usize::MAX,
    };
    ShardHandle::spawn(settings, root.get_cell()).await.expect("an actor starts")
}

/// A shard on a log that costs nothing.
struct LocalShard {
    handle: ShardHandle,
    tape: Arc<MemoryLog>,
    applied: u64,
    _dir: TempDir,
}

impl LocalShard {
    async fn start() -> Self {
        let dir = tempfile::tempdir().expect("a folder is made");
        let (store, _) = SnapshotStore::open(dir.path()).expect("a new store opens");
        let handle = shard(store.shard(0, |_| true).expect("it is empty")).await;
        let tape = Arc::new(MemoryLog::default());
        handle.attach(tape.clone());
        Self { handle, tape, applied: 0, _dir: dir }
    }

    /// Waits for the next proposal. A batch smaller than the previous one is briefly delayed.
    async fn proposed(&self) -> Vec<Bytes> {
        const TIMEOUT: Duration = Duration::from_secs(10);
        let begun = Instant::now();
        loop {
            let _ = self.handle.audit(0).await;
            let entries = std::mem::take(&mut *self.tape.0.lock());
            if !entries.is_empty() {
                return entries;
            }
            assert!(begun.elapsed() < TIMEOUT, "the shard proposes nothing");
        }
    }

    async fn apply(&mut self, entries: &[Bytes]) {
        for payload in entries {
            self.applied += 1;
            let entry = Committed { index: self.applied, payload: payload.clone() };
            self.handle.machine().apply(vec![entry]).await.expect("an entry is taken over");
        }
        self.handle.machine().settle().await.expect("they are applied");
    }
}

/// A follower's apply path: decoding, trip lookup and change records.
pub(crate) struct Trips {
    runtime: tokio::runtime::Runtime,
    leader: LocalShard,
    follower: LocalShard,
}

/// A leader's shard: mailbox, prechecks, sequencer, apply and replies.
pub(crate) struct Sequencer {
    runtime: tokio::runtime::Runtime,
    leader: LocalShard,
    log: Option<Log>,
}

/// A log on the disk.
struct Log {
    wal: Wal,
    next: u64,
    _dir: TempDir,
}

impl Log {
    /// Retained entries. Older ones are purged in steps of 1 % of this.
    const KEPT: u64 = 1_000;

    fn open() -> Self {
        let dir = tempfile::tempdir().expect("a folder is made");
        let opened = Wal::open(Arc::new(RealDisk::new()), dir.path(), Options::default());
        Self { wal: opened.expect("a new log opens").0, next: 0, _dir: dir }
    }

    /// Returns once the entries are durable.
    fn append(&mut self, entries: &[Bytes]) {
        let indexes = self.next..;
        self.next += entries.len() as u64;
        let entry = |(index, data): (u64, &Bytes)| Op::Entry { index, data: data.clone() };
        let mut ops: Vec<Op> = indexes.zip(entries).map(entry).collect();
        if self.next > Self::KEPT && self.next.is_multiple_of(Self::KEPT / 100) {
            ops.push(Op::PurgeTo { index: self.next - Self::KEPT });
        }
        self.wal.submit_wait(1, ops).expect("the disk flushes");
    }
}

fn one_thread() -> tokio::runtime::Runtime {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.expect("a runtime starts")
}

fn opened(mut stage: impl Stage) -> impl Stage {
    for number in 0..TRIPS {
        stage.run(vec![(trip_id(number), open(number))]);
    }
    stage
}

impl Trips {
    pub(crate) fn start() -> impl Stage {
        let runtime = one_thread();
        let (leader, follower) =
            runtime.block_on(async { (LocalShard::start().await, LocalShard::start().await) });
        opened(Self { runtime, leader, follower })
    }
}

impl Stage for Trips {
    fn run(&mut self, commands: Vec<(TripId, Command)>) -> Duration {
        let Self { runtime, leader, follower } = self;
        runtime.block_on(async {
            leader.handle.admit(requests(commands, &Arc::default()));
            let entries = leader.proposed().await;
            leader.apply(&entries).await;
            let begun = Instant::now();
            follower.apply(&entries).await;
            begun.elapsed()
        })
    }
}

impl Sequencer {
    pub(crate) fn start() -> impl Stage {
        Self::on(None)
    }

    /// The same, with a log that is flushed before anything is applied.
    pub(crate) fn with_log() -> impl Stage {
        Self::on(Some(Log::open()))
    }

    fn on(log: Option<Log>) -> impl Stage {
        let runtime = one_thread();
        let leader = runtime.block_on(LocalShard::start());
        opened(Self { runtime, leader, log })
    }
}

impl Stage for Sequencer {
    fn run(&mut self, commands: Vec<(TripId, Command)>) -> Duration {
        let Self { runtime, leader, log } = self;
        runtime.block_on(async {
            let answers = Arc::<Answers>::default();
            let count = commands.len() as u64;
            let requests = requests(commands, &answers);
            let begun = Instant::now();
            leader.handle.admit(requests);
            let entries = leader.proposed().await;
            if let Some(log) = log {
                log.append(&entries);
            }
            leader.apply(&entries).await;
            answers.all(count).await;
            begun.elapsed()
        })
    }
}

/// Replicas of one shard in this process, each with its own log on the disk, flushed before an
/// answer.
pub(crate) struct Replicas {
    runtime: tokio::runtime::Runtime,
    nodes: Vec<Member>,
}

struct Member {
    handle: ShardHandle,
    replica: Replica<ShardMachine>,
    _raft: RaftNode<ShardMachine>,
    _dir: TempDir,
}

impl Replicas {
    pub(crate) fn start(count: u64) -> impl Stage {
        let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
        let runtime = runtime.expect("a runtime starts");
        let nodes = runtime.block_on(async {
            let mut incoming = Vec::new();
            for _ in 0..count {
                let any = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
                let bound = TcpIncoming::bind(any).expect("a port is free");
                incoming.push(bound.with_nodelay(Some(true)));
            }
            let address = |incoming: &TcpIncoming| {
                format!("http://{}", incoming.local_addr().expect("it is bound"))
            };
            let peers: Vec<(u64, String)> = (1..).zip(incoming.iter().map(address)).collect();
            let mut nodes = Vec::new();
            for (id, incoming) in (1..).zip(incoming) {
                nodes.push(Member::start(id, &peers, incoming).await);
            }
            let voters = peers.into_iter().collect();
            nodes[0].replica.initialize(voters).await.expect("the shard is new");
            while !nodes[0].replica.status().leadership.may_answer {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
            nodes
        });
        opened(Self { runtime, nodes })
    }
}

impl Member {
    async fn start(id: u64, peers: &[(u64, String)], incoming: TcpIncoming) -> Self {
        let dir = tempfile::tempdir().expect("a folder is made");
        let config = RaftConfig {
            cluster_id: "ladder".to_owned(),
            node_id: id,
            peers: peers.iter().filter(|(peer, _)| *peer != id).cloned().collect(),
            shards: 1,
            data_dir: dir.path().to_owned(),
            heartbeat: Duration::from_millis(50),
            // A busy machine must not change the leader in the midst of a measurement.
            election_timeout_min: Duration::from_millis(1_000),
            election_timeout_max: Duration::from_millis(1_500),
            wal_segment_bytes: 64 << 20,
            wal_cache_bytes: 64 << 20,
            wal_spare_segments: DEFAULT_SPARE_SEGMENTS,
        };
        let transport = Arc::new(GrpcTransport::default());
        let (raft, _) =
            RaftNode::open(config, Arc::new(RealDisk::new()), transport).expect("a new log opens");
        let service = Server::builder().add_service(PeerService::server(raft.peers()));
        tokio::spawn(service.serve_with_incoming(incoming));
        let snapshots = raft.snapshots(0);
        let handle = shard(snapshots.clone()).await;
        let machine = Arc::new(handle.machine());
        let replica = raft.start(0, machine, snapshots).await.expect("a new replica starts");
        handle.attach(Arc::new(replica.clone()));
        Self { handle, replica, _raft: raft, _dir: dir }
    }
}

impl Stage for Replicas {
    fn run(&mut self, commands: Vec<(TripId, Command)>) -> Duration {
        let Self { runtime, nodes } = self;
        runtime.block_on(async {
            let answers = Arc::<Answers>::default();
            let count = commands.len() as u64;
            let requests = requests(commands, &answers);
            let begun = Instant::now();
            nodes[0].handle.admit(requests);
            answers.all(count).await;
            begun.elapsed()
        })
    }
}
