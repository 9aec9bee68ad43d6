//! Once an exchange has settled, exactly one of its sides is booked: either all its new places were
//! confirmed and all its old ones cancelled, or none were. That holds at the end of a run, and in
//! every backup once its bundles have been recovered.
//!
//! An exchange is never confirmed if one of its old bookings has lost places since its hold. So of
//! two exchanges that compete for a booking, at most one succeeds.

use std::collections::{BTreeMap, BTreeSet};

use actors::feed::FeedChange;
use actors::ids::{HoldId, TripId};
use actors::seat_map::{ChangeKind, Reply};

use super::bookings::booking_of;
use super::exchanges::replaced_by;
use super::{Event, Invariant, Observation, Subject};

type Booking = (TripId, HoldId);

#[derive(Default)]
pub(super) struct ExchangeSides {
    exchanges: Exchanges,
}

#[derive(Clone, Default)]
struct Exchanges(BTreeMap<HoldId, Exchange>);

#[derive(Clone, Debug, Default)]
struct Exchange {
    new_trips: BTreeSet<TripId>,
    old_bookings: BTreeSet<Booking>,
    /// The trips of both sides that have granted its part.
    held_on: BTreeSet<TripId>,
    confirmed_on: BTreeSet<TripId>,
    replaced: BTreeSet<Booking>,
    /// The old bookings of which something else has cancelled places since the hold.
    outdated: BTreeSet<Booking>,
}

impl Invariant for ExchangeSides {
    fn name(&self) -> &'static str {
        "exchange_sides"
    }

    fn demands(&self) -> &'static str {
        "exactly one side of a settled exchange is booked, also in every backup"
    }

    fn subject(&self) -> Subject {
        Subject::Trip
    }

    fn unit(&self) -> &'static str {
        Observation::EXCHANGES
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        match *observation {
            Observation::ExchangeRequested { bundle, trips, replaces } => {
                let exchange = self.exchanges.0.entry(bundle).or_default();
                exchange.new_trips.extend(trips.iter().cloned());
                exchange.old_bookings.extend(replaces.iter().map(|it| (it.trip.clone(), it.hold)));
                Ok(())
            }
            Observation::Emitted { trip, change } => self.exchanges.apply(trip, change),
            Observation::BackupRecovered { changes } => {
                let mut restored = self.exchanges.clone();
                let applied = changes.iter().try_for_each(|it| restored.apply(&it.trip, it));
                applied.and_then(|()| restored.check()).map_err(|why| format!("in a backup, {why}"))
            }
            Observation::Settled => self.exchanges.check(),
            _ => Ok(()),
        }
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        if let Event::Decided { trip, outcome: Ok(Reply::Held(grant)), .. } = event
            && let Some(exchange) = self.exchanges.0.get_mut(&grant.hold)
        {
            exchange.held_on.insert((*trip).clone());
        }
        Ok(())
    }
}

impl Exchanges {
    fn apply(&mut self, trip: &TripId, change: &FeedChange) -> Result<(), String> {
        let Some(id) = booking_of(change) else { return Ok(()) };
        match change.change.kind {
            ChangeKind::Confirmed | ChangeKind::Reacquired => {
                self.0.entry(id).and_modify(|it| _ = it.confirmed_on.insert(trip.clone()));
                Ok(())
            }
            ChangeKind::Cancelled => self.cancel(&(trip.clone(), id), replaced_by(change)),
            _ => Ok(()),
        }
    }

    /// Enters the cancel of any places of a booking, and the exchange that has made it.
    fn cancel(&mut self, booking: &Booking, cause: Option<HoldId>) -> Result<(), String> {
        let (trip, old) = booking;
        for (id, other) in &mut self.0 {
            let is_waiting = other.held_on.contains(trip) && other.old_bookings.contains(booking);
            if is_waiting && cause != Some(*id) {
                other.outdated.insert(booking.clone());
            }
        }
        let Some(id) = cause else { return Ok(()) };
        let exchange = self.0.entry(id).or_default();
        exchange.replaced.insert(booking.clone());
        if !exchange.old_bookings.contains(booking) {
            return Err(format!("trip {trip}: exchange {id} was not asked to replace {old}"));
        } else if exchange.outdated.contains(booking) {
            return Err(format!("trip {trip}: exchange {id} replaces {old}, which has changed"));
        }
        Ok(())
    }

    fn check(&self) -> Result<(), String> {
        for (id, it) in &self.0 {
            let has_old_side = it.confirmed_on.is_empty() && it.replaced.is_empty();
            let has_new_side = it.confirmed_on == it.new_trips && it.replaced == it.old_bookings;
            if !has_old_side && !has_new_side {
                return Err(format!("exchange {id} is half done: {it:?}"));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariant::fixture::id;
    use crate::trips::trip_id;

    #[test]
    fn two_exchanges_that_were_held_for_one_booking_cannot_both_replace_it() {
        let booking = (trip_id(1), HoldId::from(id(2)));
        let held = Exchange {
            old_bookings: [booking.clone()].into(),
            held_on: [trip_id(1)].into(),
            ..Exchange::default()
        };
        let [one, other, stranger] = [3, 4, 5].map(|number| HoldId::from(id(number)));
        let mut exchanges = Exchanges([(one, held.clone()), (other, held)].into());
        exchanges.cancel(&booking, Some(one)).unwrap();
        assert!(exchanges.cancel(&booking, Some(other)).unwrap_err().contains("has changed"));
        assert!(exchanges.cancel(&booking, Some(stranger)).unwrap_err().contains("not asked"));
    }
}
