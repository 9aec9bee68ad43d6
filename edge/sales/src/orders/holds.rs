//! The calls that take a purchase's holds through its payment.
//!
//! An order of several trips is one bundle. Any other booking has a plain hold: a single one, an
//! exchange, a journey that no bundle can express, and one that has [left its bundle](unbundle).

use std::time::Duration;

use base::error::Result;
use base::time::Time;
use base::{crash, ids};
use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb::{self, LatePolicy};
use client_sdk::{BeginBundlePayment, BeginPayment, Confirm, ConfirmBundle};

use super::bookings::{self, Booking};
use super::driver::Driver;
use super::{Purchase, forgotten_hold, locked};
use crate::app::App;

/// The shortest payment window that the cluster accepts.
const MIN_WINDOW_MS: u64 = 1000;

/// Extends the holds for the payment window, and returns their first deadline.
pub(super) async fn begin_payment(driver: &Driver<'_>, purchase: Purchase) -> Result<Time> {
    let purchase = driver.order.bookings_of(purchase);
    let mut expires_at = Time(i64::MAX);
    for together in purchase.chunk_by(|a, b| a.is_bundled() && b.is_bundled()) {
        expires_at = expires_at.min(begin_together(driver, together).await?);
        crash::point("payment_begun");
    }
    Ok(expires_at)
}

async fn begin_together(driver: &Driver<'_>, together: &[&Booking]) -> Result<Time> {
    let app = driver.app;
    let mut trips = Vec::new();
    let mut window_ms = app.config.checkout.payment_window_ms;
    for booking in together {
        let show = driver.show(booking)?;
        if !show.sells_from(booking.from_stop) {
            return Err(bookings::departed());
        }
        window_ms = window_ms.map(|ms| ms.clamp(MIN_WINDOW_MS, show.terms.max_payment_window_ms));
        trips.push(show.trip_id.clone());
    }
    let first = together[0];
    let trip = &trips[0];
    let window = window_ms.map(Duration::from_millis);
    let begun = if first.is_bundled() {
        let mut begin = BeginBundlePayment::new(trip, first.hold());
        begin.window = window;
        let begun = app.cluster.call_on_all(&trips, |it| it.begin_bundle_payment(begin)).await;
        // A bundle that is confirmed by now has no deadline.
        begun.map(|bundle| Time::from_wire(bundle.expires_at_ms).unwrap_or(first.expires_at))
    } else {
        let mut begin = BeginPayment::new(trip, first.hold());
        begin.window = window;
        let begun = app.cluster.call(trip, |client| client.begin_payment(begin)).await;
        begun.map(|begun| begun.pinned_until.into())
    };
    match begun {
        // A hold cannot be extended further, but it is still alive.
        Err(error) if error.is(pb::Code::HoldCapReached) => Ok(first.expires_at),
        Err(error) if matches!(error.status(), 404 | 410) => Err(bookings::expired()),
        begun => begun,
    }
}

struct Paid {
    booking: Booking,
    trip: TripId,
    /// Whether it may take its places again after its hold has expired.
    may_retake: bool,
}

/// Confirms the holds. A reply may repeat an earlier one, so the caller reads their present state.
pub(super) async fn confirm(driver: &Driver<'_>, purchase: Purchase) -> Result<()> {
    let app = driver.app;
    let mut all = Vec::new();
    for booking in driver.order.bookings_of(purchase) {
        let show = driver.show(booking)?;
        // An exchange that has expired must not outlast the deadline of the refund policy.
        let may_retake = show.sells_from(booking.from_stop) && booking.exchange.is_none();
        let mut booking = booking.clone();
        if may_retake && booking.expires_at.has_passed() {
            Box::pin(forgotten_hold::retake(app, show.clone(), &mut booking)).await?;
        }
        all.push(Paid { booking, trip: show.trip_id.clone(), may_retake });
    }
    for together in all.chunk_by(|a, b| a.booking.is_bundled() && b.booking.is_bundled()) {
        match confirm_together(app, together).await {
            Err(error) if error.status() >= 500 => return Err(error),
            _ => crash::point("seats_confirmed"),
        }
    }
    Ok(())
}

async fn confirm_together(app: &App, together: &[Paid]) -> Result<()> {
    let may_retake = together.iter().all(|paid| paid.may_retake);
    let late = if may_retake { LatePolicy::Reacquire } else { LatePolicy::Refuse };
    let Paid { booking, trip, .. } = &together[0];
    if booking.is_bundled() {
        let trips = Vec::from_iter(together.iter().map(|paid| paid.trip.clone()));
        let confirm = ConfirmBundle::new(trip, booking.hold()).late(late);
        app.cluster.call_on_all(&trips, |client| client.confirm_bundle(confirm)).await.map(drop)
    } else {
        let confirm = Confirm::new(trip, booking.hold()).late(late);
        app.cluster.call(trip, |client| client.confirm(confirm)).await.map(drop)
    }
}

/// Gives a booking whose part has no places the id for a plain hold, which it then takes by itself.
/// A bundle cannot get a lost part back, and the cluster may still know the part's id.
pub(super) async fn unbundle(app: &App, booking: &mut Booking) -> Result<()> {
    if booking.is_bundled() {
        let hold = HoldId::from(ids::derive(&["unbundled", &booking.id.to_string()]));
        locked::set_hold(app, booking, hold).await?;
        booking.hold_id = Some(hold);
        crash::point("booking_unbundled");
    }
    Ok(())
}
