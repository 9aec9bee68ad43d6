//! Buys on single trips: in a fare class, from the waitlist, late, or with split seats.

use std::time::Duration;

use actors::ids::{HoldId, TripId};
use actors::seat_map::{
    BeginPayment, Cancel, CommandBody, Confirm, Extend, Grant, Hold, HoldOptions, HoldQuantity,
    Join, LatePolicy, Manage, Part, Release, Reply, SeatList, Seats, Span, Swap, Transfer, ZoneRef,
};
use proto::ids::SeatNo;

use super::{CLASSES, Caller, MAX_PAUSE_MS, SHUTTLE, best, legs, trip};
use crate::trips::{LEGS, OVERRIDE, STANDING, TTL_MIN_MS};

/// Every vehicle of a date has this many seats, and the table is among them.
const FRONT_SEATS: u64 = 8;

/// Longer than the shortest hold lasts.
const LATE: Duration = Duration::from_millis(TTL_MIN_MS + 100);

impl Caller {
    pub(super) async fn travel_while(mut self, open: impl Fn() -> bool) {
        while open() {
            let date = self.date();
            match self.below(10) {
                0..4 => self.buy(&date).await,
                4 | 5 => self.confirm_after_a_rival(&date).await,
                6 => self.wait_for_a_class(&date).await,
                _ => self.change_seats().await,
            }
            self.pause(MAX_PAUSE_MS).await;
        }
    }

    async fn buy(&mut self, trip: &TripId) {
        let hold = self.hold(2 * TTL_MIN_MS);
        let mut options = self.options(800);
        options.split_seats = matches!(hold, CommandBody::HoldBest(_));
        if self.below(12) == 0 {
            options.override_rules = true;
            options.reference = OVERRIDE.to_owned();
        }
        let Some(grant) = self.grant(trip, hold, options).await else { return };
        if let Some(&give) = grant.places.seats().first() {
            let list = |seat: SeatNo| Seats::Numbers(SeatList::from([seat].as_slice()));
            let take = list(SeatNo::new(self.below(FRONT_SEATS) as u32));
            let swap = Swap { hold: grant.hold, fence: None, give: list(give), take };
            self.call(trip, CommandBody::Swap(swap)).await;
        }
        self.finish(trip, grant.hold).await;
    }

    /// The places of the expired hold are still free, but another hold has used up its class.
    async fn confirm_after_a_rival(&mut self, trip: &TripId) {
        let buyer = self.buyer();
        let zone = ZoneRef::Number(STANDING);
        let legs = self.ride();
        let request = HoldQuantity { buyer, zone, quantity: 2, legs, ttl_ms: TTL_MIN_MS };
        let hold = CommandBody::HoldQuantity(request);
        let mut options = HoldOptions::default();
        options.fare_class = CLASSES[0].to_owned();
        let Some(first) = self.grant(trip, hold.clone(), options.clone()).await else { return };
        tokio::time::sleep(LATE).await;
        self.grant(trip, hold, options).await;
        self.confirm(trip, first.hold).await;
        self.cancel(trip, first.hold).await;
    }

    async fn wait_for_a_class(&mut self, trip: &TripId) {
        let request = best(self.buyer(), 1 + self.below(4) as u32, self.ride(), 0);
        let hold = self.0.new_id().into();
        let mut join = Join::new(hold, request);
        join.conditions = super::named_stops(join.request.legs);
        join.options = self.options(900);
        self.call(trip, Manage::JoinWaitlist(join)).await;
        self.pause(2_500).await;
        if self.confirm(trip, hold).await {
            self.cancel(trip, hold).await;
        } else {
            self.call(trip, Manage::LeaveWaitlist(hold)).await;
        }
    }

    /// Takes each seat of the shuttle for half of the way, and then asks for the whole ride.
    async fn change_seats(&mut self) {
        let trip = trip(SHUTTLE);
        for (first, legs) in [(0, legs(0, LEGS / 2)), (2, legs(LEGS / 2, LEGS))] {
            let seats = Seats::Numbers([first, first + 1].map(SeatNo::new).as_slice().into());
            let hold = Hold { buyer: self.buyer(), seats, legs, ttl_ms: TTL_MIN_MS };
            self.call(&trip, CommandBody::Hold(hold)).await;
        }
        let request = best(self.buyer(), 1 + self.below(2) as u32, Span::Whole, TTL_MIN_MS);
        let hold = CommandBody::HoldBest(request);
        let mut options = self.options(400);
        options.split_seats = true;
        let Some(grant) = self.grant(&trip, hold, options).await else { return };
        if self.below(3) == 0 {
            self.update(SHUTTLE).await;
        }
        self.finish(&trip, grant.hold).await;
    }

    /// Takes a hold through one of its possible lives.
    async fn finish(&mut self, trip: &TripId, hold: HoldId) {
        let body = match self.below(6) {
            0 => CommandBody::Release(Release { hold }),
            1 | 2 => CommandBody::BeginPayment(BeginPayment { hold, window_ms: 0 }),
            3 => CommandBody::Extend(Extend { hold, ttl_ms: 3 * TTL_MIN_MS }),
            _ => {
                tokio::time::sleep(LATE).await;
                CommandBody::Confirm(Confirm { hold, fence: None, late: None })
            }
        };
        self.call(trip, body).await;
        self.confirm(trip, hold).await;
        if self.below(4) == 0 {
            let transfer = Transfer::new(hold, self.buyer());
            self.call(trip, Manage::Transfer(transfer)).await;
        }
        self.pause(1_000).await;
        self.cancel(trip, hold).await;
    }

    pub(super) async fn grant(
        &mut self,
        trip: &TripId,
        hold: CommandBody,
        options: HoldOptions,
    ) -> Option<Grant> {
        match self.call(trip, hold.with_options(options).expect("the options are valid")).await {
            Some(Reply::Held(grant)) => Some(grant),
            _ => None,
        }
    }

    pub(super) async fn confirm(&mut self, trip: &TripId, hold: HoldId) -> bool {
        let confirm = Confirm { hold, fence: None, late: Some(LatePolicy::Reacquire) };
        self.call(trip, CommandBody::Confirm(confirm)).await.is_some()
    }

    pub(super) async fn cancel(&mut self, trip: &TripId, hold: HoldId) {
        self.call(trip, CommandBody::Cancel(Cancel { hold, part: Part::All })).await;
    }
}
