//! Pages of the change feed.
//!
//! Decoded changes have consecutive offsets, and their number is bounded by the input size.

use actors::fuzzing;

use crate::{Seed, managed, world};

/// Decodes a page.
pub fn run(bytes: &[u8]) {
    let Some(changes) = fuzzing::read_feed_page(bytes) else { return };
    assert!(changes.len() <= bytes.len());
    assert!(changes.is_sorted_by(|a, b| a.offset + 1 == b.offset));
}

/// The changes of every management command.
pub fn seeds() -> Vec<Seed> {
    let commands: Vec<_> = managed::commands().into_iter().map(|(_, command)| command).collect();
    let mut trip = managed::trip();
    trip.configure(actors::seat_map::ClusterVersion::LATEST.into());
    let page = fuzzing::feed_page(&world::trip_id(), &trip, &commands);
    assert!(fuzzing::read_feed_page(&page).is_some_and(|changes| !changes.is_empty()));
    vec![("managed", page)]
}
