//! Why a paid purchase has not got its places. The buyer is told this with the refund.

use base::error::{Code, Error};
use client_sdk::pb;

use crate::catalog::sale_state::SaleEnd;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Unsold {
    PlacesTaken,
    SaleEnded(SaleEnd),
    /// By the trip's own rules.
    SaleClosed,
    /// The trip no longer has the reservation's stops, seats or zone.
    TripChanged,
    /// Its seats cannot be asked for by name.
    SplitRideExpired,
    ExchangeExpired,
    OverLimit,
    /// Any other refusal by the cluster.
    NotAllowed,
}

impl Unsold {
    /// For a hold or a confirm that the cluster has refused.
    pub(super) fn of_refusal(error: &Error) -> Self {
        use pb::Code as Cluster;
        let is_any = |codes: &[Cluster]| codes.iter().any(|&code| error.is(code));
        if is_any(&[Cluster::SeatTaken, Cluster::InsufficientStock, Cluster::HoldLost]) {
            return Self::PlacesTaken;
        }
        if is_any(&[Cluster::UnknownSeat, Cluster::UnknownZone]) {
            return Self::TripChanged;
        }
        if is_any(&[Cluster::SaleClosed]) {
            return Self::SaleClosed;
        }
        if error.code == Code::MAX_PER_USER_EXCEEDED {
            return Self::OverLimit;
        }
        // The hold has ended, and nothing tells why.
        if matches!(error.status(), 404 | 410) {
            return Self::PlacesTaken;
        }
        Self::NotAllowed
    }

    pub(super) fn reason(self) -> &'static str {
        match self {
            Self::PlacesTaken => "the seats were no longer available when the payment arrived",
            Self::SaleEnded(end) => end.reason(),
            Self::SaleClosed => "the sale had closed when the payment arrived",
            Self::TripChanged => "the stops or seats had changed when the payment arrived",
            Self::SplitRideExpired => {
                "a reservation with seat changes could not be renewed when the payment arrived"
            }
            Self::ExchangeExpired => "the exchange had expired when the payment arrived",
            Self::OverLimit => "the tickets would have exceeded the limit per buyer",
            Self::NotAllowed => {
                "the rules of the sale no longer allowed these tickets when the payment arrived"
            }
        }
    }
}
