//! The header `Seatgrid-History`, with which the caller of an API key notices a restore.

use axum::extract::{Request, State};
use axum::http::HeaderValue;
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use base::cluster;
use base::error::{Code, Error, Result};
use client_sdk::pb;
use identity::auth::Caller;

use crate::layers::App;

const HEADER: &str = "seatgrid-history";

/// Names the history in the response, and refuses a request that names another.
pub(super) async fn bind(State(app): State<App>, request: Request, next: Next) -> Response {
    if !matches!(request.extensions().get::<Caller>(), Some(Caller::Key(_))) {
        return next.run(request).await;
    }
    let history = app.cluster.history();
    let checked = request.headers().get(HEADER).map(|named| check(named, history));
    let mut response = match checked {
        None => next.run(request).await,
        Some(Ok(())) => cluster::bound_to(history, next.run(request)).await,
        Some(Err(refusal)) => refusal.into_response(),
    };
    response.headers_mut().insert(HEADER, HeaderValue::from(history));
    response
}

fn check(named: &HeaderValue, own: u64) -> Result<()> {
    let named: Option<u64> = named.to_str().ok().and_then(|id| id.parse().ok());
    let named = named.ok_or_else(|| Error::invalid(HEADER, "must be a history id in decimal"))?;
    if named < own {
        let why = format!("a restore or unsafe recovery has replaced history {named} with {own}");
        return Err(Code::from(pb::Code::HistoryChanged).error(why));
    }
    // Another edge process can have noticed a restore first.
    if named > own {
        let why = format!("this edge has history {own}, which is older than {named}");
        return Err(Code::UNAVAILABLE.error(why));
    }
    Ok(())
}
