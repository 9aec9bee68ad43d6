//! Runs the proposal rounds and ticks of a node's shards, so that they share their wake-ups.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use ractor::ActorRef;
use raft::{ProposeError, ShardLog};
use rustix::time::{ClockId, clock_gettime};
use tokio::runtime::Handle;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::{Instant, interval_at};

use super::ShardMessage;
use super::cpu_budget::CpuBudget;
use crate::limits::{
    AUDIT_CPU_PERCENT, AUDIT_STEP_MICROS, PASSIVATION_CPU_PERCENT, PASSIVATION_STEP_MICROS,
    SUMMARY_CPU_PERCENT, SUMMARY_STEP_MICROS, TICK_MS,
};
use crate::log::rounds::{Backlog, CpuClock, Rounds};

/// The scheduler of one node's shards. Its tasks end when the last clone and shard are gone.
#[derive(Clone)]
pub struct ShardScheduler {
    shared: Arc<Shared>,
    _tasks: Arc<JoinSet<()>>,
}

struct Shared {
    state: Mutex<State>,
    /// Wakes the task that runs the rounds.
    changed: Notify,
    audit_budget: CpuBudget,
    passivation_budget: CpuBudget,
    summary_budget: CpuBudget,
}

struct State {
    rounds: Rounds,
    actors: BTreeMap<u64, ActorRef<ShardMessage>>,
    next_member: u64,
    /// Sealed entries, bounded by each shard's in-flight limit.
    sealed: Vec<Proposal>,
    /// When the task looks at the rounds again without being woken.
    alarm: Option<Instant>,
}

/// A sealed entry on its way to the log.
pub(super) struct Proposal {
    pub(super) log: Arc<dyn ShardLog>,
    pub(super) term: u64,
    pub(super) id: u64,
    pub(super) payload: Bytes,
    /// Is told if the proposal fails.
    pub(super) actor: ActorRef<ShardMessage>,
}

/// One shard's registration with the scheduler.
pub(super) struct Member {
    scheduler: ShardScheduler,
    id: u64,
    reported: Backlog,
    /// The shortest commit time since the last report.
    commit_time: Option<Duration>,
}

impl ShardScheduler {
    /// Starts a scheduler on the current runtime, which should be that of the shard actors.
    #[must_use]
    pub fn start() -> Self {
        let state = State {
            rounds: Rounds::new(cpu_clock(), Instant::now()),
            actors: BTreeMap::new(),
            next_member: 0,
            sealed: Vec::new(),
            alarm: None,
        };
        let shared = Arc::new(Shared {
            state: Mutex::new(state),
            changed: Notify::new(),
            audit_budget: CpuBudget::new(AUDIT_STEP_MICROS, AUDIT_CPU_PERCENT),
            passivation_budget: CpuBudget::new(PASSIVATION_STEP_MICROS, PASSIVATION_CPU_PERCENT),
            summary_budget: CpuBudget::new(SUMMARY_STEP_MICROS, SUMMARY_CPU_PERCENT),
        });
        let mut tasks = JoinSet::new();
        tasks.spawn(Arc::clone(&shared).run_rounds());
        tasks.spawn(Arc::clone(&shared).run_ticks());
        Self { shared, _tasks: Arc::new(tasks) }
    }

    pub(super) fn join(self, actor: ActorRef<ShardMessage>) -> Member {
        let mut state = self.shared.state.lock();
        let id = state.next_member;
        state.next_member += 1;
        state.actors.insert(id, actor);
        drop(state);
        Member { scheduler: self, id, reported: Backlog::default(), commit_time: None }
    }
}

/// Rounds overlap while the node uses less than one core, or half of one if it has one worker. More
/// cores do not raise this, because one thread replicates all rounds. Simulations have no CPU time.
fn cpu_clock() -> CpuClock {
    if raft::runtime::is_simulated() {
        return Box::new(|| None);
    }
    let workers = Handle::current().metrics().num_workers().min(2) as u32;
    let used = || Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).ok();
    Box::new(move || Some(used()? * 2 / workers))
}

impl Member {
    pub(super) fn audit_budget(&self) -> &CpuBudget {
        &self.scheduler.shared.audit_budget
    }

    pub(super) fn passivation_budget(&self) -> &CpuBudget {
        &self.scheduler.shared.passivation_budget
    }

    pub(super) fn summary_budget(&self) -> &CpuBudget {
        &self.scheduler.shared.summary_budget
    }

    /// Notes the time from proposing an entry to applying it, for the next report.
    pub(super) fn committed(&mut self, time: Duration) {
        self.commit_time = Some(self.commit_time.map_or(time, |other| other.min(time)));
    }

    /// Reports the shard's backlog after it has handled a message. Returns whether that began a
    /// round for this shard alone, which it must answer.
    #[must_use]
    pub(super) fn report(&mut self, backlog: Backlog) -> bool {
        backlog != self.reported && self.update(backlog, false, None)
    }

    /// Answers [`ShardMessage::Propose`].
    pub(super) fn answer(&mut self, proposal: Option<Proposal>, backlog: Backlog) {
        self.update(backlog, true, proposal);
    }

    fn update(&mut self, backlog: Backlog, has_answered: bool, proposal: Option<Proposal>) -> bool {
        self.reported = backlog;
        let shared = &self.scheduler.shared;
        let mut state = shared.state.lock();
        let now = Instant::now();
        if let Some(commit_time) = self.commit_time.take() {
            state.rounds.committed(commit_time);
        }
        state.rounds.report(self.id, backlog, has_answered, now);
        state.sealed.extend(proposal);
        if !has_answered && state.rounds.begin_alone(self.id, now) {
            return true;
        }
        // The timer can be a millisecond late.
        let is_earlier = |due: Instant| due <= now || state.alarm.is_none_or(|alarm| due < alarm);
        let is_sendable =
            !state.sealed.is_empty() && state.rounds.sealing_until().is_none_or(is_earlier);
        if is_sendable || state.rounds.due().is_some_and(is_earlier) {
            shared.changed.notify_one();
        }
        false
    }
}

impl Drop for Member {
    fn drop(&mut self) {
        self.answer(None, Backlog::default());
        self.scheduler.shared.state.lock().actors.remove(&self.id);
    }
}

impl Shared {
    async fn run_rounds(self: Arc<Self>) {
        let mut timer = pin!(tokio::time::sleep(Duration::ZERO));
        loop {
            if !self.state.lock().rounds.is_light() {
                // Commands that have arrived join the round, and all its shards seal their entries.
                run_other_tasks().await;
            }
            let (sealed, alarm) = self.step(Instant::now());
            // All are queued before any is sent, so that shards of one group share an entry.
            for sent in Vec::from_iter(sealed.iter().map(Proposal::send)) {
                sent.await;
            }
            if let Some(alarm) = alarm.filter(|&alarm| alarm != timer.deadline()) {
                timer.as_mut().reset(alarm);
            }
            tokio::select! {
                biased;
                () = self.changed.notified() => {}
                () = &mut timer, if alarm.is_some() => {}
            }
        }
    }

    /// Begins a round if one is due. Returns the sealed entries and when the next round is due.
    fn step(&self, now: Instant) -> (Vec<Proposal>, Option<Instant>) {
        let state = &mut *self.state.lock();
        let is_due = state.rounds.due().is_some_and(|due| due <= now);
        if let Some(until) = state.rounds.sealing_until().filter(|&until| now < until)
            && !state.sealed.is_empty()
        {
            state.alarm = Some(until);
            return (Vec::new(), state.alarm);
        }
        if is_due {
            for actor in state.rounds.begin(now).iter().filter_map(|id| state.actors.get(id)) {
                // A stopped actor leaves the round when its member is dropped.
                let _ = actor.cast(ShardMessage::Propose);
            }
        }
        state.alarm = state.rounds.due();
        (std::mem::take(&mut state.sealed), state.alarm)
    }

    async fn run_ticks(self: Arc<Self>) {
        let period = Duration::from_millis(TICK_MS);
        let mut ticks = interval_at(Instant::now() + period, period);
        loop {
            ticks.tick().await;
            for actor in self.state.lock().actors.values() {
                // The actor may have stopped.
                let _ = actor.cast(ShardMessage::Tick);
            }
        }
    }
}

impl Proposal {
    fn send(&self) -> impl Future<Output = ()> {
        let id = self.id;
        let actor = self.actor.clone();
        let failed = move |error| {
            // The actor may have stopped.
            let _ = actor.cast(ShardMessage::ProposalFailed { proposal: id, error });
        };
        let sent = self.log.propose(self.term, self.payload.clone(), Box::new(failed.clone()));
        async move {
            if sent.await.is_err() {
                failed(ProposeError::Unknown);
            }
        }
    }
}

/// Moves the task to the back of the run queue. `yield_now` would also poll for I/O.
pub(super) async fn run_other_tasks() {
    let mut has_yielded = false;
    std::future::poll_fn(|cx| {
        if std::mem::replace(&mut has_yielded, true) {
            return Poll::Ready(());
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}
