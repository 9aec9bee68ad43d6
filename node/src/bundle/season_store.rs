//! The definitions of seasons, in the key-value space of the metadata group.
//!
//! Reads use the local copy. A write waits for the other nodes, so that its client can read it
//! anywhere. A node that has just started, or lacks a season, first catches up with the group.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use prost::Message as _;
use proto::pb::{self, Code, Problem};
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

use crate::metadata::{Metadata, State, Transaction};
use crate::peers::Peers;
use crate::placement::map;
use crate::wire::holds::fill_page;
use crate::wire::query::page_size;
use crate::wire::season::check_trips;

pub(crate) const KEY_PREFIX: &str = "season/";

/// Maximum seasons in a cluster, and their total size. Tokens and tenants share the space.
const MAX_SEASONS: usize = 4_096;
const MAX_SEASONS_BYTES: usize = 2 << 20;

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
}

impl SeasonStore {
    pub(crate) fn new(node: u64, metadata: Metadata, peers: Arc<Peers>) -> Self {
        Self {
            node,
            metadata,
            peers,
            caught_up_to: Default::default(),
            catching_up: Mutex::default(),
        }
    }

    pub(crate) async fn get(&self, name: &str) -> Result<pb::Season, Problem> {
        let key = key(name);
        if let Some(stored) = self.state().await?.get(&key) {
            return decode(stored);
        }
        let state = self.catch_up().await?;
        decode(state.get(&key).ok_or_else(|| Problem {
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
        let found = stored.take(size + 1).map(|(_, season)| decode(season));
        let found = found.collect::<Result<Vec<_>, _>>()?;
        let count = found.len();
        let seasons = fill_page(found.into_iter().take(size));
        let last = seasons.last().filter(|_| seasons.len() < count);
        let next_page_token = last.map(|season| season.name.clone()).unwrap_or_default();
        Ok(pb::ListSeasonsResponse { seasons, next_page_token })
    }

    /// Concurrent writes can exceed the limits slightly.
    pub(crate) async fn set(&self, season: &pb::Season) -> Result<(), Problem> {
        let key = key(&season.name);
        let value = Bytes::from(season.encode_to_vec());
        check_room(&*self.state().await?, &key, &value)?;
        self.write(Transaction::default().put(key, value)).await
    }

    /// Fails with `UNAVAILABLE` if the season has changed since it was read.
    pub(crate) async fn add_trip(
        &self,
        mut season: pb::Season,
        trip: &str,
    ) -> Result<pb::Season, Problem> {
        let key = key(&season.name);
        let old = Bytes::from(season.encode_to_vec());
        season.trip_ids.push(trip.to_owned());
        check_trips(&season.trip_ids)?;
        let value = Bytes::from(season.encode_to_vec());
        check_room(&*self.state().await?, &key, &value)?;
        self.write(Transaction::default().expect(key.clone(), Some(old)).put(key, value)).await?;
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
        self.write(Transaction::default().delete(key(name))).await
    }

    async fn write(&self, transaction: Transaction) -> Result<(), Problem> {
        let cluster = self.metadata.adopted_map()?;
        self.metadata.transact(transaction).await?;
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

fn key(name: &str) -> String {
    format!("{KEY_PREFIX}{name}")
}

fn decode(stored: &Bytes) -> Result<pb::Season, Problem> {
    let damaged = |_| Problem::new(Code::Internal, "a stored season is damaged; set it again");
    pb::Season::decode(&stored[..]).map_err(damaged)
}

fn check_room(state: &State, key: &str, value: &Bytes) -> Result<(), Problem> {
    let all = state.scan(KEY_PREFIX).filter(|(other, _)| *other != key).chain([(key, value)]);
    let sizes: Vec<_> = all.map(|(key, value)| key.len() + value.len()).collect();
    if sizes.len() <= MAX_SEASONS && sizes.iter().sum::<usize>() <= MAX_SEASONS_BYTES {
        return Ok(());
    }
    let why = format!(
        "a cluster has at most {MAX_SEASONS} seasons of {MAX_SEASONS_BYTES} bytes in all; delete \
         past seasons"
    );
    Err(Problem::new(Code::TooLarge, why))
}
