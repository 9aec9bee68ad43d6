//! Seeded properties of the pure order logic, against a provider and a till that keep their own
//! records. `SEATGRID_SAMPLE` selects the seeds, and `SEATGRID_ORDER_SEQUENCES` their number.

mod actions;
mod world;

use sales::orders::bookings::BookingStatus;
use sales::orders::issues::IssueKind;
use sales::orders::ledger::Kind;
use sales::orders::refunds::{RefundKind, RefundState};
use sales::orders::{Order, Purchase};
use sales::testing::{
    self, ChangeInternals as _, IssueInternals as _, KindInternals as _, LedgerInternals as _,
    OrderInternals as _, issues, ledger,
};

use self::actions::{ALL, Action, BUYERS};
use self::world::{SELLERS, World};

const STEPS: usize = 10;

fn seeds() -> std::ops::Range<u64> {
    let number = |name, default| std::env::var(name).map_or(default, |text| text.parse().unwrap());
    let first = number("SEATGRID_SAMPLE", 0) << 24;
    first..first + number("SEATGRID_ORDER_SEQUENCES", 300)
}

#[test]
fn a_shortened_booking_without_a_payment_is_listed_for_its_seller() {
    for seed in 0..8 {
        let mut world = World::new(seed, false);
        for booking in &mut world.order.bookings {
            booking.status = BookingStatus::Confirming;
            booking.amount = 0;
            booking.fares.0[0].price = 0;
            booking.ride.booked_to = Some("Coast".into());
        }
        world.change(|change| change.seats_decided(Purchase::Original, None, false));
        let listed = issues(&world.order).iter().map(|it| (it.kind, &it.tenant_id));
        let sold = world.order.bookings.iter().map(|it| (IssueKind::ShortenedRide, &it.tenant_id));
        assert_eq!(Vec::from_iter(listed), Vec::from_iter(sold));
    }
}

#[test]
fn money_adds_up_under_any_mix_of_actions() {
    let goodwill_after_a_late_chargeback = 117_440_925;
    let withheld_after_an_outside_refund = 117_453_025;
    let withheld_goodwill = 134_219_709;
    let goodwill_that_failed_twice = 218_106_591;
    let known = [
        goodwill_after_a_late_chargeback,
        withheld_after_an_outside_refund,
        withheld_goodwill,
        goodwill_that_failed_twice,
    ];
    for seed in known.into_iter().chain(seeds()) {
        let mut world = World::buy(seed, true);
        for _ in 0..STEPS {
            let action = world.choose(&ALL);
            let sent = world.sent_from_accepted_payments();
            world.act(action);
            check_ledger(&world);
            check_refunds(&world);
            assert!(world.has_all_decisions(), "a journal is applied without a restore");
            assert!(issues(&world.order).iter().all(|issue| issue.kind != IssueKind::LostAction));
            if matches!(action, Action::ChargeBack | Action::RefundOutside) {
                assert_eq!(world.sent_from_accepted_payments(), sent, "it has sent money");
            }
        }
        if seed % 2 == 0 {
            reopen_ledger(&mut world);
        }
        world.refund_everything();
        check_ledger(&world);
        for payment in &world.order.payments {
            let withheld = world.order.total(payment.id, None, |kind| kind == Kind::Withheld);
            assert!(world.held(payment.id) <= withheld, "the sellers have kept money");
        }
    }
}

#[test]
fn money_adds_up_with_compensations() {
    let mut compensated = 0;
    for seed in seeds() {
        let mut world = World::buy(seed, true);
        for _ in 0..STEPS {
            let action = if world.below(4) == 0 { Action::Displace } else { world.choose(&ALL) };
            world.act(action);
            check_ledger(&world);
            check_refunds(&world);
            assert!(world.has_all_decisions(), "a journal is applied without a restore");
        }
        let refunds = world.order.refunds.iter();
        compensated += refunds.filter(|refund| refund.kind == RefundKind::Compensation).count();
        world.refund_everything();
        check_ledger(&world);
    }
    assert!(compensated > 0);
}

#[test]
fn a_restored_order_is_not_compensated_again() {
    let mut replayed = 0;
    for seed in seeds() {
        let mut world = World::buy(seed, true);
        let backup = world.back_up();
        let before = cost(&world);
        world.act(Action::Displace);
        let expected = (cost(&world), world.order.amount());
        // Only a refund that was sent has a journal.
        if expected.0 == before {
            continue;
        }
        replayed += 1;
        world.restore(backup);
        assert_eq!((cost(&world), world.order.amount()), expected);
        assert!(issues(&world.order).iter().all(|issue| !issue.is_open()));
        check_ledger(&world);
    }
    assert!(replayed > 0);
}

#[test]
fn a_buyer_gets_everything_back_if_there_are_no_fees() {
    for seed in seeds() {
        let mut world = World::buy(seed, false);
        for _ in 0..STEPS {
            let action = world.choose(&BUYERS);
            world.act(action);
        }
        while world.order.tickets.iter().any(|ticket| !ticket.is_void()) {
            world.act(Action::Return);
        }
        world.act(Action::PayOut);
        assert!(world.order.payments.iter().all(|payment| world.held(payment.id) == 0));
        assert!(world.order.refunds.iter().all(|refund| refund.state == RefundState::Refunded));
    }
}

#[test]
fn no_actions_of_a_buyer_beat_a_direct_purchase_or_return() {
    for seed in seeds() {
        let mut world = World::buy(seed, true);
        let direct_fees = cost(&world) - return_value(&world);
        for _ in 0..STEPS {
            let action = world.choose(&BUYERS);
            world.act(action);
            world.act(Action::PayOut);
            assert!(cost(&world) >= world.direct_price(), "the tickets were too cheap");
            assert!(cost(&world) - return_value(&world) >= direct_fees, "a fee was avoided");
        }
    }
}

#[test]
fn a_restored_order_repeats_the_decisions_up_to_its_last_refund() {
    use Action::{CancelAsSeller, Exchange, GrantGoodwill, LosePlace, Return, ReturnAsStaff};
    let outcome = |world: &World| {
        let refunds = world.order.refunds.iter();
        let refunds =
            refunds.map(|it| (it.payment_id, it.booking_id, it.kind, it.amount, it.fee, it.state));
        (world.order.tickets.clone(), Vec::from_iter(refunds), cost(world))
    };
    let mut replayed = 0;
    for seed in seeds() {
        let mut world = World::buy(seed, true);
        for _ in 0..world.below(4) {
            let action = world.choose(&[Exchange, Exchange, Return, GrantGoodwill]);
            world.act(action);
        }
        let backup = world.back_up();
        let mut expected = outcome(&world);
        for _ in 0..=world.below(5) {
            let action = world.choose(&[
                Return,
                Return,
                ReturnAsStaff,
                GrantGoodwill,
                CancelAsSeller,
                LosePlace,
            ]);
            world.act(action);
            if cost(&world) != expected.2 {
                expected = outcome(&world);
                replayed += 1;
            }
        }
        world.restore(backup);
        assert!(outcome(&world) == expected, "the order differs after the restore");
        assert!(issues(&world.order).iter().all(|issue| !issue.is_open()));
        check_ledger(&world);
    }
    assert!(replayed > 0);
}

/// Release 0.2.0 could charge a refund to a payment that had no money left, and then sent nothing.
#[test]
fn a_refund_that_was_never_sent_is_owed_after_the_migration() {
    let mut found = 0;
    for seed in seeds() {
        let mut world = World::buy(seed, false);
        for _ in 0..3 {
            world.act(Action::Exchange);
        }
        world.refund_everything();
        let Some(amount) = world.misplace_last_payments_refunds() else { continue };
        world.reopen();
        world.paid.retain(|(payment, _), _| payment.is_none());
        world.send_refunds();
        check_ledger(&world);
        let open = issues(&world.order).iter().filter(|issue| issue.is_open());
        assert!(open.map(|it| (it.kind, it.amount)).eq([(IssueKind::Unbalanced, amount)]));
        assert_eq!(cost(&world), amount);
        world.refund_everything();
        assert_eq!(cost(&world), 0);
        found += 1;
    }
    assert!(found > 0);
}

#[test]
fn a_capture_of_another_amount_goes_back_as_it_was_paid() {
    for seed in seeds() {
        let mut world = World::new(seed, true);
        let captured = world.choose(&[1, 2501, 999_999]);
        let id = world.capture(captured);
        assert_eq!(world.order.held(id), captured);
        world.send_refunds();
        check_ledger(&world);
        assert_eq!((world.held(id), world.order.payments[0].refunded_amount), (0, captured));
        assert!(world.order.refunds.iter().all(|refund| refund.state == RefundState::Refunded));
    }
}

fn cost(world: &World) -> i64 {
    world.order.payments.iter().map(|payment| world.held(payment.id)).sum()
}

/// What a return of all tickets would bring.
fn return_value(world: &World) -> i64 {
    let live = world.order.tickets.iter().filter(|ticket| !ticket.is_void());
    let values = live.map(|ticket| {
        let booking = world.order.booking(ticket.id.booking).unwrap();
        ticket.price - testing::return_fee(booking, ticket)
    });
    values.sum()
}

fn check_ledger(world: &World) {
    let order = &world.order;
    assert!(order.is_funded(), "a ticket lacks its money");
    assert_eq!(order.status(), order.representative().status);
    for payment in &order.payments {
        assert_eq!(
            order.held(payment.id),
            world.held(payment.id),
            "the ledger is not the provider"
        );
    }
    for (&(payment, seller), &paid) in &world.paid {
        let refunds = order.refunds.iter().filter(|refund| {
            let is_own = order.booking(refund.booking_id).unwrap().tenant_id == seller;
            is_own
                && refund.state != RefundState::Withheld
                && payment.is_none_or(|id| id == refund.payment_id)
        });
        let left = paid - refunds.map(|refund| refund.amount).sum::<i64>();
        let payments = order.payments.iter().filter(|it| payment.is_none_or(|id| id == it.id));
        let kept: i64 = payments.map(|it| order.total(it.id, Some(seller), Kind::is_kept)).sum();
        assert!(left >= 0 && left == kept, "seller {seller} has {kept} of {paid}, not {left}");
    }
    for seller in SELLERS {
        let own = order.bookings.iter().filter(|booking| booking.tenant_id == seller);
        let held: i64 =
            own.map(|it| -ledger(order).sum(it.id, None, |kind| kind == Kind::Provider)).sum();
        let is_settled = order.refunds.iter().all(|refund| refund.state != RefundState::Due);
        assert!(!is_settled || held == world.revenue(seller), "the report is not the ledger");
    }
    // A negative total would reverse tax at a rate at which nothing was charged.
    let is_overpaid = order.payments.iter().any(|payment| world.held(payment.id) < 0);
    let charged = |id| ledger(order).sum(id, None, Kind::is_charged);
    assert!(is_overpaid || order.bookings.iter().all(|booking| charged(booking.id) >= 0));
}

/// A refund is complete only if its money has gone back.
fn check_refunds(world: &World) {
    for payment in &world.order.payments {
        let own = world.order.refunds.iter().filter(|refund| refund.payment_id == payment.id);
        let complete = Vec::from_iter(own.filter(|refund| refund.state == RefundState::Refunded));
        let held = world.held(payment.id);
        let total: i64 = complete.iter().map(|refund| refund.amount).sum();
        let captured = if payment.status.is_captured() { payment.amount } else { 0 };
        assert!(total <= captured - held, "{total} is complete, and {held} is still held");
        let goodwill = complete.iter().filter(|refund| refund.kind == RefundKind::Goodwill);
        let goodwill: i64 = goodwill.map(|refund| refund.amount).sum();
        let is_sent = goodwill <= captured - held - world.charged_back(payment.id);
        assert!(
            is_sent || testing::settled_kept(payment) <= 0,
            "goodwill is complete and was not sent"
        );
    }
}

fn reopen_ledger(world: &mut World) {
    let before = world.order.clone();
    world.reopen();
    let Order { payments, refunds, .. } = &world.order;
    assert!((payments, refunds) == (&before.payments, &before.refunds));
    assert!(issues(&world.order) == issues(&before));
    for payment in payments {
        let sellers = before.sellers_of(payment.id);
        assert!(world.order.sellers_of(payment.id).iter().all(|seller| sellers.contains(seller)));
    }
    // The rows do not say which of its payments a seller's money is in.
    world.paid.retain(|(payment, _), _| payment.is_none());
    check_ledger(world);
}
