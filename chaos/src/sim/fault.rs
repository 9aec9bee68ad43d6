//! Simulated faults. Their doc comments are also the descriptions in HTML reports.

use serde::{Deserialize, Serialize};

macro_rules! faults {
    ($($(#[doc = $doc:literal])+ $name:ident = $text:literal,)+) => {
        /// A kind of fault.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        pub enum Fault {
            $($(#[doc = $doc])+ #[serde(rename = $text)] $name,)+
        }

        /// All fault kinds. Reordering them changes the plan of every seed.
        pub const ALL_FAULTS: &[Fault] = &[$(Fault::$name,)+];

        impl Fault {
            /// Its name.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$name => $text,)+
                }
            }

            /// One-sentence description.
            #[must_use]
            pub fn means(self) -> &'static str {
                match self {
                    $(Self::$name => concat!($($doc),+).trim_start(),)+
                }
            }
        }
    };
}

faults! {
    /// All links delay, drop, duplicate and reorder messages.
    BadWeather = "bad_weather",
    /// One link drops all messages in one direction.
    OneWayCut = "one_way_cut",
    /// One link drops many messages in one direction.
    OneWayLoss = "one_way_loss",
    /// The nodes are partitioned into two groups; clients reach both.
    Partition = "partition",
    /// A leader is partitioned from its peers; clients still reach it.
    IsolatedLeader = "isolated_leader",
    /// Two nodes are partitioned from each other; a third reaches both.
    Bridge = "bridge",
    /// One link has high latency.
    Clog = "clog",
    /// One link has low bandwidth, so messages queue up.
    Trickle = "trickle",
    /// Connections are reset.
    Reset = "reset",
    /// A process is killed.
    Kill = "kill",
    /// A process is paused and later resumed.
    Pause = "pause",
    /// A machine loses power.
    PowerCut = "power_cut",
    /// All machines lose power at once.
    PowerCutOfAll = "power_cut_of_all",
    /// A disk is full for a while.
    FullDisk = "full_disk",
    /// A disk is slow for a while.
    SlowDisk = "slow_disk",
    /// A disk hangs for a while.
    HungDisk = "hung_disk",
    /// An fsync of the log fails.
    FailedFlush = "failed_flush",
    /// An fsync of the snapshot store fails.
    FailedSnapshotSync = "failed_snapshot_sync",
    /// A bit of the log flips.
    FlippedLogBit = "flipped_log_bit",
    /// A log write lands at the wrong offset.
    MisdirectedWrite = "misdirected_write",
    /// A bit of a snapshot flips.
    FlippedSnapshotBit = "flipped_snapshot_bit",
    /// A node restarts with empty disks.
    EmptyDisks = "empty_disks",
    /// A wall clock jumps by up to an hour.
    ClockJump = "clock_jump",
    /// A clock runs too fast or too slow.
    ClockRate = "clock_rate",
    /// Leadership is transferred.
    HandOver = "hand_over",
    /// All nodes write snapshots and compact their logs.
    Snapshots = "snapshots",
    /// The leader or all machines lose power just after a reply, sometimes with slow disks.
    DarkAfterAnswer = "dark_after_answer",
    /// A node rejoins after log compaction, and its snapshot transfer may be interrupted.
    Laggard = "laggard",
    /// As a lagging node rejoins, the leader crashes and a follower loses committed entries.
    ForgetfulMajority = "forgetful_majority",
    /// A deposed leader reconnects to a node that has lost its vote for the new leader.
    DeposedLeader = "deposed_leader",
}

/// A scheduled fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Event {
    /// When, in virtual milliseconds after the first buyer came.
    pub at_ms: u64,
    /// The fault kind.
    pub fault: Fault,
    /// Seeds the choice of target and duration.
    pub draw: u64,
}
