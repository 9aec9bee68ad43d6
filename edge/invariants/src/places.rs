//! The invariants that compare bookings and tickets with the cluster.

use anyhow::{Context as _, Result, ensure};
use client_sdk::ids::HoldId;
use client_sdk::pb;

use crate::booking::SeatChange;
use crate::{Booking, Ticket};

const DAY_MS: i64 = 86_400_000;

/// A live hold or booking of the cluster.
#[derive(Clone, Debug)]
pub struct Hold {
    pub id: String,
    pub trip_id: String,
    pub buyer_id: String,
    pub confirmed: bool,
    pub fare_class: String,
    /// False if the trip serves no part of its ride.
    pub has_legs: bool,
    pub ride: Ride,
}

impl Hold {
    pub fn new(trip_id: &str, stops: &[pb::Stop], hold: pb::GetHoldResponse) -> Result<Self> {
        let legs = hold.ride_legs().or(hold.legs).context("a hold has no legs")?;
        let stop = |index: u32| stops.get(index as usize).context("a hold has an unknown stop");
        let from = stop(legs.from)?;
        let to = stop(legs.to)?;
        let mut seats = hold.seats.clone();
        let mut changes = Vec::new();
        let mut uneven = None;
        if hold.has_plain_places() {
            for segment in hold.segments.iter().skip(1) {
                let stop_name = stop(segment.legs.unwrap_or_default().from)?.name.clone();
                changes.push(SeatChange { stop_name, seats: segment.seats.clone() });
            }
        } else {
            let taken = places_by_leg(&hold);
            let gaps = hold.ride.iter().flat_map(|ride| &ride.missing).filter_map(|gap| gap.legs);
            let first = taken.iter().map(|it| it.0).chain(gaps.map(|legs| legs.from)).min();
            let at_start = taken.iter().filter(|it| Some(it.0) == first);
            seats = at_start.filter_map(|it| it.1.clone()).collect();
            uneven = Some(taken);
        }
        let time = |expected: u64, planned| if expected == 0 { planned } else { expected };
        let departure = time(from.expected_departure_ms, from.departure_ms);
        let arrival = time(to.expected_arrival_ms, to.arrival_ms);
        Ok(Self {
            id: HoldId::from_slice(&hold.hold_id)?.to_string(),
            trip_id: trip_id.to_owned(),
            confirmed: hold.state() == pb::HoldState::Confirmed,
            has_legs: hold.ride_legs().is_some(),
            ride: Ride {
                places: places(&seats, hold.party_size()),
                changes,
                uneven,
                stops: [from.name.clone(), to.name.clone()],
                times_ms: [departure, arrival].map(u64::cast_signed),
            },
            buyer_id: hold.buyer_id,
            fare_class: hold.fare_class,
        })
    }

    /// A booking whose ride is not served keeps its stops and times, which the trip may lack.
    pub fn has_ride_of(&self, booking: &Booking) -> bool {
        let own = Ride::of(booking);
        if self.has_legs {
            return self.ride == own;
        }
        let is_unserved = booking.disruption.as_ref().is_some_and(|it| !it.served);
        is_unserved
            && (own.places, own.uneven) == (self.ride.places.clone(), self.ride.uneven.clone())
    }
}

/// A leg, and a seat or else general admission on it.
pub type TakenPlace = (u32, Option<String>);

fn places_by_leg(hold: &pb::GetHoldResponse) -> Vec<TakenPlace> {
    let mut taken = Vec::new();
    for segment in hold.place_segments() {
        let legs = segment.legs.unwrap_or_default();
        let places = places(&segment.seats, segment.quantity);
        taken.extend(
            (legs.from..legs.to).flat_map(|leg| places.iter().map(move |it| (leg, it.clone()))),
        );
    }
    taken.sort();
    taken
}

/// What the shop and the cluster must agree on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ride {
    /// At the start, sorted. A standing or missing place has no name.
    pub places: Vec<Option<String>>,
    pub changes: Vec<SeatChange>,
    /// All places, sorted, if they have gaps or differ.
    pub uneven: Option<Vec<TakenPlace>>,
    stops: [String; 2],
    pub times_ms: [i64; 2],
}

impl Ride {
    pub fn of(booking: &Booking) -> Self {
        let groups = booking.disruption.as_ref().map_or(&[][..], |it| &it.tickets);
        let mut taken = Vec::new();
        for group in groups {
            for stretch in group.places.iter().filter(|it| it.zone.is_some()) {
                let own =
                    (stretch.from_stop..stretch.to_stop).map(|leg| (leg, stretch.seat.clone()));
                taken.extend(group.numbers.iter().flat_map(|_| own.clone()));
            }
        }
        taken.sort();
        Self {
            places: places(&booking.seats, booking.quantity),
            changes: booking.seat_changes.clone(),
            uneven: (!groups.is_empty()).then_some(taken),
            stops: [booking.origin.clone(), booking.destination.clone()],
            times_ms: [booking.departs_at, booking.arrives_at],
        }
    }
}

fn places(seats: &[String], quantity: u32) -> Vec<Option<String>> {
    let mut places = Vec::from_iter(seats.iter().cloned().map(Some));
    places.resize(seats.len().max(quantity as usize), None);
    places.sort();
    places
}

/// A confirmed booking is its buyer's in the cluster, and has one ticket per passenger. Its tickets
/// show exactly the places that it has there, so no place has two.
pub fn tickets_match_the_cluster(
    booking: &Booking,
    tickets: &[Ticket],
    buyer_id: &str,
    hold: Option<&Hold>,
) -> Result<()> {
    let hold = hold.with_context(|| format!("the cluster lacks {booking:?}"))?;
    let is_owned = hold.confirmed && hold.buyer_id == buyer_id;
    ensure!(is_owned && hold.has_ride_of(booking), "{booking:?} differs from {hold:?}");
    let mut places = Vec::from_iter(tickets.iter().map(|ticket| ticket.seat.clone()));
    places.sort();
    ensure!(places == hold.ride.places, "tickets for {places:?} differ from {hold:?}");
    Ok(())
}

/// A hold of one of the shop's buyers has a booking in the same state.
pub fn hold_has_booking(hold: &Hold, booking: Option<&Booking>) -> Result<()> {
    let booking = booking.with_context(|| format!("the shop lacks {hold:?}"))?;
    let agrees = if hold.confirmed { booking.is_confirmed() } else { booking.awaits_payment() };
    ensure!(agrees, "{booking:?} has {hold:?}");
    Ok(())
}

/// An organisation's limits for each buyer.
#[derive(Clone, Copy, Debug, serde::Serialize)]
pub struct Limits {
    pub tickets_per_day: u32,
    pub unpaid_tickets: u32,
}

impl Limits {
    /// Checks one buyer's bookings at the organisation.
    pub fn check<'a>(self, bookings: impl Iterator<Item = &'a Booking>, now_ms: i64) -> Result<()> {
        let mut unpaid = 0;
        let mut today = 0;
        for booking in bookings {
            // An exchange adds no tickets, but its unpaid places count like any others.
            let is_new = booking.exchange.is_none();
            if booking.awaits_payment() {
                unpaid += booking.quantity;
                today += if is_new { booking.quantity } else { 0 };
            } else if is_new && booking.created_at > now_ms - DAY_MS {
                today += booking.paid_places();
            }
        }
        let is_within = unpaid <= self.unpaid_tickets && today <= self.tickets_per_day;
        ensure!(is_within, "a buyer has {unpaid} unpaid tickets, and {today} from the last day");
        Ok(())
    }
}
