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
use crate::store::jobs::{Job, JobKind};
use crate::store::{Store, sql};

/// Continues the caller's trace, or starts one. Probes and static files are not traced.
pub(crate) fn request(request: &Request, route: &str, id: &HeaderValue) -> Span {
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

pub(crate) fn record_status(span: &Span, status: u16) {
    span.record("http.response.status_code", i64::from(status));
    if status >= 500 {
        span.record("otel.status_code", "error");
    }
}

/// The wait for the group commit of a new booking row.
pub(crate) fn insert_booking() -> Span {
    trace::child(|| info_span!(target: TARGET, "sql.insert_booking"))
}

/// The start of a payment, in the trace of its reservation if that was sampled.
pub(crate) fn start_payment(reservation: Option<&str>) -> Span {
    let create = || info_span!(target: TARGET, "checkout.start_payment");
    let Some(parent) = reservation else { return trace::child(create) };
    let span = trace::resume(parent, create);
    span.follows_from(Span::current());
    span
}

/// One attempt of a job, in the trace of the booking that it concerns.
pub(crate) async fn job(store: &Store, job: &Job) -> Span {
    if !trace::is_enabled() {
        return Span::none();
    }
    // A settled payment is read again when its window ends, which would add minutes to each trace.
    let select = "SELECT traceparent FROM bookings WHERE traceparent IS NOT NULL AND id = COALESCE(
        (SELECT booking_id FROM payments WHERE id = $1 AND (status = 'pending' OR $2 = 0)), $1)";
    let only_pending = u32::from(job.kind == JobKind::SyncPayment);
    let found = sql!(select, job.subject, only_pending).optional::<(String,)>(&store.reader).await;
    // If the database is down, the job itself reports it.
    let Ok(Some((parent,))) = found else { return Span::none() };
    trace::resume(&parent, || {
        info_span!(
            target: TARGET, parent: None, "job",
            otel.name = format_args!("job.{}", job.kind),
            otel.kind = "consumer",
            otel.status_code = Empty,
            seatgrid.job = job.id.as_str(),
            seatgrid.attempt = i64::from(job.attempts),
        )
    })
}

/// Marks the current job attempt as failed.
pub(crate) fn record_failure<T>(result: &Result<T, Error>) {
    if result.is_err() {
        Span::current().record("otel.status_code", "error");
    }
}
