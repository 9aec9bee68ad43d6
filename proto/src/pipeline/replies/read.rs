//! Decodes a pipeline reply, trying the fast path before prost.

use prost::{DecodeError, Message as _};

use super::answer::{Answer, Taken};
use super::enquired::enquired;
use super::key;
use super::problem::{position, problem};
use crate::pb::{
    ConfirmResponse, HoldResponse, PipelineReply, ReleaseResponse, pipeline_reply::Reply,
};
use crate::pipeline::fields::Fields;

/// Decodes a `PipelineReply` into its tag and reply. The reply is `None` if its type is unknown to
/// this version.
///
/// # Errors
/// Fails on malformed input, including in lazily decoded parts.
pub fn read_reply(reply: &[u8]) -> Result<(u32, Option<Answer>), DecodeError> {
    let mut answer = None;
    read_reply_into(reply, &mut answer).map(|tag| (tag, answer))
}

/// Like [`read_reply`], but decodes in place, which avoids a store-forwarding stall.
///
/// # Errors
/// Fails on malformed input, leaving `into` unchanged.
pub fn read_reply_into(reply: &[u8], into: &mut Option<Answer>) -> Result<u32, DecodeError> {
    if let Some(tag) = read_fast(reply, into) {
        return Ok(tag);
    }
    let PipelineReply { tag, reply } = PipelineReply::decode(reply)?;
    *into = reply.map(Answer::Reply);
    Ok(tag)
}

/// Returns `None` for other reply types, unknown fields and non-canonical encodings.
#[inline]
fn read_fast(reply: &[u8], into: &mut Option<Answer>) -> Option<u32> {
    let mut fields = Fields::of(reply);
    let tag = fields.number(key::TAG)? as u32;
    let kinds = [key::HELD, key::PROBLEM, key::CONFIRMED, key::RELEASED, key::ENQUIRED];
    let kind = kinds.into_iter().find(|&kind| fields.has(kind))?;
    let bytes = fields.content()?;
    fields.end()?;
    match kind {
        key::HELD => *into = Some(Reply::Held(held(bytes)?).into()),
        key::CONFIRMED => *into = Some(Reply::Confirmed(confirmed(bytes)?).into()),
        key::RELEASED => *into = Some(Reply::Released(released(bytes)?).into()),
        key::ENQUIRED => *into = Some(Reply::Enquired(enquired(bytes)?).into()),
        _ => match Taken::new(bytes) {
            Some(taken) => *into = Some(Answer::Taken(taken)),
            None => *into = Some(Reply::Problem(problem(bytes)?.into()).into()),
        },
    }
    Some(tag)
}

#[inline]
fn held(reply: &[u8]) -> Option<HoldResponse> {
    let mut fields = Fields::of(reply);
    let fence = fields.number(key::FENCE)?;
    let expires_at_ms = fields.number(key::EXPIRES_AT_MS)?;
    let position = position(&mut fields, key::HELD_POSITION)?;
    let state = fields.number(key::HELD_STATE)? as i32;
    let fare_class = fields.text(key::FARE_CLASS)?;
    fields.end().map(|()| HoldResponse {
        fence,
        expires_at_ms,
        seats: Vec::new(),
        position,
        state,
        replayed: false,
        superseded: false,
        places: None,
        fare_class: fare_class.into(),
    })
}

#[inline]
fn confirmed(reply: &[u8]) -> Option<ConfirmResponse> {
    let mut fields = Fields::of(reply);
    let position = position(&mut fields, key::ENDED_POSITION)?;
    let reacquired = fields.number(key::REACQUIRED)? != 0;
    let fence = fields.number(key::CONFIRMED_FENCE)?;
    let state = fields.number(key::CONFIRMED_STATE)? as i32;
    fields.end().map(|()| ConfirmResponse {
        position,
        reacquired,
        fence,
        state,
        replayed: false,
        superseded: false,
        places: None,
    })
}

#[inline]
fn released(reply: &[u8]) -> Option<ReleaseResponse> {
    let mut fields = Fields::of(reply);
    let position = position(&mut fields, key::ENDED_POSITION)?;
    let state = fields.number(key::RELEASED_STATE)? as i32;
    fields.end().map(|()| ReleaseResponse { position, state, replayed: false })
}

#[cfg(test)]
mod tests {
    use super::super::answer::MAX_TAKEN_BYTES;
    use super::*;
    use crate::pb::{
        BlockingSeat, CancelResponse, Code, HoldState, LeaderHint, Legs, Position, Problem,
        SeatState,
    };
    use crate::pipeline::fields::with_unknown_field;

    fn taken(blocking: usize, alternatives: usize) -> Problem {
        let seat = |n| BlockingSeat {
            seat: "x".repeat(n),
            legs: (n % 3 != 1).then_some(Legs { from: n as u32, to: 70_000 }),
            state: SeatState::Sold.into(),
        };
        Problem {
            code: Code::SeatTaken.into(),
            blocking: (0..blocking).map(seat).collect(),
            retry_at_ms: 1_790_000_000_000,
            alternatives: (0..alternatives).map(|n| "é".repeat(n)).collect(),
            position: Some(Position { shard: 3, index: 12_345 << 16 }),
            ..Default::default()
        }
    }

    fn replies() -> Vec<PipelineReply> {
        let held = |expires_at_ms| HoldResponse {
            fence: 9,
            expires_at_ms,
            position: Some(Position { shard: 0, index: u64::MAX }),
            ..Default::default()
        };
        let problems = [taken(1, 0), taken(2, 3), taken(16, 4), taken(0, 1), Problem::default()];
        let replies = problems.map(|problem| Reply::Problem(problem.into())).into_iter();
        let replies = replies.chain([0, 1_790_000_000_000].map(|at| Reply::Held(held(at))));
        let position = Some(Position { shard: 3, index: 12_345 << 16 });
        let replies = replies.chain([
            Reply::Confirmed(ConfirmResponse {
                position,
                reacquired: true,
                fence: 7 << 20,
                state: HoldState::Confirmed.into(),
                ..Default::default()
            }),
            Reply::Confirmed(ConfirmResponse::default()),
            Reply::Released(ReleaseResponse {
                position,
                state: HoldState::Released.into(),
                replayed: false,
            }),
            Reply::Released(ReleaseResponse::default()),
            Reply::Held(HoldResponse { state: HoldState::Held.into(), ..held(1) }),
            Reply::Held(HoldResponse { fare_class: "saver".into(), ..held(1) }),
        ]);
        (0..)
            .zip(replies)
            .map(|(n, reply)| PipelineReply { tag: n * 300, reply: Some(reply) })
            .collect()
    }

    fn put_bytes(key: u64, bytes: &[u8], into: &mut Vec<u8>) {
        crate::pipeline::fields::append(into, |into| into.bytes(key, bytes));
    }

    /// Converts to prost's representation.
    fn whole(tag: u32, answer: Option<Answer>) -> PipelineReply {
        PipelineReply { tag, reply: answer.map(Answer::into_reply) }
    }

    fn read_whole(reply: &[u8]) -> Result<PipelineReply, DecodeError> {
        read_reply(reply).map(|(tag, answer)| whole(tag, answer))
    }

    #[test]
    fn common_replies_use_the_fast_path() {
        for reply in replies() {
            let mut answer = None;
            let read = read_fast(&reply.encode_to_vec(), &mut answer).map(|tag| whole(tag, answer));
            assert_eq!(read, Some(reply));
        }
    }

    #[test]
    fn an_unknown_field_at_any_depth_falls_back_to_prost() {
        for (sample, path) in
            [(0, &[][..]), (0, &[2]), (0, &[2, 4]), (5, &[3]), (5, &[3, 4]), (7, &[6]), (9, &[7])]
        {
            let message = replies().remove(sample);
            let bytes = with_unknown_field(&message.encode_to_vec(), path);
            assert_eq!(read_fast(&bytes, &mut None), None, "{path:?}");
            assert_eq!(PipelineReply::decode(bytes.as_slice()), Ok(message));
        }
    }

    #[test]
    fn others_are_left_to_prost() {
        let leader = Some(LeaderHint::default());
        let others = [
            Some(Reply::Problem(Box::new(Problem { leader, ..taken(1, 1) }))),
            Some(Reply::Held(HoldResponse { seats: vec!["1A".into()], ..Default::default() })),
            Some(Reply::Problem(Box::new(Problem { replayed: true, ..taken(1, 1) }))),
            Some(Reply::Held(HoldResponse { replayed: true, ..Default::default() })),
            Some(Reply::Problem(Box::new(Problem { next_class: "flex".into(), ..taken(1, 1) }))),
            Some(Reply::Problem(Box::new(Problem { trip_id: "trip".into(), ..taken(1, 1) }))),
            Some(Reply::Confirmed(ConfirmResponse { replayed: true, ..Default::default() })),
            Some(Reply::Released(ReleaseResponse { replayed: true, ..Default::default() })),
            Some(Reply::Cancelled(CancelResponse::default())),
            None,
        ];
        for reply in others.map(|reply| PipelineReply { tag: 7, reply }) {
            let bytes = reply.encode_to_vec();
            assert!(read_fast(&bytes, &mut None).is_none());
            assert_eq!(read_whole(&bytes), Ok(reply));
        }
    }

    /// Protobuf merges repeated occurrences of a singular message field.
    #[test]
    fn a_message_that_comes_twice_has_the_fields_of_both() {
        let place = |shard, index| Some(Position { shard, index });
        let legs = |from, to| {
            let legs = Some(Legs { from, to });
            BlockingSeat { legs, ..Default::default() }.encode_to_vec()
        };
        let mut seat = vec![];
        put_bytes(key::BLOCKING, &[legs(1, 0), legs(0, 3)].concat(), &mut seat);
        let problem = |position| Problem { position, ..Default::default() }.encode_to_vec();
        let held = |position| HoldResponse { position, ..Default::default() }.encode_to_vec();
        let cases = [
            (key::PROBLEM, [vec![key::CODE as u8, Code::SeatTaken as u8], seat].concat()),
            (key::PROBLEM, [problem(place(2, 0)), problem(place(0, 9))].concat()),
            (key::HELD, [held(place(2, 0)), held(place(0, 9))].concat()),
        ];
        for (kind, twice) in cases {
            let mut reply = vec![key::TAG as u8, 7];
            put_bytes(kind, &twice, &mut reply);
            assert_eq!(read_whole(&reply), PipelineReply::decode(reply.as_slice()));
        }
    }

    /// Covers every refusal size a node produces, with and without an unknown field.
    #[test]
    fn lazy_decoding_matches_prost() {
        let shapes = (0..=16).flat_map(|blocking| (0..=5).map(move |instead| (blocking, instead)));
        let mut kept = 0;
        for problem in shapes.map(|(blocking, instead)| taken(blocking, instead)) {
            let known = problem.encode_to_vec();
            let newer = [known.as_slice(), &[0xfa, 0x01, 1, b'x']].concat();
            let verbose = Problem { message: "taken".into(), ..problem }.encode_to_vec();
            for (bytes, may_wait) in [(&known, true), (&newer, false), (&verbose, false)] {
                let mut reply = vec![key::TAG as u8, 7];
                put_bytes(key::PROBLEM, bytes, &mut reply);
                let (tag, answer) = read_reply(&reply).unwrap();
                let answer = answer.unwrap();
                let waits = matches!(answer, Answer::Taken(_));
                assert_eq!(waits, may_wait && bytes.len() <= MAX_TAKEN_BYTES);
                kept += usize::from(waits);
                assert_eq!(answer.refusal(), Some(Code::SeatTaken));
                let at_once = PipelineReply::decode(reply.as_slice());
                assert_eq!(Ok(whole(tag, Some(answer))), at_once);
            }
        }
        assert!(kept > 10, "{kept}");
    }

    /// Malformed input fails immediately, even inside a lazily decoded refusal.
    #[test]
    fn corrupt_input_matches_prost() {
        for reply in replies() {
            for damaged in crate::pipeline::fields::damaged(&reply.encode_to_vec()) {
                let expected = PipelineReply::decode(damaged.as_slice());
                assert_eq!(read_whole(&damaged), expected);
            }
        }
    }
}
