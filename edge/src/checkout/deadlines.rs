//! The cluster extends holds by the length of an outage, so a stored deadline can be too early.

use std::time::Duration;

use client_sdk::pb::HoldState;
use futures::future::join_all;

use super::bookings::Booking;
use crate::app::App;
use crate::error::Result;
use crate::store::sql;
use crate::time::Time;

/// The highest `retention.max_outage_credit_s` of a node.
const MAX_OVERDUE_S: u32 = 86_400;
/// A list shows the stored deadlines rather than wait for a shard that is down.
const LIST_TIMEOUT: Duration = Duration::from_secs(1);

/// Reads the deadline from the cluster if the stored one has passed.
pub(super) async fn refresh(app: &App, mut booking: Booking) -> Result<Booking> {
    let overdue = Time::now().minus_s(MAX_OVERDUE_S)..=Time::now();
    if !booking.is_unpaid() || !overdue.contains(&booking.expires_at) {
        return Ok(booking);
    }
    let show = app.shows.get(&booking.show_id).await?;
    if let Some(hold) = app.cluster.find_hold(&show.trip_id, booking.id).await?
        && matches!(hold.state(), HoldState::Held | HoldState::Paying)
        && booking.matches(&hold)
    {
        booking.expires_at = Time(hold.expires_at_ms.cast_signed());
        let update = "UPDATE bookings SET expires_at = $2 WHERE id = $1 AND expires_at < $2";
        sql!(update, booking.id, booking.expires_at).execute(&app.store.writer).await?;
    }
    Ok(booking)
}

/// Refreshes the user's most recently overdue reservations, as far as the cluster answers.
pub(super) async fn refresh_user(app: &App, user: &str) -> Result<()> {
    let select = "SELECT * FROM bookings WHERE user_id = $1 AND status IN ('reserved', 'paying')
        AND expires_at <= $2 ORDER BY expires_at DESC LIMIT 20";
    let overdue: Vec<Booking> = sql!(select, user, Time::now()).all(&app.store.reader).await?;
    let refreshed = join_all(overdue.into_iter().map(|booking| refresh(app, booking)));
    drop(tokio::time::timeout(LIST_TIMEOUT, refreshed).await);
    Ok(())
}
