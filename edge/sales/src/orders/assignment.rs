//! Decides which of a booking's tickets gets which of its hold's places. It is pure.

use std::collections::HashMap;

use unicode_normalization::UnicodeNormalization as _;

use super::disruption::Stretch;
use super::disruption::record::Placed;
use super::follow::Observation;
use super::tickets::{Ticket, TicketState};
use crate::catalog::seat_labels::SeatLabels;

/// What one passenger has.
#[derive(Clone, Default)]
pub(super) struct Place {
    /// At the start of the ride. `None` for general admission, and without a place there.
    pub(super) seat: Option<String>,
    /// Of the first place. `None` without any, or if the seat is one of an earlier vehicle.
    pub(super) zone: Option<String>,
    /// Empty unless the cluster says that the ride differs from what was sold.
    pub(super) stretches: Vec<Stretch>,
}

/// Gives each ticket the name that its seat has now. An edited hall can pass a name to another seat
/// of the same booking, so only the label tells which is the ticket's own.
pub(super) fn with_present_names(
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

/// Returns the tickets with their present places, and those without one, each sorted by number.
///
/// A ticket that was not `cancelled` keeps a seat that the booking still has. If there are too few
/// other places, unused tickets go first, and among those the dearest, which favours the buyer.
/// After a restore of the database the cheapest go first, so that a wrong guess refunds too little,
/// which staff can correct. The last `returned` places do not make up for a cancelled seat.
pub(super) fn assign<'a>(
    tickets: Vec<Ticket>,
    places: &'a [Place],
    returned: usize,
    cancelled: &[String],
    is_database_in_doubt: bool,
) -> (Vec<Placed<'a>>, Vec<Ticket>) {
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
            Some(place) => kept.push(Placed { before: ticket, place }),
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
    for (before, place) in others.into_iter().zip(vacant.into_iter().flatten()) {
        kept.push(Placed { before, place });
    }
    kept.sort_by_key(|placed| placed.before.id);
    lost.sort_by_key(|ticket| ticket.id);
    (kept, lost)
}
