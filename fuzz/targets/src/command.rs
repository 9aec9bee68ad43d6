//! Log commands.
//!
//! A decoded command round-trips. Applying it preserves the trip's invariants and has the same
//! outcome on a trip restored from a snapshot.

use actors::seat_map::codec::{
    Layouts, decode_command, decode_state, encode_command, encode_state,
};
use actors::seat_map::{ClusterVersion, Command, Manage, SeatMap, invariants};

use crate::{
    Seed, displacement, exchanges, inventory, managed, travel, trip_restore, trip_state, world,
};

/// Reads a command, writes it, and applies it.
pub fn run(bytes: &[u8]) {
    let Ok(command) = decode_command(bytes, &world::find) else { return };
    comes_back(&command);
    if command.body.manage().is_none() {
        apply(world::busy(), ClusterVersion::V2, &command);
    }
    apply(managed::trip(), ClusterVersion::V3, &command);
    apply(managed::trip(), ClusterVersion::V4, &command);
    apply(inventory::trip(), ClusterVersion::V4, &command);
    apply(inventory::trip(), ClusterVersion::V5, &command);
    apply(inventory::trip(), ClusterVersion::V6, &command);
    apply(travel::trip(), ClusterVersion::V7, &command);
    apply(travel::trip(), ClusterVersion::LATEST, &command);
    apply(displacement::trip(), ClusterVersion::LATEST, &command);
    apply(exchanges::trip(), ClusterVersion::LATEST, &command);
    if let Some(Manage::Restore(_)) = command.body.manage() {
        trip_restore::trips().into_iter().for_each(|map| apply(map, ClusterVersion::V6, &command));
        apply(trip_restore::renamed_trip(), ClusterVersion::V7, &command);
        displacement::restoring_trips()
            .for_each(|map| apply(map, ClusterVersion::LATEST, &command));
    }
}

/// Asserts that a command round-trips.
pub(crate) fn comes_back(command: &Command) {
    let encoded = encode_command(command, Layouts::Inline);
    let again = decode_command(&encoded, &world::find);
    assert_eq!(again.as_ref(), Ok(command), "the command must round-trip");
}

fn apply(mut map: SeatMap, version: ClusterVersion, command: &Command) {
    let at = map.next_deadline().unwrap_or_default();
    let position = world::position(1_000);
    let restored = decode_state(&encode_state(&map), &world::find);
    let mut restored = restored.expect("encoded state decodes");
    map.configure(version.into());
    restored.configure(version.into());
    let outcome = map.apply(at, position, command);
    invariants::check(&map).expect("invariants hold after any command");
    assert_eq!(
        restored.apply(at, position, command),
        outcome,
        "a restored trip has the same outcome"
    );
    assert_eq!(restored.digest(), map.digest());
    trip_state::is_sound(&map);
}

/// A command of every kind.
pub fn seeds() -> Vec<Seed> {
    let commands = world::commands()
        .into_iter()
        .chain(managed::commands())
        .chain(managed::loads())
        .chain(inventory::commands())
        .chain(inventory::v5_steps())
        .chain(travel::commands())
        .chain(trip_restore::steps())
        .chain(displacement::commands())
        .chain(displacement::restore_steps())
        .chain(exchanges::commands());
    commands.map(|(name, command)| (name, encode_command(&command, Layouts::Inline))).collect()
}
