//! One caller, who times calls through the SDK or over HTTP.

use std::io;
use std::time::{Duration, Instant};

use client_sdk::ids::HoldId;
use client_sdk::{Client, pb};
use futures::FutureExt as _;
use futures::future::BoxFuture;
use serde_json::Value;

use super::{System, Times};
use crate::systems::seatgrid::{HttpSession, Seatgrid};

pub(super) struct Caller {
    /// Also prepares and undoes the calls that are timed over HTTP.
    pub(super) client: Client,
    http: Option<HttpSession>,
    /// The time of the requests since the last check. A search can take several.
    spent: Duration,
    times: Times,
}

impl Caller {
    pub(super) async fn connect(cluster: &Seatgrid, system: System) -> io::Result<Self> {
        let http = if system.is_http() { Some(cluster.http_session().await?) } else { None };
        let client = cluster.client().clone();
        Ok(Self { client, http, spent: Duration::ZERO, times: Vec::new() })
    }

    pub(super) fn uses_http(&self) -> bool {
        self.http.is_some()
    }

    /// Times a call of the SDK. The futures are large, and so are boxed.
    pub(super) fn sdk<'a, T: 'a>(
        &'a mut self,
        call: impl Future<Output = Result<T, client_sdk::Error>> + Send + 'a,
    ) -> BoxFuture<'a, io::Result<T>> {
        let timed = async move {
            let start = Instant::now();
            let answer = call.await;
            self.spent += start.elapsed();
            answer.map_err(io::Error::other)
        };
        timed.boxed()
    }

    pub(super) async fn get(&mut self, path: String) -> io::Result<Value> {
        self.send(&path, None).await
    }

    pub(super) async fn post(&mut self, path: String, body: Value) -> io::Result<Value> {
        self.send(&path, Some(body.to_string())).await
    }

    /// Times a request up to the last byte of its response. Returns the response's `data`.
    async fn send(&mut self, path: &str, body: Option<String>) -> io::Result<Value> {
        let http = self.http.as_mut().expect("only a caller that uses HTTP sends requests");
        let start = Instant::now();
        let response = http.send(path, body).await?;
        self.spent += start.elapsed();
        Ok(serde_json::from_slice::<Value>(&response)?["data"].take())
    }

    /// Records the time since the last check under `call`, if its answer has the right count.
    pub(super) fn check(&mut self, call: &'static str, found: u64, right: u64) -> io::Result<()> {
        check(call, found, right)?;
        self.accept(call);
        Ok(())
    }

    /// Like [`Caller::check`], for a call whose success is its whole answer.
    pub(super) fn accept(&mut self, call: &'static str) {
        self.times.push((call, std::mem::take(&mut self.spent)));
    }

    /// Ends a series of calls. One that has failed has no times.
    pub(super) fn finish(&mut self, result: io::Result<()>) -> io::Result<Times> {
        self.spent = Duration::ZERO;
        let times = std::mem::take(&mut self.times);
        result.map(|()| times)
    }

    /// Lists one page of holds. Returns their ids, and the token of the next page.
    pub(super) async fn list_holds(
        &mut self,
        request: pb::ListHoldsRequest,
    ) -> io::Result<(Vec<HoldId>, String)> {
        if !self.uses_http() {
            let client = self.client.clone();
            let page = self.sdk(client.list_holds_page(request)).await?;
            let ids = page.holds.iter().map(|hold| wire_id(&hold.hold_id));
            return Ok((ids.collect::<io::Result<_>>()?, page.next_page_token));
        }
        let mut path = match request.trip_id.as_str() {
            "" => "/holds".to_owned(),
            trip => format!("/trips/{trip}/holds"),
        };
        path += if request.displaced { "?displaced=true" } else { "?limit=100" };
        let filters = [
            ("buyer_id", &request.buyer_id),
            ("reference", &request.reference),
            ("page_token", &request.page_token),
        ];
        for (name, value) in filters {
            if !value.is_empty() {
                path += &format!("&{name}=");
                path.extend(value.bytes().map(|byte| format!("%{byte:02X}")));
            }
        }
        let page = self.get(path).await?;
        let ids = items(&page["holds"]).iter().map(|hold| text_id(&hold["hold_id"]));
        let next = page["next_page_token"].as_str().unwrap_or_default().to_owned();
        Ok((ids.collect::<io::Result<_>>()?, next))
    }
}

pub(super) fn check(call: &str, found: u64, right: u64) -> io::Result<()> {
    if found == right {
        return Ok(());
    }
    Err(io::Error::other(format!("the answer of \"{call}\" counts {found} instead of {right}")))
}

/// Runs a call of the SDK that is not timed.
pub(super) fn untimed<'a, T: 'a>(
    call: impl Future<Output = Result<T, client_sdk::Error>> + Send + 'a,
) -> BoxFuture<'a, io::Result<T>> {
    async move { call.await.map_err(io::Error::other) }.boxed()
}

/// The elements of a JSON array. Any other value has none, which fails the check.
pub(super) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

pub(super) fn length(value: &Value) -> u64 {
    items(value).len() as u64
}

/// A JSON number. Any other value fails the check.
pub(super) fn number(value: &Value) -> u64 {
    value.as_u64().unwrap_or(u64::MAX)
}

pub(super) fn text_id(value: &Value) -> io::Result<HoldId> {
    value.as_str().unwrap_or_default().parse().map_err(io::Error::other)
}

pub(super) fn wire_id(bytes: &[u8]) -> io::Result<HoldId> {
    HoldId::from_slice(bytes).map_err(io::Error::other)
}
