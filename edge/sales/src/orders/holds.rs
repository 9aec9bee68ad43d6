//! The calls that take a purchase's holds through its payment.
//!
//! An order of several trips is one bundle, and so is an exchange, which `exchange_hold.rs`
//! confirms. Any other booking has a plain hold: a single one, a journey or an exchange that no
//! bundle can express, an exchange of an earlier release, and one that has
//! [left its bundle](unbundle).

use std::sync::Arc;
use std::time::Duration;

use base::error::Result;
use base::time::Time;
use base::{crash, ids};
use client_sdk::ids::HoldId;
use client_sdk::pb::{self, LatePolicy};
use client_sdk::{BeginBundlePayment, BeginPayment, Confirm, ConfirmBundle};

use super::bookings::{self, Booking};
use super::driver::Driver;
use super::retake::{self, Retake};
use super::unsold::Unsold;
use super::{Purchase, locked};
use crate::app::App;
use crate::catalog::sale_state::SaleState;
use crate::catalog::shows::Show;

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
        show.sale_from(booking.from_stop).ensure_payable()?;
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
    show: Arc<Show>,
    /// Why it may not take its places again after its hold has expired.
    obstacle: Option<Unsold>,
}

impl Paid {
    fn new(driver: &Driver<'_>, booking: &Booking) -> Result<Self> {
        let show = driver.show(booking)?;
        let obstacle = match show.sale_from(booking.from_stop) {
            SaleState::Ended(end) => Some(Unsold::SaleEnded(end)),
            // An exchange that has expired must not outlast the deadline of the refund policy.
            _ if booking.exchange.is_some() => Some(Unsold::ExchangeExpired),
            // A suspension refuses only new payments.
            SaleState::OnSale | SaleState::Suspended => None,
        };
        Ok(Self { booking: booking.clone(), show, obstacle })
    }

    fn may_retake(&self) -> bool {
        self.obstacle.is_none() && self.booking.expires_at.has_passed()
    }
}

/// Confirms the holds, and returns the first refusal. A reply may repeat an earlier one, so the
/// caller reads their present state.
pub(super) async fn confirm(driver: &Driver<'_>, purchase: Purchase) -> Result<Option<Unsold>> {
    let app = driver.app;
    let mut all = Vec::new();
    for booking in driver.order.bookings_of(purchase) {
        all.push(Paid::new(driver, booking)?);
    }
    let mut refusal = retake_all(app, &mut all, Retake::IfForgotten).await?;
    for together in all.chunk_by_mut(is_same_bundle) {
        let mut confirmed = confirm_together(app, together).await;
        // The cluster refuses an expired hold whose times have changed, even if its seats are free.
        let is_lost = confirmed.as_ref().is_err_and(|error| error.is(pb::Code::HoldLost));
        if is_lost && together.iter().all(Paid::may_retake) {
            let refused = retake_all(app, together, Retake::Lost).await?;
            refusal = refusal.or(refused);
            if refused.is_none() {
                // The new holds are plain ones.
                confirmed = confirm_each(app, together).await;
            }
        }
        if let Err(error) = confirmed {
            if error.status() >= 500 {
                return Err(error);
            }
            let obstacle = together.iter().find_map(|paid| paid.obstacle);
            let has_expired = error.is(pb::Code::HoldExpired) || error.status() == 404;
            let cause = match obstacle {
                Some(obstacle) if has_expired => obstacle,
                _ => Unsold::of_refusal(&error),
            };
            refusal = refusal.or(Some(cause));
        }
        crash::point("seats_confirmed");
    }
    Ok(refusal)
}

fn is_same_bundle(a: &Paid, b: &Paid) -> bool {
    a.booking.is_bundled() && b.booking.is_bundled()
}

/// Stops at the first refusal, because a purchase needs all of its places.
async fn retake_all(app: &App, all: &mut [Paid], when: Retake) -> Result<Option<Unsold>> {
    for paid in all.iter_mut().filter(|paid| paid.may_retake()) {
        let refusal =
            Box::pin(retake::run(app, paid.show.clone(), &mut paid.booking, when)).await?;
        if refusal.is_some() {
            return Ok(refusal);
        }
    }
    Ok(None)
}

async fn confirm_each(app: &App, all: &[Paid]) -> Result<()> {
    for paid in all {
        confirm_together(app, std::slice::from_ref(paid)).await?;
    }
    Ok(())
}

async fn confirm_together(app: &App, together: &[Paid]) -> Result<()> {
    let may_reacquire = together.iter().all(|paid| paid.obstacle.is_none());
    let late = if may_reacquire { LatePolicy::Reacquire } else { LatePolicy::Refuse };
    let Paid { booking, show, .. } = &together[0];
    let trip = &show.trip_id;
    if booking.is_bundled() {
        let trips = Vec::from_iter(together.iter().map(|paid| paid.show.trip_id.clone()));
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
