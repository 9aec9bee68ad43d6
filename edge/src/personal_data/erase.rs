//! Erases a user: the account at once, and the services' data in a job.
//!
//! Bookings and payments stay for the accounts. They refer to a row that no longer names a person.

use serde_json::json;

use super::tables;
use crate::app::App;
use crate::audit::{self, Actor};
use crate::auth::users;
use crate::error::{Code, Result};
use crate::orgs::PLATFORM;
use crate::service;
use crate::store::jobs::{Job, JobKind, Progress};
use crate::store::{Transaction, sql};
use crate::time::Time;

/// The job runs again after this, for what requests and jobs that were running have written.
const REPEAT_AFTER_S: u32 = 600;

/// `requester` is the user or an admin. An admin can leave an organisation without an owner.
pub(super) async fn start(app: &App, requester: &str, id: &str) -> Result<()> {
    let mut tx = app.store.begin().await?;
    ensure_no_live_bookings(&mut tx, id).await?;
    if requester == id {
        ensure_not_sole_owner(&mut tx, id).await?;
    }
    // Invitations and their deliveries are found by the address, which is about to go.
    let invitations = "DELETE FROM invitations
        WHERE invited_by = $1 OR email_index = (SELECT email_index FROM users WHERE id = $1)";
    sql!(invitations, id).execute(&mut *tx).await?;
    let deliveries = "DELETE FROM deliveries
        WHERE email_index = (SELECT email_index FROM users WHERE id = $1)";
    sql!(deliveries, id).execute(&mut *tx).await?;
    // At once, so that the account cannot count as another user's fellow owner.
    sql!("DELETE FROM staff WHERE user_id = $1", id).execute(&mut *tx).await?;
    users::anonymise(&mut tx, id).await?;
    for run_at in [Time::now(), Time::now().plus_s(REPEAT_AFTER_S)] {
        Job { run_at, ..Job::new(JobKind::EraseUser, id) }.enqueue(&mut tx).await?;
    }
    audit::record(&mut tx, Actor::user(PLATFORM, requester), "user.erase", id, json!({})).await?;
    app.store.commit_jobs(tx).await?;
    app.auth.credentials.reload().await.map(drop)
}

/// A buyer without an account could not be told of a cancellation or show a ticket.
async fn ensure_no_live_bookings(tx: &mut Transaction, user: &str) -> Result<()> {
    let select = "SELECT COUNT(*) FROM bookings b JOIN shows ON shows.id = b.show_id
        WHERE b.user_id = $1 AND (b.status IN ('confirming', 'review')
            OR b.status = 'confirmed' AND listed_until > $2
            OR b.status IN ('reserved', 'paying') AND b.expires_at > $2)";
    let live = sql!(select, user, Time::now()).count(&mut **tx).await?;
    if live > 0 {
        let message = "the account has reservations or upcoming bookings; cancel them first";
        return Err(Code::CONFLICT.error(message).detail("bookings", live));
    }
    Ok(())
}

async fn ensure_not_sole_owner(tx: &mut Transaction, user: &str) -> Result<()> {
    let select = "SELECT o.name FROM organisations o JOIN staff s ON s.tenant_id = o.id
        WHERE s.user_id = $1 AND s.role = 'owner' AND NOT EXISTS (SELECT 1 FROM staff other
            WHERE other.tenant_id = o.id AND other.role = 'owner' AND other.user_id <> $1)";
    match sql!(select, user).optional::<(String,)>(&mut **tx).await? {
        Some((name,)) => {
            let message = format!("you are the only owner of {name}; appoint another first");
            Err(Code::CONFLICT.error(message))
        }
        None => Ok(()),
    }
}

pub(super) async fn finish(app: App, job: Job) -> Result<Progress> {
    for service in service::ALL {
        if let Some(erase) = service.erase {
            erase(app.clone(), job.subject.clone()).await?;
        }
    }
    let statements = Vec::from_iter(tables().flat_map(|table| table.erase).copied());
    let mut tx = app.store.begin().await?;
    for statement in statements {
        sql!(statement, job.subject).execute(&mut *tx).await?;
    }
    app.store.commit_jobs(tx).await.map(|()| Progress::Done)
}
