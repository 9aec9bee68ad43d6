//! The kinds of findings.

/// A kind of finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Rule {
    /// An order is paid, but the cluster has not sold it a seat.
    PaidWithoutSeat,
    /// A seat is sold, but no order has paid for it.
    SeatWithoutOrder,
    /// One purchase made a second hold while its first one stood.
    RetryUnderNewId,
    /// A paid order names another seat than its booking has.
    TicketForOldSeat,
    /// An order is refunded, but its seat is still sold.
    RefundedButSold,
    /// A refund ended another order or booking than it was asked to.
    WrongRefund,
    /// A repeated request made a second paid order.
    DuplicateOrder,
    /// A journey is paid on only one of its trips.
    PartialJourney,
    /// After an exchange, an order is paid on both trips or on neither.
    BrokenExchange,
    /// An order is paid, but the buyer was not charged.
    TicketWithoutCharge,
    /// The buyer was charged more than once for one order.
    ChargedTwice,
    /// The buyer was charged, and has neither a ticket nor a refund.
    ChargeNotRefunded,
    /// The buyer got back more than was charged.
    RefundedTwice,
}

impl Rule {
    pub(super) const ALL: [Self; 13] = [
        Self::PaidWithoutSeat,
        Self::SeatWithoutOrder,
        Self::RetryUnderNewId,
        Self::TicketForOldSeat,
        Self::RefundedButSold,
        Self::WrongRefund,
        Self::DuplicateOrder,
        Self::PartialJourney,
        Self::BrokenExchange,
        Self::TicketWithoutCharge,
        Self::ChargedTwice,
        Self::ChargeNotRefunded,
        Self::RefundedTwice,
    ];

    /// Its name in reports.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::PaidWithoutSeat => "paid_without_seat",
            Self::SeatWithoutOrder => "seat_without_order",
            Self::RetryUnderNewId => "retry_under_new_id",
            Self::TicketForOldSeat => "ticket_for_old_seat",
            Self::RefundedButSold => "refunded_but_sold",
            Self::WrongRefund => "wrong_refund",
            Self::DuplicateOrder => "duplicate_order",
            Self::PartialJourney => "partial_journey",
            Self::BrokenExchange => "broken_exchange",
            Self::TicketWithoutCharge => "ticket_without_charge",
            Self::ChargedTwice => "charged_twice",
            Self::ChargeNotRefunded => "charge_not_refunded",
            Self::RefundedTwice => "refunded_twice",
        }
    }

    /// The requirement, and what it is checked for.
    pub(super) fn demands(self) -> (&'static str, &'static str) {
        match self {
            Self::PaidWithoutSeat => ("every paid order has a booking", "paid orders"),
            Self::SeatWithoutOrder => ("every sold seat has a paid order", "sold seats"),
            Self::RetryUnderNewId => ("a purchase has one hold at a time", "holds"),
            Self::TicketForOldSeat => ("a ticket names the seats of its booking", "paid orders"),
            Self::RefundedButSold => ("a refunded order has no booking", "refunded orders"),
            Self::WrongRefund => ("a refund ends its own order and no other", "orders"),
            Self::DuplicateOrder => ("a repeated request makes one order", "trips"),
            Self::PartialJourney => ("a journey is paid on both trips or on none", "journeys"),
            Self::BrokenExchange => ("an exchange leaves its order paid on one trip", "exchanges"),
            Self::TicketWithoutCharge => ("every paid order was charged", "orders"),
            Self::ChargedTwice => ("an order is charged once", "orders"),
            Self::ChargeNotRefunded => ("a charge without a ticket is refunded", "orders"),
            Self::RefundedTwice => ("refunds do not exceed charges", "orders"),
        }
    }
}
