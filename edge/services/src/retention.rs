//! Runs the purges of `docs/shop/retention.md`. Each is safe to run in several processes at once.

use std::time::Duration;

use base::config::retention::cutoff;
use base::error::Result;
use sales::catalog::retention::{self as shows, PastShows};
use sales::orders::retention::purge_abandoned;
use tokio::time::sleep;

use crate::app::{App, Service, Tasks};
use crate::{fleet, pdfs, reports, waitlist};

pub(crate) const SERVICE: Service = Service { tasks, ..Service::NONE };

const INTERVAL_MS: u64 = 3_600_000;
/// Leaves the database to requests between two batches.
const PAUSE: Duration = Duration::from_millis(50);

fn tasks(tasks: &mut Tasks<'_>) {
    tasks.every("the purge of orders and shows", INTERVAL_MS, purge_orders_and_shows);
    tasks.every("the purge of order events", INTERVAL_MS, async |app: App| {
        in_batches(|| reports::purge_events(&app)).await
    });
    tasks.every("the purge of PDFs", INTERVAL_MS, async |app: App| {
        in_batches(|| pdfs::purge(&app)).await
    });
}

async fn in_batches<F: Future<Output = Result<bool>>>(batch: impl Fn() -> F) -> Result<()> {
    while batch().await? {
        sleep(PAUSE).await;
    }
    Ok(())
}

/// Orders come first, because any booking keeps its show.
async fn purge_orders_and_shows(app: App) -> Result<()> {
    in_batches(|| purge_abandoned(&app)).await?;
    let mut past = PastShows::new(cutoff(app.config.retention.unsold_shows_days));
    while let Some(batch) = past.next(&app.store).await? {
        let mut tx = app.store.begin().await?;
        for id in batch {
            let Some(show) = past.lock_if_unsold(&mut tx, &id).await? else { continue };
            reports::purge_show(&app.config, &mut tx, &show).await?;
            fleet::purge_show(&mut tx, &show).await?;
            gateway::waiting_room::queue::delete(&mut tx, &show.id).await?;
            waitlist::purge_show(&mut tx, &show).await?;
            shows::delete(&mut tx, &show).await?;
        }
        tx.commit().await?;
        sleep(PAUSE).await;
    }
    Ok(())
}
