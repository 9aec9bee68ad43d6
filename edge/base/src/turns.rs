//! Lets the tasks of one process take turns by key.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Each key has the number of tasks that hold or await its turn.
#[derive(Default)]
pub struct Turns(Mutex<HashMap<String, (Arc<Semaphore>, usize)>>);

/// Dropping it ends the turn.
pub struct Turn<'a> {
    pub has_waited: bool,
    turns: &'a Turns,
    key: String,
    permit: Option<OwnedSemaphorePermit>,
}

impl Turns {
    /// Goes ahead after `max_wait` in any case, so this is not a lock.
    pub async fn take(&self, key: String, max_wait: Duration) -> Turn<'_> {
        let (semaphore, has_waited) = {
            let mut all = self.0.lock();
            let (semaphore, tasks) =
                all.entry(key.clone()).or_insert_with(|| (Arc::new(Semaphore::new(1)), 0));
            *tasks += 1;
            (semaphore.clone(), *tasks > 1)
        };
        let mut turn = Turn { has_waited, turns: self, key, permit: None };
        let permit = tokio::time::timeout(max_wait, semaphore.acquire_owned()).await;
        turn.permit = permit.ok().and_then(Result::ok);
        turn
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        let mut all = self.turns.0.lock();
        match all.get_mut(&self.key) {
            Some((_, tasks @ 2..)) => *tasks -= 1,
            _ => drop(all.remove(&self.key)),
        }
    }
}
