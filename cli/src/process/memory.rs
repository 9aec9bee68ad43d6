//! Prefaults and retains heap memory for nodes.
//!
//! First-touch page faults take microseconds each and used a sixth of CPU time in a burst of holds.
//! A node therefore touches its reserve at startup and stops the allocator from returning memory to
//! the OS. Beyond the reserve, it keeps a [margin](super::margin) while it grows. With a reserve of
//! 0, freed memory is returned as usual. With any reserve, it is [returned](super::memory_release)
//! after a rush.

use std::io;

use node::memory::resident_bytes;
use node::{Config, MemoryOptions};
use tracing::{info, warn};

use super::allocator::{self, MEDIUM_BLOCK_BYTES, prefault};
use super::margin;

/// Fits the unset memory settings to the process's limit, and returns the reserve in MiB.
pub(crate) fn fit(config: &mut Config, options: &MemoryOptions, reserve_mib: Option<u32>) -> u32 {
    let limit = node::memory::limit_bytes().unwrap_or(u64::MAX);
    node::memory::fit_defaults(config, limit);
    let reserve_mib = reserve_mib.unwrap_or(*config.memory.reserve_mib.get_ref());
    let remember_mib = *config.memory.remember_mib.get_ref();
    let log_cache_mib = *config.storage.log_cache_mib.get_ref();
    let limit_mib = limit >> 20;
    let trips_mib = node::memory::trip_budget_bytes(options, limit) >> 20;
    let calls_mib = node::memory::call_budget_bytes(options, limit) >> 20;
    info!(
        limit_mib,
        reserve_mib, remember_mib, trips_mib, calls_mib, log_cache_mib, "memory settings"
    );
    // The reserve is reused for the others, and the trips include some idempotency records.
    let budgets_mib = trips_mib.max(remember_mib.into()) + calls_mib + u64::from(log_cache_mib);
    if budgets_mib.max(reserve_mib.into()) > limit_mib {
        warn!("the memory settings exceed the limit; lower them, or remove them to use what fits");
    }
    reserve_mib
}

/// The memory that a node keeps even if it does not use it.
#[derive(Clone, Copy)]
pub(crate) struct Reserve {
    /// The size of the process once the reserve was touched, or 0 without a reserve.
    resident_bytes: u64,
}

impl Reserve {
    /// Returns free memory to the OS, but does not leave the process smaller than at its start.
    pub(super) fn release_excess(self) {
        // The reserve would be returned and touched again, for little gain.
        if resident_bytes() <= self.resident_bytes + self.resident_bytes / 4 {
            return;
        }
        allocator::release_free_memory();
        let missing_bytes = self.resident_bytes.saturating_sub(resident_bytes());
        prefault(missing_bytes as usize, MEDIUM_BLOCK_BYTES);
    }
}

/// Prefaults `mib` MiB, retains freed memory and starts the margin thread, unless `mib` is 0.
///
/// # Errors
/// If the thread cannot be spawned.
pub(crate) fn reserve(mib: u32) -> io::Result<Reserve> {
    allocator::limit_owned_pages();
    allocator::purge_small_ranges();
    if mib == 0 {
        return Ok(Reserve { resident_bytes: 0 });
    }
    allocator::retain_freed_memory();
    prefault((mib as usize) << 20, MEDIUM_BLOCK_BYTES);
    let reserve = Reserve { resident_bytes: resident_bytes() };
    margin::start()?;
    Ok(reserve)
}

#[cfg(test)]
mod tests {
    use std::hint::black_box;
    use std::sync::mpsc;
    use std::thread;
    use std::time::{Duration, Instant};

    use super::*;
    use crate::process::allocator::touched;
    use crate::process::huge_pages::Suspended;

    /// Allocates a MiB in blocks of this size, and returns the page faults that this caused.
    fn faults_of_growth(block_bytes: usize) -> usize {
        let faults = || -> usize {
            let stat = std::fs::read_to_string("/proc/thread-self/stat").expect("this is Linux");
            let fields = stat.rsplit(") ").next().expect("there is a last piece");
            fields.split(' ').nth(7).expect("a field").parse().expect("a number")
        };
        let before = faults();
        for _ in 0..(1 << 20) / block_bytes {
            touched(Vec::with_capacity(block_bytes)).leak();
        }
        faults() - before
    }

    fn a_thread_keeps_the_margin() -> bool {
        let threads = std::fs::read_dir("/proc/self/task").expect("this is Linux").flatten();
        let mut stats =
            threads.filter_map(|task| std::fs::read_to_string(task.path().join("stat")).ok());
        stats.any(|stat| {
            stat.split_once(" (margin) ")
                .is_some_and(|(_, fields)| fields.split(' ').nth(16) == Some("19"))
        })
    }

    /// Repeats the current test alone in a new process, unless this is that process.
    fn has_passed_in_own_process() -> bool {
        const IS_ALONE: &str = "SEATGRID_TEST_IS_ALONE";
        if std::env::var_os(IS_ALONE).is_some() {
            return false;
        }
        let test = thread::current().name().expect("tests name their threads").to_owned();
        let mut program = std::process::Command::new(std::env::current_exe().unwrap());
        let output = program.args(["--exact", &test]).env(IS_ALONE, "1").output().unwrap();
        let report = String::from_utf8_lossy(&output.stdout);
        assert!(report.contains("ok. 1 passed"), "{report}");
        true
    }

    #[test]
    fn a_large_freed_block_stays_in_the_reserve() {
        if has_passed_in_own_process() {
            return;
        }
        reserve(1).expect("a thread can be started");
        let block = touched(Vec::with_capacity(64 << 20));
        let peak = resident_bytes();
        drop(black_box(block));
        assert!(resident_bytes() > peak - (16 << 20), "{} of {peak} are left", resident_bytes());
    }

    #[test]
    fn the_reserve_stays_resident_when_the_excess_is_released() {
        // The allocator is process-wide, so other tests would change the resident memory.
        if has_passed_in_own_process() {
            return;
        }
        let before = resident_bytes();
        let kept = reserve(64).expect("a thread can be started");
        thread::sleep(Duration::from_millis(300));
        // Some of it may have been resident already.
        assert!(resident_bytes() >= before + (48 << 20), "{} of {before}", resident_bytes());

        let taken = Vec::from_iter((0..12).map(|_| touched(Vec::with_capacity(31 << 20))));
        let peak = resident_bytes();
        drop(taken);
        kept.release_excess();
        assert!(resident_bytes() < peak - (248 << 20), "{} of {peak} are left", resident_bytes());
        assert!(resident_bytes() >= kept.resident_bytes - (16 << 20), "the reserve stays");

        let deadline = Instant::now() + Duration::from_secs(30);
        while !a_thread_keeps_the_margin() {
            assert!(Instant::now() < deadline, "no low-priority margin thread found");
            thread::yield_now();
        }
    }

    #[test]
    fn the_margin_spares_other_threads_the_page_faults_of_growth() {
        if has_passed_in_own_process() {
            return;
        }
        // With huge pages, too few faults would be left to count.
        let _small_pages = Suspended::begin();
        allocator::retain_freed_memory();
        // One lasting thread, as in a node. The allocator treats each new thread differently.
        let (request, requests) = mpsc::channel::<mpsc::Sender<()>>();
        thread::spawn(move || {
            for done in requests {
                margin::renew();
                done.send(()).expect("the test waits");
            }
        });
        let renew = || {
            let (done, renewed) = mpsc::channel();
            request.send(done).expect("the thread runs");
            renewed.recv().expect("it does not panic");
        };
        // Records of holds, and pages of the feed.
        let sizes = [128, 62 << 10];
        let without = sizes.map(|size| (0..16).map(|_| faults_of_growth(size)).sum::<usize>());
        for (size, without) in sizes.into_iter().zip(without) {
            let mut with = 0;
            for _ in 0..16 {
                renew();
                with += faults_of_growth(size);
            }
            assert!(with < without / 10, "{with} faults, and {without} without the margin");
        }

        renew();
        let before = resident_bytes();
        (0..20).for_each(|_| renew());
        assert!(resident_bytes() < before + (4 << 20), "an unused margin must not grow");
    }
}
