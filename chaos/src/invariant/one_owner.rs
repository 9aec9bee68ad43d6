//! No double sale: at every log position a seat has at most one owner per leg, and all seats of a
//! grant were free.
//!
//! Ownership is tracked from the replies and the waitlist's offers, in a ledger that is independent
//! of the seat map. Replies do not say where an update moves a hold, or where a displaced booking
//! is seated, so the ledger looks that up and checks the new places.

use std::collections::{BTreeMap, BTreeSet};

use actors::feed::FeedChange;
use actors::ids::{HoldId, Legs, Timestamp, TripId};
use actors::seat_map::{ChangeKind, Grant, Lateness, Places, Receipt, Reply, SeatMap};

use super::bookings::{booking_of, live_bookings};
use super::effects::Effects;
use super::exchanges::is_unreported;
use super::offers::Offers;
use super::{Event, Invariant, Observation, Subject};

#[derive(Default)]
pub(super) struct OneOwner {
    trips: BTreeMap<TripId, Ledger>,
    offers: Offers,
    effects: Effects,
    moves: Moves,
}

/// The bookings whose places the apply being decided has changed.
#[derive(Default)]
struct Moves {
    /// Those that have left places or got others.
    moved: BTreeSet<HoldId>,
    /// Those with several segments or a ride, whose places no reply gives in full.
    composite: BTreeSet<HoldId>,
    /// The size of each party that has got its places again.
    returned: BTreeMap<HoldId, u32>,
    /// The later segments and the blocks that have ended. A receipt counts them too.
    ended_segments: usize,
    ended_blocks: usize,
}

#[derive(Default)]
struct Ledger {
    /// Owner by seat and leg.
    owners: BTreeMap<(u32, u16), HoldId>,
    /// By the id of the booking.
    holds: BTreeMap<HoldId, Held>,
    /// Whether an update may have renumbered the places of expired holds.
    is_updated: bool,
}

struct Held {
    /// The places that it occupies while it is live.
    segments: Vec<(Places, Legs)>,
    /// The size of its party.
    quantity: u32,
    deadline: Timestamp,
    sold: bool,
    is_live: bool,
    /// See [`super::bookings::Booking::is_sharing`].
    is_sharing: bool,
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
        match *observation {
            Observation::Deciding { trip, credit_ms: credit_ms @ 1.., .. } => {
                for held in self.trips.entry(trip.clone()).or_default().holds.values_mut() {
                    held.deadline = held.deadline.plus_ms(credit_ms);
                }
            }
            Observation::Emitted { change, .. } => self.moves.add(change),
            _ => {}
        }
        Ok(())
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Decided { trip, position, command, outcome, map, .. } = event else {
            return Ok(());
        };
        let moves = std::mem::take(&mut self.moves);
        let ledger = self.trips.entry((*trip).clone()).or_default();
        ledger.expire(map.view().clock());
        if map.is_removed() {
            return Ok(());
        }
        let reply = outcome.as_ref().ok().filter(|_| !map.was_replayed());
        let replies = reply.map(|reply| self.effects.of(command, reply, map)).unwrap_or_default();
        let done = ledger.follow(&self.offers, &replies, &moves, map);
        done.map_err(|what| format!("trip {} at {position}: {what}", trip.as_str()))
    }
}

impl Moves {
    fn add(&mut self, change: &FeedChange) {
        let Some(booking) = booking_of(change) else { return };
        let ride = change.options.sold_ride();
        if ride.is_some() || change.options.split_of().is_some() {
            self.composite.insert(booking);
        }
        match change.change.kind {
            ChangeKind::SwappedOut | ChangeKind::SwappedIn => _ = self.moved.insert(booking),
            ChangeKind::Reacquired => self.returned.extend(ride.map(|it| (booking, it.quantity()))),
            ChangeKind::Released | ChangeKind::Cancelled | ChangeKind::Archived => {
                self.ended_segments += usize::from(change.options.split_of().is_some());
            }
            ChangeKind::Unblocked => self.ended_blocks += 1,
            _ => {}
        }
    }
}

impl Ledger {
    fn expire(&mut self, at: Timestamp) {
        let due = |held: &Held| held.is_live && !held.sold && held.deadline <= at;
        let due: Vec<_> = self.holds.iter().filter(|(_, h)| due(h)).map(|(id, _)| *id).collect();
        due.into_iter().for_each(|id| self.end(id));
    }

    /// Enters one apply. There are no `replies` if the command changed nothing.
    fn follow(
        &mut self,
        offers: &Offers,
        replies: &[Reply],
        moves: &Moves,
        map: &SeatMap,
    ) -> Result<(), String> {
        // They can move before or after the command, so they take their places last.
        moves.moved.iter().for_each(|&hold| self.vacate(hold));
        let mut unknown = &moves.moved | &moves.composite;
        offers.before.iter().try_for_each(|offer| self.grant(offer, false))?;
        for reply in replies {
            match reply {
                Reply::Swapped(grant) if !moves.composite.contains(&grant.hold) => {
                    unknown.remove(&grant.hold);
                }
                Reply::Cancelled { hold, left: 1.. } => _ = unknown.insert(*hold),
                _ => {}
            }
            self.book(reply, moves, map)?;
        }
        offers.after.iter().try_for_each(|offer| self.grant(offer, false))?;
        self.look_up(unknown, map)?;
        self.fits(map)
    }

    fn book(&mut self, reply: &Reply, moves: &Moves, map: &SeatMap) -> Result<(), String> {
        match reply {
            // A booking that returns with a ride may have no places.
            Reply::Held(grant) if let Some(&quantity) = moves.returned.get(&grant.hold) => {
                self.holds.insert(grant.hold, Held { quantity, ..Held::unseated(grant, true) });
            }
            // Its changes make it composite if it occupies any places, and they are then looked up.
            Reply::Held(grant) if is_unreported(&map.view().hold_options(grant.hold)) => {
                let held = Held { is_sharing: true, ..Held::unseated(grant, false) };
                self.holds.insert(grant.hold, held);
            }
            // The confirm gives it all its places, which the old booking must have left.
            Reply::Held(grant) if self.is_sharing(grant.hold) => {
                self.live(grant.hold)?;
                self.end(grant.hold);
                self.grant(grant, false)?;
            }
            Reply::Held(grant) => self.grant(grant, false)?,
            Reply::Released { hold } if self.is_sharing(*hold) => self.end(*hold),
            Reply::Swapped(grant) if moves.composite.contains(&grant.hold) => {
                self.live(grant.hold)?;
            }
            Reply::Swapped(grant) => {
                let sold = self.live(grant.hold)?.sold;
                self.end(grant.hold);
                self.grant(grant, sold)?;
            }
            Reply::Extended { hold, expires_at } | Reply::Paying { hold, expires_at } => {
                self.live(*hold)?.deadline = *expires_at;
            }
            Reply::Confirmed { hold, late, .. } => {
                if *late == Lateness::Reacquired {
                    self.reacquire(*hold, map)?;
                }
                self.live(*hold)?.sold = true;
            }
            Reply::Released { hold } | Reply::Cancelled { hold, left: 0 } => {
                self.live(*hold)?;
                self.end(*hold);
            }
            Reply::Cancelled { hold, left } => {
                self.live(*hold)?.quantity = *left;
                self.vacate(*hold);
            }
            Reply::Managed(receipt) => self.reseat(receipt, moves, map)?,
            _ => {}
        }
        Ok(())
    }

    /// Follows a management command, which must end as many holds as it reports.
    fn reseat(&mut self, receipt: &Receipt, moves: &Moves, map: &SeatMap) -> Result<(), String> {
        self.is_updated = true;
        let live = self.holds.iter().filter(|(_, held)| held.is_live).map(|(id, _)| *id);
        let class = |id| map.view().hold(id).and_then(|hold| hold.state.class());
        let (kept, ended): (BTreeSet<_>, BTreeSet<_>) = live.partition(|&id| class(id).is_some());
        let records = ended.len() + moves.ended_segments;
        // It does not count the blocks that an update was asked to lift.
        if !(records..=records + moves.ended_blocks).contains(&(receipt.ended as usize)) {
            return Err(format!("{} holds ended, but the reply is {receipt:?}", ended.len()));
        }
        ended.into_iter().for_each(|hold| self.end(hold));
        self.look_up(kept, map)
    }

    /// Adopts the places that the live ones among these holds have in the seat map.
    fn look_up(&mut self, mut holds: BTreeSet<HoldId>, map: &SeatMap) -> Result<(), String> {
        holds.retain(|id| self.holds.get(id).is_some_and(|held| held.is_live));
        if holds.is_empty() {
            return Ok(());
        }
        holds.iter().for_each(|&hold| self.vacate(hold));
        let mut bookings = live_bookings(map);
        for hold in holds {
            let held = self.live(hold)?;
            let Some(now) = bookings.remove(&hold).filter(|it| it.quantity() == held.quantity)
            else {
                return Err(format!("hold {hold} no longer has a party of {}", held.quantity));
            };
            held.segments = now.seated.into_iter().map(|it| (it.places, it.legs)).collect();
            self.occupy(hold)?;
        }
        Ok(())
    }

    fn is_sharing(&self, hold: HoldId) -> bool {
        self.holds.get(&hold).is_some_and(|held| held.is_sharing)
    }

    fn live(&mut self, hold: HoldId) -> Result<&mut Held, String> {
        let held = self.holds.get_mut(&hold).filter(|held| held.is_live);
        held.ok_or_else(|| format!("a command on hold {hold} succeeded, but the hold has ended"))
    }

    fn grant(&mut self, grant: &Grant, sold: bool) -> Result<(), String> {
        let segments = vec![(grant.places.clone(), grant.legs)];
        self.holds.insert(grant.hold, Held { segments, ..Held::unseated(grant, sold) });
        self.occupy(grant.hold)
    }

    fn reacquire(&mut self, hold: HoldId, map: &SeatMap) -> Result<(), String> {
        let unknown = || format!("hold {hold} was never granted");
        self.holds.get_mut(&hold).ok_or_else(unknown)?.is_live = true;
        if self.is_updated { self.look_up([hold].into(), map) } else { self.occupy(hold) }
    }

    fn occupy(&mut self, hold: HoldId) -> Result<(), String> {
        for (seat, leg) in self.holds[&hold].seats() {
            if let Some(other) = self.owners.insert((seat, leg), hold) {
                return Err(format!(
                    "seat {seat} on leg {leg} is owned by both {other} and {hold}"
                ));
            }
        }
        Ok(())
    }

    fn vacate(&mut self, hold: HoldId) {
        for key in self.holds.get(&hold).into_iter().flat_map(Held::seats) {
            if self.owners.get(&key) == Some(&hold) {
                self.owners.remove(&key);
            }
        }
    }

    fn end(&mut self, hold: HoldId) {
        self.vacate(hold);
        self.holds.entry(hold).and_modify(|held| held.is_live = false);
    }

    /// Checks the capacity of general admission zones.
    fn fits(&self, map: &SeatMap) -> Result<(), String> {
        let mut taken: BTreeMap<_, u32> = BTreeMap::new();
        let live = self.holds.values().filter(|held| held.is_live);
        for (places, legs) in live.flat_map(|held| &held.segments) {
            if let Places::Quantity { zone, count } = *places {
                for leg in legs.from()..legs.to() {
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

impl Held {
    fn unseated(grant: &Grant, sold: bool) -> Self {
        let quantity = grant.places.count();
        let deadline = grant.expires_at;
        Self { segments: Vec::new(), quantity, deadline, sold, is_live: true, is_sharing: false }
    }

    /// Each seat on each of its legs.
    fn seats(&self) -> impl Iterator<Item = (u32, u16)> {
        self.segments.iter().flat_map(|(places, legs)| {
            let on_legs = move |seat| (legs.from()..legs.to()).map(move |leg| (seat, leg));
            places.seats().iter().map(|seat| seat.get()).flat_map(on_legs)
        })
    }
}
