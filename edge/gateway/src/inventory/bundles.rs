//! Bundles as JSON, and the steps that the routes of bundles, exchanges and seasons share.

use base::error::{Error, Result};
use base::time::Time;
use client_sdk::ids::TripId;
use client_sdk::{Client, pb};
use futures::future::try_join_all;
use identity::auth::api_keys::ApiKey;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::holds::HoldRequest;
use super::receipt::{Outcome, superseded_error, with_result};
use super::views::{BookingLink, Hold, id_text, state_word};
use crate::app::App;

/// In a bundle or season.
const MAX_TRIPS: usize = 64;

/// Parses the trips of a bundle or season. Fails unless the key reaches all of them.
pub(super) fn reachable_trips<'a>(
    key: &ApiKey,
    field: &str,
    ids: impl ExactSizeIterator<Item = &'a String>,
) -> Result<Vec<TripId>> {
    if !(1..=MAX_TRIPS).contains(&ids.len()) {
        return Err(Error::invalid(field, format!("must have 1 to {MAX_TRIPS} entries")));
    }
    ids.map(|id| {
        key.require_trip(id)?;
        Ok(id.parse()?)
    })
    .collect()
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct BundlePartRequest {
    trip_id: String,
    hold: HoldRequest,
}

/// Authorises and translates the `parts` of a request, and returns them with their trips.
pub(super) async fn wire_parts(
    app: &App,
    key: &ApiKey,
    parts: Vec<BundlePartRequest>,
) -> Result<(Vec<TripId>, Vec<pb::BundlePart>)> {
    let trips = reachable_trips(key, "parts", parts.iter().map(|part| &part.trip_id))?;
    let parts = parts.into_iter().zip(&trips);
    let parts = parts.map(|(part, trip)| wire_part(app, key, trip, part.hold));
    let parts = try_join_all(parts).await?;
    Ok((trips, parts))
}

/// Authorises and translates the hold on one trip.
pub(super) async fn wire_part(
    app: &App,
    key: &ApiKey,
    trip: &TripId,
    hold: HoldRequest,
) -> Result<pb::BundlePart> {
    key.require(hold.scope())?;
    app.auth.credentials.ensure_trip_active(trip)?;
    let part = hold.is_standing(app, trip).await.and_then(|it| hold.into_part(trip, it));
    part.map_err(|error| error.detail("trip_id", trip.as_str()))
}

/// Runs a command that changes `trips`.
pub(super) async fn write<'a, T, F>(
    app: &'a App,
    trips: &[TripId],
    command: impl FnOnce(&'a Client) -> F,
) -> Result<T>
where
    F: Future<Output = Result<T, client_sdk::Error>>,
{
    let result = app.cluster.call_on_all(trips, command).await;
    // A refusal can have released parts.
    for trip in trips {
        app.trips.record_write(trip);
    }
    result
}

/// Places on several trips that are held and confirmed together.
#[derive(Serialize, ToSchema)]
pub(super) struct Bundle {
    bundle_id: String,
    /// As for a hold. Null if a part of an unconfirmed bundle no longer exists, or is released
    /// while another is still held. Release the bundle to free the others.
    state: Option<String>,
    /// The first deadline of any part, while the bundle is held or paying.
    expires_at: Option<Time>,
    /// In the order of the request.
    parts: Vec<BundlePart>,
    /// Only for an exchange: the bookings that its confirm cancels.
    #[serde(skip_serializing_if = "Option::is_none")]
    replaces: Option<Vec<BookingLink>>,
}

#[derive(Serialize, ToSchema)]
struct BundlePart {
    trip_id: String,
    /// Null if the part no longer exists.
    hold: Option<Hold>,
}

impl Bundle {
    /// Fails, with the bundle as details, if the command promises places and the bundle has ended.
    pub(super) fn current(outcome: client_sdk::Outcome<pb::Bundle>) -> Result<Self> {
        let state = outcome.value.state();
        let bundle = Self::from(outcome.value);
        if outcome.superseded {
            return Err(with_result(superseded_error("bundle", state), &bundle));
        }
        Ok(bundle)
    }
}

impl From<pb::Bundle> for Bundle {
    fn from(bundle: pb::Bundle) -> Self {
        let part = |hold: pb::GetHoldResponse| BundlePart {
            trip_id: hold.trip_id.clone(),
            hold: (hold.state() != pb::HoldState::Unspecified).then(|| hold.into()),
        };
        let is_exchange = !bundle.replaces.is_empty();
        Self {
            replaces: is_exchange.then(|| bundle.replaces.iter().map(BookingLink::from).collect()),
            bundle_id: id_text(&bundle.bundle_id).unwrap_or_default(),
            state: state_word(bundle.state()),
            expires_at: Time::from_wire(bundle.expires_at_ms),
            parts: bundle.parts.into_iter().map(part).collect(),
        }
    }
}

#[derive(Serialize, ToSchema)]
pub(super) struct HeldBundle {
    #[serde(flatten)]
    bundle: Bundle,
    /// An earlier request has created the bundle.
    replayed: bool,
    /// Since then, a part has ended or changed.
    superseded: bool,
}

impl HeldBundle {
    /// Fails, with the bundle as details, if it is superseded.
    pub(super) fn outcome(held: client_sdk::Outcome<pb::Bundle>) -> Result<Outcome<Self>> {
        let replayed = held.replayed;
        let superseded = held.superseded;
        let state = held.value.state();
        let held = Self { bundle: held.value.into(), replayed, superseded };
        if superseded {
            return Err(with_result(superseded_error("bundle", state), &held));
        }
        Ok(Outcome::new(replayed, held).created())
    }
}
