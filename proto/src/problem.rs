//! Converts a [`Problem`] to and from the `google.rpc.Status` of a unary call.

use std::collections::HashMap;
use std::time::Duration;

use prost::Message as _;
use tonic::Status;
use tonic_types::{ErrorDetails, StatusExt as _};

use crate::code::{Actor, meaning};
use crate::pb::{Code, Problem};

/// Domain of `google.rpc.ErrorInfo`.
pub const DOMAIN: &str = "seatgrid.dev";

/// Metadata key of a unary error that carries the encoded [`Problem`] itself.
pub const PROBLEM_KEY: &str = "seatgrid-problem-bin";

// gRPC's C core rejects trailers above 8 KiB, and messages can quote any amount of the request.
const MAX_MESSAGE_BYTES: usize = 1_024;
const MAX_FIELD_BYTES: usize = 128;
const MAX_FILE_ERROR_TEXT_BYTES: usize = 256;
/// The status message is sent three times, once percent-encoded at up to triple its size.
const MAX_STATUS_MESSAGE_BYTES: usize = 256;

impl Problem {
    /// Creates a problem with a human-readable message.
    #[must_use]
    pub fn new(code: Code, message: impl Into<String>) -> Self {
        Self { code: code.into(), message: message.into(), ..Self::default() }
    }

    /// Creates an `INVALID_ARGUMENT` problem for a request field.
    #[must_use]
    pub fn invalid(field: impl Into<String>, message: impl Into<String>) -> Self {
        Self { field: field.into(), ..Self::new(Code::InvalidArgument, message) }
    }

    /// Returns the message, or a description derived from the code if the message is empty.
    #[must_use]
    pub fn sentence(&self) -> String {
        if self.message.is_empty() {
            meaning(self.code()).name.replace('_', " ").to_lowercase()
        } else {
            self.message.clone()
        }
    }

    /// Converts to a gRPC status with `ErrorInfo`, other applicable `google.rpc` details, and the
    /// encoded problem under [`PROBLEM_KEY`]. Long text is truncated to fit in 8 KiB of trailers.
    #[must_use]
    pub fn into_status(mut self) -> Status {
        self.message = truncate(self.message, MAX_MESSAGE_BYTES);
        self.field = truncate(self.field, MAX_FIELD_BYTES);
        if let Some(error) = &mut self.layout_file {
            for text in [&mut error.file, &mut error.path, &mut error.hint] {
                *text = truncate(std::mem::take(text), MAX_FILE_ERROR_TEXT_BYTES);
            }
        }
        let message = truncate(self.sentence(), MAX_STATUS_MESSAGE_BYTES);
        let row = meaning(self.code());
        let mut details = ErrorDetails::new();
        details.set_error_info(row.name, DOMAIN, self.metadata());
        if !self.field.is_empty() {
            details.add_bad_request_violation(self.field.clone(), &message);
        }
        if row.actor == Actor::Buyer {
            for seat in &self.blocking {
                details.add_precondition_failure_violation(row.name, &seat.seat, "not free");
            }
        }
        if self.retry_after_ms > 0 {
            details.set_retry_info(Some(Duration::from_millis(self.retry_after_ms)));
        }
        let mut status = Status::with_error_details(row.grpc, message, details);
        let encoded = tonic::metadata::MetadataValue::from_bytes(&self.encode_to_vec());
        status.metadata_mut().insert_bin(PROBLEM_KEY, encoded);
        status
    }

    /// Extracts the problem from a status. If there is none, as in an error from a proxy, uses the
    /// closest matching code.
    #[must_use]
    pub fn from_status(status: &Status) -> Self {
        let carried = status
            .metadata()
            .get_bin(PROBLEM_KEY)
            .and_then(|value| value.to_bytes().ok())
            .and_then(|bytes| Self::decode(bytes).ok());
        carried.unwrap_or_else(|| Self::new(nearest_code(status), status.message()))
    }

    fn metadata(&self) -> HashMap<String, String> {
        let mut pairs = HashMap::new();
        let mut put = |key: &str, value: String| pairs.insert(key.to_owned(), value);
        if let Some(leader) = &self.leader {
            put("leader_node", leader.node_id.to_string());
            put("leader_endpoint", leader.endpoint.clone());
        }
        if self.retry_at_ms > 0 {
            put("retry_at_ms", self.retry_at_ms.to_string());
        }
        if !self.alternatives.is_empty() {
            put("alternatives", self.alternatives.join(","));
        }
        for (key, value) in [("next_class", &self.next_class), ("trip_id", &self.trip_id)] {
            if !value.is_empty() {
                put(key, value.clone());
            }
        }
        if self.fence > 0 {
            put("fence", self.fence.to_string());
        }
        if self.requested > 0 || self.available > 0 {
            put("requested", self.requested.to_string());
            put("available", self.available.to_string());
        }
        if self.replayed {
            put("replayed", "true".to_owned());
        }
        if self.is_final {
            put("is_final", "true".to_owned());
        }
        pairs
    }
}

fn truncate(mut text: String, max_bytes: usize) -> String {
    if text.len() > max_bytes {
        text.truncate(text.floor_char_boundary(max_bytes - '…'.len_utf8()));
        text.push('…');
    }
    text
}

fn nearest_code(status: &Status) -> Code {
    match status.code() {
        // tonic reports its own timeout as CANCELLED.
        tonic::Code::Cancelled if status.message() == "Timeout expired" => Code::DeadlineExceeded,
        tonic::Code::DeadlineExceeded => Code::DeadlineExceeded,
        tonic::Code::InvalidArgument => Code::InvalidArgument,
        tonic::Code::OutOfRange => Code::TooLarge,
        tonic::Code::ResourceExhausted => Code::Overloaded,
        tonic::Code::Unavailable => Code::Unavailable,
        _ => Code::Internal,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pb::{BlockingSeat, LeaderHint, Legs, Position};

    #[test]
    fn a_problem_round_trips_through_a_status() {
        let problem = Problem {
            blocking: vec![BlockingSeat { seat: "14A".into(), ..Default::default() }],
            retry_at_ms: 1_000,
            alternatives: vec!["14B".into()],
            ..Problem::new(Code::SeatTaken, "seat 14A is taken")
        };
        let status = problem.clone().into_status();
        assert_eq!(status.code(), tonic::Code::FailedPrecondition);
        assert_eq!(Problem::from_status(&status), problem);
        let info = status.get_details_error_info().unwrap();
        assert_eq!((info.reason.as_str(), info.domain.as_str()), ("SEAT_TAKEN", DOMAIN));
        assert_eq!(info.metadata["alternatives"], "14B");
    }

    #[test]
    fn a_leader_hint_is_readable_without_our_messages() {
        let leader = LeaderHint { shard: 3, node_id: 2, endpoint: "http://127.0.0.1:7002".into() };
        let problem = Problem { leader: Some(leader), ..Problem::new(Code::NotLeader, "") };
        let info = problem.into_status().get_details_error_info().unwrap();
        assert_eq!(info.metadata["leader_endpoint"], "http://127.0.0.1:7002");
    }

    #[test]
    fn a_transport_timeout_counts_as_a_deadline() {
        let status = Status::cancelled("Timeout expired");
        assert_eq!(Problem::from_status(&status).code(), Code::DeadlineExceeded);
    }

    #[test]
    fn the_largest_error_fits_in_8_kib_of_trailers() {
        let name = "é".repeat(16);
        let long = "é".repeat(10_000);
        let legs = Some(Legs { from: 1_023, to: 1_024 });
        let endpoint = "http://[ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff]:65535".into();
        let problem = Problem {
            field: long.clone(),
            blocking: vec![BlockingSeat { seat: name.clone(), legs, state: 5 }; 16],
            alternatives: vec![name; 4],
            leader: Some(LeaderHint { shard: u32::MAX, node_id: u64::MAX, endpoint }),
            position: Some(Position { shard: u32::MAX, index: u64::MAX }),
            retry_at_ms: u64::MAX,
            retry_after_ms: u64::MAX,
            fence: u64::MAX,
            requested: u64::MAX,
            available: u64::MAX,
            replayed: true,
            ..Problem::new(Code::SeatTaken, long)
        };
        let status = problem.clone().into_status();
        assert_eq!(Problem::from_status(&status).blocking, problem.blocking);
        let response = status.into_http::<()>();
        // HTTP/2 counts 32 bytes per field. The margin is for `:status`, `date` and proxies.
        let fields = response.headers().iter();
        let bytes: usize = fields.map(|(key, value)| key.as_str().len() + value.len() + 32).sum();
        assert!(bytes <= 8_192 - 512, "{bytes} bytes");
    }
}
