//! Shard limits. Seat map limits are in [`crate::seat_map::limits`].

use crate::ids::MAX_COMMANDS_PER_ENTRY;

/// Maximum commands per log entry: enough to amortize its fixed cost, few enough to apply in a few
/// milliseconds.
pub const MAX_ENTRY_COMMANDS: usize = 4_096;

/// Size at which a log entry takes no more commands. A single command may be larger.
pub const MAX_ENTRY_BYTES: usize = 1 << 20;

/// Largest single command, in bytes: opening a trip with the largest layout.
pub const MAX_COMMAND_BYTES: usize = 16 << 20;

/// Maximum in-flight entries per shard: enough for one per millisecond between regions.
pub const MAX_ENTRIES_IN_FLIGHT: usize = 64;

/// The limit while a shard's in-flight entries add up to a full one, or span [`MAX_WAIT_MS`]. Under
/// overload, commands then wait where their delay is measured, and new ones are refused.
pub(crate) const MAX_LARGE_ENTRIES_IN_FLIGHT: usize = 4;

/// Minimum commands per group for a round that overlaps the last one while the CPU is the limit.
/// Below this, the fixed cost of an entry outweighs the wait.
pub const MIN_FOLLOWING_COMMANDS: usize = 64;

/// Round size beyond which waiting for more commands gains nothing.
pub const LARGE_ENTRY_COMMANDS: usize = 512;

/// Round size that marks the node as busy and delays the next round by [`PACE_MICROS`].
pub const BUSY_COMMANDS: usize = 8;

/// Batching delay after a round with [`BUSY_COMMANDS`] has ended. It ends early once as many
/// commands wait as recent rounds had. Larger entries save CPU, which lowers latency. A round waits
/// as long for the callers of a closed loop.
pub const PACE_MICROS: u64 = 500;

/// How long after the start of a round its slow or stalled shards may delay the others.
pub(crate) const MAX_ROUND_WAIT_MS: u64 = 10;

/// How long sealed entries wait for the other shards of their round, to share a log entry.
pub(crate) const MAX_SEAL_WAIT_MS: u64 = 1;

/// Commands queued for proposal per shard at which ordinary ones get `OVERLOADED`.
pub const MAX_WAITING_COMMANDS: usize = 65_536;

/// Maximum replies per batch, sized to fit in L1. A batch is sent when it is full or the current
/// actor message has been handled.
pub(crate) const MAX_BATCHED_REPLIES: usize = 64;

/// Maximum bytes queued for proposal per shard.
pub const MAX_WAITING_BYTES: usize = 64 << 20;

/// Commands in a shard's mailbox at which ordinary ones get `OVERLOADED`.
pub const MAX_MAILBOX_COMMANDS: usize = 65_536;

/// Queueing delay of the oldest command at which new ones get `OVERLOADED`. This avoids work for
/// clients that have already timed out.
pub const MAX_WAIT_MS: u64 = 250;

/// [`MAX_WAIT_MS`] for retries and checkouts. It is higher so that clients can resolve unknown
/// outcomes and finish their holds during overload.
pub const MAX_WAIT_AGAIN_MS: u64 = 2 * MAX_WAIT_MS;

/// [`MAX_WAIT_MS`] for the other trips while a few trips or tenants send much of the load.
pub const MAX_WAIT_QUIET_MS: u64 = MAX_WAIT_MS + MAX_WAIT_MS / 2;

/// Delay of commands in the mailbox at which reads of trips get `OVERLOADED`.
pub const MAX_WAIT_READS_MS: u64 = 200;

/// The length at which a queue rejects a command that may wait for `max_wait_ms`. Commands with
/// priority get up to a quarter more than `ordinary`, so that other commands cannot crowd them out.
pub(crate) fn queue_limit(ordinary: usize, max_wait_ms: u64) -> usize {
    let priority_ms = max_wait_ms.clamp(MAX_WAIT_MS, MAX_WAIT_AGAIN_MS) - MAX_WAIT_MS;
    ordinary + ordinary * priority_ms as usize / (4 * MAX_WAIT_MS as usize)
}

/// Maximum queued reads, lists and new watches per shard; further ones get `OVERLOADED`. Separate
/// from the command limits, and more than one connection delivers while a large entry is applied.
pub const MAX_WAITING_READS: usize = 4_096;

/// Time slice for reads. The last read may overrun it, by a few milliseconds for a stadium.
pub const READ_STEP_MICROS: u64 = 500;

/// The read slice grows to the time spent on other work divided by this, so that writes cannot
/// starve reads.
pub const READ_SHARE: u64 = 8;

/// Maximum time slice for reads, even after a long stall.
pub const MAX_READ_STEP_MICROS: u64 = 20_000;

/// How long commands wait during a leader change. A transfer takes a few milliseconds, and an
/// election little more once it has started.
pub const MAX_VACANCY_MS: u64 = 100;

/// Delay before retrying a proposal that was rejected because the leader's lease had expired.
pub const LAPSE_PAUSE_MS: u64 = 5;

/// Retry delay suggested to clients of an overloaded shard.
pub const OVERLOAD_RETRY_MS: u64 = 25;

/// Interval of periodic work: expiry, lagging watchers and passivation.
pub const TICK_MS: u64 = 50;

/// Idle time after which the leader appends an empty entry to keep followers' log time in sync.
pub const TIME_MARK_MS: u64 = 10_000;

/// [`TIME_MARK_MS`] while there are live holds, so that a gap in the log means an outage.
pub const BUSY_TIME_MARK_MS: u64 = 1_000;

/// Gap between two entries of one leader beyond which it counts as an outage.
pub const MIN_OUTAGE_MS: u64 = 2 * BUSY_TIME_MARK_MS;

/// The longest gap between two entries that counts towards the idempotency window.
pub(crate) const MAX_COUNTED_GAP_MS: u64 = 2 * TIME_MARK_MS;

/// Delay after a hold's deadline before the leader proposes its expiry, so that close deadlines
/// share a command. Any other command on the trip expires the hold earlier.
pub const EXPIRY_GRACE_MS: u64 = 250;

/// Maximum expire commands proposed per step, which bounds the latency they add to holds.
pub const EXPIRY_STEP: usize = 1_024;

/// Interval between expiry steps while holds are due. Shorter means more entries; longer means
/// larger bursts.
pub const EXPIRY_PAUSE_MS: u64 = 10;

/// Timeout after which an expiry is proposed again.
pub const EXPIRY_RETRY_MS: u64 = 2_000;

/// How long a follower keeps past deadlines, in log time. It visits a busy trip once a minute and
/// has at most a minute of backlog when elected.
pub const FOLLOWER_EXPIRY_LAG_MS: u64 = 60_000;

/// Maximum trips scanned for eviction per tick.
pub const FORGET_STEP_TRIPS: usize = 4_096;

/// Maximum `Forget` commands proposed per tick.
pub const FORGET_STEP_COMMANDS: usize = 1_024;

/// Total idempotency bytes of the trips selected for eviction per tick; the last trip may exceed
/// it. About a quarter is evicted, which takes a few milliseconds.
pub const FORGET_STEP_BYTES: usize = 8 << 20;

/// Pause between eviction rounds, so that their commands can commit.
pub const FORGET_PAUSE_MS: u64 = 1_000;

/// Seats, or places that are taken, from which work on a whole trip takes milliseconds. The other
/// shards on its thread then move to another one.
pub(crate) const LARGE_TRIP_PLACES: usize = 2_000;

/// Trips scanned for passivation per tick.
pub const PASSIVATION_STEP: usize = 512;

/// Time slice for unloading idle trips. The last trip may overrun it.
pub(crate) const PASSIVATION_STEP_MICROS: u64 = 500;

/// Time slice for building the summaries that enquiries wait for. The last trip may overrun it.
pub(crate) const SUMMARY_STEP_MICROS: u64 = 1_000;

/// The share of one core that a node's shards together use for that.
pub(crate) const SUMMARY_CPU_PERCENT: u32 = 50;

/// Enquiries that may wait for a summary in one shard: two of the largest calls.
pub(crate) const MAX_AWAITING_SUMMARY: usize = 2 * proto::limits::MAX_ENQUIRY_ITEMS;

/// The share of one core that a node's shards together use to unload idle trips. After a rush, a
/// core unloads about 350 MiB per second, so 3 GiB take a little over half a minute.
pub(crate) const PASSIVATION_CPU_PERCENT: u32 = 25;

/// Records per snapshot step.
pub const SNAPSHOT_STEP_RECORDS: usize = 32;

/// Bytes per snapshot step, about a millisecond of work. The last trip may exceed it: 65,536 stored
/// outcomes take about 4 MiB.
pub const SNAPSHOT_STEP_BYTES: usize = 256 << 10;

/// Snapshot pause per MiB written while the shard is busy: about four times the cost of encoding
/// and storing it.
pub const SNAPSHOT_PAUSE_MS_PER_MIB: u64 = 70;

/// Log growth during a snapshot at which throttling stops, since the log cannot be purged until the
/// snapshot completes.
pub const SNAPSHOT_PATIENCE_BYTES: usize = 128 << 20;

/// Maximum trips scanned per snapshot step, changed or not.
pub const SNAPSHOT_STEP_TRIPS: usize = 2_048;

/// Queue capacity per watcher. A watcher that falls too far behind gets a snapshot.
pub const WATCH_QUEUE: usize = 256;

/// Changes retained per shard: about 2 MiB, or fewer changes if they exceed 8 MiB. A watcher that
/// needs an older one gets a snapshot.
pub const MAX_JOURNAL_CHANGES: usize = 16_384;

/// Maximum watchers per trip and replica.
pub const MAX_WATCHERS_PER_TRIP: usize = 10_000;

/// Time slice of an audit step. The last trip may overrun it.
pub const AUDIT_STEP_MICROS: u64 = 500;

/// The share of one core that the audit steps of a node's shards use together.
pub(crate) const AUDIT_CPU_PERCENT: u32 = 20;

/// The age from which an audit gets four times that share. A backup waits two minutes for it.
pub(crate) const AUDIT_OVERDUE_MS: u64 = 60_000;

/// Audit results retained per replica.
pub const AUDITS_KEPT: usize = 8;

/// Maximum violations reported per audit.
pub const MAX_VIOLATIONS: usize = 100;

/// Maximum stalled parts of bundles that wait for the node to take them.
pub(crate) const MAX_STALLED_PARTS: usize = 1_024;

const _: () = {
    assert!(MAX_ENTRY_COMMANDS <= MAX_COMMANDS_PER_ENTRY);
    assert!(MAX_ENTRY_COMMANDS <= MAX_WAITING_COMMANDS);
    assert!(MAX_COMMAND_BYTES <= MAX_WAITING_BYTES);
    assert!(MAX_WAIT_READS_MS < MAX_WAIT_MS && MAX_WAIT_MS < MAX_WAIT_QUIET_MS);
    assert!(MAX_WAIT_QUIET_MS < MAX_WAIT_AGAIN_MS);
    assert!(EXPIRY_RETRY_MS + EXPIRY_GRACE_MS <= FOLLOWER_EXPIRY_LAG_MS);
};
