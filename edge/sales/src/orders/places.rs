//! Changes single places of a confirmed booking in the cluster.

use base::error::{Code, Result};
use base::time::Time;
use base::{crash, ids};
use client_sdk::ids::{Fence, HoldId};
use client_sdk::{Batch, Cancel, Swap, new_command_id, pb};
use unicode_normalization::UnicodeNormalization as _;

use super::bookings::{self, Booking};
use super::jobs::FollowBooking;
use super::saga;
use super::sync::{self, Synced};
use crate::app::App;
use crate::catalog::shows::Show;

/// After a refusal the hold is read again, because another request has changed it.
const ATTEMPTS: u32 = 3;

/// The job for one booking. Those that report lost places can run side by side, so they leave the
/// release to the unique job that a return enqueues.
pub(super) async fn follow(app: App, job: FollowBooking) -> Result<()> {
    match job.ended_at_ms {
        Some(ms) => sync::reported(&app, job.booking, Time::from_wire(ms), job.replaced_by).await,
        None => release_surplus(&app, job.booking).await,
    }
}

/// Frees places that were given up, ahead of the job that does so in any case.
pub(crate) async fn release_early(app: &App, booking: &Booking) {
    let released = if booking.has_ended() {
        Box::pin(saga::release_seats(app, booking.id)).await
    } else if booking.seats.is_empty() || !booking.has_plain_places() {
        // Two concurrent cancels by quantity could both apply.
        Ok(())
    } else {
        Box::pin(release_surplus(app, booking.id)).await
    };
    if let Err(error) = released {
        tracing::warn!(booking = %booking.id, %error, "seats will be released later");
    }
}

/// Cancels the places of the hold that have no live ticket.
async fn release_surplus(app: &App, id: HoldId) -> Result<()> {
    for _ in 1..ATTEMPTS {
        match try_release(app, id).await {
            Err(error) if error.status() < 500 => {}
            result => return result,
        }
    }
    try_release(app, id).await
}

async fn try_release(app: &App, id: HoldId) -> Result<()> {
    // The booking is read before the hold and only ever shrinks, so no live place counts as surplus.
    let Synced { booking, read, .. } = sync::run(app, id, None).await?;
    let hold = read.live_hold(&booking).filter(|_| !read.is_replaced(&booking));
    let Some(hold) = hold.filter(|hold| booking.surplus(hold) > 0) else { return Ok(()) };
    let trip = &read.show.trip_id;
    let surplus = booking.surplus(hold);
    let mut cancel = Cancel::all(trip, booking.hold());
    // A cancel by quantity takes those without a place first.
    if hold.seats.is_empty() || !hold.has_plain_places() {
        // An attempt whose outcome is unknown has the same id as its retry.
        let state = format!("{id} {} {} {}", hold.fence, hold.party_size(), hold.revision);
        cancel.id = Some(ids::derive(&["surplus", &state]));
        cancel.quantity = surplus;
    } else {
        let is_spare = |seat: &&String| !booking.seats.iter().any(|it| it.nfc().eq(seat.nfc()));
        cancel.seats = hold.seats.iter().filter(is_spare).take(surplus as usize).cloned().collect();
        cancel.id = Some(new_command_id());
    }
    // A hold keeps its fence when an update renames its seats, or an exchange ends these places.
    let cancel = cancel.if_names(read.show.terms.if_names()).if_revision(hold.revision);
    saga::cancel_fenced(app, cancel, hold.fence).await?;
    crash::point("surplus_released");
    Ok(())
}

/// Swaps a seat in one command, unless the booking has changed since it was read. Its ticket then
/// follows, as it does a swap by any other client. The selection rules do not bind staff.
///
/// `partner` is the booking that has the wanted seat, and gets the other one in the same command.
#[base::boxed]
pub(crate) async fn swap(
    app: &App,
    known: &Booking,
    partner: Option<&Booking>,
    priced_by: &Show,
    [give, take]: [&str; 2],
    by_staff: bool,
) -> Result<()> {
    let trip = &priced_by.trip_id;
    let if_names = priced_by.terms.if_names();
    let own = swap_of(app, known, priced_by, [give, take]).await?;
    let own = own.override_rules(by_staff).if_names(if_names);
    if let Some(partner) = partner {
        let other = swap_of(app, partner, priced_by, [take, give]).await?;
        let other = other.override_rules(by_staff).if_names(if_names);
        let trade = Batch::new(trip).swap_with(own).swap_with(other);
        app.cluster.call(trip, |client| client.batch(trade)).await?;
    } else {
        app.cluster.call(trip, |client| client.swap_with(own)).await?;
    }
    crash::point("seat_swapped");
    for id in [Some(known.id), partner.map(|it| it.id)].into_iter().flatten() {
        sync::run(app, id, None).await?;
    }
    Ok(())
}

async fn swap_of(app: &App, known: &Booking, show: &Show, seats: [&str; 2]) -> Result<Swap> {
    let [give, take] = seats;
    let fence = Some(Fence::new(unchanged_hold(app, known).await?.fence));
    Ok(Swap { fence, ..Swap::new(&show.trip_id, known.hold(), [give], [take]) })
}

/// The booking's hold. Fails unless it still has the seats that are `known`.
pub(crate) async fn unchanged_hold(app: &App, known: &Booking) -> Result<pb::GetHoldResponse> {
    let Synced { booking, read, .. } = sync::run(app, known.id, None).await?;
    booking.ensure_live()?;
    let hold =
        read.live_hold(&booking).filter(|it| booking.owns(it) && !read.is_replaced(&booking));
    let hold = hold.ok_or_else(bookings::cancelled)?;
    if booking.seats != known.seats {
        return Err(Code::CONFLICT.error("the booking's seats have just changed; try again"));
    }
    Ok(hold.clone())
}
