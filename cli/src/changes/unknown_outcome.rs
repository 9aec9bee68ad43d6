//! Finds out whether a change without an id was made, when its reply is lost.
//!
//! The SDK sends such a change only once. A leader change can lose its reply, so the command then
//! reads the cluster's state.

use std::future::Future;
use std::time::Duration;

use client_sdk::Error;
use tokio::time::{Instant, sleep};

use crate::context::Context;

/// How long a change may take to appear. That covers an election.
const APPEAR_TIMEOUT: Duration = Duration::from_secs(2);

const POLL_INTERVAL: Duration = Duration::from_millis(100);

const MAX_SENDS: u32 = 3;

/// Passes on a change's `result`. If its outcome is unknown, returns what `find` reads instead.
pub(crate) async fn look_up<T, F: Future<Output = Result<Option<T>, Error>>>(
    result: Result<T, Error>,
    find: impl Fn() -> F,
) -> Result<T, Error> {
    match result {
        Err(unknown @ Error::Unknown { .. }) => {
            await_change(find).await.ok().flatten().ok_or(unknown)
        }
        result => result,
    }
}

/// Like [`look_up`], and sends the change again if the state shows that it was not made. Meant for
/// an operator's settings, which a late copy sets to the same values.
pub(crate) async fn send_until_found<T, S, F>(
    context: &Context,
    send: impl Fn() -> S,
    find: impl Fn() -> F,
) -> Result<T, Error>
where
    S: Future<Output = Result<T, Error>>,
    F: Future<Output = Result<Option<T>, Error>>,
{
    let deadline = Instant::now() + context.timeout;
    let mut sends = 0;
    loop {
        sends += 1;
        let unknown = match send().await {
            Err(unknown @ Error::Unknown { .. }) => unknown,
            result => return result,
        };
        // An attempt that was silent for the whole timeout may still be on its way.
        let may_repeat = sends < MAX_SENDS && Instant::now() < deadline;
        match await_change(&find).await {
            Ok(Some(found)) => return Ok(found),
            Ok(None) if may_repeat => {
                context.output.warn("the change got no reply and was not made; sending it again");
            }
            Ok(None) | Err(_) => return Err(unknown),
        }
    }
}

/// Calls `find` until it has found the change, or else returns its last result.
async fn await_change<T, F: Future<Output = Result<Option<T>, Error>>>(
    find: impl Fn() -> F,
) -> Result<Option<T>, Error> {
    let deadline = Instant::now() + APPEAR_TIMEOUT;
    loop {
        let found = find().await;
        if matches!(found, Ok(Some(_))) || Instant::now() >= deadline {
            return found;
        }
        sleep(POLL_INTERVAL).await;
    }
}
