//! `seatgrid trip cancel`, `delete` and `archive`.

use client_sdk::ids::TripId;
use client_sdk::{CancelTrip, DeleteTrip, TripView, pb};
use futures::TryStreamExt as _;
use proto::limits::MAX_PAGE_SIZE;
use serde::Serialize;

use crate::base::failure::Failure;
use crate::base::output::Show;
use crate::context::Context;
use crate::seller::inventory::block;
use crate::seller::outcome::{Key, Outcome, send};
use crate::seller::sales::holds::{HoldView, holds_text};

#[derive(Debug, clap::Args)]
pub(crate) struct CancelArgs {
    /// Trip id.
    trip: TripId,
    /// List the holds, bookings and blocks that would end, and change nothing.
    #[arg(long, conflicts_with_all = ["if_version", "if_incarnation"])]
    dry_run: bool,
    /// Cancel only if the trip still has the version that --dry-run printed.
    #[arg(long, value_name = "VERSION", value_parser = clap::value_parser!(u64).range(1..))]
    if_version: Option<u64>,
    /// Cancel only if the trip has not been deleted and opened again since --dry-run.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    if_incarnation: Option<u64>,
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

/// What cancelling a trip would end.
#[derive(Debug, Serialize)]
struct CancelPlan {
    version: u64,
    incarnation: u64,
    holds: Vec<HoldView>,
    #[serde(flatten)]
    blocks: block::Listing,
}

impl Show for CancelPlan {
    fn text(&self) -> String {
        format!("{}\n\n{}", holds_text(&self.holds), self.blocks.text())
    }
}

async fn preview_cancel(context: &Context, trip: &TripId) -> Result<(), Failure> {
    let client = context.client().await?;
    // The version is read first, so that its guard fails if the lists miss a change.
    let pb::GetTripResponse { version, incarnation, .. } =
        client.trip(trip, TripView::default()).await?;
    let request = pb::ListHoldsRequest {
        trip_id: trip.to_string(),
        page_size: MAX_PAGE_SIZE,
        ..Default::default()
    };
    let holds = client.list_holds(request).map_ok(HoldView::from).try_collect().await?;
    let blocks = block::Listing::read(&client, trip).await?;
    context.print(&CancelPlan { version, incarnation, holds, blocks })?;
    let guards = format!("--if-version {version} --if-incarnation {incarnation}");
    context.output.status(&format!("nothing was changed; end exactly these with {guards}"));
    Ok(())
}

pub(crate) async fn cancel(context: &Context, args: CancelArgs) -> Result<(), Failure> {
    if args.dry_run {
        return preview_cancel(context, &args.trip).await;
    }
    let request = CancelTrip::new(&args.trip)
        .id(args.key.or_new())
        .if_version(args.if_version.unwrap_or(0))
        .if_incarnation(args.if_incarnation.unwrap_or(0));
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
