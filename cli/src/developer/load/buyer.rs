//! A simulated buyer. Each cycle is a hold, optionally followed by a confirm or release.

use std::time::Instant;

use bytes::{Bytes, BytesMut};
use client_sdk::ids::ShardId;
use client_sdk::pb::pipeline_command::Command;
use client_sdk::pb::{ConfirmRequest, HoldRequest, Legs, ReleaseRequest};
use client_sdk::{Sendable, new_hold_id};

use super::seat_pool::{Place, Trip};

/// The current command of a cycle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    Hold,
    Confirm,
    Release,
}

/// One buyer's commands, reused across cycles to avoid allocation.
#[derive(Debug)]
pub(crate) struct Buyer {
    hold: Command,
    confirm: Command,
    release: Command,
    pub(crate) stage: Stage,
    pub(crate) place: Place,
    pub(crate) shard: ShardId,
    pub(crate) id: Bytes,
    pub(crate) fence: u64,
    /// Scheduled start of the current command. Latency is measured from here.
    pub(crate) intended: Instant,
    /// When the current command was last submitted.
    pub(crate) sent: Instant,
    /// An earlier attempt of the current command may have been applied.
    pub(crate) maybe_done: bool,
}

/// Generates hold ids in shared chunks to avoid an allocation per id.
#[derive(Debug, Default)]
pub(crate) struct IdGenerator {
    chunk: BytesMut,
}

impl IdGenerator {
    /// A new id.
    pub(crate) fn next(&mut self) -> Bytes {
        const CHUNK_BYTES: usize = 16 * 256;
        if self.chunk.capacity() < 16 {
            self.chunk = BytesMut::with_capacity(CHUNK_BYTES);
        }
        self.chunk.extend_from_slice(new_hold_id().as_bytes());
        self.chunk.split().freeze()
    }
}

impl Buyer {
    pub(crate) fn new(buyer_id: String, ttl_ms: u64) -> Self {
        let hold = HoldRequest { buyer_id, ttl_ms, seat_numbers: vec![0], ..Default::default() };
        Self {
            hold: Command::Hold(hold),
            confirm: Command::Confirm(ConfirmRequest::default()),
            release: Command::Release(ReleaseRequest::default()),
            stage: Stage::Hold,
            place: Place { trip: 0, seat: 0, legs: None },
            shard: ShardId::new(0),
            id: Bytes::new(),
            fence: 0,
            intended: Instant::now(),
            sent: Instant::now(),
            maybe_done: false,
        }
    }

    /// Starts a cycle with a hold on `place`.
    pub(crate) fn begin(&mut self, place: Place, trip: &Trip, id: Bytes, intended: Instant) {
        let Command::Hold(hold) = &mut self.hold else { unreachable!("set in new") };
        set(&mut hold.trip_id, trip.id.as_str());
        hold.hold_id = id.clone();
        hold.seat_numbers[0] = place.seat;
        hold.legs = place.legs.map(|(from, to)| Legs { from: from.into(), to: to.into() });
        self.stage = Stage::Hold;
        self.place = place;
        self.shard = trip.shard;
        self.id = id;
        self.intended = intended;
        self.maybe_done = false;
        self.fence = 0;
    }

    /// Moves from a granted hold to its confirm or release.
    pub(crate) fn advance(&mut self, stage: Stage, trip: &Trip, now: Instant) {
        match (stage, &mut self.confirm, &mut self.release) {
            (Stage::Confirm, Command::Confirm(confirm), _) => {
                set(&mut confirm.trip_id, trip.id.as_str());
                confirm.hold_id = self.id.clone();
                confirm.fence = self.fence;
            }
            (Stage::Release, _, Command::Release(release)) => {
                set(&mut release.trip_id, trip.id.as_str());
                release.hold_id = self.id.clone();
            }
            _ => unreachable!("only a confirm or release follows a hold"),
        }
        self.stage = stage;
        self.intended = now;
        self.maybe_done = false;
    }

    /// The current command.
    pub(crate) fn command(&self) -> Sendable<'_> {
        let command = match self.stage {
            Stage::Hold => &self.hold,
            Stage::Confirm => &self.confirm,
            Stage::Release => &self.release,
        };
        Sendable::from(command).sent_before(self.maybe_done)
    }
}

fn set(text: &mut String, to: &str) {
    if text != to {
        text.clear();
        text.push_str(to);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use client_sdk::ids::TripId;

    #[test]
    fn confirm_uses_the_hold_id() {
        let id = TripId::new("t1").unwrap();
        let trip = Trip { id, shard: ShardId::new(3), seats: 9, free: Vec::new(), legs: 2 };
        let mut buyer = Buyer::new("b1".into(), 5_000);
        let place = Place { trip: 0, seat: 4, legs: Some((0, 1)) };
        let hold_id = IdGenerator::default().next();
        buyer.begin(place, &trip, hold_id.clone(), Instant::now());
        let Command::Hold(hold) = &buyer.hold else { panic!("set in new") };
        assert_eq!((hold.hold_id.clone(), hold.seat_numbers[0]), (hold_id.clone(), 4));
        buyer.fence = 7;
        buyer.advance(Stage::Confirm, &trip, Instant::now());
        let Command::Confirm(confirm) = &buyer.confirm else { panic!("set in new") };
        assert_eq!((confirm.hold_id.clone(), confirm.fence), (hold_id, 7));
    }

    #[test]
    fn ids_are_sixteen_bytes_and_differ() {
        let mut ids = IdGenerator::default();
        let some: std::collections::HashSet<Bytes> = (0..1_000).map(|_| ids.next()).collect();
        assert!(some.len() == 1_000 && some.iter().all(|id| id.len() == 16));
    }
}
