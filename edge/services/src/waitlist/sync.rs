//! Brings rows and the cluster into agreement.
//!
//! An entry is checked when the change feed mentions it, and every `check_interval_s` in case the
//! feed was lost. Every step is safe to repeat, and to run in several processes at once.

use std::collections::BTreeMap;

use base::error::{Code, Result};
use base::store::sql;
use base::time::Time;
use client_sdk::ids::HoldId;
use client_sdk::{WaitlistStatus, pb};
use futures::{StreamExt as _, stream};
use identity::message::Message;
use sales::catalog::shows::Show;
use sales::orders::{bookings, cancellation};

use super::entries::{self, Entry, Status};
use super::{inventory, offers};
use crate::app::App;

const OFFER_MADE: Code = Code::new("OFFER_MADE", 409);
const BATCH_ENTRIES: u32 = 200;
const SHOWS_IN_FLIGHT: usize = 16;

/// Makes the entries due that have ended in the cluster. The caller stores its feed offset
/// afterwards, so an offer made while no edge was running is found at the next start.
pub async fn notice(app: &App, changes: &[pb::FeedChange]) -> Result<()> {
    let holds = Vec::from_iter(changes.iter().filter_map(ended_entry));
    if holds.is_empty() {
        return Ok(());
    }
    let mut tx = app.store.begin().await?;
    for hold in holds {
        let update = "UPDATE waitlist_entries SET check_at = 0 WHERE hold_id = $1";
        sql!(update, hold).execute(&mut *tx).await?;
    }
    Ok(tx.commit().await?)
}

fn ended_entry(record: &pb::FeedChange) -> Option<HoldId> {
    use pb::ChangeKind::{WaitlistDropped, WaitlistLeft, WaitlistOffered};
    let change = record.change.as_ref()?;
    let has_ended = matches!(change.kind(), WaitlistOffered | WaitlistLeft | WaitlistDropped);
    has_ended.then(|| HoldId::from_slice(&change.hold_id).ok())?
}

/// When to take over from a request or a check that has not finished.
pub(super) fn lease(app: &App) -> Time {
    Time::now().plus_ms(app.config.saga.step_timeout_ms.get().into())
}

/// Checks the entries that are due, those of one show in order of joining.
pub(super) async fn run_due(app: App) -> Result<()> {
    let select = "SELECT id, show_id FROM waitlist_entries WHERE check_at <= $1
        ORDER BY check_at > 0, created_at LIMIT $2";
    let due: Vec<(String, String)> =
        sql!(select, Time::now(), BATCH_ENTRIES).all(&app.store.reader).await?;
    let mut by_show = BTreeMap::<String, Vec<String>>::new();
    for (id, show) in due {
        by_show.entry(show).or_default().push(id);
    }
    let shows = stream::iter(by_show.into_values());
    shows.for_each_concurrent(SHOWS_IN_FLIGHT, |ids| check_each(&app, ids)).await;
    Ok(())
}

async fn check_each(app: &App, ids: Vec<String>) {
    for id in ids {
        if let Err(error) = check(app, &id).await {
            tracing::warn!(entry = id, %error, "cannot check a waitlist entry; will retry");
        }
    }
}

async fn check(app: &App, id: &str) -> Result<()> {
    let (db, lease) = (&app.store.writer, lease(app));
    let take = "UPDATE waitlist_entries SET check_at = $3 WHERE id = $1 AND check_at <= $2";
    if sql!(take, id, Time::now(), lease).execute(db).await? == 0 {
        return Ok(());
    }
    let is_open = run(app, id).await?;
    let next = is_open.then(|| Time::now().plus_s(app.config.waitlist.check_interval_s.get()));
    // An entry that was made due again in the meantime stays due.
    let finish = "UPDATE waitlist_entries SET check_at = $3 WHERE id = $1 AND check_at = $2";
    sql!(finish, id, lease, next).execute(db).await.map(drop)
}

/// Advances an entry until it waits or is settled. Returns whether it waits.
pub(super) async fn run(app: &App, id: &str) -> Result<bool> {
    while let Some(entry) = entries::find(&app.store, id).await? {
        let show = app.shows.get(&entry.show_id).await?;
        if !entry.is_open() {
            if entry.status != Status::Offered {
                withdraw(app, &show, &entry).await?;
            }
            break;
        }
        if Box::pin(advance(app, &show, &entry)).await? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Takes one step for an open entry. Returns true if there is nothing to do but wait.
async fn advance(app: &App, show: &Show, entry: &Entry) -> Result<bool> {
    let legs = entry.party.legs(show).filter(|legs| !show.has_departed(legs.from()));
    match (inventory::status(app, show, entry.hold_id).await?, legs) {
        (Some(WaitlistStatus::Offered(hold)), _) => offers::receive(app, show, entry, hold).await?,
        (Some(_), Some(_)) if entry.status == Status::Waiting => return Ok(true),
        (Some(_), Some(_)) => drop(entry.change_to(&app.store.writer, Status::Waiting).await?),
        (None, Some(legs)) if entry.status == Status::Joining => {
            match inventory::join(app, show, entry, legs).await {
                Ok(()) => drop(entry.change_to(&app.store.writer, Status::Waiting).await?),
                Err(error) if inventory::is_temporary(&error) => return Err(error),
                Err(_) => close(app, show, entry).await?,
            }
        }
        _ => close(app, show, entry).await?,
    }
    Ok(false)
}

/// Ends an open entry that the buyer did not ask to end, and tells the buyer.
pub(super) async fn close(app: &App, show: &Show, entry: &Entry) -> Result<()> {
    let mut tx = app.store.begin().await?;
    if entry.change_to(&mut *tx, Status::Closed).await? {
        Message::to_user("waitlist_closed", &entry.user_id)
            .page(format!("waitlist/{}", entry.id))
            .value("title", &show.title)
            .value("departure", entry.party.departure(show))
            .value("time_zone", entry.party.time_zone(app, show))
            .enqueue(app, &mut tx)
            .await?;
    }
    app.store.commit_jobs(tx).await
}

/// Removes what the cluster has of an entry that has ended, and a booking made of it just before.
async fn withdraw(app: &App, show: &Show, entry: &Entry) -> Result<()> {
    inventory::leave(app, show, entry.hold_id).await?;
    if bookings::exists(&app.store, entry.hold_id).await? {
        cancellation::end_booking(app, entry.hold_id, "its waitlist entry had ended").await?;
    }
    Ok(())
}

/// Ends an entry as `Left` or `Closed`, and returns it. If the cluster does not answer, the entry
/// is removed there later.
pub(super) async fn end(app: &App, mut entry: Entry, status: Status) -> Result<Entry> {
    while entry.is_open() {
        if status == Status::Closed {
            close(app, &*app.shows.get(&entry.show_id).await?, &entry).await?;
        } else {
            entry.change_to(&app.store.writer, status).await?;
        }
        entry = entries::get(&app.store, &entry.id).await?;
    }
    if entry.status == Status::Offered {
        let error = OFFER_MADE.error("the entry has become a booking; cancel that instead");
        return Err(error.detail("booking_id", entry.hold_id.to_string()));
    }
    let update = "UPDATE waitlist_entries SET check_at = 0 WHERE id = $1";
    sql!(update, entry.id).execute(&app.store.writer).await?;
    check_each(app, vec![entry.id.clone()]).await;
    Ok(entry)
}

/// Prepares the erasure of a user's rows.
pub(super) async fn leave_all(app: App, user: String) -> Result<()> {
    let update = "UPDATE waitlist_entries SET status = 'left', ended_at = $2
        WHERE user_id = $1 AND ended_at IS NULL";
    sql!(update, user, Time::now()).execute(&app.store.writer).await?;
    let select = "SELECT id FROM waitlist_entries WHERE user_id = $1 AND check_at IS NOT NULL";
    for (id,) in sql!(select, user).all::<(String,)>(&app.store.reader).await? {
        run(&app, &id).await?;
    }
    Ok(())
}
