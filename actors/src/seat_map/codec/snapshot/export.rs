//! Copies a trip in pages, for the plan of a restore. The copy has the definition, the waitlist and
//! the live records, but only a summary of their histories, and no idempotency records. It
//! shows no exchange in progress, because a restore releases those when it begins.

use std::collections::BTreeSet;
use std::sync::Arc;

use proto::ids::{HoldId, ZoneNo};

use super::idempotency::Pages;
use super::state;
use crate::seat_map::encoding::error::DecodeError;
use crate::seat_map::encoding::record::{get_record, put_record};
use crate::seat_map::encoding::wire::{Reader, put_number};
use crate::seat_map::encoding::{history, layout};
use crate::seat_map::model::{ClusterVersion, Exchange, Places, Record};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::invariants::is_in_step_with_segments;

/// A page ends after this many records, or once they take this many bytes.
const PAGE_RECORDS: usize = 5_000;
const PAGE_BYTES: usize = 1 << 20;

/// A part of a trip, for [`TripImport::add`].
#[derive(Debug)]
#[non_exhaustive]
pub struct TripPage {
    /// The encoded part.
    pub bytes: Vec<u8>,
    /// What to pass as `after` for the next page; `None` on the last.
    pub next: Option<HoldId>,
}

/// The records with ids above `after`. The first page also has everything else.
pub fn export_page(map: &SeatMap, after: Option<HoldId>) -> TripPage {
    let mut bytes = Vec::new();
    put_number(&mut bytes, map.opened_at.packed());
    put_number(&mut bytes, map.revision().into());
    if after.is_none() {
        map.layout().write_canonical(&mut bytes);
        state::put(&mut bytes, &without_records(map), Pages::Inline);
    }
    let is_copied = |record: &&Record| {
        Some(record.id) > after && !record.exchange().is_some_and(Exchange::is_in_progress)
    };
    let records = map.registry.records().map(|(_, record)| record);
    let mut records = Vec::from_iter(records.filter(is_copied));
    let remaining = records.len();
    if remaining > PAGE_RECORDS {
        records.select_nth_unstable_by_key(PAGE_RECORDS, |record| record.id);
        records.truncate(PAGE_RECORDS);
    }
    records.sort_unstable_by_key(|record| record.id);
    let full = bytes.len() + PAGE_BYTES;
    let mut count = 0;
    while count < records.len() && bytes.len() < full {
        let legs = map.legs_of(records[count]);
        let mut record = Record { revision: 0, legs, ..records[count].clone() };
        if record.is_unseated() {
            record.places = zone_and_size(map, records[count]);
        }
        if record.pinned_by().is_some() {
            record.edit_exchange(|exchange| exchange.pinned_by.clear());
        }
        let summary = history::summarize(&record);
        record.clear_history();
        if let Some(extra) = &mut record.extra {
            extra.history = history::of_summary(&summary, map.position);
        }
        put_record(&mut bytes, &record);
        count += 1;
    }
    TripPage { bytes, next: (count < remaining).then(|| records[count - 1].id) }
}

/// The places of an unseated record in a copy, which has no earlier layouts to name its seats.
fn zone_and_size(map: &SeatMap, record: &Record) -> Places {
    let zones = map.zones_since(record);
    let zone = zones.values().find_map(|name| map.layout().find_zone(name));
    // A record needs a zone, even if its own is gone.
    Places::Quantity { zone: zone.unwrap_or(ZoneNo::new(0)), count: record.places.count() }
}

fn without_records(map: &SeatMap) -> SeatMap {
    let mut head = SeatMap::empty(Arc::clone(&map.open), map.opened_by);
    head.opened_at = map.opened_at;
    head.position = map.position;
    head.clock = map.clock;
    head.version = map.version;
    head.frozen = map.frozen;
    head.closed = map.closed;
    head.cancelled = map.cancelled;
    head.policy = map.policy;
    head.has_splits = map.has_splits;
    head.trip_details = Arc::clone(&map.trip_details);
    head.restore.clone_from(&map.restore);
    head.waitlist.clone_from(&map.waitlist);
    head.set_channels(map.channel_specs());
    head.set_classes(map.class_specs());
    head
}

/// Builds the copy of a trip from its pages.
#[derive(Debug)]
pub struct TripImport {
    head: SeatMap,
    /// The incarnation and revision of the first page. Seat numbers mean the same while they last.
    definition: [u64; 2],
    records: Vec<Record>,
}

impl TripImport {
    /// Reads the first page.
    pub fn new(page: &[u8]) -> Result<Self, DecodeError> {
        let reader = &mut Reader::new(page);
        let definition = [reader.number()?, reader.number()?];
        let layout = Arc::new(layout::get(reader)?);
        let mut head = state::get(reader, &|_| Some(Arc::clone(&layout)), &mut |_| None)?;
        head.configure(ClusterVersion::LATEST.into());
        let mut import = Self { head, definition, records: Vec::new() };
        import.read_records(reader).map(|()| import)
    }

    /// Reads a later page. Returns false if the trip was updated or replaced since the first.
    pub fn add(&mut self, page: &[u8]) -> Result<bool, DecodeError> {
        let reader = &mut Reader::new(page);
        let is_same = [reader.number()?, reader.number()?] == self.definition;
        self.read_records(reader).map(|()| is_same)
    }

    /// The copy of a trip that is at hand.
    pub fn copy(map: &SeatMap) -> SeatMap {
        let mut page = export_page(map, None);
        let mut import = Self::new(&page.bytes).expect("the page was just encoded");
        while page.next.is_some() {
            page = export_page(map, page.next);
            import.add(&page.bytes).expect("the page was just encoded");
        }
        import.finish()
    }

    /// The copy. It lacks the records that were sold after the first page was read, and the
    /// bookings whose segments have changed between two pages.
    pub fn finish(mut self) -> SeatMap {
        let map = self.build();
        let records = map.registry.records().map(|(_, record)| record);
        let torn = records.filter(|record| !is_in_step_with_segments(&map, record));
        let torn = BTreeSet::from_iter(torn.map(Record::booking));
        if torn.is_empty() {
            return map;
        }
        self.records.retain(|record| {
            map.registry.live_slot(record.id).is_some() && !torn.contains(&record.booking())
        });
        self.build()
    }

    fn read_records(&mut self, reader: &mut Reader<'_>) -> Result<(), DecodeError> {
        while !reader.is_at_end() {
            self.records.push(get_record(reader)?);
        }
        Ok(())
    }

    fn build(&self) -> SeatMap {
        let mut map = self.head.clone();
        for record in self.records.iter().filter(|record| record.state.class().is_some()) {
            let _ = state::check_record(&map, record)
                .and_then(|()| state::restore_live(&mut map, record.clone()));
        }
        map
    }
}
