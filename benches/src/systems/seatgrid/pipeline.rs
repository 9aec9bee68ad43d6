//! A client that uses the SDK's pipelines, as a Rust service would.

use std::collections::VecDeque;
use std::io;
use std::time::Instant;

use client_sdk::ids::{CommandId, HoldId, ShardId, TripId};
use client_sdk::{
    Advice, Client, Completion, Ending, HoldEnd, SeatHold, new_command_id, new_hold_id, pack_seats,
};

use super::{PATIENCE, settled, trip_name};
use crate::lane::{Answer, Lane};
use crate::work::{Ask, Step};

/// A lane of the SDK.
pub struct PipelineLane {
    lane: client_sdk::Lane,
    client: Client,
    epoch: u32,
    /// In-flight requests by token, kept so that retries reuse their ids.
    flying: Vec<Option<Flying>>,
    /// The latest hold id of each token.
    holds: Vec<HoldId>,
    /// Tokens waiting to be sent, in order.
    waiting: VecDeque<u32>,
    /// Delayed retries with their due times, in insertion order.
    put_off: VecDeque<(tokio::time::Instant, u32)>,
    done: Vec<Completion>,
    words: Words,
}

/// An in-flight request.
struct Flying {
    ask: Ask,
    /// The id of a command that ends a hold.
    end: Option<CommandId>,
    /// Time of the first failed attempt.
    troubled_since: Option<Instant>,
}

impl Lane for PipelineLane {
    fn ask(&mut self, ask: &Ask, token: u32) {
        let end = (ask.step != Step::Hold).then(new_command_id);
        if end.is_none() {
            self.holds[token as usize] = new_hold_id();
        }
        self.flying[token as usize] = Some(Flying { ask: *ask, end, troubled_since: None });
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
            flying: (0..depth).map(|_| None).collect(),
            holds: (0..depth).map(|_| new_hold_id()).collect(),
            waiting: VecDeque::new(),
            put_off: VecDeque::new(),
            done: Vec::new(),
            words: Words::default(),
        }
    }

    /// Waits for a reply or for the next retry to become due.
    async fn wait(&mut self) {
        let Some(&(due, token)) = self.put_off.front() else {
            return self.lane.completed(&mut self.done).await;
        };
        let any = self.lane.in_flight() > 0;
        tokio::select! {
            biased;
            () = self.lane.completed(&mut self.done), if any => {}
            () = tokio::time::sleep_until(due) => {
                self.put_off.pop_front();
                self.waiting.push_back(token);
            }
        }
    }

    async fn send(&mut self, token: u32) {
        let Some(Flying { ask, end, .. }) = &self.flying[token as usize] else { return };
        let shard = self.words.turn_to(&self.client, self.epoch, ask.trip);
        let hold = &self.holds[token as usize];
        match end {
            None => self.lane.submit(shard, &self.words.hold(ask, *hold), token.into()).await,
            Some(id) => self.lane.submit(shard, &self.words.end(ask, hold, id), token.into()).await,
        }
    }

    /// Schedules a retry with the delay that the SDK advises.
    fn put_off(&mut self, completion: &Completion, token: u32) {
        match completion.advice() {
            Advice::Again { after, .. } if !after.is_zero() => {
                self.put_off.push_back((tokio::time::Instant::now() + after, token));
            }
            _ => self.waiting.push_back(token),
        }
    }

    fn take(&mut self, completion: &Completion, into: &mut Vec<(u32, Answer)>) {
        let token = completion.token as u32;
        let answer = match completion.outcome.as_ref().ok().and_then(settled) {
            Some(answer) => answer,
            None => {
                let flying = self.flying[token as usize].as_mut();
                let since = flying.map(|one| *one.troubled_since.get_or_insert_with(Instant::now));
                if since.is_some_and(|since| since.elapsed() < PATIENCE) {
                    return self.put_off(completion, token);
                }
                Answer::Failed
            }
        };
        self.flying[token as usize] = None;
        into.push((token, answer));
    }
}

/// Reusable buffers for command fields.
#[derive(Default)]
struct Words {
    /// The previous trip and its shard, cached for single-trip workloads.
    last: Option<(u32, ShardId)>,
    trip: String,
    buyer: String,
    seats: Vec<u8>,
}

impl Words {
    /// Formats the trip's id and returns its shard.
    fn turn_to(&mut self, client: &Client, epoch: u32, trip: u32) -> ShardId {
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

    fn end<'a>(&'a self, ask: &Ask, hold: &'a HoldId, id: &'a CommandId) -> HoldEnd<'a> {
        let ending = match ask.step {
            Step::Confirm => Ending::Confirm { fence: 0, late: 0 },
            Step::Hold | Step::Release => Ending::Release,
        };
        HoldEnd { trip_id: &self.trip, hold_id: hold.as_bytes(), command_id: id.as_bytes(), ending }
    }

    fn hold(&mut self, ask: &Ask, hold: HoldId) -> SeatHold<'_> {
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
