//! Sinks that deliver shard replies to unary calls and pipeline streams.

use std::sync::Arc;

pub(super) use actors::request::Answered;
use actors::request::{Answer, AnswerSink};
use actors::seat_map::{self, HoldState, Lateness, Refusal, ReplyStatus};
use parking_lot::Mutex;
use proto::ids::ShardId;
use proto::pb::{self, pipeline_reply::Reply};
use proto::pipeline::replies::ReplyWriter;
use tokio::sync::{Notify, oneshot};

use super::spans::TracedHolds;
use crate::shards::ShardTable;
use crate::wire::{self, Origin};

/// The sink of a unary call.
pub(super) struct UnarySink(Mutex<Option<oneshot::Sender<Answered>>>);

impl UnarySink {
    pub(super) fn new() -> (Arc<Self>, oneshot::Receiver<Answered>) {
        let (sender, answer) = oneshot::channel();
        (Arc::new(Self(Mutex::new(Some(sender)))), answer)
    }

    fn send(&self, answer: Answered) {
        if let Some(sender) = self.0.lock().take() {
            // The send fails if the call was cancelled.
            let _ = sender.send(answer);
        }
    }
}

impl AnswerSink for UnarySink {
    fn answer(&self, _tag: u32, answer: Answer) {
        self.send((answer, None));
    }

    fn answer_with_status(&self, _tag: u32, answer: Answer, status: Box<ReplyStatus>) {
        self.send((answer, Some(status)));
    }
}

/// The sink that queues one shard's replies for a stream's writer.
pub(super) struct StreamSink {
    shard: ShardId,
    attempt: Attempt,
    queue: Arc<Queue>,
}

/// A reply with what its encoding needs to know about the request.
pub(super) struct Tagged {
    shard: ShardId,
    pub(super) tag: u32,
    attempt: Attempt,
    pub(super) answer: Answered,
}

/// The kind of attempt that a reply answers.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Attempt {
    Unmarked,
    /// It is marked as resent.
    Marked,
}

/// A stream's pending replies from all shards, bounded by the stream's window.
#[derive(Default)]
pub(super) struct Queue {
    waiting: Mutex<Waiting>,
    filled: Notify,
    pub(super) traced: TracedHolds,
}

#[derive(Default)]
struct Waiting {
    answers: Vec<Tagged>,
    /// Size of the previous batch, used to preallocate the next.
    size_hint: usize,
}

impl Waiting {
    /// Appends replies and returns whether the queue was empty.
    fn add(&mut self, answers: impl Iterator<Item = Tagged>) -> bool {
        let first = self.answers.is_empty();
        if first {
            self.answers.reserve(self.size_hint);
        }
        self.answers.extend(answers);
        first
    }

    fn take(&mut self) -> Vec<Tagged> {
        let taken = std::mem::take(&mut self.answers);
        if !taken.is_empty() {
            self.size_hint = taken.len();
        }
        taken
    }
}

impl Queue {
    pub(super) fn sink(self: &Arc<Self>, shard: ShardId, attempt: Attempt) -> Arc<StreamSink> {
        Arc::new(StreamSink { shard, attempt, queue: Arc::clone(self) })
    }

    /// Waits for replies and takes them all. May return none, such as after a dropped reply.
    pub(super) async fn take(&self) -> Vec<Tagged> {
        let taken = self.waiting.lock().take();
        if !taken.is_empty() {
            return taken;
        }
        self.filled.notified().await;
        self.waiting.lock().take()
    }

    /// Wakes the writer after an injected fault dropped a reply.
    pub(super) fn lost(&self) {
        self.filled.notify_one();
    }
}

impl AnswerSink for StreamSink {
    fn answer(&self, tag: u32, answer: Answer) {
        self.answer_batch(&mut std::iter::once((tag, (answer, None))));
    }

    fn answer_with_status(&self, tag: u32, answer: Answer, status: Box<ReplyStatus>) {
        self.answer_batch(&mut std::iter::once((tag, (answer, Some(status)))));
    }

    fn answer_batch(&self, answers: &mut dyn Iterator<Item = (u32, Answered)>) {
        let Self { shard, attempt, .. } = *self;
        let tagged = answers.map(|(tag, answer)| Tagged { shard, tag, attempt, answer });
        let first = self.queue.waiting.lock().add(tagged);
        if first {
            self.queue.filled.notify_one();
        }
    }
}

/// Converts a reply to protobuf. `verbose` adds a message even to the high-volume refusals.
pub(super) fn encode(
    shards: &ShardTable,
    shard: ShardId,
    (answer, status): Answered,
    verbose: bool,
) -> Reply {
    match answer {
        Answer::Decided { outcome: Ok(reply), position, layout } => {
            wire::reply(&reply, Origin { shard, position }, layout.as_deref(), status.as_deref())
        }
        Answer::Decided { outcome: Err(refusal), position, layout } => {
            let layout = layout.as_deref();
            let origin = Origin { shard, position };
            let problem =
                wire::decided_problem(&refusal, layout, origin, status.as_deref(), verbose);
            Reply::Problem(Box::new(problem))
        }
        Answer::Failed(failure) => Reply::Problem(Box::new(shards.failure_problem(shard, failure))),
    }
}

/// Encodes a pipeline reply. Common kinds are written without building a protobuf message.
#[inline]
pub(super) fn put(into: &mut ReplyWriter, shards: &ShardTable, one: Tagged) {
    let Tagged { shard, tag, attempt, answer } = one;
    let is_replayed = answer.1.as_ref().is_some_and(|status| status.replayed);
    match &answer.0 {
        // The short encoding has no `is_final`. The buyers who lose a race for a seat do not need
        // it, because their attempt is the only one.
        Answer::Decided { outcome: Err(Refusal::SeatsTaken(taken)), position, layout }
            if attempt == Attempt::Unmarked && !is_replayed =>
        {
            let origin = Origin { shard, position: *position };
            wire::put_taken(into, tag, taken, layout.as_deref(), origin);
        }
        Answer::Decided { outcome: Ok(seat_map::Reply::Held(grant)), position, layout: None }
            if answer.1.as_deref().is_none_or(adds_only_a_class) =>
        {
            let grant = (grant.fence.get(), grant.expires_at.as_unix_ms());
            let class = answer.1.as_ref().map_or("", |status| &status.fare_class);
            into.held_in_class(tag, grant, (shard.get(), position.packed()), class);
        }
        _ if answer.1.is_some() => into.push(&tagged(tag, encode(shards, shard, answer, false))),
        Answer::Decided {
            outcome: Ok(seat_map::Reply::Confirmed { fence, late, .. }),
            position,
            ..
        } => {
            let reacquired = *late == Lateness::Reacquired;
            into.confirmed(tag, fence.get(), reacquired, (shard.get(), position.packed()));
        }
        Answer::Decided { outcome: Ok(seat_map::Reply::Released { .. }), position, .. } => {
            into.released(tag, (shard.get(), position.packed()));
        }
        _ => into.push(&tagged(tag, encode(shards, shard, answer, false))),
    }
}

fn adds_only_a_class(status: &ReplyStatus) -> bool {
    let ReplyStatus { replayed, superseded, state, places, .. } = status;
    !replayed && !superseded && *state == Some(HoldState::Held) && places.is_none()
}

/// Attaches the request tag to a reply.
pub(super) fn tagged(tag: u32, reply: Reply) -> pb::PipelineReply {
    pb::PipelineReply { tag, reply: Some(reply) }
}

#[cfg(test)]
mod tests {
    use actors::ids::{LogIndex, LogPosition, Timestamp};
    use actors::seat_map::{
        Blocking, Class, Grant, InlineVec, Layout, LayoutSpec, Places, SeatSpec, Taken, ZoneKind,
        ZoneSpec,
    };
    use proto::ids::{Fence, HoldId, Legs, SeatNo, ZoneNo};

    use super::*;

    /// Three seats.
    fn layout() -> Arc<Layout> {
        let seat = |name: &str| SeatSpec {
            name: name.into(),
            zone: ZoneNo::new(0),
            deck: 0,
            attributes: Default::default(),
        };
        let spec = LayoutSpec {
            zones: vec![ZoneSpec { name: "seats".into(), kind: ZoneKind::Numbered }],
            seats: ["1A", "1B", "1C"].map(seat).to_vec(),
            rows: vec![(0..3).map(|n| Some(SeatNo::new(n))).collect()],
        };
        Arc::new(Layout::new(spec).expect("a layout"))
    }

    /// Asserts that the fast and general encoders produce the same bytes.
    fn check(outcome: Result<seat_map::Reply, Refusal>, layout: Option<Arc<Layout>>) {
        let shards = ShardTable::new(1, 0, Default::default());
        let position = LogPosition::new(LogIndex::new(7), 3);
        let shard = ShardId::new(2);
        let answer = Answer::Decided { outcome, position, layout };
        let statuses = (0..8).map(|bits| {
            let mut status = Box::<ReplyStatus>::default();
            status.replayed = bits & 1 != 0;
            status.superseded = bits & 2 != 0;
            status.state = Some(if bits & 4 != 0 { HoldState::Sold } else { HoldState::Held });
            status.fare_class = "saver".into();
            Some(status)
        });
        for answer in statuses.chain([None]).map(|status| (answer.clone(), status)) {
            let mut in_place = ReplyWriter::default();
            let mut whole = ReplyWriter::default();
            let one =
                Tagged { shard, tag: 300, attempt: Attempt::Unmarked, answer: answer.clone() };
            put(&mut in_place, &shards, one);
            whole.push(&tagged(300, encode(&shards, shard, answer, false)));
            assert_eq!(in_place.finish(), whole.finish());
        }
    }

    #[test]
    fn fast_encoding_matches_for_holds() {
        for layout in [None, Some(layout())] {
            let grant = Grant {
                hold: HoldId::from_u128(47).expect("an id"),
                fence: Fence::new(9),
                expires_at: Timestamp::from_unix_ms(1_790_000_000_000),
                legs: Legs::new(1, 3).expect("legs"),
                places: Places::Seats([SeatNo::new(1)].as_slice().into()),
            };
            check(Ok(seat_map::Reply::Held(grant)), layout);
        }
    }

    #[test]
    fn fast_encoding_matches_for_confirms_and_releases() {
        let hold = HoldId::from_u128(47).expect("an id");
        check(Ok(seat_map::Reply::Released { hold }), None);
        for late in [Lateness::InTime, Lateness::Reacquired] {
            check(Ok(seat_map::Reply::Confirmed { hold, fence: Fence::new(9), late }), None);
        }
    }

    /// The refusal lists more seats than the layout has, to cover seats without names.
    #[test]
    fn fast_encoding_matches_for_taken_seats() {
        let blocking = |seat, state| Blocking {
            seat: SeatNo::new(seat),
            legs: Legs::new(1, 3).expect("legs"),
            state,
        };
        let classes = [Class::Held, Class::Paying, Class::Sold, Class::Blocked];
        let many = || (0..).zip(classes).map(|(seat, class)| blocking(seat, class));
        let seats: Vec<SeatNo> = (0..4).map(SeatNo::new).collect();
        let taken = [
            Taken {
                blocking: InlineVec::one(blocking(1, Class::Sold)),
                retry_at: None,
                alternatives: InlineVec::new(),
            },
            Taken {
                blocking: many().collect(),
                retry_at: Some(Timestamp::from_unix_ms(1_790_000_000_000)),
                alternatives: seats.as_slice().into(),
            },
        ];
        for layout in [None, Some(layout())] {
            for taken in &taken {
                check(Err(Refusal::SeatsTaken(taken.clone())), layout.clone());
            }
        }
    }
}
