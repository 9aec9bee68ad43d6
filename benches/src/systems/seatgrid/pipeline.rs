//! A client that uses the SDK's lanes and seat numbers, which costs the least CPU.

use std::collections::VecDeque;
use std::io;
use std::time::Instant;

use client_sdk::ids::{CommandId, HoldId, ShardId, TripId};
use client_sdk::{
    Advice, Client, Completion, Ending, HoldEnd, SeatHold, new_command_id, new_hold_id, pack_seats,
};

use super::{REQUEST_TIMEOUT, settled, trip_name};
use crate::lane::{Answer, Lane};
use crate::workload::{SeatRequest, Step};

/// A lane of the SDK.
pub struct PipelineLane {
    lane: client_sdk::Lane,
    client: Client,
    epoch: u32,
    /// In-flight requests by token, kept so that retries reuse their ids.
    in_flight: Vec<Option<InFlight>>,
    /// The latest hold id of each token.
    holds: Vec<HoldId>,
    /// Tokens waiting to be sent, in order.
    waiting: VecDeque<u32>,
    /// Delayed retries with their due times, in insertion order.
    retries: VecDeque<(tokio::time::Instant, u32)>,
    done: Vec<Completion>,
    buffers: Buffers,
}

/// An in-flight request.
struct InFlight {
    ask: SeatRequest,
    /// The id of a command that ends a hold.
    end: Option<CommandId>,
    /// Time of the first failed attempt.
    first_failure: Option<Instant>,
}

impl Lane for PipelineLane {
    fn ask(&mut self, ask: &SeatRequest, token: u32) {
        let end = (ask.step != Step::Hold).then(new_command_id);
        if end.is_none() {
            self.holds[token as usize] = new_hold_id();
        }
        self.in_flight[token as usize] = Some(InFlight { ask: *ask, end, first_failure: None });
        self.waiting.push_back(token);
    }

    async fn answers(&mut self, into: &mut Vec<(u32, Answer)>) -> io::Result<()> {
        let before = into.len();
        while into.len() == before {
            while let Some(&token) = self.waiting.front() {
                self.send(token).await;
                self.waiting.pop_front();
            }
            self.wait().await;
            let mut done = std::mem::take(&mut self.done);
            done.iter().for_each(|completion| self.take(completion, into));
            done.clear();
            self.done = done;
        }
        Ok(())
    }
}

impl PipelineLane {
    /// Creates a lane with up to `depth` requests in flight.
    pub(super) fn new(client: &Client, epoch: u32, depth: u32) -> Self {
        Self {
            lane: client.lane(),
            client: client.clone(),
            epoch,
            in_flight: (0..depth).map(|_| None).collect(),
            holds: (0..depth).map(|_| new_hold_id()).collect(),
            waiting: VecDeque::new(),
            retries: VecDeque::new(),
            done: Vec::new(),
            buffers: Buffers::default(),
        }
    }

    /// Waits for a reply or for the next retry to become due.
    async fn wait(&mut self) {
        let Some(&(due, token)) = self.retries.front() else {
            return self.lane.completed(&mut self.done).await;
        };
        let any = self.lane.in_flight() > 0;
        tokio::select! {
            biased;
            () = self.lane.completed(&mut self.done), if any => {}
            () = tokio::time::sleep_until(due) => {
                self.retries.pop_front();
                self.waiting.push_back(token);
            }
        }
    }

    async fn send(&mut self, token: u32) {
        let Some(InFlight { ask, end, .. }) = &self.in_flight[token as usize] else { return };
        let shard = self.buffers.select_trip(&self.client, self.epoch, ask.trip);
        let hold = &self.holds[token as usize];
        match end {
            None => self.lane.submit(shard, &self.buffers.hold(ask, *hold), token.into()).await,
            Some(id) => {
                self.lane.submit(shard, &self.buffers.end(ask, hold, id), token.into()).await
            }
        }
    }

    /// Schedules a retry with the delay that the SDK advises.
    fn schedule_retry(&mut self, completion: &Completion, token: u32) {
        match completion.advice() {
            Advice::Again { after, .. } if !after.is_zero() => {
                self.retries.push_back((tokio::time::Instant::now() + after, token));
            }
            _ => self.waiting.push_back(token),
        }
    }

    fn take(&mut self, completion: &Completion, into: &mut Vec<(u32, Answer)>) {
        let token = completion.token as u32;
        let answer = match completion.outcome.as_ref().ok().and_then(settled) {
            Some(answer) => answer,
            None => {
                let in_flight = self.in_flight[token as usize].as_mut();
                let since =
                    in_flight.map(|one| *one.first_failure.get_or_insert_with(Instant::now));
                if since.is_some_and(|since| since.elapsed() < REQUEST_TIMEOUT) {
                    return self.schedule_retry(completion, token);
                }
                Answer::Failed
            }
        };
        self.in_flight[token as usize] = None;
        into.push((token, answer));
    }
}

/// Reusable buffers for command fields.
#[derive(Default)]
struct Buffers {
    /// The previous trip and its shard, cached for single-trip workloads.
    last: Option<(u32, ShardId)>,
    trip: String,
    buyer: String,
    seats: Vec<u8>,
}

impl Buffers {
    /// Formats the trip's id and returns its shard.
    fn select_trip(&mut self, client: &Client, epoch: u32, trip: u32) -> ShardId {
        if let Some((last, shard)) = self.last
            && last == trip
        {
            return shard;
        }
        self.trip.clear();
        trip_name(epoch, trip, &mut self.trip);
        let name = TripId::new(&self.trip).expect("the generated trip id is valid");
        let shard = client.shard_of(&name);
        self.last = Some((trip, shard));
        shard
    }

    fn end<'a>(&'a self, ask: &SeatRequest, hold: &'a HoldId, id: &'a CommandId) -> HoldEnd<'a> {
        let ending = match ask.step {
            Step::Confirm => Ending::Confirm { fence: 0, late: 0 },
            Step::Hold | Step::Release => Ending::Release,
        };
        HoldEnd { trip_id: &self.trip, hold_id: hold.as_bytes(), command_id: id.as_bytes(), ending }
    }

    fn hold(&mut self, ask: &SeatRequest, hold: HoldId) -> SeatHold<'_> {
        self.buyer.clear();
        self.seats.clear();
        self.buyer.push_str(itoa::Buffer::new().format(ask.buyer));
        pack_seats(ask.seats(), &mut self.seats);
        SeatHold {
            trip_id: &self.trip,
            hold_id: *hold.as_bytes(),
            buyer_id: &self.buyer,
            packed_seats: &self.seats,
            legs: ask.legs().map(|legs| (u32::from(*legs.start()), u32::from(*legs.end()) + 1)),
            ttl_ms: u64::from(ask.ttl_s) * 1_000,
            ..Default::default()
        }
    }
}
