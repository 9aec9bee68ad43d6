//! Fault kinds and targets for real processes.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fault {
    /// SIGKILL, followed by a restart.
    Kill,
    /// SIGSTOP, followed by SIGCONT.
    Pause,
    /// SIGTERM: the node drains and exits, and is then restarted.
    Stop,
    /// SIGTERM and restart, one node at a time.
    RollingRestart,
    /// A rolling restart into the other binary. Requires `--other-binary`.
    Upgrade,
    /// Transfers leadership of every shard that the target leads.
    HandOver,
    /// Blocks the target's peer and client traffic.
    Isolate,
    /// Blocks the target's peer traffic; clients still reach it.
    CutPeers,
    /// Blocks the target's outgoing peer traffic.
    Mute,
    /// Blocks the target's incoming peer traffic.
    Deafen,
    /// The other nodes cannot reach each other, and all of them reach the target.
    Bridge,
    /// The target reaches only its two neighbours. Targeting all nodes forms a ring.
    Ring,
    /// Toggles `cut-peers` repeatedly.
    Flap,
    /// Adds latency to the target's peer traffic.
    Delay,
    /// Limits the bandwidth of the target's peer traffic.
    Slow,
    /// Peer and client connections to the target are accepted but never read.
    Clog,
    /// Resets the target's peer connections repeatedly.
    Reset,
    /// The target's existing peer connections stop delivering data; new ones work.
    HalfOpen,
    /// Resets the target's client connections repeatedly.
    HangUp,
    /// SIGKILL and restart without data.
    Wipe,
    /// SIGKILL and restart on another node's data, which must fail, and then on its own.
    ForeignDisk,
    /// SIGKILL and restart with a flipped bit in the log.
    FlipBit,
    /// SIGKILL and restart with a truncated log.
    TruncateLog,
    /// SIGKILL and restart with a flipped bit in a snapshot.
    FlipSnapshotBit,
    /// Limits the process's file size to imitate a full disk.
    FileLimit,
    /// The kernel kills the process when it needs more memory. Needs root.
    MemoryLimit,
    /// All nodes write snapshots.
    Snapshot,
    /// The target executes commands but drops the replies (fault injection API).
    LoseAnswers,
    /// The target executes commands but delays the replies (fault injection API).
    DelayAnswers,
    /// The target rejects commands as overloaded (fault injection API).
    Overloaded,
    /// Power cut: unsynced data is lost. Needs root.
    PowerCut,
    /// The target's file system is full. Needs root.
    FullDisk,
    /// Freezes the target's file system. Needs root.
    HungDisk,
    /// Freezes and thaws the target's file system repeatedly. Needs root.
    SlowDisk,
    /// Offsets the target's wall clock temporarily. Needs libfaketime.
    ClockJump,
    /// Changes the rate of the target's wall clock temporarily. Needs libfaketime.
    ClockRate,
    /// Pauses and resumes the target repeatedly.
    SlowNode,
    /// Every fsync fails; the target must exit and is restarted. Needs libfiu.
    FailedFlush,
    /// Write calls accept only part of their buffer. Needs libfiu.
    ShortWrites,
}

/// A host prerequisite of a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Need {
    /// A loop-mounted file system per node; requires root.
    Volumes,
    /// A wall clock per node; requires libfaketime.
    Clocks,
    /// Failing system calls; requires libfiu.
    Calls,
    /// A memory cgroup per node; requires root.
    Memory,
}

impl Fault {
    /// Every kind.
    pub const ALL: [Self; 39] = [
        Self::Kill,
        Self::Pause,
        Self::Stop,
        Self::RollingRestart,
        Self::Upgrade,
        Self::HandOver,
        Self::Isolate,
        Self::CutPeers,
        Self::Mute,
        Self::Deafen,
        Self::Bridge,
        Self::Ring,
        Self::Flap,
        Self::Delay,
        Self::Slow,
        Self::Clog,
        Self::Reset,
        Self::HalfOpen,
        Self::HangUp,
        Self::Wipe,
        Self::ForeignDisk,
        Self::FlipBit,
        Self::TruncateLog,
        Self::FlipSnapshotBit,
        Self::FileLimit,
        Self::MemoryLimit,
        Self::Snapshot,
        Self::LoseAnswers,
        Self::DelayAnswers,
        Self::Overloaded,
        Self::PowerCut,
        Self::FullDisk,
        Self::HungDisk,
        Self::SlowDisk,
        Self::ClockJump,
        Self::ClockRate,
        Self::SlowNode,
        Self::FailedFlush,
        Self::ShortWrites,
    ];

    /// Its name in plans.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Kill => "kill",
            Self::Pause => "pause",
            Self::Stop => "stop",
            Self::RollingRestart => "rolling-restart",
            Self::Upgrade => "upgrade",
            Self::HandOver => "hand-over",
            Self::Isolate => "isolate",
            Self::CutPeers => "cut-peers",
            Self::Mute => "mute",
            Self::Deafen => "deafen",
            Self::Bridge => "bridge",
            Self::Ring => "ring",
            Self::Flap => "flap",
            Self::Delay => "delay",
            Self::Slow => "slow",
            Self::Clog => "clog",
            Self::Reset => "reset",
            Self::HalfOpen => "half-open",
            Self::HangUp => "hang-up",
            Self::Wipe => "wipe",
            Self::ForeignDisk => "foreign-disk",
            Self::FlipBit => "flip-bit",
            Self::TruncateLog => "truncate-log",
            Self::FlipSnapshotBit => "flip-snapshot-bit",
            Self::FileLimit => "file-limit",
            Self::MemoryLimit => "memory-limit",
            Self::Snapshot => "snapshot",
            Self::LoseAnswers => "lose-answers",
            Self::DelayAnswers => "delay-answers",
            Self::Overloaded => "overloaded",
            Self::PowerCut => "power-cut",
            Self::FullDisk => "full-disk",
            Self::HungDisk => "hung-disk",
            Self::SlowDisk => "slow-disk",
            Self::ClockJump => "clock-jump",
            Self::ClockRate => "clock-rate",
            Self::SlowNode => "slow-node",
            Self::FailedFlush => "failed-flush",
            Self::ShortWrites => "short-writes",
        }
    }

    /// Whether the fault needs exclusive access to the node's process or files.
    #[must_use]
    pub fn takes_the_process(self) -> bool {
        matches!(
            self,
            Self::Kill
                | Self::Pause
                | Self::Stop
                | Self::RollingRestart
                | Self::Upgrade
                | Self::Wipe
                | Self::ForeignDisk
                | Self::FlipBit
                | Self::TruncateLog
                | Self::FlipSnapshotBit
                | Self::FileLimit
                | Self::MemoryLimit
                | Self::PowerCut
                | Self::FullDisk
                | Self::HungDisk
                | Self::SlowDisk
                | Self::ClockJump
                | Self::ClockRate
                | Self::SlowNode
                | Self::FailedFlush
                | Self::ShortWrites
        )
    }

    /// Whether this is a network fault, which requires proxying all traffic.
    #[must_use]
    pub fn bends_links(self) -> bool {
        matches!(
            self,
            Self::Isolate
                | Self::CutPeers
                | Self::Mute
                | Self::Deafen
                | Self::Bridge
                | Self::Ring
                | Self::Flap
                | Self::Delay
                | Self::Slow
                | Self::Clog
                | Self::Reset
                | Self::HalfOpen
                | Self::HangUp
        )
    }

    /// Whether the node may exit instead of acknowledging writes that it cannot persist.
    #[must_use]
    pub fn may_end_the_node(self) -> bool {
        matches!(
            self,
            Self::FileLimit
                | Self::MemoryLimit
                | Self::FullDisk
                | Self::HungDisk
                | Self::SlowDisk
                | Self::FailedFlush
        )
    }

    /// The reason why the node must exit under this fault, if it must.
    #[must_use]
    pub fn ends_the_node(self) -> Option<&'static str> {
        match self {
            Self::FailedFlush => Some("cannot fsync"),
            Self::MemoryLimit => Some("is out of memory"),
            _ => None,
        }
    }

    /// Whether the fault uses only the API and therefore works on a staging cluster.
    #[must_use]
    pub fn is_asked_for(self) -> bool {
        matches!(
            self,
            Self::HandOver
                | Self::Snapshot
                | Self::LoseAnswers
                | Self::DelayAnswers
                | Self::Overloaded
        )
    }

    /// The fault's host prerequisite.
    #[must_use]
    pub fn needs(self) -> Option<Need> {
        match self {
            Self::PowerCut | Self::FullDisk | Self::HungDisk | Self::SlowDisk => {
                Some(Need::Volumes)
            }
            Self::ClockJump | Self::ClockRate => Some(Need::Clocks),
            Self::FailedFlush | Self::ShortWrites => Some(Need::Calls),
            Self::MemoryLimit => Some(Need::Memory),
            _ => None,
        }
    }

    /// Whether the node may lose acknowledged data.
    /// Such faults may target only a minority, except for a damaged snapshot.
    #[must_use]
    pub fn takes_data(self) -> bool {
        matches!(self, Self::Wipe | Self::FlipBit | Self::TruncateLog | Self::FlipSnapshotBit)
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl fmt::Display for Need {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Volumes | Self::Memory => "root",
            Self::Clocks => "libfaketime",
            Self::Calls => "libfiu",
        })
    }
}

/// The target of a fault, resolved to node ids when it fires.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(into = "String")]
pub enum Target {
    /// The leader of the shard that acknowledged most holds lately.
    Leader,
    /// A node that does not lead that shard.
    Follower,
    /// Every node.
    All,
    /// This node.
    Node(u64),
}

impl Target {
    /// Reads `leader`, `follower`, `all` or `node N`.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        match text {
            "leader" => Some(Self::Leader),
            "follower" => Some(Self::Follower),
            "all" => Some(Self::All),
            _ => text.strip_prefix("node ")?.parse().ok().map(Self::Node),
        }
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Leader => f.write_str("leader"),
            Self::Follower => f.write_str("follower"),
            Self::All => f.write_str("all"),
            Self::Node(id) => write!(f, "node {id}"),
        }
    }
}

impl From<Target> for String {
    fn from(target: Target) -> Self {
        target.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_fault_is_read_by_its_name() {
        for fault in Fault::ALL {
            let read: Fault = serde_json::from_str(&format!("{:?}", fault.name())).unwrap();
            assert_eq!(read, fault);
        }
    }

    #[test]
    fn every_fault_targets_a_process_links_or_the_fault_api() {
        for fault in Fault::ALL {
            let kinds = [fault.takes_the_process(), fault.bends_links(), fault.is_asked_for()];
            assert_eq!(kinds.iter().filter(|&&kind| kind).count(), 1, "{fault}: {kinds:?}");
        }
    }

    #[test]
    fn targets_are_read_as_they_are_written() {
        for target in [Target::Leader, Target::Follower, Target::All, Target::Node(3)] {
            assert_eq!(Target::parse(&target.to_string()), Some(target));
        }
        assert_eq!(Target::parse("node x"), None);
    }
}
