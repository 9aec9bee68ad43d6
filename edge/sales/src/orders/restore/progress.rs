//! Tells the cluster whether this shop has finished its repair. `seatgrid cluster reopen` waits for
//! every shop that the cluster knows.
//!
//! A report is a write to the metadata group, so a process sends one only at its start and when its
//! progress changes. A `gateway_only` edge repairs nothing, and sends none.

use std::future::pending;
use std::time::Duration;

use base::cluster::Gate;
use base::error::{Error, Result};
use tokio::time::{sleep, timeout};

use crate::app::App;

const REPORT_TIMEOUT: Duration = Duration::from_secs(5);
const FIRST_RETRY_DELAY: Duration = Duration::from_millis(250);
/// An older node, or a credential that is limited to a tenant, refuses every report.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(30);
/// Only makes the shop known. The cluster keeps the greatest history that was reported.
const NO_HISTORY: u64 = 0;

#[derive(PartialEq)]
struct Progress {
    /// A restored cluster can have lost the last report, so each reconciliation reports again.
    run: String,
    history: u64,
    is_finished: bool,
    /// The cluster has another history than the database, which says nothing about that one.
    is_refused: bool,
}

impl Progress {
    fn of(gate: &Gate) -> Self {
        Self {
            run: gate.run.clone(),
            history: gate.history,
            is_finished: gate.blocked.is_empty() && gate.halt.is_none(),
            is_refused: gate.refused.is_some(),
        }
    }

    async fn send(&self, app: &App) -> Result<()> {
        if self.is_refused {
            return Ok(());
        }
        // All processes of a database have this id, and a restore of the database keeps it.
        let name = crate::payments::default_deployment_id(&app.store);
        let reconciled = if self.is_finished { self.history } else { NO_HISTORY };
        let client = app.cluster.in_history(self.history);
        let sent = timeout(REPORT_TIMEOUT, Box::pin(client.report_edge(&name, reconciled))).await;
        sent.map_err(|_| Error::timed_out())?.map_err(Error::from)
    }

    async fn send_with_retries(&self, app: &App) {
        let mut delay = FIRST_RETRY_DELAY;
        while let Err(error) = self.send(app).await {
            if delay == FIRST_RETRY_DELAY {
                tracing::warn!(%error, "cannot report this edge to the cluster; will retry");
            }
            sleep(delay).await;
            delay = (delay * 2).min(MAX_RETRY_DELAY);
        }
    }
}

/// Reports the present progress once.
pub(super) async fn report(app: &App) -> Result<()> {
    let progress = Progress::of(&app.cluster.gate());
    progress.send(app).await
}

/// Reports the present progress, and returns when that is outdated.
pub(super) async fn report_until_changed(app: App) -> Result<()> {
    let progress = Progress::of(&app.cluster.gate());
    let report_and_wait = async {
        progress.send_with_retries(&app).await;
        pending::<()>().await;
    };
    tokio::select! {
        () = app.cluster.wait_for_gate(|gate| Progress::of(gate) != progress) => {}
        () = report_and_wait => {}
    }
    Ok(())
}
