//! The hold of nearly every buyer, a few seats by number, as replicas read it from the log.
//!
//! It says what a [`Command`] with [`CommandBody::Hold`] says. Where nothing else is to be done than to grant it, it is
//! granted as it is: most of what a replica does is that.

use proto::ids::{BuyerId, HoldId, Legs, LogPosition, Timestamp};

use super::command::{Command, CommandBody, Hold, Seats, Span};
use super::grant::{self, Ask};
use super::reply::Places;
use super::{Outcome, SeatMap, Turn, expire, hold};

/// A hold of a few seats in canonical form.
#[derive(Clone, Debug, PartialEq)]
pub struct PlainHold {
    /// Its id, which is also that of the command.
    pub(super) id: HoldId,
    /// Who holds.
    pub(super) buyer: BuyerId,
    /// The seats.
    pub(super) places: Places,
    /// The legs on which to hold them.
    pub(super) legs: Legs,
    /// Time to live in milliseconds.
    pub(super) ttl_ms: u32,
    /// What the command asks for, as it was when it entered the log.
    pub(super) fingerprint: u64,
}

impl PlainHold {
    /// The same as a command.
    #[cold]
    pub fn to_command(&self) -> Command {
        let hold = Hold {
            buyer: self.buyer.clone(),
            seats: Seats::Numbers(self.places.seats().into()),
            legs: Span::Legs(self.legs),
            ttl_ms: self.ttl_ms.into(),
        };
        Command { id: self.id.into(), body: CommandBody::Hold(hold) }
    }

    /// The answer when [`SeatMap::grant`] has granted it, at the trip's clock and this position.
    pub fn granted(&self, at: Timestamp, pos: LogPosition) -> Outcome {
        Ok(grant::granted(at, pos, self.id, &self.ask(), self.places.clone()))
    }

    #[inline(always)]
    fn ask(&self) -> Ask<'_> {
        let quantity = self.places.count();
        Ask { buyer: &self.buyer, quantity, legs: self.legs, ttl_ms: self.ttl_ms.into() }
    }
}

impl SeatMap {
    /// Applies a hold of the log if all there is to do is to grant it: its id is new, and no rung refuses it. What is due
    /// expires first, which only frees and so cannot turn that yes into a no.
    ///
    /// Otherwise it says no and nothing has changed: [`SeatMap::apply`] has to decide.
    #[inline(never)] // `benches/tools/layers` finds it by its name.
    pub fn grant(&mut self, at: Timestamp, pos: LogPosition, plain: &PlainHold) -> bool {
        let (at, id, ask) = (at.max(self.clock), plain.id.into(), plain.ask());
        let is_new = self.registry.find(id, at).is_none() && id != self.opened_by;
        if pos <= self.position
            || !is_new
            || hold::check(self, at, plain.places.seats(), &ask).is_err()
        {
            return false;
        }
        self.clock = at;
        (self.position, self.decided_at) = (pos, pos);
        self.swept = expire::sweep(self, at, pos);
        let turn = Turn { at, pos, fingerprint: plain.fingerprint };
        grant::give(self, turn, plain.id, &ask, &plain.places);
        true
    }
}
