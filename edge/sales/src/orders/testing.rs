//! The part of `crate::testing` that needs the private items of this module.

use std::collections::BTreeMap;

use base::config::ProviderName;
use base::error::Result;
use base::time::Time;
use client_sdk::ids::HoldId;

use super::assignment::Place;
use super::bookings::{Booking, BookingStatus};
use super::disruption::Stretch;
use super::disruption::record::RideState;
use super::events::OrderEvent;
use super::follow::{Hold, Observation};
use super::issues::{IssueKind, PaymentIssue, Resolution};
use super::ledger::{Entry, Kind, Ledger};
use super::ride::Ride;
use super::tickets::Ticket;
pub use super::unsold::Unsold;
use super::{Order, Purchase};
use crate::ids::PaymentId;
use crate::payments::amounts::Chargeable;
use crate::payments::records::{Payment, PaymentMethod};
use crate::payments::statement::{Creator, Intent, IntentState, Statement};
use crate::pricing::Fares;
use crate::testing::forward;

pub use super::change::Change;
pub use super::returns::Returned;
pub use super::terms::Conditions;

forward! {
    trait ChangeInternals for Change, self: &mut Self {
        fn accept_if_covered(id: HoldId);
        fn balance();
        fn cancel(only: Option<HoldId>, reason: &str);
        fn close_issues(payment: PaymentId, kind: IssueKind);
        fn grant_goodwill(id: HoldId, amount: i64, request: Option<&str>) -> Result<()>;
        fn open_ledger();
        fn pay_directly(
            purchase: Purchase,
            method: PaymentMethod,
            provider: Option<ProviderName>,
        ) -> Option<Payment>;
        fn pay_out(org: &str, method: PaymentMethod);
        fn payment_read(id: PaymentId, read: &Statement);
        fn replay(journals: &[String]);
        fn resolve_debt(id: PaymentId, resolution: Resolution) -> Result<()>;
        fn return_tickets(
            booking: &Booking,
            tickets: &[Ticket],
            conditions: Conditions,
            keeps_others: bool,
        ) -> Result<Returned>;
        fn seats_decided(purchase: Purchase, unsold: Option<Unsold>, under_review: bool);
        fn start_exchange(
            old: &Booking,
            tickets: &[Ticket],
            new: Booking,
            conditions: Conditions,
            fingerprint: String,
        ) -> Result<()>;
        fn start_payment(
            purchase: Purchase,
            attempt: u32,
            provider: ProviderName,
            expires_at: Time,
        );
        fn waive_difference(id: HoldId) -> Result<()>;
    }
}

forward! {
    trait OrderInternals for Order, self: &Self {
        fn amount_due(purchase: Purchase) -> i64;
        fn amount_to_send(payment: &Payment) -> i64;
        fn counter_debts(org: &str) -> impl Iterator<Item = (&Payment, i64)>;
        fn held(payment: PaymentId) -> i64;
        fn is_funded() -> bool;
        fn is_funded_by(id: PaymentId) -> bool;
        fn journal() -> String;
        fn live_tickets(booking: &Booking) -> Vec<Ticket>;
        fn open_issues(id: PaymentId) -> impl Iterator<Item = &PaymentIssue>;
        fn other_returns() -> BTreeMap<HoldId, i64>;
        fn payment(id: PaymentId) -> Option<&Payment>;
        fn refundable(seller: &str) -> i64;
        fn total(payment: PaymentId, seller: Option<&str>, counts: impl Fn(Kind) -> bool) -> i64;
    }
}

forward! {
    trait LedgerInternals for Ledger, self: &Self {
        fn entries() -> &[Entry];
        fn sum(booking: HoldId, payment: Option<PaymentId>, counts: impl Fn(Kind) -> bool) -> i64;
    }
}

forward! {
    trait KindInternals for Kind, self: Self {
        fn is_charged() -> bool;
        fn is_kept() -> bool;
    }
}

forward! {
    trait IssueInternals for PaymentIssue, self: &Self {
        fn is_open() -> bool;
    }
}

forward! {
    trait IssueKindInternals for IssueKind, self: Self {
        fn is_debt() -> bool;
    }
}

pub fn begin_change(order: Order, now: Time) -> Change {
    Change::new(order, now)
}

pub fn finish_change(change: Change) -> (Order, Vec<OrderEvent>) {
    (change.order, change.events)
}

/// Follows an event's hold with general admission, whose party is `count`. The last `displaced` of
/// them have no place.
pub fn follow_places(change: &mut Change, booking: &Booking, count: usize, displaced: usize) {
    let place = |index: usize| {
        let zone = if index + displaced < count { booking.zone.clone() } else { None };
        let stretch = Stretch {
            from_stop: 0,
            to_stop: 1,
            origin: String::new(),
            destination: String::new(),
            seat: None,
            seat_label: None,
            zone: zone.clone(),
        };
        Place { seat: None, zone, stretches: vec![stretch] }
    };
    let places = (0..count).map(place).collect();
    let is_displaced = displaced > 0;
    let signature = is_displaced.then_some(displaced as u64);
    let hold = Hold::Live { places, seat_changes: Vec::new(), from_stop: 0, to_stop: 1 };
    let ride = booking.ride.clone();
    let cancelled_seats = Vec::new();
    let seen = Observation {
        hold,
        ride,
        cancelled_seats,
        state: RideState { is_displaced, signature, ..RideState::default() },
        is_event: true,
        at: change.now,
        is_database_in_doubt: false,
    };
    change.follow(booking.id, &seen);
}

/// Does what the job does once a disrupted ride is over.
pub fn compensate(change: &mut Change, booking: HoldId) {
    change.compensate(booking, Chargeable::ANY);
}

pub fn ledger(order: &Order) -> &Ledger {
    &order.ledger
}

pub fn drop_ledger(order: &mut Order) {
    order.ledger = Ledger::default();
}

pub fn issues(order: &Order) -> &[PaymentIssue] {
    &order.issues
}

pub fn single_price(ticket: &Ticket) -> Option<i64> {
    ticket.single_price
}

/// With a provider that can charge any amount.
pub fn conditions(booking: &Booking, is_overridden: bool) -> Conditions {
    Conditions::with(Chargeable::ANY, booking, is_overridden)
}

pub fn return_fee(booking: &Booking, ticket: &Ticket) -> i64 {
    conditions(booking, false).return_fee(ticket)
}

pub fn expected_owed(payment: &Payment) -> i64 {
    payment.expected().owed()
}

pub fn settled_kept(payment: &Payment) -> i64 {
    payment.settled().kept()
}

/// The statement of a payment in euros, without refunds or disputes.
pub fn captured(id: PaymentId, amount: i64, journals: Vec<String>) -> Statement {
    let intent = Intent {
        id: id.to_string(),
        client_secret: None,
        redirect_url: None,
        amount,
        currency: "EUR".into(),
        state: IntentState::Captured,
        order: None,
        creator: Creator::ThisDeployment,
        paid_manually: 0,
        submitted_at: None,
    };
    Statement { intent, refunds: Vec::new(), disputes: Vec::new(), journals }
}

/// A reservation of one leg, in euros, that never expires. It has no seller, show or zone yet.
pub fn reservation(id: HoldId, ride: Ride, fares: Fares) -> Booking {
    Booking {
        id,
        hold_id: None,
        tenant_id: String::new(),
        journey_id: None,
        user_id: "buyer".into(),
        show_id: String::new(),
        fingerprint: 0,
        fence: 0,
        seats: Vec::new(),
        seat_changes: Vec::new(),
        zone: None,
        quantity: fares.quantity(),
        from_stop: 0,
        to_stop: 1,
        ride,
        amount: fares.total(),
        fares,
        fare_class: None,
        season_title: None,
        wheelchair: false,
        amendments: None,
        currency: "EUR".into(),
        status: BookingStatus::Reserved,
        payment_id: None,
        refund_status: None,
        end_reason: None,
        refund_policy: None,
        exchange: None,
        expires_at: Time(i64::MAX),
        created_at: Time(0),
        traceparent: None,
    }
}
