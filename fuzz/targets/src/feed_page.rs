//! Pages of the change feed.
//!
//! Decoded changes have consecutive offsets, and their number is bounded by the input size.

use actors::fuzzing;
use actors::seat_map::{ClusterVersion, Command, SeatMap};

use crate::{Seed, displacement, exchanges, managed, world};

/// Decodes a page.
pub fn run(bytes: &[u8]) {
    let Some(changes) = fuzzing::read_feed_page(bytes) else { return };
    assert!(changes.len() <= bytes.len());
    assert!(changes.is_sorted_by(|a, b| a.offset + 1 == b.offset));
}

/// The changes of every management command, and those that displace and seat bookings.
pub fn seeds() -> Vec<Seed> {
    vec![
        ("managed", page(managed::trip(), managed::commands())),
        ("displaced", page(displacement::trip(), displacement::commands())),
        ("exchanges", page(exchanges::trip(), exchanges::commands())),
    ]
}

fn page(mut trip: SeatMap, commands: Vec<(&str, Command)>) -> Vec<u8> {
    let commands: Vec<_> = commands.into_iter().map(|(_, command)| command).collect();
    trip.configure(ClusterVersion::LATEST.into());
    let page = fuzzing::feed_page(&world::trip_id(), &trip, &commands);
    assert!(fuzzing::read_feed_page(&page).is_some_and(|changes| !changes.is_empty()));
    page
}
