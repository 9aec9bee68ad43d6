//! History files for `seatgrid-chaos verify`.
//!
//! Errors have valid line numbers. An accepted history has one call per line with a `kind`,
//! round-trips and can be verified.

use std::collections::BTreeMap;
use std::path::Path;

use chaos::verify::call::Call;
use chaos::verify::history::{FORMAT, Header, Line, Seat};
use chaos::verify::read::{self, MAX_BAD_LINES};
use chaos::verify::{History, verify};
use serde::de::IgnoredAny;

use crate::Seed;

/// Seat values at or above this refer to names.
const NUMBERS_END: u32 = 1 << 31;

/// Parses and verifies a history.
pub fn run(bytes: &[u8]) {
    let lines = || bytes.split(|byte| *byte == b'\n');
    match read::read(Path::new("history.jsonl"), bytes) {
        Ok(history) => {
            assert_eq!(history.calls().len(), lines().filter(|line| has_kind(line)).count());
            let written = written(&history);
            let again = read::read(Path::new("again.jsonl"), written.as_bytes());
            let again = again.unwrap_or_else(|bad| panic!("{}\n{written}", bad[0]));
            assert_eq!(self::written(&again), written);
            assert_eq!(verify(&history).calls, history.calls().len() as u64);
        }
        Err(bad) => {
            assert!((1..=MAX_BAD_LINES).contains(&bad.len()));
            let lines = 1..=lines().count();
            assert!(bad.iter().all(|bad| lines.contains(&bad.line) && !bad.reason.is_empty()));
        }
    }
}

fn has_kind(line: &[u8]) -> bool {
    let fields = serde_json::from_slice::<BTreeMap<String, IgnoredAny>>(line);
    fields.is_ok_and(|fields| fields.contains_key("kind"))
}

/// Serialises a history.
fn written(history: &History) -> String {
    let header = Header { history: FORMAT, complete: history.complete };
    let mut text = serde_json::to_string(&header).expect("a header can be written");
    for call in history.calls() {
        text.push('\n');
        text += &serde_json::to_string(&line(history, call)).expect("a line can be written");
    }
    text
}

fn line<'a>(history: &'a History, call: &Call) -> Line<'a> {
    let seat = |&seat: &u32| match seat < NUMBERS_END {
        true => Seat::Number(seat),
        false => Seat::Name(history.seat(seat).into()),
    };
    let known = |number: Option<std::num::NonZeroU64>| number.map_or(0, std::num::NonZeroU64::get);
    Line {
        kind: call.kind,
        outcome: call.outcome,
        trip: history.trip(call.trip),
        hold: history.hold(call.hold),
        seats: history.seats(call).iter().map(seat).collect(),
        legs: Some((call.legs.from, call.legs.to)),
        invoked_us: call.invoked_us,
        completed_us: call.completed_us,
        again: call.again,
        reacquired: call.reacquired,
        code: call.reason.code(),
        shard: call.shard,
        ttl_ms: known(call.ttl_ms),
        position: known(call.position),
        fence: known(call.fence),
        expires_at_ms: known(call.expires_at_ms),
        at_ms: known(call.at_ms),
    }
}

/// The example of the format's documentation, and a history with every kind, outcome and field.
pub fn seeds() -> Vec<Seed> {
    let page = include_str!("../linked/HISTORY.md").lines();
    let example =
        page.filter_map(|line| line.strip_prefix("    {")).flat_map(|line| ["{", line, "\n"]);
    let every_kind = r#"{"history":1}
{"kind":"hold","outcome":"ok","trip":"t","hold":"a","seats":["1A",7],"legs":[0,2],"invoked_us":10,"completed_us":20,"shard":1,"position":10,"fence":10,"ttl_ms":1000,"expires_at_ms":6000,"at_ms":5000}

{"kind":"hold","outcome":"refused","code":"SEAT_TAKEN","trip":"t","hold":"b","seats":["1A"],"legs":null,"invoked_us":30,"completed_us":40,"shard":1,"position":11}
{"kind":"extend","outcome":"ok","trip":"t","hold":"a","invoked_us":50,"completed_us":60,"shard":1,"position":12,"ttl_ms":1000,"expires_at_ms":6100}
{"kind":"confirm","outcome":"unknown","trip":"t","hold":"a","invoked_us":70}
{"kind":"confirm","outcome":"ok","trip":"t","hold":"a","again":true,"reacquired":false,"invoked_us":80,"completed_us":90,"shard":1,"position":13,"fence":10}
{"kind":"cancel","outcome":"ok","trip":"t","hold":"a","invoked_us":100,"completed_us":110,"shard":1,"position":14}
{"kind":"hold","outcome":"ok","trip":"t","hold":"c","seats":["1A"],"invoked_us":120,"completed_us":130,"shard":1,"position":15,"fence":15,"ttl_ms":1000,"expires_at_ms":6200}
{"kind":"release","outcome":"failed","trip":"t","hold":"c","invoked_us":140,"completed_us":150}
{"kind":"other","outcome":"defect","code":"INVALID","trip":"t","hold":"c","invoked_us":160,"completed_us":170}
"#;
    vec![("documented", example.collect::<String>().into()), ("every-kind", every_kind.into())]
}
