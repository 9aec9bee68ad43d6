//! Reports exceeded deadlines and size limits as typed errors.
//!
//! tonic reports both with statuses such as `CANCELLED` and `OUT_OF_RANGE` that carry no
//! [`Problem`].

use std::task::{Context, Poll};
use std::time::Duration;

use futures::future::BoxFuture;
use proto::limits::MAX_REQUEST_BYTES;
use proto::pb::{Code, Problem};
use proto::problem::PROBLEM_KEY;
use tokio::time::{Instant, timeout_at};
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tower::{Layer, Service};
use tracing::Instrument as _;

/// How much earlier than the caller's timer a call expires. tokio's timers have 1 ms resolution.
const DEADLINE_MARGIN: Duration = Duration::from_millis(2);

/// A request extension with the call's deadline.
#[derive(Clone, Copy)]
pub(super) struct Deadline(pub(super) Instant);

/// Must wrap the other layers, so that the deadline covers them.
#[derive(Clone)]
pub(crate) struct CallLimitsLayer;

impl<S> Layer<S> for CallLimitsLayer {
    type Service = CallLimits<S>;

    fn layer(&self, inner: S) -> Self::Service {
        CallLimits(inner)
    }
}

/// The service of [`CallLimitsLayer`].
#[derive(Clone)]
pub(crate) struct CallLimits<S>(S);

impl<S> Service<Request<Body>> for CallLimits<S>
where
    S: Service<Request<Body>, Response = Response<Body>>,
    S::Future: Send + 'static,
{
    type Response = Response<Body>;
    type Error = S::Error;
    type Future = BoxFuture<'static, Result<Response<Body>, S::Error>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.0.poll_ready(cx)
    }

    fn call(&mut self, mut request: Request<Body>) -> Self::Future {
        let header = request.headers().get("grpc-timeout");
        let timeout = header.and_then(|value| parse_timeout(value.to_str().ok()?));
        let deadline = timeout.map(|left| Instant::now() + left.saturating_sub(DEADLINE_MARGIN));
        if let Some(deadline) = deadline {
            request.extensions_mut().insert(Deadline(deadline));
        }
        let span = crate::telemetry::traces::call(&request);
        let response = self.0.call(request).instrument(span);
        Box::pin(async move {
            let Some(deadline) = deadline else { return response.await.map(with_typed_error) };
            match timeout_at(deadline, response).await {
                Ok(response) => response.map(with_typed_error),
                Err(_) => Ok(deadline_exceeded().into_status().into_http()),
            }
        })
    }
}

pub(super) fn deadline_exceeded() -> Problem {
    let message = "the deadline passed and the outcome is unknown; retry with the same id";
    Problem::new(Code::DeadlineExceeded, message)
}

/// Parses `grpc-timeout`: up to eight digits and a unit. tonic's parser is private.
fn parse_timeout(text: &str) -> Option<Duration> {
    let (digits, unit) = text.split_at_checked(text.len().checked_sub(1)?)?;
    let count: u64 = digits.parse().ok().filter(|_| digits.len() <= 8)?;
    match unit {
        "H" => Some(Duration::from_hours(count)),
        "M" => Some(Duration::from_mins(count)),
        "S" => Some(Duration::from_secs(count)),
        "m" => Some(Duration::from_millis(count)),
        "u" => Some(Duration::from_micros(count)),
        "n" => Some(Duration::from_nanos(count)),
        _ => None,
    }
}

fn with_typed_error(response: Response<Body>) -> Response<Body> {
    if response.headers().contains_key(PROBLEM_KEY) {
        return response;
    }
    match Status::from_header_map(response.headers()).as_ref().and_then(decoding_problem) {
        Some(problem) => problem.into_status().into_http(),
        None => response,
    }
}

/// Translates an error that tonic raised while reading a request message.
pub(super) fn decoding_problem(status: &Status) -> Option<Problem> {
    match status.code() {
        _ if status.metadata().contains_key(PROBLEM_KEY) => None,
        // The limit was exceeded before or after decompression, respectively.
        tonic::Code::OutOfRange | tonic::Code::ResourceExhausted => {
            let message = format!("the request exceeds the limit of {MAX_REQUEST_BYTES} bytes");
            Some(Problem::new(Code::TooLarge, message))
        }
        tonic::Code::Internal if status.message().starts_with("Error decompressing") => {
            Some(Problem::new(Code::InvalidArgument, "malformed request: invalid gzip data"))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timeouts_follow_the_grpc_grammar() {
        for (text, ms) in [
            ("1H", 3_600_000),
            ("2M", 120_000),
            ("3S", 3_000),
            ("4m", 4),
            ("5000u", 5),
            ("60000000n", 60),
        ] {
            assert_eq!(parse_timeout(text), Some(Duration::from_millis(ms)), "{text}");
        }
        for text in ["", "S", "1", "1s", "-1S", "123456789H", "1µ"] {
            assert_eq!(parse_timeout(text), None, "{text}");
        }
    }
}
