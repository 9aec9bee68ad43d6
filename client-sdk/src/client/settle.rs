//! Finds out the result of a guarded hold whose outcome is unknown, and releases that hold.

use std::time::Duration;

use proto::pb::HoldState;
use tokio::time::{sleep, timeout};

use crate::client::Client;
use crate::error::Error;
use crate::request::{HoldWith, Release, Request as _};

/// The default lifetime of a hold, after which it has expired.
const MAX_SETTLE: Duration = Duration::from_secs(600);

pub(super) fn settle_later(client: &Client, request: HoldWith) {
    let client = client.clone();
    let hold = request.id;
    let working = client.guarded.work();
    client.guarded.begin_settling(hold);
    tokio::spawn(async move {
        let _working = working;
        if timeout(MAX_SETTLE, settle(&client, request)).await.is_err() {
            tracing::warn!(%hold, "gave up on a hold whose outcome is unknown");
        }
        client.guarded.end_settling(hold);
    });
}

/// Resends the hold before each release call. A release that overtook the hold would do nothing,
/// and another process may have resent the hold and begun its payment since the last call.
async fn settle(client: &Client, request: HoldWith) {
    let trip = request.trip.clone();
    let hold = request.id;
    let command = request.into_command();
    let release = Release::new(&trip, hold);
    // Only the first reply can show this. Later ones replay what this task has already seen.
    let mut is_own = false;
    loop {
        sleep(client.options().backoff_cap).await;
        if !client.guarded.is_settling(hold) {
            return;
        }
        let outcome = match client.execute_outcome(&trip, &command).await {
            Ok(outcome) => outcome,
            Err(error) if error.is_retryable() => continue,
            Err(_) => return,
        };
        is_own |= outcome.is_own();
        let is_unused = is_own && outcome.state.is_none_or(|it| it == HoldState::Held);
        if !is_unused || !client.guarded.is_settling(hold) {
            return;
        }
        let released = client.release(release.clone()).await;
        if !released.as_ref().is_err_and(Error::is_retryable) {
            return;
        }
    }
}
