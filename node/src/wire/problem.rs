//! Converts refusals and failures to `Problem` messages.

use std::borrow::Cow;

use actors::ids::InvalidId;
use actors::limits::OVERLOAD_RETRY_MS;
use actors::request::Failure;
use actors::seat_map::{Class, Layout, Refusal, Rejection, RejectionCode, ReplyStatus, Taken};
use actors::shard::ReadFailure;
use proto::ids::{Legs, SeatNo};
use proto::pb::{self, Code, LeaderHint, Problem};
use proto::pipeline::replies::{ReplyWriter, SeatsTaken};

use super::reply::Origin;

const NO_LEADER: &str = "the shard has no leader; if this persists, run `seatgrid cluster health`";

/// Retry delay for a command that meets a bundle in the middle of its confirm.
const PINNED_RETRY_MS: u64 = 20;

/// Names the trip of a bundle or season that a problem comes from.
pub(crate) fn at_trip(trip: &str, problem: Problem) -> Problem {
    Problem { trip_id: trip.to_owned(), ..problem }
}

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
    let mut problem = Problem { code: refusal.wire_code().into(), ..Problem::default() };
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
        Refusal::Rejected(rejection) => rejected(&mut problem, rejection),
        Refusal::SaleNotOpen { opens_at } => problem.retry_at_ms = opens_at.as_unix_ms(),
        Refusal::HoldFenced { fence } | Refusal::HoldConfirmed { fence } => {
            problem.fence = fence.get();
        }
        Refusal::HoldExpired { winners, .. } | Refusal::HoldLost { winners, .. } => {
            problem.fence = winners.first().map_or(0, |fence| fence.get());
        }
        Refusal::InsufficientStock { requested, available, .. } => {
            problem.requested = u64::from(*requested);
            problem.available = u64::from(*available);
        }
        Refusal::NotAdjacent { requested, longest } => {
            problem.requested = u64::from(*requested);
            problem.available = u64::from(*longest);
        }
        Refusal::MaxPerHoldExceeded { requested, max } => {
            problem.requested = u64::from(*requested);
            problem.available = u64::from(*max);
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

/// Converts a refusal with the position at which a shard decided it.
pub(crate) fn decided_problem(
    refusal: &Refusal,
    layout: Option<&Layout>,
    origin: Origin,
    status: Option<&ReplyStatus>,
    verbose: bool,
) -> Problem {
    Problem {
        position: Some(origin.wire()),
        replayed: status.is_some_and(|status| status.replayed),
        is_final: status.is_some_and(|status| status.is_final),
        ..refusal_problem(refusal, layout, verbose)
    }
}

fn rejected(problem: &mut Problem, rejection: &Rejection) {
    problem.retry_at_ms = rejection.retry_at_ms;
    problem.next_class.clone_from(&rejection.next_class);
    problem.alternatives.clone_from(&rejection.alternatives);
    problem.requested = rejection.requested.into();
    problem.available = rejection.available.into();
    if rejection.code() == RejectionCode::Pinned {
        problem.retry_after_ms = PINNED_RETRY_MS;
    }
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
        (Refusal::WrongZone { zone, general_admission }, Some(layout))
            if zone.index() < layout.zones().len() =>
        {
            let how =
                if *general_admission { "quantity, not by seat" } else { "seat, not by quantity" };
            format!("zone {} is sold by {how}", layout.zones()[zone.index()].name)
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

/// The error of a session read whose position belongs to a lost history.
pub fn lost_position() -> Problem {
    let message = "the cluster has lost the command at this position, as after a restore or unsafe \
                   recovery; read without a position to see the present state";
    Problem { field: "min_position".into(), ..Problem::new(Code::HistoryChanged, message) }
}

/// Marks the error of a request that is invalid in itself. Every attempt has the same request, so
/// none can run.
pub(crate) fn malformed(problem: Problem) -> Problem {
    // Reading a layout file can also run out of memory, which passes.
    Problem { is_final: problem.code() != Code::Overloaded, ..problem }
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
            ..Problem::new(Code::Overloaded, "too many commands are waiting for the shard")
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
        Failure::TripDamaged => Problem::new(
            Code::TripDamaged,
            "the trip's stored data is damaged, and no running node has an intact copy; an \
             operator must restore or delete the trip",
        ),
        Failure::Stopped => Problem::new(Code::ShuttingDown, "the node is stopping"),
        Failure::VersionInactive { required } => Problem::new(
            Code::Unavailable,
            format!(
                "the command needs cluster version {required}; upgrade and start every node, \
                 without --max-cluster-version"
            ),
        ),
        Failure::Closed => crate::history::closed::refusal(),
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
        ReadFailure::TripDamaged => failure_problem(Failure::TripDamaged, hint),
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

    fn rejection(code: RejectionCode) -> Rejection {
        let mut rejection = Rejection::default();
        rejection.set_code(code);
        rejection
    }

    #[test]
    fn a_pinned_part_asks_for_a_retry_also_in_a_batch() {
        let alone = Refusal::from(rejection(RejectionCode::Pinned));
        for refusal in [Refusal::InBatch { place: 1, refusal: Box::new(alone.clone()) }, alone] {
            let problem = refusal_problem(&refusal, None, false);
            assert_eq!((problem.code(), problem.retry_after_ms), (Code::Overloaded, 20));
        }
    }

    #[test]
    fn the_largest_selection_refusal_fits_in_8_kib_of_trailers() {
        use actors::seat_map::limits::{MAX_SEAT_NAME_BYTES, MAX_UNIT_SEATS};
        let mut rejection = rejection(RejectionCode::SelectionRule);
        rejection.message = "é".repeat(10_000);
        rejection.alternatives = vec!["é".repeat(MAX_SEAT_NAME_BYTES / 2); MAX_UNIT_SEATS];
        let refusal = Refusal::InBatch { place: 63, refusal: Box::new(rejection.into()) };
        let problem = Problem {
            position: Some(pb::Position { shard: u32::MAX, index: u64::MAX }),
            replayed: true,
            is_final: true,
            ..at_trip(&"t".repeat(128), refusal_problem(&refusal, None, true))
        };
        let status = problem.into_status();
        assert_eq!(Problem::from_status(&status).alternatives.len(), MAX_UNIT_SEATS);
        let response = status.into_http::<()>();
        // HTTP/2 counts 32 bytes per field. The margin is for `:status`, `date` and proxies.
        let fields = response.headers().iter();
        let bytes: usize = fields.map(|(key, value)| key.as_str().len() + value.len() + 32).sum();
        assert!(bytes <= 8_192 - 512, "{bytes} bytes");
    }

    #[test]
    fn not_leader_says_whether_the_shard_has_a_leader() {
        let message =
            |hint| failure_problem(Failure::NotLeader { leader: Some(2) }, |_| hint).message;
        assert!(message(None).starts_with("the shard has no leader"));
        let hint = LeaderHint { node_id: 2, ..LeaderHint::default() };
        assert_eq!(message(Some(hint)), "the shard's last known leader is node 2");
    }
}
