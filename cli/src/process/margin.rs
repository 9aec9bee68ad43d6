//! Prefaults the memory that a growing node allocates next, on a thread of the lowest priority.
//!
//! The first touch of a huge page takes up to 4 ms on a virtual machine. In a shard, that delays
//! every command of the round. A sale needs a huge page for every 6,000 holds, which is often
//! enough to decide the p99. This thread takes those faults while the others wait.
//!
//! A node that is small or does not grow only checks its size.

use std::time::Duration;
use std::{io, thread};

use node::memory::resident_bytes;

use super::allocator::{MEDIUM_BLOCK_BYTES, SMALL_BLOCK_BYTES, prefault_ahead};
use super::huge_pages;

/// The margin for small blocks, such as the records of holds.
const SMALL_MARGIN_BYTES: usize = 6 << 20;

/// The margin for medium blocks, such as log entries and pages of the feed.
const MEDIUM_MARGIN_BYTES: usize = 3 << 20;

/// With these margins, the node can grow by 90 MiB per second.
const RENEWAL_INTERVAL: Duration = Duration::from_millis(100);

/// The interval at which a node that does not grow checks its size.
const IDLE_INTERVAL: Duration = Duration::from_millis(250);

/// Less growth is noise, such as the stack of a new thread.
const MIN_GROWTH_BYTES: u64 = 1 << 20;

/// Renewals after the node has last grown. Using the margin does not change the node's size; only
/// renewing the margin does.
const RENEWALS_PER_GROWTH: u32 = 100;

const NICENESS: i32 = 19;

/// Decides from the size of the process when the margin is renewed.
struct Schedule {
    /// The smallest size since the last growth.
    base_bytes: u64,
    renewals_left: u32,
}

impl Schedule {
    /// Takes the present size, and returns whether to renew the margin now.
    fn advance(&mut self, bytes: u64) -> bool {
        self.base_bytes = self.base_bytes.min(bytes);
        if bytes >= self.base_bytes + MIN_GROWTH_BYTES {
            self.base_bytes = bytes;
            self.renewals_left = RENEWALS_PER_GROWTH;
        }
        let is_growing = self.renewals_left > 0;
        self.renewals_left = self.renewals_left.saturating_sub(1);
        // A small node uses small pages, whose faults take microseconds.
        let is_large = bytes >= huge_pages::FROM_BYTES;
        is_growing && is_large
    }
}

/// Starts the thread. The allocator must retain freed memory.
pub(super) fn start() -> io::Result<()> {
    thread::Builder::new().name("margin".into()).spawn(run).map(drop)
}

fn run() {
    // Niceness is per thread only on Linux. Failing to set it is harmless.
    if cfg!(target_os = "linux") {
        let _ = rustix::process::setpriority_process(None, NICENESS);
    }
    let mut schedule = Schedule { base_bytes: resident_bytes(), renewals_left: 0 };
    loop {
        if schedule.advance(resident_bytes()) {
            renew();
            thread::sleep(RENEWAL_INTERVAL);
        } else {
            thread::sleep(IDLE_INTERVAL);
        }
    }
}

pub(super) fn renew() {
    prefault_ahead(SMALL_MARGIN_BYTES, SMALL_BLOCK_BYTES);
    prefault_ahead(MEDIUM_MARGIN_BYTES, MEDIUM_BLOCK_BYTES);
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The checks at which the margin is renewed.
    fn renewals(start_mib: u64, sizes_mib: impl IntoIterator<Item = u64>) -> Vec<usize> {
        let mut schedule = Schedule { base_bytes: start_mib << 20, renewals_left: 0 };
        let due = sizes_mib.into_iter().map(|mib| schedule.advance(mib << 20));
        due.enumerate().filter_map(|(check, is_due)| is_due.then_some(check)).collect()
    }

    #[test]
    fn a_small_node_and_one_that_does_not_grow_keep_no_margin() {
        assert_eq!(renewals(20, [40, 60, 80]), [0; 0]);
        assert_eq!(renewals(500, [500, 500, 300, 300]), [0; 0]);
    }

    #[test]
    fn the_margin_is_renewed_for_a_while_after_the_last_growth() {
        let sizes = [500, 200, 202, 204].into_iter().chain([204; 200]);
        assert_eq!(renewals(500, sizes), Vec::from_iter(2..103));
    }
}
