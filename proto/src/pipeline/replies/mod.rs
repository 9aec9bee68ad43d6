//! Encodes and decodes pipeline replies. Successful holds, confirms and releases, and `SEAT_TAKEN`
//! refusals, have allocation-free fast paths. Replayed replies use prost.

mod answer;
#[doc(hidden)]
pub mod enquired;
mod problem;
mod read;

use prost::bytes::Bytes;
use prost::encoding::message;

use crate::pb::{Code, HoldState, PipelineReply, SeatState};
use crate::pipeline::fields::{ROOM_BYTES, Writer, append};
use crate::pipeline::{FIELD_NUMBER, Replies, TYPICAL_ELEMENT_BYTES};

pub use self::answer::{Answer, Taken};
pub use self::read::{read_reply, read_reply_into};

/// Protobuf field keys.
mod key {
    const VARINT: u64 = 0;
    const BYTES: u64 = 2;
    pub(super) const REPLIES: u64 = (super::FIELD_NUMBER as u64) << 3 | BYTES;
    pub(super) const TAG: u64 = 1 << 3 | VARINT;
    pub(super) const PROBLEM: u64 = 2 << 3 | BYTES;
    pub(super) const HELD: u64 = 3 << 3 | BYTES;
    pub(super) const CONFIRMED: u64 = 6 << 3 | BYTES;
    pub(super) const RELEASED: u64 = 7 << 3 | BYTES;
    pub(super) const ENQUIRED: u64 = 16 << 3 | BYTES;
    pub(super) const CODE: u64 = 1 << 3 | VARINT;
    pub(super) const BLOCKING: u64 = 4 << 3 | BYTES;
    pub(super) const RETRY_AT_MS: u64 = 5 << 3 | VARINT;
    pub(super) const ALTERNATIVES: u64 = 6 << 3 | BYTES;
    pub(super) const POSITION: u64 = 12 << 3 | BYTES;
    pub(super) const FENCE: u64 = 1 << 3 | VARINT;
    pub(super) const EXPIRES_AT_MS: u64 = 2 << 3 | VARINT;
    pub(super) const HELD_POSITION: u64 = 4 << 3 | BYTES;
    pub(super) const ENDED_POSITION: u64 = 1 << 3 | BYTES;
    pub(super) const REACQUIRED: u64 = 2 << 3 | VARINT;
    pub(super) const CONFIRMED_FENCE: u64 = 3 << 3 | VARINT;
    pub(super) const HELD_STATE: u64 = 6 << 3 | VARINT;
    pub(super) const FARE_CLASS: u64 = 9 << 3 | BYTES;
    pub(super) const CONFIRMED_STATE: u64 = 5 << 3 | VARINT;
    pub(super) const RELEASED_STATE: u64 = 3 << 3 | VARINT;
    pub(super) const SEAT: u64 = 1 << 3 | BYTES;
    pub(super) const LEGS: u64 = 2 << 3 | BYTES;
    pub(super) const STATE: u64 = 3 << 3 | VARINT;
}

/// Builds an encoded `PipelineResponse`.
#[derive(Debug, Default)]
pub struct ReplyWriter {
    message: Vec<u8>,
    count: usize,
}

impl ReplyWriter {
    /// The number of replies written so far.
    #[must_use]
    pub fn count(&self) -> usize {
        self.count
    }

    /// The size of the message so far.
    #[doc(hidden)]
    #[inline]
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.message.len()
    }

    /// Reserves space for `replies` more replies.
    pub fn reserve(&mut self, replies: usize) {
        self.message.reserve(replies * TYPICAL_ELEMENT_BYTES + ROOM_BYTES);
    }

    /// Appends a reply.
    pub fn push(&mut self, reply: &PipelineReply) {
        message::encode(FIELD_NUMBER, reply, &mut self.message);
        self.count += 1;
    }

    /// Appends a reply. `kind` is the key of its oneof variant and `write` writes its fields.
    #[inline]
    fn write(&mut self, tag: u32, kind: u64, write: impl Fn(&mut Writer<'_>)) {
        append(&mut self.message, |into| {
            let reply = into.begin(key::REPLIES);
            into.number(key::TAG, tag.into());
            let content = into.begin(kind);
            write(into);
            into.end(content);
            into.end(reply);
        });
        self.count += 1;
    }

    /// Appends a `HoldResponse` without seat names.
    pub fn held(&mut self, tag: u32, fence: u64, expires_at_ms: u64, position: (u32, u64)) {
        self.held_in_class(tag, (fence, expires_at_ms), position, "");
    }

    /// Like [`ReplyWriter::held`], with a fare class.
    #[doc(hidden)]
    pub fn held_in_class(
        &mut self,
        tag: u32,
        (fence, expires_at_ms): (u64, u64),
        (shard, index): (u32, u64),
        fare_class: &str,
    ) {
        self.write(tag, key::HELD, move |into| {
            into.number(key::FENCE, fence);
            into.number(key::EXPIRES_AT_MS, expires_at_ms);
            into.pair(key::HELD_POSITION, shard.into(), index);
            into.number(key::HELD_STATE, HoldState::Held as u64);
            into.bytes(key::FARE_CLASS, fare_class.as_bytes());
        });
    }

    /// Appends a `ConfirmResponse`.
    pub fn confirmed(
        &mut self,
        tag: u32,
        fence: u64,
        reacquired: bool,
        (shard, index): (u32, u64),
    ) {
        self.write(tag, key::CONFIRMED, move |into| {
            into.pair(key::ENDED_POSITION, shard.into(), index);
            into.number(key::REACQUIRED, reacquired.into());
            into.number(key::CONFIRMED_FENCE, fence);
            into.number(key::CONFIRMED_STATE, HoldState::Confirmed as u64);
        });
    }

    /// Appends a `ReleaseResponse`.
    pub fn released(&mut self, tag: u32, (shard, index): (u32, u64)) {
        self.write(tag, key::RELEASED, move |into| {
            into.pair(key::ENDED_POSITION, shard.into(), index);
            into.number(key::RELEASED_STATE, HoldState::Released as u64);
        });
    }

    /// Appends an `EnquireResponse`.
    #[doc(hidden)]
    pub fn enquired(&mut self, tag: u32, results: &enquired::EncodedResults) {
        self.write(tag, key::ENQUIRED, |into| into.encoded(&results.0));
    }

    /// Appends a `SEAT_TAKEN` problem.
    #[inline]
    pub fn seats_taken<Name, Blocking, Alternatives>(
        &mut self,
        tag: u32,
        taken: SeatsTaken<Blocking, Alternatives>,
    ) where
        Name: AsRef<str>,
        Blocking: Iterator<Item = (Name, (u32, u32), SeatState)> + Clone,
        Alternatives: Iterator<Item = Name> + Clone,
    {
        let SeatsTaken { blocking, retry_at_ms, alternatives, position } = taken;
        self.write(tag, key::PROBLEM, move |into| {
            into.number(key::CODE, Code::SeatTaken as u64);
            for (seat, (from, to), state) in blocking.clone() {
                let blocking = into.begin(key::BLOCKING);
                into.bytes(key::SEAT, seat.as_ref().as_bytes());
                into.pair(key::LEGS, from.into(), to.into());
                into.number(key::STATE, state as u64);
                into.end(blocking);
            }
            into.number(key::RETRY_AT_MS, retry_at_ms);
            for seat in alternatives.clone() {
                into.element(key::ALTERNATIVES, seat.as_ref().as_bytes());
            }
            into.pair(key::POSITION, position.0.into(), position.1);
        });
    }

    /// Returns the message and resets the writer.
    pub fn finish(&mut self) -> Replies {
        Bytes::from(std::mem::take(self).message).into()
    }
}

/// The details of a `SEAT_TAKEN` refusal, for [`ReplyWriter::seats_taken`].
#[derive(Debug)]
pub struct SeatsTaken<Blocking, Alternatives> {
    /// The conflicting seats as `(name, (from, to), state)`.
    pub blocking: Blocking,
    /// When the first of them may become free, in Unix milliseconds, or 0 if unknown.
    pub retry_at_ms: u64,
    /// Names of free seats to try instead.
    pub alternatives: Alternatives,
    /// The log position as `(shard, index)`.
    pub position: (u32, u64),
}

#[cfg(test)]
mod tests {
    use prost::Message as _;

    use super::*;
    use crate::pb::{
        BlockingSeat, ConfirmResponse, HoldResponse, Legs, PipelineResponse, Position, Problem,
        ReleaseResponse, pipeline_reply::Reply,
    };

    fn problem(
        blocking: &[(&str, u32, u32, SeatState)],
        retry_at_ms: u64,
        instead: &[&str],
    ) -> Problem {
        let blocking = blocking.iter().map(|&(seat, from, to, state)| BlockingSeat {
            seat: seat.into(),
            legs: Some(Legs { from, to }),
            state: state.into(),
        });
        Problem {
            code: Code::SeatTaken.into(),
            blocking: blocking.collect(),
            retry_at_ms,
            alternatives: instead.iter().map(|&seat| seat.into()).collect(),
            position: Some(Position { shard: retry_at_ms as u32, index: retry_at_ms << 16 }),
            ..Default::default()
        }
    }

    fn write(replies: &mut ReplyWriter, tag: u32, problem: &Problem) {
        let blocking = problem.blocking.iter().map(|seat| {
            let legs = seat.legs.expect("every seat has legs here");
            (&seat.seat, (legs.from, legs.to), seat.state())
        });
        let retry_at_ms = problem.retry_at_ms;
        let alternatives = problem.alternatives.iter();
        let position = problem.position.map(|at| (at.shard, at.index)).expect("a position");
        replies.seats_taken(tag, SeatsTaken { blocking, retry_at_ms, alternatives, position });
    }

    #[test]
    fn seat_taken_encoding_matches_prost() {
        let long = "x".repeat(300);
        let problems = [
            problem(&[("14A", 0, 1, SeatState::Sold)], 0, &[]),
            problem(&[("", 0, 0, SeatState::Unspecified)], 1, &["", "é", &long]),
            problem(
                &[(long.as_str(), 3, 70_000, SeatState::Held); 16],
                u64::MAX >> 17,
                &["1", "2", "3", "4"],
            ),
            problem(&[], 0, &[]),
        ];
        let mut replies = ReplyWriter::default();
        replies.reserve(3);
        let mut all = Vec::new();
        for (tag, problem) in [0, 1, 300, u32::MAX].into_iter().zip(problems) {
            write(&mut replies, tag, &problem);
            all.push(PipelineReply { tag, reply: Some(Reply::Problem(problem.into())) });
        }
        all.push(PipelineReply { tag: 9, ..Default::default() });
        replies.push(&all[4]);
        assert_eq!(replies.count(), 5);
        let whole = PipelineResponse { replies: all };
        assert_eq!(replies.finish().as_bytes(), whole.encode_to_vec());
        assert_eq!((replies.count(), replies.finish().as_bytes()), (0, [].as_slice()));
    }

    #[test]
    fn confirm_and_release_encoding_matches_prost() {
        let mut replies = ReplyWriter::default();
        let mut all = Vec::new();
        for (tag, fence) in [(0, 0), (1, 1), (300, 1 << 40), (u32::MAX, u64::MAX)] {
            let shard = tag / 2;
            let index = fence / 3;
            let reacquired = tag % 2 == 1;
            replies.confirmed(tag, fence, reacquired, (shard, index));
            replies.released(tag, (shard, index));
            let position = Some(Position { shard, index });
            let confirmed = Reply::Confirmed(ConfirmResponse {
                position,
                reacquired,
                fence,
                state: HoldState::Confirmed.into(),
                ..Default::default()
            });
            let released = Reply::Released(ReleaseResponse {
                position,
                state: HoldState::Released.into(),
                replayed: false,
            });
            all.extend(
                [confirmed, released].map(|reply| PipelineReply { tag, reply: Some(reply) }),
            );
        }
        let whole = PipelineResponse { replies: all };
        assert_eq!((replies.count(), replies.finish().as_bytes()), (8, &*whole.encode_to_vec()));
    }

    #[test]
    fn hold_encoding_matches_prost() {
        let mut replies = ReplyWriter::default();
        let mut all = Vec::new();
        for (tag, number) in [(0, 0), (1, 1), (300, 1 << 40), (u32::MAX, u64::MAX)] {
            let position = Position { shard: number as u32, index: number };
            replies.held(tag, number, number, (position.shard, position.index));
            let fence = number;
            let expires_at_ms = number;
            let held = HoldResponse {
                fence,
                expires_at_ms,
                position: Some(position),
                state: HoldState::Held.into(),
                ..Default::default()
            };
            all.push(PipelineReply { tag, reply: Some(Reply::Held(held)) });
        }
        let whole = PipelineResponse { replies: all };
        assert_eq!((replies.count(), replies.finish().as_bytes()), (4, &*whole.encode_to_vec()));
    }
}
