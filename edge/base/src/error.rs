//! The edge's error type and its codes.

use std::fmt::Display;
use std::sync::Arc;

use client_sdk::code::meaning;
use client_sdk::ids::TripId;
use client_sdk::{Refusal, pb};
use serde_json::{Map, Value, json};

use crate::time::Time;

pub type Result<T, E = Error> = std::result::Result<T, E>;

/// An error code and its HTTP status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Code {
    pub name: &'static str,
    status: u16,
}

macro_rules! codes {
    ($($name:ident $status:literal,)*) => {
        $(pub const $name: Self = Self::new(stringify!($name), $status);)*
    };
}

impl Code {
    codes! {
        VALIDATION_ERROR 400,
        INVALID_SIGNATURE 400,
        UNAUTHORIZED 401,
        PAYMENT_FAILED 402,
        FORBIDDEN 403,
        NOT_FOUND 404,
        METHOD_NOT_ALLOWED 405,
        REQUEST_TIMEOUT 408,
        CONFLICT 409,
        EMAIL_TAKEN 409,
        MAX_PER_USER_EXCEEDED 409,
        IDEMPOTENCY_IN_FLIGHT 409,
        SUPERSEDED 409,
        TRIP_CANCELLED 410,
        RESERVATION_EXPIRED 410,
        BOOKING_CANCELLED 410,
        UNSUPPORTED_MEDIA_TYPE 415,
        IDEMPOTENCY_MISMATCH 422,
        RATE_LIMITED 429,
        QUEUE_REQUIRED 429,
        INTERNAL_ERROR 500,
        UNAVAILABLE 503,
    }

    /// A code that only one service uses.
    pub const fn new(name: &'static str, status: u16) -> Self {
        Self { name, status }
    }

    pub fn error(self, message: impl Into<String>) -> Error {
        Error { code: self, message: message.into(), details: Map::new(), cause: None }
    }
}

impl From<pb::Code> for Code {
    fn from(code: pb::Code) -> Self {
        match code {
            pb::Code::InvalidArgument => Self::VALIDATION_ERROR,
            pb::Code::MaxPerBuyerExceeded => Self::MAX_PER_USER_EXCEEDED,
            pb::Code::HoldExpired => Self::RESERVATION_EXPIRED,
            pb::Code::HoldCancelled => Self::BOOKING_CANCELLED,
            pb::Code::IdReused => Self::IDEMPOTENCY_MISMATCH,
            pb::Code::Internal | pb::Code::Unspecified => Self::INTERNAL_ERROR,
            other => Self { name: meaning(other).name, status: meaning(other).http },
        }
    }
}

/// Why an operation failed.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{message}{}", cause.as_ref().map(|cause| format!(": {cause}")).unwrap_or_default())]
#[non_exhaustive]
pub struct Error {
    #[doc(hidden)]
    pub code: Code,
    #[doc(hidden)]
    pub message: String,
    #[doc(hidden)]
    pub details: Map<String, Value>,
    /// Shown to operators, never to HTTP clients.
    #[doc(hidden)]
    pub cause: Option<String>,
}

impl Error {
    /// The HTTP status that describes the error.
    #[must_use]
    pub fn status(&self) -> u16 {
        self.code.status
    }

    #[doc(hidden)]
    pub fn invalid(field: &str, reason: impl Display) -> Self {
        Code::VALIDATION_ERROR.error(format!("{field}: {reason}")).detail("field", field)
    }

    #[doc(hidden)]
    pub fn not_found(what: &str) -> Self {
        Code::NOT_FOUND.error(format!("{what} not found"))
    }

    #[doc(hidden)]
    pub fn key_reused() -> Self {
        Code::IDEMPOTENCY_MISMATCH.error("the Idempotency-Key was used for a different request")
    }

    #[doc(hidden)]
    pub fn overloaded() -> Self {
        Code::from(pb::Code::Overloaded).error("the server is overloaded; retry shortly")
    }

    #[doc(hidden)]
    pub fn timed_out() -> Self {
        Code::from(pb::Code::DeadlineExceeded).error("timed out; the outcome is unknown")
    }

    #[doc(hidden)]
    pub fn internal(cause: impl Display) -> Self {
        Code::INTERNAL_ERROR.error("internal error").caused_by(cause)
    }

    #[doc(hidden)]
    pub fn unavailable(dependency: &str, cause: impl Display) -> Self {
        Code::UNAVAILABLE.error(format!("{dependency} is unavailable")).caused_by(cause)
    }

    #[doc(hidden)]
    pub fn caused_by(self, cause: impl Display) -> Self {
        Self { cause: Some(cause.to_string()), ..self }
    }

    #[doc(hidden)]
    pub fn detail(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.details.insert(name.to_owned(), value.into());
        self
    }

    /// Replaces the start `from` of the field at fault with `to`, for the error of a check that
    /// does not know its place in the request. An error about another field stays as it is.
    #[doc(hidden)]
    pub fn rename_field(mut self, from: &str, to: &str) -> Self {
        let field = self.details.get("field").and_then(Value::as_str);
        let Some(rest) = field.and_then(|field| field.strip_prefix(from)) else { return self };
        let renamed = format!("{to}{rest}");
        if let Some(reason) = self.message.strip_prefix(from) {
            self.message = format!("{to}{reason}");
        }
        self.detail("field", renamed)
    }

    #[doc(hidden)]
    pub fn with_details(self, details: Map<String, Value>) -> Self {
        Self { details, ..self }
    }

    #[doc(hidden)]
    pub fn is(&self, code: pb::Code) -> bool {
        self.code == code.into()
    }

    /// Whether a dependency failed to answer. Backpressure is an answer, and so is the refusal of a
    /// closed cluster, which still serves reads and the reconciliation. A damaged trip says nothing
    /// about the other trips of its shard.
    #[doc(hidden)]
    pub fn is_outage(&self) -> bool {
        let answers = [pb::Code::Overloaded, pb::Code::ClusterClosed, pb::Code::TripDamaged];
        self.status() >= 503 && !answers.into_iter().any(|code| self.is(code))
    }

    /// Names the field at fault, and the trip of a bundle or season.
    fn with_source(mut self, field: Option<String>, trip: Option<TripId>) -> Self {
        if let Some(field) = field {
            self = self.detail("field", field);
        }
        if let Some(trip) = trip {
            self = self.detail("trip_id", trip.as_str());
        }
        self
    }

    fn with_refusal(mut self, refusal: Refusal) -> Self {
        self = self.with_source(refusal.field, refusal.trip);
        if refusal.requested > 0 {
            self =
                self.detail("requested", refusal.requested).detail("available", refusal.available);
        }
        if refusal.replayed {
            self = self.detail("replayed", true);
        }
        if refusal.is_final {
            self = self.detail("is_final", true);
        }
        if let Some(at) = refusal.retry_at {
            if self.is(pb::Code::SaleNotOpen) {
                self.message = format!("the sale begins at {}", Time::from(at));
            }
            self = self.detail("retry_at", Time::from(at).to_string());
        }
        if let Some(fence) = refusal.fence {
            self = self.detail("fence", fence.get());
        }
        if self.is(pb::Code::ClassClosed) {
            self = self.detail("next_class", refusal.next_class);
        }
        if self.is(pb::Code::SelectionRule) || !refusal.blocking.is_empty() {
            self = self.detail("alternatives", refusal.alternatives);
        }
        if refusal.blocking.is_empty() {
            return self;
        }
        let blocking = refusal.blocking.iter().map(|seat| {
            let legs = seat.legs.unwrap_or_default();
            let state = enum_word(seat.state().as_str_name());
            json!({"seat": seat.seat, "state": state, "from_stop": legs.from, "to_stop": legs.to})
        });
        self.detail("blocking", Value::from_iter(blocking))
    }
}

/// The JSON spelling of a protobuf enum value: `SEAT_STATE_HELD` becomes `held`.
pub fn enum_word(name: &str) -> String {
    name.splitn(3, '_').last().unwrap_or(name).to_ascii_lowercase()
}

impl From<client_sdk::Error> for Error {
    fn from(error: client_sdk::Error) -> Self {
        use client_sdk::Error::{CursorExpired, Invalid, Overloaded, Refused};
        let code = Code::from(error.code());
        match error {
            _ if code == Code::IDEMPOTENCY_MISMATCH => Self::key_reused(),
            _ if error.code() == pb::Code::HistoryChanged => {
                Self::unavailable("the seat inventory", error)
            }
            // The edge's own credential is at fault, not that of its caller.
            _ if error.code() == client_sdk::pb::Code::Unauthenticated => {
                Self::unavailable("the seat inventory", error)
            }
            _ if error.code() == pb::Code::TripDamaged => {
                code.error("the trip's data is damaged; an operator must restore or delete it")
            }
            Refused(refusal) => code.error(&refusal.message).with_refusal(*refusal),
            Invalid(invalid) => {
                let field = Some(invalid.field).filter(|field| !field.is_empty());
                code.error(invalid.message).with_source(field, invalid.trip)
            }
            Overloaded { retry_after, message, .. } => Self::overloaded()
                .caused_by(message)
                .detail("retry_after_s", retry_after.as_secs() + 1),
            CursorExpired { first_offset, lost_history: true, .. } => code
                .error("a restore of the cluster has undone changes before this offset")
                .detail("first_offset", first_offset)
                .detail("lost_history", true),
            CursorExpired { first_offset, .. } => code
                .error("the change feed no longer reaches back that far")
                .detail("first_offset", first_offset),
            other => code.error("the seat inventory could not answer").caused_by(other),
        }
    }
}

impl From<client_sdk::ids::InvalidId> for Error {
    fn from(invalid: client_sdk::ids::InvalidId) -> Self {
        client_sdk::Error::from(invalid).into()
    }
}

/// Caches share one error between the callers that waited for the same load.
impl From<Arc<Self>> for Error {
    fn from(error: Arc<Self>) -> Self {
        Arc::unwrap_or_clone(error)
    }
}
