//! Concurrent calls that one lane awaits.

use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt as _, StreamExt as _};

/// Calls in flight, each of which yields a `T`.
pub(super) struct Calls<T>(FuturesUnordered<BoxFuture<'static, T>>);

impl<T> Calls<T> {
    pub(super) fn new() -> Self {
        Self(FuturesUnordered::new())
    }

    /// Adds a call. It starts at the next [`Calls::finished`].
    pub(super) fn push(&mut self, call: impl Future<Output = T> + Send + 'static) {
        self.0.push(call.boxed());
    }

    /// Waits for a call and passes on the results of all that have finished. Cancel safe.
    pub(super) async fn finished(&mut self, mut take: impl FnMut(T)) {
        self.0.next().await.into_iter().for_each(&mut take);
        while let Some(Some(more)) = self.0.next().now_or_never() {
            take(more);
        }
    }
}
