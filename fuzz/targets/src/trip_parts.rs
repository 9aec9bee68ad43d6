//! A streamed `OpenTrip` request, as length-delimited messages.
//!
//! The assembled trip is validated like one sent in a single message.

use bytes::Buf as _;
use prost::Message;
use proto::pb::open_trip_stream_request::Part;
use proto::pb::{self, pipeline_command::Command as Wire};

use crate::Seed;
use crate::request::{is_told, open_request, route};

/// Puts the parts together and checks the trip.
pub fn run(mut bytes: &[u8]) {
    let mut parts = Vec::new();
    while bytes.has_remaining() {
        let Ok(part) = pb::OpenTripStreamRequest::decode_length_delimited(&mut bytes) else {
            return;
        };
        parts.push(part);
    }
    match node::fuzzing::gather(parts) {
        Ok(trip) => route(Wire::OpenTrip(trip.into())),
        Err(problem) => is_told(&problem),
    }
}

/// A trip in three parts.
pub fn seeds() -> Vec<Seed> {
    let mut trip = open_request();
    let rows = trip.layout.as_mut().map(|layout| std::mem::take(&mut layout.rows));
    let rows = rows.unwrap_or_default();
    let parts = [Part::Header(trip), rows_of(&rows), rows_of(&[])];
    let message = |part| pb::OpenTripStreamRequest { part: Some(part) };
    let bytes = parts.map(|part| message(part).encode_length_delimited_to_vec()).concat();
    vec![("three", bytes)]
}

fn rows_of(rows: &[pb::Row]) -> Part {
    Part::Rows(pb::OpenTripRows { rows: rows.to_vec() })
}
