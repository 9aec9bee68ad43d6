//! Runs a seeded model, and checks that its runs have reached every listed situation.

use std::collections::BTreeSet;
use std::panic::{RefUnwindSafe, catch_unwind};

/// Runs a sample of `seeds` seeds. A sample can miss a rare situation, and then continues for at
/// most `extra_seeds` until it occurs. `run` returns the situations that one seed has reached.
pub(crate) fn check_sample(
    situations: &[&str],
    seeds: u64,
    extra_seeds: u64,
    run: impl Fn(u64) -> BTreeSet<&'static str> + RefUnwindSafe,
) {
    let mut seen = BTreeSet::new();
    let mut failed = Vec::new();
    let sample = testkit::sample::seeds(seeds, 20);
    for seed in sample.start..sample.end + extra_seeds {
        let has_all = situations.iter().all(|name| seen.contains(name));
        if seed >= sample.end && (has_all || !failed.is_empty()) {
            break;
        }
        match catch_unwind(|| run(seed)) {
            Ok(own) => seen.extend(own),
            Err(_) => failed.push(seed),
        }
    }

    let missing = Vec::from_iter(situations.iter().filter(|name| !seen.contains(*name)));
    assert!(
        failed.is_empty() && missing.is_empty(),
        "failed: {failed:?}; never reached: {missing:?}"
    );
}
