//! `Changes`: watching a trip.

use std::sync::Arc;
use std::task::{Context, Poll};

use actors::feed::TripState;
use actors::ids::{Timestamp, TripId};
use actors::seat_map::{ChangeKind, SeatMap, Span};
use actors::shard::{ReadFailure, ShardHandle};
use actors::watch::TripEvent;
use futures::stream::{self, BoxStream};
use futures::{StreamExt as _, TryStreamExt as _};
use proto::ids::ShardId;
use proto::metadata::HISTORY_KEY;
use proto::pb::changes_server::Changes;
use proto::pb::watch_response::Event;
use proto::pb::{self, Code, Problem};
use proto::problem::PROBLEM_KEY;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};

use super::backend::Backend;
use super::forward::{Call, CallKind, Forwarder};
use super::local::copy_bytes;
use super::progress::with_marks;
use crate::call_memory::{self, stream_response};
use crate::history::Histories;
use crate::net::closed;
use crate::peers::Client;
use crate::shards::{LocalShard, ShardTable};
use crate::wire;

type Events = BoxStream<'static, Result<pb::WatchResponse, Status>>;

/// Serves `seatgrid.v1.Changes`.
pub(crate) struct ChangesService {
    node: Backend,
    forwarder: Forwarder,
    history: Arc<Histories>,
}

impl ChangesService {
    pub(crate) fn new(node: Backend, history: Arc<Histories>) -> Self {
        Self { forwarder: Forwarder::new(node.clone()), node, history }
    }

    async fn watch_local(&self, request: pb::WatchRequest) -> Result<Events, Problem> {
        let table = self.node.shards.clone();
        let trip = wire::trip_id(&request.trip_id)?;
        let shard = table.shard_of(&trip);
        let local = table.readable(shard)?;
        if local.is_cut_off() {
            return Err(table.cut_off_problem(shard));
        }
        let start = starting_point(&local.handle, &trip, &request).await;
        let (has, snapshot_bytes) = start.map_err(|failure| table.read_problem(shard, failure))?;
        call_memory::reserve(snapshot_bytes)?;
        let events = subscribe(&local.handle, &trip, has).await;
        let events = events.map_err(|failure| table.read_problem(shard, failure))?;
        let node = self.node.clone();
        let marked = Arc::clone(&local);
        let events = events.map(move |it| encode(it, &trip, shard, request.owners, node.now()));
        let events = until_stale(events.boxed(), local, table);
        Ok(with_marks(events, request.progress_ms, move || marked.is_current()))
    }

    /// Redirects to the shard's leader, unless that is this node or there is none.
    async fn watch_as_leader(&self, request: pb::WatchRequest) -> Result<Events, Problem> {
        let table = &self.node.shards;
        let shard = table.shard_of(&wire::trip_id(&request.trip_id)?);
        match table.live_leader(shard).filter(|&leader| leader != self.node.shards.node()) {
            None => self.watch_local(request).await,
            leader => Err(wire::not_leader(table.hint(shard, leader))),
        }
    }
}

#[tonic::async_trait]
impl Changes for ChangesService {
    type WatchStream = Events;

    async fn watch(&self, request: Request<pb::WatchRequest>) -> Result<Response<Events>, Status> {
        let body = request.get_ref();
        let call = self.forwarder.call(CallKind::StaleRead, &body.trip_id, &request)?;
        let local = |body| self.watch_local(body);
        let mut events = self.forwarder.run(call, body.clone(), local, watch_remote).await;
        // Clients do not retry this error, and a follower may not have applied the opening yet.
        if events.as_ref().is_err_and(|problem| problem.code() == Code::TripNotFound) {
            let call = Call::new(CallKind::Read, call.shard, &request);
            let local = |body| self.watch_as_leader(body);
            events = self.forwarder.run(call, body.clone(), local, watch_remote).await;
        }
        let closing = closed(self.node.closing.clone());
        let events = events.map_err(Problem::into_status)?;
        let mut response = stream_response(events.take_until(closing).boxed());
        response.metadata_mut().insert(HISTORY_KEY, self.history.id().into());
        Ok(response)
    }
}

/// Ends `events` with an error once the replica is cut off or removed. A plain end would mean that
/// the trip is gone.
fn until_stale(mut events: Events, local: Arc<LocalShard>, table: ShardTable) -> Events {
    let shard = local.handle.shard();
    let watched = Arc::clone(&local);
    let mut cut_off = Box::pin(async move { watched.cut_off().await });
    let mut has_failed = false;
    let next = move |cx: &mut Context<'_>| {
        let problem = match events.poll_next_unpin(cx) {
            _ if has_failed => return Poll::Ready(None),
            Poll::Ready(None) if local.is_removed() => table.not_here(shard),
            Poll::Pending if cut_off.as_mut().poll(cx).is_ready() => table.cut_off_problem(shard),
            polled => return polled,
        };
        has_failed = true;
        Poll::Ready(Some(Err(problem.into_status())))
    };
    stream::poll_fn(next).boxed()
}

/// Relays the watch of another node.
async fn watch_remote(
    to: Client,
    request: Request<pb::WatchRequest>,
) -> Result<Response<Events>, Status> {
    let retryable = |status: Status| {
        if status.metadata().contains_key(PROBLEM_KEY) {
            return Problem::from_status(&status).into_status();
        }
        let message = "lost the connection to the trip's replica; resume from the last version";
        Problem::new(Code::Unavailable, message).into_status()
    };
    Ok(to.changes().watch(request).await?.map(|events| events.map_err(retryable).boxed()))
}

/// The version that the watcher has of this trip, and the memory of a snapshot if it needs one.
async fn starting_point(
    handle: &ShardHandle,
    trip: &TripId,
    request: &pb::WatchRequest,
) -> Result<(Option<u64>, usize), ReadFailure> {
    let pb::WatchRequest { incarnation, from_version, .. } = *request;
    let read = move |map: &SeatMap| {
        let is_outdated = incarnation != 0 && map.opened_at().packed() != incarnation;
        let has = Some(from_version).filter(|&version| version > 0 && !is_outdated);
        let resumes = has.is_some_and(|has| map.changes_since(has).is_some());
        (has, if resumes { 0 } else { copy_bytes(map) })
    };
    handle.read(trip.clone(), true, read).await
}

/// Starts the watch. Changes that have left the shard's journal are taken from the feed.
async fn subscribe(
    handle: &ShardHandle,
    trip: &TripId,
    has: Option<u64>,
) -> Result<BoxStream<'static, TripEvent>, ReadFailure> {
    let mut events = handle.watch_events(trip.clone(), has).await?;
    let mut first = Vec::from_iter(events.try_recv().ok());
    if let ([TripEvent::Snapshot(map)], Some(has)) = (&first[..], has)
        && let Ok(missed) = handle.recent_feed(TripState::of(trip.clone(), map), has).await
        && missed.first().is_some_and(|one| one.change.version - 1 == has)
        && missed.iter().all(|one| one.change.kind != ChangeKind::Updated)
    {
        first = missed
            .into_iter()
            .map(|one| TripEvent::Change(one.change, one.owner, map.trip().layout.clone()))
            .collect();
    }
    Ok(stream::iter(first).chain(ReceiverStream::new(events)).boxed())
}

fn encode(
    event: TripEvent,
    trip: &TripId,
    shard: ShardId,
    with_owners: bool,
    now: Timestamp,
) -> Result<pb::WatchResponse, Status> {
    let event = match event {
        TripEvent::Snapshot(map) => {
            let view = wire::trip_view(&map, trip, shard, Span::Whole, 0..u32::MAX, Some(now));
            let owners = if with_owners { wire::owners(&map) } else { Vec::new() };
            Event::Snapshot(pb::GetTripResponse { owners, ..view.map_err(Problem::into_status)? })
        }
        TripEvent::Change(change, owner, layout) => {
            Event::Change(wire::with_owner(wire::change(&change, shard, &layout), owner))
        }
        _ => return Err(Problem::new(Code::Internal, "unknown kind of watch event").into_status()),
    };
    Ok(pb::WatchResponse { event: Some(event), progress: false })
}
