//! Lets a handler finish after its client has disconnected or its request has timed out.
//!
//! A write can have several effects, such as a hold in the cluster and its row in the database.
//! Dropping its future between them would leave the first without the second.

use std::pin::Pin;
use std::task::{Context, Poll};

use axum::response::Response;
use futures::future::BoxFuture;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tracing::Instrument as _;

/// The handlers that run without a waiting client. Each holds a receiver.
#[derive(Clone, Default)]
pub(crate) struct Detached(watch::Sender<()>);

impl Detached {
    /// Polls `handler` in place, and moves it to a task only if it is dropped unfinished.
    pub(super) fn on_drop(&self, handler: BoxFuture<'static, Response>) -> DetachOnDrop<'_> {
        DetachOnDrop { handler: Some(handler), detached: self }
    }

    pub(super) fn count(&self) -> usize {
        self.0.receiver_count()
    }

    pub(crate) async fn finished(&self) {
        self.0.closed().await;
    }
}

pub(super) struct DetachOnDrop<'a> {
    handler: Option<BoxFuture<'static, Response>>,
    detached: &'a Detached,
}

impl Future for DetachOnDrop<'_> {
    type Output = Response;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Response> {
        // Taken out while it runs, so that a handler that panics is not resumed.
        let mut handler = self.handler.take().expect("a finished future is not polled");
        let poll = handler.as_mut().poll(context);
        self.handler = poll.is_pending().then_some(handler);
        poll
    }
}

impl Drop for DetachOnDrop<'_> {
    fn drop(&mut self) {
        if let Some(handler) = self.handler.take()
            && let Ok(runtime) = Handle::try_current()
        {
            let handler = handler.in_current_span();
            let running = self.detached.0.subscribe();
            runtime.spawn(async move {
                let status = handler.await.status().as_u16();
                tracing::debug!(status, "request finished without its client");
                drop(running);
            });
        }
    }
}
