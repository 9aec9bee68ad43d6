//! Ends an entry that its buyer did not ask to end, and tells the buyer why.

use base::error::Result;
use base::store::sql;
use client_sdk::ids::HoldId;
use identity::message::Message;
use sales::catalog::sale_state::{SaleEnd, SaleState};
use sales::catalog::shows::{self, Show};

use super::entries::{Entry, Status};
use crate::app::App;

#[derive(Clone, Copy)]
pub(super) enum Cause<'a> {
    SaleEnded(SaleEnd),
    /// The trip no longer has the party's stops or zone.
    TripChanged,
    RemovedByStaff,
    /// The cluster no longer has the entry or its offer, or has refused the entry.
    Unknown,
    /// The shop could not reserve the offered places, for this reason.
    OfferRefused(&'a str),
    /// The offer was booked and then cancelled, and a restored database has neither.
    BookingCancelled,
    /// The offer was booked, and the shop has refunded it because a restored database lacks it.
    BookingRefunded,
}

impl Cause<'_> {
    /// For an entry that the cluster no longer has, as far as the show explains that.
    pub(super) fn of_dropped(show: &Show, entry: &Entry) -> Self {
        let legs = entry.legs(show);
        let sale = legs.map_or_else(|| show.sale(), |legs| show.sale_from(legs.from()));
        match sale {
            SaleState::Ended(end) => Self::SaleEnded(end),
            _ if legs.is_none() => Self::TripChanged,
            _ => Self::Unknown,
        }
    }

    fn message(self, user: &str) -> Message {
        let closed = |reason: Option<&str>| {
            let message = Message::to_user("waitlist_closed", user);
            message.value("reason", reason).value("refusal", self.refusal())
        };
        let voided = || Message::to_user("waitlist_booking_lost", user);
        match self {
            Self::SaleEnded(end) => closed(Some(end.reason())),
            Self::TripChanged => closed(Some("the stops or seats that you asked for have changed")),
            Self::RemovedByStaff => closed(Some("the seller has removed your entry")),
            Self::Unknown | Self::OfferRefused(_) => closed(None),
            Self::BookingCancelled => voided().value("refunded", false),
            Self::BookingRefunded => voided().value("refunded", true),
        }
    }

    fn refusal(&self) -> Option<&str> {
        match self {
            Self::OfferRefused(refusal) => Some(refusal),
            _ => None,
        }
    }
}

/// Does nothing if the entry has changed since it was read.
pub(super) async fn close(app: &App, show: &Show, entry: &Entry, cause: Cause<'_>) -> Result<()> {
    let mut tx = app.store.begin().await?;
    if entry.change_to(&mut *tx, Status::Closed).await? {
        let update = "UPDATE waitlist_entries SET end_reason = $2 WHERE id = $1";
        sql!(update, entry.id, cause.refusal()).execute(&mut *tx).await?;
        let ride = entry.ride(app, show);
        cause
            .message(&entry.user_id)
            .page(format!("waitlist/{}", entry.id))
            .tenant(&show.tenant_id)
            .value("title", ride.title)
            .value("departure", ride.origin.time)
            .value("time_zone", ride.origin.time_zone)
            .enqueue(app, &mut tx)
            .await?;
    }
    app.store.commit_jobs(tx).await
}

/// Closes the entry whose offer was this hold, if a restored database has it as open.
pub(crate) async fn close_refunded(app: &App, hold: HoldId) -> Result<()> {
    let select = "SELECT * FROM waitlist_entries WHERE hold_id = $1 AND ended_at IS NULL";
    let Some(entry) = sql!(select, hold).optional::<Entry>(&app.store.reader).await? else {
        return Ok(());
    };
    let show = shows::get(&app.store, &entry.show_id).await?;
    close(app, &show, &entry, Cause::BookingRefunded).await
}
