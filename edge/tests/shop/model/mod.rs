//! The model test: buyers, staff and a gateway act at random on the same trips while time passes.
//!
//! To add an action, give it a variant, a weight and a match arm in its actor's module. If it may
//! end or retime bookings, it says so in `World::announced`.

mod after_sale;
mod bank;
mod buyers;
mod carts;
mod changes;
mod check_in;
mod counter;
mod disruptions;
mod gateway;
mod halls;
mod invariants;
mod money;
mod observation;
mod price_origins;
mod prices;
mod regressions;
mod restores;
mod runner;
mod seller;
mod shown;
mod staff;
mod steps;
mod support;
mod suspension;
mod travel;
mod updates;
mod world;

use std::collections::BTreeMap;
use std::env;

use anyhow::{Context as _, Result, bail, ensure};

/// A default run takes one of these blocks of seeds.
const BLOCKS: u64 = 4;
const SEEDS_PER_BLOCK: u64 = 30;
const SEEDS_PER_APP: usize = 50;
/// An action that is refused this often and never succeeds probably sends a wrong request.
const MAX_REFUSALS: u32 = 20;

fn seeds() -> Result<Vec<u64>> {
    let Ok(text) = env::var("SEATGRID_SHOP_SEEDS") else {
        return Ok(testkit::sample::seeds(SEEDS_PER_BLOCK, BLOCKS).collect());
    };
    let seeds: Option<Vec<u64>> = match text.split_once("..") {
        Some((first, end)) => {
            first.parse::<u64>().and_then(|first| Ok((first..end.parse()?).collect())).ok()
        }
        None => text.split(',').map(|seed| seed.parse().ok()).collect(),
    };
    seeds
        .filter(|seeds| !seeds.is_empty())
        .context("SEATGRID_SHOP_SEEDS must be like 0..100 or 7,12")
}

#[test]
fn random_scenarios_keep_the_invariants() -> Result<()> {
    let mut results = BTreeMap::<String, BTreeMap<String, u32>>::new();
    let mut failures = Vec::new();
    for batch in seeds()?.chunks(SEEDS_PER_APP) {
        let scenarios = Vec::from_iter(batch.iter().copied().map(steps::generate));
        let outcomes = runner::run(&scenarios).with_context(|| format!("seeds {batch:?}"))?;
        for (&seed, outcome) in batch.iter().zip(outcomes) {
            for ((_, action), result) in &outcome.trace {
                *results.entry(action.kind()).or_default().entry(result.clone()).or_default() += 1;
            }
            if outcome.failure.is_some() {
                println!("seed {seed} failed: {outcome}");
                failures.push((seed, outcome));
            }
        }
    }
    results.iter().for_each(|(kind, counts)| println!("{kind}: {counts:?}"));
    let failed = failures.len();
    if let Some((seed, mut outcome)) = failures.into_iter().min_by_key(|(_, it)| it.trace.len()) {
        if env::var_os("SEATGRID_SHOP_NO_SHRINK").is_none() {
            outcome = runner::shrink(outcome)?;
        }
        bail!(
            "failed seeds: {failed}. Seed {seed}: {outcome}\
             Reproduce with SEATGRID_SHOP_SEEDS={seed} cargo test --workspace --test shop random"
        );
    }
    for (kind, counts) in results {
        let refused: u32 =
            counts.iter().filter(|(code, _)| *code != "skipped").map(|it| it.1).sum();
        ensure!(counts.contains_key("OK") || refused < MAX_REFUSALS, "{kind} never succeeded");
    }
    Ok(())
}
