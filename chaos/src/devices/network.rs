//! A simulated network that delays, drops, duplicates and reorders messages and cuts links in
//! either direction.
//!
//! A unary call is one message each way. Streams behave like TCP: frames stay in order, loss causes
//! retransmission delay, and a long partition breaks the stream.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;

use super::rng::SeededRng;

/// The node id that represents all clients.
pub const CLIENTS: u64 = 0;

/// TCP retransmission timeout.
const RETRANSMIT: Duration = Duration::from_millis(200);

/// Maximum segment loss in per mille, so that streams always make progress.
const MOST_RESENT: u64 = 500;

/// Keep-alive timeout: a link cut for this long breaks its streams.
pub(crate) const KEEP_ALIVE: Duration = Duration::from_secs(4);

/// Latency, loss and duplication that apply to all links.
#[derive(Clone, Copy, Debug)]
pub struct Conditions {
    /// Minimum one-way latency in milliseconds.
    pub delay_min_ms: u64,
    /// Maximum one-way latency in milliseconds.
    pub delay_max_ms: u64,
    /// Messages that are lost, per mille.
    pub lost: u64,
    /// Messages that arrive twice, per mille.
    pub repeated: u64,
}

impl Conditions {
    /// A millisecond each way, and nothing is lost.
    pub const FAIR: Self = Self { delay_min_ms: 1, delay_max_ms: 1, lost: 0, repeated: 0 };
}

/// Message counters.
#[derive(Clone, Copy, Debug, Default)]
pub struct NetworkStats {
    /// Messages and frames sent.
    pub sent: u64,
    /// Dropped or retransmitted.
    pub lost: u64,
    /// Arrived twice.
    pub repeated: u64,
    /// Stopped by a cut link.
    pub cut: u64,
    /// Delivered out of order.
    pub reordered: u64,
}

/// One run of a node's process, from start to exit. Clones share state.
#[derive(Clone, Debug)]
pub struct Incarnation(Arc<AtomicBool>);

impl Incarnation {
    /// Creates a running incarnation.
    #[must_use]
    pub fn begin() -> Self {
        Self(Arc::new(AtomicBool::new(true)))
    }

    /// Whether the process is still running.
    #[must_use]
    pub fn goes_on(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    /// Marks the process as exited.
    pub fn end(&self) {
        self.0.store(false, Ordering::Relaxed);
    }
}

/// The network. `E` is the endpoint that each node exposes.
pub struct Network<E> {
    state: Mutex<State<E>>,
    /// Notified when a link, process or stream changes state.
    changed: Notify,
}

struct State<E> {
    rng: SeededRng,
    conditions: Conditions,
    links: BTreeMap<(u64, u64), Link>,
    up: BTreeMap<u64, (Incarnation, E)>,
    /// Paused nodes, which neither send nor receive.
    paused: BTreeSet<u64>,
    census: NetworkStats,
}

#[derive(Clone, Copy, Debug, Default)]
struct Link {
    cut: bool,
    /// Added latency per message.
    clogged_ms: u64,
    /// Loss in per mille, on top of the network-wide rate.
    lost: u64,
    /// How long every message occupies the link, in milliseconds.
    each_ms: u64,
    /// When the last message has passed the link.
    free_at: Option<Instant>,
    /// Reset count; streams opened at a lower count are broken.
    resets: u64,
    /// Heal count; healing delivers delayed frames immediately.
    mends: u64,
    /// Latest arrival time of any message sent.
    last_arrival: Option<Instant>,
}

impl<E: Clone> Network<E> {
    /// Creates a healthy network.
    #[must_use]
    pub fn new(rng: SeededRng) -> Arc<Self> {
        let state = State {
            rng,
            conditions: Conditions::FAIR,
            links: BTreeMap::new(),
            up: BTreeMap::new(),
            paused: BTreeSet::new(),
            census: NetworkStats::default(),
        };
        Arc::new(Self { state: Mutex::new(state), changed: Notify::new() })
    }

    /// Registers a node's endpoint.
    pub fn listen(&self, node: u64, life: Incarnation, endpoint: E) {
        self.state.lock().up.insert(node, (life, endpoint));
        self.changed.notify_waiters();
    }

    /// Removes a node's endpoint, so that connections are refused immediately.
    pub fn gone(&self, node: u64) {
        let mut state = self.state.lock();
        state.up.remove(&node);
        state.paused.remove(&node);
        drop(state);
        self.changed.notify_waiters();
    }

    /// Pauses or resumes a node. Its traffic waits while it is paused.
    pub fn pause(&self, node: u64, paused: bool) {
        let mut state = self.state.lock();
        if paused {
            state.paused.insert(node)
        } else {
            state.paused.remove(&node)
        };
        drop(state);
        self.changed.notify_waiters();
    }

    /// Waits until the node is not paused.
    pub async fn awake(&self, node: u64) {
        loop {
            let changed = self.changed.notified();
            if !self.state.lock().paused.contains(&node) {
                return;
            }
            changed.await;
        }
    }

    /// The node's endpoint, if it is running.
    pub fn at(&self, node: u64) -> Option<(Incarnation, E)> {
        self.state.lock().up.get(&node).cloned()
    }

    /// Sets the network-wide conditions.
    pub fn set_conditions(&self, conditions: Conditions) {
        self.state.lock().conditions = conditions;
    }

    /// Cuts a link in one direction.
    pub fn cut(&self, from: u64, to: u64) {
        self.change(from, to, |link| link.cut = true);
    }

    /// Adds latency to a link.
    pub fn clog(&self, from: u64, to: u64, ms: u64) {
        self.change(from, to, |link| link.clogged_ms = ms);
    }

    /// Sets a link's loss rate.
    pub fn lose(&self, from: u64, to: u64, per_mille: u64) {
        self.change(from, to, |link| link.lost = per_mille);
    }

    /// Limits a link to one message per `each_ms`.
    pub fn trickle(&self, from: u64, to: u64, each_ms: u64) {
        self.change(from, to, |link| link.each_ms = each_ms);
    }

    /// Heals the given links.
    pub fn mend_ways(&self, ways: &[(u64, u64)]) {
        ways.iter().for_each(|&(from, to)| self.change(from, to, Link::mend));
    }

    fn change(&self, from: u64, to: u64, change: impl FnOnce(&mut Link)) {
        change(self.state.lock().links.entry((from, to)).or_default());
        self.changed.notify_waiters();
    }

    /// Whether a link is cut.
    pub fn is_cut(&self, from: u64, to: u64) -> bool {
        self.link(from, to).cut
    }

    /// Whether all `nodes` run, and no link delays or loses messages.
    pub(crate) fn is_healthy(&self, nodes: u64) -> bool {
        let state = self.state.lock();
        state.up.len() as u64 == nodes
            && state.paused.is_empty()
            && (state.conditions.delay_max_ms, state.conditions.lost) == (1, 0)
            && state.links.values().all(|it| !it.cut && it.clogged_ms + it.lost + it.each_ms == 0)
    }

    /// Breaks every stream between two nodes.
    pub fn reset(&self, a: u64, b: u64) {
        let mut state = self.state.lock();
        for way in [(a, b), (b, a)] {
            state.links.entry(way).or_default().resets += 1;
        }
        drop(state);
        self.changed.notify_waiters();
    }

    /// Heals all links and resumes all nodes.
    pub fn mend(&self) {
        let mut state = self.state.lock();
        state.conditions = Conditions::FAIR;
        state.links.values_mut().for_each(Link::mend);
        state.paused.clear();
        drop(state);
        self.changed.notify_waiters();
    }

    /// The message counters.
    pub fn census(&self) -> NetworkStats {
        self.state.lock().census
    }

    /// Arrival times of a message: none if it is lost, two if it is duplicated.
    pub fn send(&self, from: u64, to: u64) -> Vec<Instant> {
        let state = &mut *self.state.lock();
        state.census.sent += 1;
        let link = state.links.entry((from, to)).or_default();
        if link.cut {
            state.census.cut += 1;
            return Vec::new();
        }
        if state.rng.per_mille(state.conditions.lost + link.lost) {
            state.census.lost += 1;
            return Vec::new();
        }
        let copies = 1 + u64::from(state.rng.per_mille(state.conditions.repeated));
        state.census.repeated += copies - 1;
        (0..copies)
            .map(|_| {
                let arrival = Instant::now() + way(&mut state.rng, state.conditions, link);
                state.census.reordered +=
                    u64::from(link.last_arrival.is_some_and(|last| arrival < last));
                link.last_arrival = link.last_arrival.max(Some(arrival));
                arrival
            })
            .collect()
    }

    /// When a frame of a stream arrives, after the frame before it.
    pub(crate) fn send_in_order(&self, from: u64, to: u64, before: Arrival) -> Arrival {
        let state = &mut *self.state.lock();
        state.census.sent += 1;
        let link = state.links.entry((from, to)).or_default();
        let now = Instant::now();
        let mends = link.mends;
        let after = if before.mends == mends { before.at } else { now };
        let mut takes = way(&mut state.rng, state.conditions, link);
        while state.rng.per_mille((state.conditions.lost + link.lost).min(MOST_RESENT)) {
            state.census.lost += 1;
            takes += RETRANSMIT;
        }
        Arrival { at: after.max(now + takes), mends }
    }

    /// Completes when a frame of a stream arrives.
    pub(crate) async fn arrived(&self, from: u64, to: u64, arrival: Arrival) {
        let mends = async {
            loop {
                let changed = self.changed.notified();
                if self.link(from, to).mends != arrival.mends {
                    return;
                }
                changed.await;
            }
        };
        // A timeout is the normal arrival.
        let _ = tokio::time::timeout_at(arrival.at, mends).await;
    }

    fn link(&self, from: u64, to: u64) -> Link {
        self.state.lock().links.get(&(from, to)).copied().unwrap_or_default()
    }

    /// Waits until the link is up. Returns `false` if the keep-alive timeout expires first.
    pub(crate) async fn passable(&self, from: u64, to: u64) -> bool {
        let opens = async {
            let mut counted = false;
            loop {
                let changed = self.changed.notified();
                {
                    let mut state = self.state.lock();
                    if !state.links.get(&(from, to)).is_some_and(|link| link.cut) {
                        return;
                    }
                    state.census.cut += u64::from(!std::mem::replace(&mut counted, true));
                }
                changed.await;
            }
        };
        tokio::time::timeout(KEEP_ALIVE, opens).await.is_ok()
    }

    /// How often the streams between two nodes have been reset.
    pub(crate) fn resets(&self, from: u64, to: u64) -> u64 {
        self.link(from, to).resets
    }

    /// Completes when the streams from one to another are broken: by a reset after `resets`, or
    /// because one of the two processes has ended.
    pub(crate) async fn broken(&self, from: u64, to: u64, resets: u64, lives: &[Incarnation; 2]) {
        loop {
            let changed = self.changed.notified();
            if self.resets(from, to) != resets || lives.iter().any(|life| !life.goes_on()) {
                return;
            }
            changed.await;
        }
    }
}

impl Link {
    /// Clears all faults. Streams that were reset stay broken.
    fn mend(&mut self) {
        let Self { resets, last_arrival, .. } = *self;
        *self = Self { resets, mends: self.mends + 1, last_arrival, ..Self::default() };
    }
}

/// Arrival time of a stream frame, unless its link is healed earlier.
#[derive(Clone, Copy)]
pub struct Arrival {
    at: Instant,
    /// The link's heal count when the frame was sent.
    mends: u64,
}

impl Arrival {
    /// The initial value for a stream that has sent no frame.
    #[must_use]
    pub fn first() -> Self {
        Self { at: Instant::now(), mends: 0 }
    }
}

/// Transit time of a message sent now.
fn way(rng: &mut SeededRng, conditions: Conditions, link: &mut Link) -> Duration {
    let ms = rng.between(conditions.delay_min_ms, conditions.delay_max_ms);
    let passes = if link.each_ms == 0 {
        Duration::ZERO
    } else {
        let now = Instant::now();
        let passed = link.free_at.unwrap_or(now).max(now) + Duration::from_millis(link.each_ms);
        link.free_at = Some(passed);
        passed - now
    };
    passes + Duration::from_millis(ms + link.clogged_ms)
}
