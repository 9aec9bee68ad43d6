//! Converts refusals and failures to `Problem` messages.

use std::borrow::Cow;

use actors::ids::InvalidId;
use actors::limits::OVERLOAD_RETRY_MS;
use actors::request::Failure;
use actors::seat_map::{Class, Layout, Refusal, Taken};
use actors::shard::ReadFailure;
use proto::ids::{Legs, SeatNo};
use proto::pb::{self, Code, LeaderHint, Problem};
use proto::pipeline::replies::{ReplyWriter, SeatsTaken};

use super::reply::Origin;

const NO_LEADER: &str = "the shard has no leader: an election is in progress, or this node cannot \
                         reach a majority; if this persists, run `seatgrid cluster status`";

/// Converts an id validation error.
pub(crate) fn invalid_id(error: &InvalidId) -> Problem {
    Problem::invalid(error.field, error.to_string())
}

pub(super) fn legs_out(legs: Legs) -> pb::Legs {
    pb::Legs { from: legs.from().into(), to: legs.to().into() }
}

#[inline]
pub(super) fn seat_name(layout: Option<&Layout>, seat: SeatNo) -> Cow<'_, str> {
    let named = layout.and_then(|layout| layout.seat(seat));
    named.map_or_else(|| seat.to_string().into(), |spec| Cow::Borrowed(&*spec.name))
}

fn state(class: Class) -> pb::SeatState {
    match class {
        Class::Held => pb::SeatState::Held,
        Class::Paying => pb::SeatState::Paying,
        Class::Sold => pb::SeatState::Sold,
        Class::Blocked => pb::SeatState::Blocked,
    }
}

/// Converts a refusal. Taken-seat and stock refusals get a message only if `verbose` is set.
pub(crate) fn refusal_problem(
    refusal: &Refusal,
    layout: Option<&Layout>,
    verbose: bool,
) -> Problem {
    let code = match refusal {
        // The most frequent refusal under load skips the lookup by name.
        Refusal::SeatsTaken(_) => Code::SeatTaken,
        _ => {
            let name = format!("CODE_{}", refusal.code());
            Code::from_str_name(&name).unwrap_or(Code::Internal)
        }
    };
    let mut problem = Problem { code: code.into(), ..Problem::default() };
    match refusal {
        Refusal::SeatsTaken(taken) => seats_taken(&mut problem, taken, layout),
        Refusal::InBatch { place, refusal } => {
            let inner = refusal_problem(refusal, layout, verbose);
            return Problem {
                field: format!("commands[{place}]"),
                message: format!("command {place} of the batch: {}", inner.sentence()),
                ..inner
            };
        }
        Refusal::Rejected(rejection) => problem.retry_at_ms = rejection.retry_at_ms,
        Refusal::SaleNotOpen { opens_at } => problem.retry_at_ms = opens_at.as_unix_ms(),
        Refusal::HoldFenced { fence } | Refusal::HoldConfirmed { fence } => {
            problem.fence = fence.get();
        }
        Refusal::HoldExpired { winners, .. } | Refusal::HoldLost { winners, .. } => {
            problem.fence = winners.first().map_or(0, |fence| fence.get());
        }
        Refusal::InsufficientStock { requested, available, .. } => {
            (problem.requested, problem.available) = (u64::from(*requested), u64::from(*available));
        }
        Refusal::NotAdjacent { requested, longest } => {
            (problem.requested, problem.available) = (u64::from(*requested), u64::from(*longest));
        }
        Refusal::MaxPerHoldExceeded { requested, max } => {
            (problem.requested, problem.available) = (u64::from(*requested), u64::from(*max));
        }
        Refusal::MaxPerBuyerExceeded { has, requested, max } => {
            problem.requested = u64::from(*requested);
            problem.available = u64::from(max.saturating_sub(*has));
        }
        _ => {}
    }
    problem.field = field(refusal).to_owned();
    if verbose || !matches!(refusal, Refusal::SeatsTaken(_) | Refusal::InsufficientStock { .. }) {
        problem.message = sentence(refusal, layout);
    }
    problem
}

/// The offending request field of a validation refusal.
fn field(refusal: &Refusal) -> &'static str {
    match refusal {
        Refusal::UnknownSeat(_) | Refusal::DuplicateSeat { .. } => "seats",
        Refusal::UnknownZone { .. } | Refusal::WrongZone { .. } => "zone",
        Refusal::InvalidQuantity { .. } => "quantity",
        Refusal::InvalidLegs { .. } | Refusal::NoBoarding { .. } | Refusal::NoAlighting { .. } => {
            "legs"
        }
        Refusal::InvalidTtl { .. } => "ttl_ms",
        Refusal::BuyerRequired => "buyer_id",
        Refusal::InvalidLayout(_) => "layout",
        Refusal::InvalidTrip(_) => "trip",
        _ => "",
    }
}

/// The refusal's message, with seat names if the layout is known.
fn sentence(refusal: &Refusal, layout: Option<&Layout>) -> String {
    match (refusal, layout) {
        (Refusal::SeatsTaken(taken), Some(_)) => {
            let seats = taken.blocking.iter().map(|b| seat_name(layout, b.seat));
            let seats: Vec<_> = seats.collect();
            format!("not free: {}", seats.join(", "))
        }
        (Refusal::DuplicateSeat { seat }, Some(_)) => {
            format!("seat {} is listed twice", seat_name(layout, *seat))
        }
        (Refusal::NotInHold { seat: Some(seat) }, Some(_)) => {
            format!("seat {} is not part of the hold", seat_name(layout, *seat))
        }
        _ => refusal.to_string(),
    }
}

fn seats_taken(problem: &mut Problem, taken: &Taken, layout: Option<&Layout>) {
    let blocking = taken.blocking.iter().map(|b| pb::BlockingSeat {
        seat: seat_name(layout, b.seat).into(),
        legs: Some(legs_out(b.legs)),
        state: state(b.state).into(),
    });
    problem.blocking = blocking.collect();
    problem.retry_at_ms = taken.retry_at.map_or(0, |at| at.as_unix_ms());
    let alternatives = taken.alternatives.iter().map(|&seat| seat_name(layout, seat).into());
    problem.alternatives = alternatives.collect();
}

/// Encodes a taken-seat refusal directly. Equivalent to a non-verbose [`refusal_problem`].
pub(crate) fn put_taken(
    replies: &mut ReplyWriter,
    tag: u32,
    taken: &Taken,
    layout: Option<&Layout>,
    origin: Origin,
) {
    let blocking = taken.blocking.iter().map(move |b| {
        (seat_name(layout, b.seat), (b.legs.from().into(), b.legs.to().into()), state(b.state))
    });
    let retry_at_ms = taken.retry_at.map_or(0, |at| at.as_unix_ms());
    let alternatives = taken.alternatives.iter().map(move |&seat| seat_name(layout, seat));
    let pb::Position { shard, index } = origin.wire();
    let position = (shard, index);
    replies.seats_taken(tag, SeatsTaken { blocking, retry_at_ms, alternatives, position });
}

/// The error of a node that does not lead the shard.
pub(crate) fn not_leader(leader: Option<LeaderHint>) -> Problem {
    let message = match &leader {
        Some(leader) => format!("the shard's last known leader is node {}", leader.node_id),
        None => NO_LEADER.to_owned(),
    };
    Problem { leader, ..Problem::new(Code::NotLeader, message) }
}

/// Converts a shard failure. `hint` resolves the leader's address.
pub fn failure_problem(
    failure: Failure,
    hint: impl FnOnce(Option<u64>) -> Option<LeaderHint>,
) -> Problem {
    match failure {
        Failure::NotLeader { leader } => not_leader(hint(leader)),
        Failure::Overloaded => Problem {
            retry_after_ms: OVERLOAD_RETRY_MS,
            ..Problem::new(
                Code::Overloaded,
                "too many commands are waiting, or idempotency records fill memory.remember_mib",
            )
        },
        Failure::TooLarge => Problem::new(Code::TooLarge, "the command exceeds the size limit"),
        Failure::Unknown => Problem::new(
            Code::UnknownOutcome,
            "leadership changed while the command was in flight; retry with the same id",
        ),
        Failure::Fenced => Problem::new(
            Code::TripFenced,
            "the trip is disabled after an internal error and needs operator attention",
        ),
        Failure::Stopped => Problem::new(Code::ShuttingDown, "the node is stopping"),
        Failure::VersionInactive { required } => Problem::new(
            Code::Unavailable,
            format!("the command needs cluster version {required}; upgrade and start every node"),
        ),
        Failure::Late => Problem::new(
            Code::DeadlineExceeded,
            "the deadline passed while the command was queued; it was not executed",
        ),
    }
}

/// Converts a read failure. `hint` resolves the leader's address.
pub fn read_problem(
    failure: ReadFailure,
    hint: impl FnOnce(Option<u64>) -> Option<LeaderHint>,
) -> Problem {
    match failure {
        ReadFailure::NotLeader { leads: true, .. } => Problem {
            retry_after_ms: OVERLOAD_RETRY_MS,
            ..Problem::new(Code::Unavailable, "the leader cannot confirm its majority; retry soon")
        },
        ReadFailure::NotLeader { leader, .. } => {
            failure_problem(Failure::NotLeader { leader }, hint)
        }
        ReadFailure::NotFound => Problem {
            field: "trip_id".into(),
            ..Problem::new(Code::TripNotFound, "the trip is not on sale")
        },
        ReadFailure::Fenced => failure_problem(Failure::Fenced, hint),
        ReadFailure::Damaged(why) => Problem::new(Code::Internal, why),
        ReadFailure::TooManyWatchers => Problem {
            retry_after_ms: OVERLOAD_RETRY_MS,
            ..Problem::new(Code::Overloaded, "the trip has reached its watcher limit")
        },
        ReadFailure::Overloaded => Problem {
            retry_after_ms: OVERLOAD_RETRY_MS,
            ..Problem::new(Code::Overloaded, "too many reads are waiting")
        },
        ReadFailure::Stopped => failure_problem(Failure::Stopped, hint),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn not_leader_says_whether_the_shard_has_a_leader() {
        let message =
            |hint| failure_problem(Failure::NotLeader { leader: Some(2) }, |_| hint).message;
        assert!(message(None).starts_with("the shard has no leader"));
        let hint = LeaderHint { node_id: 2, ..LeaderHint::default() };
        assert_eq!(message(Some(hint)), "the shard's last known leader is node 2");
    }
}
