//! Reads the bookings that the cluster has put in place of a booking of the shop.
//!
//! Only the old booking's link is followed, and the new ones are then read from the cluster. So it
//! does not matter which side the feed reports first. `adoption.rs` decides what that changes.

use std::sync::Arc;

use base::error::Result;
use base::ids;
use base::time::Time;
use client_sdk::ConfirmBundle;
use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb::{self, HoldState};
use gateway::inventory::views::Entitlement;
use serde::{Deserialize, Serialize};

use super::Order;
use super::adoption::Successor;
use super::bookings::{self, Booking, BookingStatus};
use super::change::Change;
use super::follow::Observation;
use super::observe::Read;
use super::ride::Ride;
use super::tickets::Ticket;
use super::{restore, saga, split};
use crate::app::App;
use crate::catalog::shows::{self, Show};
use crate::payments::amounts::Chargeable;

/// Names the new bookings of one exchange. Jobs store it.
#[derive(Clone, Serialize, Deserialize)]
pub struct Link {
    #[serde(with = "base::ids::as_text")]
    hold: HoldId,
    trips: Vec<String>,
    /// Staff have moved the passengers, who did not ask for it.
    pub(super) is_rebooking: bool,
    /// The seats that it has replaced, if the feed has named them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    seats: Vec<String>,
}

impl Link {
    /// `None` unless an exchange has replaced places of the booking that has these links.
    fn new(links: Option<&pb::ExchangeLinks>) -> Option<Self> {
        let links = links?;
        Some(Self {
            hold: HoldId::from_slice(&links.replaced_by.first()?.hold_id).ok()?,
            trips: links.replaced_by.iter().map(|link| link.trip_id.clone()).collect(),
            is_rebooking: links.rebooked,
            seats: Vec::new(),
        })
    }

    pub(crate) fn of_change(record: &pb::FeedChange) -> Option<Self> {
        let link = Self::new(record.exchange.as_deref())?;
        Some(Self { seats: record.seat_names.clone(), ..link })
    }

    /// Those of the `lost` tickets that had its seats. If the seats do not tell, any may have.
    fn tickets_among(&self, mut lost: Vec<Ticket>) -> Vec<Ticket> {
        let is_named = |it: &Ticket| it.seat.as_ref().is_some_and(|seat| self.seats.contains(seat));
        let named = lost.iter().filter(|ticket| is_named(ticket)).count();
        if named > 0 && named == self.seats.len() {
            lost.retain(is_named);
        }
        lost
    }

    pub(super) fn of_hold(hold: &pb::GetHoldResponse) -> Option<Self> {
        Self::new(hold.exchange.as_deref())
    }

    /// The order's booking for it, if it has one.
    fn booking_in<'a>(&self, order: &'a Order) -> Option<&'a Booking> {
        let ids = Vec::from_iter(self.trips.iter().map(|trip| self.booking_id(trip)));
        let mut exchanges = order.bookings.iter().filter(|it| it.exchange.is_some());
        exchanges.find(|it| it.hold() == self.hold || ids.contains(&it.id))
    }

    /// The caller of the exchange has chosen the hold's id, so it could be that of another booking.
    fn booking_id(&self, trip: &str) -> HoldId {
        ids::derive(&["successor", trip, &self.hold.to_string()]).into()
    }
}

/// Makes the order follow the exchange that has replaced places of `old`, unless it has done so.
/// `seen` is what is left of `old`.
pub(super) async fn follow(
    app: &App,
    change: &mut Change,
    old: &Booking,
    seen: &Observation,
    link: &Link,
) -> Result<()> {
    if let Some(own) = link.booking_in(&change.order).map(|booking| booking.id) {
        change.complete_exchange(own);
        return Ok(());
    }
    let replaced = link.tickets_among(change.tickets_without_place(old, seen));
    if replaced.is_empty() {
        return Ok(());
    }
    // The cluster also moves the places of returned tickets that were not free yet.
    let returned = change.order.tickets_of(old.id).filter(|ticket| ticket.is_void()).count();
    let mut successors = Vec::new();
    for trip in &link.trips {
        let reader = Reader { app, order: &change.order, old, link };
        match Box::pin(reader.read(trip.parse()?, replaced.len() + returned)).await? {
            Found::Successor(successor) => successors.push(*successor),
            // The restore's own rules apply, because money may have moved for it.
            Found::LostExchange if restore::is_database_in_doubt() => return Ok(()),
            Found::LostExchange => {
                change.leave_to_staff(old, &replaced, trip, "the database lacks that exchange");
                return Ok(());
            }
            Found::Unfit(why) => {
                change.leave_to_staff(old, &replaced, trip, why);
                return Ok(());
            }
        }
    }
    let chargeable = Chargeable::or_any(&app.config, &old.currency);
    change.adopt(old, replaced, successors, link.is_rebooking, chargeable);
    Ok(())
}

enum Found {
    Successor(Box<Successor>),
    /// The shop has made it, and a restore of the database has lost that.
    LostExchange,
    /// Why the old tickets cannot become tickets for it.
    Unfit(&'static str),
}

struct Reader<'a> {
    app: &'a App,
    order: &'a Order,
    old: &'a Booking,
    link: &'a Link,
}

impl Reader<'_> {
    /// `paid` is the number of places that the order has paid for.
    async fn read(&self, trip: TripId, paid: usize) -> Result<Found> {
        let Self { app, order, old, link } = *self;
        let Some(hold) = self.confirmed_hold(&trip).await? else {
            return Ok(Found::Unfit("the cluster no longer has the new booking"));
        };
        // A rebooking keeps the reference of the booking that it replaces.
        if !link.is_rebooking && restore::exchanges::origin(&hold).is_some() {
            return Ok(Found::LostExchange);
        }
        if !old.owns(&hold) {
            return Ok(Found::Unfit("the new booking has another buyer"));
        }
        if hold.exchange.as_ref().is_some_and(|links| links.replaces.len() > 1) {
            return Ok(Found::Unfit("the new booking replaces several bookings"));
        }
        if hold.party_size() as usize > paid {
            return Ok(Found::Unfit("the new booking has more places"));
        }
        let show = shows::find(&app.store, &shows::id_of(trip.as_str())).await?;
        let is_of_seller =
            |show: &Show| show.tenant_id == old.tenant_id && show.terms.currency == old.currency;
        let Some(show) = show.filter(is_of_seller).map(Arc::new) else {
            return Ok(Found::Unfit("the seller does not offer that trip in this currency"));
        };
        let mut booking = self.booking(&show, &hold);
        let read = Read::new(app, show, &booking).await?;
        if read.hold.is_none() {
            return Ok(Found::Unfit("the shop offers an earlier trip with that id"));
        }
        // The show may have been brought up to date.
        booking.ride = Ride::new(&read.show, booking.from_stop, booking.to_stop, &app.config);
        let mut seen = read.observe(app, order, &booking, None).await?;
        if link.is_rebooking {
            seen.state.zones = read.zones(app, &booking).await?;
        }
        Ok(Found::Successor(Box::new(Successor { booking, seen })))
    }

    /// The old side can be seen cancelled before the decision has reached the new one.
    async fn confirmed_hold(&self, trip: &TripId) -> Result<Option<pb::GetHoldResponse>> {
        let cluster = &self.app.cluster;
        let id = self.link.hold;
        let mut hold = cluster.find_hold(trip, id).await?;
        if hold.as_ref().is_some_and(|it| matches!(it.state(), HoldState::Held | HoldState::Paying))
        {
            cluster.call(trip, |it| it.confirm_bundle(ConfirmBundle::new(trip, id))).await?;
            hold = cluster.find_hold(trip, id).await?;
        }
        Ok(hold.filter(|it| matches!(it.state(), HoldState::Confirmed | HoldState::Cancelled)))
    }

    /// It has the hold's places, and no prices yet.
    fn booking(&self, show: &Show, hold: &pb::GetHoldResponse) -> Booking {
        let legs = hold.ride_legs().or(hold.legs).unwrap_or_default();
        let [from_stop, to_stop] = [legs.from as u16, legs.to as u16];
        // A restored database then gives the booking the same identity in refund journals.
        let created_at = Time(hold.granted_at_ms.cast_signed());
        Booking {
            id: self.link.booking_id(show.trip_id.as_str()),
            hold_id: Some(self.link.hold),
            show_id: show.id.clone(),
            fence: hold.fence.cast_signed(),
            seats: hold.seats.clone(),
            seat_changes: split::changes(show, &hold.segments),
            zone: hold.seats.is_empty().then(|| hold.zone.clone()),
            quantity: hold.party_size(),
            from_stop,
            to_stop,
            ride: Ride::new(show, from_stop, to_stop, &self.app.config),
            fare_class: (!hold.fare_class.is_empty()).then(|| hold.fare_class.clone()),
            season_title: None,
            wheelchair: hold.entitlements & Entitlement::to_wire(Entitlement::WHEELCHAIR) != 0,
            status: BookingStatus::Confirmed,
            exchange: None,
            amendments: None,
            expires_at: created_at,
            created_at,
            ..self.old.clone()
        }
    }
}

/// Frees the places that a rebooking has given to a booking which the shop had already refunded.
pub(super) async fn release_unticketed(app: &App, ended: &Booking, trip: &TripId) -> Result<()> {
    let was_paid = ended.refund_status.is_some();
    if !was_paid || ended.was_exchanged() || ended.was_left_to_staff() {
        return Ok(());
    }
    // It is read after its release, which the rebooking can have preceded by a moment.
    let hold = app.cluster.find_hold(trip, ended.hold()).await?;
    let link = hold.as_ref().and_then(Link::of_hold);
    let Some(link) = link.filter(|link| link.is_rebooking) else { return Ok(()) };
    for trip in &link.trips {
        if bookings::by_hold(&app.store, &shows::id_of(trip), link.hold).await?.is_some() {
            continue;
        }
        let trip = trip.parse()?;
        if let Some(new) = app.cluster.find_hold(&trip, link.hold).await?
            && ended.owns(&new)
        {
            saga::release_hold(app, &trip, &new).await?;
        }
    }
    Ok(())
}
