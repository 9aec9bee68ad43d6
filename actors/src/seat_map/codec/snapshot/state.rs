//! Snapshot encoding of a trip.
//!
//! Only the definition, flags and records are stored. Occupancy, counters, deadlines, buyer counts
//! and the id index are rebuilt. Live records are ordered by fence and id, and idempotency entries
//! by completion, so all replicas write the same bytes.

use std::sync::Arc;

use proto::ids::{CommandId, LogPosition, Timestamp};

use super::ext::StateExt;
use super::idempotency;
use super::idempotency::{PageStore, Pages};
use crate::collections::prefetch::fetch_whole;
use crate::seat_map::encoding::error::DecodeError;
use crate::seat_map::encoding::open;
use crate::seat_map::encoding::open::{Layouts, Resolver};
use crate::seat_map::encoding::record::{get_record, put_record};
use crate::seat_map::encoding::wire::{Reader, flag_if, invalid, put_message, put_number};
use crate::seat_map::model::limits::MAX_TTL_MS;
use crate::seat_map::model::{Layout, LayoutDigest, Places, Record, ZoneKind};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::invariants::is_in_step_with_segments;

/// Flags of a trip.
const FROZEN: u8 = 1 << 0;
const CLOSED: u8 = 1 << 1;
const HAS_EXT: u8 = 1 << 2;

/// Estimated encoded size without sealed pages. A hold takes about 60 bytes.
pub(crate) fn about_bytes(map: &SeatMap) -> usize {
    let unsealed = map.registry.id_count() - map.registry.idempotency().sealed_entries();
    256 + 64 * (unsealed + map.waitlist().len())
}

/// Writes a state. The layout's digest comes first.
pub(crate) fn put(out: &mut Vec<u8>, map: &SeatMap, pages: Pages) {
    open::put(out, &map.open, Layouts::ByDigest);
    out.extend_from_slice(map.opened_by.as_bytes());
    put_number(out, map.opened_at.packed());
    put_number(out, map.clock.as_unix_ms());
    put_number(out, map.position.packed());
    put_number(out, map.version);
    let ext = StateExt::of(map);
    out.push(
        flag_if(map.frozen, FROZEN) | flag_if(map.closed, CLOSED) | flag_if(ext.is_some(), HAS_EXT),
    );
    if let Some(ext) = &ext {
        put_message(out, ext);
    }
    let mut live: Vec<&Record> = Vec::with_capacity(map.registry.record_count());
    live.extend(map.registry.records().map(|(_, record)| record));
    live.iter().for_each(|&record| fetch_whole(record));
    live.sort_unstable_by_key(|record| (record.fence, record.id));
    put_number(out, live.len() as u64);
    for record in live {
        put_record(out, record);
    }
    idempotency::put(out, &map.registry, pages);
}

/// Reads a state and rebuilds its indexes.
pub(crate) fn get(
    reader: &mut Reader<'_>,
    resolver: Resolver<'_>,
    pages: PageStore<'_>,
) -> Result<SeatMap, DecodeError> {
    let open = open::get(reader, resolver)?;
    if open.check().is_err() {
        return invalid("trip");
    }
    let mut map = SeatMap::empty(Arc::new(open), reader.command_id()?);
    map.opened_at = LogPosition::from_packed(reader.number()?);
    map.clock = reader.timestamp()?;
    map.position = LogPosition::from_packed(reader.number()?);
    map.version = reader.number()?;
    let flags = reader.byte()?;
    if flags & !(FROZEN | CLOSED | HAS_EXT) != 0 {
        return invalid("flags of the trip");
    }
    map.frozen = flags & FROZEN != 0;
    map.closed = flags & CLOSED != 0;
    if flags & HAS_EXT != 0 {
        reader.message::<StateExt>()?.restore(&mut map, resolver)?;
    }
    for _ in 0..reader.number()? {
        let record = get_record(reader)?;
        check_record(&map, &record)?;
        if record.state.class().is_none() || !map.has_ride_of(&record) {
            return invalid("live record");
        }
        restore_live(&mut map, record)?;
    }
    if !map.registry.records().all(|(_, record)| is_in_step_with_segments(&map, record)) {
        return invalid("split booking");
    }
    if map.displaced.as_ref().is_some_and(|displaced| displaced.is_empty()) {
        return invalid("index of displaced bookings");
    }
    idempotency::get(reader, &mut map, pages)?;
    if map.is_waitlist_consistent() { Ok(map) } else { invalid("waitlist") }
}

/// Reads a state only as far as it names layouts.
pub(crate) fn get_layouts(reader: &mut Reader<'_>) -> Result<Box<[LayoutDigest]>, DecodeError> {
    let (present, has_ext) = skip_header(reader)?;
    let mut digests = if has_ext { reader.message::<StateExt>()?.layouts()? } else { Vec::new() };
    digests.push(present);
    Ok(digests.into())
}

/// Reads a state up to its flags. Returns its layout, and whether a [`StateExt`] follows.
pub(super) fn skip_header(reader: &mut Reader<'_>) -> Result<(LayoutDigest, bool), DecodeError> {
    let layout = open::skip(reader)?;
    let _opened_by = reader.command_id()?;
    let _opened_at = reader.number()?;
    let _clock = reader.timestamp()?;
    let _position = reader.number()?;
    let _version = reader.number()?;
    Ok((layout, reader.byte()? & HAS_EXT != 0))
}

/// Adds a live record, if its places are free.
pub(super) fn restore_live(map: &mut SeatMap, record: Record) -> Result<(), DecodeError> {
    check_new(map, record.id.into())?;
    let free = match &record.places {
        _ if record.is_unseated() => true,
        Places::Seats(seats) => seats.iter().all(|&seat| map.occupancy.is_free(seat, record.legs)),
        Places::Quantity { zone, count } => {
            let taken = map.counters.most_taken(*zone, record.legs);
            *count <= map.open.layout.capacity(*zone) - taken
        }
    };
    if !free {
        return invalid("owner of a place");
    }
    if record.is_unswept(map.clock) {
        return invalid("deadline");
    }
    map.restore_record(record);
    Ok(())
}

/// Validates a record against the trip. Does not check for duplicate ids.
pub(crate) fn check_record(map: &SeatMap, record: &Record) -> Result<(), DecodeError> {
    let open = map.definition_of(record);
    check_places(&open.layout, record)?;
    if record.legs.to() > open.leg_count()
        || record.revision > map.revision()
        || record.fence.get() > map.position.packed()
        || u64::from(record.ttl_ms) > MAX_TTL_MS
    {
        return invalid("record");
    }
    Ok(())
}

/// Refuses an id that the state has already.
pub(crate) fn check_new(map: &SeatMap, id: CommandId) -> Result<(), DecodeError> {
    match map.registry.find(id, Timestamp::default()) {
        Some(_) => invalid("id: it occurs twice"),
        None => Ok(()),
    }
}

/// Refuses places that the layout does not have.
fn check_places(layout: &Layout, record: &Record) -> Result<(), DecodeError> {
    let known = match &record.places {
        // After a restore, only the number of its former seats is known.
        Places::Quantity { zone, .. } if record.is_unseated() => layout.zone(*zone).is_some(),
        Places::Seats(seats) => seats.iter().all(|seat| layout.seat(*seat).is_some()),
        Places::Quantity { zone, .. } => layout
            .zone(*zone)
            .is_some_and(|zone| matches!(zone.kind, ZoneKind::GeneralAdmission { .. })),
    };
    if known { Ok(()) } else { invalid("place") }
}
