//! Sampling for exhaustive test sweeps. `SEATGRID_EXHAUSTIVE=1` runs every case.

use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};

/// Number of cases that each sampled case represents. At 8, a sweep over bits covers every byte.
pub(crate) fn stride() -> usize {
    if std::env::var_os("SEATGRID_EXHAUSTIVE").is_some_and(|value| value == "1") { 1 } else { 8 }
}

/// One case from each block of [`stride`] cases in `0..count`, the same in every run.
pub(crate) fn cases(count: usize) -> impl Iterator<Item = usize> {
    let (stride, mut rng) = (stride(), SmallRng::seed_from_u64(count as u64));
    (0..count).step_by(stride).map(move |first| rng.random_range(first..count.min(first + stride)))
}
