//! Notes how a live booking differs from what was sold, while its tickets follow the cluster. It
//! is pure.

use std::collections::BTreeMap;

use unicode_normalization::UnicodeNormalization as _;

use super::{BookedRide, Disruption, Group, Service, Stretch};
use crate::orders::assignment::Place;
use crate::orders::bookings::Booking;
use crate::orders::tickets::Ticket;

/// What the cluster says about the ride of a live hold. The default is a ride as it was sold.
#[derive(Default)]
pub(in crate::orders) struct RideState {
    pub(in crate::orders) is_shortened: bool,
    /// The name of the stop that it was sold from, if it begins elsewhere.
    pub(in crate::orders) booked_from: Option<String>,
    pub(in crate::orders) has_no_legs: bool,
    pub(in crate::orders) is_trip_cancelled: bool,
    pub(in crate::orders) is_displaced: bool,
    pub(in crate::orders) signature: Option<u64>,
    /// How many of its legs lie behind the trip.
    pub(in crate::orders) past_legs: usize,
    /// The trip's present and former zones. Empty unless an update can have moved the booking to
    /// another one: a passenger who is only swapped to another seat keeps the price.
    pub(in crate::orders) zones: BTreeMap<String, Zone>,
    /// Staff were asked about a missing fare. A price that comes later must not refund it again.
    pub(in crate::orders) are_fares_left_to_staff: bool,
}

pub(in crate::orders) struct Zone {
    /// The ordinary fare for the ride. `None` if the zone has none.
    pub(in crate::orders) fare: Option<i64>,
    pub(in crate::orders) former_names: Vec<String>,
}

impl RideState {
    /// Whether `zone` is `earlier`, perhaps under a new name.
    pub(in crate::orders) fn is_same_zone(&self, earlier: &String, zone: &String) -> bool {
        earlier == zone || self.zones.get(zone).is_some_and(|it| it.former_names.contains(earlier))
    }

    /// What a place in `zone` is to a ticket. `before` is what the ticket has had so far.
    fn service(&self, booked: &String, zone: &String, before: &[Service]) -> Service {
        if self.is_same_zone(booked, zone) {
            return Service::AsBooked;
        }
        let agreed = before.iter().find_map(|service| match service {
            Service::OtherZone { zone: known, fare, booked_fare } => {
                self.is_same_zone(known, zone).then_some((*fare, *booked_fare))
            }
            _ => None,
        });
        match agreed {
            Some((fare, booked_fare)) => self.in_other_zone(booked, zone, fare, booked_fare),
            // No update has moved it.
            None if self.zones.is_empty() => Service::AsBooked,
            None => self.in_other_zone(booked, zone, self.fare(zone), self.fare(booked)),
        }
    }

    /// What a leg that lies behind the trip was to a ticket. Its zone may have got a price since.
    fn past_service(&self, booked: &String, recorded: &Service) -> Service {
        match recorded {
            Service::OtherZone { zone, fare, booked_fare } => {
                self.in_other_zone(booked, zone, *fare, *booked_fare)
            }
            other => other.clone(),
        }
    }

    /// Fills in the fares that were missing. A zone at the same fare is as good as the booked one.
    fn in_other_zone(
        &self,
        booked: &String,
        zone: &String,
        mut fare: Option<i64>,
        mut booked_fare: Option<i64>,
    ) -> Service {
        if !self.are_fares_left_to_staff {
            fare = fare.or_else(|| self.fare(zone));
            booked_fare = booked_fare.or_else(|| self.fare(booked));
        }
        if fare.is_some() && fare == booked_fare {
            return Service::AsBooked;
        }
        Service::OtherZone { zone: zone.clone(), fare, booked_fare }
    }

    fn fare(&self, zone: &String) -> Option<i64> {
        self.zones.get(zone)?.fare
    }
}

/// A ticket on its way to a new place.
pub(in crate::orders) struct Placed<'a> {
    /// As it was before, with the present name of its seat.
    pub(in crate::orders) before: Ticket,
    pub(in crate::orders) place: &'a Place,
}

impl Placed<'_> {
    fn has_same_seat(&self) -> bool {
        let seats = self.before.seat.as_ref().zip(self.place.seat.as_ref());
        seats.is_some_and(|(old, new)| old.nfc().eq(new.nfc()))
    }
}

pub(in crate::orders) struct Recorder<'a> {
    pub(in crate::orders) old: &'a Booking,
    pub(in crate::orders) state: &'a RideState,
    pub(in crate::orders) is_event: bool,
}

impl Recorder<'_> {
    /// Returns the tickets on their places, and gives `new` its disruption, if it has one.
    /// Unless they are `issued`, the tickets are numbered anew, with those that have a seat first.
    pub(in crate::orders) fn run(
        &self,
        new: &mut Booking,
        mut placed: Vec<Placed<'_>>,
        issued: bool,
    ) -> Vec<Ticket> {
        self.keep_zones(&mut placed);
        if !issued {
            placed.sort_by_key(|it| it.place.seat.is_none());
        }
        let mut groups = Vec::<Group>::new();
        let mut tickets = Vec::new();
        for (placed, position) in placed.iter().zip(1..) {
            let number = if issued { placed.before.id.number } else { position };
            let group = self.group(new, placed);
            let has_no_place = group.legs.iter().all(|it| *it == Service::NoPlace);
            let unchanged = if has_no_place { &group.booked_zone } else { &placed.before.zone };
            let zone = placed.place.zone.as_ref().unwrap_or(unchanged).clone();
            // A ticket keeps its own spelling of the name.
            let seat =
                if placed.has_same_seat() { &placed.before.seat } else { &placed.place.seat };
            let seat = seat.clone();
            tickets.push(Ticket { seat, zone, ..placed.before.clone() });
            let is_alike = |it: &&mut Group| {
                (&it.booked_zone, &it.legs, &it.places)
                    == (&group.booked_zone, &group.legs, &group.places)
            };
            match groups.iter_mut().find(is_alike) {
                Some(alike) => alike.numbers.push(number),
                None => groups.push(Group { numbers: vec![number], ..group }),
            }
        }
        new.ride.disruption = self.disruption(new, groups).map(Box::new);
        tickets
    }

    fn booked_zone<'a>(&'a self, ticket: &'a Ticket) -> &'a String {
        self.old.ride.booked_zone(ticket.id.number).unwrap_or(&ticket.zone)
    }

    /// An edited hall can put a seat into another zone. Its visitor still has what was sold.
    fn has_stayed_in_hall(&self, placed: &Placed<'_>) -> bool {
        self.is_event && placed.has_same_seat()
    }

    /// In a party with several zones, a ticket takes a place of its own zone from a ticket that has
    /// no claim to it.
    fn keep_zones(&self, placed: &mut [Placed<'_>]) {
        if self.state.zones.is_empty() {
            return;
        }
        let suits = |ticket: &Ticket, place: &Place| {
            let booked = self.booked_zone(ticket);
            place.zone.as_ref().is_some_and(|zone| self.state.is_same_zone(booked, zone))
        };
        let is_astray =
            |it: &Placed<'_>| !suits(&it.before, it.place) && !self.has_stayed_in_hall(it);
        let Some(first) = placed.first().map(|it| self.booked_zone(&it.before)) else { return };
        if placed.iter().all(|it| self.booked_zone(&it.before) == first) {
            return;
        }
        for own in 0..placed.len() {
            let is_wanted = |it: &Placed<'_>| is_astray(it) && suits(&placed[own].before, it.place);
            if is_astray(&placed[own])
                && let Some(other) = placed.iter().position(is_wanted)
            {
                (placed[own].place, placed[other].place) = (placed[other].place, placed[own].place);
            }
        }
    }

    fn group(&self, new: &Booking, placed: &Placed<'_>) -> Group {
        let Placed { before, place } = placed;
        let disruption = self.old.ride.disruption.as_ref();
        let earlier = disruption.and_then(|it| it.group_of(before.id.number));
        let earlier = earlier.map_or(&[][..], |group| &group.legs);
        let booked = self.booked_zone(before);
        let keeps_service = earlier.is_empty() && self.has_stayed_in_hall(placed);
        let in_zone = |zone: Option<&String>| match zone {
            Some(zone) if !keeps_service => self.state.service(booked, zone, earlier),
            _ => Service::AsBooked,
        };
        let on_leg = |(index, leg): (usize, u16)| {
            let stretch = place.stretches.iter().find(|it| it.from_stop <= leg && leg < it.to_stop);
            match stretch {
                _ if self.state.has_no_legs => Service::NoPlace,
                Some(stretch) if !stretch.has_place() => Service::NoPlace,
                // A booking that moves under way has its new place for the whole ride.
                _ if index < self.state.past_legs => {
                    let past = |recorded| self.state.past_service(booked, recorded);
                    earlier.get(index).map_or(Service::AsBooked, past)
                }
                Some(stretch) => in_zone(stretch.zone.as_ref()),
                None => in_zone(place.zone.as_ref()),
            }
        };
        let legs = Vec::from_iter((new.from_stop..new.to_stop).enumerate().map(on_leg));
        let is_as_booked = !legs.iter().any(|it| matches!(it, Service::OtherZone { .. }));
        let present_zone = if is_as_booked { place.zone.as_ref() } else { None };
        let booked_zone = present_zone.unwrap_or(booked).clone();
        // A seat of an earlier vehicle has no zone.
        let with_zone = |stretch: &Stretch| {
            let zone = stretch.zone.clone().or(stretch.seat.as_ref().map(|_| booked_zone.clone()));
            Stretch { zone, ..stretch.clone() }
        };
        let places = if self.state.signature.is_some() {
            place.stretches.iter().map(with_zone).collect()
        } else {
            Vec::new()
        };
        Group { numbers: Vec::new(), booked_zone, legs, places }
    }

    fn disruption(&self, new: &Booking, groups: Vec<Group>) -> Option<Disruption> {
        let Self { old, state, .. } = *self;
        let earlier = old.ride.disruption.as_deref();
        let booked = earlier.and_then(|it| it.booked.clone()).unwrap_or_else(|| BookedRide {
            origin: old.ride.origin.name.clone(),
            destination: old.ride.destination.name.clone(),
            legs: old.to_stop - old.from_stop,
            ends_at: old.ride.ends_at,
            is_left_to_staff: old.ride.booked_to.is_some(),
        });
        // A booking that reconciliation has made again was never longer in the cluster.
        let stays_short = old.ride.has_lost_legs() && old.ride.has_stops_of(&new.ride);
        let has_booked_stops = (&booked.origin, &booked.destination)
            == (&new.ride.origin.name, &new.ride.destination.name);
        let is_short = (state.is_shortened || stays_short) && !has_booked_stops;
        // An update can add stops while it takes others away.
        let lost_legs = booked.legs.saturating_sub(new.to_stop - new.from_stop).max(1);
        let lost_legs = if is_short && !booked.is_left_to_staff { lost_legs } else { 0 };
        let booked_from = if stays_short { old.ride.booked_from().cloned() } else { None };
        let disruption = Disruption {
            booked: (lost_legs > 0 || state.has_no_legs).then_some(booked),
            booked_from: state.booked_from.clone().or(booked_from),
            lost_legs,
            has_legs: !state.has_no_legs,
            is_trip_cancelled: state.is_trip_cancelled,
            is_displaced: state.is_displaced,
            signature: state.signature,
            groups,
        };
        let differs = disruption.lost_legs > 0
            || disruption.booked_from.is_some()
            || disruption.signature.is_some()
            || disruption.services().any(|it| *it != Service::AsBooked);
        differs.then_some(disruption)
    }
}
