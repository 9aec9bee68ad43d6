//! Generates valid histories from a model cluster, with concurrent calls, lost replies, retries and
//! delayed effects.

use seatgrid_chaos::sim::rng::SeededRng;
use seatgrid_chaos::verify::History;
use seatgrid_chaos::verify::call::{Kind, Outcome};
use seatgrid_chaos::verify::history::{Line, Seat};

/// When log time began, in Unix milliseconds.
const EPOCH_MS: u64 = 1_800_000_000_000;

/// A generated call.
#[derive(Clone, Debug)]
pub(crate) struct Call {
    pub(crate) kind: Kind,
    pub(crate) outcome: Outcome,
    pub(crate) trip: String,
    pub(crate) hold: String,
    pub(crate) seats: Vec<u32>,
    pub(crate) legs: (u16, u16),
    pub(crate) invoked_us: u64,
    pub(crate) completed_us: u64,
    pub(crate) again: bool,
    pub(crate) reacquired: bool,
    pub(crate) code: &'static str,
    pub(crate) shard: u32,
    pub(crate) ttl_ms: u64,
    pub(crate) position: u64,
    pub(crate) fence: u64,
    pub(crate) expires_at_ms: u64,
}

/// Generator parameters.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Shape {
    pub(crate) clients: usize,
    pub(crate) trips: u64,
    pub(crate) seats: u64,
    pub(crate) legs: u64,
    pub(crate) calls: usize,
    /// Share of replies that are lost.
    pub(crate) lost_per_mille: u64,
}

/// A hold in the model cluster.
#[derive(Clone, Debug)]
struct Hold {
    request: Call,
    fence: u64,
    /// The deadline in the original reply.
    first_ends_ms: u64,
    ends_ms: u64,
    state: State,
    /// The confirm's fence and `reacquired` flag.
    confirmed: Option<(u64, bool)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Held,
    Booked,
    Released,
    Cancelled,
}

struct Cluster {
    holds: Vec<Hold>,
    /// The newest position of each shard.
    log: [u64; 2],
    /// The newest position of each trip.
    trips: Vec<u64>,
    clock_ms: u64,
}

/// A call in flight.
struct Flight {
    effect_us: u64,
    told: Call,
    /// Whether its reply is lost.
    lost: bool,
}

/// A history that breaks no rule, in the order of answers.
pub(crate) fn valid(seed: u64, shape: Shape) -> Vec<Call> {
    let mut rng = SeededRng::new(seed);
    let trips = vec![0; shape.trips as usize];
    let mut cluster = Cluster { holds: Vec::new(), log: [0; 2], trips, clock_ms: EPOCH_MS };
    let mut flights = Vec::new();
    let mut history = Vec::new();
    for _ in 0..shape.clients {
        begin(&mut rng, shape, (0, None), &mut flights, &mut history);
    }
    while history.len() < shape.calls && !flights.is_empty() {
        let next = (0..flights.len()).min_by_key(|&at| flights[at].effect_us).unwrap();
        let Flight { effect_us, mut told, lost } = flights.swap_remove(next);
        cluster.clock_ms = cluster.clock_ms.max(EPOCH_MS + effect_us / 1_000);
        cluster.decide(&mut told, &mut rng);
        if !lost {
            told.completed_us = told.completed_us.max(effect_us + rng.below(800));
            history.push(told.clone());
            begin(&mut rng, shape, (told.completed_us, Some(&told)), &mut flights, &mut history);
        }
    }
    history.sort_by_key(|told| told.completed_us);
    history
}

/// Issues a client's next calls, up to the first whose reply is not lost.
fn begin(
    rng: &mut SeededRng,
    shape: Shape,
    (mut free_us, last): (u64, Option<&Call>),
    flights: &mut Vec<Flight>,
    history: &mut Vec<Call>,
) {
    let mut last = last.cloned();
    loop {
        let mut told = next(rng, shape, last.as_ref());
        told.invoked_us = free_us + rng.below(40_000);
        told.completed_us = told.invoked_us + 1_000 + rng.below(3_000);
        let effect_us = told.invoked_us + 1 + rng.below(2_000);
        if !rng.per_mille(shape.lost_per_mille) {
            flights.push(Flight { effect_us, told, lost: false });
            return;
        }
        let late_us = if rng.per_mille(300) { rng.below(200_000) } else { 0 };
        if rng.per_mille(600) {
            flights.push(Flight { effect_us: effect_us + late_us, told: told.clone(), lost: true });
        }
        told.outcome = Outcome::Unknown;
        history.push(told.clone());
        free_us = told.completed_us;
        last = Some(told);
    }
}

fn next(rng: &mut SeededRng, shape: Shape, last: Option<&Call>) -> Call {
    if let Some(last) = last {
        let same = || {
            blank(last.kind, last.trip.clone(), last.hold.clone(), last.seats.clone(), last.legs)
        };
        let again = matches!(last.outcome, Outcome::Unknown) && rng.per_mille(600);
        if again || last.outcome == Outcome::Ok && rng.per_mille(60) && last.kind != Kind::Extend {
            return Call { again: true, ttl_ms: last.ttl_ms, ..same() };
        }
        let kind = match (last.kind, last.outcome, rng.below(100)) {
            (Kind::Hold | Kind::Extend, Outcome::Ok, 0..40) => Some(Kind::Confirm),
            (Kind::Hold | Kind::Extend, Outcome::Ok, 40..70) => Some(Kind::Release),
            (Kind::Hold, Outcome::Ok, 70..80) => Some(Kind::Extend),
            (Kind::Confirm, Outcome::Ok, 0..50) => Some(Kind::Cancel),
            _ => None,
        };
        if let Some(kind) = kind {
            return Call { kind, ttl_ms: 60, ..same() };
        }
    }
    let first = rng.below(shape.seats) as u32;
    let mut seats = vec![first];
    if rng.per_mille(250) && u64::from(first) + 1 < shape.seats {
        seats.push(first + 1);
    }
    let from = rng.below(shape.legs) as u16;
    let to = rng.between(u64::from(from) + 1, shape.legs) as u16;
    let trip = rng.below(shape.trips);
    let hold = format!("h{:x}", rng.draw());
    let ttl_ms = rng.between(20, 200);
    Call { ttl_ms, ..blank(Kind::Hold, trip.to_string(), hold, seats, (from, to)) }
}

fn blank(kind: Kind, trip: String, hold: String, seats: Vec<u32>, legs: (u16, u16)) -> Call {
    let shard = trip.parse::<u32>().unwrap_or(0) % 2;
    Call {
        kind,
        outcome: Outcome::Refused,
        trip,
        hold,
        seats,
        legs,
        invoked_us: 0,
        completed_us: 0,
        again: false,
        reacquired: false,
        code: "",
        shard,
        ttl_ms: 0,
        position: 0,
        fence: 0,
        expires_at_ms: 0,
    }
}

impl Cluster {
    /// A call takes effect, or is answered from what the cluster knows.
    fn decide(&mut self, told: &mut Call, rng: &mut SeededRng) {
        let shard = told.shard as usize;
        let trip = told.trip.parse::<usize>().unwrap();
        let position = self.log[shard] + 1;
        let known = self.holds.iter().position(|hold| hold.request.hold == told.hold);
        let wrote = match (told.kind, known) {
            (Kind::Hold, Some(known)) => {
                let hold = &self.holds[known];
                told.outcome = Outcome::Ok;
                told.fence = hold.fence;
                told.expires_at_ms = hold.first_ends_ms;
                false
            }
            (Kind::Hold, None) => self.hold(told, position),
            (_, Some(known)) => self.change(told, known, position),
            (_, None) => {
                told.code = "UNKNOWN_HOLD";
                false
            }
        };
        // A call that changes nothing may or may not get a log entry.
        if wrote || rng.per_mille(300) {
            self.log[shard] = position;
            self.trips[trip] = position;
        }
        told.position = self.trips[trip];
    }

    fn hold(&mut self, told: &mut Call, position: u64) -> bool {
        let now_ms = self.clock_ms;
        let taken = self.holds.iter().any(|other| other.has(now_ms) && other.overlaps(told));
        if taken {
            told.code = "SEAT_TAKEN";
            return false;
        }
        let ends_ms = now_ms + told.ttl_ms;
        told.outcome = Outcome::Ok;
        told.fence = position;
        told.expires_at_ms = ends_ms;
        self.holds.push(Hold {
            request: told.clone(),
            fence: position,
            first_ends_ms: ends_ms,
            ends_ms,
            state: State::Held,
            confirmed: None,
        });
        true
    }

    fn change(&mut self, told: &mut Call, known: usize, position: u64) -> bool {
        let now_ms = self.clock_ms;
        let others_have = self.holds.iter().enumerate().any(|(place, other)| {
            place != known && other.has(now_ms) && other.overlaps(&self.holds[known].request)
        });
        let hold = &mut self.holds[known];
        let alive = hold.ends_ms > now_ms;
        match (told.kind, hold.state) {
            (Kind::Confirm, _) if told.again && hold.confirmed.is_some() => {
                let (fence, reacquired) = hold.confirmed.unwrap();
                told.outcome = Outcome::Ok;
                told.fence = fence;
                told.reacquired = reacquired;
                return false;
            }
            (Kind::Release, State::Released) | (Kind::Cancel, State::Cancelled) if told.again => {
                told.outcome = Outcome::Ok;
                return false;
            }
            (Kind::Confirm, State::Held) if alive => {
                hold.state = State::Booked;
                told.fence = hold.fence;
                hold.confirmed = Some((hold.fence, false));
            }
            (Kind::Confirm, State::Held) if !others_have => {
                hold.state = State::Booked;
                told.fence = position;
                told.reacquired = true;
                hold.confirmed = Some((position, true));
            }
            (Kind::Confirm, State::Held) => told.code = "HOLD_LOST",
            (Kind::Release, State::Held) if alive => hold.state = State::Released,
            (Kind::Extend, State::Held) if alive => {
                hold.ends_ms = hold.ends_ms.max(now_ms + told.ttl_ms);
                told.expires_at_ms = hold.ends_ms;
            }
            (Kind::Cancel, State::Booked) => hold.state = State::Cancelled,
            (_, State::Held) => told.code = "HOLD_EXPIRED",
            (_, State::Booked) => told.code = "HOLD_CONFIRMED",
            (_, State::Released) => told.code = "HOLD_RELEASED",
            (_, State::Cancelled) => told.code = "HOLD_CANCELLED",
        }
        if told.code.is_empty() {
            told.outcome = Outcome::Ok;
        }
        told.code.is_empty()
    }
}

impl Hold {
    fn has(&self, now_ms: u64) -> bool {
        match self.state {
            State::Held => self.ends_ms > now_ms,
            State::Booked => true,
            State::Released | State::Cancelled => false,
        }
    }

    fn overlaps(&self, told: &Call) -> bool {
        let own = &self.request;
        own.trip == told.trip
            && own.legs.0 < told.legs.1
            && told.legs.0 < own.legs.1
            && own.seats.iter().any(|seat| told.seats.contains(seat))
    }
}

/// The optional fields to include in a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum With {
    /// Positions, fences and log times.
    Positions,
    /// Log times, and no position or fence.
    Times,
    /// Neither.
    Answers,
}

/// The history of some calls.
pub(crate) fn history(calls: &[Call], with: With) -> History {
    let mut history = History::new(true);
    for (number, told) in (1..).zip(calls) {
        let only = |wanted: bool, value: u64| if wanted { value } else { 0 };
        let positions = with == With::Positions;
        let times = with != With::Answers;
        history.add(
            number,
            &Line {
                kind: told.kind,
                outcome: told.outcome,
                trip: &told.trip,
                hold: &told.hold,
                seats: told.seats.iter().map(|&seat| Seat::Number(seat)).collect(),
                legs: Some(told.legs),
                invoked_us: told.invoked_us,
                completed_us: told.completed_us,
                again: told.again,
                reacquired: told.reacquired,
                code: told.code,
                shard: told.shard,
                ttl_ms: only(times, told.ttl_ms),
                position: only(positions, told.position),
                fence: only(positions, told.fence),
                expires_at_ms: only(times, told.expires_at_ms),
                at_ms: 0,
            },
        );
    }
    history
}
