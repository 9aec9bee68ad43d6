//! Fault injection for the in-memory disk.

use super::mem::MemDisk;

/// An injected fault. `after: 0` affects the next operation of its kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// A write fails and writes nothing.
    FailWrite {
        /// Writes that succeed first.
        after: u64,
    },
    /// A write fails after writing a prefix.
    ShortWrite {
        /// Writes that succeed first.
        after: u64,
        /// Bytes that are written.
        keep: usize,
    },
    /// A sync fails. As on Linux, the dirty pages stay readable and are marked clean, so a second
    /// sync succeeds but a power cut still loses them.
    FailSync {
        /// Syncs that succeed first.
        after: u64,
    },
    /// The next write panics, simulating a bug.
    PanicInWrite,
    /// A read fails.
    FailRead {
        /// Reads that succeed first.
        after: u64,
    },
    /// Power is lost: this operation and all later ones fail without effect.
    PowerOff {
        /// Writes, syncs and directory changes that succeed first.
        after: u64,
    },
}

/// The kind of operation that a fault is matched against.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum OpKind {
    Read,
    Write,
    Sync,
    Naming,
}

/// The effect of a fault on an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    Go,
    Fail,
    Keep(usize),
    Off,
}

impl Fault {
    /// Counts one operation. Any result but `Go` consumes the fault.
    pub(super) fn strike(&mut self, kind: OpKind) -> Verdict {
        let (counts, after, verdict) = match self {
            Self::FailWrite { after } => (kind == OpKind::Write, after, Verdict::Fail),
            Self::ShortWrite { after, keep } => {
                (kind == OpKind::Write, after, Verdict::Keep(*keep))
            }
            Self::FailSync { after } => (kind == OpKind::Sync, after, Verdict::Fail),
            Self::PanicInWrite => {
                assert!(kind != OpKind::Write, "a fault was injected");
                return Verdict::Go;
            }
            Self::FailRead { after } => (kind == OpKind::Read, after, Verdict::Fail),
            Self::PowerOff { after } => (kind != OpKind::Read, after, Verdict::Off),
        };
        if !counts {
            return Verdict::Go;
        }
        if *after == 0 {
            return verdict;
        }
        *after -= 1;
        Verdict::Go
    }
}

/// Blocks every sync of a [`MemDisk`] until dropped, simulating a hung disk.
#[derive(Debug)]
pub struct SyncGate {
    pub(super) disk: MemDisk,
}

impl SyncGate {
    /// Waits until at least one sync hangs at the gate.
    pub fn wait_until_hung(&self) {
        self.disk.wait_until_hung();
    }
}

impl Drop for SyncGate {
    fn drop(&mut self) {
        self.disk.open_gate();
    }
}
