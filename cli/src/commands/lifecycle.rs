//! `seatgrid trip cancel`, `delete` and `archive`.

use client_sdk::ids::TripId;
use client_sdk::{CancelTrip, DeleteTrip};

use super::outcome::{Key, Outcome, send};
use crate::context::Context;
use crate::failure::Failure;

#[derive(Debug, clap::Args)]
pub(crate) struct CancelArgs {
    /// Trip id.
    trip: TripId,
    #[command(flatten)]
    key: Key,
}

#[derive(Debug, clap::Args)]
pub(crate) struct RemoveArgs {
    /// Trip id.
    trip: TripId,
    /// Remove the trip even if it has holds or bookings.
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    key: Key,
}

impl From<RemoveArgs> for DeleteTrip {
    fn from(args: RemoveArgs) -> Self {
        Self::new(&args.trip).force(args.force).id(args.key.or_new())
    }
}

pub(crate) async fn cancel(context: &Context, args: CancelArgs) -> Result<(), Failure> {
    let request = CancelTrip::new(&args.trip).id(args.key.or_new());
    let result = send(&context.client().await?, Some(request.id), request).await?;
    context.print(&Outcome::managed("trip cancelled", result))
}

pub(crate) async fn delete(context: &Context, args: RemoveArgs) -> Result<(), Failure> {
    let request = DeleteTrip::from(args);
    let result = send(&context.client().await?, Some(request.id), request).await?;
    context.print(&Outcome::managed("deleted", result))
}

pub(crate) async fn archive(context: &Context, args: RemoveArgs) -> Result<(), Failure> {
    let request = DeleteTrip::from(args).archive(true);
    let result = send(&context.client().await?, Some(request.id), request).await?;
    context.print(&Outcome::managed("archived", result))
}
