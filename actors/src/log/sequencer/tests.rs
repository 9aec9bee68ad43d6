//! The limits and deadlines of the commands that wait for an entry.

use std::sync::Arc;

use super::*;
use crate::limits::{MAX_WAIT_AGAIN_MS, MIN_FOLLOWING_COMMANDS};
use crate::request::{Answer, AnswerSink};

struct NullSink;

impl AnswerSink for NullSink {
    fn answer(&self, _tag: u32, _answer: Answer) {}
}

fn push(sequencer: &mut Sequencer, now_ms: u64, has_waiter: bool) -> Result<(), Failure> {
    push_within(sequencer, QueueTiming::without_deadline(now_ms, MAX_WAIT_MS), has_waiter)
}

fn push_within(
    sequencer: &mut Sequencer,
    timing: QueueTiming,
    has_waiter: bool,
) -> Result<(), Failure> {
    let trip = TripId::new("trip").expect("a word is a trip id");
    let waiter = has_waiter.then(|| Waiter { sink: Arc::new(NullSink), tag: 0 });
    let pushed = sequencer.push(timing, &trip, &[1; 18], waiter);
    pushed.map_err(|(_, failure)| failure)
}

#[test]
fn a_shard_rejects_commands_while_its_oldest_has_waited_too_long() {
    let mut sequencer = Sequencer::new(7);
    push(&mut sequencer, 1_000, true).expect("the queue is empty");
    push(&mut sequencer, 999 + MAX_WAIT_MS, true).expect("the first has not waited for long");
    let refused = push(&mut sequencer, 1_000 + MAX_WAIT_MS, true);
    assert_eq!(refused, Err(Failure::Overloaded));
    push(&mut sequencer, 1_000 + MAX_WAIT_MS, false).expect("internal commands are exempt");
    let mut again = |now_ms| {
        push_within(&mut sequencer, QueueTiming::without_deadline(now_ms, MAX_WAIT_AGAIN_MS), true)
    };
    again(1_000 + MAX_WAIT_MS).expect("retries have a higher limit");
    assert_eq!(again(1_000 + MAX_WAIT_AGAIN_MS), Err(Failure::Overloaded));
    sequencer.next(Default::default).expect("an entry");
    push(&mut sequencer, 1_000 + MAX_WAIT_MS, true).expect("the queue is empty again");
}

#[test]
fn no_entry_exceeds_the_limit_of_the_log() {
    let mut sequencer = Sequencer::new(1);
    sequencer.raise_version(ClusterVersion::LATEST);
    sequencer.history.wanted = u64::MAX;
    sequencer.idempotency_window_ms = u64::MAX;
    sequencer.max_payload_bytes = FRAMING_BYTES + 10;
    assert_eq!(push(&mut sequencer, 0, true), Err(Failure::TooLarge));
    for limit in 150..400 {
        sequencer.max_payload_bytes = limit;
        (0..50).for_each(|_| push(&mut sequencer, 0, true).unwrap());
        let mut commands = 0;
        while let Some((proposal, payload)) = sequencer.next(Default::default) {
            assert!(payload.len() <= limit, "{} of {limit}", payload.len());
            commands += sequencer.complete(proposal).unwrap().waiters.len();
        }
        assert_eq!(commands, 50);
    }
}

#[test]
fn many_entries_are_in_flight_only_while_they_are_small() {
    let entries_in_flight = |commands: usize| {
        let mut sequencer = Sequencer::new(1);
        loop {
            (0..commands).for_each(|_| push(&mut sequencer, 0, true).unwrap());
            if sequencer.next(Default::default).is_none() {
                assert_eq!(sequencer.backlog().waiting, 0, "it must not ask for a round");
                return sequencer.in_flight();
            }
        }
    };
    assert_eq!(entries_in_flight(1), MAX_ENTRIES_IN_FLIGHT);
    assert_eq!(entries_in_flight(MAX_ENTRY_COMMANDS / 8), 8);
    assert_eq!(entries_in_flight(MAX_ENTRY_COMMANDS), MAX_LARGE_ENTRIES_IN_FLIGHT);
}

#[test]
fn a_shard_whose_commits_have_stalled_soon_refuses_commands() {
    let mut sequencer = Sequencer::new(1);
    let refused_at = (0..).step_by(50).find(|&now_ms| {
        let is_refused = push(&mut sequencer, now_ms, true).is_err();
        sequencer.next(|| Stamp { at: Timestamp::default(), micros: now_ms * 1_000 });
        is_refused
    });
    assert_eq!(refused_at, Some(2 * MAX_WAIT_MS + 50));
}

#[test]
fn entries_that_the_log_has_not_taken_keep_their_order() {
    let mut sequencer = Sequencer::new(1);
    let stamp = || Stamp { at: Timestamp::from_unix_ms(1), micros: 1 };
    let next = |sequencer: &mut Sequencer| sequencer.next(stamp);
    let mut sealed = Vec::new();
    for count in [1, MIN_FOLLOWING_COMMANDS, 2 * MIN_FOLLOWING_COMMANDS] {
        (0..count).for_each(|_| push(&mut sequencer, 5, true).expect("there is room"));
        sealed.push(next(&mut sequencer).expect("it is worth an entry"));
    }
    push(&mut sequencer, 6, true).expect("there is room");
    // The second entry is rejected before the first.
    for at in [1, 0, 2] {
        let (proposal, payload) = &sealed[at];
        sequencer.requeue(*proposal, EntryWriter::reopen(payload).expect("it has commands"));
    }
    assert_eq!((sequencer.in_flight(), sequencer.waiting()), (0, 3 * MIN_FOLLOWING_COMMANDS + 2));
    let mut counts = Vec::new();
    while let Some((proposal, payload)) = next(&mut sequencer) {
        let proposed = sequencer.complete(proposal).expect("it is under way");
        let reader = crate::log::entry::EntryReader::new(&payload).expect("it was sealed here");
        assert_eq!((reader.left(), reader.proposal), (proposed.waiters.len(), proposal));
        counts.push(reader.left());
    }
    assert_eq!(counts, [1, MIN_FOLLOWING_COMMANDS, 2 * MIN_FOLLOWING_COMMANDS, 1]);
}

#[test]
fn each_waiting_command_keeps_its_own_deadline() {
    let mut sequencer = Sequencer::new(1);
    let trip = TripId::new("trip").unwrap();
    for (tag, wanted_until_ms) in [(0, 30), (1, NEVER), (2, 20), (3, 31)] {
        let timing = QueueTiming { wanted_until_ms, ..QueueTiming::without_deadline(0, 250) };
        let waiter = Waiter { sink: Arc::new(NullSink), tag };
        assert!(sequencer.push(timing, &trip, &[tag as u8; 18], Some(waiter)).is_ok());
    }
    let tags = |waiters: Waiters| Vec::from_iter(waiters.iter().flatten().map(|it| it.tag));
    assert!(sequencer.remove_late(19).is_empty());
    assert_eq!(tags(sequencer.remove_late(30)), [0, 2]);
    assert_eq!(sequencer.waiting(), 2);

    let (proposal, payload) = sequencer.next(Default::default).unwrap();
    let mut reader = entry::EntryReader::new(&payload).unwrap();
    let commands = std::iter::from_fn(|| reader.next().unwrap().map(|(_, command)| command[0]));
    assert_eq!(Vec::from_iter(commands), [1, 3]);
    sequencer.requeue(proposal, EntryWriter::reopen(&payload).unwrap());
    assert_eq!(tags(sequencer.remove_late(31)), [3]);
}

#[test]
fn an_entry_that_names_a_layout_is_not_proposed_after_its_lease() {
    let mut sequencer = Sequencer::new(1);
    let until = Timestamp::from_unix_ms(5_000);
    let timing = QueueTiming { digest_lease: Some(until), ..QueueTiming::without_deadline(0, 250) };
    push_within(&mut sequencer, timing, true).unwrap();
    assert!(sequencer.remove_unleased(until).is_none());
    assert_eq!(sequencer.remove_unleased(until.plus_ms(1)).unwrap().len(), 1);
    assert_eq!((sequencer.waiting(), sequencer.has_pending()), (0, false));
}
