//! A buyer that misuses the API in ways that the cluster must refuse.

use actors::ids::TripId;
use actors::seat_map::{Command, CommandBody, Confirm, Extend, Hold, Reply, SeatList, Seats, Span};
use proto::ids::{Fence, SeatNo};

use super::buyer::Buyer;
use crate::trips::{HOLD_CAP_MS, SEATS};

/// Maximum interval between extensions.
const EXTEND_EVERY_MS: u64 = 4_000;

impl Buyer {
    /// Performs one random misuse.
    pub(super) async fn misuse(&mut self, trip: &TripId) {
        match self.client.rng().below(4) {
            0 => self.confirm_for_another(trip).await,
            1 => self.use_an_id_twice(trip).await,
            2 => self.batch_with_a_taken_seat(trip).await,
            _ => self.never_let_go(trip).await,
        }
    }

    /// Confirms with the wrong fencing token.
    async fn confirm_for_another(&mut self, trip: &TripId) {
        let Some(grant) = self.hold(trip, 2).await else { return };
        let fence = Some(Fence::new(grant.fence.get() + 1));
        let body = Confirm { hold: grant.hold, fence, late: None };
        self.call(trip, CommandBody::Confirm(body)).await;
        self.release(trip, grant.hold).await;
    }

    /// Reuses a hold's id for a different seat.
    async fn use_an_id_twice(&mut self, trip: &TripId) {
        let id = self.client.new_id();
        let body = self.seat(0);
        let called = self.client.call_with(trip, Command { id, body }).await;
        self.count(called);
        let body = self.seat(1);
        let called = self.client.call_with(trip, Command { id, body }).await;
        self.count(called);
        self.release(trip, id.into()).await;
    }

    /// Sends a batch with two holds of the same seat.
    async fn batch_with_a_taken_seat(&mut self, trip: &TripId) {
        let body = self.seat(2);
        let commands = [self.client.new_id(), self.client.new_id()];
        let commands = commands.map(|id| Command { id, body: body.clone() });
        self.call(trip, CommandBody::Batch(commands.into())).await;
    }

    /// Extends a hold beyond its maximum lifetime.
    async fn never_let_go(&mut self, trip: &TripId) {
        let Some(Reply::Held(grant)) = self.call(trip, self.seat(3)).await else { return };
        for _ in 0..HOLD_CAP_MS / EXTEND_EVERY_MS + 2 {
            let body = Extend { hold: grant.hold, ttl_ms: 9_000 };
            self.call(trip, CommandBody::Extend(body)).await;
            self.pause(EXTEND_EVERY_MS).await;
        }
    }

    /// A hold of a seat near the end of the coach.
    fn seat(&self, nth: u32) -> CommandBody {
        CommandBody::Hold(Hold {
            buyer: self.name.clone(),
            seats: Seats::Numbers(SeatList::from([SeatNo::new(SEATS - 1 - nth)].as_slice())),
            legs: Span::Whole,
            ttl_ms: 0,
        })
    }
}
