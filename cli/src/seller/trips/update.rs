//! `seatgrid trip update` and `swap-vehicle`.

use std::path::PathBuf;

use client_sdk::ids::TripId;
use client_sdk::pb::{self, Code};
use client_sdk::{Client, TripView, UpdateTrip};
use serde::Serialize;

use super::plan::UpdatePreview;
use super::progress::Correction;
use super::{plan, progress};
use crate::base::failure::Failure;
use crate::base::output::{Output, Show};
use crate::base::{cluster_time, value};
use crate::context::Context;
use crate::seller::options::names::Names;
use crate::seller::options::rules::Rules;
use crate::seller::options::stops;
use crate::seller::options::stops::{Delay, Stops};
use crate::seller::outcome::{Key, Outcome, send};

/// Times that an update is planned while sales keep changing its plan.
const ATTEMPTS: usize = 3;

#[derive(Debug, clap::Args)]
pub(crate) struct UpdateArgs {
    #[command(flatten)]
    target: Target,
    /// Display name.
    #[arg(long)]
    title: Option<String>,
    #[command(flatten)]
    stops: Stops,
    /// Match --stops to the old stops by position instead of by id and name.
    #[arg(long, requires = "stops")]
    rename_stops: bool,
    /// Shift the planned times, as in 20m or -5m.
    #[arg(long, value_name = "DURATION", allow_hyphen_values = true, group = "delays")]
    #[arg(value_parser = value::signed_ms)]
    delay: Option<i64>,
    /// Expect the trip this much later than planned, and keep the planned times. 0 is on time.
    #[arg(long, value_name = "DURATION", allow_hyphen_values = true, group = "delays")]
    #[arg(value_parser = value::signed_ms)]
    expected_delay: Option<i64>,
    /// First stop that --delay or --expected-delay applies to.
    #[arg(long, value_name = "STOP", requires = "delays")]
    delay_from: Option<String>,
    /// If the trip now ends before their destination, shorten rides instead of ending them.
    #[arg(long)]
    shorten_rides: bool,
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
    /// The new zone that replaces an old one, where names do not decide. Repeatable.
    #[arg(long, value_name = "OLD=NEW", value_parser = value::named_text)]
    map_zone: Vec<(String, String)>,
    /// Let bookings keep each seat that still exists, in any zone. Default: only in an edited hall.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "true")]
    keep_seats: Option<bool>,
    #[command(flatten)]
    target: Target,
}

#[derive(Debug, clap::Args)]
struct Target {
    /// Trip id.
    trip: TripId,
    #[command(flatten)]
    correction: Correction,
    /// List everything that would change, and change nothing.
    #[arg(long)]
    dry_run: bool,
    /// End the holds, bookings and blocks that do not fit, and accept the plan's other losses.
    #[arg(long)]
    force: bool,
    /// Apply exactly the plan that --dry-run printed, or fail. Unaffected sales may continue.
    #[arg(long, value_name = "ID", conflicts_with = "dry_run", value_parser = plan::parse_id)]
    plan: Option<u64>,
    /// Apply only if the trip still has the version that --dry-run printed.
    #[arg(long, value_name = "VERSION", conflicts_with = "dry_run")]
    if_version: Option<u64>,
    #[command(flatten)]
    names: Names,
    #[command(flatten)]
    key: Key,
}

pub(crate) async fn update(context: &Context, args: UpdateArgs) -> Result<(), Failure> {
    let client = context.client().await?;
    let old = client.trip(&args.target.trip, TripView::default()).await?;
    let delay = args.delay.map(Delay::Planned).or(args.expected_delay.map(Delay::Expected));
    let mut stops = Vec::new();
    if args.stops.is_given() || delay.is_some() {
        stops = args.stops.apply_to(&old.stops, args.rename_stops)?;
    }
    if let Some(delay) = delay {
        stops::delay(&mut stops, args.delay_from.as_deref(), delay)?;
    }
    args.stops.warnings(&stops).iter().for_each(|warning| context.output.status(warning));
    let new_stops = if stops.is_empty() { &old.stops } else { &stops };
    let mut departed_stops = args.target.correction.departed_stops(new_stops)?;
    let has_progress = old.progress.as_ref().is_some_and(|it| it.has_left(0) || it.corrected);
    if departed_stops.is_none() && has_progress {
        let now_ms = cluster_time::now_ms(&client).await;
        let awaited = args.stops.first_expected_after(new_stops, now_ms);
        departed_stops = progress::implied_correction(&old, new_stops, awaited, now_ms);
    }
    let base = old.rules.filter(|_| !args.reset_rules).unwrap_or_default();
    let has_rules = args.reset_rules || args.rules != Rules::default();
    let rules = has_rules.then(|| pb::TripUpdate::of_all_rules(args.rules.apply_to(base)));
    let capacity = |(zone, capacity)| pb::ZoneCapacity { zone, capacity };
    let update = pb::TripUpdate {
        title: args.title,
        stops,
        rename_stops: args.rename_stops,
        capacities: args.capacity.into_iter().map(capacity).collect(),
        departed_stops,
        // Any other trip, or an event, may be moved to another day.
        keep_past_departures: args.delay.is_some() && progress::is_under_way(&old),
        shorten_rides: args.shorten_rides,
        ..rules.unwrap_or_default()
    };
    if update == pb::TripUpdate::default() {
        return Err(Failure::usage("nothing to change").hint("see `seatgrid trip update --help`"));
    }
    apply(context, &client, args.target, update).await
}

pub(crate) async fn swap_vehicle(context: &Context, args: SwapArgs) -> Result<(), Failure> {
    let document = super::layout::load(context, &args.layout)?;
    let layout = Some(document.to_wire());
    let trip = args.target.trip.clone();
    let mapping = |(old_zone, new_zone)| pb::ZoneMapping { old_zone, new_zone };
    let zone_mapping = args.map_zone.into_iter().map(mapping).collect();
    let client = context.client().await?;
    let mut stops = Vec::new();
    if args.target.correction.names_stop() {
        stops = client.trip(&trip, TripView::default()).await?.stops;
    }
    let update = pb::TripUpdate {
        layout,
        zone_mapping,
        keep_seats: args.keep_seats,
        departed_stops: args.target.correction.departed_stops(&stops)?,
        ..Default::default()
    };
    apply(context, &client, args.target, update).await
}

async fn apply(
    context: &Context,
    client: &Client,
    target: Target,
    update: pb::TripUpdate,
) -> Result<(), Failure> {
    if target.dry_run {
        let plan = client.preview_update(&target.trip, &update).await?;
        let mut notes = progress::warnings(&update, &plan);
        notes.extend(shortening_hint(client, &target.trip, &update, &plan).await);
        let can_stay = more_could_stay(client, &target.trip, update, &plan).await;
        let plan = UpdatePreview::from(plan);
        context.print(&plan)?;
        notes.iter().for_each(|note| context.output.status(note));
        if can_stay {
            context.output.status("some of these seats still exist; --keep-seats keeps them");
        }
        context.output.status(&format!("nothing was changed; apply with {}", plan.options()));
        return Ok(());
    }
    // A retry must repeat its request exactly, so one with --id gets no guard but the user's.
    let has_id = target.key.id.is_some();
    let may_guard = !has_id && target.plan.is_none() && target.if_version.is_none();
    let mut attempt = 1;
    loop {
        let preview = client.preview_update(&target.trip, &update).await;
        let plan = match preview.map_err(Failure::from) {
            Ok(plan) => Some(plan),
            // An update that has run can be invalid by now, and is still replayed.
            Err(failure) if has_id && failure.is_from_cluster() && !failure.reports_outage() => {
                None
            }
            Err(failure) if failure.has_code(Code::VersionMismatch) && !target.force => None,
            Err(failure) => return Err(failure),
        };
        // Sales must not hold up an update that cannot end anything.
        let guard = plan.as_ref().filter(|_| may_guard && (target.force || attempt < ATTEMPTS));
        let if_plan = target.plan.or(guard.map(|plan| plan.plan_id)).unwrap_or(0);
        let id = target.key.or_new();
        let request = UpdateTrip::new(&target.trip, update.clone())
            .id(id)
            .force(target.force)
            .if_version(target.if_version.unwrap_or(0))
            .if_names(target.names.id())
            .if_plan(if_plan);
        match send(client, Some(id), request).await {
            Ok((receipt, status)) => {
                for plan in plan.iter().filter(|_| !receipt.replayed) {
                    let warnings = progress::warnings(&update, plan);
                    warnings.iter().for_each(|warning| context.output.status(warning));
                }
                let plan = plan
                    .filter(|plan| was_applied(plan, if_plan, &receipt))
                    .map(UpdatePreview::from);
                if plan.is_none() && !receipt.replayed {
                    context
                        .output
                        .status("the trip had other changes too; see `seatgrid feed tail`");
                }
                let outcome = Outcome::managed("updated", (receipt, status));
                return context.print(&Applied { outcome, plan });
            }
            Err(failure)
                if may_guard && attempt < ATTEMPTS && failure.has_code(Code::VersionMismatch) =>
            {
                attempt += 1
            }
            Err(failure) if if_plan != 0 && failure.has_code(Code::UnknownOutcome) => {
                let plan = plan::id_text(if_plan);
                return Err(failure.hint(format!("retry with --id {id} --plan {plan}")));
            }
            Err(failure) => {
                if let Some(plan) =
                    plan.as_ref().filter(|_| failure.has_code(Code::BookingsAffected))
                    && let Some(hint) = shortening_hint(client, &target.trip, &update, plan).await
                {
                    context.output.status(&hint);
                }
                return Err(explain(context, failure, plan.map(UpdatePreview::from))?);
            }
        }
    }
}

/// Whether fewer bookings would lose their seats with `--keep-seats`.
async fn more_could_stay(
    client: &Client,
    trip: &TripId,
    update: pb::TripUpdate,
    plan: &pb::PreviewUpdateResponse,
) -> bool {
    let displaced = |plan: &pb::PreviewUpdateResponse| {
        let moves = plan.moves.iter().filter(|it| !it.same_seats);
        moves.filter(|it| it.hold.iter().any(|old| old.seats != it.new_seats)).count()
    };
    if update.layout.is_none() || update.keep_seats.is_some() || displaced(plan) == 0 {
        return false;
    }
    let keeping = pb::TripUpdate { keep_seats: Some(true), ..update };
    client.preview_update(trip, &keeping).await.is_ok_and(|it| displaced(&it) < displaced(plan))
}

/// Names `--shorten-rides` if it would save a booking that the plan ends.
async fn shortening_hint(
    client: &Client,
    trip: &TripId,
    update: &pb::TripUpdate,
    plan: &pb::PreviewUpdateResponse,
) -> Option<String> {
    if update.shorten_rides || update.stops.is_empty() || plan.unfit == 0 {
        return None;
    }
    let shortening = pb::TripUpdate { shorten_rides: true, ..update.clone() };
    let saved = client.preview_update(trip, &shortening).await.ok()?.shortened;
    (saved > 0).then(|| format!("--shorten-rides keeps {saved} of these, up to the trip's new end"))
}

/// Whether the node checked the plan's id, or made only the plan's own changes since the preview.
fn was_applied(plan: &pb::PreviewUpdateResponse, if_plan: u64, receipt: &pb::Receipt) -> bool {
    if if_plan != 0 {
        return plan.plan_id == if_plan;
    }
    // These are swapped only out, or only in.
    let has_one_change = |one: &&pb::Move| {
        let is_seated_again = one.hold.as_ref().is_some_and(|hold| hold.former_places);
        one.unfit_reason.is_empty() && (one.joined || one.ride_over || is_seated_again)
    };
    let single = plan.moves.iter().filter(has_one_change).count() as u64;
    let changes = 1 + u64::from(plan.unfit) + 2 * u64::from(plan.moved) - single;
    (receipt.version, receipt.ended, receipt.moved)
        == (plan.version + changes, plan.unfit, plan.moved)
}

/// Adds a hint to a refusal, and shows the plan if the update needs `--force`.
fn explain(
    context: &Context,
    failure: Failure,
    plan: Option<UpdatePreview>,
) -> Result<Failure, Failure> {
    Ok(match plan {
        Some(plan) if failure.has_code(Code::BookingsAffected) => {
            if context.output == Output::Table {
                context.print(&plan)?;
            }
            let hint =
                format!("nothing was changed, as with --dry-run; apply with {}", plan.options());
            failure.hint(hint).with_field("plan", &plan)
        }
        // The request is built from the trip's state, so a repeated --delay differs from the first.
        _ if failure.has_code(Code::IdReused) => {
            failure.hint("a command with this id has run; see `seatgrid trip show TRIP`")
        }
        _ => failure,
    })
}

#[derive(Debug, Serialize)]
struct Applied {
    #[serde(flatten)]
    outcome: Outcome,
    /// Absent unless it is exactly what the update did.
    plan: Option<UpdatePreview>,
}

impl Show for Applied {
    fn text(&self) -> String {
        match &self.plan {
            Some(plan) => plan.lists_after(self.outcome.text()),
            None => self.outcome.text(),
        }
    }
}
