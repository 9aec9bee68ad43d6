//! Reads the states of a trip's seats. The seats themselves are listed once per layout.

use std::sync::Arc;
use std::time::Duration;

use base::cache::Cache;
use base::cluster::Cluster;
use base::error::Result;
use bytes::Bytes;
use client_sdk::ids::{Legs, TripId};
use client_sdk::{TripView, pb};

use super::seat_map;

/// Bounds the lists at roughly 150 MB. One counts as its seats plus `LIST_WEIGHT`.
const MAX_SEATS: u64 = 1_000_000;
const LIST_WEIGHT: u32 = 4;
const TTL: Duration = Duration::from_secs(600);

#[derive(Default)]
struct SeatList {
    /// Without their states.
    seats: Vec<pb::SeatInfo>,
    /// The layout's id in the cluster.
    source: String,
    /// The layout's id in the HTTP API.
    id: String,
}

#[derive(Default)]
pub struct Seats {
    list: Arc<SeatList>,
    states: Vec<pb::SeatState>,
}

impl Seats {
    /// Without their states.
    pub fn layout(&self) -> &[pb::SeatInfo] {
        &self.list.seats
    }

    pub(crate) fn layout_id(&self) -> &str {
        &self.list.id
    }

    pub(super) fn states(&self) -> &[pb::SeatState] {
        &self.states
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = (&pb::SeatInfo, &mut pb::SeatState)> {
        self.list.seats.iter().zip(&mut self.states)
    }

    pub(super) fn to_wire(&self) -> Vec<pb::SeatInfo> {
        let seats = self.layout().iter().zip(&self.states);
        seats.map(|(seat, &state)| pb::SeatInfo { state: state.into(), ..seat.clone() }).collect()
    }
}

pub(super) struct SeatReader {
    pub(super) cluster: Cluster,
    /// The latest of each trip.
    lists: Cache<Arc<SeatList>>,
}

impl SeatReader {
    pub(super) fn new(cluster: Cluster) -> Self {
        let weight = |list: &Arc<SeatList>| LIST_WEIGHT + list.seats.len() as u32;
        Self { cluster, lists: Cache::weighted(MAX_SEATS, Some(TTL), weight) }
    }

    /// The response itself has no seats.
    pub(super) async fn read(
        &self,
        id: &TripId,
        view: TripView,
    ) -> Result<(pb::GetTripResponse, Seats)> {
        if !view.seats {
            return Ok((self.cluster.call(id, |it| it.trip(id, view)).await?, Seats::default()));
        }
        if let Some(list) = self.lists.get(id.as_str()).await {
            let trip = self.read_states(id, view.legs, false).await?;
            if trip.layout_id == list.source {
                let state = |byte| pb::SeatState::try_from(i32::from(byte)).unwrap_or_default();
                let states = trip.seat_states.iter().copied().map(state).collect();
                return Ok((trip, Seats { list, states }));
            }
        }
        let mut trip = self.read_states(id, view.legs, true).await?;
        let mut seats = std::mem::take(&mut trip.seats);
        let states = seats.iter().map(pb::SeatInfo::state).collect();
        seats.iter_mut().for_each(|seat| seat.set_state(pb::SeatState::Unspecified));
        // It shares the buffer of the whole message.
        trip.seat_states = Bytes::new();
        let source = trip.layout_id.clone();
        let list = Arc::new(SeatList { id: seat_map::layout_id(&seats), seats, source });
        self.lists.insert(id.to_string(), list.clone()).await;
        Ok((trip, Seats { list, states }))
    }

    async fn read_states(
        &self,
        id: &TripId,
        legs: Option<Legs>,
        seats: bool,
    ) -> Result<pb::GetTripResponse> {
        let view = TripView { seats, legs, stale: false };
        self.cluster.call(id, |client| client.trip_with_states(id, view)).await
    }
}
