//! `seatgrid sale`: freeze, thaw, suspend, resume or close the sale of a trip.

use clap::Subcommand;
use client_sdk::ids::TripId;
use client_sdk::pb::{self, Code};
use client_sdk::{SaleAction, SetSale, TripView, UpdateTrip};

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
    /// Take a trip off sale for a stated reason, until it is resumed.
    Suspend {
        /// Trip id.
        trip: TripId,
        /// Why it is off sale. Sellers get this text with their refusal.
        #[arg(long)]
        reason: String,
        /// Who suspends it. This replaces the owner's present suspension.
        #[arg(long, default_value = "staff")]
        owner: String,
    },
    /// Put a suspended trip on sale, such as one that an import has left closed.
    Resume {
        /// Trip id.
        trip: TripId,
        /// Whose suspension to end. Required if the trip has several.
        #[arg(long)]
        owner: Option<String>,
    },
    /// Refuse new holds permanently.
    Close {
        /// Trip id.
        trip: TripId,
    },
}

pub(crate) async fn run(context: &Context, command: SaleCommand) -> Result<(), Failure> {
    match command {
        SaleCommand::Freeze { trip } => set(context, &trip, SaleAction::Freeze, "frozen").await,
        SaleCommand::Thaw { trip } => set(context, &trip, SaleAction::Thaw, "thawed").await,
        SaleCommand::Close { trip } => set(context, &trip, SaleAction::Close, "closed").await,
        SaleCommand::Suspend { trip, reason, owner } => {
            let change =
                pb::TripUpdate::default().with_suspension(pb::Suspension::new(owner, reason));
            update(context, UpdateTrip::new(&trip, change), "suspended").await
        }
        SaleCommand::Resume { trip, owner } => resume(context, &trip, owner).await,
    }
}

async fn resume(context: &Context, id: &TripId, owner: Option<String>) -> Result<(), Failure> {
    let trip = context.client().await?.trip(id, TripView::default()).await?;
    let owners = Vec::from_iter(trip.suspensions.into_iter().map(|it| it.owner));
    let owner = match (owner, &owners[..]) {
        (_, []) => {
            let failure = Failure::usage(format!("trip {id} is not suspended"));
            return Err(failure.hint("`seatgrid trip show` has the state of its sale"));
        }
        (None, [only]) => only.clone(),
        (Some(owner), _) if owners.contains(&owner) => owner,
        // Each suspension has its own reason, so one answer must not settle them all.
        _ => {
            let failure =
                Failure::usage(format!("trip {id} is suspended by {}", owners.join(", ")));
            return Err(failure.hint("name one of them with --owner"));
        }
    };
    let done = if owners.len() == 1 { "resumed" } else { "resumed; other suspensions remain" };
    update(context, UpdateTrip::new(id, pb::TripUpdate::default().with_resume(owner)), done).await
}

async fn update(context: &Context, request: UpdateTrip, done: &'static str) -> Result<(), Failure> {
    let sent = send(&context.client().await?, None, request).await?;
    context.print(&Outcome::managed(done, sent))
}

async fn set(
    context: &Context,
    trip: &TripId,
    action: SaleAction,
    done: &'static str,
) -> Result<(), Failure> {
    let sent = send(&context.client().await?, None, SetSale::new(trip, action)).await;
    // Only a restore refuses these commands as frozen.
    let (set, status) = sent.map_err(|failure| match failure.has_code(Code::TripFrozen) {
        true => failure.hint("`seatgrid trip restore` has not finished; repeat or --abandon it"),
        false => failure,
    })?;
    context.print(&Outcome::new(done, set.position, status))
}
