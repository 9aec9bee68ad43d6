//! `seatgrid waitlist`: parties that wait for places of a sold-out trip.

use std::time::Duration;

use clap::Subcommand;
use clap::builder::NonEmptyStringValueParser;
use client_sdk::ids::{BuyerId, HoldId, Legs, TripId};
use client_sdk::{Client, HoldBest, JoinWaitlist, LeaveWaitlist, WaitlistStatus, new_hold_id, pb};
use proto::limits::MAX_PAGE_SIZE;
use serde::Serialize;

use super::hold_view::HoldView;
use crate::base::failure::Failure;
use crate::base::output::{Show, optional, pairs, table, table_text};
use crate::base::value;
use crate::base::value::unix_ms_text;
use crate::context::Context;
use crate::seller::inventory::class::Fare;
use crate::seller::options::names::Names;
use crate::seller::options::rules::Entitlement;
use crate::seller::options::stops::Ride;
use crate::seller::outcome::{Key, Outcome, send};

#[derive(Debug, Subcommand)]
pub(crate) enum WaitlistCommand {
    /// Wait for places, or hold them at once if they are free.
    ///
    /// Freed places become a hold for the first party that they fit. The hold has the entry's id.
    Join(Box<JoinArgs>),
    /// Show an entry's position in the queue, or the hold that it was offered.
    Show(EntryArgs),
    /// List the waiting parties of a trip, first in line first.
    List {
        /// Trip id.
        trip: TripId,
        /// Only this buyer.
        #[arg(long, value_parser = NonEmptyStringValueParser::new())]
        buyer: Option<String>,
    },
    /// Remove an entry, or release the hold that it was offered.
    Leave {
        #[command(flatten)]
        entry: EntryArgs,
        #[command(flatten)]
        key: Key,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct JoinArgs {
    /// Trip id.
    trip: TripId,
    /// Size of the party. It gets all its places or none.
    #[arg(long, value_name = "N", default_value_t = 1)]
    quantity: u32,
    /// A numbered or general-admission zone. Default: any numbered zone.
    #[arg(long)]
    zone: Option<String>,
    /// Wait for adjacent seats.
    #[arg(long)]
    adjacent: bool,
    /// Buyer id.
    #[arg(long, default_value = "")]
    buyer: BuyerId,
    /// Your order number.
    #[arg(long)]
    reference: Option<String>,
    /// Wait for places of this channel's allocation.
    #[arg(long)]
    channel: Option<String>,
    #[command(flatten)]
    fare: Fare,
    /// Restricted seats that the buyer may take, and is offered first.
    #[arg(long, value_enum, value_delimiter = ',', value_name = "KIND,…")]
    entitled: Vec<Entitlement>,
    /// Time to live of the offer. Default: the trip's default for holds.
    #[arg(long, value_parser = value::lifetime)]
    ttl: Option<Duration>,
    /// Leg range, such as 0..2. Default: the whole trip.
    #[arg(long, value_parser = value::legs)]
    legs: Option<Legs>,
    #[command(flatten)]
    ride: Ride,
    /// Id of the entry and its offer, which is also the idempotency key. Default: a new id.
    #[arg(long)]
    id: Option<HoldId>,
    /// Store a refusal under --id, so that an earlier attempt with that id cannot succeed later.
    #[arg(long, requires = "id")]
    final_refusal: bool,
    #[command(flatten)]
    names: Names,
}

#[derive(Debug, clap::Args)]
pub(crate) struct EntryArgs {
    /// Trip id.
    trip: TripId,
    /// Entry id.
    hold: HoldId,
}

/// Output form of a waiting entry.
#[derive(Debug, Serialize)]
struct EntryView {
    hold: String,
    state: &'static str,
    queue_position: u32,
    buyer: String,
    reference: String,
    channel: String,
    fare_class: String,
    cheapest_class: bool,
    quantity: u32,
    zone: String,
    adjacent: bool,
    legs: Option<String>,
    joined_at_ms: u64,
}

impl From<pb::WaitlistEntry> for EntryView {
    fn from(entry: pb::WaitlistEntry) -> Self {
        Self {
            hold: value::id_text(&entry.hold_id),
            state: "waiting",
            queue_position: entry.queue_position,
            buyer: entry.buyer_id,
            reference: entry.reference,
            channel: entry.channel,
            fare_class: entry.fare_class,
            cheapest_class: entry.cheapest_class,
            quantity: entry.quantity,
            zone: entry.zone,
            adjacent: entry.adjacent,
            legs: entry.legs.map(value::legs_text),
            joined_at_ms: entry.joined_at_ms,
        }
    }
}

impl EntryView {
    fn party(&self) -> String {
        let zone = if self.zone.is_empty() { "any zone" } else { &self.zone };
        let adjacent = if self.adjacent { ", adjacent" } else { "" };
        let class = match self.fare_class.as_str() {
            "" if self.cheapest_class => ", cheapest class".to_owned(),
            "" => String::new(),
            name => format!(", class {name}"),
        };
        format!("{} × {zone}{adjacent}{class}", self.quantity)
    }
}

impl Show for EntryView {
    fn text(&self) -> String {
        pairs(&[
            ("hold", self.hold.clone()),
            ("state", self.state.to_owned()),
            ("position", self.queue_position.to_string()),
            ("buyer", self.buyer.clone()),
            ("reference", self.reference.clone()),
            ("channel", self.channel.clone()),
            ("party", self.party()),
            ("legs", optional(self.legs.as_ref())),
            ("joined", unix_ms_text(self.joined_at_ms)),
        ])
    }
}

#[derive(Debug, Serialize)]
struct Listing {
    entries: Vec<EntryView>,
}

impl Show for Listing {
    fn text(&self) -> String {
        let mut table = table(["POSITION", "HOLD", "PARTY", "LEGS", "BUYER", "JOINED"]);
        for entry in &self.entries {
            table.add_row([
                entry.queue_position.to_string(),
                entry.hold.clone(),
                entry.party(),
                optional(entry.legs.as_ref()),
                entry.buyer.clone(),
                unix_ms_text(entry.joined_at_ms),
            ]);
        }
        table_text(&table)
    }
}

pub(crate) async fn run(context: &Context, command: WaitlistCommand) -> Result<(), Failure> {
    let client = context.client().await?;
    match command {
        WaitlistCommand::Join(args) => {
            let trip = args.trip.clone();
            let request = request(*args);
            let (joined, _) = send(&client, Some(request.hold.id.into()), request).await?;
            show(context, &client, &trip, joined.hold).await
        }
        WaitlistCommand::Show(entry) => show(context, &client, &entry.trip, entry.hold).await,
        WaitlistCommand::List { trip, buyer } => {
            context.print(&list(&client, &trip, buyer.unwrap_or_default()).await?)
        }
        WaitlistCommand::Leave { entry, key } => {
            let id = key.or_new();
            let request = LeaveWaitlist::new(&entry.trip, entry.hold).id(id);
            let (receipt, status) = send(&client, Some(id), request).await?;
            let done = if receipt.ended > 0 { "offer released" } else { "left the waitlist" };
            context.print(&Outcome::new(done, receipt.position.into(), status))
        }
    }
}

fn request(args: JoinArgs) -> JoinWaitlist {
    let entitlements = Entitlement::mask(&args.entitled);
    let hold = HoldBest {
        id: args.id.unwrap_or_else(new_hold_id),
        buyer: args.buyer,
        zone: args.zone.unwrap_or_default(),
        // Restricted seats are chosen only for a request that asks for them.
        prefer: entitlements,
        adjacent: args.adjacent,
        legs: args.legs,
        ttl: args.ttl,
        ..HoldBest::new(&args.trip, args.quantity)
    };
    JoinWaitlist::new(hold)
        .final_refusal(args.final_refusal)
        .between(args.ride.from.unwrap_or_default(), args.ride.to.unwrap_or_default())
        .reference(args.reference.unwrap_or_default())
        .channel(args.channel.unwrap_or_default())
        .fare_class(args.fare.class.unwrap_or_default())
        .cheapest_class(args.fare.cheapest)
        .if_names(args.names.id())
        .entitlements(entitlements)
}

async fn show(
    context: &Context,
    client: &Client,
    trip: &TripId,
    hold: HoldId,
) -> Result<(), Failure> {
    match client.waitlist_status(trip, hold).await? {
        WaitlistStatus::Waiting(entry) => context.print(&EntryView::from(entry)),
        WaitlistStatus::Offered(hold) => context.print(&HoldView::from(hold)),
        other => Err(Failure::new(format!("unexpected state of the entry: {other:?}"))),
    }
}

async fn list(client: &Client, trip: &TripId, buyer_id: String) -> Result<Listing, Failure> {
    let mut request = pb::ListWaitlistRequest {
        trip_id: trip.to_string(),
        buyer_id,
        page_size: MAX_PAGE_SIZE,
        ..Default::default()
    };
    let mut entries = Vec::new();
    loop {
        let page = client.list_waitlist_page(request.clone()).await?;
        entries.extend(page.entries.into_iter().map(EntryView::from));
        if page.next_page_token.is_empty() {
            return Ok(Listing { entries });
        }
        request.page_token = page.next_page_token;
    }
}
