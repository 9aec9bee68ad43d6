//! Pipeline replies as decoded by the SDK.
//!
//! Its fast and lazy paths must match prost, including errors.

use prost::Message;
use proto::pb::pipeline_reply::Reply;
use proto::pb::{self, Code};
use proto::pipeline::replies::{Answer, read_reply};

use crate::Seed;

/// Reads a reply.
pub fn run(bytes: &[u8]) {
    let read = read_reply(bytes).map(|(tag, answer)| {
        let refusal = answer.as_ref().and_then(Answer::refusal);
        let reply = answer.map(Answer::into_reply);
        let problem = reply.as_ref().and_then(|reply| match reply {
            Reply::Problem(problem) => Some(problem.code()),
            _ => None,
        });
        assert_eq!(refusal, problem);
        pb::PipelineReply { tag, reply }
    });
    assert_eq!(read, pb::PipelineReply::decode(bytes));
}

/// One reply per path: a lazily decoded refusal, one too long for that, a hold and another reply.
pub fn seeds() -> Vec<Seed> {
    let position = Some(pb::Position { shard: 2, index: 300 });
    let blocking = |seat: u32| pb::BlockingSeat {
        seat: format!("{seat}A"),
        legs: Some(pb::Legs { from: 1, to: 3 }),
        state: pb::SeatState::Held.into(),
    };
    let taken = |seats: u32| pb::Problem {
        code: Code::SeatTaken.into(),
        blocking: (1..=seats).map(blocking).collect(),
        retry_at_ms: 1_790_000_000_000,
        alternatives: vec!["9C".to_owned()],
        position,
        ..Default::default()
    };
    let held = pb::HoldResponse { fence: 300, expires_at_ms: 9, position, ..Default::default() };
    let replies = [
        ("taken", Reply::Problem(taken(1).into())),
        ("many-taken", Reply::Problem(taken(16).into())),
        ("held", Reply::Held(held)),
        ("released", Reply::Released(pb::ReleaseResponse::default())),
    ];
    let encode =
        |(name, reply)| (name, pb::PipelineReply { tag: 7, reply: Some(reply) }.encode_to_vec());
    replies.map(encode).into()
}
