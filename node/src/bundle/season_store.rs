//! The definitions of seasons, in the key-value space of the metadata group.
//!
//! Reads use the local copy. A write waits for the other nodes, so that its client can read it
//! anywhere. A node that has just started, or lacks a season, first catches up with the group.
//!
//! A tenant neither finds nor changes a season that has a foreign trip.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use prost::Message as _;
use proto::pb::{self, Code, Problem};
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

use super::season_limits::{KEY_PREFIX, check_room, check_share};
use crate::keyed_lock::KeyedLock;
use crate::metadata::{Metadata, ProposeError, State, Transaction};
use crate::peers::Peers;
use crate::placement::map;
use crate::security::{Tenant, scope};
use crate::wire::holds::fill_page;
use crate::wire::query::page_size;
use crate::wire::season::check_trips;

/// How long a tenant's write is repeated while its writes through other nodes come first.
const CONFLICT_TIMEOUT: Duration = Duration::from_secs(2);

/// How long a write waits for another node.
const PUBLISH_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) struct SeasonStore {
    /// The local node id.
    node: u64,
    metadata: Metadata,
    peers: Arc<Peers>,
    /// When the last successful catch-up began.
    caught_up_to: parking_lot::Mutex<Option<Instant>>,
    /// Lets concurrent reads share a catch-up.
    catching_up: Mutex<()>,
    /// By tenant, held during its write.
    writing: KeyedLock,
}

impl SeasonStore {
    pub(crate) fn new(node: u64, metadata: Metadata, peers: Arc<Peers>) -> Self {
        Self {
            node,
            metadata,
            peers,
            caught_up_to: Default::default(),
            catching_up: Mutex::default(),
            writing: KeyedLock::default(),
        }
    }

    pub(crate) async fn get(&self, name: &str) -> Result<pb::Season, Problem> {
        let key = key(name);
        if let Some(stored) = self.state().await?.get(&key) {
            return decode_own(stored);
        }
        let state = self.catch_up().await?;
        decode_own(state.get(&key).ok_or_else(|| Problem {
            field: "name".into(),
            ..Problem::new(Code::UnknownSeason, format!("there is no season {name}"))
        })?)
    }

    /// A page of the seasons with a prefix. A page token is the name of the last season.
    pub(crate) async fn list(
        &self,
        request: &pb::ListSeasonsRequest,
    ) -> Result<pb::ListSeasonsResponse, Problem> {
        let state = self.state().await?;
        let size = page_size(request.page_size);
        let prefix = key(&request.prefix);
        let after = key(&request.page_token);
        let stored = state.scan(&prefix).filter(|(key, _)| *key > after.as_str());
        let reach = scope::reach();
        let is_hidden = |season: &pb::Season| !season.trip_ids.iter().all(|trip| reach.has(trip));
        let found = stored.map(|(_, season)| decode(season));
        let found = found.filter(|season| !season.as_ref().is_ok_and(is_hidden)).take(size + 1);
        let found = found.collect::<Result<Vec<_>, _>>()?;
        let count = found.len();
        let seasons = fill_page(found.into_iter().take(size));
        let last = seasons.last().filter(|_| seasons.len() < count);
        let next_page_token = last.map(|season| season.name.clone()).unwrap_or_default();
        Ok(pb::ListSeasonsResponse { seasons, next_page_token })
    }

    pub(crate) async fn set(&self, season: &pb::Season) -> Result<(), Problem> {
        self.write(Write { key: key(&season.name), value: Some(encode(season)), if_value: None })
            .await
    }

    /// Fails with `UNAVAILABLE` if the season has changed since it was read.
    pub(crate) async fn add_trip(
        &self,
        mut season: pb::Season,
        trip: &str,
    ) -> Result<pb::Season, Problem> {
        let if_value = Some(encode(&season));
        season.trip_ids.push(trip.to_owned());
        check_trips(&season.trip_ids)?;
        self.write(Write { key: key(&season.name), value: Some(encode(&season)), if_value })
            .await?;
        Ok(season)
    }

    /// The other seasons that have one of its trips.
    pub(crate) async fn overlapping(
        &self,
        season: &pb::Season,
    ) -> Result<Vec<pb::Season>, Problem> {
        let state = self.state().await?;
        let all = state.scan(KEY_PREFIX).map(|(_, stored)| decode(stored));
        let others = all
            .collect::<Result<Vec<_>, _>>()?
            .into_iter()
            .filter(|other| other.name != season.name);
        Ok(others
            .filter(|it| it.trip_ids.iter().any(|trip| season.trip_ids.contains(trip)))
            .collect())
    }

    pub(crate) async fn delete(&self, name: &str) -> Result<(), Problem> {
        self.write(Write { key: key(name), value: None, if_value: None }).await
    }

    async fn write(&self, write: Write) -> Result<(), Problem> {
        let cluster = self.metadata.adopted_map()?;
        match scope::tenant()? {
            Some(tenant) => self.commit_for(&tenant, &write).await?,
            None => {
                let transaction = write.transaction(&*self.state().await?)?;
                self.metadata.transact(transaction).await?;
            }
        }
        let index = self.metadata.state().index;
        let mut waits = Vec::new();
        for member in map::present(&cluster).filter(|member| member.node_id != self.node) {
            let Some(client) = self.peers.client(member.node_id) else { continue };
            let request = pb::AwaitMetadataRequest { index };
            let applied = async move { client.parts().await_metadata(request).await };
            waits.push(timeout(PUBLISH_TIMEOUT, applied));
        }
        // The write stands even if a node cannot be reached.
        join_all(waits).await;
        Ok(())
    }

    /// Commits `write` only if neither the season nor the tenant's usage has changed since its check.
    async fn commit_for(&self, tenant: &Tenant, write: &Write) -> Result<(), Problem> {
        let _turn = self.writing.lock(tenant.settings.name.clone()).await;
        let revision_key = tenant.seasons_revision_key();
        let deadline = Instant::now() + CONFLICT_TIMEOUT;
        let mut is_no_op = true;
        loop {
            let state = self.state().await?;
            let old = state.get(&write.key);
            // Every attempt must agree, because a later one may see the effect of an earlier one.
            is_no_op &= old == write.value.as_ref();
            old.map(decode_own).transpose()?;
            if write.if_value.as_ref().is_some_and(|value| Some(value) != old) {
                return Err(ProposeError::Conflict.into());
            }
            let transaction = write.transaction(&state)?;
            if let Some(value) = &write.value {
                check_share(&state, &key(&tenant.settings.prefix), &write.key, value)?;
            }
            let revision = Bytes::copy_from_slice(&rand::random::<[u8; 8]>());
            let transaction = transaction
                .expect(&write.key, old.cloned())
                .expect(&revision_key, state.get(&revision_key).cloned())
                .put(&revision_key, revision);
            match self.metadata.transact(transaction).await {
                Err(ProposeError::Conflict) if Instant::now() < deadline => {}
                result => break result?,
            }
        }
        if is_no_op {
            scope::mark_no_op();
        }
        Ok(())
    }

    async fn state(&self) -> Result<Arc<State>, Problem> {
        let state = self.metadata.state();
        if !state.is_adopted() {
            return self.catch_up().await;
        }
        let is_first_read = self.caught_up_to.lock().is_none();
        if is_first_read && self.metadata.live_leader().is_some() {
            return Ok(self.catch_up().await.unwrap_or(state));
        }
        Ok(state)
    }

    /// The state with every write that was complete before this call.
    async fn catch_up(&self) -> Result<Arc<State>, Problem> {
        self.metadata.adopted_map()?;
        if self.metadata.live_leader().is_none() {
            let why = "this node cannot look up seasons until it has reached the metadata group";
            return Err(Problem::new(Code::Unavailable, why));
        }
        let asked_at = Some(Instant::now());
        let _turn = self.catching_up.lock().await;
        if *self.caught_up_to.lock() <= asked_at {
            let began_at = Instant::now();
            self.metadata.catch_up().await?;
            *self.caught_up_to.lock() = Some(began_at);
        }
        Ok(self.metadata.state())
    }
}

/// A change to one season.
struct Write {
    key: String,
    /// `None` deletes the season.
    value: Option<Bytes>,
    /// What the season must be now, if that matters.
    if_value: Option<Bytes>,
}

impl Write {
    /// Concurrent writes can exceed the cluster's limits slightly.
    fn transaction(&self, state: &State) -> Result<Transaction, Problem> {
        let mut transaction = Transaction::default();
        if self.if_value.is_some() {
            transaction = transaction.expect(&self.key, self.if_value.clone());
        }
        let Some(value) = &self.value else { return Ok(transaction.delete(&self.key)) };
        check_room(state, &self.key, value)?;
        Ok(transaction.put(&self.key, value.clone()))
    }
}

fn encode(season: &pb::Season) -> Bytes {
    season.encode_to_vec().into()
}

/// Fails if the caller is a tenant that does not own all the trips.
fn decode_own(stored: &Bytes) -> Result<pb::Season, Problem> {
    let season = decode(stored)?;
    scope::check_season(&season)?;
    Ok(season)
}

fn key(name: &str) -> String {
    format!("{KEY_PREFIX}{name}")
}

fn decode(stored: &Bytes) -> Result<pb::Season, Problem> {
    let damaged = |_| Problem::new(Code::Internal, "a stored season is damaged; set it again");
    pb::Season::decode(&stored[..]).map_err(damaged)
}
