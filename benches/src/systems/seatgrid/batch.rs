//! A client that sends atomic single-trip batches over the SDK's pipelines.

use std::collections::HashMap;
use std::io;
use std::time::Instant;

use bytes::Bytes;
use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb::pipeline_command::Command as Wire;
use client_sdk::pb::pipeline_reply::Reply;
use client_sdk::pb::{BatchRequest, PipelineCommand};
use client_sdk::{Client, Completion, new_command_id, new_hold_id};

use super::{REQUEST_TIMEOUT, outcome_of, request, settled};
use crate::lane::{Answer, Lane};
use crate::workload::{SeatRequest, Step};

/// An SDK lane that batches consecutive requests for the same trip.
pub struct BatchLane {
    lane: client_sdk::Lane,
    client: Client,
    epoch: u32,
    /// Maximum commands per batch.
    size: usize,
    /// The open batch.
    filling: Option<Batch>,
    /// Sealed batches by sequence number.
    in_flight: HashMap<u64, Batch>,
    sent: u64,
    /// The latest hold id of each token.
    holds: Vec<HoldId>,
    waiting: Vec<u64>,
    done: Vec<Completion>,
}

/// Commands on one trip.
struct Batch {
    trip: TripId,
    commands: Vec<PipelineCommand>,
    /// The token of each command.
    tokens: Vec<u32>,
    since: Instant,
    /// The sealed request, kept so that retries reuse its id.
    wire: Option<Wire>,
}

impl Lane for BatchLane {
    fn ask(&mut self, ask: &SeatRequest, token: u32) {
        let hold = &mut self.holds[token as usize];
        if ask.step == Step::Hold {
            *hold = new_hold_id();
        }
        let (trip, request) = request(self.epoch, ask, *hold);
        let fits = |batch: &Batch| batch.trip == trip && batch.tokens.len() < self.size;
        if !self.filling.as_ref().is_some_and(fits) {
            self.seal();
        }
        let commands = Vec::new();
        let tokens = Vec::new();
        let since = Instant::now();
        let batch = self.filling.get_or_insert(Batch { trip, commands, tokens, since, wire: None });
        let tag = batch.tokens.len() as u32;
        let command = Some(request.into_wire());
        batch.commands.push(PipelineCommand { tag, command, ..Default::default() });
        batch.tokens.push(token);
    }

    async fn answers(&mut self, into: &mut Vec<(u32, Answer)>) -> io::Result<()> {
        self.seal();
        let before = into.len();
        while into.len() == before {
            while let Some(number) = self.waiting.last() {
                let batch = &self.in_flight[number];
                let wire = batch.wire.as_ref().expect("a batch that waits is sealed");
                self.lane.submit(self.client.shard_of(&batch.trip), wire, *number).await;
                self.waiting.pop();
            }
            self.lane.completed(&mut self.done).await;
            for completion in std::mem::take(&mut self.done) {
                self.take(completion, into);
            }
        }
        Ok(())
    }
}

impl BatchLane {
    /// Creates a lane with up to `depth` commands in flight and `size` per batch.
    pub(super) fn new(client: &Client, epoch: u32, depth: u32, size: u16) -> Self {
        Self {
            lane: client.lane(),
            client: client.clone(),
            epoch,
            size: size.into(),
            filling: None,
            in_flight: HashMap::new(),
            sent: 0,
            holds: (0..depth).map(|_| new_hold_id()).collect(),
            waiting: Vec::new(),
            done: Vec::new(),
        }
    }

    /// Closes the open batch and queues it for sending.
    fn seal(&mut self) {
        let Some(mut batch) = self.filling.take() else { return };
        batch.wire = Some(Wire::Batch(BatchRequest {
            trip_id: batch.trip.as_str().to_owned(),
            command_id: Bytes::copy_from_slice(new_command_id().as_bytes()),
            commands: std::mem::take(&mut batch.commands),
        }));
        self.in_flight.insert(self.sent, batch);
        self.waiting.push(self.sent);
        self.sent += 1;
    }

    fn take(&mut self, completion: Completion, into: &mut Vec<(u32, Answer)>) {
        let number = completion.token;
        let tokens = |batch: &Batch| batch.tokens.clone();
        let tokens = self.in_flight.get(&number).map(tokens).unwrap_or_default();
        match completion.outcome {
            Ok(client_sdk::Answer::Reply(Reply::Batch(all))) => {
                let answers = all.replies.iter().map(|one| one.reply.as_ref().and_then(outcome_of));
                let answers = answers.map(|answer| answer.unwrap_or(Answer::Failed));
                into.extend(tokens.into_iter().zip(answers));
            }
            outcome => {
                let known = outcome.ok().as_ref().and_then(settled);
                let waits = |batch: &Batch| batch.since.elapsed() < REQUEST_TIMEOUT;
                if known.is_none() && self.in_flight.get(&number).is_some_and(waits) {
                    return self.waiting.push(number);
                }
                // A batch is atomic, so all its commands share the outcome.
                let answer = known.unwrap_or(Answer::Failed);
                into.extend(tokens.into_iter().map(|token| (token, answer)));
            }
        }
        self.in_flight.remove(&number);
    }
}
