//! Decides when entries are compared with the cluster.
//!
//! An entry is due when the change feed mentions it, and every `check_interval_s` in case the feed
//! was lost. A show has a job only while some of its entries are due.

use std::collections::BTreeMap;

use base::cluster::RECONCILING;
use base::error::Result;
use base::jobs::{Payload as _, Policy, Progress};
use base::store::{Transaction, sql};
use base::time::Time;
use client_sdk::ids::HoldId;
use client_sdk::pb;

use super::sync;
use crate::app::App;

pub(super) const POLICY: Policy = Policy { in_flight: 16, in_flight_per_tenant: 8, ..Policy::LONG };
const BATCH_ENTRIES: u32 = 100;
const RETRY_DELAY_S: u32 = 10;

base::job!(
    /// Checks the entries of this show that are due.
    pub(super) CheckWaitlist(String) = "check_waitlist"
);

/// Makes the entries due that have ended in the cluster. The caller stores its feed offset
/// afterwards, so an offer made while no edge was running is found at the next start.
pub(crate) async fn notice(app: &App, changes: &[pb::FeedChange]) -> Result<()> {
    let holds = Vec::from_iter(changes.iter().filter_map(ended_entry));
    if holds.is_empty() {
        return Ok(());
    }
    let update = "UPDATE waitlist_entries SET check_at = 0, revision = revision + 1
        WHERE hold_id = $1 RETURNING show_id, tenant_id";
    let mut tx = app.store.begin().await?;
    let mut shows = Vec::new();
    for hold in holds {
        shows.append(&mut sql!(update, hold).all(&mut *tx).await?);
    }
    enqueue(app, tx, shows).await
}

fn ended_entry(record: &pb::FeedChange) -> Option<HoldId> {
    use pb::ChangeKind::{WaitlistDropped, WaitlistLeft, WaitlistOffered};
    let change = record.change.as_ref()?;
    let has_ended = matches!(change.kind(), WaitlistOffered | WaitlistLeft | WaitlistDropped);
    has_ended.then(|| HoldId::from_slice(&change.hold_id).ok())?
}

pub(super) async fn enqueue_due(app: App) -> Result<()> {
    let select = "SELECT show_id, tenant_id FROM waitlist_entries WHERE check_at <= $1
        ORDER BY check_at LIMIT 1000";
    let shows = sql!(select, Time::now()).all(&app.store.reader).await?;
    if shows.is_empty() {
        return Ok(());
    }
    enqueue(&app, app.store.begin().await?, shows).await
}

/// Takes shows with their organisations, and commits.
async fn enqueue(app: &App, mut tx: Transaction, shows: Vec<(String, String)>) -> Result<()> {
    // Sorted, so that two processes lock the jobs in the same order.
    for (show, tenant) in BTreeMap::from_iter(shows) {
        CheckWaitlist(show).job(&tenant).unique().enqueue(&mut tx).await?;
    }
    app.store.commit_jobs(tx).await
}

/// Those that the feed mentioned come first, in order of joining.
pub(super) async fn run(app: App, CheckWaitlist(show): CheckWaitlist) -> Result<Progress> {
    let select = "SELECT id FROM waitlist_entries WHERE show_id = $1 AND check_at <= $2
        ORDER BY check_at, created_at LIMIT $3";
    let due: Vec<(String,)> =
        sql!(select, show, Time::now(), BATCH_ENTRIES).all(&app.store.reader).await?;
    for (id,) in &due {
        // One failing entry must not delay the offers of the others.
        if let Err(error) = sync::run(&app, id).await {
            // Parties that a restore has lost must join again in their order.
            if error.code == RECONCILING || error.is(client_sdk::pb::Code::ClusterClosed) {
                return Ok(Progress::RunAt(Time::now().plus_s(1)));
            }
            tracing::warn!(entry = id, %error, "cannot check a waitlist entry; will retry");
            let update = "UPDATE waitlist_entries SET check_at = $2 WHERE id = $1";
            sql!(update, id, Time::now().plus_s(RETRY_DELAY_S)).execute(&app.store.writer).await?;
        }
    }
    let has_more = due.len() == BATCH_ENTRIES as usize;
    Ok(if has_more { Progress::RunAt(Time::now()) } else { Progress::Done })
}
