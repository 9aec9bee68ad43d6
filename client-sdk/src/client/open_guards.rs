//! The guards that a closing client waits for.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread::{self, ThreadId};

use tokio::sync::watch;
use tokio::task;

/// The open guards of a client and its clones, and the scope that has used each one last.
#[derive(Debug, Default)]
pub(super) struct OpenGuards {
    scopes: watch::Sender<BTreeMap<u64, Scope>>,
    next_key: AtomicU64,
}

/// Counts as an open guard until it is dropped.
#[derive(Debug)]
pub(super) struct OpenGuard {
    scopes: watch::Sender<BTreeMap<u64, Scope>>,
    key: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Scope {
    Task(task::Id),
    /// Code in `block_on`, such as `main`, has no task.
    Thread(ThreadId),
}

impl Scope {
    fn current() -> Self {
        task::try_id().map_or_else(|| Self::Thread(thread::current().id()), Self::Task)
    }
}

impl OpenGuards {
    /// Opens a guard in the caller's scope.
    pub(super) fn add(&self) -> OpenGuard {
        let key = self.next_key.fetch_add(1, Ordering::Relaxed);
        let guard = OpenGuard { scopes: self.scopes.clone(), key };
        guard.enter();
        guard
    }

    /// Waits until only guards of the caller's scope are open. Those cannot end while it waits.
    pub(super) async fn others_ended(&self) {
        let own = Scope::current();
        let mut scopes = self.scopes.subscribe();
        // The channel cannot close, because `self` is a sender.
        drop(scopes.wait_for(|scopes| scopes.values().all(|scope| *scope == own)).await);
    }
}

impl OpenGuard {
    /// Records that the caller has the guard, which may have moved from another task.
    pub(super) fn enter(&self) {
        self.scopes.send_modify(|scopes| {
            scopes.insert(self.key, Scope::current());
        });
    }
}

impl Drop for OpenGuard {
    fn drop(&mut self) {
        self.scopes.send_modify(|scopes| {
            scopes.remove(&self.key);
        });
    }
}
