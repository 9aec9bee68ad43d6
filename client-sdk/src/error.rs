//! The SDK's error types.

use std::time::Duration;

use proto::code::{Actor, Retry, is_in_refusal_range, meaning};
use proto::ids::{Fence, ShardId, Timestamp, TripId};
use proto::pb::{BlockingSeat, Code, HoldPlaces, HoldState, Problem};

use crate::position::Position;

/// The reason a call failed.
///
/// After [`Error::Unknown`] the request may have executed: resend it with the same id to find out.
/// It may also have executed after [`Error::Internal`] or [`Error::Protocol`], which indicate bugs.
/// After any other error it did not execute, unless [`Refusal::superseded`] is set.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The trip's state or sale rules do not allow the request, for example if a seat is taken.
    #[error("{0}")]
    Refused(Box<Refusal>),
    /// The request is invalid or not permitted. Retrying it unchanged will not help.
    #[error("{0}")]
    Invalid(Box<Invalid>),
    /// The cluster is overloaded and no retry succeeded within the deadline.
    #[error("the cluster is overloaded: {message}")]
    Overloaded {
        /// Delay before retrying.
        retry_after: Duration,
        /// Description of the last failure.
        message: String,
    },
    /// No node could serve the request. It did not execute.
    #[error("the cluster is unavailable: {message}")]
    Unavailable {
        /// Description of the last failure.
        message: String,
    },
    /// The deadline passed before the request could be sent. It did not execute.
    #[error("deadline exceeded: {message}")]
    DeadlineExceeded {
        /// Description of the timeout.
        message: String,
    },
    /// The reply was lost, so the request may have executed. Resend it with the same id to get the
    /// result.
    #[error("the outcome is unknown: {message}")]
    Unknown {
        /// Description of the last failure.
        message: String,
    },
    /// A server bug, or a trip whose data is damaged. This attempt did not execute, but an earlier
    /// one with a lost reply may have.
    #[error("{}{message}", if *code == Code::TripDamaged { "" } else { "internal error: " })]
    Internal {
        /// The server's error code.
        code: Code,
        /// The server's error message.
        message: String,
    },
    /// A node sent a malformed or unexpected response.
    #[error("invalid response: {message}")]
    Protocol {
        /// Description of the violation.
        message: String,
    },
    /// The change feed no longer has the requested changes. Note its end offset, reload the state
    /// with [`list_holds`](crate::Client::list_holds), and continue from that offset.
    #[error(
        "the feed of shard {shard} {} offset {first_offset}",
        if *.lost_history {
            "lost the changes at this cursor in a restore or unsafe recovery; it continues at"
        } else {
            "no longer has the changes before"
        }
    )]
    #[non_exhaustive]
    CursorExpired {
        /// The shard.
        shard: ShardId,
        /// The oldest retained change, or the first one after a lost history.
        first_offset: u64,
        /// Whether a restore or unsafe recovery has undone changes before the cursor.
        lost_history: bool,
    },
}

/// The details of [`Error::Refused`].
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Refusal {
    /// The error code, or `Unspecified` if it is newer than this SDK.
    pub code: Code,
    /// Human-readable description.
    pub message: String,
    /// The invalid request field, if any.
    pub field: Option<String>,
    /// Conflicting seats, at most 16.
    pub blocking: Vec<BlockingSeat>,
    /// When the first conflicting hold expires.
    pub retry_at: Option<Timestamp>,
    /// Names of free seats to try instead. For `SELECTION_RULE`, the nearest valid choice as a
    /// whole.
    pub alternatives: Vec<String>,
    /// For `CLASS_CLOSED`, the cheapest fare class that has the places.
    pub next_class: Option<String>,
    /// For a bundle or season, the trip that refused.
    pub trip: Option<TripId>,
    /// The conflicting fencing token, for `HOLD_FENCED` and `HOLD_LOST`.
    pub fence: Option<Fence>,
    /// The amount requested, for limit and stock errors.
    pub requested: u64,
    /// The amount allowed or remaining, for limit and stock errors.
    pub available: u64,
    /// Log position at which the result was decided.
    pub position: Option<Position>,
    /// Whether the result comes from an earlier command with the same id.
    pub replayed: bool,
    /// Whether the cluster will never execute this command, whichever process has sent it. See
    /// [`Error::is_final`].
    pub is_final: bool,
    /// Whether an earlier command with the same id succeeded, but its places have since been lost
    /// or changed. [`Client::send`](crate::Client::send) returns its original result.
    pub superseded: bool,
    /// The hold's present state, if the command is superseded and the hold is still retained.
    pub state: Option<HoldState>,
    /// The hold's present places, if the command is superseded and the hold has not ended.
    pub places: Option<Box<HoldPlaces>>,
}

/// The details of [`Error::Invalid`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Invalid {
    /// The error code.
    pub code: Code,
    /// The invalid request field, or empty if no single field is at fault.
    pub field: String,
    /// Human-readable description.
    pub message: String,
    /// Whether the result comes from an earlier command with the same id.
    pub replayed: bool,
    /// See [`Error::is_final`].
    pub is_final: bool,
    /// For a bundle or season, the trip whose part is invalid.
    pub trip: Option<TripId>,
}

impl std::fmt::Display for Refusal {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::fmt::Display for Invalid {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.message)
    }
}

impl Error {
    /// A client-side validation error.
    pub(crate) fn invalid(field: &str, message: impl Into<String>) -> Self {
        let field = field.to_owned();
        let message = message.into();
        Self::Invalid(Box::new(Invalid {
            code: Code::InvalidArgument,
            field,
            message,
            replayed: false,
            is_final: false,
            trip: None,
        }))
    }

    pub(crate) fn protocol(message: impl Into<String>) -> Self {
        Self::Protocol { message: message.into() }
    }

    /// Whether the request may have executed despite the failure.
    pub(crate) fn may_have_executed(&self) -> bool {
        matches!(self, Self::Unknown { .. } | Self::Internal { .. } | Self::Protocol { .. })
    }

    /// The corresponding error code. See [`crate::code`].
    #[must_use]
    pub fn code(&self) -> Code {
        match self {
            Self::Refused(refusal) => refusal.code,
            Self::Invalid(invalid) => invalid.code,
            Self::Overloaded { .. } => Code::Overloaded,
            Self::Unavailable { .. } => Code::Unavailable,
            Self::DeadlineExceeded { .. } => Code::DeadlineExceeded,
            Self::Unknown { .. } => Code::UnknownOutcome,
            Self::Internal { code, .. } => *code,
            Self::Protocol { .. } => Code::Internal,
            Self::CursorExpired { .. } => Code::CursorExpired,
        }
    }

    /// Whether a retry with the same id may succeed.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        meaning(self.code()).retry == Retry::SameId
    }

    /// Whether the call or its feed cursor belongs to a [history](crate::Client::history) that has
    /// ended.
    #[must_use]
    pub fn is_history_changed(&self) -> bool {
        self.code() == Code::HistoryChanged
            || matches!(self, Self::CursorExpired { lost_history: true, .. })
    }

    /// Whether the cluster sells nothing until it is [reopened](crate::Client::reopen). The same
    /// command can succeed afterwards.
    #[must_use]
    pub fn is_cluster_closed(&self) -> bool {
        self.code() == Code::ClusterClosed
    }

    /// Whether the error comes from the stored result of an earlier command with the same id.
    #[must_use]
    pub fn is_replayed(&self) -> bool {
        match self {
            Self::Refused(refusal) => refusal.replayed,
            Self::Invalid(invalid) => invalid.replayed,
            _ => false,
        }
    }

    /// Whether the cluster has stored this refusal under the command's id, or its cause is
    /// permanent. Then no copy of the command can execute, whichever process has sent it.
    ///
    /// Any other refusal says only that this client's attempts did not execute and never will. See
    /// [`HoldWith::final_refusal`](crate::HoldWith::final_refusal).
    #[must_use]
    pub fn is_final(&self) -> bool {
        match self {
            Self::Refused(refusal) => refusal.is_final,
            Self::Invalid(invalid) => invalid.is_final,
            _ => false,
        }
    }

    /// The details, if this is [`Error::Refused`].
    #[must_use]
    pub fn refusal(&self) -> Option<&Refusal> {
        match self {
            Self::Refused(refusal) => Some(refusal),
            _ => None,
        }
    }
}

impl From<proto::ids::InvalidId> for Error {
    fn from(invalid: proto::ids::InvalidId) -> Self {
        Self::invalid(invalid.field, invalid.to_string())
    }
}

/// Selects the variant from the code's row in [`crate::code::TABLE`].
impl From<Problem> for Error {
    fn from(problem: Problem) -> Self {
        let code = problem.code();
        let row = meaning(code);
        let message = sentence(&problem);
        match (row.actor, row.retry) {
            // The node is newer than this SDK.
            (Actor::Us, _) if is_in_refusal_range(problem.code) => {
                Self::Refused(Box::new(Refusal::new(problem, message)))
            }
            (Actor::Us, _) => Self::Internal { code, message },
            (_, Retry::SameId) => match code {
                Code::Overloaded => Self::Overloaded {
                    retry_after: Duration::from_millis(problem.retry_after_ms),
                    message,
                },
                Code::DeadlineExceeded | Code::UnknownOutcome => Self::Unknown { message },
                _ => Self::Unavailable { message },
            },
            (Actor::Caller, _) if is_callers_fault(row.grpc) => Self::Invalid(Box::new(Invalid {
                code,
                field: problem.field,
                message,
                replayed: problem.replayed,
                is_final: problem.is_final || problem.replayed,
                trip: refusing_trip(&problem.trip_id),
            })),
            _ => Self::Refused(Box::new(Refusal::new(problem, message))),
        }
    }
}

fn refusing_trip(id: &str) -> Option<TripId> {
    if id.is_empty() { None } else { TripId::new(id).ok() }
}

/// Whether the request is invalid or unauthorized.
fn is_callers_fault(grpc: tonic::Code) -> bool {
    use tonic::Code::{InvalidArgument, PermissionDenied, Unauthenticated};
    matches!(grpc, InvalidArgument | PermissionDenied | Unauthenticated)
}

/// The problem's message. If the node sent none, builds one that lists the conflicting seats.
fn sentence(problem: &Problem) -> String {
    let sentence = problem.sentence();
    if !problem.message.is_empty() || problem.blocking.is_empty() {
        return sentence;
    }
    let seats: Vec<&str> = problem.blocking.iter().map(|seat| seat.seat.as_str()).collect();
    format!("{sentence}: {}", seats.join(", "))
}

impl Refusal {
    pub(crate) fn new(problem: Problem, message: String) -> Self {
        Self {
            code: problem.code(),
            message,
            field: Some(problem.field).filter(|field| !field.is_empty()),
            blocking: problem.blocking,
            retry_at: (problem.retry_at_ms > 0)
                .then(|| Timestamp::from_unix_ms(problem.retry_at_ms)),
            alternatives: problem.alternatives,
            next_class: Some(problem.next_class).filter(|name| !name.is_empty()),
            trip: refusing_trip(&problem.trip_id),
            fence: (problem.fence > 0).then(|| Fence::new(problem.fence)),
            requested: problem.requested,
            available: problem.available,
            position: problem.position.map(Position::from),
            replayed: problem.replayed,
            is_final: problem.is_final || problem.replayed,
            superseded: false,
            state: None,
            places: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::code::TABLE;

    #[test]
    fn every_code_maps_to_the_expected_variant() {
        for row in TABLE {
            let error = Error::from(Problem::new(row.code, "why"));
            let as_expected = match (row.actor, row.retry) {
                (Actor::Buyer, _) => matches!(error, Error::Refused(_)),
                (Actor::Us, _) => matches!(error, Error::Internal { .. }),
                (Actor::Caller, Retry::SameId) => error.is_retryable(),
                (Actor::Caller, _) => matches!(error, Error::Refused(_) | Error::Invalid(_)),
            };
            assert!(as_expected, "{}: {error:?}", row.name);
        }
    }

    #[test]
    fn a_refusal_carries_what_the_buyer_needs() {
        let problem = Problem {
            blocking: vec![BlockingSeat { seat: "14A".into(), ..Default::default() }],
            retry_at_ms: 1_000,
            alternatives: vec!["14B".into()],
            ..Problem::new(Code::SeatTaken, "seat 14A is taken")
        };
        let Error::Refused(refusal) = Error::from(problem) else { panic!("not refused") };
        assert_eq!(refusal.code, Code::SeatTaken);
        assert_eq!(refusal.retry_at, Some(Timestamp::from_unix_ms(1_000)));
        assert_eq!(refusal.alternatives, ["14B"]);
        assert_eq!(refusal.to_string(), "seat 14A is taken");
    }

    #[test]
    fn a_future_code_is_a_refusal_only_in_the_reserved_ranges() {
        for (code, is_refusal) in [(59, true), (499, true), (0, false), (99, false), (500, false)] {
            let error = Error::from(Problem { code, ..Problem::default() });
            assert_eq!(
                (error.refusal().is_some(), error.may_have_executed()),
                (is_refusal, !is_refusal)
            );
        }
    }

    #[test]
    fn seats_in_the_way_are_named() {
        let blocking = vec![BlockingSeat { seat: "14A".into(), ..Default::default() }];
        let error = Error::from(Problem { blocking, ..Problem::new(Code::SeatTaken, "") });
        assert_eq!(error.to_string(), "seat taken: 14A");
    }

    #[test]
    fn a_lost_answer_is_never_called_a_failure() {
        for code in [Code::DeadlineExceeded, Code::UnknownOutcome] {
            assert!(matches!(Error::from(Problem::new(code, "")), Error::Unknown { .. }));
        }
    }
}
