//! The transport-facing side of a pipeline stream.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures::Stream;

use super::{MAX_MESSAGE_BYTES, Pipe};

/// The stream of encoded messages polled by the transport.
#[derive(Debug)]
pub(crate) struct Outgoing {
    pipe: Arc<Pipe>,
    epoch: u64,
    /// Whether the stream has yielded since the queue was last empty.
    yielded: bool,
}

impl Outgoing {
    pub(super) fn new(pipe: Arc<Pipe>, epoch: u64) -> Self {
        Self { pipe, epoch, yielded: false }
    }
}

impl Stream for Outgoing {
    type Item = Vec<u8>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Vec<u8>>> {
        let Self { pipe, epoch, yielded } = &mut *self;
        let mut state = pipe.state.lock();
        if state.closed || state.epoch != *epoch {
            return Poll::Ready(None);
        }
        let Some(first) = state.messages.front() else {
            *yielded = false;
            state.sender = Some(cx.waker().clone());
            return Poll::Pending;
        };
        // Tokio runs the transport right after the first caller wakes it. Yield once so that the
        // other ready callers can add their commands to the same message.
        if !*yielded && first.commands < state.slots.in_flight() {
            *yielded = true;
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        state.usual_bytes = first.bytes.len().min(MAX_MESSAGE_BYTES);
        let message = state.messages.pop_front();
        state.sent = true;
        Poll::Ready(message.map(|message| message.bytes))
    }
}
