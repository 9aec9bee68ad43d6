//! Scenarios that once broke an invariant. Unlike seeds, they survive changes to the generator.

use anyhow::{Result, ensure};

use super::after_sale::{AfterSaleAction, Choice};
use super::bank::BankAction::*;
use super::buyers::BuyerAction::*;
use super::buyers::Party;
use super::buyers::Payment::*;
use super::buyers::Places::*;
use super::gateway::GatewayAction::*;
use super::halls::{HallAction, HallShape};
use super::prices::Rule;
use super::runner;
use super::staff::StaffAction::*;
use super::steps::Action::*;
use super::steps::Step;
use super::suspension::SuspensionAction::*;

const FAMILY: Party = Party { buyer: 0, trip: 0, size: 3, places: BestSeats, stops: (0, 2) };

fn check(steps: &[Step]) -> Result<()> {
    let outcome = runner::run(&[steps.to_vec()])?.remove(0);
    let all_ran = outcome.trace.iter().all(|(_, result)| result == "OK");
    ensure!(outcome.failure.is_none() && all_ran, "{outcome}");
    Ok(())
}

#[test]
fn archiving_a_trip_before_its_departure_refunds_it() -> Result<()> {
    check(&[
        (0, Buyer(Reserve(FAMILY, Confirmed))),
        (1, Gateway(RemoveTrip { trip: 0, archive: true })),
    ])
}

#[test]
fn a_late_payment_keeps_the_daily_limit() -> Result<()> {
    check(&[
        (0, Buyer(Reserve(FAMILY, Delayed))),
        (3, Buyer(Reserve(Party { trip: 1, ..FAMILY }, Confirmed))),
        (3, Buyer(Reserve(Party { trip: 2, ..FAMILY }, Confirmed))),
        (3, Buyer(Pay { nth: 0, payment: Captured })),
    ])
}

#[test]
fn excluding_a_day_announces_the_bookings_of_gateways_too() -> Result<()> {
    check(&[
        (0, Buyer(Reserve(FAMILY, Confirmed))),
        (0, Gateway(Sell { trip: 0, quantity: 1 })),
        (1, Staff(ExcludeDay { day: 1 })),
    ])
}

#[test]
fn a_new_plan_of_a_hall_moves_bookings_and_keeps_those_that_do_not_fit() -> Result<()> {
    let plan = |first_row, rows| HallShape { first_row, rows, has_table: false };
    let pair = Party { buyer: 1, size: 2, ..FAMILY };
    check(&[
        (0, Hall(HallAction::Save(plan(1, 3)))),
        (0, Hall(HallAction::Schedule)),
        (0, Hall(HallAction::Reserve(FAMILY, Confirmed))),
        (0, Hall(HallAction::Reserve(pair, Confirmed))),
        (0, Hall(HallAction::Edit(plan(3, 3)))),
        (1, Hall(HallAction::Apply)),
        (2, Hall(HallAction::Edit(plan(1, 1)))),
        (2, Hall(HallAction::Apply)),
    ])
}

#[test]
fn money_adds_up_after_each_decision_on_a_failed_refund() -> Result<()> {
    let scenarios = ["refund", "paid", "withhold"].map(|resolution| {
        vec![
            (0, Buyer(Reserve(FAMILY, Confirmed))),
            (1, Bank(Goodwill { nth: 0 })),
            (1, Buyer(super::buyers::BuyerAction::Cancel { nth: 0 })),
            (2, Bank(FailRefund { nth: 0 })),
            (3, Bank(Resolve { resolution })),
        ]
    });
    for outcome in runner::run(&scenarios)? {
        let all_ran = outcome.trace.iter().all(|(_, result)| result == "OK");
        ensure!(outcome.failure.is_none() && all_ran, "{outcome}");
    }
    Ok(())
}

#[test]
fn the_buyer_is_told_when_a_chargeback_ends_a_free_ticket() -> Result<()> {
    use AfterSaleAction::{Exchange, SetPolicy, SetPrice};
    let choice = Choice::FIRST_TICKET;
    check(&[
        (0, AfterSale(SetPolicy { refundable: true })),
        (0, Buyer(Reserve(Party { size: 1, ..FAMILY }, Confirmed))),
        (0, AfterSale(SetPrice(Rule::Free))),
        (0, AfterSale(Exchange { choice, trip: 0, standing: true, payment: Captured })),
        (1, Bank(Dispute { nth: 0, end: Some("lose_dispute") })),
    ])
}

#[test]
fn a_suspension_keeps_a_waiting_party_and_a_transfer() -> Result<()> {
    let standing = Party { places: Standing, ..FAMILY };
    check(&[
        (0, Buyer(Reserve(standing, Unpaid))),
        (0, Buyer(JoinWaitlist(Party { buyer: 1, ..standing }))),
        (0, Buyer(Reserve(Party { trip: 1, size: 1, ..FAMILY }, Delayed))),
        (1, Suspension(Suspend)),
        (3, Buyer(Pay { nth: 0, payment: Captured })),
        (4, Suspension(Lift)),
    ])
}
