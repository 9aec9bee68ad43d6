//! `Changes`: watching a trip.

use actors::feed::TripState;
use actors::ids::TripId;
use actors::seat_map::{ChangeKind, SeatMap, Span};
use actors::shard::{ReadFailure, ShardHandle};
use actors::watch::WatchEvent;
use futures::StreamExt as _;
use futures::stream::BoxStream;
use proto::ids::ShardId;
use proto::pb::changes_server::Changes;
use proto::pb::watch_response::Event;
use proto::pb::{self, Problem};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};

use crate::state::{NodeState, closed};
use crate::wire;

/// Serves `seatgrid.v1.Changes`.
pub(crate) struct ChangesService {
    node: NodeState,
}

impl ChangesService {
    pub(crate) fn new(node: NodeState) -> Self {
        Self { node }
    }
}

#[tonic::async_trait]
impl Changes for ChangesService {
    type WatchStream = BoxStream<'static, Result<pb::WatchResponse, Status>>;

    async fn watch(
        &self,
        request: Request<pb::WatchRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        let request = request.into_inner();
        let trip = wire::trip_id(&request.trip_id).map_err(Problem::into_status)?;
        let handle = &self.node.shards.of(&trip).handle;
        let shard = handle.shard();
        let events = subscribe(handle, &trip, &request).await;
        let events =
            events.map_err(|failure| self.node.read_problem(shard, failure).into_status())?;
        let events = events.map(move |event| encode(event, &trip, shard));
        let closing = closed(self.node.closing.clone());
        Ok(Response::new(events.take_until(closing).boxed()))
    }
}

/// Starts the watch. Changes that have left the shard's journal are taken from the feed.
async fn subscribe(
    handle: &ShardHandle,
    trip: &TripId,
    request: &pb::WatchRequest,
) -> Result<BoxStream<'static, WatchEvent>, ReadFailure> {
    let is_outdated = request.incarnation != 0
        && handle.read(trip.clone(), true, SeatMap::opened_at).await?.packed()
            != request.incarnation;
    let has = Some(request.from_version).filter(|&version| version > 0 && !is_outdated);
    let mut events = handle.watch(trip.clone(), has).await?;
    let mut first = Vec::from_iter(events.try_recv().ok());
    if let ([WatchEvent::Snapshot(map)], Some(has)) = (&first[..], has)
        && let Ok(missed) = handle.recent_changes(TripState::of(trip.clone(), map), has).await
        && missed.first().is_some_and(|change| change.version - 1 == has)
        && missed.iter().all(|change| change.kind != ChangeKind::Updated)
    {
        first = missed
            .into_iter()
            .map(|change| WatchEvent::Change(change, map.trip().layout.clone()))
            .collect();
    }
    Ok(futures::stream::iter(first).chain(ReceiverStream::new(events)).boxed())
}

fn encode(event: WatchEvent, trip: &TripId, shard: ShardId) -> Result<pb::WatchResponse, Status> {
    let event = match event {
        WatchEvent::Snapshot(map) => {
            let view = wire::trip_view(&map, trip, shard, Span::Whole, 0..u32::MAX);
            Event::Snapshot(view.map_err(Problem::into_status)?)
        }
        WatchEvent::Change(change, layout) => Event::Change(wire::change(&change, shard, &layout)),
    };
    Ok(pb::WatchResponse { event: Some(event) })
}
