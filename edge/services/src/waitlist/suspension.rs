//! Keeps a waitlist's order while its sale is suspended.
//!
//! The cluster knows nothing of a suspension, and goes on making offers.
//!
//! 1. The shop keeps such an offer back, and delivers it when the sale resumes.
//! 2. If it ends first, the cluster passes its places on. The party and all later ones then
//!    leave the cluster's list and join again in their order, so the places return to that party.
//! 3. An offer that was sent earlier cannot be paid. If it expires, its party returns likewise.
//!
//! For example, Ann, Bob and Cem wait, and 1A comes free while a zone has no price. The cluster
//! offers 1A to Ann, and 30 minutes later to Bob. All three join again, and Ann has a new offer.
//! She gets its e-mail when staff have set the price.

use base::error::Result;
use base::jobs::{Payload, Progress};
use base::store::sql;
use base::time::Time;
use client_sdk::ids::HoldId;
use client_sdk::new_command_id;
use client_sdk::pb::HoldState;
use sales::catalog::sale_state::SaleState;
use sales::catalog::shows::{self, Show};
use sales::orders::bookings;
use sales::orders::reads::{self, STATUSES};
use serde::{Deserialize, Serialize};
use sqlx::AssertSqlSafe;

use super::checks::CheckWaitlist;
use super::entries::{Entry, Status};
use super::inventory;
use super::sync::Step;
use crate::app::App;

const POLL_INTERVAL_S: u32 = 1;

base::job!(
    /// Checks this show's entries once its sale is no longer suspended.
    pub(super) AwaitSale(String) = "await_sale"
);

/// Removes what the cluster has under the former ids of entries that join again.
#[derive(Serialize, Deserialize)]
pub(super) struct LeaveWaitlist {
    show: String,
    holds: Vec<String>,
}

impl Payload for LeaveWaitlist {
    const KIND: &'static str = "leave_waitlist";

    fn subject(&self) -> String {
        self.show.clone()
    }
}

/// Has the show's entries checked when its sale resumes.
pub(super) async fn watch(app: &App, show: &Show) -> Result<()> {
    AwaitSale(show.id.clone()).job(&show.tenant_id).unique().submit(&app.store).await
}

pub(super) async fn await_sale(app: App, AwaitSale(id): AwaitSale) -> Result<Progress> {
    let Some(show) = shows::find(&app.store, &id).await? else { return Ok(Progress::Done) };
    let last_boarding_stop = show.terms.leg_count() - 1;
    if show.sale_from(last_boarding_stop) == SaleState::Suspended {
        let select =
            "SELECT id FROM waitlist_entries WHERE show_id = $1 AND ended_at IS NULL LIMIT 1";
        let open: Option<(String,)> = sql!(select, id).optional(&app.store.reader).await?;
        let next = Progress::RunAt(Time::now().plus_s(POLL_INTERVAL_S));
        return Ok(if open.is_some() { next } else { Progress::Done });
    }
    let update = "UPDATE waitlist_entries SET check_at = 0, revision = revision + 1
        WHERE show_id = $1 AND ended_at IS NULL";
    let mut tx = app.store.begin().await?;
    sql!(update, id).execute(&mut *tx).await?;
    CheckWaitlist(id).job(&show.tenant_id).unique().enqueue(&mut tx).await?;
    app.store.commit_jobs(tx).await?;
    Ok(Progress::Done)
}

/// Waits for the end of an offer that the buyer was sent. If it expires during a suspension, which
/// refuses its payment, the party gets its place back.
pub(super) async fn follow_sent_offer(app: &App, show: &Show, entry: &Entry) -> Result<Step> {
    let booking = match bookings::get(&app.store, entry.hold_id).await {
        Err(error) if error.status() == 404 => return Ok(Step::Settled),
        booking => booking?,
    };
    if !booking.is_unpaid() {
        return Ok(Step::Settled);
    }
    if !booking.expires_at.has_passed() {
        return Ok(Step::Wait(Some(booking.expires_at)));
    }
    let Some(legs) = entry.legs(show) else { return Ok(Step::Settled) };
    let Some(hold) = app.cluster.find_hold(&show.trip_id, booking.hold()).await? else {
        return Ok(Step::Settled);
    };
    // The cluster extends holds by the length of an outage.
    if matches!(hold.state(), HoldState::Held | HoldState::Paying) {
        return Ok(Step::Wait(Time::from_wire(hold.expires_at_ms)));
    }
    let is_suspended = show.sale_from(legs.from()) == SaleState::Suspended;
    if hold.state() != HoldState::Expired || !is_suspended {
        return Ok(Step::Settled);
    }
    // A new offer would take the places from the party's own transfer.
    if reads::has_live_payment(&app.store, &booking).await? {
        return Ok(Step::Wait(Some(Time::now().plus_s(POLL_INTERVAL_S))));
    }
    // A buyer has at most one open entry for a show.
    let count = "SELECT COUNT(*) FROM waitlist_entries
        WHERE user_id = $1 AND show_id = $2 AND id <> $3 AND ended_at IS NULL";
    if sql!(count, entry.user_id, show.id, entry.id).count(&app.store.reader).await? > 0 {
        return Ok(Step::Settled);
    }
    requeue_from(app, show, entry).await?;
    Ok(Step::Again)
}

/// Gives `first`, whose offer has ended, and all later entries new ids to join with.
pub(super) async fn requeue_from(app: &App, show: &Show, first: &Entry) -> Result<()> {
    // An offer that has become a booking is no longer in the queue.
    let select = AssertSqlSafe(format!(
        "SELECT * FROM waitlist_entries
        WHERE show_id = $1 AND ended_at IS NULL AND (id = $3 OR created_at >= $2
            AND NOT EXISTS (SELECT 1 FROM {STATUSES} b WHERE b.id = waitlist_entries.hold_id))
        ORDER BY created_at DESC, id DESC"
    ));
    let update = "UPDATE waitlist_entries
        SET status = 'joining', hold_id = $3, check_at = 0, revision = revision + 1
        WHERE id = $1 AND hold_id = $2 AND ended_at IS NULL";
    let mut tx = app.store.begin().await?;
    if first.status == Status::Offered {
        let reopen = "UPDATE waitlist_entries SET ended_at = NULL
            WHERE id = $1 AND hold_id = $2 AND status = 'offered'";
        sql!(reopen, first.id, first.hold_id).execute(&mut *tx).await?;
    }
    let entries: Vec<Entry> =
        sql!(select, show.id, first.created_at, first.id).all(&mut *tx).await?;
    let is_unchanged = entries.iter().any(|entry| entry.hold_id == first.hold_id);
    if !is_unchanged {
        return Ok(());
    }
    // The last party leaves first, so that a released offer does not pass down the list.
    let mut holds = Vec::new();
    for entry in entries {
        let update = sql!(update, entry.id, entry.hold_id, HoldId::from(new_command_id()));
        let updated_rows = update.execute(&mut *tx).await?;
        if updated_rows == 1 {
            holds.push(entry.hold_id.to_string());
        }
    }
    // The job covers a crash. A party leaves before it joins, or it would count twice for limits.
    let job = LeaveWaitlist { show: show.id.clone(), holds };
    job.job(&show.tenant_id).enqueue(&mut tx).await?;
    CheckWaitlist(show.id.clone()).job(&show.tenant_id).unique().enqueue(&mut tx).await?;
    app.store.commit_jobs(tx).await?;
    leave(app.clone(), job).await
}

pub(super) async fn leave(app: App, job: LeaveWaitlist) -> Result<()> {
    let Some(show) = shows::find(&app.store, &job.show).await? else { return Ok(()) };
    for hold in job.holds {
        inventory::leave(&app, &show, hold.parse()?).await?;
    }
    Ok(())
}
