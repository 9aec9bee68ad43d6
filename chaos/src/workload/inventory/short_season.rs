//! Sells season tickets on trips that are cancelled, deleted or archived meanwhile.

use std::sync::Arc;

use actors::ids::{BuyerId, TripId};
use actors::seat_map::{CommandBody, Manage, Open, Span};
use futures::future::{join, join3};

use super::bundler::Bundler;
use super::{BundleRequest, Caller, MAX_PAUSE_MS, best};
use crate::trips::{PRICED_PREFIX, TTL_MIN_MS, coach, vehicle};

/// Longer than recovery waits for an unfinished part.
const MAX_DELAY_MS: u64 = 3_000;

impl Bundler {
    /// Each season has three trips of its own, and gains a fourth.
    pub(super) async fn run_short_seasons(mut self, open: impl Fn() -> bool) {
        let mut operator = Caller(self.caller.0.fork());
        'seasons: for number in (0..).take_while(|_| open()) {
            operator.pause(MAX_PAUSE_MS).await;
            let name = |date| TripId::new(&format!("{PRICED_PREFIX}short-{number}-{date}"));
            let mut trips = [0, 1, 2, 3].map(|date| name(date).expect("it is a short word"));
            trips.rotate_left(operator.below(4) as usize);
            for trip in &trips {
                let definition = Open { layout: vehicle(0..1), ..coach(1 + number % 2) };
                if operator.call(trip, CommandBody::Open(Arc::new(definition))).await.is_none() {
                    continue 'seasons;
                }
            }
            let hold =
                CommandBody::HoldBest(best(BuyerId::default(), 1, Span::Whole, 4 * TTL_MIN_MS));
            let mut request = BundleRequest::new(&mut self.caller.0, &trips[..3], &hold);
            request.same_seats = true;
            join(self.buy(&request), operator.end_one_of(&trips[..3])).await;
            let [one, other] = [(); 2].map(|()| self.any_trip(&request));
            let adds = self.coordinator().join(one, request.id, &trips[3]);
            let cancels = self.coordinator().delayed(200).cancel(other, request.id);
            join3(adds, cancels, operator.end_one_of(&trips)).await;
        }
    }
}

impl Caller {
    async fn end_one_of(&mut self, trips: &[TripId]) {
        let longest_ms = self.0.rng().skewed(MAX_DELAY_MS);
        self.pause(100 + longest_ms).await;
        let command = match self.below(3) {
            0 => Manage::CancelTrip,
            kind => Manage::Delete { archive: kind == 1, force: true },
        };
        let trip = &trips[self.below(trips.len() as u64) as usize];
        self.call(trip, command).await;
    }
}
