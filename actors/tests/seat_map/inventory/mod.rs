//! Fare classes, selection rules, split seats and bundle parts under seeded random commands of all
//! kinds. After each command the seat map is compared with brute-force answers, and with a replica
//! that restarts from its snapshot.

mod availability;
mod classes;
mod demand;
mod enquiries;
mod generate;
mod judge;
mod parts;
mod scene;
mod swaps;
mod world;

use std::collections::BTreeMap;

pub(crate) use generate::Dice;
use world::World;

const SEEDS: u64 = 60;
const STEPS: u32 = 250;

/// What the runs must reach, or they would prove nothing about it.
const SITUATIONS: &[&str] = &[
    "class: borrows from a cheaper one",
    "class: sold above its limit",
    "class: closed, with a next one",
    "class: closed, without a next one",
    "class: closed by its window",
    "class: closed for best seats",
    "class: the cheapest is not the first",
    "class: refuses a swap",
    "class: refuses a late confirm",
    "class: allows a late confirm",
    "class: keeps a party waiting",
    "class: offered to a waiting party",
    "class: sold by a channel",
    "class: partly cancelled",
    "class: several changed",
    "class: several refused",
    "class: closed on a leg",
    "availability: held in full",
    "enquiry: together",
    "enquiry: enough places, but apart",
    "enquiry: one more is refused",
    "enquiry: refused like the hold",
    "enquiry: with blocks",
    "class: zone renamed",
    "class: zones merged",
    "class: leg limits on new stops",
    "rules: divided unit",
    "rules: single gap",
    "rules: unavoidable gap",
    "rules: unit without its blocked seat",
    "rules: best seats in a unit",
    "rules: refuse a swap",
    "rules: alternatives accepted",
    "rules: overridden",
    "rules: keep a party waiting",
    "split: one change",
    "split: several changes",
    "split: not needed",
    "split: with a class",
    "split: Sold",
    "split: Released",
    "split: Expired",
    "split: Cancelled",
    "split: reacquired",
    "split: transferred",
    "split: moved by an update",
    "split: ended by an update",
    "split: in a batch",
    "split: in a refused batch",
    "split: not supported",
    "split: retried",
    "plan: class",
    "plan: unit",
    "plan: dropped party",
    "plan: offer",
    "part: pinned late",
    "part: stalled",
    "part: confirmed",
    "part: aborted while pinned",
    "part: aborted after expiry",
    "part: abort refused after the commit",
    "part: command refused",
    "part: update refused",
    "part: moved while pinned",
    "part: refused command succeeds later",
];

/// How often the run has reached each situation; `None` if a check has failed.
fn run(seed: u64) -> Option<BTreeMap<String, u32>> {
    let run = || {
        let mut world = World::new(seed);
        (0..STEPS).for_each(|_| world.step());
        world.seen.take()
    };
    std::panic::catch_unwind(run).ok()
}

#[test]
fn the_seat_map_agrees_with_brute_force() {
    let mut seen = BTreeMap::<String, u32>::new();
    let mut failed = Vec::new();
    let sample = testkit::sample::seeds(SEEDS, 20);
    // A sample can miss a rare situation, and then continues until it occurs.
    for seed in sample.start..sample.end + 4 * SEEDS {
        if seed >= sample.end && SITUATIONS.iter().all(|name| seen.contains_key(*name)) {
            break;
        }
        match run(seed) {
            Some(own) => own.into_iter().for_each(|(name, n)| *seen.entry(name).or_default() += n),
            None => failed.push(seed),
        }
    }
    println!("{seen:#?}");
    assert!(failed.is_empty(), "failed seeds: {failed:?}");
    let missing: Vec<_> = SITUATIONS.iter().filter(|name| !seen.contains_key(**name)).collect();
    assert!(missing.is_empty(), "never reached: {missing:?}");
}

/// The other planted bugs are in the node.
#[test]
#[cfg(feature = "mutants")]
fn planted_bugs_are_caught() {
    use mutants::InventoryMutant::*;
    assert!((0..SEEDS).all(|seed| run(seed).is_some()), "a seed fails without a planted bug");
    for mutant in [
        ChecksClassOnFirstLeg,
        ReacquiresOverClassLimit,
        UpdateDropsClasses,
        ExpiresPinnedParts,
        AbortsAfterCommit,
        SwapsPastSelectionRules,
        SkipsLastSegment,
        KeepsPartOfSplit,
    ] {
        mutant.plant();
        let is_missed = (0..SEEDS).all(|seed| run(seed).is_some());
        assert!(!is_missed, "{} went unnoticed", mutant.name());
    }
}
