//! The one function that makes tickets follow the cluster. It is pure; `sync.rs` calls it.

use std::collections::{BTreeMap, HashMap, HashSet};

use base::money;
use base::time::Time;
use client_sdk::ids::HoldId;
use unicode_normalization::UnicodeNormalization as _;

use super::bookings::{Booking, BookingStatus, TRANSFERRED};
use super::change::{Change, Effect};
use super::events::EventKind;
use super::notices::Notice;
use super::repayment::Retained;
use super::ride::Ride;
use super::split::SeatChange;
use super::tickets::{self, Ticket, TicketState};
use crate::catalog::seat_labels::SeatLabels;

const ALL_CANCELLED: &str = "the operator cancelled the booking";
const SHOW_CANCELLED: &str = "the show was cancelled";
const TRIP_CANCELLED: &str = "the trip was cancelled";
const PLACES_CANCELLED: &str = "the operator cancelled part of the booking";
const LOST_IN_RESTORE: &str = "the booking was lost when the operator corrected a mistake";
/// A restored database cannot tell whether the buyer or the operator gave the places up.
const GIVEN_UP: &str = "the places had been returned, exchanged or cancelled";
/// Passengers who have checked in wait out a shorter delay. After this one they come again.
const POSTPONEMENT_S: u32 = 6 * 3600;

/// What the cluster has of one booking.
pub(super) struct Observation {
    pub(super) hold: Hold,
    /// The booking's own if its stops or its trip are gone. A live hold's has its seats' labels.
    pub(super) ride: Ride,
    /// Those of its seats that were cancelled rather than swapped, oldest first, as far as known.
    pub(super) cancelled_seats: Vec<String>,
    pub(super) is_event: bool,
    /// When the places were lost, if the feed has reported that, and otherwise now.
    pub(super) at: Time,
    /// Whether the shop itself may have cancelled the places, for an action that it has lost.
    pub(super) is_database_in_doubt: bool,
}

pub(super) enum Hold {
    Live {
        places: Vec<Place>,
        seat_changes: Vec<SeatChange>,
        from_stop: u16,
        to_stop: u16,
    },
    Transferred,
    Cancelled,
    TripCancelled {
        explanation: Option<String>,
    },
    TripDeleted,
    /// Its trip was deleted, and a restore has brought the trip back without it.
    LostInRestore,
    /// Nothing reports an end. The hold has expired, its trip is archived, or the cluster is a
    /// restored or a wrong one.
    Missing,
}

#[derive(Clone)]
pub(super) struct Place {
    /// `None` for general admission.
    pub(super) seat: Option<String>,
    /// `None` if the zone has no price, or the seat is one of an earlier vehicle.
    pub(super) zone: Option<String>,
}

impl Change {
    /// Voids, reissues, refunds and announces whatever differs from the cluster. A second call
    /// with the same observation changes nothing.
    pub(super) fn follow(&mut self, id: HoldId, seen: &Observation) {
        let Some(old) = self.order.booking(id).ok().filter(|it| !it.has_ended()).cloned() else {
            return;
        };
        let whole = if seen.is_event { SHOW_CANCELLED } else { TRIP_CANCELLED };
        let cancelled = |whole_trip, explanation| Notice::Cancelled { whole_trip, explanation };
        let is_ticketed = old.status == BookingStatus::Confirmed;
        let (reason, notice) = match &seen.hold {
            &Hold::Live { ref places, ref seat_changes, from_stop, to_stop } => {
                let ride = seen.ride.clone();
                let seat_changes = seat_changes.clone();
                let new = Booking { from_stop, to_stop, ride, seat_changes, ..old.clone() };
                if is_ticketed {
                    return self.move_tickets(old, new, places, seen);
                }
                return self.move_reservation(&old, new, places, seen);
            }
            Hold::Missing => return,
            // A ride that has taken place stays paid.
            _ if is_ticketed && seen.ride.is_over(seen.at) => return,
            // Deleting a trip that has left only clears it away.
            Hold::TripDeleted if is_ticketed && seen.ride.has_started(seen.at) => return,
            // The ride had begun before the deletion, and has ended since.
            Hold::LostInRestore
                if seen.ride.has_started(seen.at) && seen.ride.is_over(self.now) =>
            {
                return;
            }
            Hold::LostInRestore => {
                self.list_if_checked_in(&old);
                (LOST_IN_RESTORE, Notice::voided(&old, LOST_IN_RESTORE))
            }
            Hold::TripDeleted => (whole, cancelled(true, None)),
            Hold::TripCancelled { explanation } => (whole, cancelled(true, explanation.clone())),
            Hold::Cancelled if is_ticketed && seen.is_database_in_doubt => {
                (GIVEN_UP, Notice::voided(&old, GIVEN_UP))
            }
            Hold::Cancelled => (ALL_CANCELLED, cancelled(false, None)),
            Hold::Transferred => (TRANSFERRED, Notice::voided(&old, TRANSFERRED)),
        };
        if !old.is_unpaid() && !old.is_open_exchange() {
            self.effects.push(Effect::Announce(id, notice));
        }
        self.cancel(Some(id), reason);
    }

    /// A booking that has lost some places while it is unpaid stays as it was priced, as does an
    /// exchange. Neither can then be confirmed.
    fn move_reservation(
        &mut self,
        old: &Booking,
        mut new: Booking,
        places: &[Place],
        seen: &Observation,
    ) {
        let priced = tickets::issue(old);
        let (kept, mut lost) =
            assign(priced.clone(), places, 0, &seen.cancelled_seats, seen.is_database_in_doubt);
        if (old.is_unpaid() || old.is_open_exchange()) && !lost.is_empty() {
            return;
        }
        if kept != priced {
            tickets::summarize(&mut new, &kept);
        }
        self.void(old, &kept, &mut lost, seen);
        self.replace(new);
    }

    fn move_tickets(
        &mut self,
        old: Booking,
        mut new: Booking,
        places: &[Place],
        seen: &Observation,
    ) {
        let live =
            Vec::from_iter(self.order.tickets_of(old.id).filter(|it| !it.is_void()).cloned());
        // A seat can come back through a swap, and then has an earlier ticket's cancellation.
        let mut cancelled = seen.cancelled_seats.clone();
        for void in self.order.tickets_of(old.id).filter(|ticket| ticket.is_void()) {
            if let Some(at) = cancelled.iter().position(|seat| Some(seat) == void.seat.as_ref()) {
                cancelled.remove(at);
            }
        }
        let (places, returned) = self.with_returned_seats_last(&old, places);
        let renamed = with_present_names(&live, &old.ride.seat_labels, &places, seen);
        let (mut kept, mut lost) =
            assign(renamed, &places, returned, &cancelled, seen.is_database_in_doubt);
        if !lost.is_empty() && new.ride.is_over(seen.at) {
            kept = live.clone();
            lost = Vec::new();
        }
        if kept.is_empty() {
            let notice = Notice::Cancelled { whole_trip: false, explanation: None };
            self.effects.push(Effect::Announce(old.id, notice));
            return self.cancel(Some(old.id), ALL_CANCELLED);
        }
        if kept != live {
            tickets::summarize(&mut new, &kept);
        }
        for ticket in &mut kept {
            let came_for = ticket.scan.as_ref().and_then(|scan| scan.starts_at);
            if came_for.is_some_and(|at| new.ride.starts_at >= Some(at.plus_s(POSTPONEMENT_S))) {
                ticket.undo_check_in();
            }
        }
        self.void(&old, &kept, &mut lost, seen);
        let stayed =
            live.into_iter().filter(|it| lost.binary_search_by_key(&it.id, |it| it.id).is_err());
        let former_seats = Vec::from_iter(stayed.filter_map(|ticket| ticket.seat));
        let mut updated = BTreeMap::from_iter(kept.into_iter().chain(lost).map(|it| (it.id, it)));
        for ticket in &mut self.order.tickets {
            if let Some(new) = updated.remove(&ticket.id) {
                *ticket = new;
            }
        }
        new.ride.seat_labels = self.labels_of_tickets(&old, &places, &seen.ride.seat_labels);
        let former_texts = former_texts(&old, &new, &former_seats);
        if new != old {
            self.effects.push(Effect::RenderTickets(old.id));
        }
        // Another seating plan matters to an event's visitors only if their seats move.
        let swapped = old.ride.was_swapped_for(&new.ride) && !seen.is_event;
        let rerouted = has_other_end(&old, &new);
        if rerouted {
            self.update_shortened_issue(&new);
        }
        let matters = swapped
            || former_seats != new.seats
            || former_texts != new.ride.seat_labels.texts(&new.seats)
            || !old.changes_like(&new)
            || !old.ride.has_times_of(&new.ride)
            || old.ride.venue != new.ride.venue;
        let is_past = old.ride.is_over(self.now) && new.ride.is_over(self.now);
        // A buyer who was set down early is told even afterwards.
        if rerouted || matters && !is_past {
            let later_seats = new.seat_changes.iter().map(|it| &it.seats);
            let changes_moved = later_seats.ne(old.seat_changes.iter().map(|it| &it.seats));
            let former = old.ride.into();
            let notice = Notice::Changed { former, former_texts, swapped, changes_moved, rerouted };
            self.effects.push(Effect::Announce(old.id, notice));
        }
        self.replace(new);
        self.end_stale_exchanges();
    }

    /// A ticket that has none of the hold's `places` keeps the label that it had.
    fn labels_of_tickets(&self, old: &Booking, places: &[Place], held: &SeatLabels) -> SeatLabels {
        let tickets = || self.order.tickets_of(old.id);
        let mut labels = old.ride.seat_labels.only(tickets().filter_map(|it| it.seat.as_ref()));
        let names = places.iter().filter_map(|place| place.seat.as_ref());
        let names: HashSet<String> = names.map(|seat| seat.nfc().collect()).collect();
        let live = tickets().filter(|it| !it.is_void()).filter_map(|it| it.seat.as_ref());
        labels.copy(held, live.filter(|seat| names.contains(&String::from_iter(seat.nfc()))));
        labels
    }

    /// The seat of a returned ticket stays in the hold until a job frees it. Also counts those.
    fn with_returned_seats_last(&self, booking: &Booking, places: &[Place]) -> (Vec<Place>, usize) {
        let void = self.order.tickets_of(booking.id).filter(|ticket| ticket.is_void());
        let seats = void.filter_map(|ticket| ticket.seat.as_ref());
        let seats: HashSet<&String> = seats.filter(|seat| !booking.seats.contains(seat)).collect();
        let is_returned = |place: &Place| place.seat.as_ref().is_some_and(|it| seats.contains(it));
        let (returned, others): (Vec<_>, Vec<_>) = places.iter().cloned().partition(is_returned);
        let count = returned.len();
        ([others, returned].concat(), count)
    }

    fn void(
        &mut self,
        booking: &Booking,
        kept: &[Ticket],
        lost: &mut [Ticket],
        seen: &Observation,
    ) {
        if lost.is_empty() {
            return;
        }
        lost.iter_mut().for_each(|ticket| ticket.state = TicketState::Void);
        let mut part = booking.clone();
        tickets::summarize(&mut part, lost);
        self.log(EventKind::Cancelled, &part);
        let reason = if seen.is_database_in_doubt { GIVEN_UP } else { PLACES_CANCELLED };
        self.repay(&part, lost, Retained::default(), reason);
        // The cluster only counts standing places, so any unused ticket may have been meant.
        let is_standing = booking.seats.is_empty();
        let is_guess = is_standing && kept.iter().any(|it| it.state != TicketState::Used);
        let mut guessed = Vec::new();
        if is_guess {
            guessed.extend(lost.iter().map(|ticket| ticket.passenger));
            self.guess = Some(format!(
                "the shop has guessed which standing tickets were given up: \
                it voided {}, and kept {}",
                describe(lost, &booking.currency),
                describe(kept, &booking.currency)
            ));
        }
        let seats = part.ride.seat_labels.texts(&part.seats);
        let notice =
            Notice::Voided { seats, quantity: part.quantity, reason: reason.into(), guessed };
        self.effects.push(Effect::Announce(booking.id, notice));
    }
}

/// Whether the ride has been shortened, or a restore of its trip has undone that.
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

/// Such as "ticket 1 (40.00 EUR), tickets 2 to 4 (10.00 EUR)".
fn describe(tickets: &[Ticket], currency: &str) -> String {
    let runs = tickets.chunk_by(|a, b| a.price == b.price && a.id.number + 1 == b.id.number);
    let texts = runs.map(|run| {
        let first = &run[0];
        let price = money::format(first.price, currency).unwrap_or_default();
        match run {
            [_, .., last] => format!("tickets {} to {} ({price})", first.id.number, last.id.number),
            _ => format!("ticket {} ({price})", first.id.number),
        }
    });
    Vec::from_iter(texts).join(", ")
}

/// Whether [`Change::follow`] has ended the booking, because the cluster had.
pub(super) fn was_ended_by_cluster(booking: &Booking) -> bool {
    matches!(
        booking.end_reason.as_deref(),
        Some(ALL_CANCELLED | SHOW_CANCELLED | TRIP_CANCELLED | LOST_IN_RESTORE | GIVEN_UP)
    )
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

/// Gives each ticket the name that its seat has now. An edited hall can pass a name to another seat
/// of the same booking, so only the label tells which is the ticket's own.
fn with_present_names(
    tickets: &[Ticket],
    former: &SeatLabels,
    places: &[Place],
    seen: &Observation,
) -> Vec<Ticket> {
    let seats = places.iter().filter_map(|place| place.seat.as_ref());
    let names = seats.filter_map(|seat| Some((seen.ride.seat_labels.get(Some(seat))?, seat)));
    let names: HashMap<String, &String> = names.collect();
    let renamed = |ticket: &Ticket| {
        let name = former.get(ticket.seat.as_ref()).and_then(|label| names.get(&label));
        match name.filter(|name| ticket.seat.iter().any(|seat| seat.nfc().ne(name.nfc()))) {
            Some(&name) => Ticket { seat: Some(name.clone()), ..ticket.clone() },
            None => ticket.clone(),
        }
    };
    // Where two tickets then have one name, the one whose seat remains must come first.
    let mut tickets = Vec::from_iter(tickets);
    tickets.sort_by_cached_key(|it| {
        former.get(it.seat.as_ref()).is_none_or(|it| !names.contains_key(&it))
    });
    tickets.into_iter().map(renamed).collect()
}

/// Returns the tickets on their present places, and those without one, each sorted by number.
///
/// A ticket that was not `cancelled` keeps a seat that the booking still has. If there are too few
/// other places, unused tickets go first, and among those the dearest, which favours the buyer.
/// After a restore of the database the cheapest go first, so that a wrong guess refunds too little,
/// which staff can correct. The last `returned` places do not make up for a cancelled seat.
fn assign(
    tickets: Vec<Ticket>,
    places: &[Place],
    returned: usize,
    cancelled: &[String],
    is_database_in_doubt: bool,
) -> (Vec<Ticket>, Vec<Ticket>) {
    let missing = tickets.len().saturating_sub(places.len() - returned);
    let cancelled = &cancelled[..cancelled.len().min(missing)];
    let is_cancelled = |it: &Ticket| it.seat.as_ref().is_some_and(|seat| cancelled.contains(seat));
    let (mut lost, tickets): (Vec<_>, Vec<_>) = tickets.into_iter().partition(is_cancelled);
    let name = |seat: &Option<String>| seat.as_ref().map(|seat| String::from_iter(seat.nfc()));
    let named = places.iter().zip(0..).filter_map(|(place, at)| Some((name(&place.seat)?, at)));
    let positions: HashMap<String, usize> = named.collect();
    let mut vacant = Vec::from_iter(places.iter().map(Some));
    let mut kept = Vec::new();
    let mut others = Vec::new();
    for ticket in tickets {
        match name(&ticket.seat).and_then(|seat| vacant[*positions.get(&seat)?].take()) {
            Some(place) => {
                kept.push(Ticket { zone: place.zone.clone().unwrap_or(ticket.zone), ..ticket })
            }
            None => others.push(ticket),
        }
    }
    others.sort_by_key(|ticket| {
        let is_unused = ticket.state != TicketState::Used;
        // A free ticket has no refund, so staff would get no issue that names the guess.
        let is_cheapest_first = is_database_in_doubt && ticket.seat.is_none();
        let rank = match ticket.price {
            0 if is_cheapest_first => i64::MIN,
            price if is_cheapest_first => -price,
            price => price,
        };
        (is_unused, rank)
    });
    lost.extend(others.split_off(others.len().min(places.len() - kept.len())));
    others.sort_by_key(|ticket| ticket.id);
    for (ticket, place) in others.into_iter().zip(vacant.into_iter().flatten().cloned()) {
        kept.push(Ticket { seat: place.seat, zone: place.zone.unwrap_or(ticket.zone), ..ticket });
    }
    kept.sort_by_key(|ticket| ticket.id);
    lost.sort_by_key(|ticket| ticket.id);
    (kept, lost)
}
