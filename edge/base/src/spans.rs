//! The edge's part of a distributed trace.
//!
//! A purchase takes several requests and jobs, possibly in different processes, and the payment
//! provider's webhook carries no trace context. The booking row therefore stores the context of its
//! reservation, and the later steps continue from there.

use axum::extract::Request;
use axum::http::HeaderValue;
use client_sdk::trace::{self, TARGET, TRACEPARENT};
use tracing::field::Empty;
use tracing::{Span, info_span};

use crate::error::Error;
use crate::http::header;

/// Continues the caller's trace, or starts one. Probes and static files are not traced.
pub fn request(request: &Request, route: &str, id: &HeaderValue) -> Span {
    if !trace::is_enabled() || !(route.starts_with("/api/") || route.starts_with("/v1/")) {
        return Span::none();
    }
    let method = request.method().as_str();
    trace::resume(header(request.headers(), TRACEPARENT).unwrap_or_default(), || {
        info_span!(
            target: TARGET, parent: None, "http",
            otel.name = format_args!("{method:.16} {route}"),
            otel.kind = "server",
            otel.status_code = Empty,
            http.request.method = format_args!("{method:.16}"),
            http.route = route,
            http.response.status_code = Empty,
            seatgrid.request_id = id.to_str().unwrap_or_default(),
        )
    })
}

pub fn record_status(span: &Span, status: u16) {
    span.record("http.response.status_code", i64::from(status));
    if status >= 500 {
        span.record("otel.status_code", "error");
    }
}

/// The wait for the group commit of a new booking row.
pub fn insert_booking() -> Span {
    trace::child(|| info_span!(target: TARGET, "sql.insert_booking"))
}

/// The start of a payment, in the trace of its reservation if that was sampled.
pub fn start_payment(reservation: Option<&str>) -> Span {
    of_reservation(reservation, || info_span!(target: TARGET, "checkout.start_payment"))
}

/// Like [`start_payment`], for the buyer's confirmation.
pub fn confirm(reservation: Option<&str>) -> Span {
    of_reservation(reservation, || info_span!(target: TARGET, "checkout.confirm"))
}

fn of_reservation(reservation: Option<&str>, create: fn() -> Span) -> Span {
    let Some(parent) = reservation else { return trace::child(create) };
    let span = trace::resume(parent, create);
    span.follows_from(Span::current());
    span
}

/// One attempt of a job, in the trace of the booking that it concerns.
pub fn job(parent: &str, kind: &str, id: &str, attempt: u32) -> Span {
    trace::resume(parent, || {
        info_span!(
            target: TARGET, parent: None, "job",
            otel.name = format_args!("job.{kind}"),
            otel.kind = "consumer",
            otel.status_code = Empty,
            seatgrid.job = id,
            seatgrid.attempt = i64::from(attempt),
        )
    })
}

/// Marks the current job attempt as failed.
pub fn record_failure<T>(result: &Result<T, Error>) {
    if result.is_err() {
        Span::current().record("otel.status_code", "error");
    }
}
