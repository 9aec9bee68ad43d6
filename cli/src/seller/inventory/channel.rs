//! `seatgrid channel`: allocations for box offices and agents.

use clap::{ArgGroup, Subcommand};
use client_sdk::ids::TripId;
use client_sdk::{Client, SetChannel, TripView, pb};
use serde::Serialize;

use crate::base::failure::{Exit, Failure};
use crate::base::output::{Show, table, table_text};
use crate::base::value::unix_ms_text;
use crate::base::{cluster_time, value};
use crate::context::Context;
use crate::seller::options::names::Names;
use crate::seller::outcome::{Outcome, send};

#[derive(Debug, Subcommand)]
pub(crate) enum ChannelCommand {
    /// Create a channel, or replace its allocation.
    Set(SetArgs),
    /// List the channels of a trip.
    List {
        /// Trip id.
        trip: TripId,
    },
    /// Remove a channel, and put its unsold places on general sale.
    Remove {
        /// Trip id.
        trip: TripId,
        /// Channel name.
        name: String,
    },
}

#[derive(Debug, clap::Args)]
#[command(group = ArgGroup::new("what").required(true).args(["seats", "quota"]))]
pub(crate) struct SetArgs {
    /// Trip id.
    trip: TripId,
    /// Channel name.
    name: String,
    /// Seats to reserve.
    seats: Vec<String>,
    /// Reserve any N places of --zone.
    #[arg(long, value_name = "N", requires = "zone")]
    #[arg(value_parser = clap::value_parser!(u32).range(1..))]
    quota: Option<u32>,
    /// Zone of the quota.
    #[arg(long, conflicts_with = "seats")]
    zone: Option<String>,
    /// When unsold places go on general sale. Default: the channel's pending release, or never.
    #[arg(long, value_name = "TIME")]
    release_at: Option<jiff::Timestamp>,
    #[command(flatten)]
    names: Names,
}

#[derive(Debug, Serialize)]
struct Listing {
    channels: Vec<ChannelView>,
}

#[derive(Debug, Serialize)]
pub(crate) struct ChannelView {
    name: String,
    seats: Vec<String>,
    zone: String,
    quota: u32,
    used: u32,
    release_at_ms: Option<u64>,
}

impl From<pb::Channel> for ChannelView {
    fn from(pb::Channel { name, seats, zone, quota, release_at_ms, used }: pb::Channel) -> Self {
        let release_at_ms = (release_at_ms > 0).then_some(release_at_ms);
        Self { name, seats, zone, quota, used, release_at_ms }
    }
}

impl Show for Listing {
    fn text(&self) -> String {
        let mut table = table(["CHANNEL", "USED", "RELEASE", "PLACES"]);
        for channel in &self.channels {
            table.add_row([
                channel.name.clone(),
                channel.used.to_string(),
                channel.release_at_ms.map_or_else(|| "never".to_owned(), unix_ms_text),
                value::places_text(&channel.seats, &channel.zone, channel.quota),
            ]);
        }
        table_text(&table)
    }
}

/// The release time of a channel, or 0. One that has passed would release new places at once.
async fn pending_release_ms(client: &Client, trip: &TripId, name: &str) -> Result<u64, Failure> {
    let channels = client.trip(trip, TripView::default()).await?.channels;
    let Some(channel) = channels.iter().find(|channel| channel.name == name) else { return Ok(0) };
    let is_pending = channel.release_at_ms > cluster_time::now_ms(client).await;
    Ok(if is_pending { channel.release_at_ms } else { 0 })
}

pub(crate) async fn run(context: &Context, command: ChannelCommand) -> Result<(), Failure> {
    let client = context.client().await?;
    let (done, request) = match command {
        ChannelCommand::List { trip } => {
            let channels = client.trip(&trip, TripView::default()).await?.channels;
            let channels = channels.into_iter().map(ChannelView::from).collect();
            return context.print(&Listing { channels });
        }
        ChannelCommand::Set(args) => {
            let release_at_ms = match args.release_at {
                Some(time) => value::unix_ms(time),
                None => pending_release_ms(&client, &args.trip, &args.name).await?,
            };
            let channel = pb::Channel {
                name: args.name,
                seats: args.seats,
                zone: args.zone.unwrap_or_default(),
                quota: args.quota.unwrap_or(0),
                release_at_ms,
                used: 0,
            };
            ("channel set", SetChannel::new(&args.trip, channel).if_names(args.names.id()))
        }
        ChannelCommand::Remove { trip, name } => {
            let channels = client.trip(&trip, TripView::default()).await?.channels;
            if channels.iter().all(|channel| channel.name != name) {
                let failure = Failure::with_exit(Exit::NotFound, format!("no channel {name:?}"));
                return Err(failure.hint("see `seatgrid channel list TRIP`"));
            }
            ("channel removed", SetChannel::remove(&trip, name))
        }
    };
    let outcome = send(&client, None, request).await.map_err(without_force_hint)?;
    context.print(&Outcome::managed(done, outcome))
}

/// The usual hint for this refusal suggests --force, which `channel` does not have.
fn without_force_hint(failure: Failure) -> Failure {
    if failure.has_code(pb::Code::BookingsAffected) {
        return failure.hint("see `seatgrid holds TRIP`");
    }
    failure
}
