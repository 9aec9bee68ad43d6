//! `seatgrid season`: named sets of trips with one layout.

use clap::Subcommand;
use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb::{self, Code};
use client_sdk::{HoldSeason, new_hold_id};
use serde::Serialize;
use serde_json::json;

use super::bundle;
use crate::base::failure::Failure;
use crate::base::output::{Show, optional, pairs, table, table_text};
use crate::changes::metadata_change::{Change, Wait};
use crate::changes::unknown_outcome::look_up;
use crate::context::Context;
use crate::seller::inventory::availability::Seller;
use crate::seller::options::names;
use crate::seller::sales::hold::Wanted;

#[derive(Debug, Subcommand)]
pub(crate) enum SeasonCommand {
    /// Create or replace a season. Its tickets are not affected.
    Set {
        /// Season name, with the syntax of a trip id.
        name: TripId,
        /// 1 to 64 trips with the same seats, labels and zones.
        #[arg(long, required = true, value_delimiter = ',', value_name = "TRIP,…")]
        trips: Vec<TripId>,
        #[command(flatten)]
        wait: Wait,
    },
    /// Add a date to a season, and give the holders of its tickets their places on it.
    ///
    /// Run it before the trip's sale opens, or while the trip is frozen. Lists the tickets that
    /// could not be served, and then exits with 1. Running it again is safe. Until the date is on
    /// sale, `season hold` needs --trips to leave it out.
    Add(super::season_add::Args),
    /// List seasons.
    List {
        /// Only seasons whose name starts with this prefix.
        #[arg(long)]
        prefix: Option<String>,
    },
    /// Show a season and the places that are free on all its trips.
    Show(ShowArgs),
    /// Hold the same places on all trips of a season.
    ///
    /// The result is a bundle. Continue with `seatgrid bundle confirm`, and give one date back with
    /// `seatgrid cancel`.
    Hold(Box<HoldArgs>),
    /// Remove a season, but not its trips or tickets. Succeeds if there is none.
    Delete {
        /// Season name.
        name: TripId,
        #[command(flatten)]
        wait: Wait,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct ShowArgs {
    /// Season name.
    name: TripId,
    /// Count only these trips of the season. Default: those whose sale has not closed.
    #[arg(long, value_delimiter = ',', value_name = "TRIP,…")]
    trips: Vec<TripId>,
    /// Also list the free seats.
    #[arg(long)]
    seats: bool,
    #[command(flatten)]
    seller: Seller,
}

#[derive(Debug, clap::Args)]
pub(crate) struct HoldArgs {
    /// Season name.
    name: TripId,
    #[command(flatten)]
    wanted: Wanted,
    /// Hold only these trips of the season. Default: all.
    #[arg(long, value_delimiter = ',', value_name = "TRIP,…")]
    trips: Vec<TripId>,
    /// Bundle id, which is also the idempotency key. Default: a new id.
    #[arg(long)]
    id: Option<HoldId>,
    /// Store a refusal under --id, so that an earlier attempt with that id cannot succeed later.
    #[arg(long, requires = "id")]
    final_refusal: bool,
}

#[derive(Debug, Serialize)]
struct SeasonView {
    season: String,
    trips: Vec<String>,
}

impl From<pb::Season> for SeasonView {
    fn from(season: pb::Season) -> Self {
        Self { season: season.name, trips: season.trip_ids }
    }
}

#[derive(Debug, Serialize)]
struct Listing {
    seasons: Vec<SeasonView>,
}

impl Show for Listing {
    fn text(&self) -> String {
        let mut table = table(["SEASON", "TRIPS"]);
        for SeasonView { season, trips } in &self.seasons {
            table.add_row([season, &trips.join(",")]);
        }
        table_text(&table)
    }
}

#[derive(Debug, Serialize)]
struct Availability {
    #[serde(flatten)]
    season: SeasonView,
    counted_trips: Vec<String>,
    names_id: Option<String>,
    zones: Vec<Zone>,
    #[serde(skip_serializing_if = "Option::is_none")]
    free_seats: Option<Vec<String>>,
}

#[derive(Debug, Serialize)]
struct Zone {
    zone: String,
    general_admission: bool,
    capacity: u32,
    free: u32,
}

impl Show for Availability {
    fn text(&self) -> String {
        let list = |names: &[String], separator: &str| match names {
            [] => "none".to_owned(),
            names => names.join(separator),
        };
        let head = pairs(&[
            ("season", self.season.season.clone()),
            ("trips", list(&self.season.trips, ",")),
            ("counted", list(&self.counted_trips, ",")),
            ("names id", optional(self.names_id.clone())),
            ("free seats", optional(self.free_seats.as_ref().map(|seats| list(seats, " ")))),
        ]);
        let mut table = table(["ZONE", "CAPACITY", "FREE"]);
        for Zone { zone, capacity, free, .. } in &self.zones {
            table.add_row([zone, &capacity.to_string(), &free.to_string()]);
        }
        format!("{head}\n\n{}", table_text(&table))
    }
}

/// `Some` if the season has exactly these trips, or if it does not exist and `wanted` is `None`.
async fn has_trips(
    client: &client_sdk::Client,
    name: &TripId,
    wanted: Option<&Vec<String>>,
) -> Result<Option<()>, client_sdk::Error> {
    let seasons = client.list_seasons(name.as_str()).await?;
    let season = seasons.iter().find(|season| season.name == name.as_str());
    if season.map(|season| &season.trip_ids) == wanted { Ok(Some(())) } else { Ok(None) }
}

pub(crate) async fn run(context: &Context, command: SeasonCommand) -> Result<(), Failure> {
    match command {
        SeasonCommand::Set { name, trips, wait } => {
            let client = context.client().await?;
            let old = client.list_seasons(name.as_str()).await.unwrap_or_default();
            let trip_ids = Vec::from_iter(trips.iter().map(TripId::to_string));
            let result = client.set_season(name.as_str(), &trips).await;
            look_up(result, || has_trips(&client, &name, Some(&trip_ids))).await?;
            if let Some(old) = old.iter().find(|old| old.name == name.as_str()) {
                for new in trips.iter().filter(|trip| !old.trip_ids.contains(&trip.to_string())) {
                    context.output.warn(&format!(
                        "tickets that are already sold have no places on {new}; \
                         `seatgrid season add {name} {new}` books them"
                    ));
                }
            }
            Change::Season { name: name.as_str(), trips: &trips }
                .confirm(context, &client, &wait)
                .await?;
            let result = json!({ "done": "season set", "season": name.as_str() });
            context.output.done(&format!("season {name} has {} trip(s)", trips.len()), &result)
        }
        SeasonCommand::Add(args) => super::season_add::run(context, args).await,
        SeasonCommand::List { prefix } => {
            let seasons = context.client().await?.list_seasons(&optional(prefix)).await?;
            context.print(&Listing { seasons: seasons.into_iter().map(SeasonView::from).collect() })
        }
        SeasonCommand::Show(args) => show(context, args).await,
        SeasonCommand::Hold(args) => {
            let HoldArgs { name, wanted, trips, id, final_refusal } = *args;
            let id = id.unwrap_or_else(new_hold_id);
            let request = HoldSeason::new(wanted.into_hold(&name, None)).id(id).trips(trips);
            let request = request.final_refusal(final_refusal);
            let held = bundle::send(context, Some(id.into()), request).await;
            held.map_err(|failure| suggest_trips(failure, &name))
        }
        SeasonCommand::Delete { name, wait } => {
            let client = context.client().await?;
            let result = client.delete_season(name.as_str()).await;
            look_up(result, || has_trips(&client, &name, None)).await?;
            Change::DeletedSeason { name: name.as_str() }.confirm(context, &client, &wait).await?;
            let result = json!({ "done": "season deleted", "season": name.as_str() });
            context.output.done(&format!("season {name} deleted"), &result)
        }
    }
}

/// Adds a hint if one date, which may have passed or changed, prevents the whole season.
fn suggest_trips(failure: Failure, season: &TripId) -> Failure {
    let codes = [
        Code::SaleClosed,
        Code::SaleNotOpen,
        Code::TripFrozen,
        Code::TripNotFound,
        Code::NotSupported,
    ];
    match failure.trip().filter(|_| codes.into_iter().any(|code| failure.has_code(code))) {
        Some(trip) => failure.hint(format!(
            "name the other dates with --trips to leave out {trip}; \
             `seatgrid season list --prefix {season}` shows them"
        )),
        None => failure,
    }
}

async fn show(context: &Context, args: ShowArgs) -> Result<(), Failure> {
    let pb::Seller { channel, entitlements, fare_class, cheapest_class, .. } = args.seller.into();
    let request = pb::GetSeasonRequest {
        name: args.name.to_string(),
        trip_ids: args.trips.iter().map(TripId::to_string).collect(),
        seats: args.seats,
        channel,
        fare_class,
        cheapest_class,
        entitlements,
    };
    let found = context.client().await?.get_season(request).await;
    let found = found.map_err(|error| suggest_trips(error.into(), &args.name))?;
    let zone = |pb::SeasonZone { zone, general_admission, capacity, free }| Zone {
        zone,
        general_admission,
        capacity,
        free,
    };
    context.print(&Availability {
        season: found.season.unwrap_or_default().into(),
        counted_trips: found.counted_trip_ids,
        names_id: names::id_text(found.names_id),
        zones: found.zones.into_iter().map(zone).collect(),
        free_seats: args.seats.then_some(found.free_seats),
    })
}
