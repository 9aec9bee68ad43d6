//! Classifies the errors of trips.

use actors::ids::TripId;
use proto::pb::{Code, Problem};

/// Whether the trip has decided, or the request is invalid. System errors have the highest codes.
pub(super) fn is_refusal(problem: &Problem) -> bool {
    (1..Code::Overloaded as i32).contains(&problem.code)
}

/// Whether the part no longer exists. A fenced trip never answers again.
pub(super) fn is_gone(problem: &Problem) -> bool {
    matches!(problem.code(), Code::TripNotFound | Code::UnknownHold | Code::TripFenced)
}

/// Whether another attempt can have another result.
pub(super) fn is_transient(problem: &Problem) -> bool {
    !is_refusal(problem) && !is_gone(problem)
}

pub(super) fn at(trip: &TripId, problem: Problem) -> Problem {
    Problem { trip_id: trip.to_string(), ..problem }
}

/// Other errors promise that nothing was executed, which no longer holds after the first step.
pub(super) fn unknown(cause: Problem) -> Problem {
    let message = format!("trip {}: {}; retry the same request", cause.trip_id, cause.sentence());
    let trip_id = cause.trip_id;
    let retry_after_ms = cause.retry_after_ms;
    Problem { trip_id, retry_after_ms, ..Problem::new(Code::UnknownOutcome, message) }
}
