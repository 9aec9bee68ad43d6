//! Group commit: commands are batched while earlier entries are being replicated.

use std::collections::VecDeque;

use bytes::Bytes;

use crate::collections::prefetch::fetch_to_write;
use crate::feed::GroupCommand;
use crate::ids::{Timestamp, TripId};
use crate::limits::{
    MAX_COMMAND_BYTES, MAX_ENTRIES_IN_FLIGHT, MAX_ENTRY_BYTES, MAX_ENTRY_COMMANDS,
    MAX_LARGE_ENTRIES_IN_FLIGHT, MAX_WAIT_MS, MAX_WAITING_BYTES, MAX_WAITING_COMMANDS, queue_limit,
};
use crate::log::entry::{self, EntryWriter, FRAMING_BYTES, GROUP_COMMAND_BYTES};
use crate::log::history::HistoryWriter;
use crate::log::outage::{GapTotals, Outage};
use crate::log::rounds::Backlog;
use crate::request::{Failure, Waiter};
use crate::seat_map::limits::DEFAULT_PAYMENT_WINDOW_MS;
use crate::seat_map::{ClusterVersion, EntrySettings, gate};

/// Consumer group commands per entry. At under 200 bytes each they fit its 64 KiB trailer.
const MAX_GROUP_COMMANDS: usize = 256;

/// The waiter of each command in an entry; `None` for internal commands.
pub(crate) type Waiters = Vec<Option<Waiter>>;

/// A shard's pending and in-flight entries.
pub(crate) struct Sequencer {
    pending: VecDeque<PendingEntry>,
    /// Proposal ids of pending audit marks.
    marks: VecDeque<u64>,
    in_flight: VecDeque<InFlight>,
    next_proposal: u64,
    /// The cluster version of new entries.
    version: ClusterVersion,
    pub(crate) outage: Outage,
    pub(crate) history: HistoryWriter,
    /// Whether the cluster is closed.
    pub(crate) is_closed: bool,
    pub(crate) idempotency_window_ms: u64,
    /// The largest sealed entry that the log takes.
    pub(crate) max_payload_bytes: usize,
    /// Number of entries created.
    entries_created: u64,
    waiting: usize,
    waiting_bytes: usize,
    /// Size of the previous entry, used as an estimate for the next.
    last_commands: usize,
    last_bytes: usize,
}

struct PendingEntry {
    entry: EntryWriter,
    waiters: Waiters,
    arrival: Arrival,
}

/// An entry's position in arrival order.
#[derive(Clone, Copy, Default)]
struct Arrival {
    number: u64,
    /// Creation time, in monotonic milliseconds.
    since_ms: u64,
}

struct InFlight {
    proposal: u64,
    arrival: Arrival,
    proposed: Proposed,
    bytes: usize,
}

/// Local state of an entry that this replica proposed.
#[derive(Default)]
pub(crate) struct Proposed {
    /// The waiter of each command.
    pub(crate) waiters: Waiters,
    /// Proposal time, in monotonic microseconds.
    pub(crate) proposed_at_micros: u64,
}

/// When an entry is sealed.
#[derive(Default)]
pub(crate) struct Stamp {
    /// Log time.
    pub(crate) at: Timestamp,
    /// Monotonic time.
    pub(crate) micros: u64,
}

/// When a command is queued, and how much queueing delay it accepts.
#[derive(Clone, Copy)]
pub(crate) struct QueueTiming {
    /// Monotonic time.
    pub(crate) now_ms: u64,
    /// The command is refused if the oldest queued one has waited this long.
    pub(crate) max_wait_ms: u64,
}

impl Sequencer {
    /// `first_proposal` must be unique per replica start, so that entries from another process are
    /// not mistaken for local proposals.
    pub(crate) fn new(first_proposal: u64) -> Self {
        Self {
            pending: VecDeque::new(),
            marks: VecDeque::new(),
            in_flight: VecDeque::new(),
            next_proposal: first_proposal,
            version: ClusterVersion::OLDEST_LIVE,
            outage: Outage::default(),
            history: HistoryWriter::default(),
            is_closed: false,
            idempotency_window_ms: 0,
            max_payload_bytes: usize::MAX,
            entries_created: 0,
            waiting: 0,
            waiting_bytes: 0,
            last_commands: 0,
            last_bytes: 0,
        }
    }

    /// Appends an encoded command to the pending entry.
    ///
    /// # Errors
    /// Returns the waiter and the failure if a limit is reached, or the oldest command has waited
    /// `max_wait_ms`. That delay limit does not apply to internal commands.
    pub(crate) fn push(
        &mut self,
        QueueTiming { now_ms, max_wait_ms }: QueueTiming,
        trip: &TripId,
        command: &[u8],
        waiter: Option<Waiter>,
    ) -> Result<(), (Option<Waiter>, Failure)> {
        let late = |oldest: &PendingEntry| oldest.arrival.since_ms + max_wait_ms <= now_ms;
        if self.waiting >= queue_limit(MAX_WAITING_COMMANDS, max_wait_ms)
            || self.waiting_bytes >= MAX_WAITING_BYTES
            || waiter.is_some() && self.pending.front().is_some_and(late)
        {
            return Err((waiter, Failure::Overloaded));
        }
        let bytes = EntryWriter::size_of(trip, command);
        if bytes > MAX_COMMAND_BYTES || bytes + FRAMING_BYTES > self.max_payload_bytes {
            return Err((waiter, Failure::TooLarge));
        }
        let pending = self.open_entry(now_ms, bytes);
        pending.entry.push(trip, command);
        pending.waiters.push(waiter);
        fetch_to_write(&pending.waiters);
        self.waiting += 1;
        self.waiting_bytes += bytes;
        Ok(())
    }

    /// Adds a consumer group command to the pending entry. Returns the token that identifies it.
    pub(crate) fn push_group_command(
        &mut self,
        now_ms: u64,
        mut command: GroupCommand,
    ) -> Result<u64, Failure> {
        let token = self.next_id();
        command.token = token;
        let commands = &mut self.open_entry(now_ms, GROUP_COMMAND_BYTES).entry.group_commands;
        if commands.len() >= MAX_GROUP_COMMANDS {
            return Err(Failure::Overloaded);
        }
        commands.push(command);
        Ok(token)
    }

    fn settings(&mut self, at: Timestamp) -> EntrySettings {
        let version = self.version;
        let idempotency_window_ms = self.idempotency_window_ms;
        // An expired hold is kept for its trip's payment window.
        let kept_ms = idempotency_window_ms.max(DEFAULT_PAYMENT_WINDOW_MS);
        let GapTotals { outage_ms, retention_lag } = self.outage.totals_at(at, kept_ms);
        // The previous release cannot read an entry that says so.
        let is_closed = self.is_closed && version.has(gate::CLOSED_CLUSTER);
        EntrySettings { version, outage_ms, idempotency_window_ms, retention_lag, is_closed }
    }

    /// The cluster version of new entries.
    pub(crate) fn version(&self) -> ClusterVersion {
        self.version
    }

    /// Raises the cluster version of new entries. It never decreases.
    pub(crate) fn raise_version(&mut self, version: ClusterVersion) {
        self.version = self.version.max(version);
    }

    /// The last pending entry, or a new one if that is full or has no `room` in bytes.
    fn open_entry(&mut self, now_ms: u64, room: usize) -> &mut PendingEntry {
        let full = self.pending.back().is_none_or(|last| {
            last.entry.commands() >= MAX_ENTRY_COMMANDS
                || last.entry.bytes() >= MAX_ENTRY_BYTES
                || last.entry.sealed_bytes() + room > self.max_payload_bytes
        });
        if full {
            self.begin(now_ms);
        }
        self.pending.back_mut().expect("one was pushed if there was none")
    }

    fn begin(&mut self, since_ms: u64) {
        let arrival = Arrival { number: self.entries_created, since_ms };
        self.entries_created += 1;
        let entry = EntryWriter::with_capacity(self.last_bytes.next_power_of_two());
        let waiters = Vec::with_capacity(self.last_commands.next_power_of_two());
        self.pending.push_back(PendingEntry { entry, waiters, arrival });
    }

    /// Seals the next entry, if there is one and the in-flight limit allows it.
    pub(crate) fn next(&mut self, stamp: impl FnOnce() -> Stamp) -> Option<(u64, Bytes)> {
        if !self.has_room_in_flight() {
            return None;
        }
        let Some(PendingEntry { mut entry, waiters, arrival }) = self.pending.pop_front() else {
            let proposal = self.marks.pop_front()?;
            let Stamp { at, micros: proposed_at_micros } = stamp();
            let proposed = Proposed { waiters: Vec::new(), proposed_at_micros };
            let arrival = Arrival::default();
            self.in_flight.push_back(InFlight { proposal, arrival, proposed, bytes: 0 });
            let mark = entry::audit_mark(at, proposal, self.settings(at), self.history.next(at));
            return Some((proposal, mark));
        };
        self.waiting -= entry.commands();
        self.waiting_bytes = match self.pending.is_empty() {
            true => 0,
            false => self.waiting_bytes.saturating_sub(entry.bytes()),
        };
        let Stamp { at, micros: proposed_at_micros } = stamp();
        self.last_commands = entry.commands();
        self.last_bytes = entry.bytes();
        let proposal = self.next_id();
        let proposed = Proposed { waiters, proposed_at_micros };
        self.in_flight.push_back(InFlight { proposal, arrival, proposed, bytes: entry.bytes() });
        entry.history = self.history.next(at);
        Some((proposal, entry.seal(at, proposal, self.settings(at))))
    }

    /// What the shard has queued and in flight.
    pub(crate) fn backlog(&self) -> Backlog {
        let can_propose = self.has_pending() && self.has_room_in_flight();
        Backlog {
            waiting: if can_propose { self.waiting.max(1) } else { 0 },
            in_flight: self.commands_in_flight(),
            shares_log: false,
        }
    }

    fn has_room_in_flight(&self) -> bool {
        let bytes = self.in_flight.iter().map(|entry| entry.bytes);
        let at = |entry: Option<&InFlight>| entry.map_or(0, |it| it.proposed.proposed_at_micros);
        let span_micros = at(self.in_flight.back()).saturating_sub(at(self.in_flight.front()));
        self.in_flight.len() < MAX_LARGE_ENTRIES_IN_FLIGHT
            || self.in_flight.len() < MAX_ENTRIES_IN_FLIGHT
                && span_micros < MAX_WAIT_MS * 1_000
                && self.commands_in_flight() < MAX_ENTRY_COMMANDS
                && bytes.sum::<usize>() < MAX_ENTRY_BYTES
    }

    /// An entry without commands counts as one.
    fn commands_in_flight(&self) -> usize {
        self.in_flight.iter().map(|entry| entry.proposed.waiters.len().max(1)).sum()
    }

    /// Queues an audit mark after the pending commands and returns its proposal id.
    pub(crate) fn audit(&mut self) -> u64 {
        let proposal = self.next_id();
        self.marks.push_back(proposal);
        proposal
    }

    /// Queues an empty entry, unless an entry is pending or in flight.
    pub(crate) fn mark_time(&mut self, now_ms: u64) {
        if self.pending.is_empty() && self.in_flight.is_empty() {
            self.begin(now_ms);
        }
    }

    fn next_id(&mut self) -> u64 {
        let id = self.next_proposal;
        self.next_proposal = id.wrapping_add(1);
        id
    }

    /// Removes an applied or failed proposal. Returns `None` if it is not a local one.
    pub(crate) fn complete(&mut self, proposal: u64) -> Option<Proposed> {
        let at = self.in_flight.iter().position(|entry| entry.proposal == proposal)?;
        self.in_flight.remove(at).map(|entry| entry.proposed)
    }

    /// Requeues a rejected entry in its original order.
    pub(crate) fn requeue(&mut self, proposal: u64, entry: EntryWriter) {
        let Some(at) = self.in_flight.iter().position(|entry| entry.proposal == proposal) else {
            return;
        };
        let InFlight { arrival, proposed, .. } =
            self.in_flight.remove(at).expect("it was found there");
        self.waiting += entry.commands();
        self.waiting_bytes += entry.bytes();
        let at = self.pending.partition_point(|later| later.arrival.number < arrival.number);
        self.pending.insert(at, PendingEntry { entry, waiters: proposed.waiters, arrival });
    }

    /// Drops all unproposed commands after a loss of leadership and returns their waiters.
    pub(crate) fn drain_pending(&mut self) -> Vec<Waiters> {
        self.waiting = 0;
        self.waiting_bytes = 0;
        self.pending.drain(..).map(|pending| pending.waiters).collect()
    }

    /// Drops the unproposed audit marks and returns their proposal ids.
    pub(crate) fn drain_marks(&mut self) -> VecDeque<u64> {
        std::mem::take(&mut self.marks)
    }

    /// Forgets all proposed entries and returns their waiters.
    pub(crate) fn drain_in_flight(&mut self) -> Vec<Waiters> {
        self.in_flight.drain(..).map(|entry| entry.proposed.waiters).collect()
    }

    /// Whether an entry or audit mark is pending.
    pub(crate) fn has_pending(&self) -> bool {
        !self.pending.is_empty() || !self.marks.is_empty()
    }

    pub(crate) fn waiting(&self) -> usize {
        self.waiting
    }

    /// Number of in-flight entries.
    pub(crate) fn in_flight(&self) -> usize {
        self.in_flight.len()
    }

    /// Tells the waiters of the newest entry that it is being proposed.
    pub(crate) fn announce_proposal(&self) {
        let Some(entry) = self.in_flight.back() else { return };
        let waiters = &entry.proposed.waiters;
        waiters.iter().flatten().for_each(|waiter| waiter.sink.proposed(waiters.len()));
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::limits::{MAX_WAIT_AGAIN_MS, MIN_FOLLOWING_COMMANDS};
    use crate::request::{Answer, AnswerSink};

    struct NullSink;

    impl AnswerSink for NullSink {
        fn answer(&self, _tag: u32, _answer: Answer) {}
    }

    fn push(sequencer: &mut Sequencer, now_ms: u64, has_waiter: bool) -> Result<(), Failure> {
        push_within(sequencer, QueueTiming { now_ms, max_wait_ms: MAX_WAIT_MS }, has_waiter)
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
            push_within(
                &mut sequencer,
                QueueTiming { now_ms, max_wait_ms: MAX_WAIT_AGAIN_MS },
                true,
            )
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
        assert_eq!(
            (sequencer.in_flight(), sequencer.waiting()),
            (0, 3 * MIN_FOLLOWING_COMMANDS + 2)
        );
        let mut counts = Vec::new();
        while let Some((proposal, payload)) = next(&mut sequencer) {
            let proposed = sequencer.complete(proposal).expect("it is under way");
            let reader = crate::log::entry::EntryReader::new(&payload).expect("it was sealed here");
            assert_eq!((reader.left(), reader.proposal), (proposed.waiters.len(), proposal));
            counts.push(reader.left());
        }
        assert_eq!(counts, [1, MIN_FOLLOWING_COMMANDS, 2 * MIN_FOLLOWING_COMMANDS, 1]);
    }
}
