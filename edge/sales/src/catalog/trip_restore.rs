//! How a show follows `seatgrid trip restore`. The shop concludes nothing while one is running.

use base::cluster::RECONCILING;
use base::error::{Error, Result};
use base::store::{Transaction, sql};
use client_sdk::pb;

use super::definitions;
use super::earlier_prices::EarlierPrices;
use super::names::NamesId;
use super::offer::Offer;
use super::pricing::PricedZone;
use super::shows::{Show, Terms};
use crate::app::App;

/// Bounds a show's row.
const MAX_DROPPED_ZONES: usize = 64;

pub(crate) fn is_running(trip: &pb::GetTripResponse) -> bool {
    trip.restore.is_some_and(|restore| restore.running)
}

pub(crate) fn unfinished() -> Error {
    RECONCILING.error("the trip is being restored from a backup; retry shortly")
}

/// Identifies the trip's latest restore, once that has ended. It only grows.
pub(crate) fn fence(trip: &pb::GetTripResponse) -> Option<u64> {
    trip.restore.filter(|restore| !restore.running).map(|restore| restore.started_fence)
}

/// Whether a restore of the show's trip has ended that the show has yet to follow. A restore covers
/// every incarnation since that of its backup.
pub(crate) fn is_ahead_of(show: &Show, trip: &pb::GetTripResponse) -> bool {
    fence(trip) > show.terms.restore_fence
        && (show.terms.describe(trip) || has_reopened(trip, show.terms.incarnation))
}

/// Whether the trip's latest restore has opened it in place of this earlier incarnation.
pub(crate) fn has_reopened(trip: &pb::GetTripResponse, incarnation: Option<u64>) -> bool {
    let source = source_incarnation(trip);
    source != 0 && incarnation.is_some_and(|it| (source..trip.incarnation).contains(&it))
}

/// Fails from the start of a restore of the show's trip until the show has followed it.
pub async fn ensure_followed(app: &App, show: &Show) -> Result<()> {
    match app.trips.find_current(&show.trip_id).await? {
        Some(trip) if is_running(&trip) || is_ahead_of(show, &trip) => Err(unfinished()),
        _ => Ok(()),
    }
}

/// Makes this copy of the show describe the restored trip. The caller then writes it, so the
/// services run again if the process crashes in between.
pub(super) async fn adopt(app: &App, show: &mut Show, trip: &pb::GetTripResponse) -> Result<()> {
    let former = show.terms.incarnation.replace(trip.incarnation);
    app.hooks()?.trip_restored(show, former).await
}

/// The transaction must have written the show and its definition.
pub(super) async fn record(
    tx: &mut Transaction,
    show: &Show,
    trip: &pb::GetTripResponse,
) -> Result<()> {
    let source = Some(source_incarnation(trip)).filter(|&source| source != 0);
    definitions::keep_first_incarnation(&mut **tx, &show.id, source).await?;
    // A cancelled trip is deleted before it is restored.
    let update =
        "UPDATE shows SET cancel_reason = NULL WHERE id = $1 AND trip_state <> 'cancelled'";
    sql!(update, show.id).execute(&mut **tx).await.map(drop)
}

/// The zones that a restore can bring back, with the prices that they had last.
pub(super) fn dropped_zones(old: &Terms, new: &Terms) -> Vec<PricedZone> {
    let is_replaced = old.published_incarnation != new.published_incarnation;
    let dropped = old.all_zones().filter(|zone| is_replaced || !has(new, zone));
    let earlier = old.dropped_zones.iter().filter(|zone| has(old, zone) || !has(new, zone));
    dropped.chain(earlier).take(MAX_DROPPED_ZONES).cloned().collect()
}

/// Staff may have set the present prices for another vehicle, or for the trip that was opened in
/// place of the deleted one. A zone that would return cheaper therefore has no price.
pub(super) fn withhold_lower_prices(terms: &Terms, trip: &pb::GetTripResponse, offer: &mut Offer) {
    let source = source_incarnation(trip);
    let was_replaced = source != 0 && Some(source) < terms.published_incarnation;
    let earlier = EarlierPrices::find(terms, NamesId::from_wire(trip.names_id));
    for former in terms.dropped_zones.iter().filter(|zone| was_replaced || !has(terms, zone)) {
        // If zones have traded names, the dropped one can be another than the one that returns.
        if earlier.is_some_and(|it| it.has_last_price_of(&former.name)) {
            continue;
        }
        if offer.price_of(&former.name).is_some_and(|now| !is_safe(&now, former)) {
            offer.unpriced.insert(former.name.clone());
        }
    }
}

/// Whether no place is sold for less than it was, or although it was not for sale.
pub(super) fn is_safe(now: &PricedZone, former: &PricedZone) -> bool {
    now.is_off_sale || !former.is_off_sale && now.is_at_least(former)
}

fn has(terms: &Terms, zone: &PricedZone) -> bool {
    terms.zone_names().any(|name| *name == zone.name)
}

/// 0 until a restore has put the definition of its backup in place.
fn source_incarnation(trip: &pb::GetTripResponse) -> u64 {
    trip.restore.map_or(0, |restore| restore.source_incarnation)
}
