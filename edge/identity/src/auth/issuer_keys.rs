//! The public keys of the OIDC issuer. A token with a known key never waits for the issuer.

use std::time::{Duration, Instant};

use base::error::Result;
use base::outside::{self, Peer};
use base::{config, http_client};
use jsonwebtoken::jwk::{AlgorithmParameters, Jwk, JwkSet};
use parking_lot::RwLock;
use serde::Deserialize;
use tokio::sync::Mutex;

/// How long a key that the issuer has withdrawn stays in use.
pub(super) const REFRESH_MS: u64 = 300_000;
/// Limits the requests to the issuer that unknown key ids can cause.
const MIN_FETCH_INTERVAL: Duration = Duration::from_secs(5);
const MAX_ANSWER_BYTES: usize = 1 << 20;

pub(super) struct IssuerKeys {
    url: String,
    http: reqwest::Client,
    peer: Peer,
    /// The last set that was fetched.
    known: RwLock<JwkSet>,
    /// When the last fetch for an unknown key id ended, and its result.
    last_miss: Mutex<Option<(Instant, Result<()>)>>,
}

/// Keys are decoded one by one, so that an unsupported one does not hide the others.
#[derive(Deserialize)]
struct Published {
    keys: Vec<serde_json::Value>,
}

impl IssuerKeys {
    pub(super) fn new(config: &config::Oidc) -> Result<Self> {
        Ok(Self {
            url: config.jwks_url.clone(),
            http: http_client::for_peer()?,
            peer: Peer::new(outside::OIDC, config.timeout_ms),
            known: RwLock::new(JwkSet { keys: Vec::new() }),
            last_miss: Mutex::default(),
        })
    }

    /// Fails if the key is unknown and the issuer cannot be asked.
    pub(super) async fn find(&self, kid: &str) -> Result<Option<Jwk>> {
        let known = || self.known.read().find(kid).cloned();
        if let Some(key) = known() {
            return Ok(Some(key));
        }
        let mut last = self.last_miss.lock().await;
        let fetched = match &*last {
            Some((at, fetched)) if at.elapsed() < MIN_FETCH_INTERVAL => fetched.clone(),
            _ => {
                let fetched = self.refresh().await;
                *last = Some((Instant::now(), fetched.clone()));
                fetched
            }
        };
        fetched.map(|()| known())
    }

    pub(super) async fn refresh(&self) -> Result<()> {
        let request = http_client::request_json(self.http.get(&self.url), MAX_ANSWER_BYTES);
        let Published { keys } = self.peer.call(request).await?;
        let keys = keys.into_iter().filter_map(|key| serde_json::from_value::<Jwk>(key).ok());
        // A published symmetric key would let any reader sign tokens.
        let keys = keys.filter(|key| !matches!(key.algorithm, AlgorithmParameters::OctetKey(_)));
        self.known.write().keys = keys.collect();
        Ok(())
    }
}
