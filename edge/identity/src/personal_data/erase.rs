//! Erases a user: the account at once, and the services' data in a job.
//!
//! Bookings and payments stay for the accounts. They refer to a row that no longer names a person.

use std::sync::Arc;

use base::error::{Code, Result};
use base::jobs::{Payload as _, Policy};
use base::store::{Transaction, sql};
use base::tenant::PLATFORM;
use base::time::Time;
use futures::future::BoxFuture;
use serde_json::json;

use super::mail_folder::{self, Address};
use crate::accounts::users;
use crate::app::{App, Tasks};
use crate::audit::{self, Actor};
use crate::auth;

/// The job runs again after this, for what requests and jobs that were running have written.
const REPEAT_AFTER_S: u32 = 600;

base::job!(EraseUser(String) = "erase_user");

/// A service's erase hook with its state.
pub type Eraser = Box<dyn Fn(String) -> BoxFuture<'static, Result<()>> + Send + Sync>;

/// `requester` is the user or an admin. An admin can leave an organisation without an owner.
pub(super) async fn start(app: &App, requester: &str, id: &str) -> Result<()> {
    app.manifest.ensure_covers(&app.store).await?;
    let mut tx = app.store.begin().await?;
    for blocker in &app.manifest.erasure_blockers {
        let count = sql!(blocker.count, id, Time::now()).count(&mut *tx).await?;
        if count > 0 {
            return Err(Code::CONFLICT.error(blocker.message).detail(blocker.name, count));
        }
    }
    if requester == id {
        ensure_not_sole_owner(&mut tx, id).await?;
    }
    let address = Address::of(&mut tx, id).await?;
    for &statement in &app.manifest.erase_at_once {
        sql!(statement, id).execute(&mut *tx).await?;
    }
    users::anonymise(&mut tx, id).await?;
    auth::revoke_access(&mut tx, id).await?;
    for run_at in [Time::now(), Time::now().plus_s(REPEAT_AFTER_S)] {
        EraseUser(id.to_owned()).job(PLATFORM).at(run_at).enqueue(&mut tx).await?;
    }
    audit::record(&mut tx, Actor::user(PLATFORM, requester), "user.erase", id, json!({})).await?;
    // After the entry, which has an origin too.
    audit::origin::erase(&mut tx, id).await?;
    app.store.commit_jobs(tx).await?;
    app.auth.credentials.reload().await?;
    if let Err(error) = app.store.truncate_log().await {
        tracing::warn!(%error, "erased values stay in the write-ahead log until the job runs");
    }
    // The job cannot do this part, because nothing keeps the address.
    mail_folder::erase(app.clone(), id.to_owned(), address).await
}

/// An organizer's own organisation does not count.
async fn ensure_not_sole_owner(tx: &mut Transaction, user: &str) -> Result<()> {
    let select = "SELECT o.name FROM organisations o JOIN staff s ON s.tenant_id = o.id
        WHERE s.user_id = $1 AND s.role = 'owner' AND o.organizer_id IS NULL AND NOT EXISTS (
            SELECT 1 FROM staff other
            WHERE other.tenant_id = o.id AND other.role = 'owner' AND other.user_id <> $1)";
    match sql!(select, user).optional::<(String,)>(&mut **tx).await? {
        Some((name,)) => {
            let message = format!("you are the only owner of {name}; appoint another first");
            Err(Code::CONFLICT.error(message))
        }
        None => Ok(()),
    }
}

/// Registers the job. A process that lacks some services' `erasers` must leave it to the others.
pub fn run_jobs(tasks: &mut Tasks<'_>, erasers: Vec<Eraser>) {
    let erasers = Arc::<[_]>::from(erasers);
    tasks.jobs(Policy::UNTIL_DONE, move |app, EraseUser(user)| finish(app, erasers.clone(), user));
}

async fn finish(app: App, erasers: Arc<[Eraser]>, user: String) -> Result<()> {
    for erase in &*erasers {
        erase(user.clone()).await?;
    }
    mail_folder::erase(app.clone(), user.clone(), None).await?;
    let mut tx = app.store.begin().await?;
    for table in &app.manifest.personal {
        for &statement in table.erase {
            sql!(statement, user).execute(&mut *tx).await?;
        }
    }
    app.store.commit_jobs(tx).await?;
    app.store.truncate_log().await
}
