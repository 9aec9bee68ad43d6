//! What has changed for the passengers of a booking, and whether its buyer is told. It is pure.

use std::collections::BTreeSet;

use base::time::Time;
use serde::Serialize;

use super::bookings::Booking;
use super::follow::Observation;
use super::ride::Ride;
use super::tickets::{self, Ticket};

#[derive(Serialize)]
pub(super) struct RenamedStop {
    former_name: String,
    name: String,
}

pub(super) struct TripChange {
    pub(super) former: Ride,
    /// What the buyer has read for the seats of the tickets that stay.
    pub(super) former_texts: Vec<String>,
    pub(super) swapped: bool,
    /// Whether the seats for a later part of the ride are other ones.
    pub(super) changes_moved: bool,
    /// The ride ends at another stop.
    pub(super) rerouted: bool,
    /// The ride begins at another stop.
    pub(super) has_other_start: bool,
    /// The ride's origin or destination under a new name, which may stand for another place.
    pub(super) renamed_stops: Vec<RenamedStop>,
    /// A passenger who lacked a place has one now, and nobody else lacks one.
    pub(super) seated: bool,
    /// The former and the present zones of the tickets that are in another one.
    pub(super) zones: [BTreeSet<String>; 2],
    has_other_seats: bool,
    /// Whether a ticket has gained, lost or changed a place that its seat does not show.
    has_other_places: bool,
}

impl TripChange {
    /// `before` and `after` are the tickets that stay valid, in the same order.
    pub(super) fn new(
        old: &Booking,
        new: &Booking,
        before: &[Ticket],
        after: &[Ticket],
        seen: &Observation,
    ) -> Self {
        let former_seats = tickets::seats(before);
        let later_seats = new.seat_changes.iter().map(|it| &it.seats);
        // A renumbered stop changes nothing for the passenger.
        let places = |ride: &Ride, ticket: &Ticket| {
            let all = ride.places_of(ticket.id.number).iter();
            Vec::from_iter(all.map(|it| (it.origin.clone(), it.text().cloned())))
        };
        let has_other_places =
            after.iter().any(|it| places(&old.ride, it) != places(&new.ride, it));
        let had_gap = after.iter().any(|it| old.ride.lacks_place(it.id.number));
        let mut zones = [BTreeSet::new(), BTreeSet::new()];
        for (before, after) in before.iter().zip(after) {
            // A zone that only has a new name is still the same class.
            if seen.state.is_same_zone(&before.zone, &after.zone) {
                continue;
            }
            zones[0].insert(before.zone.clone());
            zones[1].insert(after.zone.clone());
        }
        Self {
            former: old.ride.clone(),
            former_texts: former_texts(old, new, &former_seats),
            // Another seating plan matters to an event's visitors only if their seats move.
            swapped: old.ride.was_swapped_for(&new.ride) && !seen.is_event,
            changes_moved: new.has_plain_places()
                && old.has_plain_places()
                && later_seats.ne(old.seat_changes.iter().map(|it| &it.seats)),
            rerouted: has_other_end(old, new),
            has_other_start: has_other_start(old, new),
            renamed_stops: if seen.is_event { Vec::new() } else { renamed_stops(old, new) },
            seated: has_other_places && had_gap && !new.ride.is_displaced(),
            zones,
            has_other_seats: former_seats != new.seats,
            has_other_places,
        }
    }

    pub(super) fn matters(&self, old: &Booking, new: &Booking, now: Time) -> bool {
        // A buyer who was set down early or left behind is told even afterwards.
        if self.rerouted || old.ride.is_served() != new.ride.is_served() {
            return true;
        }
        let is_past = old.ride.is_over(now) && new.ride.is_over(now);
        let has_other_class = !self.zones[0].is_empty()
            && (old.ride.disruption.is_some() || new.ride.disruption.is_some());
        let differs = self.swapped
            || self.has_other_seats
            || self.has_other_places
            || self.has_other_start
            || !self.renamed_stops.is_empty()
            || has_other_class
            || self.former_texts != new.ride.seat_labels.texts(&new.seats)
            || !old.changes_like(new)
            || !old.ride.has_times_of(&new.ride)
            || old.ride.venue != new.ride.venue;
        differs && !is_past
    }
}

/// Leaves out a change of case or punctuation, and the new stops of a shortened ride.
fn renamed_stops(old: &Booking, new: &Booking) -> Vec<RenamedStop> {
    let letters = |name: &str| name.to_lowercase().replace(|c: char| !c.is_alphanumeric(), "");
    let ends = [
        (&old.ride.origin, &new.ride.origin, has_other_start(old, new)),
        (&old.ride.destination, &new.ride.destination, has_other_end(old, new)),
    ];
    let mut renamed = Vec::new();
    for (before, after, is_other_stop) in ends {
        if !is_other_stop && letters(&before.name) != letters(&after.name) {
            renamed
                .push(RenamedStop { former_name: before.name.clone(), name: after.name.clone() });
        }
    }
    renamed
}

fn has_other_start(old: &Booking, new: &Booking) -> bool {
    let is_shortened = old.ride.booked_from().is_some() || new.ride.booked_from().is_some();
    is_shortened && old.ride.origin.name != new.ride.origin.name
}

/// Whether the ride has been shortened, or has got its destination back.
fn has_other_end(old: &Booking, new: &Booking) -> bool {
    let is_shortened = new.ride.booked_to.is_some();
    if old.ride.booked_to.is_some() != is_shortened {
        return true;
    }
    // A renamed stop keeps its index, and a renumbered one its name.
    is_shortened
        && old.to_stop != new.to_stop
        && old.ride.destination.name != new.ride.destination.name
}

/// What the buyer has read for these seats. A seat that only gains or loses its label counts as
/// unchanged, and so has its present text.
fn former_texts(old: &Booking, new: &Booking, seats: &[String]) -> Vec<String> {
    let label = |booking: &Booking, seat: &String| booking.ride.seat_labels.get(Some(seat));
    let text = |seat: &String| match (label(old, seat), label(new, seat)) {
        (Some(_), None) if new.seats.contains(seat) => seat.clone(),
        (former, now) => former.or(now).unwrap_or_else(|| seat.clone()),
    };
    seats.iter().map(text).collect()
}
