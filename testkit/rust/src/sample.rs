//! Sampling for tests with too many cases. `SEATGRID_SAMPLE` selects the sample, and CI derives it
//! from the commit. `SEATGRID_EXHAUSTIVE=1` runs every case.

use std::ops::Range;

use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};

/// The number of the sample. A failing test shows it with its captured output.
fn number() -> u64 {
    let parse = |text: String| text.parse::<u32>().expect("SEATGRID_SAMPLE is a 32-bit number");
    let number = std::env::var("SEATGRID_SAMPLE").map_or(0, parse);
    println!("repeat this sample with SEATGRID_SAMPLE={number}");
    number.into()
}

/// Number of cases that each sampled case represents. At 8, a sample of bits covers every byte.
pub fn stride() -> usize {
    if std::env::var_os("SEATGRID_EXHAUSTIVE").is_some_and(|value| value == "1") { 1 } else { 8 }
}

/// One case from each block of [`stride`] cases in `0..count`.
pub fn cases(count: usize) -> impl Iterator<Item = usize> {
    let stride = stride();
    let mut rng = SmallRng::seed_from_u64(number() << 32 | count as u64);
    (0..count).step_by(stride).map(move |first| rng.random_range(first..count.min(first + stride)))
}

/// One of `blocks` consecutive ranges of `count` seeds, or all of them in an exhaustive run.
pub fn seeds(count: u64, blocks: u64) -> Range<u64> {
    if stride() == 1 {
        return 0..count * blocks;
    }
    let first = number() % blocks * count;
    first..first + count
}
