//! Limits of the shell around the seat maps. Limits of a seat map itself are in
//! [`crate::seat_map::limits`].

use crate::ids::MAX_COMMANDS_PER_ENTRY;

/// Commands packed into one log entry, at most: what an entry costs three replicas whatever it holds is little for each of
/// so many, and nobody is delayed by more than some milliseconds while it is applied.
pub const MAX_ENTRY_COMMANDS: usize = 4_096;

/// Bytes of commands packed into one log entry, at most. One larger command still makes an entry alone.
pub const MAX_ENTRY_BYTES: usize = 1 << 20;

/// Largest single command, in bytes: opening a trip with the largest layout.
pub const MAX_COMMAND_BYTES: usize = 16 << 20;

/// Entries of a shard under way in the log at once: while one is applied, others are on the network and on
/// the disks.
pub const MAX_ENTRIES_IN_FLIGHT: usize = 4;

/// Batches of committed entries that a shard has not applied yet, at most; with one more the log waits. With several,
/// clients' commands would wait behind all of them, and the next entry with those.
pub(crate) const MAX_BATCHES_TO_APPLY: usize = 1;

/// Commands that make an entry worth sending while another is under way. A smaller one gathers more
/// meanwhile: what an entry costs three replicas outweighs the wait.
pub const MIN_FOLLOWING_COMMANDS: usize = 64;

/// With so many commands an entry is as good as a larger one: it is not waited for more.
pub const LARGE_ENTRY_COMMANDS: usize = 512;

/// Commands of an entry that shows that the shard is busy: the next one gathers for [`PACE_MICROS`].
pub const BUSY_COMMANDS: usize = 16;

/// Behind an entry with [`BUSY_COMMANDS`] the next is begun so much later, in microseconds, unless as many wait as went with
/// that, and [`MIN_FOLLOWING_COMMANDS`]: fewer and larger entries leave processors free, and with them all wait less.
pub const PACE_MICROS: u64 = 1_000;

/// Has no effect.
#[deprecated(note = "every hold is checked before it is proposed")]
pub const DOUBTS_AFTER_A_NO: u8 = 16;

/// Commands that may wait in a shard for their entry; one more is answered `OVERLOADED`.
pub const MAX_WAITING_COMMANDS: usize = 65_536;

/// Answers that leave a shard together, at most: they fit the first-level cache. The first waits until the others are
/// decided, or until the turn ends.
pub(crate) const MAX_OUTBOX_ANSWERS: usize = 64;

/// Bytes of commands that may wait in a shard for their entry.
pub const MAX_WAITING_BYTES: usize = 64 << 20;

/// Commands that may wait in a shard's mailbox; one more is answered `OVERLOADED`.
pub const MAX_MAILBOX_COMMANDS: usize = 65_536;

/// A shard whose oldest command has waited for so long, in milliseconds, takes no more until it has been
/// carried out: `OVERLOADED`. What waits for longer than callers do is work for nothing.
pub const MAX_WAIT_MS: u64 = 250;

/// The same for a command that has been sent before, whose caller does not know what became of it: an overload that
/// others are sent away from leaves room to tell them.
pub const MAX_WAIT_AGAIN_MS: u64 = 2 * MAX_WAIT_MS;

/// Reads, lists and new watches that may wait for a shard; one more is answered `OVERLOADED`. They have places of their
/// own, so that they take none from commands, and more than one connection brings in while a large entry is applied.
pub const MAX_WAITING_READS: usize = 4_096;

/// How long reads are answered in one turn of their shard, in microseconds. One more read may be on top, and the seats of
/// a stadium take it some milliseconds.
pub const READ_STEP_MICROS: u64 = 500;

/// After commands that took long, reads have a longer turn: the time of those, divided by this. So they go on in a rush
/// of holds, too.
pub const READ_SHARE: u64 = 8;

/// The longest turn of reads, in microseconds. Whoever was paused does not make up for it at once.
pub const MAX_READ_STEP_MICROS: u64 = 20_000;

/// How long commands wait for a leader while the leadership moves, in milliseconds. A hand-over takes some
/// milliseconds, an election after the candidates have begun not much more.
pub const MAX_VACANCY_MS: u64 = 100;

/// How long it is until a leader that no quorum has confirmed of late puts into the log again what that has not taken,
/// in milliseconds.
pub const LAPSE_PAUSE_MS: u64 = 5;

/// What a caller is told to wait when a shard is overloaded, in milliseconds.
pub const OVERLOAD_RETRY_MS: u64 = 25;

/// How often a shard looks for what is due: expiry, watchers that fell behind, idle trips.
pub const TICK_MS: u64 = 50;

/// A leader puts an empty entry into its log when no other has been there for so long: followers keep
/// step with its time.
pub const TIME_MARK_MS: u64 = 10_000;

/// How long after its time a hold may go on to show, in milliseconds, where nobody asks its trip for anything: the
/// leader has it expire then. Any command for the trip does so before, and holds that end shortly after each other
/// go together.
pub const EXPIRY_GRACE_MS: u64 = 250;

/// Expire commands proposed in one turn, at most: so many ride along with holds, and hold none of them up for
/// long.
pub const EXPIRY_STEP: usize = 1_024;

/// How long it is from one turn to the next while anything is due, in milliseconds. Shorter ones make more entries,
/// longer ones larger heaps of expiries before a hold.
pub const EXPIRY_PAUSE_MS: u64 = 10;

/// How long an expiry that was proposed may take before it is proposed again.
pub const EXPIRY_RETRY_MS: u64 = 2_000;

/// How long a follower keeps a deadline that has passed, in milliseconds of log time. So it looks at a busy trip once a minute, and
/// as a new leader has no more than a minute's deadlines to go through.
pub const FOLLOWER_EXPIRY_LAG_MS: u64 = 60_000;

/// Trips that are looked at in one tick for what they have to forget.
pub const FORGET_STEP_TRIPS: usize = 4_096;

/// Commands to forget proposed at one tick, at most.
pub const FORGET_STEP_COMMANDS: usize = 1_024;

/// Bytes that trips remember which are told to forget some of it at one tick; one more trip may be on top. It is
/// about a quarter that goes, and holds up the commands behind it for some milliseconds.
pub const FORGET_STEP_BYTES: usize = 8 << 20;

/// How long it is from one round of forgetting to the next, in milliseconds: the log takes it in meanwhile.
pub const FORGET_PAUSE_MS: u64 = 1_000;

/// Trips looked at for passivation at one tick: a pass over all trips goes on over many ticks.
pub const PASSIVATION_STEP: usize = 512;

/// Snapshot records taken from a shard in one turn.
pub const SNAPSHOT_STEP_RECORDS: usize = 32;

/// Bytes of snapshot records after which a turn of a shard ends: they take it about a millisecond. One more
/// trip may be on top, and one that remembers 65,536 answers takes some 4 MiB.
pub const SNAPSHOT_STEP_BYTES: usize = 256 << 10;

/// How long a snapshot pauses for each MiB of records, in milliseconds, while the shard has other things to do:
/// some four times as long as these take it and the store.
pub const SNAPSHOT_PAUSE_MS_PER_MIB: u64 = 70;

/// Bytes of entries that come during a snapshot before it pauses no more: the log is kept until it is written.
pub const SNAPSHOT_PATIENCE_BYTES: usize = 128 << 20;

/// Trips that are looked at for records in one turn, changed or not.
pub const SNAPSHOT_STEP_TRIPS: usize = 2_048;

/// Changes that may wait for one watcher before it is left behind and later sent a snapshot.
pub const WATCH_QUEUE: usize = 256;

/// Changes that a shard keeps, of all its trips together: a watcher that lacks one that has gone is sent
/// a snapshot. They take about 2 MiB.
pub const MAX_JOURNAL_CHANGES: usize = 16_384;

/// Watchers of one trip on one replica, at most.
pub const MAX_WATCHERS_PER_TRIP: usize = 10_000;

/// How long an audit looks at trips in one turn of its shard, in microseconds. One more trip may be on top.
pub const AUDIT_STEP_MICROS: u64 = 500;

/// Audit results that a replica remembers.
pub const AUDITS_KEPT: usize = 8;

/// Violations listed by one audit, at most.
pub const MAX_VIOLATIONS: usize = 100;

const _: () = {
    assert!(MAX_ENTRY_COMMANDS <= MAX_COMMANDS_PER_ENTRY);
    assert!(MAX_ENTRY_COMMANDS <= MAX_WAITING_COMMANDS);
    assert!(MAX_COMMAND_BYTES <= MAX_WAITING_BYTES);
    assert!(MAX_WAIT_MS < MAX_WAIT_AGAIN_MS);
    assert!(EXPIRY_RETRY_MS + EXPIRY_GRACE_MS <= FOLLOWER_EXPIRY_LAG_MS);
};
