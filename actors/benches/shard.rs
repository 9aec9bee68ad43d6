//! CPU time and memory per hold on a shard whose trips do not fit in the cache, measured on a
//! leader (pre-check, sequencer, apply) and on a follower (apply).
//!
//! The log commits instantly; the `raft` benchmarks measure its cost. There is only one pass,
//! because a second hold of a seat is refused. Run with `cargo bench -p seatgrid-actors --bench
//! shard`.

#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use raft::snapshot::SnapshotStore;
use raft::{Committed, Leadership, Machine as _, OnFailure, ShardLog, Stopped};
use seatgrid_actors::clock::Clock;
use seatgrid_actors::ids::{BuyerId, CommandId, SeatNo, ShardId, TripId, ZoneNo};
use seatgrid_actors::request::{Answer, AnswerSink, CommandRequest, NEVER, Waiter};
use seatgrid_actors::seat_map::{
    Attributes, Command, CommandBody, Hold, InlineVec, Layout, LayoutSpec, Open, Reply, Rules,
    SeatSpec, Seats, Span, Stop, ZoneKind, ZoneSpec,
};
use seatgrid_actors::shard::{ShardHandle, ShardSettings};

/// The allocator of the node.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Number of trips, as in `seatgrid bench`.
const TRIPS: u32 = 10_000;

/// Seats of a trip.
const SEATS: u32 = 50;

/// Legs of a trip.
const LEGS: usize = 1;

/// Holds per trip. Pass `-- --short` for fewer when profiling.
const HOLDS_PER_TRIP: u32 = SEATS;
const HOLDS_PER_TRIP_SHORT: u32 = 10;

/// Blocks to pre-fault before measuring, as a node does at startup.
const RESERVED_BLOCKS: usize = 24_000;
const BLOCK_BYTES: usize = 64 << 10;

/// Commands per batch, and therefore per entry.
const BATCHES: [usize; 2] = [40, 400];

/// A log that only records proposals.
#[derive(Default)]
struct RecordingLog {
    entries: Mutex<Vec<Bytes>>,
}

impl ShardLog for RecordingLog {
    fn propose(
        &self,
        _term: u64,
        payload: Bytes,
        _failed: OnFailure,
    ) -> BoxFuture<'_, Result<(), Stopped>> {
        self.entries.lock().push(payload);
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

/// A real clock. Holds do not expire for a minute.
struct Running(Instant);

impl Clock for Running {
    fn wall_ms(&self) -> u64 {
        1_000_000
    }

    fn monotonic_ms(&self) -> u64 {
        self.monotonic_micros() / 1_000
    }

    fn monotonic_micros(&self) -> u64 {
        self.0.elapsed().as_micros() as u64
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

/// Counts the holds that were granted.
#[derive(Default)]
struct Granted(AtomicU64);

impl AnswerSink for Granted {
    fn answer(&self, _tag: u32, answer: Answer) {
        match answer {
            Answer::Decided { outcome: Ok(Reply::Held(_) | Reply::Opened { .. }), .. } => {
                self.0.fetch_add(1, Ordering::Relaxed);
            }
            other => panic!("not granted: {other:?}"),
        }
    }
}

struct Replica {
    handle: ShardHandle,
    tape: Arc<RecordingLog>,
    applied: u64,
    _dir: tempfile::TempDir,
}

impl Replica {
    async fn start() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let (store, _) = SnapshotStore::open(dir.path()).unwrap();
        let (root, _) = Root::spawn(None, Root, ()).await.unwrap();
        let settings = ShardSettings {
            shard: ShardId::new(0),
            clock: Arc::new(Running(Instant::now())),
            snapshots: store.shard(0, |_| true).unwrap(),
            first_proposal: 1,
            passivate_after: Duration::from_secs(3_600),
            remember_bytes: usize::MAX,
        };
        let handle = ShardHandle::spawn(settings, root.get_cell()).await.unwrap();
        let tape = Arc::new(RecordingLog::default());
        handle.attach(tape.clone());
        Self { handle, tape, applied: 0, _dir: dir }
    }

    /// Commits what was proposed.
    async fn commit(&mut self) -> Vec<Bytes> {
        loop {
            let counts = self.handle.count().await;
            if counts.waiting == 0 && self.tape.entries.lock().len() >= counts.in_flight {
                break;
            }
        }
        let entries = std::mem::take(&mut *self.tape.entries.lock());
        for payload in &entries {
            self.apply(payload).await;
        }
        entries
    }

    async fn apply(&mut self, payload: &Bytes) {
        self.applied += 1;
        let entry = Committed { index: self.applied, payload: payload.clone() };
        let machine = self.handle.machine();
        machine.apply(vec![entry]).await.unwrap();
        machine.settle().await.unwrap();
    }
}

fn trip_id(number: u32) -> TripId {
    TripId::new(&format!("2019-03-25/ice-{number}")).unwrap()
}

fn open() -> CommandBody {
    let seat = |number: u32| SeatSpec {
        name: number.to_string().into(),
        zone: ZoneNo::new(0),
        deck: 0,
        attributes: Attributes::NONE,
    };
    let spec = LayoutSpec {
        zones: vec![ZoneSpec { name: "main".into(), kind: ZoneKind::Numbered }],
        seats: (0..SEATS).map(seat).collect(),
        rows: Vec::new(),
    };
    let stop = Stop {
        name: "stop".into(),
        arrives_at: None,
        departs_at: None,
        boarding: true,
        alighting: true,
    };
    CommandBody::Open(Arc::new(Open {
        title: "bench".into(),
        stops: vec![stop; LEGS + 1].into(),
        layout: Arc::new(Layout::new(spec).unwrap()),
        rules: Rules::default(),
    }))
}

/// The holds in an order that visits trips at random.
fn holds(per_trip: u32) -> Vec<(TripId, Command)> {
    let mut order: Vec<u32> = (0..TRIPS * per_trip).collect();
    let mut state = 1_u64;
    for at in (1..order.len()).rev() {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        order.swap(at, (state >> 33) as usize % (at + 1));
    }
    let command = |number: u32| {
        let hold = Hold {
            buyer: BuyerId::new(&format!("buyer-{number}")).unwrap(),
            seats: Seats::Numbers(InlineVec::one(SeatNo::new(number / TRIPS))),
            legs: Span::Whole,
            ttl_ms: 60_000,
        };
        let id = CommandId::from_u128(u128::from(number) + 0x1_0000_0000).unwrap();
        (trip_id(number % TRIPS), Command { id, body: CommandBody::Hold(hold) })
    };
    order.into_iter().map(command).collect()
}

fn resident_bytes() -> u64 {
    let stat = std::fs::read_to_string("/proc/self/statm").unwrap();
    stat.split(' ').nth(1).unwrap().parse::<u64>().unwrap() * 4096
}

async fn run(batch: usize, per_trip: u32) {
    let granted = Arc::new(Granted::default());
    let ask = |(trip, command)| CommandRequest {
        trip,
        command,
        waiter: Waiter { sink: granted.clone(), tag: 0 },
        resent: false,
        wanted_until_ms: NEVER,
    };
    let mut leader = Replica::start().await;
    let mut follower = Replica::start().await;
    let body = open();
    for number in 0..TRIPS {
        let id = CommandId::from_u128(u128::from(number) + 1).unwrap();
        leader.handle.admit(vec![ask((trip_id(number), Command { id, body: body.clone() }))]);
        for payload in leader.commit().await {
            follower.apply(&payload).await;
        }
    }
    let holds = holds(per_trip);
    let count = holds.len();
    let mut log = Vec::new();
    let mut holds = holds.into_iter().map(ask);
    let mut time = Duration::ZERO;
    loop {
        let requests: Vec<CommandRequest> = holds.by_ref().take(batch).collect();
        let begun = Instant::now();
        if !requests.is_empty() {
            leader.handle.admit(requests);
        } else if granted.0.load(Ordering::Relaxed) == u64::from(TRIPS) + count as u64 {
            break;
        }
        log.extend(leader.commit().await);
        time += begun.elapsed();
    }
    let each = |time: Duration| time.as_nanos() as f64 / count as f64;
    println!("batches of {batch}: leader {:.0} ns a hold", each(time));
    let before = resident_bytes();
    let begun = Instant::now();
    for payload in &log {
        follower.apply(payload).await;
    }
    let time = begun.elapsed();
    let bytes = (resident_bytes() - before) as f64 / count as f64;
    println!("batches of {batch}: follower {:.0} ns and {bytes:.0} bytes a hold", each(time));
    assert_eq!(granted.0.load(Ordering::Relaxed), u64::from(TRIPS) + count as u64);
}

fn main() {
    // The allocator reuses this memory for the trips.
    drop((0..RESERVED_BLOCKS).map(|_| vec![1_u8; BLOCK_BYTES]).collect::<Vec<_>>());
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    if std::env::args().any(|argument| argument == "--short") {
        return runtime.block_on(run(BATCHES[0], HOLDS_PER_TRIP_SHORT));
    }
    for batch in BATCHES {
        runtime.block_on(run(batch, HOLDS_PER_TRIP));
    }
}
