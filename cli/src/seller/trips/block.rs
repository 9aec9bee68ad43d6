//! `seatgrid block` and `unblock`: withdraw seats from sale and return them.

use clap::ArgGroup;
use clap::builder::NonEmptyStringValueParser;
use client_sdk::ids::{CommandId, Legs, TripId};
use client_sdk::pb::{self, Code};
use client_sdk::{Block, Client, TripView, Unblock};
use serde::Serialize;

use super::apply::{self, Planning};
use crate::base::failure::Failure;
use crate::base::output::{Show, optional, table, table_text};
use crate::base::value;
use crate::context::Context;
use crate::seller::options::names::Names;
use crate::seller::outcome::{Key, Outcome, send};

#[derive(Debug, clap::Args)]
#[command(group = ArgGroup::new("what").required(true).args(["seats", "quantity"]))]
pub(crate) struct BlockArgs {
    /// Trip id.
    trip: TripId,
    /// Seat names.
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    seats: Vec<String>,
    /// General-admission zone, with --quantity.
    #[arg(long, requires = "quantity")]
    zone: Option<String>,
    /// Number of places to block in the zone.
    #[arg(long, requires = "zone")]
    quantity: Option<u32>,
    /// Leg range, such as 0..2. Default: the whole trip.
    #[arg(long, value_parser = value::legs)]
    legs: Option<Legs>,
    /// Free-text reason for the block.
    #[arg(long, default_value = "")]
    reason: String,
    #[command(flatten)]
    planning: Planning,
}

#[derive(Debug, clap::Args)]
pub(crate) struct UnblockArgs {
    /// Trip id.
    trip: TripId,
    /// Block id printed by `block` or `blocks`.
    block: CommandId,
    /// Seats to unblock. Default: the whole block.
    seats: Vec<String>,
    /// Number of general-admission places to unblock.
    #[arg(long, conflicts_with = "seats", value_parser = clap::value_parser!(u32).range(1..))]
    quantity: Option<u32>,
    #[command(flatten)]
    key: Key,
    #[command(flatten)]
    names: Names,
}

pub(crate) async fn block(context: &Context, args: BlockArgs) -> Result<(), Failure> {
    if args.planning.is_requested() {
        return block_with_plan(context, args).await;
    }
    let request = match args.quantity {
        Some(quantity) => Block::quantity(&args.trip, args.zone.unwrap_or_default(), quantity),
        None => Block::seats(&args.trip, args.seats),
    };
    let id = args.planning.key.or_new();
    let request = Block { id, legs: args.legs, reason: args.reason, ..request };
    let request = request.if_names(args.planning.names.id());
    let (blocked, status) =
        send(&context.client().await?, Some(id), request).await.map_err(explain_taken)?;
    let id = Some(blocked.block.to_string());
    context.print(&Outcome { id, ..Outcome::new("blocked", blocked.position, status) })
}

/// Other free seats, which the refusal of a hold suggests, are of no use for a block.
fn explain_taken(failure: Failure) -> Failure {
    if !failure.has_code(Code::SeatTaken) && !failure.has_code(Code::InsufficientStock) {
        return failure;
    }
    failure.hint(
        "--displace also blocks sold places, and gives their owners others; --dry-run shows how",
    )
}

/// Blocks places by an update, which can take them from their owners.
async fn block_with_plan(context: &Context, args: BlockArgs) -> Result<(), Failure> {
    let block = pb::NewBlock {
        seats: args.seats,
        zone: args.zone.unwrap_or_default(),
        quantity: args.quantity.unwrap_or(0),
        legs: args.legs.map(|legs| pb::Legs { from: legs.from().into(), to: legs.to().into() }),
        reason: args.reason,
    };
    let client = context.client().await?;
    let old = client.trip(&args.trip, TripView::default()).await?;
    let update = pb::TripUpdate::default().with_block(block);
    apply::run(context, &client, &old, args.planning, update, "blocked").await
}

pub(crate) async fn unblock(context: &Context, args: UnblockArgs) -> Result<(), Failure> {
    let request = Unblock {
        id: args.key.or_new(),
        seats: args.seats,
        quantity: args.quantity.unwrap_or(0),
        ..Unblock::all(&args.trip, args.block)
    };
    let (unblocked, status) =
        send(&context.client().await?, Some(request.id), request.if_names(args.names.id())).await?;
    let left = Some(unblocked.left);
    context.print(&Outcome { left, ..Outcome::new("unblocked", unblocked.position, status) })
}

#[derive(Debug, clap::Args)]
pub(crate) struct ListArgs {
    /// Trip id.
    trip: TripId,
}

#[derive(Debug, Serialize)]
pub(crate) struct Listing {
    blocks: Vec<BlockView>,
}

#[derive(Debug, Serialize)]
struct BlockView {
    id: String,
    seats: Vec<String>,
    zone: String,
    quantity: u32,
    legs: Option<String>,
    reason: String,
    created_at_ms: u64,
}

impl Listing {
    pub(crate) async fn read(client: &Client, trip: &TripId) -> Result<Self, Failure> {
        let blocks = client.list_blocks(trip).await?.into_iter().map(|block| BlockView {
            id: value::id_text(&block.block_id),
            seats: block.seats,
            zone: block.zone,
            quantity: block.quantity,
            legs: block.legs.map(value::legs_text),
            reason: block.reason,
            created_at_ms: block.created_at_ms,
        });
        Ok(Self { blocks: blocks.collect() })
    }
}

impl Show for Listing {
    fn text(&self) -> String {
        let mut table = table(["BLOCK", "PLACES", "LEGS", "REASON"]);
        for BlockView { id, seats, zone, quantity, legs, reason, .. } in &self.blocks {
            let places = value::places_text(seats, zone, *quantity);
            table.add_row([id, &places, &optional(legs.as_ref()), reason]);
        }
        table_text(&table)
    }
}

pub(crate) async fn list(context: &Context, args: ListArgs) -> Result<(), Failure> {
    context.print(&Listing::read(&context.client().await?, &args.trip).await?)
}
