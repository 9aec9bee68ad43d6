//! Answers a reservation whose idempotency key was used before.
//!
//! 1. Places that the cluster has granted anew for the key are released.
//! 2. A request that differs from the stored order's is refused.
//! 3. If the cluster has granted anew, the order's own holds are gone, and it counts as expired.
//!    That does not apply to an order that has replaced its first holds.
//! 4. Otherwise the answer is the stored order in its present state.
//!
//! For example, Ann repeats her request for 1A two days after it expired. The cluster has forgotten
//! the id, and holds 1A again. The shop releases that hold, and answers `RESERVATION_EXPIRED`.

use std::sync::Arc;

use base::error::{Error, Result};
use client_sdk::ids::HoldId;
use client_sdk::pb::HoldState;

use super::items::{Item, ReserveRequest};
use super::reserve::Placed;
use super::{fingerprint, surplus};
use crate::app::App;
use crate::catalog::no_price;
use crate::ids::HoldIds;
use crate::orders::bookings::{self, Booking};
use crate::orders::{Order, deadlines};

/// Whether the stored order must answer without a call to the cluster.
pub(super) async fn is_replayed_from_row(app: &App, items: &[Item], id: HoldId) -> Result<bool> {
    let has_several_trips = items.len() > 1;
    // The usual request reads no row, because the cluster replays its hold.
    if !has_several_trips && !items[0].takes_class() {
        return Ok(false);
    }
    let row = match Box::pin(bookings::get(&app.store, id)).await {
        Err(error) if error.status() == 404 => return Ok(false),
        row => row?,
    };
    // The cluster's answer for a bundle cannot tell whether it is still the stored order's, and the
    // cluster forgets a first hold that was replaced.
    Ok(has_several_trips || has_replaced_holds(&row))
}

fn has_replaced_holds(first: &Booking) -> bool {
    let has_left_class = matches!(first.hold_ids(), HoldIds::Second(_));
    let was_changed = first.applied_amendment().is_some();
    has_left_class || was_changed
}

/// An earlier request may have left holds without rows, and some may have ended since.
pub(super) async fn ensure_recoverable(app: &App, items: &[Item], order: &Order) -> Result<()> {
    for (item, booking) in items.iter().zip(&order.bookings) {
        let hold = app.cluster.find_hold(&item.show.trip_id, booking.hold()).await?;
        let is_held = hold.is_some_and(|hold| hold.state() == HoldState::Held);
        if is_held {
            continue;
        }
        // A stored order may have been paid since, and its row gives the answer.
        if bookings::exists(&app.store.reader, order.first().id).await? {
            return Ok(());
        }
        surplus::release(app, items, order).await;
        return Err(bookings::expired());
    }
    Ok(())
}

/// The order that these `requests` have placed with this key, before their names were outdated.
#[base::boxed]
pub(super) async fn placed_earlier(
    app: &App,
    requests: &[ReserveRequest],
    id: HoldId,
) -> Result<Option<Placed>> {
    let row = match bookings::get(&app.store, id).await {
        Err(error) if error.status() == 404 => return Ok(None),
        row => row?,
    };
    if row.fingerprint != fingerprint::of_requests(requests) {
        return Err(Error::key_reused());
    }
    let mut stored = deadlines::current_order(app, row).await?;
    stored.ensure_places(app).await?;
    Ok(Some(Placed { order: Arc::new(stored), replayed: true }))
}

/// Answers a request whose quote has failed. A stored order keeps its price, even if its own places
/// have left the next ticket without one.
pub(super) async fn replay_unpriced(
    app: &App,
    items: &[Item],
    key: Option<HoldId>,
    error: Error,
) -> Result<Placed> {
    let Some(id) = key else { return Err(error) };
    if !no_price::is_refusal(&error) || !bookings::exists(&app.store.reader, id).await? {
        return Err(error);
    }
    let mut zones = Vec::new();
    for item in items {
        zones.push(item.zone_name(app).await?);
    }
    replay(app, items, &zones, id, None).await
}

/// Answers a repeated key with the stored order in its present state.
pub(super) async fn replay(
    app: &App,
    items: &[Item],
    zones: &[Option<String>],
    id: HoldId,
    granted: Option<&Order>,
) -> Result<Placed> {
    let row = bookings::get(&app.store, id).await?;
    // First holds say nothing about an order that has replaced them.
    let got_first_holds = granted.is_some_and(|it| !has_replaced_holds(it.first()));
    let was_replaced = got_first_holds && has_replaced_holds(&row);
    let mut stored = deadlines::current_order(app, row).await?;
    // The cluster grants anew if the key was used on another trip or if it has forgotten the id.
    let granted_anew =
        granted.filter(|granted| granted.bookings.iter().all(|it| is_new_grant(&stored, it)));
    if let Some(granted) = granted_anew {
        surplus::release(app, items, granted).await;
    }
    if !fingerprint::matches(stored.first().fingerprint, items, zones) {
        return Err(Error::key_reused());
    }
    if granted_anew.is_some() && !was_replaced {
        // An order that has ended gives its own reason.
        stored.representative().ensure_live()?;
        return Err(bookings::expired());
    }
    stored.ensure_places(app).await?;
    Ok(Placed { order: Arc::new(stored), replayed: true })
}

/// Whether `granted` is another grant than the one that the stored order has recorded.
fn is_new_grant(stored: &Order, granted: &Booking) -> bool {
    let Ok(old) = stored.booking(granted.id) else { return true };
    let is_same_trip = old.show_id == granted.show_id && old.ride.is_on(granted.ride.incarnation);
    !is_same_trip || old.fence != granted.fence
}
