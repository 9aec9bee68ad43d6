//! The waitlist's calls to the cluster. All are safe to repeat.

use std::collections::HashMap;
use std::time::Duration;

use base::error::{Error, Result};
use base::ids;
use client_sdk::ids::{HoldId, Legs};
use client_sdk::{
    Batch, Extend, Hold, HoldBest, HoldQuantity, HoldWith, JoinWaitlist, LeaveWaitlist, Release,
    WaitlistStatus, pb,
};
use sales::catalog::shows::Show;
use sales::pricing::has_only_discounts;

use super::entries::Entry;
use crate::app::App;

pub(super) fn offer_ttl_ms(app: &App, show: &Show) -> u64 {
    let configured_ms = u64::from(app.config.waitlist.offer_ttl_s.get()) * 1000;
    configured_ms.clamp(show.terms.min_hold_ttl_ms, show.terms.max_hold_ttl_ms)
}

pub(super) async fn join(app: &App, show: &Show, entry: &Entry, legs: Legs) -> Result<()> {
    let hold = HoldBest {
        id: entry.hold_id,
        buyer: entry.user_id.parse()?,
        zone: entry.party.zone.clone().unwrap_or_default(),
        adjacent: entry.party.adjacent,
        legs: Some(legs),
        ttl: Some(Duration::from_millis(offer_ttl_ms(app, show))),
        ..HoldBest::new(&show.trip_id, entry.quantity)
    };
    // Saves holding the offer again without its class, unless the fares change in the meantime.
    let zone = entry.party.zone.as_deref();
    let takes_class = Box::pin(has_only_discounts(app, show, legs, zone)).await?;
    let request =
        JoinWaitlist::new(hold).cheapest_class(takes_class).if_names(show.terms.if_names());
    app.cluster.call(&show.trip_id, |client| client.send(request)).await.map(drop)
}

/// Holds the places of the entry's offer under the new `id`, without a fare class. The batch is
/// atomic, so the next party is not offered them, and a refusal leaves the offer as it is.
pub(super) async fn hold_without_class(
    app: &App,
    show: &Show,
    entry: &Entry,
    offer: &pb::GetHoldResponse,
    id: HoldId,
) -> Result<()> {
    let trip = &show.trip_id;
    let legs = entry.legs(show);
    let buyer = entry.user_id.parse()?;
    let ttl = Some(Duration::from_millis(offer_ttl_ms(app, show)));
    let hold: HoldWith = if offer.seats.is_empty() {
        let places = HoldQuantity::new(trip, &offer.zone, offer.quantity);
        HoldQuantity { id, buyer, legs, ttl, ..places }.into()
    } else {
        // The selection rules are stricter for named seats than for those that the cluster chose.
        let seats = Hold { id, buyer, legs, ttl, ..Hold::seats(trip, &offer.seats) };
        HoldWith::from(seats).override_rules(true)
    };
    let hold = hold.if_names(show.terms.if_names());
    let batch = Batch::new(trip).release(Release::new(trip, entry.hold_id)).hold_with(hold);
    match app.cluster.call(trip, |client| client.batch(batch)).await {
        Err(error) if error.status() >= 500 || error.status() == 429 => Err(error),
        _ => Ok(()),
    }
}

/// Removes the entry or releases its offer, if either exists.
pub(super) async fn leave(app: &App, show: &Show, hold: HoldId) -> Result<()> {
    let request = LeaveWaitlist::new(&show.trip_id, hold);
    match app.cluster.call(&show.trip_id, |client| client.leave_waitlist(request)).await {
        Err(error) if is_temporary(&error) => Err(error),
        _ => Ok(()),
    }
}

/// Restarts the offer's time to live, once, if the trip's rules allow it.
pub(super) async fn extend(app: &App, show: &Show, hold: HoldId) -> Result<()> {
    let ttl = Duration::from_millis(offer_ttl_ms(app, show));
    let id = ids::derive(&["waitlist extension", &hold.to_string()]);
    let request = Extend { id, ..Extend::new(&show.trip_id, hold, ttl) };
    match app.cluster.call(&show.trip_id, |client| client.extend(request)).await {
        Err(error) if error.status() >= 500 => Err(error),
        _ => Ok(()),
    }
}

/// `None` if the cluster has neither the entry nor an offer.
pub(super) async fn status(app: &App, show: &Show, hold: HoldId) -> Result<Option<WaitlistStatus>> {
    let trip = &show.trip_id;
    match app.cluster.call(trip, |client| client.waitlist_status(trip, hold)).await {
        Err(error) if error.status() == 404 => Ok(None),
        found => found.map(Some),
    }
}

/// The legs of a waiting entry or of a live offer, on the trip's present route.
pub(super) fn legs(status: &WaitlistStatus) -> Option<Legs> {
    let legs = match status {
        WaitlistStatus::Waiting(entry) => entry.legs?,
        WaitlistStatus::Offered(hold) if hold.state() == pb::HoldState::Held => hold.legs?,
        _ => return None,
    };
    Legs::new(legs.from as u16, legs.to as u16).ok()
}

/// The position of every waiting entry, including those of other sales channels.
pub(super) async fn positions(app: &App, show: &Show) -> Result<HashMap<HoldId, u32>> {
    let trip = &show.trip_id;
    let mut positions = HashMap::new();
    let mut request = pb::ListWaitlistRequest {
        trip_id: trip.to_string(),
        page_size: 1000,
        ..Default::default()
    };
    loop {
        let page = app.cluster.call(trip, |client| client.list_waitlist_page(request.clone()));
        let page = page.await?;
        for entry in page.entries {
            positions.insert(HoldId::from_slice(&entry.hold_id)?, entry.queue_position);
        }
        if page.next_page_token.is_empty() {
            return Ok(positions);
        }
        request.page_token = page.next_page_token;
    }
}

/// An outage, missing permissions, a frozen sale or overload.
pub(super) fn is_temporary(error: &Error) -> bool {
    matches!(error.status(), 401 | 403 | 423 | 429 | 500..)
}
