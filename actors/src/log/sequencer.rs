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
use crate::log::deadlines::Deadlines;
use crate::log::discard::Discard;
use crate::log::entry::{self, EntryWriter, FRAMING_BYTES, GROUP_COMMAND_BYTES};
use crate::log::history::HistoryWriter;
use crate::log::outage::{GapTotals, Outage};
use crate::log::rounds::Backlog;
use crate::request::{Failure, NEVER, Waiter};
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
    /// The number of the last entry that discards a trip.
    discarding_entry: Option<u64>,
    waiting: usize,
    waiting_bytes: usize,
    /// Size of the previous entry, used as an estimate for the next.
    last_commands: usize,
    last_bytes: usize,
}

struct PendingEntry {
    entry: EntryWriter,
    waiters: Waiters,
    deadlines: Deadlines,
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
    /// They apply again if the entry is requeued.
    deadlines: Deadlines,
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
    /// The caller's deadline, in monotonic time.
    pub(crate) wanted_until_ms: u64,
    /// The latest log time of its entry, if it names a layout by its digest.
    pub(crate) digest_lease: Option<Timestamp>,
}

impl QueueTiming {
    pub(crate) fn without_deadline(now_ms: u64, max_wait_ms: u64) -> Self {
        Self { now_ms, max_wait_ms, wanted_until_ms: NEVER, digest_lease: None }
    }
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
            discarding_entry: None,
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
        QueueTiming { now_ms, max_wait_ms, wanted_until_ms, digest_lease }: QueueTiming,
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
        pending.deadlines.push(wanted_until_ms, digest_lease);
        fetch_to_write(&pending.waiters);
        self.waiting += 1;
        self.waiting_bytes += bytes;
        Ok(())
    }

    /// Like [`Sequencer::push`], for the deletion of a damaged trip. It begins a new entry.
    pub(crate) fn push_discard(
        &mut self,
        timing: QueueTiming,
        trip: &TripId,
        command: &[u8],
        waiter: Option<Waiter>,
        discard: Discard,
    ) -> Result<(), (Option<Waiter>, Failure)> {
        // A discard describes the applied state, which an earlier one is about to change.
        let pending = self.pending.iter().map(|entry| entry.arrival);
        let mut open = pending.chain(self.in_flight.iter().map(|entry| entry.arrival));
        if open.any(|arrival| Some(arrival.number) == self.discarding_entry) {
            return Err((waiter, Failure::Overloaded));
        }
        self.begin(timing.now_ms);
        if let Err(refused) = self.push(timing, trip, command, waiter) {
            self.pending.pop_back();
            return Err(refused);
        }
        let pending = self.pending.back_mut().expect("an entry was begun");
        pending.entry.discard = Some(Box::new(discard));
        self.discarding_entry = Some(pending.arrival.number);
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
        let deadlines = Deadlines::with_capacity(waiters.capacity());
        self.pending.push_back(PendingEntry { entry, waiters, deadlines, arrival });
    }

    /// Removes the next entry if it names a layout that a replica may lack at log time `now`.
    pub(crate) fn remove_unleased(&mut self, now: Timestamp) -> Option<Waiters> {
        let next = self.pending.pop_front_if(|next| next.deadlines.has_lost_lease(now))?;
        self.waiting -= next.entry.commands();
        self.waiting_bytes = self.waiting_bytes.saturating_sub(next.entry.bytes());
        Some(next.waiters)
    }

    /// Removes the commands of the next entry whose own deadlines have passed.
    pub(crate) fn remove_late(&mut self, now_ms: u64) -> Waiters {
        // A discard applies to whichever command comes first.
        let next = self.pending.front_mut().filter(|next| next.entry.discard.is_none());
        let Some(next) = next else { return Vec::new() };
        let Some(is_late) = next.deadlines.remove_late(now_ms) else { return Vec::new() };
        let bytes_before = next.entry.bytes();
        next.entry.remove(&is_late);
        let mut is_late = is_late.into_iter();
        let late = Vec::from_iter(next.waiters.extract_if(.., |_| is_late.next() == Some(true)));
        self.waiting -= late.len();
        self.waiting_bytes = self.waiting_bytes.saturating_sub(bytes_before - next.entry.bytes());
        late
    }

    /// Seals the next entry, if there is one and the in-flight limit allows it.
    pub(crate) fn next(&mut self, stamp: impl FnOnce() -> Stamp) -> Option<(u64, Bytes)> {
        if !self.has_room_in_flight() {
            return None;
        }
        let Some(PendingEntry { mut entry, waiters, deadlines, arrival }) =
            self.pending.pop_front()
        else {
            let proposal = self.marks.pop_front()?;
            let Stamp { at, micros: proposed_at_micros } = stamp();
            let proposed = Proposed { waiters: Vec::new(), proposed_at_micros };
            let arrival = Arrival::default();
            let deadlines = Deadlines::with_capacity(0);
            self.in_flight.push_back(InFlight { proposal, arrival, proposed, deadlines, bytes: 0 });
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
        let bytes = entry.bytes();
        self.in_flight.push_back(InFlight { proposal, arrival, proposed, deadlines, bytes });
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
        let InFlight { arrival, proposed, deadlines, .. } =
            self.in_flight.remove(at).expect("it was found there");
        self.waiting += entry.commands();
        self.waiting_bytes += entry.bytes();
        let at = self.pending.partition_point(|later| later.arrival.number < arrival.number);
        let waiters = proposed.waiters;
        self.pending.insert(at, PendingEntry { entry, waiters, deadlines, arrival });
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
mod tests;
