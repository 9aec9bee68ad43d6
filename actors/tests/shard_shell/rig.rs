//! A shard with a log that commits at once.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use raft::snapshot::{Manifest, SnapshotStore};
use raft::{Committed, Leadership, Machine as _, OnFailure, ProposeError, ShardLog, Stopped};
use seatgrid_actors::audit::Audit;
use seatgrid_actors::clock::Clock;
use seatgrid_actors::ids::{BuyerId, CommandId, SeatNo, ShardId, Timestamp, TripId};
use seatgrid_actors::machine::ShardMachine;
use seatgrid_actors::request::{Answer, AnswerSink, CommandRequest, NEVER, Waiter};
use seatgrid_actors::seat_map::{
    ClusterVersion, Command, CommandBody, Hold, Layout, LayoutSpec, Open, Refusal, Reply, Rules,
    SeatSpec, Seats, Span, Stop, ZoneKind, ZoneSpec,
};
use seatgrid_actors::shard::{Retention, ShardHandle, ShardSettings};
use tokio::sync::{Notify, oneshot};

/// Timeout for every wait in a test.
pub(crate) const DEADLINE: Duration = Duration::from_secs(20);

/// A log that commits at once.
pub(crate) struct InstantLog {
    machine: Arc<ShardMachine>,
    pub(crate) entries: AtomicU64,
    pub(crate) term: AtomicU64,
    /// The highest cluster version that every replica has reported.
    pub(crate) version: AtomicU64,
    pub(crate) leads: AtomicBool,
    /// Calls to `leadership` until the replica becomes a candidate in the next term; 0 disables
    /// this.
    pub(crate) looks: AtomicU64,
    pub(crate) may_answer: AtomicBool,
    /// The leader's id while this replica follows; 0 for none.
    pub(crate) other: AtomicU64,
    /// Whether a leadership transfer is in progress.
    pub(crate) handing_over: AtomicBool,
    /// Whether the lease has expired, so that proposals are rejected.
    pub(crate) lapsed: AtomicBool,
    /// Whether a proposal was rejected for that reason.
    pub(crate) has_rejected: AtomicBool,
    /// Whether proposals are accepted but never committed.
    pub(crate) stalled: AtomicBool,
    pub(crate) moved: Arc<Notify>,
    pub(crate) newest: parking_lot::Mutex<Bytes>,
    /// All entries that it has committed.
    pub(crate) payloads: parking_lot::Mutex<Vec<Bytes>>,
}

impl InstantLog {
    pub(crate) fn is_applying(&self) -> bool {
        !self.machine.apply_age().is_zero()
    }
}

impl ShardLog for InstantLog {
    fn propose(
        &self,
        _term: u64,
        payload: Bytes,
        failed: OnFailure,
    ) -> BoxFuture<'_, Result<(), Stopped>> {
        if self.lapsed.load(Ordering::SeqCst) {
            failed(ProposeError::Lapsed(payload));
            self.has_rejected.store(true, Ordering::SeqCst);
            return Box::pin(async { Ok(()) });
        }
        if self.stalled.load(Ordering::SeqCst) {
            return Box::pin(async { Ok(()) });
        }
        let index = self.entries.fetch_add(1, Ordering::SeqCst) + 1;
        let machine = Arc::clone(&self.machine);
        self.newest.lock().clone_from(&payload);
        self.payloads.lock().push(payload.clone());
        tokio::spawn(async move { machine.apply(vec![Committed { index, payload }]).await });
        Box::pin(async { Ok(()) })
    }

    fn newest_payload(&self) -> Result<Option<Bytes>, Stopped> {
        Ok(Some(self.newest.lock().clone()))
    }

    fn leadership(&self) -> Leadership {
        let look = |left: u64| left.checked_sub(1);
        if self.looks.try_update(Ordering::SeqCst, Ordering::SeqCst, look) == Ok(1) {
            self.leads.store(false, Ordering::SeqCst);
            self.term.fetch_add(1, Ordering::SeqCst);
        }
        let leads = self.leads.load(Ordering::SeqCst);
        let may_answer = leads && self.may_answer.load(Ordering::SeqCst);
        let other = self.other.load(Ordering::SeqCst);
        let leader = if leads { Some(1) } else { Some(other).filter(|&id| id > 0) };
        let handing_over = leads && self.handing_over.load(Ordering::SeqCst);
        Leadership {
            leader,
            term: self.term.load(Ordering::SeqCst),
            leads,
            confirmed: may_answer,
            may_answer,
            handing_over,
        }
    }

    fn supported_version(&self) -> u32 {
        self.version.load(Ordering::SeqCst) as u32
    }

    fn leadership_moves(&self) -> BoxFuture<'static, ()> {
        let moved = Arc::clone(&self.moved);
        Box::pin(moved.notified_owned())
    }
}

/// Elapsed milliseconds, the increment per `monotonic_micros` call, and elapsed microseconds.
#[derive(Default)]
pub(crate) struct ManualClock(pub(crate) AtomicU64, pub(crate) AtomicU64, AtomicU64);

impl Clock for ManualClock {
    fn wall_ms(&self) -> u64 {
        1_000_000
    }

    fn monotonic_ms(&self) -> u64 {
        self.0.load(Ordering::SeqCst)
    }

    fn monotonic_micros(&self) -> u64 {
        self.2.fetch_add(self.1.load(Ordering::SeqCst), Ordering::SeqCst)
    }
}

pub(crate) struct Root;

impl Actor for Root {
    type Msg = ();
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, _: ActorRef<()>, (): ()) -> Result<(), ActorProcessingErr> {
        Ok(())
    }
}

pub(crate) struct One(pub(crate) parking_lot::Mutex<Option<oneshot::Sender<Answer>>>);

impl AnswerSink for One {
    fn answer(&self, _tag: u32, answer: Answer) {
        let sender = self.0.lock().take().expect("an answer comes once");
        sender.send(answer).unwrap();
    }
}

pub(crate) struct Rig {
    pub(crate) handle: ShardHandle,
    pub(crate) log: Arc<InstantLog>,
    pub(crate) time: Arc<ManualClock>,
    pub(crate) snapshots: raft::snapshot::ShardSnapshots,
    pub(crate) dir: tempfile::TempDir,
}

impl Rig {
    pub(crate) async fn new(passivate_after: Duration) -> Self {
        Self::remembering(passivate_after, usize::MAX).await
    }

    pub(crate) async fn remembering(passivate_after: Duration, remember_bytes: usize) -> Self {
        let rig = Self::start(passivate_after, remember_bytes, true).await;
        let open = rig.ask(99, CommandBody::Open(Arc::new(trip()))).await;
        assert!(matches!(
            open,
            Answer::Decided { outcome: Ok(Reply::Opened { places: 4, .. }), .. }
        ));
        rig
    }

    /// An empty replica that has never led.
    pub(crate) async fn follower() -> Self {
        Self::start(DEADLINE, usize::MAX, false).await
    }

    async fn start(passivate_after: Duration, remember_bytes: usize, leads: bool) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let (store, _) = SnapshotStore::open(dir.path()).unwrap();
        let snapshots = store.shard(0, |_| true).unwrap();
        let (root, _) = Root::spawn(None, Root, ()).await.unwrap();
        let time = Arc::new(ManualClock::default());
        let settings = ShardSettings {
            shard: ShardId::new(0),
            clock: time.clone(),
            snapshots: snapshots.clone(),
            first_proposal: 1,
            passivate_after,
            remember_bytes,
        };
        // Tests move the clock in large steps, which must not extend holds as an outage would.
        let mut retention = Retention::default();
        retention.max_outage_credit_ms = 0;
        let handle = ShardHandle::spawn_with(settings, retention, root.get_cell()).await.unwrap();
        let log = Arc::new(InstantLog {
            machine: Arc::new(handle.machine()),
            entries: AtomicU64::new(0),
            term: AtomicU64::new(1),
            version: AtomicU64::new(ClusterVersion::LATEST.get().into()),
            leads: AtomicBool::new(leads),
            looks: AtomicU64::new(0),
            may_answer: AtomicBool::new(true),
            other: AtomicU64::new(7),
            handing_over: AtomicBool::new(false),
            lapsed: AtomicBool::new(false),
            has_rejected: AtomicBool::new(false),
            stalled: AtomicBool::new(false),
            moved: Arc::default(),
            newest: parking_lot::Mutex::default(),
            payloads: parking_lot::Mutex::default(),
        });
        handle.attach(log.clone());
        Self { handle, log, time, snapshots, dir }
    }

    pub(crate) async fn ask(&self, id: u128, body: CommandBody) -> Answer {
        self.ask_until(NEVER, id, body).await
    }

    pub(crate) async fn ask_until(
        &self,
        wanted_until_ms: u64,
        id: u128,
        body: CommandBody,
    ) -> Answer {
        self.ask_trip("trip", wanted_until_ms, id, body).await
    }

    pub(crate) async fn ask_trip(
        &self,
        trip: &str,
        wanted_until_ms: u64,
        id: u128,
        body: CommandBody,
    ) -> Answer {
        self.ask_together(trip, wanted_until_ms, [(id, body)]).await.remove(0)
    }

    /// Commands that reach the shard in one message.
    pub(crate) async fn ask_together(
        &self,
        trip: &str,
        wanted_until_ms: u64,
        commands: impl IntoIterator<Item = (u128, CommandBody)>,
    ) -> Vec<Answer> {
        let ask = |(id, body)| {
            let (sender, answer) = oneshot::channel();
            let sink = Arc::new(One(parking_lot::Mutex::new(Some(sender))));
            let command = Command { id: CommandId::from_u128(id).unwrap(), body };
            let trip = TripId::new(trip).unwrap();
            let waiter = Waiter { sink, tag: 0 };
            (CommandRequest { trip, command, waiter, resent: false, wanted_until_ms }, answer)
        };
        let (requests, answers): (_, Vec<_>) = commands.into_iter().map(ask).unzip();
        self.handle.admit(requests);
        let answers = futures::future::try_join_all(answers);
        tokio::time::timeout(DEADLINE, answers).await.unwrap().unwrap()
    }

    pub(crate) async fn hold(&self, id: u128, seat: &str) -> Answer {
        self.ask(id, hold_of(seat)).await
    }

    /// Writes a snapshot of the shard.
    pub(crate) async fn snapshot(&self) {
        let machine = self.handle.machine();
        let writer = self.snapshots.begin().await.unwrap();
        let writer = machine.write_snapshot(writer).await.unwrap();
        writer.commit(Manifest::default()).await.unwrap();
        machine.snapshot_done(true);
    }

    pub(crate) fn entries(&self) -> u64 {
        self.log.entries.load(Ordering::SeqCst)
    }

    pub(crate) async fn audit(&self) -> Audit {
        let mark = self.handle.start_audit().await.unwrap();
        self.wait_for("the audit has seen every trip", async |rig| {
            rig.handle.audit(mark).await.is_some()
        })
        .await;
        self.handle.audit(mark).await.unwrap()
    }

    /// Polls without backoff, because some conditions advance the clock with each call.
    pub(crate) async fn wait_for(&self, what: &str, mut holds: impl AsyncFnMut(&Self) -> bool) {
        let until_it_holds = async {
            while !holds(self).await {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        assert!(tokio::time::timeout(DEADLINE, until_it_holds).await.is_ok(), "timed out: {what}");
    }
}

pub(crate) fn trip() -> Open {
    let zone = ZoneSpec { name: "all".into(), kind: ZoneKind::Numbered };
    let seat = |name: &str| SeatSpec {
        name: name.into(),
        zone: Default::default(),
        deck: 0,
        attributes: Default::default(),
    };
    let spec = LayoutSpec {
        zones: vec![zone],
        seats: ["1A", "1B", "1C", "1D"].map(seat).into(),
        rows: Vec::new(),
    };
    let stop = |name: &str| Stop {
        name: name.into(),
        arrives_at: None,
        departs_at: None,
        boarding: true,
        alighting: true,
    };
    Open {
        title: "trip".into(),
        stops: [stop("A"), stop("B")].into(),
        layout: Arc::new(Layout::new(spec).unwrap()),
        rules: Rules::default(),
    }
}

pub(crate) fn other_layout() -> Arc<Layout> {
    let spec = trip().layout.spec().clone();
    let seats = spec.seats.iter().take(2).cloned().collect();
    Arc::new(Layout::new(LayoutSpec { seats, ..spec }).unwrap())
}

pub(crate) fn hold_of(seat: &str) -> CommandBody {
    hold(Seats::Names([seat.into()].into()))
}

pub(crate) fn hold_of_number(seat: u32) -> CommandBody {
    hold(Seats::Numbers([SeatNo::new(seat)].as_slice().into()))
}

fn hold(seats: Seats) -> CommandBody {
    let buyer = BuyerId::new("alice").unwrap();
    CommandBody::Hold(Hold { buyer, seats, legs: Span::Whole, ttl_ms: 60_000 })
}

pub(crate) fn is_held(answer: &Answer) -> bool {
    matches!(answer, Answer::Decided { outcome: Ok(Reply::Held(_)), .. })
}

pub(crate) fn expiry(answer: &Answer) -> Timestamp {
    match answer {
        Answer::Decided { outcome: Ok(Reply::Held(held)), .. } => held.expires_at,
        other => panic!("not held: {other:?}"),
    }
}

pub(crate) fn is_taken(answer: &Answer) -> bool {
    matches!(answer, Answer::Decided { outcome: Err(Refusal::SeatsTaken(_)), .. })
}
