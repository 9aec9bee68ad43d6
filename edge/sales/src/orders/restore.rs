//! Reconciliation after the cluster, the database or both were restored from a backup.
//!
//! Periodic reconciliation only reports what one side lacks, because the edge could be using the
//! wrong cluster or database. Here the operator has confirmed the cause. Every step is repeatable.

use std::collections::{HashMap, HashSet};

use base::error::Result;
use base::jobs::Payload as _;
use base::store::sql;
use base::time::Time;
use client_sdk::Confirm;
use client_sdk::ids::HoldId;
use client_sdk::pb::{self, HoldState, LatePolicy};
use gateway::inventory::holds::HoldRequest;

use super::bookings::{self, Booking, BookingStatus};
use super::change::CANCELLED;
use super::reconcile::{self, Finding, Reconciliation};
use super::ride::Ride;
use super::{cancellation, saga};
use crate::app::App;
use crate::catalog::offsets;
use crate::catalog::shows::{self, Show, TripState};
use crate::catalog::sync::{self, FollowShow};
use crate::ids::OrderId;
use crate::payments::{Capture, Provider, records as payments};

/// With `refund_unknown`, captured payments that the database lacks are refunded.
pub async fn run(app: &App, refund_unknown: bool) -> Result<Reconciliation> {
    let mut report = Reconciliation::default();
    // The feed may have gone back, and would then reuse offsets that the catalog has passed.
    offsets::clear(&app.store).await?;
    let mut refunded = HashSet::new();
    if refund_unknown {
        refunded = refund_unknown_payments(app, &mut report).await?;
    }
    for trip in shows::recent_trips(&app.store).await? {
        let id = shows::id_of(trip.as_str());
        let show = shows::get(&app.store, &id).await?;
        if !show.has_departed(show.terms.leg_count() - 1) {
            sync::run(app, &show.trip_id, None).await?;
            repair_show(app, &shows::get(&app.store, &id).await?, &refunded, &mut report).await?;
        }
    }
    reconcile::extend(app, report).await
}

/// Returns the bookings that those payments were for.
async fn refund_unknown_payments(
    app: &App,
    report: &mut Reconciliation,
) -> Result<HashSet<HoldId>> {
    let provider = Provider::current(app)?;
    let since = Time::now().minus_s(app.config.saga.reconcile_window_s);
    let mut bookings = HashSet::new();
    for (intent, capture) in provider.captures(since).await? {
        if payments::by_intent(&app.store, &intent).await?.is_some() {
            continue;
        }
        let order = provider.retrieve(&intent).await?.booking;
        bookings.extend(order.into_iter().flat_map(OrderId::bookings));
        if capture == Capture::Kept {
            let refund = provider.refund(&intent, None).await;
            report
                .note(&intent, refund.map(|_| Finding::Repaired("not in the database; refunded")));
        }
    }
    Ok(bookings)
}

async fn repair_show(
    app: &App,
    show: &Show,
    refunded: &HashSet<HoldId>,
    report: &mut Reconciliation,
) -> Result<()> {
    let select = sql!("SELECT * FROM bookings WHERE show_id = $1 ORDER BY created_at", show.id);
    let rows: Vec<Booking> = select.all(&app.store.reader).await?;
    if show.trip_state == TripState::Removed {
        for booking in rows.iter().filter(|booking| is_upcoming(booking)) {
            let text =
                "its trip is not in the cluster; open and publish the trip, and run this again";
            report.note(&format!("booking {}", booking.id), Ok(Finding::Unresolved(text)));
        }
        return Ok(());
    }
    if rows.is_empty() && refunded.is_empty() {
        return Ok(());
    }
    let (_, holds) = app.cluster.trip_with_holds(&show.trip_id).await?;
    let rows_by_id: HashMap<HoldId, &Booking> = rows.iter().map(|row| (row.id, row)).collect();
    let mut sold = HashSet::new();
    // Seats are freed first, because a lost booking may have taken them since.
    for hold in &holds {
        let Ok(id) = HoldId::from_slice(&hold.hold_id) else { continue };
        if has_ended(rows_by_id.get(&id).copied(), hold, refunded.contains(&id)) {
            let freed = saga::release_hold(app, &show.trip_id, hold).await;
            let finding = Finding::Repaired("ended but still in the cluster; seats released");
            report.note(&format!("booking {id}"), freed.map(|()| finding));
        } else if hold.state() == HoldState::Confirmed {
            sold.insert(id);
        }
    }
    for booking in &rows {
        if is_upcoming(booking) && !sold.contains(&booking.id) {
            report.note(&format!("booking {}", booking.id), rebook(app, show, booking).await);
        }
    }
    FollowShow(show.id.clone()).job(&show.tenant_id).unique().submit(&app.store).await
}

fn is_upcoming(booking: &Booking) -> bool {
    is_paid(booking) && !booking.ride.has_started(Time::now())
}

fn is_paid(booking: &Booking) -> bool {
    !booking.is_unpaid() && !booking.has_ended()
}

/// Whether the shop is done with a hold that the cluster has. Other clients' holds have no row.
fn has_ended(row: Option<&Booking>, hold: &pb::GetHoldResponse, is_refunded: bool) -> bool {
    let Some(row) = row else { return is_refunded };
    // The restore counts as an outage, which extends holds that had expired meanwhile.
    let has_expired = row.status == BookingStatus::Reserved
        && hold.state() == HoldState::Held
        && row.expires_at.has_passed();
    row.owns(hold) && (row.has_ended() || has_expired || is_refunded && !is_paid(row))
}

/// Books the places of a paid booking again, or refunds it.
async fn rebook(app: &App, show: &Show, booking: &Booking) -> Result<Finding> {
    let (id, trip) = (booking.id, &show.trip_id);
    // A restored database may not know that the booking was cancelled.
    if let Some(payment) = booking.payment_id {
        saga::sync_payment(app, payment).await?;
    }
    if bookings::get(&app.store, id).await?.has_ended() {
        return Ok(Finding::Repaired("refunded at the provider; booking cancelled"));
    }
    if booking.ride.has_stops_of(&Ride::new(show, booking.from_stop, booking.to_stop, &app.config))
    {
        if app.cluster.find_hold(trip, id).await?.is_none() {
            let hold = hold_request(booking).into_command(trip, id, booking.seats.is_empty())?;
            ignore_refusal(
                app.cluster.call(trip, |client| client.execute_outcome(trip, &hold)).await,
            )?;
        }
        let confirm = Confirm::new(trip, id).late(LatePolicy::Reacquire);
        ignore_refusal(app.cluster.call(trip, |client| client.confirm(confirm)).await)?;
    }
    let hold = app.cluster.find_hold(trip, id).await?;
    if hold.is_some_and(|hold| hold.state() == HoldState::Confirmed && booking.matches(&hold)) {
        return Ok(Finding::Repaired("missing in the cluster; booked again"));
    }
    match booking.status {
        BookingStatus::Confirming => saga::confirm_order(app, booking.order_id()).await?,
        _ => cancellation::end_booking(app, id, CANCELLED).await?,
    }
    Ok(Finding::Repaired("its places cannot be booked again; refund started"))
}

fn hold_request(booking: &Booking) -> HoldRequest {
    let is_standing = booking.seats.is_empty();
    HoldRequest {
        seats: booking.seats.clone(),
        zone: booking.zone.clone().filter(|_| is_standing),
        quantity: is_standing.then_some(booking.quantity),
        buyer_id: Some(booking.user_id.clone()),
        from_stop: Some(booking.from_stop),
        to_stop: Some(booking.to_stop),
        ..HoldRequest::default()
    }
}

/// After a refusal the hold's state decides. A temporary failure must not cause a refund.
fn ignore_refusal<T>(result: Result<T>) -> Result<()> {
    match result {
        Err(error) if error.status() >= 500 => Err(error),
        // Missing credentials or permissions, a frozen sale, or overload.
        Err(error) if matches!(error.status(), 401 | 403 | 423 | 429) => Err(error),
        _ => Ok(()),
    }
}
