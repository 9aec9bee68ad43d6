//! No double sale: at every log position a seat has at most one owner per leg, and all seats of a
//! grant were free.
//!
//! Ownership is tracked from the replies and the waitlist's offers, in a ledger that is independent
//! of the seat map. Replies do not say where an update moves a hold, so the ledger looks that up
//! and checks the new places.

use std::collections::BTreeMap;

use actors::ids::{HoldId, Legs, Timestamp, TripId};
use actors::seat_map::{Grant, Lateness, Places, Receipt, Reply, SeatMap};

use super::effects::Effects;
use super::offers::Offers;
use super::{Event, Invariant, Observation, Subject};

#[derive(Default)]
pub(super) struct OneOwner {
    trips: BTreeMap<TripId, Ledger>,
    offers: Offers,
    effects: Effects,
}

#[derive(Default)]
struct Ledger {
    /// Owner by seat and leg.
    owners: BTreeMap<(u32, u16), HoldId>,
    holds: BTreeMap<HoldId, Held>,
    /// Whether an update may have renumbered the places of expired holds.
    is_updated: bool,
}

#[derive(Clone)]
struct Held {
    places: Places,
    legs: Legs,
    deadline: Timestamp,
    sold: bool,
    /// Whether the hold currently owns its places.
    owns: bool,
    /// Whether they are those of an earlier vehicle, so that it occupies none.
    is_unseated: bool,
}

impl Invariant for OneOwner {
    fn name(&self) -> &'static str {
        "one_owner"
    }

    fn demands(&self) -> &'static str {
        "a seat has at most one owner on a leg at every log position"
    }

    fn subject(&self) -> Subject {
        Subject::Decision
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        self.offers.observe(observation);
        self.effects.observe(observation);
        if let Observation::Deciding { trip, credit_ms: credit_ms @ 1.., .. } = *observation {
            for held in self.trips.entry(trip.clone()).or_default().holds.values_mut() {
                held.deadline = held.deadline.plus_ms(credit_ms);
            }
        }
        Ok(())
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Decided { trip, position, command, outcome, map, .. } = event else {
            return Ok(());
        };
        let ledger = self.trips.entry((*trip).clone()).or_default();
        ledger.expire(map.view().clock());
        if map.is_removed() {
            return Ok(());
        }
        let reply = outcome.as_ref().ok().filter(|_| !map.was_replayed());
        let replies = reply.map(|reply| self.effects.of(command, reply)).unwrap_or_default();
        let done = ledger.follow(&self.offers, &replies, map);
        done.map_err(|what| format!("trip {} at {position}: {what}", trip.as_str()))
    }
}

impl Ledger {
    fn expire(&mut self, at: Timestamp) {
        let due = |held: &Held| held.owns && !held.sold && held.deadline <= at;
        let due: Vec<_> = self.holds.iter().filter(|(_, h)| due(h)).map(|(id, _)| *id).collect();
        due.into_iter().for_each(|id| self.give_back(id));
    }

    /// Enters one apply. There are no `replies` if the command changed nothing.
    fn follow(&mut self, offers: &Offers, replies: &[Reply], map: &SeatMap) -> Result<(), String> {
        offers.before.iter().try_for_each(|offer| self.grant(offer, false))?;
        replies.iter().try_for_each(|reply| self.book(reply, map))?;
        offers.after.iter().try_for_each(|offer| self.grant(offer, false))?;
        self.fits(map)
    }

    fn book(&mut self, reply: &Reply, map: &SeatMap) -> Result<(), String> {
        match reply {
            Reply::Held(grant) => self.grant(grant, false),
            Reply::Swapped(grant) => {
                let sold = self.owning(grant.hold)?.sold;
                self.give_back(grant.hold);
                self.grant(grant, sold)
            }
            Reply::Extended { hold, expires_at } | Reply::Paying { hold, expires_at } => {
                self.owning(*hold)?.deadline = *expires_at;
                Ok(())
            }
            Reply::Confirmed { hold, late, .. } => {
                if *late == Lateness::Reacquired {
                    if self.is_updated {
                        self.look_up(*hold, map)?;
                    }
                    self.take_again(*hold)?;
                }
                self.owning(*hold)?.sold = true;
                Ok(())
            }
            Reply::Released { hold } | Reply::Cancelled { hold, left: 0 } => {
                self.owning(*hold)?;
                self.give_back(*hold);
                Ok(())
            }
            Reply::Cancelled { hold, left } => {
                if let Places::Quantity { count, .. } = &mut self.owning(*hold)?.places {
                    *count = *left;
                }
                Ok(())
            }
            Reply::Managed(receipt) => self.reseat(receipt, map),
            _ => Ok(()),
        }
    }

    /// Follows a management command, which may end only as many holds as it reports.
    fn reseat(&mut self, receipt: &Receipt, map: &SeatMap) -> Result<(), String> {
        self.is_updated = true;
        let mut owners: Vec<_> =
            self.holds.iter().filter(|(_, held)| held.owns).map(|(id, _)| *id).collect();
        owners.iter().for_each(|&hold| self.give_back(hold));
        let class = |id| map.view().hold(id).and_then(|hold| hold.state.class());
        let ended = owners.extract_if(.., |id| class(*id).is_none()).count();
        if ended != receipt.ended as usize {
            return Err(format!("{ended} holds ended, but the reply is {receipt:?}"));
        }
        owners.into_iter().try_for_each(|hold| {
            self.look_up(hold, map)?;
            self.take_again(hold)
        })
    }

    /// Adopts a hold's places in the current definition.
    fn look_up(&mut self, hold: HoldId, map: &SeatMap) -> Result<(), String> {
        match self.holds.get_mut(&hold).zip(map.view().hold(hold)) {
            Some((held, now)) if held.places.count() == now.places.count() => {
                held.places = now.places;
                held.legs = now.legs;
                held.is_unseated = map.view().hold_options(hold).is_unseated();
                Ok(())
            }
            _ => Err(format!("an update changed the size of hold {hold}")),
        }
    }

    fn owning(&mut self, hold: HoldId) -> Result<&mut Held, String> {
        let held = self.holds.get_mut(&hold).filter(|held| held.owns);
        held.ok_or_else(|| {
            format!("a command on hold {hold} succeeded, but the hold owns no seats")
        })
    }

    fn grant(&mut self, grant: &Grant, sold: bool) -> Result<(), String> {
        let places = grant.places.clone();
        let legs = grant.legs;
        let deadline = grant.expires_at;
        self.holds.insert(
            grant.hold,
            Held { places, legs, deadline, sold, owns: false, is_unseated: false },
        );
        self.take_again(grant.hold)
    }

    fn take_again(&mut self, hold: HoldId) -> Result<(), String> {
        let unknown = || format!("hold {hold} was never granted");
        let held = self.holds.get_mut(&hold).ok_or_else(unknown)?;
        held.owns = true;
        if held.is_unseated {
            return Ok(());
        }
        let places = held.places.clone();
        let legs = held.legs;
        for seat in places.seats() {
            for leg in legs.from()..legs.to() {
                if let Some(other) = self.owners.insert((seat.get(), leg), hold) {
                    return Err(format!(
                        "seat {seat} on leg {leg} is owned by both {other} and {hold}"
                    ));
                }
            }
        }
        Ok(())
    }

    fn give_back(&mut self, hold: HoldId) {
        let Some(held) = self.holds.get_mut(&hold) else { return };
        held.owns = false;
        let places = held.places.clone();
        let legs = held.legs;
        for seat in places.seats() {
            for leg in legs.from()..legs.to() {
                if self.owners.get(&(seat.get(), leg)) == Some(&hold) {
                    self.owners.remove(&(seat.get(), leg));
                }
            }
        }
    }

    /// Checks the capacity of general admission zones.
    fn fits(&self, map: &SeatMap) -> Result<(), String> {
        let mut taken: BTreeMap<_, u32> = BTreeMap::new();
        for held in self.holds.values().filter(|held| held.owns && !held.is_unseated) {
            if let Places::Quantity { zone, count } = held.places {
                for leg in held.legs.from()..held.legs.to() {
                    *taken.entry((zone, leg)).or_default() += count;
                }
            }
        }
        let layout = &map.trip().layout;
        match taken.into_iter().find(|((zone, _), count)| *count > layout.capacity(*zone)) {
            Some(((zone, leg), count)) => {
                Err(format!("zone {zone} is over capacity on leg {leg}: {count} places taken"))
            }
            None => Ok(()),
        }
    }
}
