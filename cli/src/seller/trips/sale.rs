//! `seatgrid sale`: freeze, thaw or close the sale of a trip.

use clap::Subcommand;
use client_sdk::ids::TripId;
use client_sdk::pb::Code;
use client_sdk::{SaleAction, SetSale};

use crate::base::failure::Failure;
use crate::context::Context;
use crate::seller::outcome::{Outcome, send};

#[derive(Debug, Subcommand)]
pub(crate) enum SaleCommand {
    /// Refuse holds, extensions and swaps until thawed; holds still expire.
    Freeze {
        /// Trip id.
        trip: TripId,
    },
    /// Resume a frozen sale.
    Thaw {
        /// Trip id.
        trip: TripId,
    },
    /// Refuse new holds permanently.
    Close {
        /// Trip id.
        trip: TripId,
    },
}

pub(crate) async fn run(context: &Context, command: SaleCommand) -> Result<(), Failure> {
    let (trip, action, done) = match command {
        SaleCommand::Freeze { trip } => (trip, SaleAction::Freeze, "frozen"),
        SaleCommand::Thaw { trip } => (trip, SaleAction::Thaw, "thawed"),
        SaleCommand::Close { trip } => (trip, SaleAction::Close, "closed"),
    };
    let sent = send(&context.client().await?, None, SetSale::new(&trip, action)).await;
    // Only a restore refuses these commands as frozen.
    let (set, status) = sent.map_err(|failure| match failure.has_code(Code::TripFrozen) {
        true => failure.hint("`seatgrid trip restore` has not finished; repeat or --abandon it"),
        false => failure,
    })?;
    context.print(&Outcome::new(done, set.position, status))
}
