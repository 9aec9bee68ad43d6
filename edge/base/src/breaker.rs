//! A circuit breaker, so that requests fail fast while a dependency is down.

use std::time::Duration;

use failsafe::backoff::{Constant, constant};
use failsafe::failure_policy::{ConsecutiveFailures, consecutive_failures};

use crate::error::{Code, Result};

const FAILURES_TO_OPEN: u32 = 5;
const OPEN_FOR: Duration = Duration::from_secs(1);

pub struct Breaker {
    dependency: &'static str,
    state: failsafe::StateMachine<ConsecutiveFailures<Constant>, ()>,
}

impl Breaker {
    pub fn new(dependency: &'static str) -> Self {
        let policy = consecutive_failures(FAILURES_TO_OPEN, constant(OPEN_FOR));
        Self { dependency, state: failsafe::StateMachine::new(policy, ()) }
    }

    /// Runs `call` unless the breaker is open. Only outages count as failures.
    pub async fn call<T>(&self, call: impl Future<Output = Result<T>>) -> Result<T> {
        self.ensure_closed()?;
        let result = call.await;
        match &result {
            Err(error) if error.is_outage() => self.state.on_error(),
            _ => self.state.on_success(),
        }
        result
    }

    fn ensure_closed(&self) -> Result<()> {
        if !self.state.is_call_permitted() {
            metrics::counter!("circuit_breaker_rejections_total").increment(1);
            let message = format!("{} is unavailable (circuit breaker open)", self.dependency);
            return Err(Code::UNAVAILABLE.error(message));
        }
        Ok(())
    }
}
