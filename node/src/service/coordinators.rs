//! Runs the calls that span several trips.
//!
//! Each runs in a task of its own. It therefore ends even if its client disconnects, and it acts as
//! the node: the handler must have checked the caller.

use std::sync::Arc;

use actors::limits::OVERLOAD_RETRY_MS;
use proto::pb::{Code, Problem};
use tracing::Instrument as _;

use super::backend::Backend;
use super::parts::Leaders;
use crate::net::closed;
use crate::security::{Priority, scope};
use crate::share::Pool;

/// Maximum running calls of each priority, so that reads and holds cannot crowd out confirms.
const MAX_RUNNING: usize = 1_024;

pub(crate) struct Coordinators {
    leaders: Arc<Leaders>,
    /// By priority.
    slots: [Pool; 3],
}

impl Coordinators {
    pub(crate) fn new(node: Backend) -> Self {
        Self { leaders: Arc::new(Leaders::new(node)), slots: Default::default() }
    }

    pub(super) async fn run<T, F>(
        &self,
        priority: Priority,
        work: impl FnOnce(Arc<Leaders>) -> F,
    ) -> Result<T, Problem>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, Problem>> + Send + 'static,
    {
        let slot = self.slots[priority as usize].take(MAX_RUNNING, scope::tenant_name(), 1);
        let slot = slot.ok_or_else(|| Problem {
            retry_after_ms: OVERLOAD_RETRY_MS,
            ..Problem::new(Code::Overloaded, "too many calls for bundles and seasons are running")
        })?;
        let closing = closed(self.leaders.node().closing.clone());
        let work = Box::pin(work(Arc::clone(&self.leaders)));
        let pause = Arc::clone(&self.leaders.node().bundle_pause);
        let task = async move {
            let _slot = slot;
            let _running = match priority {
                Priority::Read => None,
                _ => Some(pause.coordinators.read().await),
            };
            tokio::select! {
                result = work => Some(result),
                () = closing => None,
            }
        };
        tokio::spawn(task.in_current_span()).await.ok().flatten().unwrap_or_else(|| {
            let why = "the node stopped while the call was running; retry the same request";
            Err(Problem::new(Code::UnknownOutcome, why))
        })
    }
}

/// A retry goes first, because its first attempt may have taken places.
pub(super) fn command_priority(resent: bool) -> Priority {
    if resent { Priority::Checkout } else { Priority::Command }
}
