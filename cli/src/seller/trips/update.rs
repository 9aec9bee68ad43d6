//! `seatgrid trip update` and `swap-vehicle`.

use std::path::PathBuf;

use client_sdk::ids::{CommandId, TripId};
use client_sdk::{TripView, pb};

use super::apply::{self, Planning};
use super::consent::handles_disruptions;
use super::progress::{self, Correction};
use crate::base::failure::Failure;
use crate::base::{cluster_time, value};
use crate::context::Context;
use crate::seller::options::rules::Rules;
use crate::seller::options::stops::{self, Delay, Stops};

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
    /// Accept shorter rides for those who lose a stop, but no other loss.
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
    #[command(flatten)]
    columns: super::layout::Columns,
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
    /// Lift this block, such as one that belongs to the old vehicle. Repeatable.
    #[arg(long, value_name = "BLOCK")]
    unblock: Vec<CommandId>,
    #[command(flatten)]
    planning: Planning,
}

impl Target {
    /// The part of the update that both commands have. `stops` are those after it.
    fn update(&self, stops: &[pb::Stop]) -> Result<pb::TripUpdate, Failure> {
        let departed_stops = self.correction.departed_stops(stops)?;
        let update = pb::TripUpdate { departed_stops, ..Default::default() };
        Ok(self.unblock.iter().fold(update, |update, &block| update.with_unblock(block)))
    }
}

pub(crate) async fn update(context: &Context, args: UpdateArgs) -> Result<(), Failure> {
    let client = context.client().await?;
    let old = client.trip(&args.target.trip, TripView::default()).await?;
    let delay = args.delay.map(Delay::Planned).or(args.expected_delay.map(Delay::Expected));
    let mut stops = args.stops.apply_to(&old.stops, args.rename_stops)?;
    if let Some(delay) = delay {
        stops::delay(&mut stops, args.delay_from.as_deref(), delay)?;
    }
    args.stops.ambiguities(&stops).iter().for_each(|warning| context.output.status(warning));

    let mut update = args.target.update(&stops)?;
    let is_corrected = old.progress.as_ref().is_some_and(|it| it.corrected);
    if update.departed_stops.is_none() && is_corrected {
        let now_ms = cluster_time::now_ms(&client).await;
        update.departed_stops = progress::withdrawn_correction(&old, &stops, now_ms);
    }
    // A patch cannot undo what another caller has changed since the trip was read.
    if delay.is_none() && args.stops.are_patches() && handles_disruptions(&old) {
        update.stop_patches = args.stops.patches(&old.stops)?;
    } else if delay.is_some() || args.stops.is_given() {
        update.stops = stops;
    }

    let base = old.rules.filter(|_| !args.reset_rules).unwrap_or_default();
    let has_rules = args.reset_rules || args.rules != Rules::default();
    let rules = has_rules.then(|| pb::TripUpdate::of_all_rules(args.rules.apply_to(base)));
    let capacity = |(zone, capacity)| pb::ZoneCapacity { zone, capacity };
    let update = pb::TripUpdate {
        title: args.title,
        stops: update.stops,
        stop_patches: update.stop_patches,
        rename_stops: args.rename_stops,
        capacities: args.capacity.into_iter().map(capacity).collect(),
        departed_stops: update.departed_stops,
        // Any other trip, or an event, may be moved to another day.
        keep_past_departures: args.delay.is_some() && progress::is_under_way(&old),
        shorten_rides: args.shorten_rides,
        unblock: update.unblock,
        ..rules.unwrap_or_default()
    };
    apply::run(context, &client, &old, args.target.planning, update, "updated").await
}

pub(crate) async fn swap_vehicle(context: &Context, args: SwapArgs) -> Result<(), Failure> {
    let document = super::layout::load(context, &args.layout, args.columns.mapping())?;
    let mapping = |(old_zone, new_zone)| pb::ZoneMapping { old_zone, new_zone };
    let client = context.client().await?;
    let old = client.trip(&args.target.trip, TripView::default()).await?;
    let update = pb::TripUpdate {
        layout: Some(document.to_wire()),
        zone_mapping: args.map_zone.into_iter().map(mapping).collect(),
        keep_seats: args.keep_seats,
        ..args.target.update(&old.stops)?
    };
    apply::run(context, &client, &old, args.target.planning, update, "updated").await
}
