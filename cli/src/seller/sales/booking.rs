//! Commands that change an existing hold or booking.

use std::time::Duration;

use client_sdk::ids::{BuyerId, CommandId, Fence, HoldId, TripId};
use client_sdk::pb::pipeline_reply::Reply;
use client_sdk::pb::{Code, LatePolicy};
use client_sdk::{
    Batch, BeginPayment, Cancel, Confirm, Extend, Operation, Release, Swap, SwapWith, Transfer,
};

use crate::base::failure::Failure;
use crate::base::value;
use crate::context::Context;
use crate::seller::options::names::Names;
use crate::seller::options::rules::{Entitlement, Late};
use crate::seller::outcome::{Key, Outcome, Status, send};

/// A hold or booking of a trip.
#[derive(Debug, clap::Args)]
struct Target {
    /// Trip id.
    trip: TripId,
    /// Hold or booking id.
    hold: HoldId,
    /// Fail if it has changed since `lookup` printed this revision.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    if_revision: Option<u64>,
}

impl Target {
    /// 0 if there is no check.
    fn revision(&self) -> u64 {
        self.if_revision.unwrap_or(0)
    }

    /// Sends a request that has the key `id`, or a derived key.
    async fn send<R: Operation>(
        &self,
        context: &Context,
        id: Option<CommandId>,
        request: R,
    ) -> Result<(R::Output, Status), Failure> {
        let Self { trip, hold, if_revision } = self;
        let client = context.client().await?;
        let (output, mut status) = send(&client, id, request).await.map_err(|failure| {
            if if_revision.is_none() || !failure.has_code(Code::VersionMismatch) {
                return failure;
            }
            failure.hint(format!("review it with `seatgrid lookup {trip} {hold}`, and try again"))
        })?;
        if let Some(places) = &mut status.places {
            places.name_stops(&client, trip).await;
        }
        Ok((output, status))
    }
}

#[derive(Debug, clap::Args)]
pub(crate) struct ExtendArgs {
    #[command(flatten)]
    target: Target,
    /// New time to live, counted from now. Default: the trip's default.
    #[arg(long, value_parser = value::lifetime)]
    ttl: Option<Duration>,
    #[command(flatten)]
    key: Key,
}

#[derive(Debug, clap::Args)]
pub(crate) struct PayArgs {
    #[command(flatten)]
    target: Target,
    /// Length of the payment window. Default: the trip's maximum.
    #[arg(long, value_parser = value::lifetime)]
    window: Option<Duration>,
    #[command(flatten)]
    key: Key,
}

#[derive(Debug, clap::Args)]
pub(crate) struct ConfirmArgs {
    #[command(flatten)]
    target: Target,
    /// Require this fencing token, as printed by `hold`.
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..))]
    fence: Option<u64>,
    /// Policy if the hold has expired. Default: the trip's policy.
    #[arg(long, value_enum)]
    late: Option<Late>,
    #[command(flatten)]
    key: Key,
}

#[derive(Debug, clap::Args)]
pub(crate) struct ReleaseArgs {
    #[command(flatten)]
    target: Target,
}

#[derive(Debug, clap::Args)]
pub(crate) struct CancelArgs {
    #[command(flatten)]
    target: Target,
    /// Seats to cancel. Default: the whole booking.
    seats: Vec<String>,
    /// Number of general-admission places to cancel. Of a displaced booking, first those it lacks.
    #[arg(long, conflicts_with = "seats", value_parser = clap::value_parser!(u32).range(1..))]
    quantity: Option<u32>,
    /// Require this fencing token, so that a booking that was transferred is not cancelled.
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..))]
    fence: Option<u64>,
    #[command(flatten)]
    key: Key,
    #[command(flatten)]
    names: Names,
}

#[derive(Debug, clap::Args)]
pub(crate) struct SwapArgs {
    #[command(flatten)]
    target: Target,
    /// Seats to give up.
    #[arg(long, required = true, value_delimiter = ',')]
    give: Vec<String>,
    /// Seats to take instead, as many as in --give. A seat in both lists stays.
    #[arg(long, required = true, value_delimiter = ',')]
    take: Vec<String>,
    /// Trade with this hold or booking: it gives the seats of --take, and gets those of --give.
    #[arg(long, value_name = "HOLD")]
    with: Option<HoldId>,
    /// Skip the selection rules and the limit of the fare class.
    #[arg(long)]
    override_rules: bool,
    /// Require this fencing token, as printed by `hold`.
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..))]
    fence: Option<u64>,
    #[command(flatten)]
    key: Key,
    #[command(flatten)]
    names: Names,
}

#[derive(Debug, clap::Args)]
pub(crate) struct TransferArgs {
    #[command(flatten)]
    target: Target,
    /// Id of the new buyer.
    #[arg(long, value_name = "BUYER")]
    to: BuyerId,
    /// Restricted seats that the new buyer may take.
    #[arg(long, value_enum, value_delimiter = ',', value_name = "KIND,…")]
    entitled: Vec<Entitlement>,
    /// Require this fencing token, as printed by `lookup`.
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..))]
    fence: Option<u64>,
    #[command(flatten)]
    key: Key,
}

pub(crate) async fn extend(context: &Context, args: ExtendArgs) -> Result<(), Failure> {
    let target = args.target;
    let request = Extend {
        id: args.key.or_new(),
        ttl: args.ttl,
        ..Extend::new(&target.trip, target.hold, Duration::ZERO)
    };
    let (extended, status) =
        target.send(context, Some(request.id), request.if_revision(target.revision())).await?;
    let until_ms = Some(extended.expires_at.as_unix_ms());
    context.print(&Outcome { until_ms, ..Outcome::new("extended", extended.position, status) })
}

pub(crate) async fn pay(context: &Context, args: PayArgs) -> Result<(), Failure> {
    let target = args.target;
    let request = BeginPayment {
        id: args.key.or_new(),
        window: args.window,
        ..BeginPayment::new(&target.trip, target.hold)
    };
    let (begun, status) =
        target.send(context, Some(request.id), request.if_revision(target.revision())).await?;
    let until_ms = Some(begun.pinned_until.as_unix_ms());
    context.print(&Outcome { until_ms, ..Outcome::new("payment begun", begun.position, status) })
}

pub(crate) async fn confirm(context: &Context, args: ConfirmArgs) -> Result<(), Failure> {
    let target = args.target;
    let request = Confirm {
        id: args.key.id,
        fence: args.fence.map(Fence::new),
        late: args.late.map_or(LatePolicy::Unspecified, LatePolicy::from),
        ..Confirm::new(&target.trip, target.hold)
    };
    let (confirmed, status) =
        target.send(context, request.id, request.if_revision(target.revision())).await?;
    context.print(&Outcome {
        fence: Some(confirmed.fence.get()),
        reacquired: Some(confirmed.reacquired),
        ..Outcome::new("confirmed", confirmed.position, status)
    })
}

pub(crate) async fn release(context: &Context, args: ReleaseArgs) -> Result<(), Failure> {
    let target = args.target;
    let (released, status) = target
        .send(context, None, Release::new(&target.trip, target.hold).if_revision(target.revision()))
        .await?;
    context.print(&Outcome::new("released", released.position, status))
}

pub(crate) async fn cancel(context: &Context, args: CancelArgs) -> Result<(), Failure> {
    let target = args.target;
    let request = match args.quantity {
        Some(quantity) => Cancel::quantity(&target.trip, target.hold, quantity),
        None if args.seats.is_empty() => Cancel::all(&target.trip, target.hold),
        None => Cancel::seats(&target.trip, target.hold, args.seats),
    };
    let id = args.key.id.or(request.id);
    let mut request =
        Cancel { id, ..request }.if_names(args.names.id()).if_revision(target.revision());
    request.fence = args.fence.map(Fence::new);
    let (cancelled, status) = target.send(context, id, request).await?;
    let left = Some(cancelled.left);
    context.print(&Outcome { left, ..Outcome::new("cancelled", cancelled.position, status) })
}

pub(crate) async fn swap(context: &Context, args: SwapArgs) -> Result<(), Failure> {
    let target = args.target;
    let mut request = Swap::new(&target.trip, target.hold, args.give, args.take);
    request.fence = args.fence.map(Fence::new);
    request.id = args.key.or_new();
    let request = request
        .override_rules(args.override_rules)
        .if_names(args.names.id())
        .if_revision(target.revision());
    if let Some(other) = args.with {
        return trade(context, &target, request, other).await;
    }
    let (swapped, status) = target.send(context, Some(request.swap.id), request).await?;
    let fence = Some(swapped.fence.get());
    context.print(&Outcome { fence, ..Outcome::new("swapped", swapped.position, status) })
}

/// Sends a swap together with its opposite for the other party.
async fn trade(
    context: &Context,
    target: &Target,
    own: SwapWith,
    other: HoldId,
) -> Result<(), Failure> {
    if other == target.hold {
        return Err(Failure::usage("--with must name another hold or booking"));
    }
    let Swap { id, give, take, .. } = own.swap.clone();
    let gives = take.iter().filter(|seat| !give.contains(seat));
    let takes = give.iter().filter(|seat| !take.contains(seat));
    let opposite = Swap::new(&target.trip, other, gives, takes)
        .override_rules(own.override_rules)
        .if_names(own.if_names);
    let batch = Batch::new(&target.trip).swap_with(own).swap_with(opposite).derive_ids(id);
    let (traded, status) = target.send(context, Some(id), batch).await.map_err(|failure| {
        // The user has not asked for a batch.
        failure
            .renaming("commands[0]: ", "")
            .renaming("commands[1]: ", "")
            .renaming("command 0 of the batch: ", "")
            .renaming("command 1 of the batch", "the other party")
    })?;
    let [Reply::Swapped(own), Reply::Swapped(opposite)] = &traded.replies[..] else {
        return Err(Failure::new("the reply to the trade does not have two swaps"));
    };
    context.print(&Outcome {
        fence: Some(own.fence),
        other_fence: Some(opposite.fence),
        ..Outcome::new("traded", traded.position, status)
    })
}

pub(crate) async fn transfer(context: &Context, args: TransferArgs) -> Result<(), Failure> {
    let target = args.target;
    let mut request = Transfer::new(&target.trip, target.hold, args.to)
        .id(args.key.or_new())
        .entitlements(Entitlement::mask(&args.entitled));
    request.fence = args.fence.map(Fence::new);
    let (done, status) =
        target.send(context, Some(request.id), request.if_revision(target.revision())).await?;
    let fence = Some(done.fence.get());
    context.print(&Outcome {
        fence,
        ..Outcome::new("transferred", done.receipt.position.into(), status)
    })
}
