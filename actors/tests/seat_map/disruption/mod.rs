//! A booked train under seeded random disruptions, at cluster version 8. After each command it is
//! compared with a ledger of what was sold, with its plan, its feed and a restarted replica, and
//! with `crate::promises`.

mod generate;
mod judge;
mod ledger;
mod world;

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
    crate::situations::check_sample(SITUATIONS, SEEDS, 4 * SEEDS, |seed| {
        let mut world = World::new(seed);
        (0..STEPS).for_each(|_| world.step());
        world.seen.take()
    });
}
