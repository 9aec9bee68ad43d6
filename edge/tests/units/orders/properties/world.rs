//! One order with its shows, its provider and its till.

use std::collections::BTreeMap;

use base::config::ProviderName;
use base::ids;
use base::time::Time;
use client_sdk::ids::HoldId;
use sales::catalog::refund_policy::RefundPolicy;
use sales::ids::{OrderId, PaymentId};
use sales::orders::bookings::Booking;
use sales::orders::events::{EventKind, OrderEvent};
use sales::orders::ride::{Call, Ride};
use sales::orders::{Order, Purchase};
use sales::payments::records::{PaymentMethod, PaymentStatus};
use sales::pricing::{Fare, Fares, Passenger};
use sales::testing::{
    self, Change, ChangeInternals as _, Dispute, LedgerInternals as _, OrderInternals as _,
    ProviderRefund, ProviderRefundState,
};
use serde_json::json;
use xxhash_rust::xxh3::xxh3_64;

pub(super) const HOUR_MS: i64 = 3_600_000;
pub(super) const SELLERS: [&str; 2] = ["a", "b"];
/// Show `n` belongs to seller `n % 2`.
pub(super) const SHOWS: usize = 8;

/// A payment as its provider, or the till, has recorded it.
#[derive(Default)]
pub(super) struct Record {
    captured: i64,
    pub(super) refunds: Vec<ProviderRefund>,
    pub(super) disputes: Vec<Dispute>,
    pub(super) paid_by_staff: i64,
    journals: Vec<String>,
}

pub(super) struct World {
    pub(super) order: Order,
    pub(super) now: Time,
    pub(super) records: BTreeMap<PaymentId, Record>,
    /// What the buyer has paid to each seller, by payment and in total.
    pub(super) paid: BTreeMap<(Option<PaymentId>, &'static str), i64>,
    pub(super) log: Vec<String>,
    /// By seller, as the sales report sums it from the events.
    revenue: BTreeMap<String, i64>,
    /// The price and the policy of each.
    shows: Vec<(i64, RefundPolicy)>,
    /// Of one place on all dates.
    season_price: i64,
    dice: Dice,
}

pub(super) struct Backup(Order, BTreeMap<String, i64>);

struct Dice(u64);

impl Dice {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = xxh3_64(&self.0.to_le_bytes());
        (self.0 % limit as u64) as usize
    }

    fn choose<T: Copy>(&mut self, values: &[T]) -> T {
        values[self.below(values.len())]
    }

    fn policy(&mut self) -> RefundPolicy {
        let policy = json!({
            "refundable": self.below(4) > 0,
            "exchangeable": true,
            "deadline_minutes": self.choose(&[0, 120]),
            "fee": self.choose(&[0, 0, 100, 3000]),
            "fee_percent": self.choose(&[0, 0, 10, 33]),
            "exchange_fee": self.choose(&[0, 0, 100]),
        });
        serde_json::from_value(policy).unwrap()
    }
}

impl Drop for World {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let entries = testing::ledger(&self.order).entries().iter();
            let entries = entries
                .map(|it| format!("{} {} > {} {}", it.payment_id, it.source, it.target, it.amount));
            eprintln!("{}", Vec::from_iter(self.log.drain(..).chain(entries)).join("\n"));
        }
    }
}

impl World {
    /// Reserves a single booking, a journey with two sellers, or a season ticket.
    pub(super) fn new(seed: u64, has_fees: bool) -> Self {
        let mut dice = Dice(seed);
        let shows = Vec::from_iter((0..SHOWS).map(|_| {
            let price = dice.choose(&[0, 500, 1000, 2000, 2000, 3333, 5000, 10_000]);
            (
                price,
                if has_fees && dice.below(3) > 0 { dice.policy() } else { RefundPolicy::default() },
            )
        }));
        let dates = dice.choose(&[&[0_usize][..], &[0, 1], &[0, 1, 2], &[0, 2, 4]]);
        let id = OrderId::of_first_booking(ids::derive(&["order"]).into());
        let quantity = 1 + dice.below(3);
        let is_season = dates == [0, 2, 4];
        let singles: i64 = dates.iter().map(|&show| shows[show].0).sum();
        let season_price =
            if is_season { singles * dice.choose(&[50, 75, 90]) / 100 } else { singles };
        let mut bookings = Vec::new();
        let mut rest = (season_price, singles);
        for (position, &show) in dates.iter().enumerate() {
            let (single, policy) = shows[show];
            let price = rest.0 * single / rest.1.max(1);
            rest = (rest.0 - price, rest.1 - single);
            let mut booking = reservation(id.booking(position), show, quantity, (price, policy));
            booking.journey_id = Some(id);
            booking.fares.0[0].single_price = is_season.then_some(single);
            bookings.push(booking);
        }
        let log = vec![format!("seed {seed}: {quantity} places on {dates:?}")];
        let order = Order::new(bookings);
        let records = BTreeMap::new();
        let paid = BTreeMap::new();
        Self {
            order,
            now: Time(0),
            records,
            paid,
            log,
            revenue: BTreeMap::new(),
            shows,
            season_price,
            dice,
        }
    }

    pub(super) fn buy(seed: u64, has_fees: bool) -> Self {
        let mut world = Self::new(seed, has_fees);
        let at_counter =
            world.choose(&[PaymentMethod::Online, PaymentMethod::Cash, PaymentMethod::Terminal]);
        world.pay(
            Purchase::Original,
            if world.order.bookings.len() == 1 { at_counter } else { PaymentMethod::Online },
        );
        world.change(|change| change.seats_decided(Purchase::Original, None, false));
        world
    }

    pub(super) fn below(&mut self, limit: usize) -> usize {
        self.dice.below(limit)
    }

    pub(super) fn choose<T: Copy>(&mut self, values: &[T]) -> T {
        self.dice.choose(values)
    }

    pub(super) fn reserve(&self, show: usize, quantity: usize) -> Booking {
        let id = ids::derive(&["exchange", &self.order.bookings.len().to_string()]);
        reservation(id.into(), show, quantity, self.shows[show])
    }

    pub(super) fn change<T>(&mut self, apply: impl FnOnce(&mut Change) -> T) -> T {
        let mut change = testing::begin_change(self.order.clone(), self.now);
        let result = apply(&mut change);
        change.balance();
        let (order, events) = testing::finish_change(change);
        for OrderEvent { kind, tenant_id, amount, .. } in events {
            *self.revenue.entry(tenant_id).or_default() += match kind {
                EventKind::Paid | EventKind::Exchanged | EventKind::Repriced => amount,
                EventKind::Refunded | EventKind::OtherReturn => -amount,
                _ => 0,
            };
        }
        self.order = order;
        result
    }

    pub(super) fn revenue(&self, seller: &str) -> i64 {
        self.revenue.get(seller).copied().unwrap_or(0)
    }

    /// Drops the ledger and opens it again from the order's rows, as the migration does.
    pub(super) fn reopen(&mut self) {
        // Earlier releases reported a payment's other returns for its first seller.
        for (booking, amount) in self.order.other_returns() {
            *self
                .revenue
                .entry(self.order.booking(booking).unwrap().tenant_id.clone())
                .or_default() += amount;
        }
        for payment in &self.order.payments {
            *self.revenue.entry(payment.tenant_id.clone()).or_default() -= payment.other_returns;
        }
        testing::drop_ledger(&mut self.order);
        self.change(Change::open_ledger);
    }

    pub(super) fn pay(&mut self, purchase: Purchase, method: PaymentMethod) {
        let attempt = self.order.payments.len() as u32 + 1;
        let amount = self.order.amount_due(purchase);
        let id = self.order.id().payment(attempt);
        let expires_at = self.now;
        let bookings = self.order.bookings_of(purchase).into_iter();
        let parts = Vec::from_iter(bookings.map(|it| {
            let seller = SELLERS.into_iter().find(|seller| *seller == it.tenant_id).unwrap();
            (seller, if it.exchange.is_some() { amount } else { it.amount })
        }));
        self.change(|change| match method {
            PaymentMethod::Online => {
                change.start_payment(purchase, attempt, ProviderName::Sandbox, expires_at)
            }
            _ => drop(change.pay_directly(purchase, method, None)),
        });
        if self.order.payment(id).is_none() {
            return;
        }
        let is_by_payment = self.paid.is_empty() || self.paid.keys().any(|key| key.0.is_some());
        for (seller, amount) in parts {
            for payment in [None].into_iter().chain(is_by_payment.then_some(Some(id))) {
                *self.paid.entry((payment, seller)).or_default() += amount;
            }
        }
        self.records.insert(id, Record { captured: amount, ..Record::default() });
        self.read(id);
    }

    /// Pays this amount for the reservation, whatever its price.
    pub(super) fn capture(&mut self, captured: i64) -> PaymentId {
        let id = self.order.id().payment(1);
        let now = self.now;
        self.change(|it| it.start_payment(Purchase::Original, 1, ProviderName::Sandbox, now));
        self.records.insert(id, Record { captured, ..Record::default() });
        self.read(id);
        id
    }

    /// What the job does for a provider's event.
    pub(super) fn read(&mut self, id: PaymentId) {
        if self.order.payment(id).unwrap().method != PaymentMethod::Online {
            return;
        }
        let Record { captured, refunds, disputes, paid_by_staff, journals } = &self.records[&id];
        let mut statement = testing::captured(id, *captured, journals.clone());
        statement.intent.paid_manually = *paid_by_staff;
        statement.refunds = refunds.clone();
        statement.disputes = disputes.clone();
        self.change(|change| change.payment_read(id, &statement));
    }

    /// Whether the journals at the provider tell the order nothing new.
    pub(super) fn has_all_decisions(&self) -> bool {
        let mut change = testing::begin_change(self.order.clone(), self.now);
        self.records.values().for_each(|record| change.replay(&record.journals));
        change.order == self.order
    }

    pub(super) fn back_up(&self) -> Backup {
        Backup(self.order.clone(), self.revenue.clone())
    }

    /// The payments are then read in any order.
    pub(super) fn restore(&mut self, Backup(order, revenue): Backup) {
        self.log.push("restore".into());
        self.order = order;
        self.revenue = revenue;
        let mut ids = Vec::from_iter(self.order.payments.iter().map(|payment| payment.id));
        let first = self.below(ids.len());
        ids.rotate_left(first);
        ids.into_iter().for_each(|id| self.read(id));
        self.send_refunds();
    }

    /// What the refund jobs do.
    pub(super) fn send_refunds(&mut self) {
        for payment in self.order.payments.clone() {
            if payment.method != PaymentMethod::Online || !payment.awaits_refund() {
                continue;
            }
            self.read(payment.id);
            let amount = self.order.amount_to_send(self.order.payment(payment.id).unwrap());
            if amount > 0 {
                assert!(amount <= self.held(payment.id), "the provider refuses {amount}");
                self.refund(payment.id, amount, false);
            }
        }
    }

    pub(super) fn refund(&mut self, id: PaymentId, amount: i64, outside: bool) {
        let Record { refunds, journals, .. } = self.records.get_mut(&id).unwrap();
        journals.extend((!outside).then(|| self.order.journal()));
        let state = ProviderRefundState::Succeeded;
        let created_at = self.now;
        let name = refunds.len().to_string();
        refunds.push(ProviderRefund {
            id: name,
            amount,
            state,
            outside,
            failure_reason: None,
            created_at,
        });
        self.read(id);
    }

    /// Moves them to the first payment, and undoes them at the provider. Returns their total.
    pub(super) fn misplace_last_payments_refunds(&mut self) -> Option<i64> {
        let [first, .., last] = &mut self.order.payments[..] else { return None };
        if [first.method, last.method] != [PaymentMethod::Online; 2] || first.amount == 0 {
            return None;
        }
        for refund in self.order.refunds.iter_mut().filter(|it| it.payment_id == last.id) {
            refund.payment_id = first.id;
        }
        first.refund_due += std::mem::take(&mut last.refund_due);
        first.refunded_amount += std::mem::take(&mut last.refunded_amount);
        last.status = PaymentStatus::Success;
        last.provider_refunds = Vec::new();
        self.records.get_mut(&last.id)?.refunds.clear();
        Some(last.amount)
    }

    pub(super) fn held(&self, id: PaymentId) -> i64 {
        let Some(Record { captured, refunds, paid_by_staff, .. }) = self.records.get(&id) else {
            return 0;
        };
        let refunded: i64 =
            refunds.iter().filter(|it| it.has_succeeded()).map(|it| it.amount).sum();
        captured - refunded - self.charged_back(id) - paid_by_staff
    }

    pub(super) fn charged_back(&self, id: PaymentId) -> i64 {
        self.records.get(&id).map_or(0, |it| it.disputes.iter().map(Dispute::lost_amount).sum())
    }

    /// A payment for an exchange that fails goes back in any case.
    pub(super) fn sent_from_accepted_payments(&self) -> i64 {
        let accepted = self.records.iter().filter(|(id, _)| self.order.is_funded_by(**id));
        let refunds = accepted.flat_map(|(_, record)| &record.refunds);
        refunds.filter(|refund| !refund.outside).map(|refund| refund.amount).sum()
    }

    /// The least that the live tickets cost in new orders.
    pub(super) fn direct_price(&self) -> i64 {
        let mut total = 0;
        let mut seasons = BTreeMap::<u32, i64>::new();
        for ticket in self.order.tickets.iter().filter(|ticket| !ticket.is_void()) {
            let show = &self.order.booking(ticket.id.booking).unwrap().show_id;
            let price = self.shows[show.parse::<usize>().unwrap()].0;
            match testing::single_price(ticket) {
                Some(_) => *seasons.entry(ticket.id.number).or_default() += price,
                None => total += price,
            }
        }
        total + seasons.values().map(|&singles| singles.min(self.season_price)).sum::<i64>()
    }
}

fn reservation(
    id: HoldId,
    show: usize,
    quantity: usize,
    (price, policy): (i64, RefundPolicy),
) -> Booking {
    let call = Call { name: String::new(), time: None, time_zone: String::new() };
    let starts_at = Time((show as i64 + 3) * HOUR_MS);
    let zone = String::from("Floor");
    let quantity = quantity as u32;
    let ride = Ride {
        incarnation: None,
        title: String::new(),
        venue: String::new(),
        origin: call.clone(),
        destination: call,
        starts_at: Some(starts_at),
        ends_at: Some(Time(100 * HOUR_MS)),
        corrected: None,
        booked_to: None,
        disruption: None,
        vehicle: None,
        seat_labels: Default::default(),
    };
    let passenger = Passenger::Adult;
    let fare = Fare { passenger, zone: zone.clone(), quantity, price, single_price: None };
    let mut booking = testing::reservation(id, ride, Fares(vec![fare]));
    booking.tenant_id = SELLERS[show % 2].into();
    booking.show_id = show.to_string();
    booking.zone = Some(zone);
    booking.refund_policy = Some(policy);
    booking
}
