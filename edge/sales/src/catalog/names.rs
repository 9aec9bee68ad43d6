//! Keeps a request, its show and the cluster on one meaning of seat names, zones and stop indexes.
//!
//! A request's `if_names` is compared with the show that prices it. The show's `names_id` then goes
//! with the command, and the cluster compares it with the trip's.

use std::sync::Arc;

use base::error::{Code, Error, Result};
use client_sdk::{NameMapping, pb};
pub use gateway::inventory::names::NamesId;

use super::shows::{self, Show, TripState};
use super::sync;
use crate::app::App;

pub(crate) fn changed() -> Error {
    Code::from(pb::Code::NamesChanged)
        .error("the seats, zones or stops have changed since they were read; read them again")
}

pub fn is_changed(error: &Error) -> bool {
    error.is(pb::Code::NamesChanged)
}

/// The show with the names that a page has `seen`. Without `seen`, any names will do.
pub async fn as_seen(app: &App, show: Arc<Show>, seen: Option<NamesId>) -> Result<Arc<Show>> {
    if seen.is_none() || seen == show.terms.names_id || !show.is_listed() {
        return Ok(show);
    }
    // The page may be newer than this process's copy of the show.
    let show = refreshed(app, &show).await?.map_or(show, Arc::new);
    if seen == show.terms.names_id { Ok(show) } else { Err(changed()) }
}

/// The show with its trip's present names, or `None` if it has them already.
#[base::boxed]
pub async fn refreshed(app: &App, show: &Show) -> Result<Option<Show>> {
    let present = app.trips.current(&show.trip_id).await?.names_id;
    if NamesId::from_wire(present) == show.terms.names_id {
        return Ok(None);
    }
    let key = format!("{} {} {present}", show.id, show.revision);
    app.shows.syncs.get_or_load(&key, sync::run(app, &show.trip_id, None)).await?;
    app.shows.invalidate_show(&show.id).await;
    shows::get(&app.store, &show.id).await.map(Some)
}

/// Fails if the trip has other names than the show. Otherwise whatever was read from the cluster
/// since the show was loaded has the show's names.
pub(crate) async fn ensure_current(app: &App, show: &Show) -> Result<()> {
    if show.terms.names_id.is_some() && refreshed(app, show).await?.is_some() {
        return Err(changed());
    }
    Ok(())
}

/// Whether the show has yet to follow an update of this trip. During a repair, the trip can be the
/// older of the two.
pub(crate) fn is_behind(app: &App, show: &Show, trip: &pb::GetTripResponse) -> bool {
    show.terms.has_other_names(trip.names_id)
        && show.trip_state != TripState::Removed
        && !app.cluster.gate().blocked.contains(&show.trip_id)
}

/// Where the updates since `since` have put the stops and zones. `None` if the trip has never had
/// these names, as after a restore to an earlier time.
#[base::boxed]
pub async fn mapping(app: &App, show: &Show, since: NamesId) -> Result<Option<NameMapping>> {
    let trip = &show.trip_id;
    let since = NamesId::to_wire(Some(since));
    match app.cluster.call(trip, |client| client.map_names(trip, since)).await {
        Err(error) if is_changed(&error) => Ok(None),
        found => found.map(Some),
    }
}

/// Makes a second attempt, if `may_repeat`, after the first was priced by an outdated show. That is
/// for requests without `if_names`, which mean the names that the trip has now.
pub(crate) async fn repeat_if_stale<T, F>(
    mut may_repeat: bool,
    attempt: impl Fn() -> F,
) -> Result<T>
where
    F: Future<Output = Result<T>>,
{
    loop {
        match attempt().await {
            Err(error) if may_repeat && is_changed(&error) => may_repeat = false,
            result => return result,
        }
    }
}
