//! Tracks the accounts that a handler reads, so that erasure finds its stored response.

use std::cell::RefCell;
use std::collections::BTreeSet;

tokio::task_local! {
    static READ: RefCell<BTreeSet<String>>;
}

/// Also returns the ids of the accounts that `handler` decrypted.
pub async fn track<T>(handler: impl Future<Output = T>) -> (T, BTreeSet<String>) {
    READ.scope(RefCell::default(), async { (handler.await, READ.with(RefCell::take)) }).await
}

/// Does nothing outside [`track`].
pub(crate) fn record(user: &str) {
    let _ = READ.try_with(|read| read.borrow_mut().insert(user.to_owned()));
}
