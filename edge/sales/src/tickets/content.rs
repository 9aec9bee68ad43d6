//! What a booking's tickets say at present.

use base::config::{Config, ProviderName};
use base::error::{Code, Result};
use base::money;
use base::time::Time;
use serde::Serialize;

use super::BookingDetails;
use super::code::Claims;
use super::validity::TICKET_CANCELLED;
use crate::app::App;
use crate::catalog::shows::Show;
use crate::orders::bookings::{Booking, BookingStatus};
use crate::orders::disruption::Stretch;
use crate::orders::period::Period;
use crate::orders::split::TicketSeatChange;
use crate::orders::tickets::Ticket;
use crate::orders::{Order, ride, sync};
use crate::payments::records::PaymentMethod;

/// Everything that is printed.
#[derive(Serialize)]
pub struct Content {
    pub user_id: String,
    pub booking_id: String,
    pub reference: String,
    pub issuer: String,
    pub title: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub season_title: Option<String>,
    /// Replaces the stops' names for a performance.
    pub venue: Option<String>,
    pub origin: Call,
    pub destination: Call,
    /// The origin and the destination that were booked, if the ride is shorter.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub booked_stops: Option<[String; 2]>,
    pub total: String,
    pub seller_lines: Vec<String>,
    pub sandbox: bool,
    pub pages: Vec<Page>,
    /// Links with another version must not get these tickets.
    #[serde(skip)]
    pub code_version: i64,
}

/// A stop with its local date and time, which are empty if it has none.
#[derive(Serialize)]
pub struct Call {
    pub stop: String,
    pub date: String,
    pub time: String,
}

#[derive(Serialize)]
pub struct Page {
    /// With whole names, unlike `code`.
    pub claims: Claims,
    pub code: String,
    /// The passenger's name, or else the buyer's.
    pub holder: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub seat_changes: Vec<TicketSeatChange>,
    /// Empty unless its places have gaps or differ.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub places: Vec<Stretch>,
    #[serde(skip)]
    pub is_displaced: bool,
    #[serde(skip)]
    pub checked_in_at: Option<Time>,
}

impl Content {
    /// Like [`Self::new`], after a comparison with the cluster. Fails if there are no tickets.
    pub async fn current(app: &App, booking: Booking) -> Result<Self> {
        use BookingStatus::{Cancelled, Confirmed, Expired};
        sync::try_now(app, &booking).await?;
        let details = BookingDetails::load(app, booking.id).await?;
        Self::new(app, &details).await?.ok_or_else(|| match booking.status {
            Cancelled | Confirmed | Expired => TICKET_CANCELLED.error("the booking has ended"),
            _ => Code::CONFLICT.error("the booking is not confirmed yet"),
        })
    }

    /// `None` unless the booking is confirmed.
    #[base::boxed]
    pub async fn new(app: &App, details: &BookingDetails) -> Result<Option<Self>> {
        let BookingDetails { order, booking, show, org, holders: names, key, .. } = details;
        let config = &app.config;
        if booking.status != BookingStatus::Confirmed {
            return Ok(None);
        }
        let sign = |(claims, ticket): (Claims, &Ticket)| {
            let holder = names.get(ticket.id).to_owned();
            let checked_in_at = ticket.checked_in_at;
            let seat_changes = booking.changes_of(claims.seat.as_ref());
            // One code stands for a whole group, whose passengers can have different places.
            let is_own = claims.group.is_none() || booking.ride.has_no_place();
            let places =
                if is_own { booking.ride.places_of(ticket.id.number) } else { &[] }.to_vec();
            let is_displaced = booking.ride.lacks_place(ticket.id.number);
            let code = key.sign(&claims.shortened());
            code.map(|code| Page {
                claims,
                code,
                holder,
                seat_changes,
                places,
                is_displaced,
                checked_in_at,
            })
        };
        let pages =
            claims(config, order, booking, show).into_iter().map(sign).collect::<Result<_>>()?;
        let issuer = org.as_ref().map_or(&config.shop_name, |org| &org.name).clone();
        let call = |stop: &ride::Call| {
            let at = stop.time.map(|at| at.timestamp().to_zoned_datetime(stop.zone()));
            let text = |format: &str| at.as_ref().map(|at| at.strftime(format).to_string());
            let [date, time] = ["%a %-d %b %Y", "%H:%M %Z"].map(|it| text(it).unwrap_or_default());
            Call { stop: stop.name.clone(), date, time }
        };
        let origin = call(&booking.ride.origin);
        let destination = call(&booking.ride.destination);
        Ok(Some(Self {
            user_id: booking.user_id.clone(),
            booking_id: booking.id.to_string(),
            reference: order.reference.clone().unwrap_or_default(),
            issuer,
            title: booking.ride.title.clone(),
            season_title: booking.season_title.clone(),
            venue: show.event_id.as_ref().map(|_| booking.ride.venue.clone()),
            origin,
            destination,
            booked_stops: booking
                .ride
                .has_lost_legs()
                .then(|| booking.ride.booked_stops().map(String::clone)),
            total: money::format(booking.amount, &booking.currency)?,
            seller_lines: details.seller_lines(app).await?,
            sandbox: config.payments.provider == Some(ProviderName::Sandbox)
                && order.payments.iter().any(|it| it.method == PaymentMethod::Online),
            pages,
            code_version: order.code_version_of(booking.id),
        }))
    }
}

/// What each of the booking's codes says, with the first ticket that it stands for.
pub(super) fn claims<'a>(
    config: &Config,
    order: &'a Order,
    booking: &Booking,
    show: &Show,
) -> Vec<(Claims, &'a Ticket)> {
    let ride = &booking.ride;
    let period = Period::of(ride, config.tickets.grace_s);
    let dep = ride.origin.time.map(Time::unix_s);
    let version = |ticket: &Ticket| (ticket.code_version > 0).then_some(ticket.code_version);
    let group = Claims {
        id: booking.id.to_string(),
        n: 1,
        trip: show.trip_id.to_string(),
        from: ride.origin.name.clone(),
        to: ride.destination.name.clone(),
        seat: None,
        label: None,
        zone: booking.zone.clone(),
        fare: None,
        group: Some(booking.quantity),
        dep,
        exp: period.expires_at.map(Time::unix_s),
        beg: period.starts_at.map(Time::unix_s).filter(|start| Some(*start) != dep),
        end: period.ends_at.map(Time::unix_s),
        off: period.utc_offset_s,
        v: None,
    };
    let mut tickets = order.tickets_of(booking.id).filter(|ticket| !ticket.is_void());
    if order.has_group_code(booking.id) {
        return Vec::from_iter(
            tickets.next().map(|first| (Claims { v: version(first), ..group }, first)),
        );
    }
    let single = |ticket: &Ticket| Claims {
        n: ticket.id.number,
        seat: ticket.seat.clone(),
        label: ride.seat_labels.get(ticket.seat.as_ref()),
        zone: Some(ticket.zone.clone()),
        fare: Some(ticket.passenger.to_string()),
        group: None,
        v: version(ticket),
        ..group.clone()
    };
    tickets.map(|ticket| (single(ticket), ticket)).collect()
}
