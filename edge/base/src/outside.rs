//! Deadlines, error classes and metrics for calls to outside services.
//!
//! `docs/shop/outside-calls.md` lists each call.

use std::fmt::Display;
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use metrics::{Counter, counter, describe_counter};
use parking_lot::Mutex;
use tokio::sync::OnceCell;

use crate::error::Error;

#[derive(Clone, Copy)]
pub struct Service {
    label: &'static str,
    /// For error messages.
    name: &'static str,
}

pub const EMAIL: Service = Service { label: "email", name: "e-mail delivery" };
pub const SMS: Service = Service { label: "sms", name: "the SMS provider" };
pub const PUSH: Service = Service { label: "push", name: "the push service" };
pub const OIDC: Service = Service { label: "oidc", name: "the OIDC issuer" };
pub const STORAGE: Service = Service { label: "ticket_storage", name: "edge.tickets.storage" };
pub const RISK_HOOK: Service = Service { label: "risk_hook", name: "the risk hook" };
pub const WEBHOOK: Service = Service { label: "webhook", name: "the receiver" };
pub const NATS: Service = Service { label: "nats", name: "NATS JetStream" };
pub const KAFKA: Service = Service { label: "kafka", name: "Kafka" };

impl Service {
    fn calls(self, failure: Option<Class>) -> Counter {
        let result = match failure {
            None => "ok",
            Some(Class::Transient) => "transient",
            Some(Class::Rejected) => "rejected",
            Some(Class::Misconfigured) => "misconfigured",
        };
        counter!("outside_calls_total", "service" => self.label, "result" => result)
    }
}

/// Exports every series at zero, so that an alert sees the first failure.
pub fn register_metrics() {
    // See `docs/shop/outside-calls.md`.
    describe_counter!("outside_calls_total", "Calls to outside services, by result");
    for service in [EMAIL, SMS, PUSH, OIDC, STORAGE, RISK_HOOK, WEBHOOK, NATS, KAFKA] {
        service.calls(None).increment(0);
        for class in [Class::Transient, Class::Rejected, Class::Misconfigured] {
            service.calls(Some(class)).increment(0);
        }
    }
}

/// What a caller should do about a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    /// An outage or a timeout: retry.
    Transient,
    /// This request can never succeed, but others can: give up.
    Rejected,
    /// No request can succeed until an operator acts: alert, and keep the work.
    Misconfigured,
}

impl Class {
    pub fn because(self, cause: impl Display) -> CallFailure {
        CallFailure { class: self, peer: "the service", cause: cause.to_string() }
    }
}

#[derive(Debug)]
pub struct CallFailure {
    pub class: Class,
    peer: &'static str,
    cause: String,
}

impl From<CallFailure> for Error {
    fn from(CallFailure { class, peer, cause }: CallFailure) -> Self {
        let mut error = Self::unavailable(peer, cause);
        match class {
            Class::Transient => {}
            Class::Rejected => error.message = format!("{peer} rejected the message"),
            Class::Misconfigured => error.message = format!("{peer} is misconfigured"),
        }
        error
    }
}

/// An outside service and the deadline of each call to it.
#[derive(Clone, Copy)]
pub struct Peer {
    service: Service,
    pub timeout: Duration,
}

impl Peer {
    pub fn new(service: Service, timeout_ms: NonZeroU32) -> Self {
        Self { service, timeout: Duration::from_millis(timeout_ms.get().into()) }
    }

    #[must_use]
    pub fn at_most(self, timeout: Duration) -> Self {
        Self { timeout: self.timeout.min(timeout), ..self }
    }

    /// `call` must include connecting and reading the whole answer.
    pub async fn call<T>(
        self,
        call: impl Future<Output = Result<T, CallFailure>>,
    ) -> Result<T, CallFailure> {
        let Self { service, timeout } = self;
        let late = |_| Err(Class::Transient.because(format!("timed out after {timeout:?}")));
        let result = tokio::time::timeout(timeout, call).await.unwrap_or_else(late);
        service.calls(result.as_ref().err().map(|failure| failure.class)).increment(1);
        result.map_err(|failure| CallFailure { peer: service.name, ..failure })
    }
}

/// A shared client that is created on first use, and again after it was discarded.
pub struct Connection<T>(Mutex<Arc<OnceCell<T>>>);

impl<T> Default for Connection<T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T> Connection<T> {
    pub fn current(&self) -> Arc<OnceCell<T>> {
        self.0.lock().clone()
    }

    /// Returns the client, unless it never connected or another caller has discarded it.
    pub fn discard<'a>(&self, failed: &'a Arc<OnceCell<T>>) -> Option<&'a T> {
        let mut current = self.0.lock();
        let client = failed.get().filter(|_| Arc::ptr_eq(&current, failed))?;
        *current = Arc::default();
        Some(client)
    }
}
