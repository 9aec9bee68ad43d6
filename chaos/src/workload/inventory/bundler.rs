//! Buys bundles and season tickets through coordinators that stop, stall and race each other.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use actors::ids::{HoldId, TripId};
use actors::seat_map::{
    BeginPayment, Command, CommandBody, Extend, Hold, LatePolicy, Layout, Release, SeatMap, Seats,
    Span,
};
use futures::future::join;
use proto::ids::SeatNo;
use tokio::time::Instant;

use super::{BundleRequest, Caller, Coordinator, DATES, MAX_PAUSE_MS, best, trip};
use crate::invariant::Observation;
use crate::trips::TTL_MIN_MS;

/// More calls than most requests make.
const MAX_CALLS: u64 = 3 * DATES + 2;

/// Longer than recovery waits for a pinned part.
const MAX_DELAY_MS: u64 = 3_000;

/// A hold is abandoned after this many unknown outcomes.
const HOLD_ATTEMPTS: usize = 3;

/// When a bundle is cancelled, so that the trips do not sell out.
const CANCEL_AFTER: Duration = Duration::from_secs(3);

pub(super) struct Bundler {
    pub(super) caller: Caller,
    /// The bundles that may be confirmed, oldest first, each with its lead trip.
    bought: Vec<(Instant, TripId, HoldId)>,
}

/// One date of a season at the time of a read.
struct Date {
    layout: Arc<Layout>,
    /// The seats that the seat map offers for the whole trip.
    available: BTreeSet<String>,
    /// The seats with an owner on any leg.
    taken: BTreeSet<String>,
}

impl Bundler {
    pub(super) fn new(caller: Caller) -> Self {
        Self { caller, bought: Vec::new() }
    }

    pub(super) async fn visit_while(mut self, open: impl Fn() -> bool) {
        while open() {
            match self.caller.below(8) {
                0 => self.race_for_seats().await,
                1..4 => self.buy_season().await,
                _ => self.buy_journey().await,
            }
            self.caller.pause(MAX_PAUSE_MS).await;
            self.cancel_old().await;
        }
    }

    /// Two or three dates in a random order.
    fn dates(&mut self) -> Vec<TripId> {
        let first = self.caller.below(DATES);
        let step = 1 + self.caller.below(DATES - 1);
        (0..2 + self.caller.below(2)).map(|nth| trip((first + nth * step) % DATES)).collect()
    }

    /// Each part has its own places, class and time to live.
    async fn buy_journey(&mut self) {
        let dates = self.dates();
        let hold = self.caller.hold(0);
        let mut request = BundleRequest::new(&mut self.caller.0, &dates, &hold);
        for part in &mut request.parts {
            let ttl_ms = TTL_MIN_MS + self.caller.below(2_000);
            if self.caller.below(3) > 0 {
                let buyer = self.caller.buyer();
                let legs = self.caller.ride();
                part.hold = CommandBody::HoldBest(best(buyer, 1, legs, ttl_ms));
                part.conditions = super::named_stops(legs);
            }
            part.options = self.caller.options(300);
        }
        self.buy(&request).await;
    }

    async fn buy_season(&mut self) {
        let trips = Vec::from_iter((0..DATES).map(trip));
        let mut dates = Vec::new();
        for trip in &trips {
            let Some(date) = self.caller.0.query(trip, Date::of).await else { return };
            dates.push(date);
        }
        let hold = CommandBody::HoldBest(best(self.caller.buyer(), 1, Span::Whole, 2 * TTL_MIN_MS));
        let mut request = BundleRequest::new(&mut self.caller.0, &trips, &hold);
        // The last date has the greatest id, so it leads.
        let layout = &dates[dates.len() - 1].layout;
        let mut unavailable = vec![0; layout.seats().len().div_ceil(8)];
        for (index, seat) in layout.seats().iter().enumerate() {
            let is_available = dates.iter().all(|date| date.available.contains(&*seat.name));
            unavailable[index / 8] |= u8::from(!is_available) << (index % 8);
        }
        request.same_seats = true;
        request
            .parts
            .iter_mut()
            .for_each(|part| part.conditions.unavailable.clone_from(&unavailable));
        let taken = &Vec::from_iter(dates.iter().flat_map(|date| &date.taken).cloned());
        let read = Observation::SeasonRead { bundle: request.id, layout: layout.digest(), taken };
        self.caller.0.world().oracle.observe(&read);
        self.buy(&request).await;
        // One date is given back.
        if self.caller.below(4) == 0 {
            let date = self.caller.date();
            self.caller.cancel(&date, request.id).await;
        }
    }

    /// Two bundles want the same seats in opposite trip order.
    async fn race_for_seats(&mut self) {
        let seats = Seats::Names(self.caller.seats().into_iter().map(Into::into).collect());
        let buyer = self.caller.buyer();
        let legs = self.caller.ride();
        let hold = CommandBody::Hold(Hold { buyer, seats, legs, ttl_ms: 2 * TTL_MIN_MS });
        let mut dates = self.dates();
        let one = BundleRequest::new(&mut self.caller.0, &dates, &hold);
        dates.reverse();
        let other = BundleRequest::new(&mut self.caller.0, &dates, &hold);
        join(self.coordinator().hold(&one, false), self.coordinator().hold(&other, false)).await;
        // The confirm of the refused one must fail.
        self.settle(&one).await;
        self.settle(&other).await;
    }

    pub(super) async fn buy(&mut self, request: &BundleRequest) {
        let mut held = match self.caller.below(5) {
            0 => {
                let one = self.coordinator();
                let other = self.coordinator();
                let (one, other) = join(one.hold(request, true), other.hold(request, true)).await;
                one.or(other)
            }
            _ => self.coordinator().hold(request, false).await,
        };
        for _ in 1..HOLD_ATTEMPTS {
            if held.is_none() && self.caller.below(8) > 0 {
                held = self.coordinator().hold(request, true).await;
            }
        }
        if held == Some(true) {
            self.prepare(request).await;
        }
        if held != Some(false) || self.caller.below(4) == 0 {
            self.settle(request).await;
        }
    }

    /// Extends the bundle, begins its payment, lets parts expire, or releases a single part.
    async fn prepare(&mut self, request: &BundleRequest) {
        let trip = self.any_trip(request);
        let hold = request.id;
        let body = match self.caller.below(8) {
            0 => CommandBody::Extend(Extend { hold, ttl_ms: 4 * TTL_MIN_MS }),
            1 => CommandBody::BeginPayment(BeginPayment { hold, window_ms: 0 }),
            2 | 3 => return self.caller.pause(4 * TTL_MIN_MS).await,
            4 => return drop(self.caller.call(trip, CommandBody::Release(Release { hold })).await),
            _ => return,
        };
        let command = Command { id: self.caller.0.new_id(), body };
        self.coordinator().change(trip, hold, command).await;
    }

    /// Confirms the bundle, while or before another caller confirms or releases it.
    pub(super) async fn settle(&mut self, request: &BundleRequest) {
        let id = request.id;
        let trip = self.any_trip(request);
        let other_trip = self.any_trip(request);
        let policies = [None, Some(LatePolicy::Refuse), Some(LatePolicy::Reacquire)];
        let [late, other_late] = [(); 2].map(|()| policies[self.caller.below(3) as usize]);
        let first = self.coordinator().confirm(trip, id, late);
        let other = self.coordinator();
        self.bought.push((Instant::now(), request.lead_trip().clone(), id));
        let release = CommandBody::Release(Release { hold: id });
        match self.caller.below(8) {
            0 => _ = join(first, other.confirm(other_trip, id, other_late)).await,
            1 => _ = join(first, other.release(other_trip, id)).await,
            2 => _ = join(first, self.caller.call(other_trip, release)).await,
            3 => _ = (first.await, other.confirm(other_trip, id, other_late).await),
            4 | 5 => _ = (first.await, other.release(other_trip, id).await),
            _ => _ = first.await,
        }
    }

    pub(super) async fn cancel_old(&mut self) {
        let old = self.bought.partition_point(|(at, ..)| at.elapsed() >= CANCEL_AFTER);
        for (_, trip, id) in Vec::from_iter(self.bought.drain(..old)) {
            let calls = 2 * DATES + self.caller.below(2 * DATES);
            Coordinator::new(&mut self.caller.0).stopping_after(calls).cancel(&trip, id).await;
        }
    }

    pub(super) fn any_trip<'a>(&mut self, request: &'a BundleRequest) -> &'a TripId {
        &request.parts[self.caller.below(request.parts.len() as u64) as usize].trip
    }

    pub(super) fn coordinator(&mut self) -> Coordinator {
        let coordinator = Coordinator::new(&mut self.caller.0);
        match self.caller.below(10) {
            0..4 => coordinator.stopping_after(self.caller.below(MAX_CALLS)),
            4 => coordinator.delayed(MAX_DELAY_MS),
            _ => coordinator,
        }
    }
}

impl Date {
    fn of(map: &SeatMap) -> Self {
        let layout = Arc::clone(&map.trip().layout);
        let offer = map.whole_trip_availability(map.clock(), "").expect("general sale exists");
        let names = |is_wanted: &dyn Fn(usize) -> bool| {
            let seats = layout.seats().iter().enumerate().filter(|(index, _)| is_wanted(*index));
            seats.map(|(_, seat)| seat.name.to_string()).collect()
        };
        let available = names(&|index| offer.unavailable[index / 8] >> (index % 8) & 1 == 0);
        let taken = names(&|index| map.view().owners(SeatNo::new(index as u32)).next().is_some());
        Self { layout, available, taken }
    }
}
