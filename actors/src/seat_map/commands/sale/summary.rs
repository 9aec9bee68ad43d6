//! What a passive trip keeps in memory, so that an enquiry need not load its bookings.

use proto::ids::Timestamp;

use super::enquiry::{self, Enquiry, EnquiryAnswer};
use super::timetable::{self, Boarding, Departure, DepartureQuery};
use crate::seat_map::commands::resolve::ride::{self, StopNames};
use crate::seat_map::model::{EntrySettings, Open, Refusal};
use crate::seat_map::state::{CountStage, SeatMap};

/// The occupancy, limits and times of a trip. It answers enquiries like the state that it was made
/// from, at any later time. It is never stored.
#[derive(Clone, Debug)]
pub struct Summary {
    /// Without records; it is private so that nothing but these queries can read it.
    map: SeatMap,
    stops: PackedNames,
}

impl Summary {
    /// Summarises a trip.
    pub fn of(map: &SeatMap) -> Self {
        Self { map: map.without_records(), stops: PackedNames::of(map.route()) }
    }

    /// Like [`SeatMap::configure`].
    pub(crate) fn configure(&mut self, settings: EntrySettings) {
        self.map.configure(settings);
    }

    /// Like [`SeatMap::prefetch_counts`].
    #[inline]
    pub(crate) fn prefetch_counts(&self, stage: CountStage) {
        self.map.prefetch_counts(stage);
    }

    /// Like [`SeatMap::enquire`].
    pub fn enquire(&self, at: Timestamp, enquiry: &Enquiry) -> Result<EnquiryAnswer, Refusal> {
        let legs = ride::legs_of(
            &self.stops,
            self.map.served_stops(),
            enquiry.legs,
            &enquiry.from_stop,
            &enquiry.to_stop,
        )?;
        enquiry::answer(&self.map, at, enquiry, legs)
    }

    /// Like [`SeatMap::departure`].
    pub fn departure(&self, query: &DepartureQuery) -> Option<Departure> {
        timetable::find(&self.map, &self.stops, query)
    }

    /// Like [`SeatMap::boardings`].
    pub(crate) fn boardings(&self) -> Vec<Boarding> {
        timetable::boardings(&self.map, &self.stops)
    }

    pub(crate) fn stop_count(&self) -> usize {
        self.map.open.stops.len()
    }

    /// Bytes that it takes in memory, without the layout, which trips share.
    pub fn memory_bytes(&self) -> usize {
        self.map.memory_bytes()
            + self.map.channels.heap_bytes()
            + size_of::<Open>()
            + self.map.open.title.len()
            + size_of_val(&*self.map.open.stops)
            + size_of::<PackedNames>()
            + self.stops.text.len()
            + size_of_val(&*self.stops.bounds)
    }
}

/// The id, station and name of each stop, in one text.
#[derive(Clone, Debug)]
struct PackedNames {
    text: Box<str>,
    /// Where each part of `text` begins, and where the last one ends.
    bounds: Box<[u32]>,
}

impl PackedNames {
    const PARTS_PER_STOP: usize = 3;

    fn of(route: impl StopNames) -> Self {
        let mut text = String::new();
        let mut bounds = vec![0];
        for index in 0..route.count() {
            for part in [route.id(index), route.station(index), route.name(index)] {
                text.push_str(part);
                bounds.push(text.len() as u32);
            }
        }
        // Copies have no spare capacity.
        Self { text: text.as_str().into(), bounds: bounds.as_slice().into() }
    }

    fn part(&self, stop: usize, part: usize) -> &str {
        let at = stop * Self::PARTS_PER_STOP + part;
        &self.text[self.bounds[at] as usize..self.bounds[at + 1] as usize]
    }
}

impl StopNames for &PackedNames {
    fn count(self) -> usize {
        self.bounds.len() / PackedNames::PARTS_PER_STOP
    }

    fn id(&self, index: usize) -> &str {
        self.part(index, 0)
    }

    fn station(&self, index: usize) -> &str {
        self.part(index, 1)
    }

    fn name(&self, index: usize) -> &str {
        self.part(index, 2)
    }
}
