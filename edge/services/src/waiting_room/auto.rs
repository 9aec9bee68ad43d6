//! Switches a waiting room on when the requests of all processes exceed the show's threshold.

use base::error::Result;
use base::store::sql;
use base::time::Time;
use futures::{StreamExt as _, stream};
use metrics::counter;
use sales::catalog::waiting_room;

use crate::app::App;

const WINDOW_S: u32 = 10;
const SHOWS_IN_FLIGHT: usize = 4;

pub(super) async fn run(app: App) -> Result<()> {
    let app = &app;
    let each = |(show, requests): (String, u32)| async move {
        if let Err(error) = report(app, &show, requests).await {
            tracing::warn!(show, %error, "cannot record the show's load");
        }
    };
    stream::iter(app.load.take()).for_each_concurrent(SHOWS_IN_FLIGHT, each).await;
    Ok(())
}

async fn report(app: &App, show: &str, requests: u32) -> Result<()> {
    let show = app.shows.get(show).await?;
    let Some(per_minute) = show.auto_threshold(&app.config) else { return Ok(()) };
    let add = "INSERT INTO queue_loads AS known (show_id, tenant_id, requests, started_at)
        VALUES ($1, $2, $3, $4) ON CONFLICT (show_id) DO UPDATE
        SET requests = CASE WHEN known.started_at > $5 THEN known.requests + $3 ELSE $3 END,
            started_at = CASE WHEN known.started_at > $5 THEN known.started_at ELSE $4 END
        RETURNING requests";
    let now = Time::now();
    let add = sql!(add, show.id, show.tenant_id, requests, now, now.minus_s(WINDOW_S));
    if add.count(&app.store.batched).await? * i64::from(60 / WINDOW_S) > per_minute.into() {
        waiting_room::keep_on(app, &show).await?;
        if !show.needs_pass() {
            tracing::info!(show = show.id, per_minute, "the load has switched the waiting room on");
            counter!("waiting_room_activations_total").increment(1);
        }
    }
    Ok(())
}
