//! The model test of picker carts: two tabs, an integrator's server and the cluster act at random
//! on one token while time passes.

mod outside;
mod steps;
mod tabs;
mod updates;
mod world;

use std::collections::BTreeMap;

use anyhow::{Context as _, Result, ensure};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use jiff::SignedDuration;

use self::steps::{ROUND_MINUTES, ROUNDS};
use self::world::World;
use crate::app::clock::at;
use crate::app::{self, TestApp};

const CONCURRENCY: usize = 8;
/// A run of this many seeds must have all of `EXPECTED`.
const MIN_SEEDS_FOR_COVERAGE: usize = 30;
const EXPECTED: [(&str, &str); 9] = [
    ("Change", "OK"),
    ("Change", "CART_CHANGED"),
    ("Change", "CART_FROZEN"),
    ("Change", "TOKEN_LIMIT_EXCEEDED"),
    ("Checkout", "OK"),
    ("Checkout", "CART_CHANGED"),
    ("Renew", "OK"),
    ("Reseat", "OK"),
    ("Retry", "OK"),
];

/// How often each kind of action had each result.
type Results = BTreeMap<String, BTreeMap<String, u32>>;

#[test]
fn random_carts_check_out_what_the_buyer_saw() -> Result<()> {
    let seeds = super::seeds()?;
    let mut results = Results::new();
    for batch in seeds.chunks(super::SEEDS_PER_APP) {
        for (action, result) in app::run(async |app| run(app, batch).await)? {
            let kind = action.split(' ').next().unwrap_or_default().to_owned();
            *results.entry(kind).or_default().entry(result).or_default() += 1;
        }
    }
    results.iter().for_each(|(kind, counts)| println!("{kind}: {counts:?}"));
    for (kind, result) in EXPECTED {
        let is_seen = results.get(kind).is_some_and(|counts| counts.contains_key(result));
        ensure!(is_seen || seeds.len() < MIN_SEEDS_FOR_COVERAGE, "no {kind} had {result}");
    }
    Ok(())
}

/// Runs the seeds side by side on one clock. Returns every action with its result.
async fn run(app: &TestApp, seeds: &[u64]) -> Result<Vec<(String, String)>> {
    let starts = stream::iter(seeds).map(|_| World::create(app));
    let mut worlds: Vec<World<'_>> = starts.buffered(CONCURRENCY).try_collect().await?;
    for round in 0..ROUNDS {
        let elapsed = SignedDuration::from_mins(i64::from(round * ROUND_MINUTES));
        app.advance_to(at(0, "06:00") + elapsed).await?;
        let runs = stream::iter(worlds.iter_mut().zip(seeds)).map(|(world, &seed)| async move {
            run_round(world, seed, round).await.with_context(|| {
                let trace = world.trace.iter().map(|(action, code)| format!("{action}: {code}\n"));
                format!(
                    "seed {seed} failed in round {round}:\n{}Reproduce with \
                     SEATGRID_SHOP_SEEDS={seed} cargo test --test shop random_carts",
                    String::from_iter(trace)
                )
            })
        });
        runs.buffer_unordered(CONCURRENCY).try_collect::<()>().await?;
    }
    Ok(worlds.into_iter().flat_map(|world| world.trace).collect())
}

async fn run_round(world: &mut World<'_>, seed: u64, round: u32) -> Result<()> {
    world.begin_round(round).await?;
    for action in steps::generate(seed, round) {
        let result = world.apply(action).await;
        let code = result.as_ref().map_or("failed", String::as_str);
        world.trace.push((format!("{action:?}"), code.to_owned()));
        result?;
        world.check_cluster().await?;
    }
    Ok(())
}
