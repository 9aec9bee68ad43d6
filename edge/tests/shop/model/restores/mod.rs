//! The model test of restores: each scenario's steps are split at a random point, and the database
//! loses those after it.

mod cases;
mod checks;
mod disputes;
mod provider;
mod site;
mod world;

use std::collections::BTreeSet;

use anyhow::{Context as _, Result, ensure};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use proptest::prelude::*;
use proptest::sample::select;
use proptest::strategy::ValueTree as _;
use proptest::test_runner::{Config, RngSeed, TestRunner};
use seatgrid_edge_server::{IssueKind, Resolution};

use self::site::Site;
use self::world::{Action, Stage, TODAY, World};
use crate::app::clock::at;
use crate::app::org::FARE;

const CONCURRENCY: usize = 8;
/// When the database is restored, on day 0.
const RESTORE_TIME: &str = "15:00";
/// Today's show is then over, under way or boarding.
const STARTS: [&str; 3] = ["12:00", "14:30", "16:00"];
/// A run of this many seeds must lose every kind of action.
const MIN_SEEDS_FOR_COVERAGE: usize = 30;
const KINDS_OF_ACTION: usize = 9;

#[derive(Debug)]
struct Scenario {
    start: &'static str,
    fee: i64,
    kept: Vec<Action>,
    lost: Vec<Action>,
}

fn generate(seed: u64) -> Scenario {
    use Action::*;
    let show = || prop_oneof![1 => Just(TODAY), 2 => 0..6_usize];
    let until =
        || prop_oneof![3 => Just(Stage::Confirmed), 1 => select(&[Stage::Reserved, Stage::Paying])];
    let nth = || 0..4_usize;
    let buy = (show(), 1..3_u32, any::<bool>(), until())
        .prop_map(|(show, quantity, standing, until)| Buy { show, quantity, standing, until });
    let sell = (show(), select(&["cash", "terminal"]))
        .prop_map(|(show, method)| SellAtCounter { show, method });
    let exchange = (nth(), show(), any::<bool>(), until())
        .prop_map(|(nth, show, by_staff, until)| Exchange { nth, show, by_staff, until });
    let action = prop_oneof![
        5 => buy,
        2 => sell,
        4 => exchange,
        3 => Just(Finish),
        3 => nth().prop_map(|nth| Return { nth }),
        1 => nth().prop_map(|nth| Goodwill { nth }),
        3 => Just(PayOut),
        2 => Just(CheckIn),
        1 => Just(OpenShow),
    ];
    let steps = proptest::collection::vec(action, 12..16);
    let strategy = (select(&STARTS), select(&[0, 200, FARE]), steps, 0..12_usize);
    let mut runner =
        TestRunner::new(Config { rng_seed: RngSeed::Fixed(seed), ..Config::default() });
    let (start, fee, mut kept, backup) =
        strategy.new_tree(&mut runner).expect("no strategy filters").current();
    Scenario { start, fee, lost: kept.split_off(backup), kept }
}

#[test]
fn random_restores_account_for_every_place_and_payment() -> Result<()> {
    let seeds = super::seeds()?;
    let mut lost = BTreeSet::new();
    for batch in seeds.chunks(super::SEEDS_PER_APP) {
        lost.extend(site::run(async |site| run(site, batch).await)?);
    }
    let is_covered = lost.len() == KINDS_OF_ACTION || seeds.len() < MIN_SEEDS_FOR_COVERAGE;
    ensure!(is_covered, "the restores have lost only {lost:?}");
    Ok(())
}

/// Runs the seeds side by side, with one restore. Returns the kinds of action that it has lost.
async fn run(site: &Site<'_>, seeds: &[u64]) -> Result<BTreeSet<String>> {
    let scenarios = Vec::from_iter(seeds.iter().copied().map(generate));
    let starts = stream::iter(&scenarios).map(|scenario| async move {
        let mut world = World::create(site, scenario.start, scenario.fee).await?;
        act(&mut world, &scenario.kept).await?;
        world.trace.push("backup".into());
        anyhow::Ok(world)
    });
    let mut worlds: Vec<World<'_>> = starts.buffered(CONCURRENCY).try_collect().await?;
    site.back_up().await?;
    let rest = stream::iter(worlds.iter_mut().zip(&scenarios)).map(|(it, all)| act(it, &all.lost));
    let lost: Vec<Vec<String>> = rest.buffered(CONCURRENCY).try_collect().await?;
    site.app.advance_to(at(0, RESTORE_TIME)).await?;
    let states = stream::iter(&worlds).map(checks::observe);
    let states: Vec<_> = states.buffered(CONCURRENCY).try_collect().await?;

    let findings = site.restore().await?.unresolved;
    for ((world, before), seed) in worlds.iter_mut().zip(&states).zip(seeds) {
        let checked = async {
            world.apply(Action::PayOut).await?;
            checks::places_are_accounted_for(world, &findings).await?;
            checks::money_is_accounted_for(world, before, &findings).await
        };
        checked.await.with_context(|| failure(*seed, world))?;
    }

    resolve_all(site).await?;
    let report = site.reconcile_again().await?;
    ensure!(report.unresolved.is_empty(), "staff have decided everything, but {report:#?}");
    for (world, seed) in worlds.iter().zip(seeds) {
        checks::places_are_accounted_for(world, &findings)
            .await
            .with_context(|| failure(*seed, world))?;
    }
    Ok(lost.into_iter().flatten().collect())
}

/// Returns the kinds of the actions that have succeeded.
async fn act(world: &mut World<'_>, actions: &[Action]) -> Result<Vec<String>> {
    let mut kinds = Vec::new();
    for &action in actions {
        if world.apply(action).await.with_context(|| world.trace.join("\n"))? {
            kinds.extend(format!("{action:?}").split(' ').next().map(String::from));
        }
    }
    Ok(kinds)
}

/// Staff free the unknown bookings, keep the unknown payments, and allow the refunds in doubt.
async fn resolve_all(site: &Site<'_>) -> Result<()> {
    let operator = site.app.edge.operator().await?;
    for issue in operator.database().payment_issues(10_000).await? {
        let resolution = match issue.kind {
            IssueKind::UnknownBooking => Resolution::Release,
            IssueKind::LostAction => Resolution::Refund,
            _ => Resolution::Dismiss,
        };
        let resolved = operator.resolve_payment_issue(&issue.id, resolution, None).await;
        resolved.with_context(|| format!("{issue:?}"))?;
    }
    site.app.settle().await
}

fn failure(seed: u64, world: &World<'_>) -> String {
    format!(
        "seed {seed} failed:\n{}\nReproduce with SEATGRID_SHOP_SEEDS={seed} \
         cargo test --test shop random_restores",
        world.trace.join("\n")
    )
}
