//! A client of the edge's inventory API, with one HTTP/1.1 connection per request in flight.

use std::io;
use std::net::SocketAddr;
use std::path::Path;

use bytes::Bytes;
use http_body_util::BodyExt as _;
use hyper::client::conn::http1::{self, SendRequest};
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HOST};
use hyper::{Method, Request, StatusCode};
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep};

use super::{seat_name, trip};
use crate::lane::{Answer, Lane};
use crate::systems::calls::Calls;
use crate::systems::server::{POLL, START_TIMEOUT};
use crate::workload::SeatRequest;

type Connection = SendRequest<String>;

/// The edge of a running cluster.
#[derive(Clone, Debug)]
pub(super) struct Edge {
    address: SocketAddr,
    /// The value of the `Authorization` header.
    bearer: String,
}

impl Edge {
    /// Waits until `seatgrid dev` has written its API key into `dir`.
    pub(super) async fn wait_for(address: SocketAddr, dir: &Path) -> io::Result<Self> {
        let end = Instant::now() + START_TIMEOUT;
        while Instant::now() < end {
            let text = std::fs::read_to_string(dir.join("credentials.env")).unwrap_or_default();
            if let Some(key) = text.lines().find_map(|it| it.strip_prefix("SEATGRID_API_KEY=")) {
                return Ok(Self { address, bearer: format!("Bearer {key}") });
            }
            sleep(POLL).await;
        }
        Err(io::Error::other("the edge wrote no API key"))
    }

    /// Opens `depth` connections.
    pub(super) async fn lane(&self, epoch: u32, depth: u32) -> io::Result<HttpLane> {
        let mut idle = Vec::new();
        for _ in 0..depth {
            idle.push(self.connect().await?);
        }
        Ok(HttpLane { edge: self.clone(), epoch, idle, calls: Calls::new() })
    }

    pub(super) async fn session(&self) -> io::Result<HttpSession> {
        Ok(HttpSession { edge: self.clone(), connection: self.connect().await? })
    }

    async fn connect(&self) -> io::Result<Connection> {
        let stream = TcpStream::connect(self.address).await?;
        stream.set_nodelay(true)?;
        let handshake = http1::handshake(TokioIo::new(stream)).await;
        let (connection, driver) = handshake.map_err(io::Error::other)?;
        tokio::spawn(driver);
        Ok(connection)
    }

    /// A GET without a body, or else a POST with a new idempotency key.
    fn request(&self, path: &str, body: Option<String>) -> Request<String> {
        let mut request = Request::builder()
            .uri(format!("/api/v1{path}"))
            .header(HOST, self.address.to_string())
            .header(AUTHORIZATION, &self.bearer);
        if body.is_some() {
            request = request
                .method(Method::POST)
                .header(CONTENT_TYPE, "application/json")
                .header("idempotency-key", client_sdk::new_hold_id().to_string());
        }
        request.body(body.unwrap_or_default()).expect("the path and the headers are ASCII")
    }
}

/// One connection to the edge.
pub(crate) struct HttpSession {
    edge: Edge,
    connection: Connection,
}

impl HttpSession {
    /// Sends a GET, or a POST if there is a body. Returns the body of a successful response.
    pub(crate) async fn send(&mut self, path: &str, body: Option<String>) -> io::Result<Bytes> {
        let request = self.edge.request(path, body);
        let response = exchange(&mut self.connection, request).await;
        let (status, body) = response.map_err(io::Error::other)?;
        if !status.is_success() {
            return Err(io::Error::other(format!("{status}: {}", String::from_utf8_lossy(&body))));
        }
        Ok(body)
    }
}

/// A lane that creates holds over HTTP. It cannot confirm or release them.
pub(crate) struct HttpLane {
    edge: Edge,
    epoch: u32,
    idle: Vec<Connection>,
    calls: Calls<(u32, Connection, hyper::Result<Answer>)>,
}

impl HttpLane {
    fn request(&self, ask: &SeatRequest) -> Request<String> {
        let body = serde_json::json!({
            "seats": ask.seats().map(seat_name).collect::<Vec<_>>(),
            "buyer_id": ask.buyer.to_string(),
            "ttl_ms": u64::from(ask.ttl_s) * 1_000,
            "from_stop": ask.legs().map(|legs| *legs.start()),
            "to_stop": ask.legs().map(|legs| *legs.end() + 1),
        });
        let path = format!("/trips/{}/holds", trip(self.epoch, ask.trip));
        self.edge.request(&path, Some(body.to_string()))
    }
}

impl Lane for HttpLane {
    fn ask(&mut self, ask: &SeatRequest, token: u32) {
        let request = self.request(ask);
        let mut connection = self.idle.pop().expect("there is a connection for each token");
        self.calls.push(async move {
            let answer = call(&mut connection, request).await;
            (token, connection, answer)
        });
    }

    async fn answers(&mut self, into: &mut Vec<(u32, Answer)>) -> io::Result<()> {
        let mut result = Ok(());
        let take = |(token, connection, answer)| {
            self.idle.push(connection);
            match answer {
                Ok(answer) => into.push((token, answer)),
                Err(error) => result = Err(io::Error::other::<hyper::Error>(error)),
            }
        };
        self.calls.finished(take).await;
        result
    }
}

async fn exchange(
    connection: &mut Connection,
    request: Request<String>,
) -> hyper::Result<(StatusCode, Bytes)> {
    connection.ready().await?;
    let response = connection.send_request(request).await?;
    let status = response.status();
    Ok((status, response.into_body().collect().await?.to_bytes()))
}

async fn call(connection: &mut Connection, request: Request<String>) -> hyper::Result<Answer> {
    let (status, _) = exchange(connection, request).await?;
    Ok(match status {
        _ if status.is_success() => Answer::Held,
        StatusCode::CONFLICT => Answer::Taken,
        _ => Answer::Failed,
    })
}
