//! A client of the edge's inventory API, with one HTTP/1.1 connection per request in flight.

use std::io;
use std::net::SocketAddr;
use std::path::Path;

use http_body_util::BodyExt as _;
use hyper::client::conn::http1::{self, SendRequest};
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HOST};
use hyper::{Request, StatusCode};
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
            let stream = TcpStream::connect(self.address).await?;
            stream.set_nodelay(true)?;
            let handshake = http1::handshake(TokioIo::new(stream)).await;
            let (connection, driver) = handshake.map_err(io::Error::other)?;
            tokio::spawn(driver);
            idle.push(connection);
        }
        Ok(HttpLane { edge: self.clone(), epoch, idle, calls: Calls::new() })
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
        Request::post(format!("/api/v1/trips/{}/holds", trip(self.epoch, ask.trip)))
            .header(HOST, self.edge.address.to_string())
            .header(AUTHORIZATION, &self.edge.bearer)
            .header(CONTENT_TYPE, "application/json")
            .header("idempotency-key", client_sdk::new_hold_id().to_string())
            .body(body.to_string())
            .expect("the path and the headers are ASCII")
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

async fn call(connection: &mut Connection, request: Request<String>) -> hyper::Result<Answer> {
    connection.ready().await?;
    let response = connection.send_request(request).await?;
    let status = response.status();
    response.into_body().collect().await?;
    Ok(match status {
        _ if status.is_success() => Answer::Held,
        StatusCode::CONFLICT => Answer::Taken,
        _ => Answer::Failed,
    })
}
