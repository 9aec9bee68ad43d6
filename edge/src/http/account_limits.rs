//! Rate limits on guessing passwords and on messages to one recipient.
//!
//! Many people can share one client address, so these limits depend on the account in the request,
//! and a correct password does not count.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::Bytes;
use axum::extract::{FromRequest as _, Request};
use axum::http::request::Parts;
use base::config::{self, Rate};
use base::error::Result;
use base::http::Json;
use base::{ids, validate};
use identity::auth::Caller;
use parking_lot::Mutex;
use serde_json::Value;

use super::rate_limit::{subscriber, too_many};

/// Token buckets, each stored as the time at which it is full again. Those of `governor` cannot
/// take a token back.
type Buckets = Arc<Mutex<HashMap<String, Instant>>>;

pub(super) struct AccountLimits {
    config: config::RateLimits,
    buckets: Buckets,
}

/// The tokens of one attempt. They are taken in advance, so that parallel guesses count too.
pub(super) struct Attempt {
    buckets: Buckets,
    taken: Vec<(String, Duration)>,
}

impl Attempt {
    pub(super) fn refund(self) {
        let mut buckets = self.buckets.lock();
        for (key, interval) in self.taken {
            buckets.entry(key).and_modify(|full_at| *full_at -= interval);
        }
    }
}

impl AccountLimits {
    pub(super) fn new(config: &config::RateLimits) -> Self {
        Self { config: config.clone(), buckets: Buckets::default() }
    }

    /// Returns the tokens to refund unless the request is refused.
    pub(super) async fn check(
        &self,
        route: &str,
        parts: &Parts,
        body: &Bytes,
        address: IpAddr,
    ) -> Result<Option<Attempt>> {
        let config = &self.config;
        let route = route.strip_prefix("/api/v1/auth/").filter(|_| config.enabled);
        let Some(route) = route else { return Ok(None) };
        let request = Request::from_parts(parts.clone(), body.clone().into());
        let body = Box::pin(Json::from_request(request, &())).await.map_or(Value::Null, |it| it.0);
        let client = subscriber(address).to_string();
        let email = body["email"].as_str().and_then(|email| validate::email(email).ok());
        let user = parts.extensions.get().and_then(Caller::id);
        // A request that names no account counts for its client.
        let guess = |account: Option<&str>| {
            let account = account.unwrap_or(&client);
            self.take(&[
                (config.login, format!("login {client} {account}")),
                (config.login_account, format!("account {account}")),
                (config.login_address, format!("address {client}")),
            ])
        };
        let message = |to: Option<&str>| {
            self.take(&[(config.recipient, format!("{route} {}", to.unwrap_or(&client)))])
        };
        match route {
            "login" => guess(email.as_deref()).map(Some),
            "reset-password" => guess(body["token"].as_str().map(ids::hash).as_deref()).map(Some),
            "me/erase" => guess(user).map(Some),
            "me/email" => message(user.and(email.as_deref())).and_then(|_| guess(user)).map(Some),
            "me/verification" => message(user).map(|_| None),
            "register" | "guests" => message(email.as_deref()).map(|_| None),
            // Apart from the account's logins, so that a user can ask after wrong passwords.
            "forgot-password" => {
                guess(email.map(|it| format!("reset {it}")).as_deref()).map(|_| None)
            }
            _ => Ok(None),
        }
    }

    /// Takes a token from every bucket, or from none.
    fn take(&self, limits: &[(Rate, String)]) -> Result<Attempt> {
        let mut buckets = self.buckets.lock();
        let now = Instant::now();
        if buckets.len() + limits.len() > buckets.capacity() {
            buckets.retain(|_, full_at| *full_at > now);
            let live = buckets.len();
            buckets.reserve(live);
        }
        let mut taken = Vec::new();
        let mut wait = Duration::ZERO;
        for (rate, key) in limits {
            let Rate { per_minute, burst } = rate.times(self.config.scale);
            let interval = Duration::from_secs(60) / per_minute.get();
            let used = buckets.get(key).map_or(Duration::ZERO, |it| it.duration_since(now));
            wait = wait.max(used.saturating_sub(interval * (burst.get() - 1)));
            taken.push((key.clone(), interval));
        }
        if !wait.is_zero() {
            return Err(too_many(wait));
        }
        for (key, interval) in &taken {
            let full_at = buckets.entry(key.clone()).or_insert(now);
            *full_at = now.max(*full_at) + *interval;
        }
        Ok(Attempt { buckets: self.buckets.clone(), taken })
    }
}
