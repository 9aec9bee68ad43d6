//! Memory for nodes: taken before it is needed, and kept.
//!
//! The system hands memory out in pages that it clears when they are touched for the first time, which takes
//! microseconds each: in a rush of holds that was a sixth of all processor time. So a node touches what it
//! will need when it starts, and its allocator gives none of it back. Where it outgrows that, a thread that gives
//! way to all others touches what the allocator will hand out next: a large page can take milliseconds, and a shard
//! that waits for one answers nobody. A node that is to take none gives back what it does not need.

use std::hint::black_box;
use std::time::Duration;
use std::{array, io, mem, thread};

use libmimalloc_sys::{mi_option_set, mi_option_t};

/// The allocator's option for how long it keeps what is freed, in milliseconds (`mi_option_purge_delay` in
/// mimalloc.h).
const PURGE_DELAY: mi_option_t = 15;

/// Bytes of a block that is taken: small enough to lie beside others, and large enough to be soon done.
const BLOCK_BYTES: usize = 64 << 10;

/// Bytes between two touches: no page is smaller.
const PAGE_BYTES: usize = 4 << 10;

/// Bytes by which the margin grows. mimalloc gives 32 MiB at a time to blocks of like size: one of nearly as much lies
/// where it will do that next.
const STEP_BYTES: usize = 31 << 20;

/// Steps of the margin: one is there while the other one is touched.
const MARGIN_STEPS: usize = 2;

/// Time between two looks at the margin.
const MARGIN_PERIOD: Duration = Duration::from_millis(100);

/// The niceness of the thread that keeps the margin: the most there is.
const MARGIN_NICENESS: i32 = 19;

/// The smallest reserve with a margin, in MiB: even an idle node that keeps one comes to about as much.
const MARGIN_FROM_MIB: u32 = 256;

/// Takes so many MiB and keeps from now on whatever is freed, but not for 0. From [`MARGIN_FROM_MIB`] on it keeps a margin
/// beyond what is in use, too.
///
/// # Errors
/// The system starts no thread.
pub(crate) fn reserve(mib: u32) -> io::Result<()> {
    if mib > 0 {
        take(mib);
    }
    if mib >= MARGIN_FROM_MIB {
        thread::Builder::new().name("margin".into()).spawn(keep_margin)?;
    }
    Ok(())
}

fn take(mib: u32) {
    keep_what_is_freed();
    let blocks = mib as usize * ((1 << 20) / BLOCK_BYTES);
    let taken: Vec<Vec<u8>> =
        (0..blocks).map(|_| touched(Vec::with_capacity(BLOCK_BYTES))).collect();
    // What is dropped now is what the next ones get.
    drop(black_box(taken));
}

fn keep_margin() {
    // Elsewhere niceness is the whole process's. Where it is refused the margin is kept all the same.
    if cfg!(target_os = "linux") {
        let _ = rustix::process::setpriority_process(None, MARGIN_NICENESS);
    }
    let mut margin = Margin::default();
    loop {
        margin.renew();
        thread::sleep(MARGIN_PERIOD);
    }
}

/// The memory that the allocator hands out next.
#[derive(Debug, Default)]
struct Margin {
    /// Where its steps lay the last time.
    addresses: [usize; MARGIN_STEPS],
}

impl Margin {
    /// Touches the steps that have moved.
    fn renew(&mut self) {
        let address = |step: &Vec<u8>| step.as_ptr().addr();
        let steps: [Vec<u8>; MARGIN_STEPS] = array::from_fn(|_| Vec::with_capacity(STEP_BYTES));
        let before = mem::replace(&mut self.addresses, steps.each_ref().map(address));
        // Those that have not are given back first: others may need them meanwhile.
        let moved = steps.map(|step| (!before.contains(&address(&step))).then_some(step));
        moved.into_iter().flatten().map(touched).for_each(drop);
    }
}

/// The block, with every page of its capacity touched.
fn touched(mut block: Vec<u8>) -> Vec<u8> {
    for byte in block.spare_capacity_mut().iter_mut().step_by(PAGE_BYTES) {
        byte.write(1);
    }
    black_box(block)
}

#[expect(unsafe_code, reason = "the allocator's options are set by a C function")]
fn keep_what_is_freed() {
    // SAFETY: it sets a number that the allocator reads. -1 is "never".
    unsafe { mi_option_set(PURGE_DELAY, -1) };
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

    /// Takes a step more, and tells whether the system had to be asked for its pages.
    fn waits_for_a_step(taken: &mut Vec<Vec<u8>>) -> bool {
        let faults = || field("/proc/thread-self/stat", 7);
        let before = faults();
        taken.push(touched(Vec::with_capacity(STEP_BYTES)));
        // Even in large pages a step has sixteen.
        faults() - before >= 8
    }

    fn a_thread_keeps_the_margin() -> bool {
        let threads = std::fs::read_dir("/proc/self/task").expect("this is Linux").flatten();
        // Those of other tests end meanwhile.
        let mut stats =
            threads.filter_map(|task| std::fs::read_to_string(task.path().join("stat")).ok());
        stats.any(|stat| {
            stat.split_once(" (margin) ")
                .is_some_and(|(_, fields)| fields.split(' ').nth(16) == Some("19"))
        })
    }

    // One test: the allocator is the whole process's.
    #[test]
    fn what_is_reserved_stays_and_who_outgrows_it_finds_a_margin() {
        let resident = || field("/proc/self/statm", 1) * PAGE_BYTES;
        let before = resident();
        take(64);
        thread::sleep(Duration::from_millis(300));
        // Some of it may have been resident already.
        assert!(resident() >= before + (48 << 20), "{} of {before}", resident());

        let (mut taken, mut margin) = (Vec::new(), Margin::default());
        let waited = (0..8).filter(|_| waits_for_a_step(&mut taken)).count();
        assert!(waited >= 4, "without a margin {waited} steps of 8 waited");
        let with_margin = (0..8).filter(|_| {
            margin.renew();
            waits_for_a_step(&mut taken)
        });
        // Other tests take memory meanwhile.
        assert!(with_margin.count() <= 1);

        margin.renew();
        let before = resident();
        (0..100).for_each(|_| margin.renew());
        assert!(resident() < before + 4 * STEP_BYTES, "a margin grows by itself");

        drop(taken);
        reserve(MARGIN_FROM_MIB).expect("a thread can be started");
        let deadline = Instant::now() + Duration::from_secs(30);
        while !a_thread_keeps_the_margin() {
            assert!(Instant::now() < deadline, "no thread keeps the margin and gives way");
            thread::yield_now();
        }
    }
}
