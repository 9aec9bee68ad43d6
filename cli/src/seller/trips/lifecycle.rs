//! `seatgrid trip cancel`, `delete` and `archive`.

use client_sdk::ids::TripId;
use client_sdk::pb::{self, Code};
use client_sdk::{CancelTrip, Client, DeleteTrip, TripView};
use futures::TryStreamExt as _;
use proto::limits::MAX_PAGE_SIZE;
use serde::Serialize;

use super::block;
use super::consent::handles_disruptions;
use crate::base::failure::Failure;
use crate::base::output::Show;
use crate::context::Context;
use crate::seller::outcome::{Key, Outcome, send};
use crate::seller::sales::hold_view::HoldView;
use crate::seller::sales::holds::holds_text;

#[derive(Debug, clap::Args)]
pub(crate) struct CancelArgs {
    /// Trip id.
    trip: TripId,
    /// Keep the bookings and the payments in progress, without places, for `trip rebook`.
    #[arg(long)]
    displace: bool,
    /// List the holds, bookings and blocks that would lose their places, and change nothing.
    #[arg(long, conflicts_with_all = ["if_version", "if_incarnation"])]
    dry_run: bool,
    /// Cancel only if the trip still has the version that --dry-run printed.
    #[arg(long, value_name = "VERSION", value_parser = clap::value_parser!(u64).range(1..))]
    if_version: Option<u64>,
    /// Cancel only if the trip has not been deleted and opened again since --dry-run.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    if_incarnation: Option<u64>,
    /// The trip never left its first stop, whatever its times say. No ride then counts as over.
    #[arg(long)]
    not_departed: bool,
    /// The trip has run as its times say. Once they have passed, this or --not-departed is needed.
    #[arg(long, conflicts_with = "not_departed")]
    ran: bool,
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
    #[serde(flatten)]
    over: RidesOver,
}

impl Show for CancelPlan {
    fn text(&self) -> String {
        self.over.after(format!("{}\n\n{}", holds_text(&self.holds), self.blocks.text()))
    }
}

#[derive(Debug, Serialize)]
struct Cancelled {
    #[serde(flatten)]
    outcome: Outcome,
    #[serde(flatten)]
    over: RidesOver,
}

impl Show for Cancelled {
    fn text(&self) -> String {
        self.over.after(self.outcome.text())
    }
}

/// The bookings whose ride is over, and which a shop therefore does not refund.
#[derive(Debug, Default, Serialize)]
struct RidesOver {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    bookings_over: Vec<HoldView>,
}

impl RidesOver {
    fn among(holds: &[pb::GetHoldResponse], progress: &pb::TripProgress) -> Self {
        let is_over = |hold: &&pb::GetHoldResponse| {
            let is_booking = hold.state() == pb::HoldState::Confirmed && hold.split_of.is_empty();
            is_booking && hold.ride_legs().is_some_and(|legs| progress.is_over(legs))
        };
        Self { bookings_over: holds.iter().filter(is_over).cloned().map(HoldView::from).collect() }
    }

    fn after(&self, head: String) -> String {
        if self.bookings_over.is_empty() {
            return head;
        }
        let list = holds_text(&self.bookings_over);
        format!("{head}\n\nThese rides count as over, so a shop does not refund them:\n{list}")
    }
}

const NOT_DEPARTED_HINT: &str = "if the trip never left, cancel it with --not-departed";
const DID_IT_RUN_HINT: &str =
    "add --ran if its rides were taken, or --not-departed if the trip never left";

/// Whether only the trip's times say that it has arrived.
fn may_have_run(trip: &pb::GetTripResponse) -> bool {
    let last = trip.stops.len().saturating_sub(1) as u32;
    trip.progress.as_ref().is_some_and(|it| it.has_left(last) && !it.corrected)
}

async fn live_holds(client: &Client, trip: &TripId) -> Result<Vec<pb::GetHoldResponse>, Failure> {
    let request = pb::ListHoldsRequest {
        trip_id: trip.to_string(),
        page_size: MAX_PAGE_SIZE,
        ..Default::default()
    };
    Ok(client.list_holds(request).try_collect().await?)
}

async fn preview_cancel(context: &Context, args: &CancelArgs) -> Result<(), Failure> {
    let client = context.client().await?;
    // The version is read first, so that its guard fails if the lists miss a change.
    let trip = client.trip(&args.trip, TripView::default()).await?;
    let pb::GetTripResponse { version, incarnation, .. } = trip;
    let holds = live_holds(&client, &args.trip).await?;
    let has_bookings = holds.iter().any(|hold| hold.state() == pb::HoldState::Confirmed);
    let progress = if args.not_departed { None } else { trip.progress.clone() };
    let progress = progress.unwrap_or_default();
    let over = RidesOver::among(&holds, &progress);
    let has_rides_over = !over.bookings_over.is_empty();
    let holds = holds.into_iter().map(HoldView::from).collect();
    let blocks = block::Listing::read(&client, &args.trip).await?;
    context.print(&CancelPlan { version, incarnation, holds, blocks, over })?;

    let needs_answer = has_rides_over && may_have_run(&trip) && handles_disruptions(&trip);
    if has_rides_over && !args.ran {
        context.output.status(if needs_answer { DID_IT_RUN_HINT } else { NOT_DEPARTED_HINT });
    }
    if has_bookings && !args.displace && handles_disruptions(&trip) {
        context.output.status("--displace keeps the bookings, without places, for `trip rebook`");
    }
    let guards = format!("--if-version {version} --if-incarnation {incarnation}");
    let effect =
        if args.displace { "take the places of exactly these" } else { "end exactly these" };
    context.output.status(&format!("nothing was changed; {effect} with {guards}"));
    Ok(())
}

/// Reads the bookings whose ride is over, which the cancellation is about to end.
async fn rides_over(client: &Client, id: &TripId, trip: &pb::GetTripResponse) -> RidesOver {
    // No ride ends at the first stop.
    let Some(progress) = trip.progress.as_ref().filter(|it| it.has_left(1)) else {
        return RidesOver::default();
    };
    RidesOver::among(&live_holds(client, id).await.unwrap_or_default(), progress)
}

pub(crate) async fn cancel(context: &Context, args: CancelArgs) -> Result<(), Failure> {
    if args.dry_run {
        return preview_cancel(context, &args).await;
    }
    let request = CancelTrip::new(&args.trip)
        .id(args.key.or_new())
        .if_version(args.if_version.unwrap_or(0))
        .if_incarnation(args.if_incarnation.unwrap_or(0))
        .displace(args.displace)
        .not_departed(args.not_departed)
        .ran(args.ran);
    let client = context.client().await?;
    // A failed read must not prevent the cancellation, whose receipt still has the count.
    let trip = match args.not_departed {
        true => pb::GetTripResponse::default(),
        false => client.trip(&args.trip, TripView::default()).await.unwrap_or_default(),
    };
    let over = rides_over(&client, &args.trip, &trip).await;
    let result = send(&client, Some(request.id), request).await.map_err(|failure| {
        let is_asked = failure.has_code(Code::InvalidArgument) && may_have_run(&trip) && !args.ran;
        if is_asked { failure.hint(DID_IT_RUN_HINT) } else { failure }
    })?;
    let has_rides_over = result.0.rides_over > 0;
    let has_displaced = result.0.displaced > 0;
    context.print(&Cancelled { outcome: Outcome::managed("trip cancelled", result), over })?;
    if has_rides_over && !args.ran {
        context.output.status(NOT_DEPARTED_HINT);
    }
    if has_displaced {
        let command = format!("seatgrid trip rebook {}", args.trip);
        context.output.status(&format!("`{command}` finds other trips for the passengers"));
    }
    Ok(())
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
