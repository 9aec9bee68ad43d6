//! Snapshot records of trips, layouts and shards. The input is key length, key and value.
//!
//! Decoded records have a canonical encoding, and their seat maps satisfy the invariants. Page
//! references resolve against the shared fixture.

use actors::fuzzing::{self, Read, Record};
use actors::seat_map::codec::encode_page;

use crate::{Seed, managed, trip_state, world};

/// Reads a record and writes it again.
pub fn run(bytes: &[u8]) {
    let Some((&length, rest)) = bytes.split_first() else { return };
    let Some((key, value)) = rest.split_at_checked(length.into()) else { return };
    let Ok(read) = fuzzing::read_record(key, value, &world::find, &mut world::page) else { return };
    if let Read::Trip { map, .. } = &read {
        trip_state::is_sound(map);
    }
    let encoded = fuzzing::write_record(&read);
    let mut page = |number| match &read {
        Read::Trip { map, .. } => Some(encode_page(map, number)),
        _ => None,
    };
    let again = fuzzing::read_record(key, &encoded, &world::find, &mut page);
    let again = again.expect("encoded data decodes");
    assert!(!matches!(again, Read::Trip { agrees: false, .. }), "a record agrees with its map");
    assert_eq!(fuzzing::write_record(&again), encoded, "a record has one encoding");
}

/// Records of every kind.
pub fn seeds() -> Vec<Seed> {
    let trip = world::trip_id();
    let [map, layout, shard] = fuzzing::records(&trip, &world::busy(), world::at(4_000));
    let [managed, ranked, _] = fuzzing::records(&trip, &managed::trip(), world::at(4_000));
    let fenced = fuzzing::fenced(&trip, "a panic without a message");
    [
        ("trip", map),
        ("layout", layout),
        ("shard", shard),
        ("fenced", fenced),
        ("managed", managed),
        ("ranked", ranked),
    ]
    .map(|(name, record)| (name, joined(record)))
    .into()
}

fn joined((key, value): Record) -> Vec<u8> {
    let length = u8::try_from(key.len()).expect("the keys are short");
    [&[length], key.as_slice(), &value].concat()
}
