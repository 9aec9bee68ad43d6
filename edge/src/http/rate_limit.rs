//! Rate limits by route class and caller.

use std::net::IpAddr;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use axum::http::Method;
use base::config::{self, Rate};
use base::error::{Code, Error, Result};
use governor::clock::Clock as _;
use governor::{DefaultKeyedRateLimiter, Quota, RateLimiter};
use identity::auth::Caller;

/// Idle callers are dropped after this many checks, which bounds memory.
const CHECKS_PER_SWEEP: u32 = 1 << 16;

#[derive(Clone, PartialEq, Eq, Hash)]
enum Key {
    Address(IpAddr),
    Account(String),
}

struct Limiter {
    buckets: DefaultKeyedRateLimiter<Key>,
    checks: AtomicU32,
}

/// `None` means unlimited.
pub(super) struct RateLimits {
    browse_prefixes: Vec<&'static str>,
    password: Option<Limiter>,
    register: Option<Limiter>,
    reserve: Option<Limiter>,
    order: Option<Limiter>,
    cancel: Option<Limiter>,
    account: Option<Limiter>,
    queue: Option<Limiter>,
    browse: Option<Limiter>,
    general: Option<Limiter>,
    gateway: Option<Limiter>,
}

impl RateLimits {
    pub(super) fn new(config: &config::RateLimits, browse_prefixes: Vec<&'static str>) -> Self {
        let limiter = |rate: Rate| {
            let Rate { per_minute, burst } = rate.times(config.scale);
            let quota = Quota::per_minute(per_minute).allow_burst(burst);
            config.enabled.then(|| Limiter { buckets: RateLimiter::keyed(quota), checks: 0.into() })
        };
        Self {
            browse_prefixes,
            password: limiter(config.password),
            register: limiter(config.register),
            reserve: limiter(config.reserve),
            order: limiter(config.order),
            cancel: limiter(config.cancel),
            account: limiter(config.account),
            queue: limiter(config.queue),
            browse: limiter(config.browse),
            general: limiter(config.general),
            gateway: config.gateway.and_then(limiter),
        }
    }

    pub(super) fn check(
        &self,
        method: &Method,
        route: &str,
        caller: &Caller,
        picker_token: Option<&str>,
        address: IpAddr,
    ) -> Result<()> {
        let route = route.strip_prefix("/api/v1").unwrap_or(route);
        let under = |prefixes: &[&str]| prefixes.iter().any(|prefix| route.starts_with(prefix));
        let (limiter, account) = match (route, caller.id().or(picker_token)) {
            (
                "/auth/login" | "/auth/me/erase" | "/auth/forgot-password" | "/auth/reset-password",
                _,
            ) => (&self.password, None),
            ("/auth/register" | "/auth/guests", _) => (&self.register, None),
            // The provider sends every buyer's events from a few addresses.
            ("/webhooks/stripe" | "/webhooks/external", _) => return Ok(()),
            (_, id) if method.is_safe() && under(&self.browse_prefixes) => (&self.browse, id),
            (_, None) => (&self.general, None),
            ("/bookings/reserve" | "/v1/inventory/lock" | "/journeys", id) => (&self.reserve, id),
            ("/season-tickets/{id}/reserve" | "/bookings/{id}/changes", id) => (&self.reserve, id),
            ("/bookings/{id}/exchanges" | "/bookings/{id}/seat-changes", id) => (&self.reserve, id),
            ("/bookings/{id}/returns" | "/exchanges/{id}/cancel", id) => (&self.cancel, id),
            ("/waitlist", id) if !method.is_safe() => (&self.reserve, id),
            ("/payments" | "/v1/orders", id) => (&self.order, id),
            ("/orgs" | "/orgs/invites", id) if !method.is_safe() => (&self.account, id),
            ("/auth/me/export" | "/auth/me/email", id) => (&self.account, id),
            ("/bookings/{id}/cancel" | "/journeys/{id}/cancel" | "/payments/{id}/refund", id) => {
                (&self.cancel, id)
            }
            ("/operator/orders/{id}/resend" | "/operator/orders.csv", id) => (&self.account, id),
            ("/queue/status" | "/reservation-requests/{id}", id) => (&self.queue, id),
            (_, id)
                if matches!(caller, Caller::Key(_))
                    && under(&[
                        "/trips",
                        "/holds",
                        "/bundles",
                        "/seasons",
                        "/feed",
                        "/check-ins",
                        "/picker-tokens",
                    ]) =>
            {
                (&self.gateway, id)
            }
            (_, id) => (&self.general, id),
        };
        let Some(limiter) = limiter else { return Ok(()) };
        limiter.check(&match account {
            Some(id) => Key::Account(id.to_owned()),
            None => Key::Address(subscriber(address)),
        })
    }
}

impl Limiter {
    fn check(&self, key: &Key) -> Result<()> {
        if self.checks.fetch_add(1, Ordering::Relaxed).is_multiple_of(CHECKS_PER_SWEEP) {
            self.buckets.retain_recent();
        }
        let checked = self.buckets.check_key(key);
        checked.map_err(|denied| too_many(denied.wait_time_from(self.buckets.clock().now())))
    }
}

/// One IPv6 subscriber has at least a /64.
pub(super) fn subscriber(address: IpAddr) -> IpAddr {
    match address {
        IpAddr::V6(v6) => IpAddr::V6((v6.to_bits() >> 64 << 64).into()),
        IpAddr::V4(_) => address,
    }
}

pub(super) fn too_many(wait: Duration) -> Error {
    let seconds = wait.as_secs() + 1;
    let message = format!("too many requests; retry in {seconds} s");
    Code::RATE_LIMITED.error(message).detail("retry_after_s", seconds)
}
