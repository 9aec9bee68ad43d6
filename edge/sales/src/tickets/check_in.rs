//! Clients that check tickets: [`Offline`] with a fetched file, [`Online`] through an edge.

use std::time::Duration;

use base::error::{Code, Error, Result};
use base::time::Time;
use base::{http_client, ids};
use identity::orgs;
use reqwest::{Certificate, RequestBuilder};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::code::MAX_CODE_BYTES;
use super::door::CheckInRequest;
use super::validity::{INVALID_TICKET, REFUSALS};

pub use super::code::Ticket;
pub use super::offline::Offline;
pub use super::validity::Conditions;

const ATTEMPTS: u32 = 3;
const RETRY_DELAY: Duration = Duration::from_secs(1);
const PEER: &str = "the edge";

/// Whether a ticket was admitted.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Verdict {
    /// Whether the passenger may board.
    pub admitted: bool,
    /// The error code of a refusal, such as `TICKET_USED`.
    pub code: Option<String>,
    /// The reason for a refusal.
    pub message: Option<String>,
    /// Absent unless the signature is valid.
    pub ticket: Option<Ticket>,
    /// The passenger's name. Known only online.
    pub holder: Option<String>,
    /// The seat or the times have changed since the code was issued. Offline, only the times.
    pub outdated: bool,
    /// When the ticket was first admitted.
    pub checked_in_at: Option<Time>,
}

impl Verdict {
    pub(super) fn refusal(code: &str, message: &str, details: Value) -> Self {
        let details = serde_json::from_value(details).unwrap_or_default();
        Self { admitted: false, code: Some(code.into()), message: Some(message.into()), ..details }
    }
}

/// How [`Online`] authenticates.
#[non_exhaustive]
pub enum Credential {
    /// An API key with the scope `check_in`.
    ApiKey(String),
    /// A member of an organisation's staff.
    Staff {
        /// The account's address.
        email: String,
        /// Its password.
        password: String,
        /// The organisation's id. Optional for a member of exactly one.
        org: Option<String>,
    },
}

/// Records each admission at the edge, which refuses used and refunded tickets.
#[non_exhaustive]
pub struct Online {
    http: reqwest::Client,
    base: String,
    credential: Credential,
    access_token: Option<String>,
}

impl Online {
    /// `ca_pem` has certificates to trust besides the system's. This sends no request.
    ///
    /// # Errors
    /// If the URL or a certificate is invalid.
    pub fn new(url: &str, credential: Credential, ca_pem: Option<&[u8]>) -> Result<Self> {
        http_client::parse_url("url", url)?;
        let roots = ca_pem.map(Certificate::from_pem_bundle).transpose();
        let roots = roots.map_err(|error| Error::invalid("CA certificate", error))?;
        let http = http_client::builder().tls_certs_merge(roots.unwrap_or_default()).build();
        let base = format!("{}/api/v1", url.trim_end_matches('/'));
        Ok(Self { http: http.map_err(Error::internal)?, base, credential, access_token: None })
    }

    /// Judges a scanned code. A retry does not count as a second use.
    ///
    /// # Errors
    /// If the edge is unavailable or refuses the credential.
    pub async fn check(&mut self, code: &str, conditions: &Conditions) -> Result<Verdict> {
        if code.len() > MAX_CODE_BYTES || code.contains('\0') {
            return Ok(Verdict::refusal(
                INVALID_TICKET.name,
                "this is not a ticket's code",
                json!({}),
            ));
        }
        let Conditions { trip_id, today_only, any_time } = conditions.clone();
        let request = CheckInRequest { code: code.into(), trip_id, today_only, any_time };
        let key = ids::new();
        let mut result = self.attempt(&request, &key).await;
        for _ in 1..ATTEMPTS {
            match &result {
                Err(error) if error.status() >= 500 => tokio::time::sleep(RETRY_DELAY).await,
                // The access token has expired.
                Err(error) if error.status() == 401 && self.access_token.take().is_some() => {}
                _ => break,
            }
            result = self.attempt(&request, &key).await;
        }
        result
    }

    async fn attempt(&mut self, body: &CheckInRequest, key: &str) -> Result<Verdict> {
        let request = self.authorized().await?.header("Idempotency-Key", key).json(body);
        let (status, mut reply) = send(request).await?;
        if status == 200 {
            let verdict = serde_json::from_value(reply["data"].take()).map_err(Error::internal)?;
            return Ok(Verdict { admitted: true, ..verdict });
        }
        let details = reply["error"]["details"].take();
        let [code, message] = ["code", "message"].map(|name| reply["error"][name].as_str());
        match code.zip(message) {
            Some((code, message)) if REFUSALS.iter().any(|it| it.name == code) => {
                Ok(Verdict::refusal(code, message, details))
            }
            _ => Err(failure(status, &reply)),
        }
    }

    async fn authorized(&mut self) -> Result<RequestBuilder> {
        let post = |path: &str| self.http.post(format!("{}/{path}", self.base));
        let (email, password, org) = match &self.credential {
            Credential::ApiKey(key) => return Ok(post("check-ins").bearer_auth(key)),
            Credential::Staff { email, password, org } => (email, password, org),
        };
        if self.access_token.is_none() {
            let login = post("auth/login").json(&json!({ "email": email, "password": password }));
            let (status, reply) = send(login).await?;
            let token = reply["data"]["access_token"].as_str();
            self.access_token = Some(token.ok_or_else(|| failure(status, &reply))?.to_owned());
        }
        let request = post("operator/check-ins")
            .bearer_auth(self.access_token.as_deref().unwrap_or_default());
        Ok(match org {
            Some(org) => request.header(orgs::HEADER, org),
            None => request,
        })
    }
}

async fn send(request: RequestBuilder) -> Result<(u16, Value)> {
    let failed = |error| http_client::unreachable(PEER, error);
    let response = request.send().await.map_err(failed)?;
    let status = response.status().as_u16();
    let body = response.bytes().await.map_err(failed)?;
    Ok((status, serde_json::from_slice(&body).unwrap_or_default()))
}

fn failure(status: u16, reply: &Value) -> Error {
    let message = reply["error"]["message"].as_str().unwrap_or("is this the shop's URL?");
    let code = match status {
        401 => Code::UNAUTHORIZED,
        429 | 500.. => Code::UNAVAILABLE,
        _ => Code::VALIDATION_ERROR,
    };
    code.error(format!("{PEER} answered HTTP {status}: {message}"))
}
