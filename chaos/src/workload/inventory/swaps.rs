//! Swaps that are checked on their net effect. A cluster before version 8 refuses them.

use actors::ids::TripId;
use actors::seat_map::{Command, CommandBody, Grant, HoldOptions, SeatList, Seats, Span, Swap};
use proto::ids::SeatNo;

use super::{Caller, best};
use crate::trips::TTL_MIN_MS;

impl Caller {
    /// Moves a pair by one seat, so that one of its seats is both given and taken.
    pub(super) async fn keep_a_seat(&mut self) {
        let trip = self.date();
        let legs = self.ride();
        let Some(pair) = self.hold_seats(&trip, 2, legs).await else { return };
        let &[first, second] = pair.places.seats() else { return };
        let take = match first.get().checked_sub(1) {
            Some(before) if self.below(2) == 0 => [SeatNo::new(before), first],
            _ => [second, SeatNo::new(second.get() + 1)],
        };
        if self.call(&trip, swap(&pair, &take)).await.is_some() {
            self.0.world().oracle.covered(|it| it.exchanges.seats_kept += 1);
        }
    }

    /// Gives two parties each other's seats in one batch.
    pub(super) async fn trade_seats(&mut self) {
        let trip = self.date();
        let legs = self.ride();
        let Some(one) = self.hold_seats(&trip, 1, legs).await else { return };
        // On another ride, a third party may have the seat.
        let legs = if self.below(4) == 0 { self.ride() } else { legs };
        let Some(other) = self.hold_seats(&trip, 1, legs).await else { return };
        let swaps = [swap(&one, other.places.seats()), swap(&other, one.places.seats())];
        let commands = swaps.map(|body| Command { id: self.0.new_id(), body });
        if self.call(&trip, CommandBody::Batch(commands.into())).await.is_some() {
            self.0.world().oracle.covered(|it| it.exchanges.trades += 1);
        }
    }

    /// The hold is left to expire.
    async fn hold_seats(&mut self, trip: &TripId, quantity: u32, legs: Span) -> Option<Grant> {
        let hold = CommandBody::HoldBest(best(self.buyer(), quantity, legs, TTL_MIN_MS));
        self.grant(trip, hold, HoldOptions::default()).await
    }
}

fn swap(held: &Grant, take: &[SeatNo]) -> CommandBody {
    let [give, take] = [held.places.seats(), take].map(|it| Seats::Numbers(SeatList::from(it)));
    CommandBody::Swap(Swap { hold: held.hold, fence: None, give, take })
}
