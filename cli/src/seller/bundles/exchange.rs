//! `seatgrid exchange`: replaces a booking with other places in one step.

use client_sdk::ids::{Fence, HoldId, TripId};
use client_sdk::pb::{self, Code, HoldState, Problem};
use client_sdk::{Client, ConfirmBundle, Error, Exchange, ReplacedBooking, TripView, new_hold_id};

use super::bundle::BundleView;
use super::exchange_hold::{Changes, Given, OldBooking};
use crate::base::exchange_links::ExchangeView;
use crate::base::failure::Failure;
use crate::base::value;
use crate::context::Context;
use crate::seller::outcome::send_checked;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Trip id of the booking.
    trip: TripId,
    /// Booking id.
    hold: HoldId,
    #[command(flatten)]
    changes: Changes,
    #[command(flatten)]
    given: Given,
    /// Allow blocked seats among the new ones, and unblock them. Needs the role inventory-admin.
    #[arg(long, requires = "seats")]
    take_blocked: bool,
    /// Only hold the new places. The booking stays valid until `seatgrid bundle confirm`.
    #[arg(long)]
    hold_only: bool,
    /// Fail if it has changed since `lookup` printed this revision. Default: its present one.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    if_revision: Option<u64>,
    /// Require this fencing token, so that a booking that was transferred is not exchanged.
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..))]
    fence: Option<u64>,
    /// Id of the new booking, which is also the idempotency key. Default: a new id.
    #[arg(long)]
    id: Option<HoldId>,
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    if args.changes.is_empty() {
        let hint = "name the new seats, or pass an option such as --to-trip, --to or --zone";
        return Err(Failure::usage("nothing would change").hint(hint));
    }
    let client = context.client().await?;
    let new_trip = args.changes.to_trip.as_ref().unwrap_or(&args.trip);
    // The booking is read after its trip, so that the trip's names guard its seats and legs.
    let old_trip = client.trip(&args.trip, TripView::with_seats()).await?;
    let booking = client.get_hold(&args.trip, args.hold).await?;
    let other_trip = match *new_trip == args.trip {
        true => None,
        false => Some(read_target(&client, new_trip).await?),
    };
    let target = other_trip.as_ref().unwrap_or(&old_trip);
    // The request cannot be built again from a booking that it has changed.
    if let Some(id) = args.id
        && is_decided(&client, &args, new_trip, id).await?
    {
        let outcome = send_checked(&client, None, ConfirmBundle::new(new_trip, id)).await?;
        return context.print(&BundleView::new(outcome.value, true));
    }
    check_confirmed(&booking)?;

    let old = OldBooking { booking: &booking, trip: &old_trip, given: &args.given };
    let id = args.id.unwrap_or_else(new_hold_id);
    let request = Exchange::new([args.replaced(&booking)], [args.changes.hold(&old, target)?])
        .id(id)
        .take_blocked(args.take_blocked)
        .confirm(!args.hold_only);
    let outcome = send_checked(&client, Some(id.into()), request).await;
    let outcome = outcome.map_err(|it| args.explain(it, args.changes.keeps_seats(&old, target)))?;
    context.print(&BundleView::new(outcome.value, outcome.replayed))?;
    if args.hold_only {
        context.output.status(&format!(
            "the old booking stays valid until `seatgrid bundle confirm {new_trip} {id}`"
        ));
    }
    Ok(())
}

/// Errors name this trip, and not the old one that the command is about.
async fn read_target(client: &Client, trip: &TripId) -> Result<pb::GetTripResponse, Failure> {
    let found = client.trip(trip, TripView::default()).await;
    found.map_err(|error| Failure::from(error).with_field("trip", &trip.as_str()))
}

/// Whether an earlier run with this id has confirmed its exchange of the booking.
async fn is_decided(
    client: &Client,
    args: &Args,
    new_trip: &TripId,
    id: HoldId,
) -> Result<bool, Error> {
    let bundle = match client.get_bundle(new_trip, id).await {
        Err(error) if error.code() == Code::UnknownHold => return Ok(false),
        found => found?,
    };
    let is_this_booking = |link: &pb::BookingLink| {
        link.trip_id == args.trip.as_str() && link.hold_id == args.hold.as_bytes()[..]
    };
    let was_confirmed = matches!(bundle.state(), HoldState::Confirmed | HoldState::Cancelled);
    Ok(was_confirmed && bundle.replaces.iter().any(is_this_booking))
}

fn check_confirmed(booking: &pb::GetHoldResponse) -> Result<(), Failure> {
    let refused = |code, message: String| Failure::from(Error::from(Problem::new(code, message)));
    if !booking.split_of.is_empty() {
        let message = "the id is that of a segment, which cannot be exchanged alone".to_owned();
        let whole = value::id_text(&booking.split_of);
        return Err(refused(Code::NotSupported, message).hint(format!("exchange {whole}")));
    }
    match booking.state() {
        HoldState::Confirmed => Ok(()),
        HoldState::Cancelled => {
            let links = booking.exchange.as_deref().map(ExchangeView::from);
            let message = match links {
                Some(links) if !links.replaced_by.is_empty() => {
                    format!("the booking has ended: {}", links.text(false))
                }
                _ => "the booking has been cancelled".to_owned(),
            };
            Err(refused(Code::HoldCancelled, message))
        }
        state => {
            let state = value::state_text(state);
            let message = format!("only a booking can be exchanged, and this hold is {state}");
            Err(refused(Code::HoldNotConfirmed, message))
        }
    }
}

impl Args {
    fn replaced(&self, booking: &pb::GetHoldResponse) -> ReplacedBooking {
        let replaced = ReplacedBooking::from(booking)
            .fence(Fence::new(self.fence.unwrap_or(booking.fence)))
            .if_revision(self.if_revision.unwrap_or(booking.revision));
        match self.given.give_quantity {
            Some(quantity) => replaced.quantity(quantity),
            None if self.given.give.is_empty() => replaced,
            None => replaced.seats(&self.given.give),
        }
    }

    /// Names the option for a value that was taken from the old booking.
    fn explain(&self, failure: Failure, keeps_seats: bool) -> Failure {
        let Self { trip, hold, .. } = self;
        if failure.has_code(Code::VersionMismatch) {
            return failure
                .hint(format!("review it with `seatgrid lookup {trip} {hold}`, and try again"));
        }
        if keeps_seats && failure.has_code(Code::SeatTaken) {
            return failure.prepend_hint("--reseat takes other seats".to_owned());
        }
        let hints = [
            (Code::UnknownZone, "--zone takes another zone"),
            (Code::UnknownClass, "--class or --cheapest takes another class"),
            (Code::ClassClosed, "--class or --cheapest takes another class"),
            (Code::InvalidLegs, "--from and --to, or --legs, name the new ride"),
        ];
        match hints.into_iter().find(|(code, _)| failure.has_code(*code)) {
            Some((_, hint)) => failure.prepend_hint(hint.to_owned()),
            None => failure,
        }
    }
}
