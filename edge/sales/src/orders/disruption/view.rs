//! The JSON form of a disruption.

use std::collections::BTreeSet;

use base::time::Time;
use serde::Serialize;
use utoipa::ToSchema;

use super::{Service, Stretch};
use crate::orders::Order;
use crate::orders::bookings::Booking;

/// How the ride differs from what was sold. The tickets stay valid.
#[derive(Serialize, ToSchema)]
#[schema(as = BookingDisruption)]
pub(in crate::orders) struct DisruptionView {
    /// A passenger still waits for a place.
    displaced: bool,
    /// False if the trip is cancelled, or serves no part of the ride.
    served: bool,
    /// The origin that was booked, if the ride begins elsewhere.
    #[serde(skip_serializing_if = "Option::is_none")]
    booked_from_stop: Option<String>,
    /// The zones that were sold, if passengers have places in others.
    booked_zones: Vec<String>,
    /// The zones that those passengers travel in instead, on some or all legs.
    other_zones: Vec<String>,
    /// Whether the tickets can be returned now without a fee, whatever the policy.
    full_refund: bool,
    /// What goes back by itself once the ride is over, in minor units. It is 0 after that.
    refund_due: i64,
    /// More may go back, because a fare of the two zones is not known yet. If it is still unknown
    /// after the ride, staff decide.
    refund_unknown: bool,
    /// Empty unless the places have gaps or differ. `seats` are then only those at the start.
    tickets: Vec<TicketPlaces>,
}

#[derive(Serialize, ToSchema)]
struct TicketPlaces {
    /// Of the tickets that have these places.
    numbers: Vec<u32>,
    places: Vec<Stretch>,
}

impl DisruptionView {
    pub(in crate::orders) fn new(order: &Order, booking: &Booking) -> Option<Self> {
        if booking.has_ended() {
            return None;
        }
        let ride = &booking.ride;
        let disruption = ride.disruption.as_ref()?;
        let void = order.tickets_of(booking.id).filter(|ticket| ticket.is_void());
        let void = BTreeSet::from_iter(void.map(|ticket| ticket.id.number));
        let mut tickets = Vec::new();
        let mut booked_zones = BTreeSet::new();
        for group in &disruption.groups {
            let numbers = group.numbers.iter().copied().filter(|number| !void.contains(number));
            let numbers = Vec::from_iter(numbers);
            if numbers.is_empty() {
                continue;
            }
            if group.legs.iter().any(|it| matches!(it, Service::OtherZone { .. })) {
                booked_zones.insert(group.booked_zone.clone());
            }
            if !group.places.is_empty() {
                tickets.push(TicketPlaces { numbers, places: group.places.clone() });
            }
        }
        Some(Self {
            displaced: disruption.is_displaced,
            served: ride.is_served(),
            booked_from_stop: disruption.booked_from.clone(),
            booked_zones: booked_zones.into_iter().collect(),
            other_zones: ride.other_zones().into_iter().cloned().collect(),
            full_refund: order.has_free_return(booking, Time::now()),
            refund_due: order.refund_after_ride(booking),
            refund_unknown: order.unknown_loss(booking) > 0,
            tickets,
        })
    }
}
