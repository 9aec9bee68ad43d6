//! A trip's state in a snapshot.
//!
//! Any decoded state satisfies the invariants, so corruption cannot cause a double sale. It also
//! round-trips and can apply further commands.

use actors::ids::Timestamp;
use actors::seat_map::codec::{decode_state, encode_state, layout_of_state};
use actors::seat_map::{CommandBody, SeatMap, invariants};

use crate::{Seed, displacement, exchanges, inventory, managed, travel, world};

/// Decodes a state, checks it, re-encodes it and expires its holds.
pub fn run(bytes: &[u8]) {
    let Ok(map) = decode_state(bytes, &world::find) else { return };
    assert!(layout_of_state(bytes).is_ok());
    is_sound(&map);
}

/// Asserts that a state round-trips and satisfies the invariants before and after expiry.
pub(crate) fn is_sound(map: &SeatMap) {
    invariants::check(map).expect("decoded state satisfies the invariants");
    map.view().live().iter().for_each(|hold| drop(map.history(hold.id)));
    let encoded = encode_state(map);
    let again = decode_state(&encoded, &world::find_with(map));
    let again = again.expect("encoded state decodes");
    assert_eq!(encode_state(&again), encoded, "a state has one encoding");
    assert_eq!(again.digest(), map.digest());
    let mut map = again;
    let next = world::position(u64::from(u32::MAX));
    if map.position() < next {
        let expire = world::command(999, CommandBody::Expire);
        // Expire all holds.
        let _ = map.apply(Timestamp::from_unix_ms(u64::MAX), next, &expire);
        invariants::check(&map).expect("invariants hold after expiry");
    }
}

/// A busy trip before and after management commands, one with fare classes and parts, one with an
/// unseated booking, one with displaced bookings, and one with exchanges in progress.
pub fn seeds() -> Vec<Seed> {
    vec![
        ("busy", encode_state(&world::busy())),
        ("managed", encode_state(&managed::trip())),
        ("inventory", encode_state(&inventory::trip())),
        ("travel", encode_state(&travel::trip())),
        ("displaced", encode_state(&displacement::trip())),
        ("exchanges", encode_state(&exchanges::trip())),
    ]
}
