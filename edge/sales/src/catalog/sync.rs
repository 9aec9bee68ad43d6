//! Copies a trip's present definition into its show. The show's revision admits one writer.
//!
//! The first rule that applies decides:
//!
//! 1. While the trip is being restored, the show stays as it is. After that, it adopts the trip.
//! 2. A removed show does not come back for a frozen trip, unless staff give it an offer.
//! 3. The show follows its own trip. With an offer, it also follows another that has the same id.
//! 4. Otherwise the trip is gone or replaced, and the show is removed.
//!
//! The prices follow the zones, as `zone_changes` decides. A zone without a price takes the whole
//! show off sale.
//!
//! For example, VIP costs 90.00, and an update renames it to Premium. The show stays open, sells
//! Premium at 90.00, and queues a job that updates its tickets. Had the update merged VIP into a
//! zone at the default of 20.00, the show would be `unpriced`.

use std::collections::{BTreeMap, BTreeSet};

use base::error::Result;
use base::jobs::Payload as _;
use base::store::columns::to_json;
use base::store::sql;
use base::time::Time;
use client_sdk::ids::TripId;
use client_sdk::pb;

use super::definitions::{self, Definition};
use super::earlier_prices::{self, EarlierPrices};
use super::names::{self, NamesId};
use super::offer::Basis;
use super::shows::{self, Offer, Show, Terms, TripState};
use super::zone_changes::ZoneChange;
use super::{changes, classes, late_swap, swap_prices, trip_restore};
use crate::app::App;

base::job!(
    /// The show's bookings may differ from the cluster or from the show.
    pub FollowShow(String) = "follow_show"
);

/// The columns by which a show is listed.
pub(super) struct Listed {
    pub(super) title: String,
    pub(super) search_text: String,
    pub(super) starts_at: Option<Time>,
    pub(super) until: Option<Time>,
}

impl Listed {
    pub(super) fn new(trip: &pb::GetTripResponse, terms: &Terms) -> Self {
        let title = if trip.title.is_empty() { &trip.trip_id } else { &trip.title };
        let title = title.replace(char::is_control, " ");
        let names = terms.stops.iter().map(|stop| &stop.name);
        Self {
            search_text: shows::search_text(names.chain([&title])),
            title,
            starts_at: terms.boarding_ends(0),
            until: terms.boarding_ends(terms.leg_count() - 1),
        }
    }
}

/// Does nothing if the trip has no show, or is being restored. An `offer` replaces the show's.
#[base::boxed]
pub async fn run(app: &App, trip: &TripId, offer: Option<&Offer>) -> Result<()> {
    while let Some(mut show) = shows::find(&app.store, &shows::id_of(trip.as_str())).await? {
        let history = app.cluster.history();
        let written = match definitions::read(app, trip).await {
            // The feed reports the end of the restore as an update.
            Ok(trip) if trip_restore::is_running(&trip) => {
                if offer.is_some() {
                    return Err(trip_restore::unfinished());
                }
                return Ok(());
            }
            Ok(trip) if trip_restore::is_ahead_of(&show, &trip) => {
                trip_restore::adopt(app, &mut show, &trip).await?;
                write(app, &show, history, &trip, offer).await?
            }
            // A restored cluster can have a deleted trip, which reconciliation then freezes.
            Ok(trip) if offer.is_none() && show.trip_state == TripState::Removed && trip.frozen => {
                break;
            }
            Ok(trip) if offer.is_some() || show.terms.describe(&trip) => {
                write(app, &show, history, &trip, offer).await?
            }
            Err(error) if !error.is(pb::Code::TripNotFound) => return Err(error),
            other => {
                // The restore of a later incarnation can have bookings of this show too.
                if other.is_ok_and(|trip| trip.restore.is_some()) {
                    let job = FollowShow(show.id.clone()).job(&show.tenant_id);
                    job.unique().submit(&app.store).await?;
                }
                remove(app, &show).await?
            }
        };
        if written {
            app.shows.invalidate();
            break;
        }
    }
    Ok(())
}

/// Makes the show describe the trip that was opened in place of one that a restore has lost.
pub(crate) async fn set_incarnation(app: &App, id: &str, incarnation: u64) -> Result<Show> {
    let update =
        "UPDATE shows SET revision = revision + 1, terms = $3 WHERE id = $1 AND revision = $2";
    loop {
        let mut show = shows::get(&app.store, id).await?;
        definitions::keep_first_incarnation(&app.store.writer, id, show.terms.incarnation).await?;
        if show.terms.incarnation == Some(incarnation) {
            return Ok(show);
        }
        show.terms.incarnation = Some(incarnation);
        sql!(update, id, show.revision, show.terms).execute(&app.store.writer).await?;
    }
}

/// Takes a correction of the progress from the feed, if the trip was removed before the show could
/// read it. The trip's bookings would otherwise count as travelled, and lose their refund.
pub(crate) async fn keep_correction(
    app: &App,
    trip: &str,
    definition: &pb::TripDefinition,
) -> Result<()> {
    let Some(progress) = definition.progress.as_ref().filter(|it| it.corrected) else {
        return Ok(());
    };
    let update =
        "UPDATE shows SET revision = revision + 1, terms = $3 WHERE id = $1 AND revision = $2";
    while let Some(mut show) = shows::find(&app.store, &shows::id_of(trip)).await? {
        let has_same_stops = show.terms.incarnation == Some(definition.incarnation)
            && show.terms.stops.len() == definition.stops.len();
        if show.trip_state != TripState::Removed || !has_same_stops {
            break;
        }
        show.terms.progress = Some(progress.into());
        let update = sql!(update, show.id, show.revision, show.terms);
        let updated_rows = update.execute(&app.store.writer).await?;
        if updated_rows == 1 {
            app.shows.invalidate();
            break;
        }
    }
    Ok(())
}

/// Returns false if another task has written the show since it was read.
async fn remove(app: &App, show: &Show) -> Result<bool> {
    let update = "UPDATE shows SET revision = revision + 1, trip_state = 'removed'
        WHERE id = $1 AND revision = $2";
    let mut tx = app.store.begin().await?;
    let updated_rows = sql!(update, show.id, show.revision).execute(&mut *tx).await?;
    if updated_rows == 0 {
        return Ok(false);
    }
    if show.trip_state != TripState::Removed {
        definitions::delete(&mut tx, &show.id).await?;
        changes::record(&mut tx, &[&show.id]).await?;
    }
    tx.commit().await?;
    Ok(true)
}

/// The terms for the trip, with prices that have followed its updates. `None` if the trip was
/// updated again since it was read.
#[base::boxed]
async fn next_terms(
    app: &App,
    show: &Show,
    trip: &pb::GetTripResponse,
    layout: &pb::Layout,
    offer: Option<&Offer>,
) -> Result<Option<Terms>> {
    if !show.terms.describe(trip) {
        // No update leads from the show's zones to those of another trip.
        return Ok(Some(Terms::new(trip, offer.unwrap_or(&show.terms.offer()))));
    }
    let mut followed = show.terms.offer();
    let mut former_names = show.terms.former_names.clone();
    if let Some(basis) = followed.basis.clone().filter(|basis| !is_for(basis, trip)) {
        let Some(mapping) = zone_mapping(app, show, &basis, trip).await? else { return Ok(None) };
        let change = ZoneChange::new(app, show, layout, &mapping).await?;
        change.apply(&mut followed);
        former_names = change.former_names(&show.terms, &followed);
    }
    if trip_restore::is_ahead_of(show, trip) {
        trip_restore::withhold_lower_prices(&show.terms, trip, &mut followed);
        if let Some(earlier) = EarlierPrices::find(&show.terms, NamesId::from_wire(trip.names_id)) {
            earlier.withhold_others(&mut followed);
            former_names.clone_from(&earlier.former_names);
        }
    }
    // Staff may have made their offer before the latest update, so it follows the zones too.
    let mut offer = offer.cloned().unwrap_or(followed);
    if let Some(basis) = offer.basis.clone().filter(|basis| !is_for(basis, trip)) {
        let Some(mapping) = zone_mapping(app, show, &basis, trip).await? else { return Ok(None) };
        ZoneChange::new(app, show, layout, &mapping).await?.apply(&mut offer);
    }
    let mut terms = Terms::new(trip, &offer);
    terms.published_incarnation = show.terms.published_incarnation;
    terms.former_names = former_names;
    Ok(Some(terms))
}

fn is_for(basis: &Basis, trip: &pb::GetTripResponse) -> bool {
    let zones = BTreeSet::from_iter(trip.zones.iter().map(|zone| &zone.zone));
    NamesId::check(basis.names_id, NamesId::from_wire(trip.names_id)).is_ok()
        && basis.zones.iter().eq(zones)
}

/// The trip's name for each zone of the `basis`. If the cluster cannot tell, a zone that has kept
/// its name stays, and the others count as vanished. `None` if the trip was updated again.
async fn zone_mapping(
    app: &App,
    show: &Show,
    basis: &Basis,
    trip: &pb::GetTripResponse,
) -> Result<Option<BTreeMap<String, Option<String>>>> {
    let mapping = match basis.names_id {
        Some(since) => names::mapping(app, show, since).await?,
        None => None,
    };
    let was_updated_again = mapping.as_ref().is_some_and(|it| it.names_id() != trip.names_id);
    if was_updated_again {
        return Ok(None);
    }
    let follow = |zone: &String| {
        let present = mapping.as_ref().map_or(Some(zone.as_str()), |it| it.zone(zone));
        (zone.clone(), present.map(str::to_owned))
    };
    Ok(Some(basis.zones.iter().map(follow).collect()))
}

/// Returns false if the show or its trip has changed since it was read.
async fn write(
    app: &App,
    show: &Show,
    history: u64,
    trip: &pb::GetTripResponse,
    offer: Option<&Offer>,
) -> Result<bool> {
    let definition = Definition::new(history, trip.clone());
    let swap_offer = swap_prices::offer(&show.terms, trip);
    let offer = offer.or(swap_offer.as_ref());
    let Some(mut terms) = next_terms(app, show, trip, &definition.layout, offer).await? else {
        return Ok(false);
    };
    let may_await_swap = offer.is_none() && terms.seating == show.terms.seating;
    if may_await_swap {
        terms.swap_prices.clone_from(&show.terms.swap_prices);
    }
    if !show.terms.was_swapped(&terms) {
        terms.late_swap = show.terms.late_swap;
    } else if terms.names_id != show.terms.names_id {
        terms.late_swap = late_swap::find(app, show, &terms).await?;
    }
    terms.dropped_zones = trip_restore::dropped_zones(&show.terms, &terms);
    terms.earlier_prices = earlier_prices::remember(&show.terms, &terms, offer);
    let renamed_stops = app.pricing.renamed_stops(app, show, &terms).await?;
    let state = if trip.cancelled {
        TripState::Cancelled
    } else if !terms.unpriced.is_empty() {
        let trip = &show.trip_id;
        let zones = &terms.unpriced;
        tracing::warn!(%trip, ?zones, "zones have no price; set the trip's prices to sell it");
        TripState::Unpriced
    } else if terms.zones.is_empty() {
        tracing::warn!(trip = %show.trip_id, "no zone is for sale; change the trip's prices");
        TripState::Unpriced
    } else {
        TripState::Open
    };
    let update = "UPDATE shows SET revision = revision + 1, trip_state = $3, terms = $4,
            starts_at = $5, listed_until = $6, starts_on = $9,
            title = CASE WHEN event_id IS NULL THEN $7 ELSE title END,
            search_text = CASE WHEN event_id IS NULL THEN $8 ELSE search_text END
        WHERE id = $1 AND revision = $2";
    let Listed { title, search_text, starts_at, until } = Listed::new(trip, &terms);
    let update =
        sql!(update, show.id, show.revision, state, terms, starts_at, until, title, search_text)
            .bind(&terms.starts_on());
    let mut tx = app.store.begin().await?;
    let updated_rows = update.execute(&mut *tx).await?;
    if updated_rows == 0 {
        return Ok(false);
    }
    // What is stored for the earlier trip with this id does not apply to the new one.
    let is_other_trip = !show.terms.describe(trip);
    if is_other_trip {
        definitions::delete(&mut tx, &show.id).await?;
        classes::clear_prices(&mut tx, &show.id).await?;
        app.hooks()?.show_replaced(&mut tx, show).await?;
    } else {
        renamed_stops.save(&mut tx, &show.tenant_id).await?;
    }
    definitions::save(&mut tx, &show.id, &definition).await?;
    let is_restored = terms.restore_fence > show.terms.restore_fence;
    if is_restored {
        trip_restore::record(&mut tx, show, trip).await?;
    }
    let names = |terms: &Terms| Vec::from_iter(terms.all_zones().map(|zone| zone.name.clone()));
    let has_other_state = state != show.trip_state;
    let has_other_places = show.terms.was_swapped(&terms)
        || terms.geometry_id != show.terms.geometry_id
        || names(&terms) != names(&show.terms);
    // The show of an event keeps the event's title.
    let has_other_title = show.event_id.is_none() && title != show.title;
    // A booking stores the stops, places and title that its tickets show.
    let has_other_stops =
        terms.stops != show.terms.stops || terms.time_zones != show.terms.time_zones;
    let has_other_ride = has_other_stops || has_other_places || has_other_title;
    // It also stores when its ride begins and is over, which decides on refunds.
    let has_other_progress = terms.correction() != show.terms.correction();
    // The refund for a move to a zone that was off sale may wait for its first price.
    let may_have_first_price = !show.terms.off_sale.is_empty()
        && to_json(&terms.off_sale) != to_json(&show.terms.off_sale);
    let has_other_refunds = has_other_progress || may_have_first_price;
    if is_restored || has_other_state || has_other_ride || has_other_refunds {
        FollowShow(show.id.clone()).job(&show.tenant_id).unique().enqueue(&mut tx).await?;
    }
    if has_other_state || to_json(&terms) != to_json(&show.terms) {
        changes::record(&mut tx, &[&show.id]).await?;
    }
    app.store.commit_jobs(tx).await?;
    Ok(true)
}
