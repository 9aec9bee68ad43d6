//! Prefaults and retains heap memory for nodes.
//!
//! First-touch page faults take microseconds each and used a sixth of CPU time in a burst of holds.
//! A node therefore touches its reserve at startup and stops the allocator from returning memory to
//! the OS. Beyond the reserve, a low-priority thread prefaults a margin ahead of the allocator,
//! because a huge-page fault can stall a shard for milliseconds. With a reserve of 0, freed memory
//! is returned as usual. With any reserve, it is [returned](super::memory_release) after a rush.

use std::hint::black_box;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{array, io, mem, thread};

use node::memory::resident_bytes;
use node::{Config, MemoryOptions};
use rustix::param::page_size;
use tracing::{info, warn};

use super::allocator;

/// Allocation size for the reserve: small enough to pack densely, large enough to be fast.
const BLOCK_BYTES: usize = 64 << 10;

/// Size of one margin step. mimalloc claims 32 MiB at a time for similar-sized blocks, so an
/// allocation just below that lands in the region it will use next.
const STEP_BYTES: usize = 31 << 20;

/// One step stays available while the other is prefaulted.
const MARGIN_STEPS: usize = 2;

/// Interval between margin checks.
const MARGIN_PERIOD: Duration = Duration::from_millis(100);

/// The margin thread runs at the lowest priority.
const MARGIN_NICENESS: i32 = 19;

/// Smallest reserve that enables the margin. An idle node with a margin uses about this much.
const MARGIN_FROM_MIB: u32 = 256;

/// Set when the margin has been returned to the OS with all other free memory.
static MARGIN_WAS_RELEASED: AtomicBool = AtomicBool::new(false);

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
        prefault(self.resident_bytes.saturating_sub(resident_bytes()) as usize);
        MARGIN_WAS_RELEASED.store(true, Ordering::Relaxed);
    }
}

/// Prefaults `mib` MiB and retains freed memory, unless `mib` is 0. Reserves of at least
/// [`MARGIN_FROM_MIB`] also start the margin thread.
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
    prefault((mib as usize) << 20);
    let reserve = Reserve { resident_bytes: resident_bytes() };
    if mib >= MARGIN_FROM_MIB {
        thread::Builder::new().name("margin".into()).spawn(keep_margin)?;
    }
    Ok(reserve)
}

fn prefault(bytes: usize) {
    let blocks = bytes / BLOCK_BYTES;
    let taken: Vec<Vec<u8>> =
        (0..blocks).map(|_| touched(Vec::with_capacity(BLOCK_BYTES))).collect();
    // Later allocations reuse these pages.
    drop(black_box(taken));
}

fn keep_margin() {
    // Niceness is per thread only on Linux. Failing to set it is harmless.
    if cfg!(target_os = "linux") {
        let _ = rustix::process::setpriority_process(None, MARGIN_NICENESS);
    }
    let mut margin = Margin::default();
    loop {
        let was_released = MARGIN_WAS_RELEASED.swap(false, Ordering::Relaxed);
        if was_released {
            margin = Margin::default();
        }
        margin.renew();
        thread::sleep(MARGIN_PERIOD);
    }
}

/// The memory that the allocator hands out next.
#[derive(Debug, Default)]
struct Margin {
    /// Addresses of the steps at the previous check.
    addresses: [usize; MARGIN_STEPS],
}

impl Margin {
    /// Touches the steps that have moved.
    fn renew(&mut self) {
        let address = |step: &Vec<u8>| step.as_ptr().addr();
        let steps: [Vec<u8>; MARGIN_STEPS] = array::from_fn(|_| Vec::with_capacity(STEP_BYTES));
        let before = mem::replace(&mut self.addresses, steps.each_ref().map(address));
        // Free unmoved steps first, so that other threads can use them during prefaulting.
        let moved = steps.map(|step| (!before.contains(&address(&step))).then_some(step));
        moved.into_iter().flatten().map(touched).for_each(drop);
    }
}

/// Touches every page of the block's capacity.
fn touched(mut block: Vec<u8>) -> Vec<u8> {
    for byte in block.spare_capacity_mut().iter_mut().step_by(page_size()) {
        byte.write(1);
    }
    black_box(block)
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;

    fn field(file: &str, place: usize) -> usize {
        let text = std::fs::read_to_string(file).expect("this is Linux");
        let fields = text.rsplit(") ").next().expect("there is a last piece");
        fields.split(' ').nth(place).expect("a field").parse().expect("a number")
    }

    /// Allocates one more step and returns whether that caused page faults.
    fn step_causes_faults(taken: &mut Vec<Vec<u8>>) -> bool {
        let faults = || field("/proc/thread-self/stat", 7);
        let before = faults();
        taken.push(touched(Vec::with_capacity(STEP_BYTES)));
        // A step spans sixteen pages even with huge pages.
        faults() - before >= 8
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
        reserve(1).expect("no thread is needed");
        let block = touched(Vec::with_capacity(64 << 20));
        let peak = resident_bytes();
        drop(black_box(block));
        assert!(resident_bytes() > peak - (16 << 20), "{} of {peak} are left", resident_bytes());
    }

    #[test]
    fn reserve_stays_resident_and_margin_avoids_page_faults() {
        // The allocator is process-wide, so other tests would change the resident memory.
        if has_passed_in_own_process() {
            return;
        }
        let resident = || field("/proc/self/statm", 1) * page_size();
        let before = resident();
        let kept = reserve(64).expect("no thread is needed");
        thread::sleep(Duration::from_millis(300));
        // Some of it may have been resident already.
        assert!(resident() >= before + (48 << 20), "{} of {before}", resident());

        let mut taken = Vec::new();
        let mut margin = Margin::default();
        let waited = (0..8).filter(|_| step_causes_faults(&mut taken)).count();
        assert!(waited >= 4, "without a margin {waited} steps of 8 waited");
        let with_margin = (0..8).filter(|_| {
            margin.renew();
            step_causes_faults(&mut taken)
        });
        assert!(with_margin.count() <= 1);

        margin.renew();
        let before = resident();
        (0..100).for_each(|_| margin.renew());
        assert!(resident() < before + 4 * STEP_BYTES, "an idle margin must not grow");

        let peak = resident();
        drop(taken);
        kept.release_excess();
        assert!(resident() < peak - 8 * STEP_BYTES, "{} of {peak} are left", resident());
        assert!(resident() as u64 >= kept.resident_bytes - (16 << 20), "the reserve stays");

        reserve(MARGIN_FROM_MIB).expect("a thread can be started");
        let deadline = Instant::now() + Duration::from_secs(30);
        while !a_thread_keeps_the_margin() {
            assert!(Instant::now() < deadline, "no low-priority margin thread found");
            thread::yield_now();
        }
    }
}
