//! Signed HTTP requests according to Standard Webhooks 1.0.0.

use std::time::Duration;

use aws_lc_rs::hmac;
use base::config::sinks as config;
use base::error::{Code, Error, Result};
use base::http::header;
use base::http_client;
use base::time::Time;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use reqwest::{Client, RequestBuilder, Response, Url};
use secrecy::{ExposeSecret as _, SecretString};

use super::attempts::Attempts;
use super::message::Message;

pub(super) struct Webhook {
    client: Client,
    url: Url,
    /// More than one while a secret is being rotated.
    keys: Vec<hmac::Key>,
    pub(super) max_retries: u32,
}

impl Webhook {
    pub(super) fn new(config: &config::Webhook, allowed: &[Url]) -> Result<Self> {
        let url = http_client::parse_url("webhook.url", config.url.expose_secret())?;
        if !allowed.iter().any(|target| target.origin() == url.origin()) {
            let origin = url.origin().ascii_serialization();
            let reason = format!("{origin} is not in edge.webhook_origins");
            return Err(Error::invalid("webhook.url", reason));
        }
        let keys: Option<Vec<_>> = config.secrets.iter().map(signing_key).collect();
        let keys = keys.filter(|keys| !keys.is_empty()).ok_or_else(|| {
            let reason = "must list secrets of the form whsec_ and 24 to 64 bytes in base64";
            Error::invalid("webhook.secrets", reason)
        })?;
        Ok(Self { client: http_client::new()?, url, keys, max_retries: config.max_retries })
    }

    /// Fails when the message is out of retries or the receiver rejects its content.
    pub(super) async fn deliver(
        &self,
        message: &Message,
        max_retries: u32,
        attempts: &Attempts,
    ) -> Result<()> {
        let mut operation = attempts.begin();
        loop {
            let (error, retry_after) = match self.post(message).await {
                Ok(response) if response.status().is_success() => {
                    attempts.delivered(1);
                    return Ok(());
                }
                Ok(response) => {
                    let reason = format!("the receiver answered HTTP {}", response.status());
                    (Code::UNAVAILABLE.error(reason), retry_after(&response))
                }
                Err(error) => {
                    (http_client::unreachable("the receiver", error), Some(Duration::ZERO))
                }
            };
            operation.failed(&error);
            match retry_after.filter(|_| operation.failures <= max_retries) {
                Some(delay) => operation.back_off(delay).await,
                None => return Err(error),
            }
        }
    }

    async fn post(&self, message: &Message) -> reqwest::Result<Response> {
        sign(self.client.post(self.url.clone()), &self.keys, &message.id, message.body.clone())
            .send()
            .await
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

/// The shortest delay that the receiver asks for, or `None` if a retry cannot succeed.
fn retry_after(response: &Response) -> Option<Duration> {
    let seconds = header(response.headers(), "retry-after").and_then(|text| text.parse().ok());
    let rejected = matches!(response.status().as_u16(), 413 | 422);
    (!rejected).then_some(Duration::from_secs(seconds.unwrap_or(0)))
}

pub fn signing_key(secret: &SecretString) -> Option<hmac::Key> {
    let bytes = BASE64_STANDARD.decode(secret.expose_secret().strip_prefix("whsec_")?).ok()?;
    (24..=64).contains(&bytes.len()).then(|| hmac::Key::new(hmac::HMAC_SHA256, &bytes))
}

/// An entry of the allow-list. A path is refused, because it would not restrict anything.
pub(super) fn parse_origin(text: &str) -> Result<Url> {
    let url = http_client::parse_url("edge.webhook_origins", text)?;
    if url.as_str() != format!("{}/", url.origin().ascii_serialization()) {
        return Err(Error::invalid("edge.webhook_origins", "must be SCHEME://HOST[:PORT] only"));
    }
    Ok(url)
}
