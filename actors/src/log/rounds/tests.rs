//! When rounds begin, and which shards take part.

use std::sync::Arc;

use parking_lot::Mutex;

use super::*;
use crate::limits::MAX_ENTRIES_IN_FLIGHT;

const PACE: Duration = Duration::from_micros(PACE_MICROS);
const MAX_WAIT: Duration = Duration::from_millis(MAX_ROUND_WAIT_MS);

/// Three shards, on a clock that moves only while a round is awaited.
struct Node {
    rounds: Rounds,
    shards: [Backlog; 3],
    now: Instant,
    cpu: Arc<Mutex<Duration>>,
}

impl Node {
    fn new() -> Self {
        let now = Instant::now();
        let cpu = Arc::<Mutex<Duration>>::default();
        let used = Arc::clone(&cpu);
        let rounds = Rounds::new(Box::new(move || Some(*used.lock())), now);
        Self { rounds, shards: Default::default(), now, cpu }
    }

    /// Runs single commands until the node has measured this commit time and cost of a round.
    fn measure(&mut self, commit_time: Duration, cost: Duration) {
        for _ in 0..200 {
            self.admit(0, 1);
            self.propose();
            *self.cpu.lock() += cost;
            self.now += commit_time.max(cost);
            self.rounds.committed(commit_time);
            self.commit(0);
        }
    }

    /// Admits a command every `gap` while nothing commits, and counts the rounds until `end`.
    fn rounds_within(&mut self, gap: Duration, end: Duration) -> usize {
        let end = self.now + end;
        let mut rounds = 0;
        while self.now < end {
            self.admit(0, 1);
            if self.wait() == Some(Duration::ZERO) {
                rounds += self.propose().len();
            }
            self.now += gap;
        }
        rounds
    }

    fn report(&mut self, shard: usize, has_answered: bool) {
        self.rounds.report(shard as u64, self.shards[shard], has_answered, self.now);
    }

    fn admit(&mut self, shard: usize, commands: usize) {
        self.shards[shard].waiting += commands;
        self.report(shard, false);
    }

    fn commit(&mut self, shard: usize) {
        self.shards[shard].in_flight = 0;
        self.report(shard, false);
    }

    fn wait(&self) -> Option<Duration> {
        self.rounds.due().map(|due| due - self.now)
    }

    /// Waits for the next round and returns its shards.
    fn propose(&mut self) -> Vec<u64> {
        self.now += self.wait().expect("a round is due");
        let members = self.rounds.begin(self.now);
        for shard in members.iter().map(|&shard| shard as usize) {
            self.shards[shard].in_flight += std::mem::take(&mut self.shards[shard].waiting);
            self.report(shard, true);
        }
        members
    }
}

#[test]
fn shards_propose_together_once_the_last_round_has_ended() {
    let mut node = Node::new();
    assert_eq!(node.wait(), None);
    node.admit(0, 1);
    assert_eq!((node.wait(), node.propose()), (Some(Duration::ZERO), vec![0]));
    (0..3).for_each(|shard| node.admit(shard, 1));
    assert_eq!(node.wait(), Some(MAX_WAIT));
    node.commit(0);
    assert_eq!((node.wait(), node.propose()), (Some(Duration::ZERO), vec![0, 1, 2]));
    (0..3).for_each(|shard| node.commit(shard));
    assert!(node.wait().is_none() && node.rounds.shards.is_empty());
}

#[test]
fn a_stalled_shard_delays_the_others_only_once() {
    let mut node = Node::new();
    node.admit(0, 1);
    node.propose();
    (0..2).for_each(|shard| node.admit(shard, 1));
    assert_eq!((node.wait(), node.propose()), (Some(MAX_WAIT), vec![1]));
    node.commit(1);
    node.admit(1, 1);
    assert_eq!((node.wait(), node.propose()), (Some(Duration::ZERO), vec![1]));
}

#[test]
fn a_busy_node_waits_briefly_for_as_many_commands_as_before() {
    let mut node = Node::new();
    node.admit(0, BUSY_COMMANDS);
    node.propose();
    node.now += MAX_WAIT;
    node.commit(0);
    node.admit(1, BUSY_COMMANDS - 1);
    assert_eq!(node.wait(), Some(PACE), "counted from the end of the round");
    node.admit(2, 1);
    assert_eq!(node.wait(), Some(Duration::ZERO));
}

#[test]
fn without_measurements_rounds_overlap_only_if_they_are_large() {
    let mut node = Node::new();
    node.admit(0, 200);
    node.propose();
    node.admit(0, 199);
    assert_eq!(node.wait(), None, "fewer wait than are in flight");
    node.admit(0, 1);
    assert_eq!((node.wait(), node.propose()), (Some(Duration::ZERO), vec![0]));

    let mut node = Node::new();
    (0..2).for_each(|shard| node.admit(shard, 1));
    node.propose();
    node.admit(0, 2 * MIN_FOLLOWING_COMMANDS - 1);
    assert_eq!(node.wait(), None, "two shards need twice as many");
    node.admit(1, 1);
    assert_eq!(node.propose(), [0, 1]);
}

const MS: Duration = Duration::from_millis(1);

#[test]
fn while_commits_wait_for_the_network_every_command_is_proposed_at_once() {
    for commit_time in [3 * MS, 30 * MS] {
        let mut node = Node::new();
        node.measure(commit_time, MS / 5);
        assert_eq!(node.rounds_within(MS, commit_time), commit_time.as_millis() as usize);
    }
}

#[test]
fn overlapping_rounds_are_limited_by_their_cost_and_by_the_entries_in_flight() {
    let rounds = |cost| {
        let mut node = Node::new();
        node.measure(30 * MS, cost);
        node.rounds_within(MS / 2, 30 * MS)
    };
    assert!((10..=20).contains(&rounds(3 * MS)), "{}", rounds(3 * MS));
    assert!((48..=MAX_ENTRIES_IN_FLIGHT).contains(&rounds(MS / 100)), "{}", rounds(MS / 100));
}

#[test]
fn rounds_stop_overlapping_when_the_cpu_becomes_the_limit_and_resume_afterwards() {
    let mut node = Node::new();
    for (cost, expected) in [(MS / 5, 3), (3 * MS, 1), (MS / 5, 3)] {
        node.measure(3 * MS, cost);
        assert_eq!(node.rounds_within(MS, 3 * MS), expected, "{cost:?}");
        node.shards[0] = Backlog::default();
        node.report(0, false);
    }
}

#[test]
fn slow_commits_among_fast_ones_do_not_make_rounds_overlap() {
    let mut node = Node::new();
    node.measure(MS, MS);
    (0..20).for_each(|_| node.rounds.committed(50 * MS));
    assert_eq!(node.rounds_within(MS, 3 * MS), 1);
}

#[test]
fn only_a_lone_command_begins_its_own_round() {
    let mut node = Node::new();
    node.admit(0, 1);
    assert!(!node.rounds.begin_alone(1, node.now), "the command is another shard's");
    assert!(node.rounds.begin_alone(0, node.now));
    node.admit(1, 1);
    assert!(!node.rounds.begin_alone(1, node.now), "a round is running");

    let mut node = Node::new();
    node.admit(0, 4);
    node.propose();
    node.commit(0);
    node.admit(0, 1);
    assert!(!node.rounds.begin_alone(0, node.now), "the other callers are about to follow");
}

/// Runs callers that start in two groups, and that send again `think` after a reply, while the CPU
/// is the limit. Returns the size of each round and how long it waited after the previous one.
fn closed_loop(callers: usize, think: Duration, rounds: usize) -> Vec<(usize, Duration)> {
    const COMMIT: Duration = Duration::from_millis(1);
    let mut node = Node::new();
    let mut thinking = callers / 2;
    node.admit(0, callers - thinking);
    let run_round = |_| {
        let ended_at = node.now;
        if node.wait().is_none_or(|wait| wait >= think) {
            node.now += think;
            node.admit(0, std::mem::take(&mut thinking));
        }
        node.now = node.now.max(node.rounds.due().expect("commands wait"));
        node.rounds.begin(node.now);
        let size = std::mem::take(&mut node.shards[0].waiting);
        let waited = node.now - ended_at;
        node.shards[0].in_flight = size;
        node.report(0, true);
        node.admit(0, std::mem::replace(&mut thinking, size));
        node.now += COMMIT;
        *node.cpu.lock() += COMMIT;
        node.commit(0);
        (size, waited)
    };
    (0..rounds).map(run_round).collect()
}

#[test]
fn a_few_callers_in_a_closed_loop_come_to_share_one_round() {
    for callers in [2, 3, 4, 14] {
        let rounds = closed_loop(callers, PACE / 5, 100);
        assert!(rounds[..8].iter().all(|&(size, _)| size < callers), "{rounds:?}");
        assert!(rounds[10..].iter().all(|&round| round == (callers, PACE / 5)), "{rounds:?}");
    }
}

#[test]
fn slow_callers_in_a_closed_loop_are_rarely_waited_for() {
    let rounds = closed_loop(4, PACE * 3 / 2, 650);
    let waits = Vec::from_iter(rounds.iter().map(|&(_, wait)| wait).filter(|wait| !wait.is_zero()));
    assert_eq!(waits, [PACE; 10]);
}

#[test]
fn a_varying_number_of_commands_is_not_waited_for() {
    let mut node = Node::new();
    for arrivals in [1, 3, 2, 2, 2, 1, 4, 1, 1, 2].repeat(20) {
        node.admit(0, arrivals);
        assert_eq!(node.wait(), Some(Duration::ZERO));
        node.propose();
        node.commit(0);
    }
}
