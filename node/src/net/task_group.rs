//! Runs a connection and its pipelines as one task, so that a request stays on its thread.
//!
//! tokio keeps a chain of three wake-ups on one thread, and wakes another worker for the fourth.
//! As separate tasks, the connection, a pipeline's reader, the shard and the pipeline's writer need
//! four. A task that wakes itself, as hyper's streams do, also wakes another worker. Within a
//! group, futures wake each other without the runtime.

use std::panic::AssertUnwindSafe;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::time::{Duration, Instant};

use futures::FutureExt as _;
use futures::future::BoxFuture;
use futures::task::AtomicWaker;
use tokio::sync::mpsc;

/// Futures per group. Further ones become tasks of their own.
const MAX_MEMBERS: usize = 32;

/// Passes over the woken members before the group lets other tasks run.
const MAX_PASSES: usize = 4;

/// The bit of the first member.
const CONNECTION: u64 = 1;

/// The bits of [`Woken::bits`] above those of the members.
const SPAWNED: u64 = 1 << MAX_MEMBERS;
const RUNNING: u64 = SPAWNED << 1;

type Work = BoxFuture<'static, ()>;

/// Adds futures to a group.
#[derive(Clone)]
pub(crate) struct Spawner(mpsc::UnboundedSender<Work>);

impl Spawner {
    /// Runs `work` in the group, or as a task of its own if the group is full or has ended.
    pub(crate) fn spawn(&self, work: impl Future<Output = ()> + Send + 'static) {
        // A panic ends only this future, as it would end only its task.
        let work = AssertUnwindSafe(work).catch_unwind().map(drop);
        if let Err(refused) = self.0.send(Box::pin(work)) {
            tokio::spawn(refused.0);
        }
    }
}

/// Futures that share a task. The first one is the connection.
pub(super) struct TaskGroup {
    members: Vec<Member>,
    spawned: mpsc::UnboundedReceiver<Work>,
    spawned_waker: Waker,
    woken: Arc<Woken>,
}

struct Member {
    work: Option<Work>,
    waker: Waker,
}

#[derive(Default)]
struct Woken {
    bits: AtomicU64,
    task: AtomicWaker,
}

struct BitWaker(Arc<Woken>, u64);

impl Wake for BitWaker {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        if self.0.bits.fetch_or(self.1, Ordering::AcqRel) & RUNNING == 0 {
            self.0.task.wake();
        }
    }
}

impl Woken {
    fn waker(self: &Arc<Self>, bit: u64) -> Waker {
        Waker::from(Arc::new(BitWaker(Arc::clone(self), bit)))
    }

    /// Takes the set bits, and marks the group as running or not.
    fn take(&self, running: u64) -> u64 {
        self.bits.swap(running, Ordering::AcqRel) & !RUNNING
    }
}

impl TaskGroup {
    pub(super) fn new() -> (Self, Spawner) {
        let (spawner, spawned) = mpsc::unbounded_channel();
        let woken = Arc::new(Woken { bits: AtomicU64::new(SPAWNED), task: AtomicWaker::new() });
        let group =
            Self { members: Vec::new(), spawned, spawned_waker: woken.waker(SPAWNED), woken };
        (group, Spawner(spawner))
    }

    /// Runs until all members have ended. For `poll_for` after any of them has run, the thread
    /// polls for I/O instead of sleeping.
    pub(super) async fn run(mut self, poll_for: Duration) {
        let mut polls_until = Instant::now();
        std::future::poll_fn(|cx| {
            let has_run = self.run_woken(cx);
            if has_run && self.members.iter().all(|member| member.work.is_none()) {
                return Poll::Ready(());
            }
            if !poll_for.is_zero() {
                let now = Instant::now();
                polls_until = if has_run { now + poll_for } else { polls_until };
                if now < polls_until {
                    // Wakes this task after the runtime has run its other tasks and polled for I/O.
                    let _ = pin!(tokio::task::yield_now()).poll(cx);
                }
            }
            Poll::Pending
        })
        .await;
        self.spawned.close();
        while let Some(work) = self.spawned.recv().await {
            tokio::spawn(work);
        }
    }

    /// Polls the woken members, and those that they wake. Returns whether there were any.
    fn run_woken(&mut self, cx: &Context<'_>) -> bool {
        self.woken.task.register(cx.waker());
        let mut due = self.woken.take(RUNNING);
        let mut yielded = 0;
        let has_work = due != 0;
        for _ in 0..MAX_PASSES {
            if due & SPAWNED != 0 {
                due = due & !SPAWNED | self.adopt_spawned();
            }
            // The connection comes last, to send all replies in one write.
            for (index, member) in self.members.iter_mut().enumerate().rev() {
                let bit = 1 << index;
                if due & bit != 0 {
                    member.poll();
                    let woken = self.woken.take(RUNNING);
                    // The connection wakes itself to let other tasks run first. A stream does so
                    // with every reply, only because it reserves flow control capacity.
                    yielded |= woken & bit & CONNECTION;
                    due = (due & !bit | woken) & !yielded;
                }
            }
            if due == 0 {
                break;
            }
        }
        let remaining = self.woken.take(0) | due | yielded;
        if remaining != 0 {
            self.woken.bits.fetch_or(remaining, Ordering::AcqRel);
            cx.waker().wake_by_ref();
        }
        has_work
    }

    /// Makes the spawned futures members, and returns their bits.
    fn adopt_spawned(&mut self) -> u64 {
        let mut cx = Context::from_waker(&self.spawned_waker);
        let mut bits = 0;
        while let Poll::Ready(Some(work)) = self.spawned.poll_recv(&mut cx) {
            let free = self.members.iter().position(|member| member.work.is_none());
            let index = free.unwrap_or(self.members.len());
            if index == MAX_MEMBERS {
                tokio::spawn(work);
                continue;
            }
            if free.is_none() {
                self.members.push(Member { work: None, waker: self.woken.waker(1 << index) });
            }
            self.members[index].work = Some(work);
            bits |= 1 << index;
        }
        bits
    }
}

impl Member {
    fn poll(&mut self) {
        let mut cx = Context::from_waker(&self.waker);
        self.work.take_if(|work| work.as_mut().poll(&mut cx).is_ready());
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicUsize;

    use tokio::sync::oneshot;

    use super::*;

    /// Runs a group as a task, and counts how often the runtime polls it.
    fn start(
        group: TaskGroup,
        poll_for: Duration,
    ) -> (tokio::task::JoinHandle<()>, Arc<AtomicUsize>) {
        let polls = Arc::new(AtomicUsize::new(0));
        let mut run = group.run(poll_for).boxed();
        let counted = Arc::clone(&polls);
        let task = tokio::spawn(std::future::poll_fn(move |cx| {
            counted.fetch_add(1, Ordering::Relaxed);
            run.poll_unpin(cx)
        }));
        (task, polls)
    }

    #[tokio::test]
    async fn streams_wake_themselves_and_others_within_one_poll() {
        let (group, spawner) = TaskGroup::new();
        let (ask, asked) = oneshot::channel();
        let (answer, answered) = oneshot::channel();
        spawner.spawn(async move {
            ask.send(()).unwrap();
            answered.await.unwrap();
        });
        spawner.spawn(async move {
            asked.await.unwrap();
            answer.send(()).unwrap();
            let mut is_woken = false;
            std::future::poll_fn(|cx| {
                if std::mem::replace(&mut is_woken, true) {
                    return Poll::Ready(());
                }
                cx.waker().wake_by_ref();
                Poll::Pending
            })
            .await;
        });
        let (task, polls) = start(group, Duration::ZERO);
        task.await.unwrap();
        assert_eq!(polls.load(Ordering::Relaxed), 1);
    }

    #[tokio::test]
    async fn a_connection_that_wakes_itself_lets_other_tasks_run() {
        let (group, spawner) = TaskGroup::new();
        let (done, mut is_done) = oneshot::channel();
        let mut polls = 0;
        spawner.spawn(std::future::poll_fn(move |cx| {
            polls += 1;
            if polls == 1 {
                cx.waker().wake_by_ref();
                return Poll::Pending;
            }
            is_done.try_recv().expect("the other task has run");
            Poll::Ready(())
        }));
        let (task, _) = start(group, Duration::ZERO);
        tokio::spawn(async move { done.send(()) });
        task.await.unwrap();
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn no_future_and_no_wake_up_from_another_thread_is_lost() {
        let (group, spawner) = TaskGroup::new();
        let mut callers = tokio::task::JoinSet::new();
        let mut add_echo = || {
            let (requests, mut incoming) = mpsc::channel::<oneshot::Sender<()>>(1);
            spawner.spawn(async move {
                while let Some(reply) = incoming.recv().await {
                    reply.send(()).unwrap();
                }
            });
            callers.spawn(async move {
                for _ in 0..500 {
                    let (reply, replied) = oneshot::channel();
                    requests.send(reply).await.unwrap();
                    replied.await.unwrap();
                }
            });
        };
        (0..MAX_MEMBERS + 3).for_each(|_| add_echo());
        start(group, Duration::ZERO).0.await.unwrap();
        add_echo();
        assert_eq!(callers.join_all().await.len(), MAX_MEMBERS + 4);
    }

    #[tokio::test]
    async fn a_panic_ends_only_its_member() {
        let (group, spawner) = TaskGroup::new();
        let (done, is_done) = oneshot::channel();
        spawner.spawn(async move { done.send(()).unwrap() });
        spawner.spawn(async { panic!("on purpose") });
        start(group, Duration::ZERO).0.await.unwrap();
        is_done.await.unwrap();
    }

    #[tokio::test]
    async fn an_idle_group_stops_polling() {
        for (poll_for, does_poll) in [(Duration::ZERO, false), (Duration::from_millis(200), true)] {
            let (group, spawner) = TaskGroup::new();
            spawner.spawn(std::future::pending());
            let (task, polls) = start(group, poll_for);
            tokio::task::yield_now().await;
            tokio::time::sleep(poll_for).await;
            for _ in 0..3 {
                tokio::task::yield_now().await;
            }
            let before = polls.load(Ordering::Relaxed);
            tokio::time::sleep(Duration::from_millis(20)).await;
            assert_eq!((before > 1, polls.load(Ordering::Relaxed)), (does_poll, before));
            task.abort();
        }
    }
}
