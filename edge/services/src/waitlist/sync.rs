//! Brings rows and the cluster into agreement.
//!
//! Every step is safe to repeat, and to run in several processes at once.

use std::sync::Arc;

use base::error::{Code, Result};
use base::store::sql;
use base::time::Time;
use client_sdk::WaitlistStatus;
use client_sdk::ids::Legs;
use futures::future::BoxFuture;
use sales::admission::incarnation;
use sales::catalog;
use sales::catalog::names::{self, NamesId};
use sales::catalog::sale_state::{SaleEnd, SaleState};
use sales::catalog::shows::{self, Show, TripState};
use sales::orders::{bookings, cancellation};

use super::closing::{Cause, close};
use super::entries::{self, Entry, Status};
use super::party::{Party, Stops};
use super::{inventory, offers, suspension};
use crate::app::App;

const OFFER_MADE: Code = Code::new("OFFER_MADE", 409);

/// What follows a step.
pub(super) enum Step {
    /// The entry may have changed, and is read again.
    Again,
    /// There is nothing to do before the next periodic check, or before this time.
    Wait(Option<Time>),
    /// The entry needs no further check.
    Settled,
}

/// Advances an entry until it waits or is settled, and sets the time of its next check.
pub(super) async fn run(app: &App, id: &str) -> Result<()> {
    while let Some(entry) = entries::find(&app.store, id).await? {
        // A cached show could be older than the entry.
        let show = Arc::new(shows::get(&app.store, &entry.show_id).await?);
        if matches!(entry.status, Status::Left | Status::Closed) {
            withdraw(app, &show, &entry).await?;
        }
        let step = match entry.status {
            Status::Joining | Status::Waiting => Box::pin(advance(app, &show, &entry)).await?,
            Status::Offered => Box::pin(suspension::follow_sent_offer(app, &show, &entry)).await?,
            Status::Left | Status::Closed => Step::Settled,
        };
        let next = match step {
            Step::Again => continue,
            Step::Wait(until) => {
                let periodic = Time::now().plus_s(app.config.waitlist.check_interval_s.get());
                Some(until.map_or(periodic, |until| until.min(periodic)))
            }
            Step::Settled => None,
        };
        // An entry that was made due again in the meantime stays due.
        let update = "UPDATE waitlist_entries SET check_at = $3 WHERE id = $1 AND revision = $2";
        return sql!(update, id, entry.revision, next).execute(&app.store.writer).await.map(drop);
    }
    Ok(())
}

/// Takes one step for an open entry.
async fn advance(app: &App, show: &Arc<Show>, entry: &Entry) -> Result<Step> {
    // A restore can bring the entry back.
    catalog::trip_restore::ensure_followed(app, show).await?;
    let is_trip_gone = show.sale() == SaleState::Ended(SaleEnd::Removed)
        || !incarnation::is_current(entry.incarnation, show);
    if is_trip_gone {
        close(app, show, entry, Cause::SaleEnded(SaleEnd::Removed)).await?;
        return Ok(Step::Again);
    }
    let outdated = entry.party.outdated_names(show);
    if let Some(since) = outdated {
        let has_followed = Box::pin(follow_names(app, show, entry, since)).await?;
        if has_followed {
            return Ok(Step::Again);
        }
    }
    let status = inventory::status(app, show, entry.hold_id).await?;
    let legs = entry.legs(show);
    if outdated.is_some() && status.is_none() {
        close(app, show, entry, Cause::TripChanged).await?;
        return Ok(Step::Again);
    }
    if status.as_ref().and_then(inventory::legs).is_some_and(|actual| Some(actual) != legs) {
        Box::pin(follow_stops(app, show, entry)).await?;
        return Ok(Step::Again);
    }
    // A party goes on waiting during a suspension.
    let awaited = legs.filter(|legs| !matches!(show.sale_from(legs.from()), SaleState::Ended(_)));
    match (status, awaited) {
        (Some(WaitlistStatus::Offered(hold)), _) => {
            return offers::receive(app, show, entry, hold).await;
        }
        (Some(_), Some(_)) if entry.status == Status::Waiting => return Ok(Step::Wait(None)),
        (Some(_), Some(_)) => drop(entry.change_to(&app.store.writer, Status::Waiting).await?),
        (None, Some(legs)) if entry.status == Status::Joining => {
            join_in_order(app, show, entry, legs).await?;
        }
        _ => close(app, show, entry, Cause::of_dropped(show, entry)).await?,
    }
    Ok(Step::Again)
}

/// Lets the earliest party that has yet to join do so. That may be another than `entry`.
fn join_in_order<'a>(
    app: &'a App,
    show: &'a Show,
    entry: &'a Entry,
    legs: Legs,
) -> BoxFuture<'a, Result<()>> {
    Box::pin(async move {
        let select = "SELECT id FROM waitlist_entries
            WHERE show_id = $1 AND status = 'joining' AND created_at < $2 AND ended_at IS NULL
            ORDER BY created_at LIMIT 1";
        let earlier =
            sql!(select, show.id, entry.created_at).optional::<(String,)>(&app.store.reader);
        if let Some((earlier,)) = earlier.await? {
            return run(app, &earlier).await;
        }
        match inventory::join(app, show, entry, legs).await {
            Ok(()) => entry.change_to(&app.store.writer, Status::Waiting).await.map(drop),
            Err(error) if inventory::is_temporary(&error) => Err(error),
            Err(error) if names::is_changed(&error) => {
                catalog::sync::run(app, &show.trip_id, None).await
            }
            Err(_) => close(app, show, entry, Cause::Unknown).await,
        }
    })
}

/// Translates the party's stops and zone. Returns false if the trip no longer has them.
async fn follow_names(app: &App, show: &Show, entry: &Entry, since: NamesId) -> Result<bool> {
    let Some(mapping) = names::mapping(app, show, since).await? else { return Ok(false) };
    if mapping.names_id() != show.terms.if_names() {
        return catalog::sync::run(app, &show.trip_id, None).await.map(|()| true);
    }
    let Some(party) = entry.party.translated(show, &mapping) else { return Ok(false) };
    save(app, entry, &party).await.map(|()| true)
}

async fn save(app: &App, entry: &Entry, party: &Party) -> Result<()> {
    let update = sql!("UPDATE waitlist_entries SET party = $2 WHERE id = $1", entry.id, party);
    update.execute(&app.store.writer).await.map(drop)
}

/// For an entry that has no mapping: the cluster decides which stops it has after an update.
async fn follow_stops(app: &App, known: &Show, entry: &Entry) -> Result<()> {
    let read = || inventory::status(app, known, entry.hold_id);
    let legs = read().await?.as_ref().and_then(inventory::legs);
    catalog::sync::run(app, &known.trip_id, None).await?;
    let show = shows::get(&app.store, &known.id).await?;
    // The legs refer to the show's stops only if no further update came in between.
    let is_unchanged = legs == read().await?.as_ref().and_then(inventory::legs);
    if legs.is_none() || !is_unchanged || show.trip_state == TripState::Removed {
        return Ok(());
    }
    if entry.party.outdated_names(&show).is_some_and(|since| Some(since) == known.terms.names_id) {
        // The next step has a mapping.
        return Ok(());
    }
    let stops = Stops::new(&show, show.terms.legs(legs)?);
    save(app, entry, &Party { stops, names_id: None, ..entry.party.clone() }).await
}

/// Removes what the cluster has of an entry that has ended, and a booking made of it just before.
async fn withdraw(app: &App, show: &Show, entry: &Entry) -> Result<()> {
    inventory::leave(app, show, entry.hold_id).await?;
    if bookings::exists(&app.store.reader, entry.hold_id).await? {
        cancellation::end_booking(app, entry.hold_id, "its waitlist entry had ended").await?;
    }
    Ok(())
}

/// Ends an entry as `Left` or `Closed`, and returns it. If the cluster does not answer, the entry
/// is removed there later.
pub(super) async fn end(app: &App, mut entry: Entry, status: Status) -> Result<Entry> {
    while entry.is_open() {
        if status == Status::Closed {
            close(app, &*app.shows.get(&entry.show_id).await?, &entry, Cause::RemovedByStaff)
                .await?;
        } else {
            entry.change_to(&app.store.writer, status).await?;
        }
        entry = entries::get(&app.store, &entry.id).await?;
    }
    if entry.status == Status::Offered {
        let error = OFFER_MADE.error("the entry has become a booking; cancel that instead");
        return Err(error.detail("booking_id", entry.hold_id.to_string()));
    }
    if let Err(error) = run(app, &entry.id).await {
        tracing::warn!(entry = entry.id, %error, "the waitlist entry will be removed later");
    }
    Ok(entry)
}

/// Prepares the erasure of a user's rows.
pub(super) async fn leave_all(app: App, user: String) -> Result<()> {
    let update = "UPDATE waitlist_entries SET status = 'left', ended_at = $2
        WHERE user_id = $1 AND ended_at IS NULL";
    sql!(update, user, Time::now()).execute(&app.store.writer).await?;
    // A party that has had its offer must not return to the list.
    let select = "SELECT id FROM waitlist_entries
        WHERE user_id = $1 AND check_at IS NOT NULL AND status <> 'offered'";
    for (id,) in sql!(select, user).all::<(String,)>(&app.store.reader).await? {
        run(&app, &id).await?;
    }
    Ok(())
}
