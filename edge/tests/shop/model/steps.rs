//! Generates the steps of a seed.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::strategy::ValueTree as _;
use proptest::test_runner::{Config, RngSeed, TestRunner};

use super::after_sale::{self, AfterSaleAction};
use super::bank::{self, BankAction};
use super::buyers::{self, BuyerAction, Payment};
use super::changes::{self, ChangeAction};
use super::counter::{self, CounterAction};
use super::disruptions::{self, DisruptionAction};
use super::gateway::{self, GatewayAction};
use super::halls::{self, HallAction};
use super::seller::{self, SellerAction};
use super::staff::{self, StaffAction};
use super::support::{self, SupportAction};
use super::suspension::{self, SuspensionAction};
use super::travel::{self, TravelAction};

/// The day and time of each round. They are fixed so that scenarios can share a clock, and are at
/// least five minutes from any departure, arrival or expiry.
pub(super) const ROUNDS: [(u8, &str); 8] = [
    (0, "06:00"),
    (0, "06:02"),
    (0, "06:04"),
    // All holds have expired.
    (0, "06:40"),
    // Shortly before the first departure, with new daily limits.
    (1, "07:45"),
    (1, "07:47"),
    // The first trip is on its second leg.
    (1, "09:15"),
    // The first trip has arrived, and the connecting trip is on its second leg.
    (1, "11:45"),
];

/// An index into `ROUNDS` with an action. A round's actions do not wait for each other's jobs.
pub(super) type Step = (usize, Action);

#[derive(Clone, Copy, Debug)]
pub(super) enum Action {
    Buyer(BuyerAction),
    Staff(StaffAction),
    Gateway(GatewayAction),
    Bank(BankAction),
    Counter(CounterAction),
    Seller(SellerAction),
    AfterSale(AfterSaleAction),
    Support(SupportAction),
    Hall(HallAction),
    Change(ChangeAction),
    Suspension(SuspensionAction),
    Travel(TravelAction),
    Disruption(DisruptionAction),
}

impl Action {
    /// The name without the arguments.
    pub(super) fn kind(self) -> String {
        let text = format!("{self:?}");
        Vec::from_iter(text.split(['(', ')', ' ']).take(2)).join(" ")
    }
}

/// An index into `World::shows`.
pub(super) fn trip() -> impl Strategy<Value = usize> {
    prop_oneof![4 => Just(0), 1 => Just(1), 2 => Just(2)]
}

/// An argument for `World::pick`.
pub(super) fn pick() -> impl Strategy<Value = usize> {
    0..4_usize
}

pub(super) fn generate(seed: u64) -> Vec<Step> {
    let action = prop_oneof![
        5 => buyers::actions().prop_map(Action::Buyer),
        3 => staff::actions().prop_map(Action::Staff),
        3 => gateway::actions().prop_map(Action::Gateway),
        5 => after_sale::actions().prop_map(Action::AfterSale),
        3 => counter::actions().prop_map(Action::Counter),
        3 => bank::actions().prop_map(Action::Bank),
        1 => seller::actions().prop_map(Action::Seller),
        1 => support::actions().prop_map(Action::Support),
    ];
    let opening = buyers::opening().prop_map(|both| both.map(|it| (0, Action::Buyer(it))).to_vec());
    // Few rounds with many actions each provoke races.
    let rounds = vec(0..ROUNDS.len(), 2..6);
    let strategy = (opening, rounds, vec(action, 10..24), buyers::party(), after_sale::sequence());
    let mut runner =
        TestRunner::new(Config { rng_seed: RngSeed::Fixed(seed), ..Config::default() });
    let (mut steps, rounds, mut actions, party, changes) =
        strategy.new_tree(&mut runner).expect("no strategy filters").current();
    if seed.is_multiple_of(3) {
        // A policy applies only to later reservations.
        steps.insert(0, (0, Action::AfterSale(AfterSaleAction::SetPolicy { refundable: true })));
    }
    if seed.is_multiple_of(2) {
        steps.insert(
            steps.len() - 2,
            (0, Action::Buyer(BuyerAction::Reserve(party, Payment::Confirmed))),
        );
        steps.extend(changes.map(|change| (0, Action::AfterSale(change))));
    }
    if seed % 4 == 1 {
        steps.insert(0, (0, Action::Seller(SellerAction::SetSaverLimit { trip: 0, limit: 3 })));
    }
    if seed % 8 == 5 {
        // Single legs then find only a class that does not lower their fare.
        steps[0].1 = Action::Seller(SellerAction::SetSaverLimit { trip: 0, limit: 1 });
        steps.insert(0, (0, Action::Seller(SellerAction::SetFlexLimit { trip: 0, limit: 4 })));
    }
    if seed % 3 == 1 {
        // They replace other actions, so that the scenario takes as long.
        let (opening, later) =
            halls::scenario().new_tree(&mut runner).expect("no filters").current();
        steps.extend(opening.map(|action| (0, Action::Hall(action))));
        for (action, in_hall) in actions.iter_mut().step_by(2).zip(later) {
            *action = Action::Hall(in_hall);
        }
    }
    if seed % 3 != 1 {
        let (party, changes) =
            changes::scenario().new_tree(&mut runner).expect("no filters").current();
        steps.push((0, Action::Buyer(BuyerAction::Reserve(party, Payment::Unpaid))));
        steps.extend(changes.into_iter().map(|(round, change)| (round, Action::Change(change))));
    }
    if seed % 5 == 2 {
        steps.extend(suspension::steps(seed));
    }
    if seed % 4 >= 2 {
        steps.extend(travel::steps(seed));
    }
    if seed % 4 != 2 {
        steps.extend(disruptions::scenario().new_tree(&mut runner).expect("no filters").current());
    }
    steps.extend(rounds.into_iter().cycle().zip(actions));
    steps.sort_by_key(|step| step.0);
    steps
}
