//! One asynchronous lock for each key.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use tokio::sync::{Mutex, OwnedMutexGuard};

/// A lock exists only while a task holds it or waits for it.
#[derive(Default)]
pub(crate) struct KeyedLock(parking_lot::Mutex<HashMap<String, Weak<Mutex<()>>>>);

impl KeyedLock {
    /// Waiting tasks get the lock in the order of their calls.
    pub(crate) async fn lock(&self, key: String) -> OwnedMutexGuard<()> {
        self.of(key).lock_owned().await
    }

    fn of(&self, key: String) -> Arc<Mutex<()>> {
        let mut all = self.0.lock();
        if let Some(lock) = all.get(&key).and_then(Weak::upgrade) {
            return lock;
        }
        all.retain(|_, lock| lock.strong_count() > 0);
        let lock = Arc::default();
        all.insert(key, Arc::downgrade(&lock));
        lock
    }
}
