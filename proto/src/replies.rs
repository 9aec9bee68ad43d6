//! The replies of a pipeline, written one after the other. The commonest, that seats are held and that somebody else has
//! them, are written in place: nothing is allocated for them.

mod answer;
mod problem;
mod read;

use prost::bytes::Bytes;
use prost::encoding::message;

use crate::fields::{Nested, put_bytes, put_element, put_number, put_pair};
use crate::pb::{Code, PipelineReply, SeatState};
use crate::pipeline::{NUMBER, Replies, USUAL_BYTES};

pub use self::answer::{Answer, Taken};
pub use self::read::{read_reply, read_reply_into};

/// Keys on the wire: the number of a field and the kind of what follows.
mod key {
    const VARINT: u64 = 0;
    const BYTES: u64 = 2;
    pub(super) const REPLIES: u64 = (super::NUMBER as u64) << 3 | BYTES;
    pub(super) const TAG: u64 = 1 << 3 | VARINT;
    pub(super) const PROBLEM: u64 = 2 << 3 | BYTES;
    pub(super) const HELD: u64 = 3 << 3 | BYTES;
    pub(super) const CODE: u64 = 1 << 3 | VARINT;
    pub(super) const BLOCKING: u64 = 4 << 3 | BYTES;
    pub(super) const RETRY_AT_MS: u64 = 5 << 3 | VARINT;
    pub(super) const ALTERNATIVES: u64 = 6 << 3 | BYTES;
    pub(super) const POSITION: u64 = 12 << 3 | BYTES;
    pub(super) const FENCE: u64 = 1 << 3 | VARINT;
    pub(super) const EXPIRES_AT_MS: u64 = 2 << 3 | VARINT;
    pub(super) const HELD_POSITION: u64 = 4 << 3 | BYTES;
    pub(super) const SEAT: u64 = 1 << 3 | BYTES;
    pub(super) const LEGS: u64 = 2 << 3 | BYTES;
    pub(super) const STATE: u64 = 3 << 3 | VARINT;
}

/// A `PipelineResponse` that is being written.
#[derive(Debug, Default)]
pub struct ReplyWriter {
    message: Vec<u8>,
    /// Where the last whole reply ends: what follows is one that was begun.
    end: usize,
    count: usize,
}

impl ReplyWriter {
    /// How many replies the message has so far.
    #[must_use]
    pub fn count(&self) -> usize {
        self.count
    }

    /// Makes room for so many more.
    pub fn reserve(&mut self, replies: usize) {
        self.message.reserve(replies * USUAL_BYTES);
    }

    /// Appends a reply.
    pub fn push(&mut self, reply: &PipelineReply) {
        self.message.truncate(self.end);
        message::encode(NUMBER, reply, &mut self.message);
        self.ended();
    }

    /// Begins a reply, in place of one that was not ended.
    #[inline(always)]
    fn begin(&mut self, tag: u32) -> Nested {
        self.message.truncate(self.end);
        let reply = Nested::begin(key::REPLIES, &mut self.message);
        put_number(key::TAG, tag.into(), &mut self.message);
        reply
    }

    fn ended(&mut self) {
        self.end = self.message.len();
        self.count += 1;
    }

    /// Appends the reply to a hold that is granted: its fence, when it expires (Unix milliseconds), and the shard and the
    /// index at which that was decided. It names no seats.
    pub fn held(&mut self, tag: u32, fence: u64, expires_at_ms: u64, (shard, index): (u32, u64)) {
        let reply = self.begin(tag);
        let message = &mut self.message;
        let held = Nested::begin(key::HELD, message);
        put_number(key::FENCE, fence, message);
        put_number(key::EXPIRES_AT_MS, expires_at_ms, message);
        put_pair(key::HELD_POSITION, (shard.into(), index), message);
        held.end(message);
        reply.end(message);
        self.ended();
    }

    /// Appends the reply to a command that is refused because somebody else has its seats. Its parts are said
    /// in the order of [`SeatsTaken`]'s methods.
    pub fn seats_taken(&mut self, tag: u32) -> SeatsTaken<'_> {
        let reply = self.begin(tag);
        let problem = Nested::begin(key::PROBLEM, &mut self.message);
        put_number(key::CODE, Code::SeatTaken as u64, &mut self.message);
        SeatsTaken { reply, problem, replies: self }
    }

    /// The message, and the writer is empty again.
    pub fn finish(&mut self) -> Replies {
        let Self { mut message, end, .. } = std::mem::take(self);
        message.truncate(end);
        Bytes::from(message).into()
    }
}

/// A refusal that is being written.
#[derive(Debug)]
#[must_use = "a refusal counts once it is ended"]
pub struct SeatsTaken<'a> {
    reply: Nested,
    problem: Nested,
    replies: &'a mut ReplyWriter,
}

impl SeatsTaken<'_> {
    /// A seat that stands in the way, on the legs between two stops.
    pub fn blocking(&mut self, seat: &str, (from, to): (u32, u32), state: SeatState) {
        let into = &mut self.replies.message;
        let blocking = Nested::begin(key::BLOCKING, into);
        put_bytes(key::SEAT, seat.as_bytes(), into);
        put_pair(key::LEGS, (from.into(), to.into()), into);
        put_number(key::STATE, state as u64, into);
        blocking.end(into);
    }

    /// When the first of them may be free again, Unix milliseconds; 0 when that is not known.
    pub fn retry_at_ms(&mut self, at_ms: u64) {
        put_number(key::RETRY_AT_MS, at_ms, &mut self.replies.message);
    }

    /// A free seat that would do.
    pub fn alternative(&mut self, seat: &str) {
        put_element(key::ALTERNATIVES, seat.as_bytes(), &mut self.replies.message);
    }

    /// Where that was decided. It is the last part.
    pub fn end(self, shard: u32, index: u64) {
        let message = &mut self.replies.message;
        put_pair(key::POSITION, (shard.into(), index), message);
        self.problem.end(message);
        self.reply.end(message);
        self.replies.ended();
    }
}

#[cfg(test)]
mod tests {
    use prost::Message as _;

    use super::*;
    use crate::pb::{
        BlockingSeat, HoldResponse, Legs, PipelineResponse, Position, Problem,
        pipeline_reply::Reply,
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
        let mut taken = replies.seats_taken(tag);
        for seat in &problem.blocking {
            let legs = seat.legs.expect("every seat has legs here");
            taken.blocking(&seat.seat, (legs.from, legs.to), seat.state());
        }
        taken.retry_at_ms(problem.retry_at_ms);
        problem.alternatives.iter().for_each(|seat| taken.alternative(seat));
        let position = problem.position.expect("a position");
        taken.end(position.shard, position.index);
    }

    #[test]
    fn a_refusal_that_is_written_in_place_is_what_prost_writes() {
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
    fn a_hold_that_is_written_in_place_is_what_prost_writes() {
        let (mut replies, mut all) = (ReplyWriter::default(), Vec::new());
        for (tag, number) in [(0, 0), (1, 1), (300, 1 << 40), (u32::MAX, u64::MAX)] {
            let position = Position { shard: number as u32, index: number };
            replies.held(tag, number, number, (position.shard, position.index));
            let (fence, expires_at_ms) = (number, number);
            let held = HoldResponse {
                fence,
                expires_at_ms,
                position: Some(position),
                ..Default::default()
            };
            all.push(PipelineReply { tag, reply: Some(Reply::Held(held)) });
        }
        let whole = PipelineResponse { replies: all };
        assert_eq!((replies.count(), replies.finish().as_bytes()), (4, &*whole.encode_to_vec()));
    }

    #[test]
    fn a_refusal_that_is_not_ended_leaves_nothing_behind() {
        let (mut replies, reply) = (ReplyWriter::default(), PipelineReply::default());
        let begin = |replies: &mut ReplyWriter| drop(replies.seats_taken(7));
        begin(&mut replies);
        replies.push(&reply);
        begin(&mut replies);
        write(&mut replies, 8, &problem(&[], 0, &[]));
        begin(&mut replies);
        let refused = Reply::Problem(problem(&[], 0, &[]).into());
        let whole = PipelineResponse {
            replies: vec![reply, PipelineReply { tag: 8, reply: Some(refused) }],
        };
        assert_eq!((replies.count(), replies.finish().as_bytes()), (2, &*whole.encode_to_vec()));
    }
}
