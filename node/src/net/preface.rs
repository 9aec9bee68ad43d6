//! Closes an HTTP/2 connection that does not send its preface. Keepalive pings begin only after it.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::time::{Sleep, sleep};

use super::FIRST_REQUEST_TIMEOUT;

/// The length of `PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n`.
const PREFACE_BYTES: usize = 24;

/// The part of the preface that a connection still has to send.
pub(super) struct Preface {
    missing_bytes: usize,
    deadline: Pin<Box<Sleep>>,
}

impl Preface {
    pub(super) fn new() -> Self {
        Self { missing_bytes: PREFACE_BYTES, deadline: Box::pin(sleep(FIRST_REQUEST_TIMEOUT)) }
    }

    pub(super) fn count(&mut self, read_bytes: usize) {
        self.missing_bytes = self.missing_bytes.saturating_sub(read_bytes);
    }

    pub(super) fn is_complete(&self) -> bool {
        self.missing_bytes == 0
    }

    /// Fails at the deadline.
    pub(super) fn poll_deadline(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let late = || io::Error::new(io::ErrorKind::TimedOut, "no HTTP/2 preface has arrived");
        self.deadline.as_mut().poll(cx).map(|()| Err(late()))
    }
}
