//! A booked train under seeded random disruptions, at cluster version 8. After each command it is
//! compared with a ledger of what was sold, with its plan, its feed and a restarted replica, and
//! with `crate::promises`.

mod generate;
mod judge;
mod ledger;
mod world;

use std::collections::BTreeSet;

pub(crate) use generate::{calls, layout};
use world::World;

const SEEDS: u64 = 80;
const STEPS: u32 = 100;

/// What the runs must reach, or they would prove nothing about it.
const SITUATIONS: &[&str] = &[
    "update: refused without consent",
    "update: displaces",
    "update: ends by force",
    "update: shortens",
    "update: blocks a sold place",
    "update: lifts a block",
    "booking: no place",
    "booking: a gap",
    "booking: part of the party",
    "booking: in another zone",
    "booking: no legs",
    "booking: paying and displaced",
    "booking: whole again",
    "seated: by an update",
    "seated: by a cancel",
    "seated: by an unblock",
    "seated: by time",
    "seated: after reopening",
    "cancel: by quantity",
    "cancel: by seats",
    "revision: refused",
    "revision: accepted",
    "trip: displaced",
    "retry",
];

#[test]
fn bookings_outlive_their_seats() {
    let mut seen = BTreeSet::new();
    let mut failed = Vec::new();
    let sample = testkit::sample::seeds(SEEDS, 20);
    // A sample can miss a rare situation, and then continues until it occurs.
    for seed in sample.start..sample.end + 4 * SEEDS {
        if seed >= sample.end && SITUATIONS.iter().all(|name| seen.contains(name)) {
            break;
        }
        let run = || {
            let mut world = World::new(seed);
            (0..STEPS).for_each(|_| world.step());
            world.seen.take()
        };
        match std::panic::catch_unwind(run) {
            Ok(own) => seen.extend(own),
            Err(_) => failed.push(seed),
        }
    }

    let missing = Vec::from_iter(SITUATIONS.iter().filter(|name| !seen.contains(*name)));
    assert!(
        failed.is_empty() && missing.is_empty(),
        "failed: {failed:?}; never reached: {missing:?}"
    );
}
