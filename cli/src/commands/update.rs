//! `seatgrid trip update` and `swap-vehicle`.

use std::path::PathBuf;

use client_sdk::ids::TripId;
use client_sdk::layout::Layout;
use client_sdk::pb::{self, Code};
use client_sdk::{Client, TripView, UpdateTrip, wire_layout};
use serde::Serialize;

use super::holds::HoldView;
use super::outcome::{Key, Outcome, send};
use super::rules::Rules;
use super::stops::{self, Stops};
use crate::context::Context;
use crate::failure::Failure;
use crate::output::{Show, pairs, table, table_text};
use crate::value;

#[derive(Debug, clap::Args)]
pub(crate) struct UpdateArgs {
    #[command(flatten)]
    target: Target,
    /// Display name.
    #[arg(long)]
    title: Option<String>,
    #[command(flatten)]
    stops: Stops,
    /// Match --stops to the old stops by position instead of by name.
    #[arg(long, requires = "stops")]
    rename_stops: bool,
    /// Shift the times, as in 20m or -5m.
    #[arg(long, value_name = "DURATION", allow_hyphen_values = true)]
    #[arg(value_parser = value::signed_ms)]
    delay: Option<i64>,
    /// First stop that --delay applies to.
    #[arg(long, value_name = "STOP", requires = "delay")]
    delay_from: Option<String>,
    /// Capacity of a general-admission zone. Repeatable.
    #[arg(long, value_name = "ZONE=N", value_parser = value::named::<u32>)]
    capacity: Vec<(String, u32)>,
    /// Set the rules that are not given to their defaults.
    #[arg(long)]
    reset_rules: bool,
    #[command(flatten)]
    rules: Rules,
}

#[derive(Debug, clap::Args)]
pub(crate) struct SwapArgs {
    /// Layout file of the new vehicle.
    #[arg(long)]
    layout: PathBuf,
    #[command(flatten)]
    target: Target,
}

#[derive(Debug, clap::Args)]
struct Target {
    /// Trip id.
    trip: TripId,
    /// List the bookings that would move or not fit, and change nothing.
    #[arg(long)]
    dry_run: bool,
    /// End the holds, bookings and blocks that do not fit.
    #[arg(long)]
    force: bool,
    /// Apply only if the trip still has the version that --dry-run printed.
    #[arg(long, value_name = "VERSION", conflicts_with = "dry_run")]
    if_version: Option<u64>,
    #[command(flatten)]
    key: Key,
}

pub(crate) async fn update(context: &Context, args: UpdateArgs) -> Result<(), Failure> {
    let client = context.client().await?;
    let old = client.trip(&args.target.trip, TripView::default()).await?;
    let mut stops = Vec::new();
    if args.stops.is_given() || args.delay.is_some() {
        stops = args.stops.apply_to(&old.stops, args.rename_stops)?;
    }
    if let Some(ms) = args.delay {
        stops::delay(&mut stops, args.delay_from.as_deref(), ms)?;
    }
    let base = old.rules.filter(|_| !args.reset_rules).unwrap_or_default();
    let has_rules = args.reset_rules || args.rules != Rules::default();
    let capacity = |(zone, capacity)| pb::ZoneCapacity { zone, capacity };
    let update = pb::TripUpdate {
        title: args.title,
        stops,
        rename_stops: args.rename_stops,
        rules: has_rules.then(|| args.rules.apply_to(base)),
        capacities: args.capacity.into_iter().map(capacity).collect(),
        ..Default::default()
    };
    if update == pb::TripUpdate::default() {
        return Err(Failure::usage("nothing to change").hint("see `seatgrid trip update --help`"));
    }
    apply(context, &client, args.target, update).await
}

pub(crate) async fn swap_vehicle(context: &Context, args: SwapArgs) -> Result<(), Failure> {
    let layout = Some(wire_layout(&Layout::read(&args.layout)?));
    let update = pb::TripUpdate { layout, ..Default::default() };
    apply(context, &context.client().await?, args.target, update).await
}

async fn apply(
    context: &Context,
    client: &Client,
    target: Target,
    update: pb::TripUpdate,
) -> Result<(), Failure> {
    if target.dry_run {
        let pb::PreviewUpdateResponse { version, kept, moved, unfit, moves, .. } =
            client.preview_update(&target.trip, &update).await?;
        context.print(&Plan {
            version,
            kept,
            moved,
            unfit,
            moves: moves.into_iter().map(Move::from).collect(),
        })?;
        let force = if unfit > 0 { " --force" } else { "" };
        let next = format!("nothing was changed; apply with --if-version {version}{force}");
        context.output.status(&next);
        return Ok(());
    }
    let request = UpdateTrip::new(&target.trip, update)
        .id(target.key.or_new())
        .force(target.force)
        .if_version(target.if_version.unwrap_or(0));
    match send(client, Some(request.id), request).await {
        Err(failure) if failure.has_code(Code::BookingsAffected) => {
            Err(failure.hint("--dry-run lists them; --force ends them"))
        }
        // The request is built from the trip's state, so a repeated --delay differs from the first.
        Err(failure) if failure.has_code(Code::IdReused) => {
            Err(failure.hint("a command with this id has run; see `seatgrid trip show TRIP`"))
        }
        result => context.print(&Outcome::managed("updated", result?)),
    }
}

#[derive(Debug, Serialize)]
struct Plan {
    version: u64,
    kept: u32,
    moved: u32,
    unfit: u32,
    moves: Vec<Move>,
}

#[derive(Debug, Serialize)]
struct Move {
    #[serde(flatten)]
    hold: HoldView,
    new_seats: Vec<String>,
    unfit_reason: Option<String>,
}

impl From<pb::Move> for Move {
    fn from(pb::Move { hold, new_seats, unfit_reason }: pb::Move) -> Self {
        let hold = hold.unwrap_or_default();
        let is_block = hold.state() == pb::HoldState::Unspecified;
        let mut hold = HoldView::from(hold);
        if is_block {
            hold.state = "blocked".to_owned();
        }
        Self { hold, new_seats, unfit_reason: (!unfit_reason.is_empty()).then_some(unfit_reason) }
    }
}

impl Show for Plan {
    fn text(&self) -> String {
        let head = pairs(&[
            ("version", self.version.to_string()),
            ("kept", self.kept.to_string()),
            ("moved", self.moved.to_string()),
            ("do not fit", self.unfit.to_string()),
        ]);
        let mut table = table(["HOLD", "STATE", "BUYER", "BEFORE", "AFTER"]);
        for Move { hold, new_seats, unfit_reason } in &self.moves {
            let after = match unfit_reason {
                Some(reason) => format!("does not fit: {reason}"),
                None => new_seats.join(" "),
            };
            table.add_row([&hold.hold, &hold.state, &hold.buyer, &hold.places(), &after]);
        }
        if table.is_empty() { head } else { format!("{head}\n\n{}", table_text(&table)) }
    }
}
