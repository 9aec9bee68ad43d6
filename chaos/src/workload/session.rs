//! Session reads: reads on any replica that must include an acknowledged command.
//!
//! Each read follows an enquiry with the same position, which a passive trip answers from its
//! summary. The read activates the trip, and compares the two. The enquiry also checks the
//! staleness that the replica claims.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use actors::ids::{BuyerId, HoldId, LogPosition, ShardId, TripId};
use actors::request::Answer;
use actors::seat_map::{
    Command, CommandBody, Enquiry, EnquiryAnswer, HoldQuantity, HoldState, Reply, SeatMap, Span,
    ZoneRef,
};
use actors::shard::{
    EnquiryFailure, EnquiryItem, EnquiryOutcome, ReadFailure, Recency, SessionFailure, ShardHandle,
};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout};

use super::call::{Client, IdUse};
use super::request::unary;
use crate::invariant::{Observation, SessionAnswer};
use crate::oracle::Called;
use crate::trips::{STANDING, TTL_MIN_MS, coach, trip_id};

/// Above the trip numbers of plans and scenarios.
const FIRST_TRIP: u64 = 100_000;

const READ_TIMEOUT: Duration = Duration::from_secs(2);

/// The longest pause of a [`SessionReader`] between two visits.
const PAUSE_MS: u64 = 600;

/// A command that has succeeded.
#[derive(Clone, Debug)]
pub(crate) struct Acknowledged {
    pub(crate) trip: TripId,
    pub(crate) position: LogPosition,
    /// When the client got the reply.
    at: Instant,
    /// The booking that it has confirmed, which nobody may cancel.
    booking: Option<HoldId>,
}

impl Acknowledged {
    fn is_in(&self, map: &SeatMap) -> bool {
        let is_sold = |hold| map.view().hold(hold).is_some_and(|it| it.state == HoldState::Sold);
        map.position() >= self.position && self.booking.is_none_or(is_sold)
    }
}

impl Client {
    /// Makes a call with a unique id; `None` unless it succeeds.
    pub(crate) async fn call_for_position(
        &mut self,
        trip: &TripId,
        body: CommandBody,
    ) -> Option<Acknowledged> {
        let command = Command { id: self.new_id(), body };
        let (_, decision) = self.make(trip, command, IdUse::Fresh).await;
        let (Answer::Decided { outcome: Ok(reply), position, .. }, _) = decision? else {
            return None;
        };
        let booking = match reply {
            Reply::Confirmed { hold, .. } => Some(hold),
            _ => None,
        };
        Some(Acknowledged { trip: trip.clone(), position, at: Instant::now(), booking })
    }

    /// Sends one session read to `node`; `None` if its replica cannot serve it. Unlike a real node,
    /// a replica that is cut off tries too, which is the harder case.
    pub(crate) async fn session_read(
        &self,
        node: u64,
        command: &Acknowledged,
    ) -> Option<SessionAnswer> {
        let world = self.world();
        let shard = self.shard(&command.trip);
        let (_, endpoint) = world.network.at(node)?;
        let leads = endpoint.replicas[shard.get() as usize].status().leadership.leads;
        let work = |handle| {
            let claims_command = world.network.at(node).is_some_and(|(_, endpoint)| {
                endpoint.replicas[shard.get() as usize].is_within_staleness(command.at.elapsed())
            });
            read_replica(handle, leads, claims_command, command.clone())
        };
        let response = timeout(READ_TIMEOUT, unary(world, node, false, shard, work)).await;
        let Ok(Ok(Some(answer))) = response else { return None };
        let Acknowledged { ref trip, position, .. } = *command;
        world.trace.line(format_args!("node {node} reads {trip} after {position}: {answer:?}"));
        world.oracle.observe(&Observation::SessionRead { node, trip, position, answer });
        Some(answer)
    }
}

/// `claims_command` says that the replica would serve a maximum staleness of the command's age.
async fn read_replica(
    handle: ShardHandle,
    leads: bool,
    claims_command: bool,
    command: Acknowledged,
) -> Option<SessionAnswer> {
    let trip = command.trip.clone();
    let position = command.position;
    if !leads {
        handle.await_position(position).await;
    }
    // A shard that is halted or replays its log reports no position.
    let is_behind = |included| included != LogPosition::default() && included < position;
    let answer = match enquire(&handle, &command).await {
        Some(outcome) if claims_command && is_behind(outcome.position) => {
            return Some(SessionAnswer::TooStale);
        }
        Some(EnquiryOutcome { result: Ok(answer), .. }) => Some(answer),
        Some(EnquiryOutcome {
            result: Err(EnquiryFailure::Read(ReadFailure::NotFound)), ..
        }) => {
            return Some(SessionAnswer::Lacks);
        }
        _ => None,
    };
    let read = move |map: &SeatMap| command.is_in(map) && answer.is_none_or(|it| agrees(&it, map));
    match handle.read_after(trip, position, read).await {
        Ok(true) => Some(SessionAnswer::Includes),
        Ok(false) | Err(SessionFailure::Read(ReadFailure::NotFound)) => Some(SessionAnswer::Lacks),
        Err(SessionFailure::Lost) => Some(SessionAnswer::Lost),
        Err(_) => None,
    }
}

async fn enquire(handle: &ShardHandle, command: &Acknowledged) -> Option<EnquiryOutcome> {
    let trip = command.trip.clone();
    let item = EnquiryItem { trip, enquiry: Enquiry::default(), after: Some(command.position) };
    let (sink, mut outcomes) = mpsc::unbounded_channel();
    handle.enquire(Arc::new(vec![item]), vec![0], Recency::LinearizableOrAfter, sink);
    outcomes.recv().await?.pop()
}

/// Whether an earlier answer has the counts of the trip, unless the trip has changed since.
fn agrees(answer: &EnquiryAnswer, map: &SeatMap) -> bool {
    let counts = |it: &EnquiryAnswer| Vec::from_iter(it.zones.iter().map(|it| (it.free, it.taken)));
    let present = map.enquire(map.clock(), &Enquiry::default());
    answer.version != map.version() || present.is_ok_and(|it| counts(&it) == counts(answer))
}

/// Holds places on one trip of each shard, and reads them back from random replicas.
pub(crate) struct SessionReader {
    client: Client,
    opened: BTreeSet<ShardId>,
    /// The newest hold on each shard. It can be older than a split.
    newest: BTreeMap<ShardId, Acknowledged>,
}

impl SessionReader {
    pub(crate) fn new(client: Client) -> Self {
        Self { client, opened: BTreeSet::new(), newest: BTreeMap::new() }
    }

    /// Works while `open` returns true.
    pub(crate) async fn run(mut self, open: impl Fn() -> bool) {
        let nodes = self.client.world().nodes;
        let shards = u64::from(self.client.world().shards);
        while open() {
            let shard = ShardId::new(self.client.rng().below(shards) as u32);
            if self.client.rng().per_mille(500) {
                self.hold(shard).await;
            }
            let node = self.client.rng().between(1, nodes);
            if let Some(command) = self.newest.get(&shard) {
                self.client.session_read(node, command).await;
            }
            let pause_ms = self.client.rng().between(1, PAUSE_MS);
            sleep(Duration::from_millis(pause_ms)).await;
        }
    }

    async fn hold(&mut self, shard: ShardId) {
        let trip = (FIRST_TRIP..u64::MAX).map(trip_id).find(|it| self.client.shard(it) == shard);
        let trip = trip.expect("trip ids hash to every shard");
        if !self.opened.contains(&shard) {
            let open = CommandBody::Open(Arc::new(coach(FIRST_TRIP)));
            // A refusal means that an earlier call has opened the trip.
            let Called::Decided(_) = self.client.call(&trip, open).await else { return };
            self.opened.insert(shard);
        }
        let hold = CommandBody::HoldQuantity(HoldQuantity {
            buyer: BuyerId::default(),
            zone: ZoneRef::Number(STANDING),
            quantity: 1,
            legs: Span::Whole,
            ttl_ms: TTL_MIN_MS,
        });
        if let Some(command) = self.client.call_for_position(&trip, hold).await {
            self.newest.insert(shard, command);
        }
    }
}
