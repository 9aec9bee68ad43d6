//! The one function that makes tickets follow the cluster. It is pure; `sync.rs` calls it.

use std::collections::{BTreeMap, HashSet};

use base::money;
use base::time::Time;
use client_sdk::ids::HoldId;
use unicode_normalization::UnicodeNormalization as _;

use super::assignment::{Place, assign, with_present_names};
use super::bookings::{Booking, BookingStatus, TRANSFERRED};
use super::change::{Change, Effect};
use super::disruption::record::{Placed, Recorder, RideState};
use super::events::EventKind;
use super::issues::questions::Question;
use super::notices::Notice;
use super::repayment::Retained;
use super::ride::Ride;
use super::split::SeatChange;
use super::tickets::{self, Ticket, TicketState};
use super::trip_change::TripChange;
use crate::catalog::seat_labels::SeatLabels;

const ALL_CANCELLED: &str = "the operator cancelled the booking";
const SHOW_CANCELLED: &str = "the show was cancelled";
const TRIP_CANCELLED: &str = "the trip was cancelled";
const PLACES_CANCELLED: &str = "the operator cancelled part of the booking";
const LOST_IN_RESTORE: &str = "the booking was lost when the operator restored the trip's data";
/// A restored database cannot tell whether the buyer or the operator gave the places up.
const GIVEN_UP: &str = "the places had been returned, exchanged or cancelled";

/// What the cluster has of one booking.
pub(super) struct Observation {
    pub(super) hold: Hold,
    /// The booking's own if its stops or its trip are gone. A live hold's has its seats' labels.
    pub(super) ride: Ride,
    /// Those of its seats that were cancelled rather than swapped, oldest first, as far as known.
    pub(super) cancelled_seats: Vec<String>,
    /// How a live hold differs from what was sold.
    pub(super) state: RideState,
    pub(super) is_event: bool,
    /// When the places were lost, if the feed has reported that, and otherwise now.
    pub(super) at: Time,
    /// Whether the shop itself may have cancelled the places, for an action that it has lost.
    pub(super) is_database_in_doubt: bool,
}

pub(super) enum Hold {
    Live {
        /// One for each member of the party, also for those who have no place.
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

impl Observation {
    pub(super) fn recorder<'a>(&'a self, old: &'a Booking) -> Recorder<'a> {
        Recorder { old, state: &self.state, is_event: self.is_event }
    }
}

impl Change {
    /// Voids, reissues, refunds and announces whatever differs from the cluster. A second call
    /// with the same observation changes nothing.
    pub(super) fn follow(&mut self, id: HoldId, seen: &Observation) {
        let Ok(old) = self.order.booking(id).cloned() else { return };
        if old.has_ended() {
            return self.follow_ended(&old, seen);
        }
        let whole = if seen.is_event { SHOW_CANCELLED } else { TRIP_CANCELLED };
        let cancelled = |whole_trip, explanation| Notice::Cancelled { whole_trip, explanation };
        let is_ticketed = old.status == BookingStatus::Confirmed;
        let (reason, notice) = match &seen.hold {
            &Hold::Live { ref places, ref seat_changes, from_stop, to_stop } => {
                let ride = seen.ride.clone();
                let seat_changes = seat_changes.clone();
                let new = Booking { from_stop, to_stop, ride, seat_changes, ..old.clone() };
                if is_ticketed {
                    // A restore of the trip can have brought it back.
                    let gone = [Question::CancelledAfterRide, Question::DeletedUnderWay];
                    self.withdraw_questions(id, &gone);
                    return self.move_tickets(old, new, places, seen);
                }
                return self.move_reservation(&old, new, places, seen);
            }
            Hold::Missing => return,
            // The cancellation may clear it away, or say that it was not served.
            Hold::Cancelled if is_ticketed && seen.ride.is_over(seen.at) => {
                return self.ask_staff(&old, Question::CancelledAfterRide, old.amount);
            }
            // A ride that has taken place stays paid.
            _ if is_ticketed && seen.ride.is_over(seen.at) => return,
            Hold::TripDeleted if is_ticketed && seen.ride.has_started(seen.at) => {
                // Without an end time, nothing suggests that the deletion has cut the ride short.
                if seen.ride.ends_at.is_some() {
                    self.ask_staff(&old, Question::DeletedUnderWay, old.amount);
                }
                return;
            }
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
            Hold::Transferred => return self.follow_transfer(&old),
        };
        if !old.is_unpaid() && !old.is_open_exchange() {
            self.effects.push(Effect::Announce(id, notice));
        }
        self.cancel(Some(id), reason);
    }

    /// The places stay sold, so their money stays too, unless staff refund it.
    fn follow_transfer(&mut self, old: &Booking) {
        if old.is_unpaid() || old.is_open_exchange() {
            return self.cancel(Some(old.id), TRANSFERRED);
        }
        self.effects.push(Effect::Announce(old.id, Notice::voided(old, TRANSFERRED)));
        if old.status != BookingStatus::Confirmed {
            // An order without tickets ends whole, and the shop cannot keep its money as a sale.
            let known = self.order.refunds.len();
            self.cancel(Some(old.id), TRANSFERRED);
            let detail = format!(
                "booking {} was transferred before it had tickets, and its places stay sold; \
                withhold the refund unless the new owner has paid you for them",
                old.id
            );
            return self.leave_refunds_to_staff(known, &detail);
        }
        let price = Retained { fee: old.amount, ..Retained::default() };
        self.end_booking(old.clone(), BookingStatus::Cancelled, price, TRANSFERRED);
        self.end_stale_exchanges();
        self.ask_staff(old, Question::Transferred, old.amount);
    }

    /// Only a transferred booking still has places and money that can part.
    fn follow_ended(&mut self, old: &Booking, seen: &Observation) {
        let has_lost_places =
            matches!(seen.hold, Hold::Cancelled | Hold::TripCancelled { .. } | Hold::TripDeleted);
        if old.was_transferred() && has_lost_places && !seen.ride.is_over(seen.at) {
            self.ask_again_after_transfer(old);
        }
    }

    /// A booking that was partly cancelled while it is unpaid stays as it was priced, as does an
    /// exchange. Neither can then be confirmed.
    fn move_reservation(
        &mut self,
        old: &Booking,
        mut new: Booking,
        places: &[Place],
        seen: &Observation,
    ) {
        let priced = tickets::issue(old);
        let (placed, mut lost) =
            assign(priced.clone(), places, 0, &seen.cancelled_seats, seen.is_database_in_doubt);
        if (old.is_unpaid() || old.is_open_exchange()) && !lost.is_empty() {
            return;
        }
        let kept = seen.recorder(old).run(&mut new, placed, false);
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
        let live = self.order.live_tickets(&old);
        let (places, returned) = self.ordered_places(&old, places, seen);
        let (placed, mut lost) = self.assign_tickets(&old, &places, returned, seen);
        let mut kept = if !lost.is_empty() && new.ride.is_over(seen.at) {
            lost.clear();
            new.ride.disruption.clone_from(&old.ride.disruption);
            live.clone()
        } else {
            seen.recorder(&old).run(&mut new, placed, true)
        };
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
            if tickets::is_postponed(came_for, new.ride.starts_at) {
                ticket.undo_check_in();
            }
        }
        self.void(&old, &kept, &mut lost, seen);
        let stayed =
            live.into_iter().filter(|it| lost.binary_search_by_key(&it.id, |it| it.id).is_err());
        let stayed = Vec::from_iter(stayed);
        let mut updated = BTreeMap::from_iter(kept.into_iter().chain(lost).map(|it| (it.id, it)));
        for ticket in &mut self.order.tickets {
            if let Some(new) = updated.remove(&ticket.id) {
                *ticket = new;
            }
        }
        new.ride.seat_labels = self.labels_of_tickets(&old, &places, &seen.ride.seat_labels);
        if new != old {
            self.effects.push(Effect::RenderTickets(old.id));
            self.schedule_compensation(&new);
        }
        let change = TripChange::new(&old, &new, &stayed, &self.order.live_tickets(&new), seen);
        if change.rerouted {
            self.update_shortened_issue(&new);
        }
        if change.matters(&old, &new, self.now) {
            self.effects.push(Effect::Announce(old.id, Notice::Changed(change.into())));
        }
        self.replace(new);
        self.end_stale_exchanges();
    }

    /// The live tickets of a confirmed booking whose places the cluster has taken.
    pub(super) fn tickets_without_place(&self, old: &Booking, seen: &Observation) -> Vec<Ticket> {
        match &seen.hold {
            Hold::Live { places, .. } => {
                let (places, returned) = self.ordered_places(old, places, seen);
                self.assign_tickets(old, &places, returned, seen).1
            }
            Hold::Cancelled | Hold::TripCancelled { .. } | Hold::TripDeleted => {
                self.order.live_tickets(old)
            }
            Hold::Transferred | Hold::LostInRestore | Hold::Missing => Vec::new(),
        }
    }

    /// Also counts the places of returned tickets, which come last.
    fn ordered_places(
        &self,
        old: &Booking,
        places: &[Place],
        seen: &Observation,
    ) -> (Vec<Place>, usize) {
        // A passenger who lacks a place takes over that of a returned ticket.
        match seen.state.signature {
            Some(_) => (places.to_vec(), 0),
            None => self.with_returned_seats_last(old, places),
        }
    }

    /// [Assigns](assign) the places to the booking's live tickets.
    fn assign_tickets<'a>(
        &self,
        old: &Booking,
        places: &'a [Place],
        returned: usize,
        seen: &Observation,
    ) -> (Vec<Placed<'a>>, Vec<Ticket>) {
        // A seat can come back through a swap, and then has an earlier ticket's cancellation.
        let mut cancelled = seen.cancelled_seats.clone();
        for void in self.order.tickets_of(old.id).filter(|ticket| ticket.is_void()) {
            if let Some(at) = cancelled.iter().position(|seat| Some(seat) == void.seat.as_ref()) {
                cancelled.remove(at);
            }
        }
        let live = self.order.live_tickets(old);
        let renamed = with_present_names(&live, &old.ride.seat_labels, places, seen);
        assign(renamed, places, returned, &cancelled, seen.is_database_in_doubt)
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
