//! Lets an RPC replace the timeout that openraft puts around it.
//!
//! openraft limits a vote RPC, including the voter's fsync, to the minimum election timeout, and
//! has no separate setting for it. Raising the election timeout would slow down every failover.

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::time::error::Elapsed;

thread_local! {
    /// Whether the future just polled is waiting in [`override_timeout`].
    static OVERRIDDEN: Cell<bool> = const { Cell::new(false) };
}

/// Runs `future` for at most `duration`. The enclosing [`Timeout`] does not expire meanwhile.
pub(crate) async fn override_timeout<F: Future>(
    duration: Duration,
    future: F,
) -> Result<F::Output, Elapsed> {
    let mut future = pin!(tokio::time::timeout(duration, future));
    poll_fn(|cx| {
        let poll = future.as_mut().poll(cx);
        OVERRIDDEN.set(poll.is_pending());
        poll
    })
    .await
}

/// A timeout that the future inside it can override.
#[derive(Debug)]
pub struct Timeout<F>(Pin<Box<tokio::time::Timeout<F>>>);

impl<F> Timeout<F> {
    pub(super) fn new(timeout: tokio::time::Timeout<F>) -> Self {
        Self(Box::pin(timeout))
    }
}

impl<F: Future> Future for Timeout<F> {
    type Output = Result<F::Output, Elapsed>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        OVERRIDDEN.set(false);
        // tokio polls the inner future first, even after the deadline.
        match (self.0.as_mut().poll(cx), OVERRIDDEN.take()) {
            (Poll::Ready(Err(_)), true) => Poll::Pending,
            (poll, _) => poll,
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::{sleep, timeout};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn an_override_replaces_only_its_enclosing_timeout() {
        let s = Duration::from_secs;
        let call = |takes| Timeout::new(timeout(s(1), override_timeout(s(3), sleep(s(takes)))));
        let plain = Timeout::new(timeout(s(1), sleep(s(2))));
        assert!(matches!(tokio::join!(call(2), call(4), plain), (Ok(Ok(())), Ok(Err(_)), Err(_))));
    }
}
