//! What buyers, staff and the bank do to an order.

use sales::ids::PaymentId;
use sales::orders::Purchase;
use sales::orders::bookings::{Booking, BookingStatus};
use sales::orders::issues::Resolution;
use sales::orders::tickets::{Ticket, TicketState};
use sales::payments::records::PaymentMethod::{self, Cash, Online, Terminal};
use sales::testing::{
    self, ChangeInternals as _, Dispute, DisputeState, IssueKindInternals as _,
    LedgerInternals as _, OrderInternals as _, ProviderRefundState,
};

use super::world::{HOUR_MS, SELLERS, SHOWS, World};

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Action {
    Return,
    Exchange,
    /// Leaves it unpaid or unconfirmed, so that other actions come between.
    StartExchange,
    FinishExchanges,
    PayOut,
    ReturnAsStaff,
    ExchangeAsStaff,
    GrantGoodwill,
    CancelAsSeller,
    LosePlace,
    /// Some passengers lose their places, and are refunded once the ride is over.
    Displace,
    CheckIn,
    Wait,
    ChargeBack,
    RefundOutside,
    FailRefund,
    Resolve,
}
use Action::*;

pub(super) const BUYERS: [Action; 5] = [Return, Exchange, Exchange, Exchange, PayOut];
pub(super) const ALL: [Action; 20] = [
    Return,
    Exchange,
    Exchange,
    Exchange,
    StartExchange,
    StartExchange,
    FinishExchanges,
    PayOut,
    ReturnAsStaff,
    ExchangeAsStaff,
    GrantGoodwill,
    GrantGoodwill,
    CancelAsSeller,
    LosePlace,
    CheckIn,
    Wait,
    ChargeBack,
    RefundOutside,
    FailRefund,
    Resolve,
];

impl World {
    /// An action that is impossible or refused changes nothing.
    pub(super) fn act(&mut self, action: Action) {
        let entries = testing::ledger(&self.order).entries().len();
        self.log.push(format!("{action:?} after {entries} entries"));
        match action {
            Return | ReturnAsStaff => _ = self.give_back(action == ReturnAsStaff),
            Exchange | StartExchange | ExchangeAsStaff => _ = self.exchange(action),
            FinishExchanges => self.finish_exchanges(),
            PayOut => self.pay_out(),
            GrantGoodwill | CancelAsSeller | LosePlace | CheckIn => _ = self.act_as_seller(action),
            Displace => _ = self.displace(),
            Wait => self.now.0 += HOUR_MS,
            ChargeBack | RefundOutside | FailRefund => _ = self.act_as_bank(action),
            Resolve => {
                let resolution =
                    self.choose(&[Resolution::Refund, Resolution::Paid, Resolution::Withhold]);
                self.resolve(resolution);
            }
        }
        self.send_refunds();
    }

    /// Ends every booking, and refunds the fees too.
    pub(super) fn refund_everything(&mut self) {
        self.log.push("refund everything".into());
        self.change(|change| change.cancel(None, "test"));
        for booking in self.order.bookings.clone() {
            let amount = self.order.refundable(&booking.tenant_id);
            drop(self.change(|change| change.grant_goodwill(booking.id, amount, None)));
        }
        self.resolve(Resolution::Refund);
        self.act(PayOut);
    }

    fn some_tickets(&mut self) -> Option<(Booking, Vec<Ticket>)> {
        let mut sold = self.order.bookings.clone();
        sold.retain(|booking| booking.status == BookingStatus::Confirmed);
        let booking = sold.get(self.below(sold.len().max(1)))?.clone();
        let mut tickets = self.order.live_tickets(&booking);
        let first = self.below(tickets.len());
        tickets.rotate_left(first);
        tickets.truncate(1 + self.below(tickets.len()));
        Some((booking, tickets))
    }

    fn give_back(&mut self, is_overridden: bool) -> Option<()> {
        let (booking, tickets) = self.some_tickets()?;
        let conditions = testing::conditions(&booking, is_overridden);
        self.change(|change| change.return_tickets(&booking, &tickets, conditions, true))
            .ok()
            .map(drop)
    }

    fn exchange(&mut self, action: Action) -> Option<()> {
        let (old, tickets) = self.some_tickets()?;
        let show = self.below(SHOWS / 2) * 2 + usize::from(old.tenant_id == SELLERS[1]);
        let new = self.reserve(show, tickets.len());
        let id = new.id;
        let is_staff = action == ExchangeAsStaff;
        let conditions = testing::conditions(&old, is_staff && self.below(2) == 0);
        self.change(|it| it.start_exchange(&old, &tickets, new, conditions, String::new())).ok()?;
        if is_staff && self.below(2) == 0 {
            self.change(|change| change.waive_difference(id)).unwrap();
        }
        if action != StartExchange || self.below(2) == 0 {
            self.settle(Purchase::Exchange(id));
        }
        if action != StartExchange {
            self.change(|change| change.seats_decided(Purchase::Exchange(id), None, false));
        }
        Some(())
    }

    fn settle(&mut self, purchase: Purchase) {
        let method = self.choose(&[Online, Online, Cash, Terminal]);
        let id = self.order.lead(purchase).id;
        match self.order.amount_due(purchase) {
            0 => self.change(|change| change.accept_if_covered(id)),
            _ => self.pay(purchase, method),
        }
    }

    fn finish_exchanges(&mut self) {
        for purchase in Vec::from_iter(self.order.bookings.iter().map(Booking::purchase)) {
            if self.order.lead(purchase).is_unpaid() {
                self.settle(purchase);
            }
            let is_sold = self.below(4) > 0;
            let unsold = if is_sold { None } else { Some(sales::testing::Unsold::PlacesTaken) };
            self.change(|change| change.seats_decided(purchase, unsold, false));
        }
    }

    fn pay_out(&mut self) {
        for seller in SELLERS {
            let debts = Vec::from_iter(self.order.counter_debts(seller).map(|it| (it.0.id, it.1)));
            for &(id, owed) in &debts {
                self.records.get_mut(&id).unwrap().paid_by_staff += owed;
            }
            for method in [Cash, Terminal].into_iter().filter(|_| !debts.is_empty()) {
                self.change(|change| change.pay_out(seller, method));
            }
        }
    }

    fn act_as_seller(&mut self, action: Action) -> Option<()> {
        let (booking, tickets) = self.some_tickets()?;
        match action {
            GrantGoodwill => {
                let all = self.order.refundable(&booking.tenant_id);
                let amount = self.choose(&[100, 500, 1500, all]);
                self.change(|change| change.grant_goodwill(booking.id, amount, None)).ok()?;
            }
            CancelAsSeller => self.change(|change| change.cancel(Some(booking.id), "test")),
            LosePlace => {
                let left = booking.quantity as usize - 1;
                self.change(|change| testing::follow_places(change, &booking, left, 0));
            }
            _ => {
                self.order.tickets.iter_mut().find(|it| it.id == tickets[0].id)?.state =
                    TicketState::Used
            }
        }
        Some(())
    }

    fn displace(&mut self) -> Option<()> {
        let (booking, tickets) = self.some_tickets()?;
        let party = booking.quantity as usize;
        self.change(|change| testing::follow_places(change, &booking, party, tickets.len()));
        let followed = self.order.booking(booking.id).unwrap();
        assert_eq!((followed.quantity, followed.amount), (booking.quantity, booking.amount));
        let now = std::mem::replace(&mut self.now, followed.ride.ends_at?);
        self.change(|change| testing::compensate(change, booking.id));
        let refunds = self.order.refunds.len();
        self.change(|change| testing::compensate(change, booking.id));
        assert_eq!(self.order.refunds.len(), refunds, "it was compensated twice");
        self.now = now;
        Some(())
    }

    fn act_as_bank(&mut self, action: Action) -> Option<()> {
        let online = self.order.payments.iter().filter(|it| it.method == PaymentMethod::Online);
        let ids: Vec<PaymentId> = online.map(|payment| payment.id).collect();
        let id = *ids.get(self.below(ids.len().max(1)))?;
        let held = self.held(id);
        let amount = self.choose(&[held, held, held / 3, 100.min(held)]);
        let record = self.records.get_mut(&id)?;
        match action {
            FailRefund => record.refunds.last_mut()?.state = ProviderRefundState::Failed,
            _ if amount <= 0 => {}
            RefundOutside => self.refund(id, amount, true),
            _ => record.disputes.push(Dispute {
                id: record.disputes.len().to_string(),
                amount,
                state: DisputeState::Lost,
                reason: String::new(),
                created_at: self.now,
            }),
        }
        self.read(id);
        Some(())
    }

    fn resolve(&mut self, resolution: Resolution) {
        for payment in self.order.payments.clone() {
            if !self.order.open_issues(payment.id).any(|issue| issue.kind.is_debt()) {
                continue;
            }
            if resolution == Resolution::Paid {
                self.records.get_mut(&payment.id).unwrap().paid_by_staff +=
                    testing::expected_owed(&payment);
            }
            self.change(|change| {
                let issues = testing::issues(&change.order).to_vec();
                for issue in issues.iter().filter(|it| it.kind.is_debt()) {
                    change.close_issues(payment.id, issue.kind);
                }
                change.resolve_debt(payment.id, resolution).unwrap();
            });
        }
    }
}
