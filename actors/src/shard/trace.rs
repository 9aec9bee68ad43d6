//! Emits trace spans for the admission and proposal of holds.

use super::Shard;
use crate::ids::TripId;
use crate::log::entry::EntryReader;
use crate::seat_map::{CommandRef, codec};
use crate::telemetry::spans;

impl Shard {
    /// Traces the result of the pre-check.
    #[cold]
    pub(super) fn trace_admit(&self, trip: &TripId, command: &CommandRef<'_>, outcome: &str) {
        if let Some(hold) = command.new_hold() {
            spans::trip_admit(self.id, trip.as_str(), hold, outcome);
        }
    }

    /// Traces a proposal. Decodes the entry, since its commands are stored nowhere else.
    #[cold]
    pub(super) fn trace_proposal(&self, entry: &[u8]) {
        let Ok(mut reader) = EntryReader::new(entry) else { return };
        let commands = reader.left();
        while let Ok(Some((trip, command))) = reader.next() {
            let layouts = &self.directory.layouts;
            let command = codec::decode_command(command, &|digest| layouts.get(digest));
            if let Some(hold) = command.ok().as_ref().and_then(spans::hold_of) {
                spans::log_propose(self.id, trip, hold, commands);
            }
        }
    }
}
