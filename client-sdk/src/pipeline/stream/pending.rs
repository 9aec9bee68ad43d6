//! The future of one pipelined command.

use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use super::Pipe;
use crate::pipeline::slots::Outcome;

/// A future that resolves to one command's result.
#[derive(Debug)]
#[must_use = "dropping the future discards the reply"]
pub(crate) struct Pending {
    pipe: Arc<Pipe>,
    pub(super) tag: Option<u32>,
}

impl Pending {
    pub(super) fn new(pipe: Arc<Pipe>, tag: u32) -> Self {
        Self { pipe, tag: Some(tag) }
    }

    pub(crate) fn pipe(&self) -> &Pipe {
        &self.pipe
    }

    /// Waits for the result. `None` once the command is overdue; it can then be awaited further.
    pub(crate) async fn until_overdue(&mut self) -> Option<Outcome> {
        poll_fn(|cx| match self.poll_slot(cx) {
            (Poll::Pending, true) => Poll::Ready(None),
            (polled, _) => polled.map(Some),
        })
        .await
    }

    /// Also returns whether the command is overdue.
    fn poll_slot(&mut self, cx: &mut Context<'_>) -> (Poll<Outcome>, bool) {
        let tag = self.tag.expect("a future is not polled after it has returned");
        let mut state = self.pipe.state.lock();
        let polled = state.slots.poll(tag, cx);
        let is_overdue = state.slots.is_overdue(tag);
        drop(state);
        if polled.is_ready() {
            self.tag = None;
            self.pipe.slot_freed();
        }
        (polled, is_overdue)
    }
}

impl Future for Pending {
    type Output = Outcome;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Outcome> {
        self.poll_slot(cx).0
    }
}

impl Drop for Pending {
    fn drop(&mut self) {
        if let Some(tag) = self.tag {
            self.pipe.state.lock().slots.abandon(tag);
            self.pipe.slot_freed();
        }
    }
}
