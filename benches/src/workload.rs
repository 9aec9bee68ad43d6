//! Workload definitions and request generation.

use std::collections::VecDeque;
use std::ops::RangeInclusive;

use rand::rngs::SmallRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use serde::Serialize;

/// Maximum seats per hold.
pub const MAX_SEATS_PER_HOLD: u16 = 4;

/// Legs per hold on a multi-leg trip.
pub const LEGS_PER_HOLD: u16 = 2;

/// Default hold TTL, long enough that holds do not expire during a trial.
pub const TTL_S: u32 = 300;

/// Hold TTL in [`Kind::Lapse`].
const LAPSE_TTL_S: u32 = 5;

/// Hold TTL in [`Kind::Life`], short enough that abandoned holds expire during a trial.
const LIFE_TTL_S: u32 = 1;

/// The request pattern.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// All requests target one sold-out trip and are refused.
    Hot,
    /// Requests target distinct seats, so nearly all are granted.
    Spread,
    /// Like [`Kind::Spread`]; of 16 holds, ten are confirmed, five released and one expires.
    Life,
    /// Like [`Kind::Spread`], but endless: each hold is released at once and its seats reused.
    Turnover,
    /// Like [`Kind::Spread`], but endless: holds expire after a few seconds. Seats are free for
    /// reuse as long as one cycle through the inventory takes longer than the TTL.
    Lapse,
}

/// An inventory and a request pattern.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Workload {
    /// The request pattern.
    pub kind: Kind,
    /// Number of trips.
    pub trips: u32,
    /// Seats per trip.
    pub seats: u32,
    /// Seats per hold, 1 to [`MAX_SEATS_PER_HOLD`].
    pub per_hold: u16,
    /// Legs per trip. With several, a hold takes [`LEGS_PER_HOLD`] consecutive legs.
    pub legs: u16,
    /// Consecutive holds on the same trip, which can share a batch.
    pub run: u16,
    /// Hold TTL.
    pub ttl_s: u32,
}

impl Workload {
    /// One trip of 500 seats.
    #[must_use]
    pub fn hot(per_hold: u16) -> Self {
        Self { kind: Kind::Hot, trips: 1, seats: 500, per_hold, legs: 1, run: 1, ttl_s: TTL_S }
    }

    /// 10,000 × `per_hold` trips of 50 seats, so larger holds take about as long to sell out.
    #[must_use]
    pub fn spread(per_hold: u16) -> Self {
        let trips = 10_000 * u32::from(per_hold);
        Self { kind: Kind::Spread, trips, seats: 50, per_hold, legs: 1, run: 1, ttl_s: TTL_S }
    }

    /// One trip of 60,000 seats, held and released repeatedly.
    #[must_use]
    pub fn one_trip(per_hold: u16) -> Self {
        Self { trips: 1, seats: 60_000, ..Self::turnover(per_hold) }
    }

    /// The `spread` inventory, with confirms, releases and expiry.
    #[must_use]
    pub fn life(per_hold: u16) -> Self {
        Self { kind: Kind::Life, ttl_s: LIFE_TTL_S, ..Self::spread(per_hold) }
    }

    /// 50 trips of 500 seats, held and released repeatedly. This soon reaches Seatgrid's per-trip
    /// limit on idempotency records.
    #[must_use]
    pub fn turnover(per_hold: u16) -> Self {
        Self { kind: Kind::Turnover, trips: 50, seats: 500, ..Self::spread(per_hold) }
    }

    /// The `spread` inventory, with short holds that expire.
    #[must_use]
    pub fn lapse(per_hold: u16) -> Self {
        Self { kind: Kind::Lapse, ttl_s: LAPSE_TTL_S, ..Self::spread(per_hold) }
    }

    /// A fifth of the `spread` trips, with eight legs, so each seat is sold four times.
    #[must_use]
    pub fn legs(per_hold: u16) -> Self {
        Self { trips: 2_000 * u32::from(per_hold), legs: 8, ..Self::spread(per_hold) }
    }

    /// The name used in results and reports.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self.kind {
            Kind::Hot => "hot",
            Kind::Spread => "spread",
            Kind::Life => "life",
            Kind::Turnover => "turnover",
            Kind::Lapse => "lapse",
        }
    }

    /// The number of holds that sells out the inventory.
    #[must_use]
    pub fn capacity(&self) -> u64 {
        u64::from(self.trips) * u64::from(self.groups())
    }

    /// Holds that one trip can grant.
    fn groups(&self) -> u32 {
        self.seats / u32::from(self.per_hold) * u32::from(self.sections())
    }

    /// The number of disjoint leg ranges per seat.
    fn sections(&self) -> u16 {
        (self.legs / LEGS_PER_HOLD).max(1)
    }

    /// The confirm or release that follows a granted hold, if any.
    #[must_use]
    pub fn follow_up(&self, ask: &SeatRequest) -> Option<SeatRequest> {
        if ask.step != Step::Hold {
            return None;
        }
        let step = match self.kind {
            Kind::Hot | Kind::Spread | Kind::Lapse => return None,
            Kind::Turnover => Step::Release,
            // Fibonacci hashing spreads any sequence of buyer ids evenly (Knuth, The Art of
            // Computer Programming 3, 6.4).
            Kind::Life => match ask.buyer.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 60 {
                0..10 => Step::Confirm,
                10..15 => Step::Release,
                _ => return None,
            },
        };
        Some(SeatRequest { step, ..*ask })
    }
}

/// The operation of a request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Step {
    /// Creates a hold.
    #[default]
    Hold,
    /// Confirms the hold.
    Confirm,
    /// Releases the hold.
    Release,
}

/// A request to create, confirm or release a hold.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SeatRequest {
    /// The operation.
    pub step: Step,
    /// Zero-based trip number.
    pub trip: u32,
    /// Zero-based number of the first of `count` consecutive seats.
    pub first: u32,
    /// Number of seats.
    pub count: u16,
    /// On a multi-leg trip, the index of the range of [`LEGS_PER_HOLD`] legs.
    pub section: Option<u16>,
    /// A unique buyer id.
    pub buyer: u64,
    /// Hold TTL.
    pub ttl_s: u32,
}

impl SeatRequest {
    /// The seats.
    pub fn seats(&self) -> impl Iterator<Item = u32> + use<> {
        self.first..self.first + u32::from(self.count)
    }

    /// The zero-based leg range, or `None` for a single-leg trip.
    #[must_use]
    pub fn legs(&self) -> Option<RangeInclusive<u16>> {
        let from = self.section? * LEGS_PER_HOLD;
        Some(from..=from + LEGS_PER_HOLD - 1)
    }

    /// The number of seat-leg pairs.
    #[must_use]
    pub fn places(&self) -> u16 {
        self.count * if self.section.is_some() { LEGS_PER_HOLD } else { 1 }
    }
}

/// One worker's request sequence. Except in [`Kind::Hot`], workers get disjoint seats, which only
/// [`Kind::Turnover`] and [`Kind::Lapse`] reuse.
#[derive(Debug)]
pub struct RequestGenerator {
    workload: Workload,
    rng: SmallRng,
    /// Remaining seat groups, taken from the back. Unused for [`Kind::Hot`].
    left: VecDeque<u32>,
    buyer: u64,
    step: u64,
}

impl RequestGenerator {
    /// The share of worker `worker` of `workers`.
    #[must_use]
    pub fn new(workload: Workload, (worker, workers): (u32, u32), seed: u64) -> Self {
        let mut rng = SmallRng::seed_from_u64(seed ^ u64::from(worker) << 32);
        let mut left = VecDeque::new();
        if workload.kind != Kind::Hot {
            let groups = u32::try_from(workload.capacity()).expect("an inventory is bounded");
            let run = u32::from(workload.run);
            let mut runs: Vec<u32> =
                (0..groups.div_ceil(run)).filter(|number| number % workers == worker).collect();
            runs.shuffle(&mut rng);
            left.extend(runs.iter().flat_map(|n| n * run..groups.min((n + 1) * run)));
        }
        Self { workload, rng, left, buyer: u64::from(worker), step: u64::from(workers) }
    }

    /// Reports a completed request. Endless workloads requeue its seats after all others.
    pub fn answered(&mut self, ask: &SeatRequest) {
        let again = matches!(
            (self.workload.kind, ask.step),
            (Kind::Turnover, Step::Release) | (Kind::Lapse, Step::Hold)
        );
        if again {
            let sections = u32::from(self.workload.sections());
            let at =
                ask.first / u32::from(ask.count) * sections + u32::from(ask.section.unwrap_or(0));
            self.left.push_front(ask.trip * self.workload.groups() + at);
        }
    }
}

impl Iterator for RequestGenerator {
    type Item = SeatRequest;

    /// Returns `None` once the inventory is exhausted.
    fn next(&mut self) -> Option<SeatRequest> {
        let Workload { seats, per_hold, .. } = self.workload;
        let sections = self.workload.sections();
        let (trip, first, section) = match self.workload.kind {
            Kind::Hot => {
                let first = self.rng.random_range(0..=seats - u32::from(per_hold));
                (0, first, self.rng.random_range(0..sections))
            }
            Kind::Spread | Kind::Life | Kind::Turnover | Kind::Lapse => {
                let group = self.left.pop_back()?;
                let groups = self.workload.groups();
                let at = group % groups;
                let sections = u32::from(sections);
                (group / groups, at / sections * u32::from(per_hold), (at % sections) as u16)
            }
        };
        self.buyer += self.step;
        let section = (self.workload.legs > 1).then_some(section);
        let count = per_hold;
        let buyer = self.buyer;
        let ttl_s = self.workload.ttl_s;
        Some(SeatRequest { step: Step::Hold, trip, first, count, section, buyer, ttl_s })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_seat_is_asked_for_once() {
        let workload = Workload { trips: 7, seats: 10, ..Workload::spread(3) };
        let mut all: Vec<SeatRequest> = Vec::new();
        for worker in 0..4 {
            all.extend(RequestGenerator::new(workload, (worker, 4), 1));
        }
        let seats =
            |ask: &SeatRequest| ask.seats().map(|seat| (ask.trip, seat)).collect::<Vec<_>>();
        let distinct: BTreeSet<(u32, u32)> = all.iter().flat_map(seats).collect();
        assert_eq!((all.len() as u64, distinct.len()), (workload.capacity(), 63));
        let buyers: BTreeSet<u64> = all.iter().map(|ask| ask.buyer).collect();
        assert_eq!(buyers.len(), all.len());
        assert!(distinct.iter().all(|(trip, seat)| *trip < 7 && *seat < 10));
    }

    #[test]
    fn every_section_of_every_seat_is_asked_for_once() {
        let workload = Workload { trips: 3, seats: 5, ..Workload::legs(2) };
        let all: Vec<SeatRequest> = RequestGenerator::new(workload, (0, 1), 1).collect();
        let places = |ask: &SeatRequest| {
            let trip = ask.trip;
            let legs = ask.legs().into_iter().flatten();
            let seats: Vec<u32> = ask.seats().collect();
            legs.flat_map(move |leg| seats.clone().into_iter().map(move |seat| (trip, seat, leg)))
                .collect::<Vec<_>>()
        };
        let distinct: BTreeSet<(u32, u32, u16)> = all.iter().flat_map(places).collect();
        assert_eq!((all.len() as u64, distinct.len()), (workload.capacity(), 3 * 4 * 8));
        assert!(distinct.iter().all(|(_, seat, leg)| *seat < 4 && *leg < 8));
        assert_eq!(all.iter().map(|ask| usize::from(ask.places())).sum::<usize>(), distinct.len());
    }

    #[test]
    fn life_confirms_ten_and_releases_five_of_sixteen_holds() {
        let workload = Workload { trips: 320, ..Workload::life(1) };
        let holds: Vec<SeatRequest> = RequestGenerator::new(workload, (1, 4), 1).collect();
        let steps = |step| {
            let next = holds.iter().filter_map(|hold| workload.follow_up(hold));
            next.filter(|next| next.step == step).count() as f64 / holds.len() as f64
        };
        let bought = steps(Step::Confirm);
        let given_back = steps(Step::Release);
        assert!((0.6..0.65).contains(&bought), "{bought}");
        assert!((0.29..0.335).contains(&given_back), "{given_back}");
        let next = holds.iter().find_map(|hold| workload.follow_up(hold)).expect("there are some");
        assert_eq!(workload.follow_up(&next), None, "a hold ends once");
        assert_eq!(Workload::spread(1).follow_up(&holds[0]), None);
    }

    #[test]
    fn the_hot_workload_is_endless() {
        let mut requests = RequestGenerator::new(Workload::hot(4), (0, 1), 1);
        for _ in 0..10_000 {
            let ask = requests.next().expect("there is no end");
            assert!(ask.trip == 0 && ask.seats().all(|seat| seat < 500));
        }
    }

    #[test]
    fn released_seats_are_requeued_last() {
        let workload = Workload { trips: 2, seats: 6, legs: 4, ..Workload::turnover(3) };
        let mut requests = RequestGenerator::new(workload, (0, 1), 1);
        let all: Vec<SeatRequest> = requests.by_ref().collect();
        assert_eq!(all.len(), 8);
        for ask in &all {
            requests.answered(&workload.follow_up(ask).expect("each is given back"));
        }
        let again: Vec<SeatRequest> = requests.collect();
        let place = |ask: &SeatRequest| (ask.trip, ask.first, ask.section);
        assert!(all.iter().map(place).eq(again.iter().map(place)));
        assert!(all.iter().zip(&again).all(|(one, other)| one.buyer < other.buyer));
    }

    #[test]
    fn expiring_seats_are_requeued_last() {
        let workload = Workload { trips: 3, ..Workload::lapse(1) };
        let mut requests = RequestGenerator::new(workload, (0, 1), 1);
        let first: Vec<SeatRequest> = requests.by_ref().take(100).collect();
        first.iter().for_each(|ask| requests.answered(ask));
        let next: Vec<SeatRequest> = requests.by_ref().take(50).collect();
        let seats = |requests: &[SeatRequest]| {
            requests.iter().map(|a| (a.trip, a.first)).collect::<BTreeSet<_>>()
        };
        assert!(seats(&first).is_disjoint(&seats(&next)));
        assert_eq!(seats(&requests.collect::<Vec<_>>()), seats(&first));
        assert!(first.iter().all(|ask| ask.ttl_s < 10 && workload.follow_up(ask).is_none()));
    }

    #[test]
    fn batched_holds_target_the_same_trip() {
        let workload = Workload { trips: 40, run: 5, ..Workload::spread(1) };
        for worker in 0..3 {
            let all: Vec<SeatRequest> = RequestGenerator::new(workload, (worker, 3), 1).collect();
            let trips =
                all.chunks(5).map(|run| run.iter().map(|ask| ask.trip).collect::<BTreeSet<_>>());
            assert!(trips.clone().all(|trips| trips.len() == 1));
            assert!(trips.collect::<Vec<_>>().windows(2).any(|two| two[0] != two[1]));
        }
    }
}
