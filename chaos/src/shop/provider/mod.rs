//! A stand-in for Stripe, with idempotency keys, signed events and injectable faults.

mod account;
mod api;

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::Result;
use aws_lc_rs::hmac;
use axum::extract::{Path, Query};
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::response::{AppendHeaders, IntoResponse};
use axum::{Json, Router};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use self::account::Account;
use self::api::{Params, Response};
use super::edges::{Edge, WEBHOOK_SECRET};
use super::wait::POLL;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Mode {
    #[default]
    Working,
    Errors,
    Silent,
    LateEvents,
}

#[derive(Default)]
pub(super) struct State {
    pub(super) account: Account,
    mode: Mode,
    /// Requests since the mode was set.
    requests: usize,
    /// By idempotency key: the path, parameters and response. Like Stripe, it stores a 500 too.
    stored: BTreeMap<String, (String, Params, Response)>,
}

impl State {
    fn respond(&mut self, method: &str, path: &str, key: Option<&str>, params: Params) -> Response {
        self.requests += 1;
        if let Some((first_path, first_params, response)) = key.and_then(|it| self.stored.get(it)) {
            let error = json!({"type": "idempotency_error", "message": "the parameters differ"});
            let is_retry = first_path == path && *first_params == params;
            return if is_retry { response.clone() } else { (400, json!({"error": error})) };
        }
        let failure = (500, json!({"error": {"type": "api_error", "message": "injected"}}));
        let mut execute = || api::execute(&mut self.account, method, path, &params);
        // Some requests succeed, so that the edge gets past the reads that precede a write.
        let response =
            match (self.mode, xxhash_rust::xxh3::xxh3_64(&self.requests.to_le_bytes()) % 6) {
                (Mode::Errors, 0) => return api::refusal(429, "rate_limit"),
                (Mode::Errors, 1) => failure,
                (Mode::Errors, 2) => {
                    execute();
                    failure
                }
                _ => execute(),
            };
        if let Some(key) = key {
            self.stored.insert(key.to_owned(), (path.to_owned(), params, response.clone()));
        }
        response
    }
}

pub(super) struct Provider {
    pub(super) url: String,
    pub(super) state: Arc<Mutex<State>>,
    _server: JoinSet<std::io::Result<()>>,
}

impl Provider {
    pub(super) async fn start() -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let url = format!("http://{}", listener.local_addr()?);
        let state = Arc::default();
        let routes = Router::new().route("/v1/{*path}", axum::routing::any(handle));
        let server = axum::serve(listener, routes.with_state(Arc::clone(&state)));
        Ok(Self { url, state, _server: JoinSet::from_iter([server.into_future()]) })
    }

    pub(super) fn set(&self, mode: Mode) {
        let mut state = self.state.lock();
        if state.mode == Mode::LateEvents {
            let events = &mut state.account.events;
            *events = events.iter().rev().flat_map(|event| [event, event]).cloned().collect();
        }
        state.mode = mode;
        state.requests = 0;
    }

    /// Whether the present fault has affected a request or an event.
    pub(super) fn has_fired(&self) -> bool {
        let state = self.state.lock();
        match state.mode {
            Mode::LateEvents => state.account.events.len() > 1,
            Mode::Errors => state.requests >= 8,
            Mode::Silent | Mode::Working => state.requests > 0,
        }
    }

    pub(super) fn undelivered_events(&self) -> usize {
        self.state.lock().account.events.len()
    }

    /// All objects as JSON Lines.
    pub(super) fn dump(&self) -> String {
        self.state.lock().account.objects.iter().map(|object| format!("{object}\n")).collect()
    }

    /// Sends each event to the edges in turn until one acknowledges it. Runs until dropped.
    pub(super) async fn deliver_events(&self, edges: &[Edge]) {
        for edge in edges.iter().cycle() {
            let Some(event) = self.next_event() else {
                tokio::time::sleep(POLL).await;
                continue;
            };
            let payload = event.to_string();
            if edge.api.post_event(&sign(&payload), payload).await {
                let events = &mut self.state.lock().account.events;
                if let Some(index) = events.iter().position(|queued| *queued == event) {
                    events.remove(index);
                }
            } else {
                tokio::time::sleep(3 * POLL).await;
            }
        }
    }

    fn next_event(&self) -> Option<Value> {
        let state = self.state.lock();
        state.account.events.front().filter(|_| state.mode != Mode::LateEvents).cloned()
    }
}

async fn handle(
    state: axum::extract::State<Arc<Mutex<State>>>,
    Path(path): Path<String>,
    Query(mut params): Query<Params>,
    method: Method,
    headers: HeaderMap,
    body: String,
) -> Result<impl IntoResponse, StatusCode> {
    // A form body has the syntax of a query.
    let form = format!("/?{body}").parse::<Uri>().ok();
    let form = form.and_then(|uri| Query::<Params>::try_from_uri(&uri).ok());
    params.extend(form.ok_or(StatusCode::BAD_REQUEST)?.0);
    let key = headers.get("idempotency-key").and_then(|key| key.to_str().ok());
    let (is_replay, (status, body)) = {
        let mut state = state.lock();
        let is_known = key.is_some_and(|key| state.stored.contains_key(key));
        (is_known, state.respond(method.as_str(), &path, key, params))
    };
    if state.lock().mode == Mode::Silent {
        std::future::pending::<()>().await;
    }
    let headers = AppendHeaders(is_replay.then_some(("idempotent-replayed", "true")));
    Ok((StatusCode::from_u16(status).expect("the statuses are constants"), headers, Json(body)))
}

/// The value of the header `Stripe-Signature`.
fn sign(payload: &str) -> String {
    let now_s = jiff::Timestamp::now().as_second();
    let key = hmac::Key::new(hmac::HMAC_SHA256, WEBHOOK_SECRET.as_bytes());
    let tag = hmac::sign(&key, format!("{now_s}.{payload}").as_bytes());
    format!("t={now_s},v1={}", hex::encode(tag))
}

/// The stand-in's objects in each of their states and its signed events, for validation against
/// Stripe's library.
#[doc(hidden)]
pub fn samples() -> Result<Vec<Value>> {
    let mut account = Account::default();
    let mut samples = Vec::new();
    let mut create = || {
        let intent = account.create_intent(1_500, "eur", json!({"seatgrid_booking_id": "b"}));
        samples.push(json!({"object": intent}));
        super::api::text(&intent, "id")
    };
    let paid = create()?;
    let abandoned = create()?;
    account.charge(&paid, false);
    account.charge(&paid, true);
    api::execute(&mut account, "POST", &format!("payment_intents/{abandoned}/cancel"), &[].into());
    api::execute(&mut account, "POST", "refunds", &[(account::INTENT.into(), paid.clone())].into());
    account.fail_refund(&paid)?;
    for won in [true, false] {
        let dispute = account.open_dispute(&paid)?;
        account.close_dispute(&dispute, won);
    }
    let expand = [("expand[0]".into(), "latest_charge.refunds".into())].into();
    let (_, expanded) =
        api::execute(&mut account, "GET", &format!("payment_intents/{paid}"), &expand);
    samples.push(json!({"object": expanded}));
    for event in &account.events {
        let payload = event.to_string();
        samples.push(json!({"object": event["data"]["object"]}));
        samples.push(
            json!({"signature": sign(&payload), "payload": payload, "secret": WEBHOOK_SECRET}),
        );
    }
    Ok(samples)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_refunds_once_and_refunds_stay_within_the_payment() {
        let mut state = State::default();
        let intent = state.account.create_intent(1_000, "eur", json!({"seatgrid_booking_id": "b"}));
        let id = intent["id"].as_str().unwrap();
        state.account.charge(id, true);
        let refund = |(key, amount): (&str, &str)| {
            let params = [("payment_intent".into(), id.into()), ("amount".into(), amount.into())];
            state.respond("POST", "refunds", Some(key), params.into()).0
        };
        let requests = [("a", "600"), ("a", "600"), ("a", "100"), ("b", "600"), ("c", "300")];
        assert_eq!(requests.map(refund), [200, 200, 400, 400, 200]);
        assert_eq!(state.account.ledgers(&[].into())["b"].refunded, 900);
        state.account.fail_refund(id).unwrap();
        assert_eq!(state.account.ledgers(&[].into())["b"].refunded, 600);
    }
}
