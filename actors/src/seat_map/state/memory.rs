//! The size of a trip's state, for the memory budget of a node's trips.

use super::map::SeatMap;
use crate::seat_map::model::{Open, Record, Stop, StopDetails};

/// A hold without options: its record, and its entries in the indexes.
const HOLD_BYTES: usize = 192;

/// A booking also has a history.
const BOOKING_BYTES: usize = 384;

impl SeatMap {
    /// The size of the parts that sales enlarge. It reads only fields that a hold reads anyway.
    #[inline]
    #[must_use]
    pub fn estimated_bytes(&self) -> usize {
        let holds = self.view().live_holds();
        let bookings = self.record_count().saturating_sub(holds);
        let records = holds * HOLD_BYTES + bookings * BOOKING_BYTES;
        records + self.remembered_bytes() + self.occupancy.heap_bytes()
    }

    /// The size of everything but the shared layout and earlier definitions. Visits every record.
    pub(crate) fn measured_bytes(&self) -> usize {
        let records = self.registry.records().map(|(_, record)| Record::heap_bytes(record));
        let requested = self.memory_bytes() + self.definition_bytes() + records.sum::<usize>();
        // The allocator rounds each size up, by at most a quarter.
        requested + requested / 8
    }

    fn definition_bytes(&self) -> usize {
        let stop = |stop: &Stop| size_of::<Stop>() + stop.name.len();
        let details = |stop: &StopDetails| {
            size_of::<StopDetails>() + stop.id.len() + stop.station.len() + stop.platform.len()
        };
        size_of::<Open>()
            + self.open.title.len()
            + self.open.stops.iter().map(stop).sum::<usize>()
            + self.trip_details.stops.iter().map(details).sum::<usize>()
            + self.trip_details.suspensions.iter().map(prost::Message::encoded_len).sum::<usize>()
    }
}
