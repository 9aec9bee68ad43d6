//! The interface of a client that concurrent buyers share.

use std::io;

use client_sdk::ids::HoldId;

use crate::lane::Answer;
use crate::workload::{SeatRequest, Step};

/// A change to a hold or booking.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Hold,
    Confirm,
    Release,
    Cancel,
}

impl Action {
    pub(crate) fn of(step: Step) -> Self {
        match step {
            Step::Hold => Self::Hold,
            Step::Confirm => Self::Confirm,
            Step::Release => Self::Release,
        }
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Hold => "hold",
            Self::Confirm => "confirm",
            Self::Release => "release",
            Self::Cancel => "cancel",
        }
    }
}

/// A hold's id and seats.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Order {
    pub(crate) id: HoldId,
    pub(crate) ask: SeatRequest,
}

/// A shared client.
pub(crate) trait Seller: Send + Sync + 'static {
    /// Reads how many of a trip's seats are taken.
    fn read(&self, trip: u32) -> impl Future<Output = io::Result<()>> + Send;

    /// Makes a durable change.
    fn change(
        &self,
        action: Action,
        order: Order,
    ) -> impl Future<Output = io::Result<Answer>> + Send;
}
