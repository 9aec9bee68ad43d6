//! The client interface that each benchmarked system implements.

use std::future::Future;
use std::io;

use crate::workload::SeatRequest;

/// The outcome of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    /// Every seat is held.
    Held,
    /// Some seat was taken: none is held.
    Taken,
    /// The hold was confirmed or released.
    Ended,
    /// The request failed, for example from overload or a conflict.
    Failed,
}

/// A connection with several requests in flight, driven by one task.
pub trait Lane: Send + 'static {
    /// Queues a request, to be sent by the next [`Lane::answers`] at the latest. The reply carries
    /// `token`. A confirm or release must use its hold's token before another hold does.
    fn ask(&mut self, ask: &SeatRequest, token: u32);

    /// Sends queued requests, waits for a reply and appends all available replies. Cancel safe:
    /// unsent requests go out on the next call.
    ///
    /// # Errors
    /// When the connection breaks.
    fn answers(
        &mut self,
        into: &mut Vec<(u32, Answer)>,
    ) -> impl Future<Output = io::Result<()>> + Send;
}
