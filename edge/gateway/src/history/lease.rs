//! One process reconciles at a time.

use std::convert::Infallible;
use std::time::Duration;

use base::error::{Error, Result};
use base::ids;
use base::store::sql;
use base::time::Time;
use tokio::time::{Instant, sleep, timeout_at};

use crate::app::App;

/// Bounds on `saga.step_timeout_ms`, after which another process takes over.
const MIN_LEASE_MS: u64 = 2000;
const MAX_LEASE_MS: u64 = 10_000;

/// Runs `work` for as long as the lease can be renewed. `None` if another process has the lease.
pub async fn with<T>(app: &App, work: impl Future<Output = Result<T>>) -> Result<Option<T>> {
    let token = ids::new();
    let taken_at = Instant::now();
    let take = "UPDATE cluster_history SET lease = $1, lease_until = $2 WHERE lease_until < $3";
    let take = sql!(take, token, Time::now().plus_ms(lease_ms(app)), Time::now());
    if take.execute(&app.store.writer).await? == 0 {
        return Ok(None);
    }
    let result = tokio::select! {
        // A process that was suspended must notice the expiry before it continues.
        biased;
        Err(error) = keep(app, &token, taken_at) => Err(error),
        result = work => result,
    };
    let release = "UPDATE cluster_history SET lease_until = 0 WHERE lease = $1";
    sql!(release, token).execute(&app.store.writer).await?;
    result.map(Some)
}

async fn keep(app: &App, token: &str, mut renewed_at: Instant) -> Result<Infallible> {
    let duration = Duration::from_millis(lease_ms(app));
    let lost = || Error::unavailable("reconciliation", "its lease has expired");
    loop {
        let renew = async {
            sleep(duration / 4).await;
            let update = "UPDATE cluster_history SET lease_until = $2 WHERE lease = $1";
            let now = Instant::now();
            let until = Time::now().plus_ms(lease_ms(app));
            let renewed = sql!(update, token, until).execute(&app.store.writer).await?;
            if renewed == 1 { Ok(now) } else { Err(lost()) }
        };
        renewed_at = timeout_at(renewed_at + duration, renew).await.map_err(|_| lost())??;
    }
}

fn lease_ms(app: &App) -> u64 {
    u64::from(app.config.saga.step_timeout_ms.get()).clamp(MIN_LEASE_MS, MAX_LEASE_MS)
}
