//! When rounds begin, and which shards take part.

use super::*;

const PACE: Duration = Duration::from_micros(PACE_MICROS);
const MAX_WAIT: Duration = Duration::from_millis(MAX_ROUND_WAIT_MS);

/// Three shards, on a clock that moves only while a round is awaited.
struct Node {
    rounds: Rounds,
    shards: [Backlog; 3],
    now: Instant,
}

impl Node {
    fn new() -> Self {
        let now = Instant::now();
        Self { rounds: Rounds::new(now), shards: Default::default(), now }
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
fn rounds_overlap_only_if_they_are_large() {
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
