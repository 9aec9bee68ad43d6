//! Replaces a token's held places on one trip.

use std::time::Duration;

use base::error::{Code, Error, Result};
use base::ids;
use base::store::columns::to_json;
use base::time::Time;
use bytes::Bytes;
use client_sdk::ids::{CommandId, HoldId, Legs, TripId};
use client_sdk::pb::pipeline_command::Command;
use client_sdk::{new_command_id, pb};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;
use utoipa::ToSchema;

use super::terms::Terms;
use super::tokens::{Token, invalid_token, places};
use crate::app::App;
use crate::inventory::cache::{Audience, Detail, ReadQuery};
use crate::inventory::holds::{HoldRequest, wire_id};
use crate::inventory::views::id_text;

const TOKEN_LIMIT_EXCEEDED: Code = Code::new("TOKEN_LIMIT_EXCEEDED", 409);
const MAX_STANDING_ZONES: usize = 16;
/// A change is sent only if taking the lock took less than this.
const MAX_LOCK_DELAY: Duration = Duration::from_secs(5);
/// Added to the lock's lifetime for delayed commands and the difference between clocks.
const LOCK_MARGIN: Duration = Duration::from_secs(10);

/// All places that the buyer wants on the trip. None releases them.
#[derive(Default, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
#[schema(as = PickerSelection)]
pub(super) struct Selection {
    seats: Vec<String>,
    #[schema(max_items = 16)]
    standing: Vec<PickerStanding>,
    best: Option<PickerBest>,
    from_stop: Option<u16>,
    to_stop: Option<u16>,
}

/// Places in a general-admission zone.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct PickerStanding {
    zone: String,
    #[schema(minimum = 1)]
    quantity: u32,
}

/// Further seats, which the cluster chooses. The fields mean what they do in a hold.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct PickerBest {
    #[schema(minimum = 1)]
    quantity: u32,
    zone: Option<String>,
    #[serde(default)]
    adjacent: bool,
    #[serde(default)]
    require: Vec<String>,
    #[serde(default)]
    avoid: Vec<String>,
    #[serde(default)]
    prefer: Vec<String>,
}

impl Selection {
    fn places(&self) -> u64 {
        let standing = self.standing.iter().map(|part| u64::from(part.quantity)).sum::<u64>();
        self.seats.len() as u64 + standing + self.best.as_ref().map_or(0, |it| it.quantity.into())
    }

    /// The holds to request, each with whether it is for general admission.
    fn into_holds(
        self,
        terms: &Terms,
        legs: Option<Legs>,
        ttl_ms: u64,
    ) -> Vec<(HoldRequest, bool)> {
        let common = || HoldRequest {
            buyer_id: Some(terms.buyer_id.clone()),
            reference: terms.reference.clone(),
            channel: terms.channel.clone(),
            entitlements: terms.entitlements.clone(),
            fare_class: terms.fare_class.clone(),
            cheapest_class: terms.cheapest_class,
            ttl_ms: Some(ttl_ms),
            from_stop: legs.map(|legs| legs.from()),
            to_stop: legs.map(|legs| legs.to()),
            ..HoldRequest::default()
        };
        let mut holds = Vec::new();
        if !self.seats.is_empty() {
            holds.push((HoldRequest { seats: self.seats, ..common() }, false));
        }
        if let Some(PickerBest { quantity, zone, adjacent, require, avoid, prefer }) = self.best {
            let quantity = Some(quantity);
            let best = HoldRequest { quantity, zone, adjacent, require, avoid, prefer, ..common() };
            holds.push((best, false));
        }
        for PickerStanding { zone, quantity } in self.standing {
            let (zone, quantity) = (Some(zone), Some(quantity));
            holds.push((HoldRequest { zone, quantity, ..common() }, true));
        }
        holds
    }
}

/// A selection as commands. A retry has the same hold ids.
pub(super) struct Change {
    trip: TripId,
    key: String,
    /// Covers the token, key, trip and selection.
    fingerprint: String,
    places: u64,
    holds: Vec<(HoldId, Command)>,
}

impl Change {
    pub(super) async fn new(
        app: &App,
        token: &Token,
        trip: &str,
        key: Option<CommandId>,
        selection: Selection,
    ) -> Result<Self> {
        let stops = ReadQuery::of_stops(selection.from_stop, selection.to_stop);
        let (trip, stops) = token.terms.permit(trip, stops)?;
        if selection.standing.len() > MAX_STANDING_ZONES {
            return Err(Error::invalid("standing", format!("at most {MAX_STANDING_ZONES} zones")));
        }
        let key = key.unwrap_or_else(new_command_id).to_string();
        let fingerprint = [token.row.id.as_str(), &key, trip.as_str(), &to_json(&selection)];
        let fingerprint = ids::derive(&fingerprint).to_string();
        let (places, ttl_ms) = (selection.places(), hold_ttl_ms(app, token, &trip).await?);
        let mut holds = Vec::new();
        for (hold, standing) in selection.into_holds(&token.terms, stops.legs()?, ttl_ms) {
            let id = HoldId::from(ids::derive(&[&fingerprint, &holds.len().to_string()]));
            holds.push((id, hold.into_command(&trip, id, standing)?));
        }
        if !holds.is_empty() {
            app.auth.credentials.ensure_trip_active(&trip)?;
        }
        Ok(Self { trip, key, fingerprint, places, holds })
    }

    /// Returns whether an earlier request had made the change already.
    pub(super) async fn apply(&self, app: &App, token: &Token) -> Result<bool> {
        let (mut token, started) = (token.reload(app).await?, Instant::now());
        loop {
            if !token.is_valid() {
                return Err(invalid_token());
            }
            if self.was_applied(app, &token).await? {
                return Ok(true);
            }
            if !token.is_locked() && self.try_apply(app, &token).await? {
                return Ok(false);
            }
            token = token.wait(app, started).await?;
        }
    }

    async fn was_applied(&self, app: &App, token: &Token) -> Result<bool> {
        if let Some((_, earlier)) = token.row.applied.iter().find(|(key, _)| *key == self.key) {
            return if *earlier == self.fingerprint { Ok(true) } else { Err(Error::key_reused()) };
        }
        // The first request may have ended without learning or recording its outcome.
        let Some(&(first, _)) = self.holds.first() else { return Ok(false) };
        let exists = app.cluster.find_hold(&self.trip, first).await?.is_some();
        if exists && token.row.locked_by.as_ref() == Some(&self.fingerprint) {
            token.unlock(app, &self.fingerprint, Some(&self.key)).await?;
        }
        Ok(exists)
    }

    /// Returns false if another request has taken the lock since `token` was read.
    async fn try_apply(&self, app: &App, token: &Token) -> Result<bool> {
        let live = token.holds(app).await?;
        let (replaced, kept): (Vec<_>, Vec<_>) = live.iter().partition(|hold| {
            hold.trip_id == self.trip.as_str() && hold.state() == pb::HoldState::Held
        });
        self.check_limit(token.terms.max_places, kept.into_iter().map(places).sum())?;
        let old = live.iter().flat_map(|it| Some((it.trip_id.clone(), id_text(&it.hold_id)?)));
        let new = self.holds.iter().map(|(id, _)| (self.trip.to_string(), id.to_string()));
        let all = old.chain(new).collect();
        let lifetime = MAX_LOCK_DELAY + app.cluster.client.options().deadline + LOCK_MARGIN;
        let (started, until) = (Instant::now(), Time::now().plus_ms(lifetime.as_millis() as u64));
        if !token.lock(app, &self.fingerprint, until, all).await? {
            return Ok(false);
        }
        let sent = match started.elapsed() < MAX_LOCK_DELAY {
            true => self.send(app, &replaced).await,
            false => Err(Error::overloaded()),
        };
        base::crash::point("picker_selection_sent");
        // A command with an unknown outcome may still run, so its lock has to expire.
        let is_unknown =
            |error: &Error| error.is(pb::Code::UnknownOutcome) || error.status() == 500;
        if !sent.as_ref().is_err_and(is_unknown) {
            token.unlock(app, &self.fingerprint, sent.is_ok().then_some(self.key.as_str())).await?;
        }
        sent.map(|()| true)
    }

    fn check_limit(&self, max_places: u32, kept: u32) -> Result<()> {
        let available = max_places.saturating_sub(kept);
        if self.places <= available.into() {
            return Ok(());
        }
        Err(TOKEN_LIMIT_EXCEEDED
            .error(format!("at most {max_places} places can be selected"))
            .detail("requested", self.places)
            .detail("available", available)
            .detail("max_places", max_places))
    }

    /// One batch, so that a refusal leaves the replaced holds as they are.
    async fn send(&self, app: &App, replaced: &[&pb::GetHoldResponse]) -> Result<()> {
        let (trip, new_id) = (&self.trip, || -> Bytes { wire_id(new_command_id()) });
        let releases = replaced.iter().map(|hold| {
            let (trip_id, hold_id) = (trip.to_string(), hold.hold_id.clone());
            Command::Release(pb::ReleaseRequest { trip_id, hold_id, command_id: new_id() })
        });
        let commands = releases.chain(self.holds.iter().map(|(_, hold)| hold.clone()));
        let commands = Vec::from_iter((0..).zip(commands).map(|(tag, command)| {
            pb::PipelineCommand { tag, command: Some(command), ..Default::default() }
        }));
        if commands.is_empty() {
            return Ok(());
        }
        let batch = pb::BatchRequest { trip_id: trip.to_string(), command_id: new_id(), commands };
        let batch = Command::Batch(batch);
        let outcome = app.cluster.call(trip, |client| client.execute_outcome(trip, &batch)).await;
        outcome.map_err(without_batch)?;
        app.trips.record_write(trip);
        Ok(())
    }
}

/// The trip's default, but not beyond the token, so that replacing a hold gains no time.
async fn hold_ttl_ms(app: &App, token: &Token, trip: &TripId) -> Result<u64> {
    let read = app.trips.get(trip, ReadQuery::default(), Detail::Totals, Audience::Gateway).await?;
    let (rules, left) = (read.trip.rules.unwrap_or_default(), token.time_left().as_millis() as u64);
    Ok(rules.default_hold_ttl_ms.min(left).max(rules.min_hold_ttl_ms))
}

/// The message is shown to a buyer, who has sent no batch.
fn without_batch(mut error: Error) -> Error {
    if let Some((_, reason)) = error.message.split_once(" of the batch: ") {
        error.message = reason.to_owned();
        error.details.remove("field");
    }
    error
}
