//! What a buyer has paid, and where that money is now. It is pure.

use serde::Serialize;
use utoipa::ToSchema;

use super::Kind;
use crate::orders::Order;
use crate::orders::refunds::RefundState;

/// The money of the seller's bookings in an order, in minor units. `paid` is the sum of the rest.
#[derive(Default, Serialize, ToSchema)]
pub struct OrderBalance {
    paid: i64,
    /// Has gone back: refunds, payouts, goodwill and chargebacks.
    refunded: i64,
    /// Is due to the buyer, and has not gone back yet.
    owed: i64,
    /// Stays with the seller, for tickets and as fees.
    kept: i64,
}

impl Order {
    /// Counts only the order's `bookings`, so remove those of other sellers first.
    pub fn money_summary(&self) -> OrderBalance {
        let mut total = OrderBalance::default();
        for booking in &self.bookings {
            let owed = self.ledger.sum(booking.id, None, |kind| kind == Kind::Owed);
            let reversed = -self.ledger.sum(booking.id, None, |kind| kind == Kind::Reversed);
            let own = self.refunds.iter().filter(|refund| refund.booking_id == booking.id);
            let granted = own.filter(|refund| refund.state != RefundState::Withheld);
            let granted: i64 = granted.map(|refund| refund.amount).sum();
            // A refund has gone back as far as it is no longer owed.
            total.refunded += granted - owed + reversed;
            total.owed += owed;
            total.kept += self.ledger.sum(booking.id, None, Kind::is_charged);
        }
        total.paid = total.refunded + total.owed + total.kept;
        total
    }
}
