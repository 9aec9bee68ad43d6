//! Generates the actions of a seed.

use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;
use proptest::strategy::ValueTree as _;
use proptest::test_runner::{Config, RngSeed, TestRunner};

pub(super) const ROUNDS: u32 = 4;
pub(super) const ROUND_MINUTES: u32 = 12;
/// The number of rounds in which a new hold and a new secret are valid. They end halfway between
/// two rounds, so that the speed of the test does not matter.
pub(super) const HOLD_ROUNDS: u32 = 2;
pub(super) const TOKEN_ROUNDS: u32 = 3;

#[derive(Clone, Copy, Debug)]
pub(super) enum Action {
    /// The tab reads the session, with a renewed token if its own has ended.
    Reload {
        tab: usize,
    },
    Change {
        tab: usize,
        edit: Edit,
        delivery: Delivery,
    },
    SetType {
        tab: usize,
        nth: usize,
        child: bool,
    },
    /// Replaces a trip's places without a version.
    Replace {
        tab: usize,
        trip: usize,
        seat: usize,
    },
    /// Repeats the last change whose reply was lost.
    Retry {
        tab: usize,
    },
    /// Tab 0 changes the cart while tab 1 checks out or also changes it.
    Race {
        edit: Edit,
        other: Option<Edit>,
    },
    Checkout {
        tab: usize,
    },
    /// With `terms`, also sets this limit and new prices.
    Renew {
        tab: usize,
        reopen: bool,
        terms: Option<u32>,
    },
    End,
    Release {
        nth: usize,
    },
    Confirm {
        nth: usize,
    },
    Swap {
        nth: usize,
        seat: usize,
    },
    /// Replaces the layout with one in which all seats have other names.
    Reseat {
        trip: usize,
    },
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Edit {
    pub(super) trip: usize,
    pub(super) remove: Option<usize>,
    /// The first is a child's.
    pub(super) seats: [Option<usize>; 2],
    pub(super) standing: usize,
    pub(super) best: bool,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Delivery {
    Once,
    Twice,
    ReplyLost,
}

fn edit() -> impl Strategy<Value = Edit> {
    let trip = prop_oneof![3 => Just(0), 1 => Just(1)];
    let seat = || option::of(0..11_usize);
    let standing = prop_oneof![3 => Just(0), 1 => 1..3_usize];
    (trip, option::of(0..5_usize), [seat(), seat()], standing, prop::bool::weighted(0.15)).prop_map(
        |(trip, remove, seats, standing, best)| Edit { trip, remove, seats, standing, best },
    )
}

fn action() -> impl Strategy<Value = Action> {
    use Action::*;
    let tab = || 0..2_usize;
    let nth = || 0..10_usize;
    let delivery = prop_oneof![
        4 => Just(Delivery::Once),
        1 => Just(Delivery::Twice),
        2 => Just(Delivery::ReplyLost),
    ];
    let browser = prop_oneof![
        4 => tab().prop_map(|tab| Reload { tab }),
        12 => (tab(), edit(), delivery)
            .prop_map(|(tab, edit, delivery)| Change { tab, edit, delivery }),
        2 => (tab(), nth(), any::<bool>())
            .prop_map(|(tab, nth, child)| SetType { tab, nth, child }),
        1 => (tab(), 0..2_usize, nth()).prop_map(|(tab, trip, seat)| Replace { tab, trip, seat }),
        3 => tab().prop_map(|tab| Retry { tab }),
        2 => (edit(), option::of(edit())).prop_map(|(edit, other)| Race { edit, other }),
    ];
    let outside = prop_oneof![
        8 => tab().prop_map(|tab| Checkout { tab }),
        8 => (tab(), prop::bool::weighted(0.8), option::weighted(0.3, 3..8_u32))
            .prop_map(|(tab, reopen, terms)| Renew { tab, reopen, terms }),
        1 => Just(End),
        2 => nth().prop_map(|nth| Release { nth }),
        1 => nth().prop_map(|nth| Confirm { nth }),
        2 => (nth(), 0..8_usize).prop_map(|(nth, seat)| Swap { nth, seat }),
        2 => (0..2_usize).prop_map(|trip| Reseat { trip }),
    ];
    prop_oneof![2 => browser, 1 => outside]
}

pub(super) fn generate(seed: u64, round: u32) -> Vec<Action> {
    let rng_seed = RngSeed::Fixed(seed * u64::from(ROUNDS) + u64::from(round));
    let mut runner = TestRunner::new(Config { rng_seed, ..Config::default() });
    vec(action(), 4..14).new_tree(&mut runner).expect("the strategy has no filters").current()
}
