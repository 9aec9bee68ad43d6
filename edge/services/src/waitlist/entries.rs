//! Waitlist rows and their JSON form.

use base::error::{Error, Result};
use base::jobs::timers;
use base::store::columns::{from_json, stored_as, to_json};
use base::store::{Store, row, sql, text_enum};
use base::time::Time;
use client_sdk::ids::{HoldId, Legs};
use sales::catalog::shows::Show;
use sales::orders::bookings::{self, BookingStatus};
use sales::pricing::Passenger;
use serde::{Deserialize, Serialize};
use sqlx::AnyExecutor;
use utoipa::ToSchema;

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
    /// Ended by the operator, or because the trip is no longer sold.
    Closed,
}
text_enum!(Status);

/// What a buyer waits for.
#[derive(PartialEq, Serialize, Deserialize)]
pub(super) struct Party {
    pub(super) from_stop: u16,
    pub(super) to_stop: u16,
    pub(super) origin: String,
    pub(super) destination: String,
    /// `None` for any numbered seats.
    pub(super) zone: Option<String>,
    pub(super) adjacent: bool,
    pub(super) passengers: Vec<Passenger>,
}
stored_as!(Party, String, to_json, from_json);

impl Party {
    /// The legs on the show's present route, if it still has both stops.
    pub(super) fn legs(&self, show: &Show) -> Option<Legs> {
        let stops = &show.terms.stops;
        let find = |index: u16, name: &str| match stops.get(usize::from(index)) {
            Some(stop) if stop.name == name => Some(index),
            _ => stops.iter().position(|stop| stop.name == name).map(|index| index as u16),
        };
        Legs::new(find(self.from_stop, &self.origin)?, find(self.to_stop, &self.destination)?).ok()
    }

    pub(super) fn departure(&self, show: &Show) -> Option<Time> {
        show.terms.stops[usize::from(self.legs(show)?.from())].departure
    }

    /// The name of the time zone where the party boards.
    pub(super) fn time_zone(&self, app: &App, show: &Show) -> String {
        show.time_zone(&self.origin, &app.config).iana_name().unwrap_or("UTC").to_owned()
    }
}

pub(super) struct Entry {
    pub(super) id: String,
    pub(super) tenant_id: String,
    pub(super) user_id: String,
    pub(super) show_id: String,
    /// Changes if the buyer missed an offer through an outage and was added to the list again.
    pub(super) hold_id: HoldId,
    pub(super) party: Party,
    pub(super) quantity: u32,
    pub(super) status: Status,
    pub(super) created_at: Time,
}
row!(Entry: id, tenant_id, user_id, show_id, hold_id, party, quantity, status, created_at);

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
    offer: Option<OfferView>,
    created_at: Time,
}

#[derive(Serialize, ToSchema)]
#[schema(as = WaitlistOffer)]
struct OfferView {
    /// Pay for this booking to accept the offer, or cancel it to decline.
    booking_id: String,
    status: BookingStatus,
    seats: Vec<String>,
    amount: i64,
    currency: String,
    expires_at: Time,
}

impl Entry {
    pub(super) fn is_open(&self) -> bool {
        matches!(self.status, Status::Joining | Status::Waiting)
    }

    /// Changes the status unless the row has changed since it was read. Returns whether it did.
    pub(super) async fn change_to(&self, db: impl AnyExecutor<'_>, status: Status) -> Result<bool> {
        let update = "UPDATE waitlist_entries SET status = $4, ended_at = $5
            WHERE id = $1 AND hold_id = $2 AND status = $3";
        let ended_at = (status != Status::Waiting).then(Time::now);
        let update = sql!(update, self.id, self.hold_id, self.status, status, ended_at);
        Ok(update.execute(db).await? == 1)
    }

    pub(super) async fn view(&self, app: &App, position: Option<u32>) -> Result<EntryView> {
        let (show, party) = (app.shows.get(&self.show_id).await?, &self.party);
        let mut offer = None;
        if self.status == Status::Offered {
            let booking = bookings::get(&app.store, self.hold_id).await?;
            offer = Some(OfferView {
                booking_id: booking.id.to_string(),
                status: booking.visible_status(),
                seats: booking.seats,
                amount: booking.amount,
                currency: booking.currency,
                expires_at: booking.expires_at,
            });
        }
        Ok(EntryView {
            id: self.id.clone(),
            show_id: show.id.clone(),
            event_id: show.event_id.clone(),
            title: show.title.clone(),
            venue: show.venue.clone(),
            origin: party.origin.clone(),
            destination: party.destination.clone(),
            departs_at: party.departure(&show),
            time_zone: party.time_zone(app, &show),
            zone: party.zone.clone(),
            adjacent: party.adjacent,
            passengers: party.passengers.clone(),
            status: self.status,
            position,
            offer,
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
        let delete = "DELETE FROM waitlist_entries WHERE check_at IS NULL AND ended_at < $1";
        sql!(delete, Time::now().minus_s(RETENTION_S)).execute(&app.store.writer).await?;
    }
    Ok(())
}
