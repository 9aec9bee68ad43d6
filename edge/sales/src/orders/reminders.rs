//! The reminder before departure. Polling the start times needs no update when a trip is retimed.

use base::crash;
use base::error::Result;
use base::store::sql;
use base::time::Time;
use identity::message::{Message, channels};

use super::bookings::Booking;
use crate::app::{App, Tasks};

pub const TEMPLATE: &str = "reminder";
/// Stands in for a tenant, so that no confirmation waits behind the reminders of a large show.
const QUEUE: &str = "reminders";
const POLL_MS: u64 = 2000;
const BATCH_BOOKINGS: u32 = 200;
/// A booking made less than this before its reminder is due has just had its confirmation.
const MIN_AGE_S: u32 = 3600;

pub(super) fn tasks(tasks: &mut Tasks<'_>) {
    let config = &tasks.app.config;
    if config.notifications.reminder_hours > 0 && !channels(config).is_empty() {
        tasks.every("reminders", POLL_MS, remind_batch);
    }
}

async fn remind_batch(app: App) -> Result<()> {
    let now = Time::now();
    let lead_s = u32::from(app.config.notifications.reminder_hours) * 3600;
    let select = "SELECT * FROM bookings WHERE status = 'confirmed' AND starts_at > reminded_until
        AND starts_at > $1 AND starts_at <= $2 ORDER BY starts_at LIMIT $3";
    let due: Vec<Booking> =
        sql!(select, now, now.plus_s(lead_s), BATCH_BOOKINGS).all(&app.store.reader).await?;
    for booking in &due {
        remind(&app, booking, lead_s).await?;
    }
    Ok(())
}

/// One transaction per booking, so that it cannot deadlock with the change of a journey.
async fn remind(app: &App, booking: &Booking, lead_s: u32) -> Result<()> {
    let Some(start) = booking.ride.starts_at else { return Ok(()) };
    let claim = "UPDATE bookings SET reminded_until = $3
        WHERE id = $1 AND starts_at = $2 AND starts_at > reminded_until";
    let mut tx = app.store.begin().await?;
    let claimed = sql!(claim, booking.id, start, start.plus_s(lead_s)).execute(&mut *tx).await?;
    if claimed == 0 || booking.created_at > start.minus_s(lead_s + MIN_AGE_S) {
        return tx.commit().await;
    }
    let message = Message::to_user(TEMPLATE, &booking.user_id).tenant(QUEUE);
    message.booking(booking.id).expires_at(start).enqueue(app, &mut tx).await?;
    crash::point("reminder_queued");
    app.store.commit_jobs(tx).await
}
