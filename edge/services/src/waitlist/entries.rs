//! Waitlist rows and their JSON form.

use base::error::{Error, Result};
use base::jobs::timers;
use base::store::{Executor, Store, row, sql, text_enum};
use base::time::Time;
use client_sdk::ids::{HoldId, Legs};
use sales::admission::incarnation;
use sales::catalog::shows::Show;
use sales::orders::bookings::{self, BookingStatus};
use sales::orders::ride::{Call, Ride};
use sales::pricing::Passenger;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::party::Party;
use crate::app::App;

const PURGE_INTERVAL_S: u32 = 3600;
const RETENTION_S: u32 = 90 * 86_400;

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = WaitlistStatus)]
pub(super) enum Status {
    /// The cluster has not confirmed the entry yet.
    Joining,
    Waiting,
    /// The entry has become a booking.
    Offered,
    /// Ended by the buyer.
    Left,
    /// Ended by the operator, by a buyer limit, or because the trip is no longer sold.
    Closed,
}
text_enum!(Status);

pub(super) struct Entry {
    pub(super) id: String,
    pub(super) tenant_id: String,
    pub(super) user_id: String,
    pub(super) show_id: String,
    /// Changes if the party joins again after an outage or during a suspension, and if the offer
    /// was held again without its fare class.
    pub(super) hold_id: HoldId,
    pub(super) party: Party,
    pub(super) quantity: u32,
    pub(super) status: Status,
    pub(super) created_at: Time,
    pub(super) incarnation: Option<i64>,
    /// At joining. Absent in older rows.
    pub(super) ride: Option<Ride>,
    pub(super) end_reason: Option<String>,
    /// Incremented when the entry needs another check.
    pub(super) revision: i64,
}
row!(Entry: id, tenant_id, user_id, show_id, hold_id, party, quantity, status, created_at,
    incarnation, ride, end_reason, revision);

#[derive(Serialize, ToSchema)]
#[schema(as = WaitlistEntry)]
pub(super) struct EntryView {
    id: String,
    show_id: String,
    event_id: Option<String>,
    title: String,
    venue: String,
    origin: String,
    destination: String,
    departs_at: Option<Time>,
    time_zone: String,
    zone: Option<String>,
    adjacent: bool,
    passengers: Vec<Passenger>,
    status: Status,
    /// From 1, while the entry waits and the cluster answers.
    position: Option<u32>,
    /// Null again once an offer that was never paid has been purged.
    offer: Option<OfferView>,
    /// Why the entry's offer was refused.
    end_reason: Option<String>,
    created_at: Time,
}

#[derive(Serialize, ToSchema)]
#[schema(as = WaitlistOffer)]
struct OfferView {
    /// Pay for this booking to accept the offer, or cancel it to decline.
    booking_id: String,
    status: BookingStatus,
    seats: Vec<String>,
    /// What to show for `seats`, such as "Stalls, row C, seat 12". Absent if they have no labels.
    #[serde(skip_serializing_if = "Option::is_none")]
    seat_labels: Option<Vec<String>>,
    amount: i64,
    currency: String,
    expires_at: Time,
}

impl Entry {
    pub(super) fn is_open(&self) -> bool {
        matches!(self.status, Status::Joining | Status::Waiting)
    }

    /// `None` if the show has lost one of the stops, or stands for a later trip with the same id.
    pub(super) fn legs(&self, show: &Show) -> Option<Legs> {
        self.party.stops.legs(show).filter(|_| incarnation::is_current(self.incarnation, show))
    }

    /// As the show has it now, or else as it was at joining.
    pub(super) fn ride(&self, app: &App, show: &Show) -> Ride {
        let present = self.legs(show).map(|it| Ride::new(show, it.from(), it.to(), &app.config));
        present.or_else(|| self.ride.clone()).unwrap_or_else(|| {
            let ride = Ride::new(show, 0, 0, &app.config);
            let stops = &self.party.stops;
            let call =
                |name: &String| Call { name: name.clone(), time: None, ..ride.origin.clone() };
            Ride { origin: call(&stops.origin), destination: call(&stops.destination), ..ride }
        })
    }

    /// Changes the status unless the row has changed since it was read. Returns whether it did.
    pub(super) async fn change_to(&self, db: impl Executor, status: Status) -> Result<bool> {
        let update = "UPDATE waitlist_entries SET status = $4, ended_at = $5, check_at = 0,
                revision = revision + 1
            WHERE id = $1 AND hold_id = $2 AND status = $3";
        let ended_at = (status != Status::Waiting).then(Time::now);
        let update = sql!(update, self.id, self.hold_id, self.status, status, ended_at);
        Ok(update.execute(db).await? == 1)
    }

    async fn offer(&self, app: &App) -> Result<Option<OfferView>> {
        if self.status != Status::Offered {
            return Ok(None);
        }
        let booking = match bookings::get(&app.store, self.hold_id).await {
            Err(error) if error.status() == 404 => return Ok(None),
            booking => booking?,
        };
        Ok(Some(OfferView {
            booking_id: booking.id.to_string(),
            status: booking.visible_status(),
            seat_labels: booking.ride.seat_labels.list(&booking.seats),
            seats: booking.seats,
            amount: booking.amount,
            currency: booking.currency,
            expires_at: booking.expires_at,
        }))
    }

    pub(super) async fn view(&self, app: &App, position: Option<u32>) -> Result<EntryView> {
        let show = app.shows.get(&self.show_id).await?;
        let party = &self.party;
        let offer = self.offer(app).await?;
        let ride = self.ride(app, &show);
        Ok(EntryView {
            id: self.id.clone(),
            show_id: show.id.clone(),
            event_id: show.event_id.clone(),
            title: ride.title,
            venue: ride.venue,
            origin: ride.origin.name,
            destination: ride.destination.name,
            departs_at: ride.origin.time,
            time_zone: ride.origin.time_zone,
            zone: party.zone.clone(),
            adjacent: party.adjacent,
            passengers: party.passengers.clone(),
            status: self.status,
            position,
            offer,
            end_reason: self.end_reason.clone(),
            created_at: self.created_at,
        })
    }
}

pub(super) async fn find(store: &Store, id: &str) -> Result<Option<Entry>> {
    sql!("SELECT * FROM waitlist_entries WHERE id = $1", id).optional(&store.reader).await
}

/// An entry that the caller may not see is reported as missing.
pub(super) async fn get_if(
    store: &Store,
    id: &str,
    is_visible: impl FnOnce(&Entry) -> bool,
) -> Result<Entry> {
    find(store, id).await?.filter(is_visible).ok_or_else(|| Error::not_found("waitlist entry"))
}

pub(super) async fn get(store: &Store, id: &str) -> Result<Entry> {
    get_if(store, id, |_| true).await
}

pub(super) async fn purge(app: App) -> Result<()> {
    if timers::claim(&app.store, "waitlist purge", PURGE_INTERVAL_S).await? {
        let delete = "DELETE FROM waitlist_entries WHERE id IN (
            SELECT id FROM waitlist_entries WHERE check_at IS NULL AND ended_at < $1 LIMIT 1000)";
        let before = Time::now().minus_s(RETENTION_S);
        while sql!(delete, before).execute(&app.store.writer).await? > 0 {}
    }
    Ok(())
}
