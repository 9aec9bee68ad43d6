//! A booked train whose passengers exchange their bookings, under seeded random commands of all
//! kinds. The test plays the coordinator, with delayed and repeated steps. After each command the
//! trip is compared with a model of its exchanges, with its feed and a restarted replica, and with
//! `crate::promises`.

pub(crate) mod commands;
mod generate;
mod judge;
mod restores;
mod world;

use world::World;

const SEEDS: u64 = 40;
const STEPS: u32 = 120;

/// What the runs must reach, or they would prove nothing about it.
const SITUATIONS: &[&str] = &[
    "hold: like a cancel and a hold",
    "hold: refused like a cancel and a hold",
    "hold: needs the old share of a limit",
    "hold: refused for a kept place that enters a quota",
    "hold: during a pause",
    "pin: the old booking has changed",
    "pin: another exchange is pinned",
    "pin: after expiry",
    "pin: protects the old booking",
    "confirm: plain",
    "confirm: shared places",
    "confirm: only ends bookings",
    "confirm: some of the places",
    "confirm: a displaced booking",
    "confirm: a booking with seat changes",
    "confirm: a blocked seat",
    "abort: while pinned",
    "update: keeps a sharing part",
    "update: ends a sharing part",
    "cancellation: ends a part",
    "pause: delays a hold",
    "trade",
    "retry",
    "restore: refused while pinned",
    "restore: releases a part",
    "restore: returns a new booking",
    "restore: returns the rest of an old booking",
];

#[test]
fn exactly_one_side_of_an_exchange_is_booked() {
    crate::situations::check_sample(SITUATIONS, SEEDS, 20 * SEEDS, |seed| {
        let mut world = World::new(seed);
        (0..STEPS).for_each(|_| world.step());
        world.seen.take()
    });
}
