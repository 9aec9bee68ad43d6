//! A JSON client for the routes below `/api/v1`.

use std::net::SocketAddr;

use anyhow::{Context as _, Result, ensure};
use reqwest::Method;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpStream;

#[derive(Clone)]
pub(crate) struct Http {
    client: reqwest::Client,
    address: SocketAddr,
    headers: Vec<(&'static str, String)>,
}

impl Http {
    pub(super) fn new(address: SocketAddr) -> Result<Self> {
        let client = reqwest::Client::builder().no_proxy().tls_certs_only([]).build()?;
        Ok(Self { client, address, headers: Vec::new() })
    }

    pub(crate) fn header(&self, name: &'static str, value: &str) -> Self {
        let mut copy = self.clone();
        copy.headers.push((name, value.to_owned()));
        copy
    }

    /// With a new `Idempotency-Key`.
    pub(crate) fn keyed(&self) -> Self {
        self.header("idempotency-key", &client_sdk::new_command_id().to_string())
    }

    pub(crate) fn bearer(&self, token: &str) -> Self {
        self.header("authorization", &format!("Bearer {token}"))
    }

    pub(crate) async fn get(&self, path: &str) -> Result<Reply> {
        self.send(Method::GET, path, None).await
    }

    pub(crate) async fn post(&self, path: &str, body: Value) -> Result<Reply> {
        self.send(Method::POST, path, Some(body)).await
    }

    pub(crate) async fn put(&self, path: &str, body: Value) -> Result<Reply> {
        self.send(Method::PUT, path, Some(body)).await
    }

    pub(crate) async fn delete(&self, path: &str) -> Result<Reply> {
        self.send(Method::DELETE, path, None).await
    }

    pub(crate) async fn download(&self, path: &str) -> Result<String> {
        Ok(self.request(Method::GET, path).send().await?.error_for_status()?.text().await?)
    }

    /// For a response that need not be JSON.
    pub(crate) async fn status(&self, path: &str) -> Result<u16> {
        Ok(self.request(Method::GET, path).send().await?.status().as_u16())
    }

    /// Sends a request on a connection of its own, without reading the response.
    pub(crate) async fn start_post(&self, path: &str, body: &Value) -> Result<TcpStream> {
        let headers = self.headers.iter().map(|(name, value)| format!("{name}: {value}\r\n"));
        let headers = String::from_iter(headers);
        let body = body.to_string();
        let request = format!(
            "POST /api/v1/{path} HTTP/1.1\r\nhost: {}\r\n{headers}\
             content-type: application/json\r\ncontent-length: {}\r\n\r\n{body}",
            self.address,
            body.len()
        );
        let mut connection = TcpStream::connect(self.address).await?;
        connection.write_all(request.as_bytes()).await?;
        Ok(connection)
    }

    fn request(&self, method: Method, path: &str) -> reqwest::RequestBuilder {
        let prefix = if path.starts_with('/') { "" } else { "/api/v1/" };
        let request = self.client.request(method, format!("http://{}{prefix}{path}", self.address));
        self.headers.iter().fold(request, |request, (name, value)| request.header(*name, value))
    }

    /// Fails on a server error, since these tests inject no outage.
    async fn send(&self, method: Method, path: &str, body: Option<Value>) -> Result<Reply> {
        let route = format!("{method} {path}");
        let mut request = self.request(method, path);
        if let Some(body) = body {
            request = request.json(&body);
        }
        let response = request.send().await?;
        let status = response.status().as_u16();
        let mut body: Value = response.json().await?;
        ensure!(status < 500, "{route}: {status} {body}");
        Ok(Reply { route, status, data: body["data"].take(), error: body["error"].take() })
    }
}

#[derive(Debug)]
pub(crate) struct Reply {
    route: String,
    pub(crate) status: u16,
    pub(crate) data: Value,
    pub(crate) error: Value,
}

impl Reply {
    pub(crate) fn is_ok(&self) -> bool {
        self.status < 300
    }

    /// The error code, or `OK`.
    pub(crate) fn code(&self) -> &str {
        self.error["code"].as_str().unwrap_or("OK")
    }

    /// The data of a successful response.
    pub(crate) fn ok(self) -> Result<Value> {
        if self.is_ok() { Ok(self.data) } else { Err(Refusal(self).into()) }
    }

    pub(crate) fn parse<T: DeserializeOwned>(self) -> Result<T> {
        let data = self.ok()?;
        T::deserialize(&data).with_context(|| format!("unexpected response {data}"))
    }

    /// A string field of a successful response.
    pub(crate) fn text(self, field: &str) -> Result<String> {
        let data = self.ok()?;
        Ok(data[field].as_str().with_context(|| format!("no {field} in {data}"))?.to_owned())
    }
}

/// A response with a 4xx status.
#[derive(Debug)]
pub(crate) struct Refusal(pub(crate) Reply);

impl std::fmt::Display for Refusal {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}: {} {}", self.0.route, self.0.status, self.0.error)
    }
}

impl std::error::Error for Refusal {}
