//! What a booking's tickets say at present.

use serde::Serialize;

use super::code::Claims;
use super::keys;
use crate::app::App;
use crate::auth::users;
use crate::catalog::shows::{self, Show, TripState};
use crate::checkout::bookings::{Booking, BookingStatus};
use crate::config::{Config, ProviderName};
use crate::error::Result;
use crate::inventory::views::Stop;
use crate::time::Time;
use crate::{money, orgs};

/// A larger booking gets one ticket for the whole group.
const MAX_TICKETS: u32 = 100;
/// Longer names are cut in the code, though not in print, to keep it easy to scan.
const MAX_NAME_CHARS: usize = 32;

/// Everything that is printed.
#[derive(Serialize)]
pub(super) struct Content {
    pub(super) user_id: String,
    pub(super) booking_id: String,
    pub(super) issuer: String,
    pub(super) title: String,
    /// Replaces the stops' names for a performance.
    pub(super) venue: Option<String>,
    pub(super) origin: Call,
    pub(super) destination: Call,
    pub(super) holder: String,
    pub(super) total: String,
    pub(super) sandbox: bool,
    pub(super) pages: Vec<Page>,
}

/// A stop with its local date and time, which are empty if it has none.
#[derive(Serialize)]
pub(super) struct Call {
    pub(super) stop: String,
    pub(super) date: String,
    pub(super) time: String,
}

#[derive(Serialize)]
pub(super) struct Page {
    pub(super) claims: Claims,
    pub(super) code: String,
}

impl Content {
    /// `None` unless the booking is confirmed and its trip runs.
    pub(super) async fn load(app: &App, booking: &Booking) -> Result<Option<Self>> {
        let (store, config) = (&app.store, &app.config);
        // Not cached: another process may just have changed the trip.
        let show = shows::get(store, &booking.show_id).await?;
        if !are_issued(booking, &show) {
            return Ok(None);
        }
        let key = keys::newest(store).await?;
        let sign = |claims: Claims| key.sign(&claims).map(|code| Page { claims, code });
        let pages = claims(config, booking, &show).into_iter().map(sign).collect::<Result<_>>()?;
        let issuer = match booking.tenant_id.as_str() {
            orgs::PLATFORM => config.shop_name.clone(),
            org => orgs::get(store, org).await?.name,
        };
        let call = |stop: &Stop, at: Option<Time>| {
            let at = at.map(|at| at.timestamp().to_zoned(show.time_zone(&stop.name, config)));
            let text = |format: &str| at.as_ref().map(|at| at.strftime(format).to_string());
            let [date, time] = ["%a %-d %b %Y", "%H:%M %Z"].map(|it| text(it).unwrap_or_default());
            Call { stop: stop.name.clone(), date, time }
        };
        let [origin, destination] = booking.stops(&show);
        let (origin, destination) =
            (call(origin, origin.departure), call(destination, destination.arrival));
        Ok(Some(Self {
            user_id: booking.user_id.clone(),
            booking_id: booking.id.to_string(),
            issuer,
            title: show.title.clone(),
            venue: show.event_id.as_ref().map(|_| show.venue.clone()),
            origin,
            destination,
            holder: users::get(store, &booking.user_id).await?.full_name,
            total: money::format(booking.amount, &booking.currency)?,
            sandbox: config.payments.provider == Some(ProviderName::Sandbox),
            pages,
        }))
    }
}

/// A cancelled trip's bookings end a moment after it.
pub(crate) fn are_issued(booking: &Booking, show: &Show) -> bool {
    booking.status == BookingStatus::Confirmed && show.trip_state != TripState::Cancelled
}

/// One per place, in seat order.
pub(super) fn claims(config: &Config, booking: &Booking, show: &Show) -> Vec<Claims> {
    let [origin, destination] = booking.stops(show);
    let short = |name: &String| String::from_iter(name.chars().take(MAX_NAME_CHARS));
    let ends_at = destination.arrival.or(destination.departure).or(origin.departure);
    let group = Claims {
        id: booking.id.to_string(),
        n: 1,
        trip: show.trip_id.to_string(),
        from: short(&origin.name),
        to: short(&destination.name),
        seat: None,
        zone: booking.zone.as_ref().map(short),
        fare: None,
        group: Some(booking.quantity),
        dep: origin.departure.map(Time::unix_s),
        exp: ends_at.map(|at| at.plus_s(config.tickets.grace_s).unix_s()),
    };
    if booking.quantity > MAX_TICKETS {
        return vec![group];
    }
    let passengers = booking.passengers();
    let single = |index: usize| Claims {
        n: index as u32 + 1,
        seat: booking.seats.get(index).cloned(),
        fare: passengers.get(index).map(ToString::to_string),
        group: None,
        ..group.clone()
    };
    (0..booking.quantity as usize).map(single).collect()
}
