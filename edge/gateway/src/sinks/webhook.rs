//! Signed HTTP requests according to Standard Webhooks 1.0.0.

use std::num::NonZeroU32;
use std::time::Duration;

use aws_lc_rs::hmac;
use base::config::{Config, sinks as config};
use base::error::{Error, Result};
use base::http::header;
use base::http_client;
use base::outside::{self, CallFailure, Class, Peer};
use base::time::Time;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use reqwest::{Client, RequestBuilder, StatusCode, Url};
use secrecy::{ExposeSecret as _, SecretString};

/// The target of a sink.
pub(super) struct Webhook {
    pub(super) endpoint: Endpoint,
    pub(super) max_retries: u32,
}

/// A receiver's URL, and the keys that sign the requests to it.
pub struct Endpoint {
    client: Client,
    peer: Peer,
    url: Url,
    /// More than one while a secret is being rotated.
    keys: Vec<hmac::Key>,
}

/// An attempt that the receiver did not acknowledge.
pub struct Undelivered {
    pub failure: CallFailure,
    /// The receiver wants no more messages.
    pub(super) is_gone: bool,
    /// The shortest delay that the receiver asks for.
    pub(super) retry_after: Duration,
}

impl Webhook {
    pub(super) fn new(
        config: &config::Webhook,
        allowed: &[Url],
        timeout_ms: NonZeroU32,
    ) -> Result<Self> {
        let peer = Peer::new(outside::WEBHOOK, timeout_ms);
        let endpoint = Endpoint::new("webhook", &config.url, &config.secrets, allowed, peer)?;
        Ok(Self { endpoint, max_retries: config.max_retries })
    }
}

impl Endpoint {
    /// Errors name the settings `url` and `secrets` of `table`.
    pub fn new(
        table: &str,
        url: &SecretString,
        secrets: &[SecretString],
        allowed: &[Url],
        peer: Peer,
    ) -> Result<Self> {
        let url_setting = format!("{table}.url");
        let url = http_client::parse_url(&url_setting, url.expose_secret())?;
        if !allowed.iter().any(|target| target.origin() == url.origin()) {
            let origin = url.origin().ascii_serialization();
            let reason = format!("{origin} is not in edge.webhook_origins");
            return Err(Error::invalid(&url_setting, reason));
        }
        let keys: Option<Vec<_>> = secrets.iter().map(signing_key).collect();
        let keys = keys.filter(|keys| !keys.is_empty()).ok_or_else(|| {
            let reason = "must list secrets of the form whsec_ and 24 to 64 bytes in base64";
            Error::invalid(&format!("{table}.secrets"), reason)
        })?;
        Ok(Self { client: http_client::for_peer()?, peer, url, keys })
    }

    /// Makes one attempt.
    pub async fn post(&self, id: &str, body: String) -> Result<(), Undelivered> {
        let request = self.client.post(self.url.clone());
        let request = sign(request, &self.keys, id, body);
        let mut is_gone = false;
        let mut retry_after = Duration::ZERO;
        let call = async {
            let response = request.send().await?;
            let status = response.status();
            let class = match status.as_u16() {
                200..300 => return Ok(()),
                413 | 422 => Class::Rejected,
                _ => http_client::classify(status),
            };
            let seconds = header(response.headers(), "retry-after").and_then(|it| it.parse().ok());
            retry_after = Duration::from_secs(seconds.unwrap_or(0));
            is_gone = status == StatusCode::GONE;
            Err(class.because(format!("HTTP {status}")))
        };
        let result = self.peer.call(call).await;
        result.map_err(|failure| Undelivered { failure, is_gone, retry_after })
    }
}

/// Adds a JSON body and its signatures to a request.
pub fn sign(request: RequestBuilder, keys: &[hmac::Key], id: &str, body: String) -> RequestBuilder {
    let timestamp = Time::now().unix_s();
    let signed = format!("{id}.{timestamp}.{body}");
    let sign = |key| format!("v1,{}", BASE64_STANDARD.encode(hmac::sign(key, signed.as_bytes())));
    request
        .header("content-type", "application/json")
        .header("user-agent", concat!("seatgrid/", env!("CARGO_PKG_VERSION")))
        .header("webhook-id", id)
        .header("webhook-timestamp", timestamp)
        .header("webhook-signature", Vec::from_iter(keys.iter().map(sign)).join(" "))
        .body(body)
}

pub fn signing_key(secret: &SecretString) -> Option<hmac::Key> {
    let bytes = BASE64_STANDARD.decode(secret.expose_secret().strip_prefix("whsec_")?).ok()?;
    (24..=64).contains(&bytes.len()).then(|| hmac::Key::new(hmac::HMAC_SHA256, &bytes))
}

/// The allow-list `edge.webhook_origins`.
pub fn allowed_origins(config: &Config) -> Result<Vec<Url>> {
    config.webhook_origins.iter().map(|text| parse_origin(text)).collect()
}

/// An entry of the allow-list. A path is refused, because it would not restrict anything.
fn parse_origin(text: &str) -> Result<Url> {
    let url = http_client::parse_url("edge.webhook_origins", text)?;
    if url.as_str() != format!("{}/", url.origin().ascii_serialization()) {
        return Err(Error::invalid("edge.webhook_origins", "must be SCHEME://HOST[:PORT] only"));
    }
    Ok(url)
}
