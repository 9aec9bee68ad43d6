//! A token's row and its holds.
//!
//! Every write that depends on a read is conditional on `revision`, and returns false if the row
//! has changed since.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use base::error::{Code, Error, Result};
use base::store::columns::to_json;
use base::store::{Sealed, row, sql};
use base::time::Time;
use client_sdk::ids::TripId;
use client_sdk::pb::{self, HoldState};
use futures::future::try_join_all;
use identity::auth::api_keys::ApiKey;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::positions::QueueTokens;
use super::terms::Terms;
use crate::app::App;
use crate::inventory::names::NamesId;

/// How many successful changes are remembered by their key.
const MAX_APPLIED: usize = 32;
/// How long a request waits for the lock.
const LOCK_WAIT: Duration = Duration::from_secs(2);
const LOCK_POLL_INTERVAL: Duration = Duration::from_millis(40);

pub(super) struct Token {
    /// As the row has them.
    pub(super) written: Terms,
    /// In the present names, once [`Self::follow_updates`] has run.
    pub(super) terms: Terms,
    /// By trip: the read that `terms` were translated for, or why there is none.
    pub(super) trips: BTreeMap<String, Result<Arc<pb::GetTripResponse>>>,
    pub(super) row: TokenRow,
}

pub(super) struct TokenRow {
    pub(super) id: String,
    pub(super) api_key_id: String,
    terms: Sealed,
    pub(super) expires_at: Time,
    ended: bool,
    pub(super) generation: u32,
    /// Trip and hold ids.
    holds: Vec<(String, String)>,
    pub(super) places: Vec<StoredPlace>,
    /// Keys and fingerprints, oldest first.
    pub(super) applied: Vec<(String, String)>,
    revision: i64,
    pub(super) locked_by: Option<String>,
    locked_until: Time,
    pub(super) cart_version: u32,
    pub(super) cart_digest: String,
    pub(super) trip_versions: Vec<(String, u64)>,
    pub(super) checkout_version: Option<u32>,
}
row!(TokenRow: id, api_key_id, terms, expires_at, ended, generation, holds, places, applied,
    revision, locked_by, locked_until, cart_version, cart_digest, trip_versions, checkout_version);

/// What the cluster does not know about a place.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct StoredPlace {
    pub(super) id: String,
    pub(super) hold_id: String,
    #[serde(flatten)]
    pub(super) position: Position,
    pub(super) ticket_type: Option<String>,
    /// Whether the cluster chose the seats of the hold.
    pub(super) chosen: bool,
    /// Once the hold is paying or confirmed, this and `ticket_type` take precedence over the terms.
    pub(super) quote: Option<Quote>,
}

/// Where a place was when the row was written, as far as that was known.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Position {
    pub(super) names_id: Option<NamesId>,
    pub(super) seat: Option<String>,
    pub(super) label: Option<String>,
    pub(super) zone: Option<String>,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct Quote {
    pub(super) price: Option<u64>,
}

impl Token {
    /// Returns false if the id exists.
    pub(super) async fn insert(
        app: &App,
        id: &str,
        key: &ApiKey,
        terms: &Terms,
        queue: &QueueTokens,
    ) -> Result<bool> {
        let insert = "INSERT INTO picker_tokens (id, tenant_id, api_key_id, terms, expires_at)
            VALUES ($1, (SELECT tenant_id FROM api_keys WHERE id = $2), $2, $3, $4)
            ON CONFLICT DO NOTHING";
        let sealed = app.store.vault.seal(&to_json(terms));
        let expires_at = Time::now().plus_ms(terms.ttl_ms.into());
        match queue.write(app, id, None, terms, sql!(insert, id, key.id, sealed, expires_at)).await
        {
            // The room may have opened between a request and its retry.
            Err(error) if error.code == Code::QUEUE_REQUIRED => {
                Self::find(app, id).await?.map(|_| false).ok_or(error)
            }
            written => written,
        }
    }

    pub(super) async fn find(app: &App, id: &str) -> Result<Option<Self>> {
        let select = sql!("SELECT * FROM picker_tokens WHERE id = $1", id);
        let Some(row) = select.optional::<TokenRow>(&app.store.reader).await? else {
            return Ok(None);
        };
        let terms = serde_json::from_str(&app.store.vault.open(&row.terms)?);
        let terms: Terms = terms.map_err(Error::internal)?;
        Ok(Some(Self { written: terms.clone(), terms, trips: BTreeMap::new(), row }))
    }

    /// The read in whose names `terms` describe a trip.
    pub(super) fn trip(&self, id: &str) -> Result<Arc<pb::GetTripResponse>> {
        let unread = || Err(Error::internal("the terms of the trip were not translated"));
        self.trips.get(id).cloned().unwrap_or_else(unread)
    }

    /// Saves `written`, unless another request has replaced the terms.
    pub(super) async fn save_written(&mut self, app: &App) -> Result<()> {
        let update = "UPDATE picker_tokens SET terms = $3 WHERE id = $1 AND terms = $2";
        let sealed = app.store.vault.seal(&to_json(&self.written));
        let update = sql!(update, self.row.id, self.row.terms, sealed);
        update.execute(&app.store.writer).await?;
        self.row.terms = sealed;
        Ok(())
    }

    pub(super) async fn reload(&self, app: &App) -> Result<Self> {
        Self::find(app, &self.row.id).await?.ok_or_else(|| Error::not_found("picker token"))
    }

    pub(super) fn is_valid(&self) -> bool {
        !self.row.ended && !self.row.expires_at.has_passed()
    }

    /// The buyer's held, paying and confirmed places that were granted to this token.
    pub(super) async fn holds(&self, app: &App) -> Result<Vec<pb::GetHoldResponse>> {
        let reads = self.row.holds.iter().map(|(trip, hold)| read_hold(app, trip, hold));
        let is_live = |hold: &pb::GetHoldResponse| match hold.state() {
            HoldState::Held | HoldState::Paying => true,
            // A booking can be transferred.
            HoldState::Confirmed => hold.buyer_id == self.terms.buyer_id,
            _ => false,
        };
        Ok(try_join_all(reads).await?.into_iter().flatten().filter(is_live).collect())
    }

    pub(super) fn is_locked(&self) -> bool {
        self.row.locked_by.is_some() && !self.row.locked_until.has_passed()
    }

    /// Pauses and reads the row again. Fails if the request, begun at `started`, has waited enough.
    pub(super) async fn wait(&self, app: &App, started: Instant) -> Result<Self> {
        if started.elapsed() > LOCK_WAIT {
            return Err(in_flight());
        }
        tokio::time::sleep(LOCK_POLL_INTERVAL).await;
        self.reload(app).await
    }

    /// Waits for a running change.
    pub(super) async fn unlocked(mut self, app: &App, started: Instant) -> Result<Self> {
        while self.is_locked() {
            self = self.wait(app, started).await?;
        }
        Ok(self)
    }

    /// Takes the lock, and replaces the lists of holds and places.
    pub(super) async fn lock(
        &self,
        app: &App,
        fingerprint: &str,
        until: Time,
        holds: Vec<(String, String)>,
        places: Vec<StoredPlace>,
    ) -> Result<bool> {
        let update = "UPDATE picker_tokens
            SET revision = revision + 1, locked_by = $3, locked_until = $4, holds = $5, places = $6
            WHERE id = $1 AND revision = $2";
        let TokenRow { id, revision, .. } = &self.row;
        let update = sql!(update, id, revision, fingerprint, until, holds, places);
        Ok(update.execute(&app.store.writer).await? == 1)
    }

    /// `applied` is the key of the change, if it succeeded.
    pub(super) async fn unlock(
        &self,
        app: &App,
        fingerprint: &str,
        applied: Option<&str>,
    ) -> Result<()> {
        let update = "UPDATE picker_tokens SET locked_by = NULL, applied = $3
            WHERE id = $1 AND locked_by = $2";
        let applied = self.applied_with(applied, fingerprint);
        sql!(update, self.row.id, fingerprint, applied).execute(&app.store.writer).await.map(drop)
    }

    /// Records a change that sends nothing to the cluster, and so needs no lock.
    pub(super) async fn save_places(
        &self,
        app: &App,
        fingerprint: &str,
        key: &str,
        places: Vec<StoredPlace>,
    ) -> Result<bool> {
        let update = "UPDATE picker_tokens
            SET revision = revision + 1, locked_by = NULL, places = $3, applied = $4
            WHERE id = $1 AND revision = $2";
        let applied = self.applied_with(Some(key), fingerprint);
        let update = sql!(update, self.row.id, self.row.revision, places, applied);
        Ok(update.execute(&app.store.writer).await? == 1)
    }

    fn applied_with(&self, key: Option<&str>, fingerprint: &str) -> Vec<(String, String)> {
        let mut all = self.row.applied.clone();
        all.extend(key.map(|key| (key.to_owned(), fingerprint.to_owned())));
        all.drain(..all.len().saturating_sub(MAX_APPLIED));
        all
    }

    /// Gives the next version to the cart with this digest. It leaves `revision` as it is, so that
    /// reads do not make changes start again.
    pub(super) async fn save_version(
        &mut self,
        app: &App,
        digest: &str,
        trip_versions: Vec<(String, u64)>,
    ) -> Result<bool> {
        let update = "UPDATE picker_tokens
            SET cart_version = cart_version + 1, cart_digest = $4, trip_versions = $5
            WHERE id = $1 AND revision = $2 AND cart_version = $3";
        let TokenRow { id, revision, cart_version, .. } = &self.row;
        let update = sql!(update, id, revision, cart_version, digest, trip_versions);
        let is_saved = update.execute(&app.store.writer).await? == 1;
        self.row.cart_version += u32::from(is_saved);
        Ok(is_saved)
    }

    pub(super) async fn freeze(&mut self, app: &App, places: Vec<StoredPlace>) -> Result<bool> {
        let update = "UPDATE picker_tokens
            SET revision = revision + 1, checkout_version = $3, places = $4
            WHERE id = $1 AND revision = $2 AND cart_version = $3";
        let update = sql!(update, self.row.id, self.row.revision, self.row.cart_version, places);
        self.row.checkout_version = Some(self.row.cart_version);
        Ok(update.execute(&app.store.writer).await? == 1)
    }

    /// Starts a new lifetime under `key` and `terms`, and saves the row's `places`.
    pub(super) async fn renew(
        &self,
        app: &App,
        key: &ApiKey,
        terms: &Terms,
        checkout_version: Option<u32>,
        queue: &QueueTokens,
    ) -> Result<bool> {
        let update = "UPDATE picker_tokens
            SET revision = revision + 1, generation = generation + ended, ended = 0,
                api_key_id = $3, tenant_id = (SELECT tenant_id FROM api_keys WHERE id = $3),
                terms = $4, expires_at = $5, checkout_version = $6, places = $7
            WHERE id = $1 AND revision = $2";
        let sealed = app.store.vault.seal(&to_json(terms));
        let expires_at = Time::now().plus_ms(terms.ttl_ms.into());
        let TokenRow { id, revision, places, .. } = &self.row;
        let update =
            sql!(update, id, revision, key.id, sealed, expires_at, checkout_version, places);
        queue.write(app, id, Some(&self.terms), terms, update).await
    }

    /// Refuses further changes, and waits for a running one.
    pub(super) async fn end(&self, app: &App) -> Result<Self> {
        let update = "UPDATE picker_tokens SET ended = 1, revision = revision + 1 WHERE id = $1";
        sql!(update, self.row.id).execute(&app.store.writer).await?;
        self.reload(app).await?.unlocked(app, Instant::now()).await
    }
}

async fn read_hold(app: &App, trip_id: &str, hold: &str) -> Result<Option<pb::GetHoldResponse>> {
    let trip: TripId = trip_id.parse()?;
    app.cluster.find_hold(&trip, hold.parse()?).await
}

pub(super) fn in_flight() -> Error {
    Code::IDEMPOTENCY_IN_FLIGHT.error("a change of the selection is still running; retry shortly")
}

pub(super) fn ms_until(time: Time) -> u64 {
    (time.0 - Time::now().0).try_into().unwrap_or(0)
}
