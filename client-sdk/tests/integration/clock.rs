//! A clock for tests with real sockets, which a busy machine cannot move.

use std::time::Duration;

/// Turns of the runtime, each with a poll of the sockets, that make one millisecond.
const TURNS_PER_MS: usize = 16;

/// Advances the paused clock with the runtime's progress, so that a pause of the process takes no
/// time. Tokio alone would jump to the next timer while a reply is still in a socket.
pub(crate) fn start() {
    tokio::spawn(async {
        loop {
            for _ in 0..TURNS_PER_MS {
                tokio::task::yield_now().await;
            }
            tokio::time::advance(Duration::from_millis(1)).await;
        }
    });
}
