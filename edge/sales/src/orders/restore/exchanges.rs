//! Marks the hold of an exchange, so that a restored database can tell which order it belongs to.
//! Its reference names the booking that was first bought.

use client_sdk::ids::HoldId;
use client_sdk::pb;

use crate::orders::Order;

const PREFIX: &str = "exchange of ";

impl Order {
    /// For the hold that replaces tickets of this booking.
    pub(crate) fn exchange_reference(&self, mut id: HoldId) -> String {
        while let Some(exchange) = self.booking(id).ok().and_then(|it| it.exchange.as_ref()) {
            id = exchange.from;
        }
        reference(id)
    }
}

pub(super) fn reference(origin: HoldId) -> String {
    format!("{PREFIX}{origin}")
}

pub(in crate::orders) fn origin(hold: &pb::GetHoldResponse) -> Option<HoldId> {
    hold.reference.strip_prefix(PREFIX)?.parse().ok()
}
