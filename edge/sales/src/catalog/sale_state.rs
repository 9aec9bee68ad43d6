//! Decides whether the shop sells a show. Reservations, payments and waitlists all follow this.
//!
//! The first rule that applies decides:
//!
//! 1. The sale has ended if the show is cancelled, its trip is gone, or the ride has departed.
//! 2. It is suspended while the show is a draft, a zone has no price, or the seller is suspended.
//! 3. Otherwise the show is on sale.
//!
//! A suspension refuses new reservations and payments, but takes nothing from a buyer. For example,
//! a swap adds a zone without a price. Ann's transfer from the day before still gets her seat, and
//! Bob stays first on the waitlist. Had the trip been cancelled, both would have lost their claim.
//!
//! The cluster applies a trip's own sale times, freeze and closure to each command.

use base::error::{Code, Error, Result};
use client_sdk::pb;

use super::events::Status;
use super::shows::{Show, TripState};

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum SaleState {
    OnSale,
    /// Staff or an admin can resume it.
    Suspended,
    Ended(SaleEnd),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum SaleEnd {
    Cancelled,
    /// The trip was deleted or archived.
    Removed,
    Departed,
}

impl SaleState {
    /// Fails unless a buyer can start a payment.
    pub(crate) fn ensure_payable(self) -> Result<()> {
        match self {
            Self::OnSale => Ok(()),
            Self::Suspended => {
                let message = "the sale is suspended; try again later";
                Err(Code::from(pb::Code::SaleClosed).error(message))
            }
            Self::Ended(_) => Err(departed()),
        }
    }
}

/// The refusal of a sale that has ended.
pub(crate) fn departed() -> Error {
    Code::from(pb::Code::SaleClosed).error("the sale has ended")
}

impl SaleEnd {
    /// Follows "because" in a message to a buyer.
    pub fn reason(self) -> &'static str {
        match self {
            Self::Cancelled => "the trip or show has been cancelled",
            Self::Removed => "the trip or show is no longer offered",
            Self::Departed => "the trip or show had already begun",
        }
    }
}

impl Show {
    /// For a ride that starts at this stop.
    pub fn sale_from(&self, stop: u16) -> SaleState {
        match self.sale() {
            ended @ SaleState::Ended(_) => ended,
            _ if self.has_departed(stop) => SaleState::Ended(SaleEnd::Departed),
            state => state,
        }
    }

    /// Leaves the time aside, because each stop has its own departure.
    pub fn sale(&self) -> SaleState {
        if self.status == Status::Cancelled || self.trip_state == TripState::Cancelled {
            return SaleState::Ended(SaleEnd::Cancelled);
        }
        if self.trip_state == TripState::Removed {
            return SaleState::Ended(SaleEnd::Removed);
        }
        let is_draft = self.status == Status::Draft;
        let lacks_price = self.trip_state == TripState::Unpriced;
        let is_seller_suspended = self.suspended != 0;
        if is_draft || lacks_price || is_seller_suspended {
            return SaleState::Suspended;
        }
        SaleState::OnSale
    }

    pub fn sells_from(&self, stop: u16) -> bool {
        self.sale_from(stop) == SaleState::OnSale
    }

    /// Whether buyers can see the show. They still can after its departure.
    pub fn is_listed(&self) -> bool {
        self.sale() == SaleState::OnSale
    }
}
