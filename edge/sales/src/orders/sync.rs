//! Brings stored bookings up to date with the cluster, for the feed, reconciliation and check-in.

use std::time::Duration;

use base::cluster::RECONCILING;
use base::crash;
use base::error::{Code, Error, Result};
use base::store::sql;
use base::time::Time;
use client_sdk::ids::HoldId;
use client_sdk::pb::{self, HoldState};
use futures::future::BoxFuture;
use futures::{StreamExt as _, TryStreamExt as _, stream};

use super::bookings::{self, Booking, BookingStatus};
use super::change::Change;
use super::driver::Driver;
use super::follow::{Hold, Observation};
use super::issues::unconfirmed_trip;
use super::observe::Read;
use super::ride::Ride;
use super::successors::{self, Link};
use super::{Order, payment_sync, reported_links, trip_restore};
use crate::app::App;
use crate::catalog::sync::FollowShow;

/// A request uses the stored booking rather than wait longer for a shard that is down.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
const BOOKINGS_IN_FLIGHT: usize = 4;

pub(super) struct Synced {
    pub(super) booking: Booking,
    pub(super) read: Read,
    /// Whether the booking has ended or got other places.
    pub(super) changed: bool,
}

/// Like [`follow`], for an order that has not been loaded.
#[base::boxed]
pub(super) async fn run(app: &App, id: HoldId, ended_at: Option<Time>) -> Result<Synced> {
    follow(&mut Driver::of_booking(app, id).await?, id, ended_at).await
}

/// For a change of the feed. A lookup has only the last link, and only while the record is kept.
pub(super) async fn reported(
    app: &App,
    id: HoldId,
    ended_at: Option<Time>,
    replaced_by: Option<Link>,
) -> Result<()> {
    let mut driver = Driver::of_booking(app, id).await?;
    Box::pin(until_unchanged(&mut driver, id, ended_at, replaced_by)).await.map(drop)
}

/// `ended_at` is the feed's report that the booking lost places.
pub(super) fn follow<'a>(
    driver: &'a mut Driver<'_>,
    id: HoldId,
    ended_at: Option<Time>,
) -> BoxFuture<'a, Result<Synced>> {
    Box::pin(until_unchanged(driver, id, ended_at, None))
}

/// The cluster and the show can change before a write commits, so each is followed by another
/// comparison.
async fn until_unchanged(
    driver: &mut Driver<'_>,
    id: HoldId,
    ended_at: Option<Time>,
    replaced_by: Option<Link>,
) -> Result<Synced> {
    let mut changed = false;
    let mut has_read_journals = false;
    loop {
        let booking = driver.order.booking(id)?.clone();
        let read = Read::new(driver.app, driver.show(&booking)?, &booking).await?;
        let seen = read.observe(driver.app, &driver.order, &booking, ended_at).await?;
        let mut change = driver.change();
        let reported = replaced_by.as_ref();
        Box::pin(follow_exchanges(driver.app, &mut change, &booking, &read, &seen, reported))
            .await?;
        if change.order != driver.order {
            if driver.save(change).await? {
                crash::point("exchange_followed");
                changed = true;
                driver.reload().await?;
            }
            continue;
        }
        change.follow(id, &seen);
        if change.order == driver.order {
            return Ok(Synced { booking, read, changed });
        }
        // The shop itself may have cancelled the places, for a return that a restore has lost.
        // Changes of a whole trip are left out, because these reads are not paced.
        if !has_read_journals
            && change.order.refunds[driver.order.refunds.len()..]
                .iter()
                .any(|it| !it.tickets.is_empty())
            && matches!(seen.hold, Hold::Live { .. } | Hold::Cancelled)
            && !booking.ride.was_swapped_for(&seen.ride)
        {
            let reloads = driver.reloads;
            // If the provider fails, the refund's job reads them before it sends anything.
            Box::pin(payment_sync::read_journals(driver)).await?;
            changed |= driver.reloads == reloads && *driver.order.booking(id)? != booking;
            has_read_journals = true;
            continue;
        }
        change.followed = read.hold.as_ref().map(|hold| (id, hold.fence.cast_signed()));
        if driver.save(change).await? {
            crash::point("cancellation_announced");
            let new = driver.order.booking(id)?;
            changed |= (new.status, &new.seats, new.quantity)
                != (booking.status, &booking.seats, booking.quantity);
            driver.reload().await?;
        }
    }
}

/// Records one exchange that the cluster has confirmed. Its old places would otherwise be taken
/// for cancelled ones, and be refunded.
async fn follow_exchanges(
    app: &App,
    change: &mut Change,
    booking: &Booking,
    read: &Read,
    seen: &Observation,
    reported: Option<&Link>,
) -> Result<()> {
    let hold = if read.is_replaced(booking) { None } else { read.hold.as_ref() };
    if booking.status != BookingStatus::Confirmed {
        let state = hold.map(pb::GetHoldResponse::state);
        if matches!(state, Some(HoldState::Confirmed | HoldState::Cancelled)) {
            change.complete_exchange(booking.id);
        }
        return Ok(());
    }
    let latest = hold.and_then(Link::of_hold);
    if reported.is_none() && latest.is_none() {
        return Ok(());
    }
    // A rebooking moves many bookings at once, which must not all read the feed.
    let rebooking = latest.iter().filter(|link| link.is_rebooking);
    let known = Vec::from_iter(reported.into_iter().chain(rebooking).cloned());
    if follow_any(app, change, booking, seen, &known).await? {
        return Ok(());
    }
    let mut links = Vec::new();
    if !change.tickets_without_place(booking, seen).is_empty() {
        links = reported_links::read(app, &read.show.trip_id, booking).await?;
    }
    // It comes last, because only the feed says which seats an exchange has replaced.
    links.extend(latest);
    follow_any(app, change, booking, seen, &links).await.map(drop)
}

/// Records the first of these exchanges that the order lacks. Returns whether there was one.
async fn follow_any(
    app: &App,
    change: &mut Change,
    booking: &Booking,
    seen: &Observation,
    links: &[Link],
) -> Result<bool> {
    for link in links {
        Box::pin(successors::follow(app, change, booking, seen, link)).await?;
        if !change.effects.is_empty() {
            return Ok(true);
        }
    }
    Ok(false)
}

pub(super) async fn show(app: App, FollowShow(show): FollowShow) -> Result<()> {
    let select = "SELECT id FROM bookings WHERE show_id = $1
        AND (status IN ('confirming', 'review', 'confirmed')
            OR status IN ('reserved', 'paying') AND expires_at > $2)";
    let ids: Vec<(String,)> = sql!(select, show, Time::now()).all(&app.store.reader).await?;
    let app = &app;
    let each = |(id,): (String,)| async move { run(app, id.parse()?, None).await.map(drop) };
    stream::iter(ids).map(Ok).try_for_each_concurrent(BOOKINGS_IN_FLIGHT, each).await?;
    unconfirmed_trip::follow(app, &show).await?;
    trip_restore::release_unticketed(app, &show).await
}

/// Follows the cluster if it answers in time. Returns whether the trip's id is then known to stand
/// for another trip than the booking's.
#[base::boxed]
pub async fn try_now(app: &App, booking: &Booking) -> Result<bool> {
    try_follow(&mut Driver::of_booking(app, booking.id).await?, booking.id).await
}

/// See [`try_now`].
pub(super) async fn try_follow(driver: &mut Driver<'_>, id: HoldId) -> Result<bool> {
    Ok(follow_in_time(driver, id).await?.is_some_and(|it| it.read.is_replaced(&it.booking)))
}

/// Like [`try_now`]. Returns whether the cluster has sold a booking that the database has as
/// unpaid, as it does if a restore has lost the payment.
#[base::boxed]
pub(super) async fn has_lost_sale(app: &App, booking: &Booking) -> Result<bool> {
    let mut driver = Driver::of_booking(app, booking.id).await?;
    let Some(Synced { booking, read, .. }) = follow_in_time(&mut driver, booking.id).await? else {
        return Ok(false);
    };
    let is_sold = read.hold.is_some_and(|hold| hold.state() == HoldState::Confirmed);
    // The row is older than the hold, so it is read again.
    Ok(is_sold && booking.is_unpaid() && bookings::get(&app.store, booking.id).await?.is_unpaid())
}

async fn follow_in_time(driver: &mut Driver<'_>, id: HoldId) -> Result<Option<Synced>> {
    let app = driver.app;
    let booking = driver.order.booking(id)?;
    let show = driver.show(booking)?;
    // Only the cluster is timed: a busy database is no reason to trust an outdated ticket.
    let probe =
        tokio::time::timeout(REQUEST_TIMEOUT, app.cluster.find_hold(&show.trip_id, booking.hold()));
    if let Err(error) = probe.await.unwrap_or_else(|_| Err(Error::timed_out())) {
        tracing::warn!(booking = %booking.id, %error, "using the stored booking");
        return Ok(None);
    }
    match follow(driver, id, None).await {
        Err(error) if error.code == RECONCILING => Ok(None),
        synced => synced.map(Some),
    }
}

/// Follows a change of the show ahead of its job, so that a reader sees both change together.
pub(super) async fn with_show(driver: &mut Driver<'_>, id: HoldId) -> Result<()> {
    let app = driver.app;
    let booking = driver.order.booking(id)?;
    let show = driver.show(booking)?;
    let mut ride = Ride::new(&show, booking.from_stop, booking.to_stop, &app.config);
    ride.seat_labels.clone_from(&booking.ride.seat_labels);
    ride.booked_to.clone_from(&booking.ride.booked_to);
    ride.disruption.clone_from(&booking.ride.disruption);
    if ride == booking.ride
        || booking.ensure_live().is_err()
        || !booking.ride.is_on(ride.incarnation)
    {
        return Ok(());
    }
    Box::pin(try_follow(driver, id)).await.map(drop)
}

impl Synced {
    /// Fails if the booking has ended, also outside the shop.
    pub(super) fn ensure_places(self) -> Result<Booking> {
        let Self { booking, read, .. } = self;
        booking.ensure_live()?;
        if booking.status == BookingStatus::Confirmed && booking.ride.has_started(Time::now()) {
            return Ok(booking);
        }
        let hold = read.hold.ok_or_else(bookings::cancelled)?;
        match hold.state() {
            HoldState::Cancelled | HoldState::Released => Err(bookings::cancelled()),
            // A payment that is being confirmed can still take the seats back.
            HoldState::Expired if booking.is_unpaid() => Err(bookings::expired()),
            _ if booking.matches(&hold) || booking.surplus(&hold) > 0 => Ok(booking),
            _ => Err(Code::SUPERSEDED.error("the booking was changed outside the shop")),
        }
    }
}

impl Order {
    /// Fails if the order has ended, also outside the shop. Otherwise it has its present places.
    pub async fn ensure_places(&mut self, app: &App) -> Result<()> {
        self.representative().ensure_live()?;
        for booking in &mut self.bookings {
            if !booking.has_ended() && !booking.is_open_exchange() {
                *booking = run(app, booking.id, None).await?.ensure_places()?;
            }
        }
        Ok(())
    }
}
