//! The bytes of a state.
//!
//! Only what cannot be rebuilt is written: the trip, its switches, and the records. Bits, counters,
//! deadlines, buyers and the table of ids follow from them. Live records stand in order of fence and
//! id, finished ones and answers in order of finishing (`memory.rs`): both are the same on every replica.

use std::sync::Arc;

use proto::ids::{CommandId, LogPosition, Timestamp};

use super::memory;
use super::wire::{Reader, invalid, put_grant, put_legs, put_number, put_places, put_text};
use super::{DecodeError, Layouts, PageStore, Pages, Resolver, open};
use crate::fetch::fetch_whole;
use crate::seat_map::SeatMap;
use crate::seat_map::command::Note;
use crate::seat_map::layout::ZoneKind;
use crate::seat_map::limits::{MAX_NOTE_BYTES, MAX_TTL_MS};
use crate::seat_map::record::{Extra, HoldState, Record};
use crate::seat_map::reply::Places;

/// About how many bytes a state takes without its sealed pages: a hold has some 60.
pub(super) fn about_bytes(map: &SeatMap) -> usize {
    256 + 64 * (map.registry.id_count() - map.registry.memory().sealed_entries())
}

/// Writes a state. The layout's digest comes first.
pub(super) fn put(out: &mut Vec<u8>, map: &SeatMap, pages: Pages) {
    open::put(out, &map.open, Layouts::ByDigest);
    out.extend_from_slice(map.opened_by.as_bytes());
    put_number(out, map.opened_at.packed());
    put_number(out, map.clock.as_unix_ms());
    put_number(out, map.position.packed());
    put_number(out, map.version);
    out.push(u8::from(map.frozen) | u8::from(map.closed) << 1);
    let mut live: Vec<&Record> = Vec::with_capacity(map.registry.record_count());
    live.extend(map.registry.records().map(|(_, record)| record));
    live.iter().for_each(|&record| fetch_whole(record));
    live.sort_unstable_by_key(|record| (record.fence, record.id));
    put_number(out, live.len() as u64);
    for record in live {
        put_record(out, record);
    }
    memory::put(out, &map.registry, pages);
}

/// Reads a state and rebuilds what follows from it.
pub(super) fn get(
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
    if flags > 3 {
        return invalid("flags of the trip");
    }
    (map.frozen, map.closed) = (flags & 1 != 0, flags & 2 != 0);
    for _ in 0..reader.number()? {
        let record = get_record(reader)?;
        check_record(&map, &record)?;
        if record.state.class().is_none() {
            return invalid("live record");
        }
        restore_live(&mut map, record)?;
    }
    memory::get(reader, &mut map, pages)?;
    Ok(map)
}

/// Adds a live record, if its places are free.
fn restore_live(map: &mut SeatMap, record: Record) -> Result<(), DecodeError> {
    check_new(map, record.id.into())?;
    let free = match &record.places {
        Places::Seats(seats) => seats.iter().all(|&seat| map.occupancy.is_free(seat, record.legs)),
        Places::Quantity { zone, count } => {
            let taken = map.counters.most_taken(*zone, record.legs);
            *count <= map.open.layout.capacity(*zone) - taken
        }
    };
    if !free {
        return invalid("owner of a place");
    }
    let places = record.places.clone();
    let deadline = record.state.can_expire().then_some(record.deadline);
    if deadline.is_some_and(|deadline| deadline <= map.clock) {
        return invalid("deadline");
    }
    let slot = map.registry.insert(record);
    map.take_places(slot, &places);
    if let Some(deadline) = deadline {
        map.deadlines.insert(slot, deadline);
    }
    Ok(())
}

/// Writes a record.
pub(super) fn put_record(out: &mut Vec<u8>, record: &Record) {
    out.extend_from_slice(record.id.as_bytes());
    let extra = record.extra.as_deref();
    let first = extra.and_then(|extra| extra.first.as_ref());
    let note = record.note();
    let has = u8::from(first.is_some()) | u8::from(!note.is_empty()) << 1;
    out.push(state_tag(record.state) << 2 | has);
    put_text(out, record.buyer.as_str());
    put_legs(out, record.legs);
    put_places(out, &record.places);
    put_number(out, record.fence.get());
    put_number(out, record.granted_at.as_unix_ms());
    put_number(out, record.ttl_ms.into());
    put_number(out, record.deadline.ms_since(record.granted_at));
    out.extend_from_slice(&record.fingerprint.to_le_bytes());
    if let Some(first) = first {
        put_grant(out, first);
    }
    if !note.is_empty() {
        put_text(out, note);
    }
}

/// Reads a record. Whether it fits a trip is not looked at.
pub(super) fn get_record(reader: &mut Reader<'_>) -> Result<Record, DecodeError> {
    let id = reader.hold()?;
    let tag = reader.byte()?;
    let state = state_of(tag >> 2)?;
    let buyer = reader.buyer()?;
    let legs = reader.legs()?;
    let places = reader.places()?;
    let fence = reader.fence()?;
    let granted_at = reader.timestamp()?;
    let ttl_ms: u32 = reader.small("time to live")?;
    let deadline = granted_at.plus_ms(reader.number()?);
    let fingerprint = get_fingerprint(reader)?;
    let first = if tag & 1 != 0 { Some(reader.grant()?) } else { None };
    let note = if tag & 2 != 0 { reader.text(MAX_NOTE_BYTES, "note")? } else { "" };
    if tag & 2 != 0 && note.is_empty() {
        return invalid("record");
    }
    let extra = first.is_some() || !note.is_empty();
    let extra = extra.then(|| Box::new(Extra { first, note: Note::new(note) }));
    Ok(Record {
        id,
        buyer,
        places,
        legs,
        state,
        fence,
        granted_at,
        ttl_ms,
        deadline,
        fingerprint,
        extra,
    })
}

/// Refuses a record that the trip cannot have. Whether its id is new is not looked at.
pub(super) fn check_record(map: &SeatMap, record: &Record) -> Result<(), DecodeError> {
    check_places(map, &record.places)?;
    if record.legs.to() > map.open.leg_count()
        || record.fence.get() > map.position.packed()
        || u64::from(record.ttl_ms) > MAX_TTL_MS
    {
        return invalid("record");
    }
    Ok(())
}

/// Refuses an id that the state has already.
pub(super) fn check_new(map: &SeatMap, id: CommandId) -> Result<(), DecodeError> {
    match map.registry.find(id, Timestamp::default()) {
        Some(_) => invalid("id: it occurs twice"),
        None => Ok(()),
    }
}

/// Refuses places that the layout does not have.
fn check_places(map: &SeatMap, places: &Places) -> Result<(), DecodeError> {
    let layout = &map.open.layout;
    let known = match places {
        Places::Seats(seats) => seats.iter().all(|seat| layout.seat(*seat).is_some()),
        Places::Quantity { zone, .. } => layout
            .zone(*zone)
            .is_some_and(|zone| matches!(zone.kind, ZoneKind::GeneralAdmission { .. })),
    };
    if known { Ok(()) } else { invalid("place") }
}

/// Reads a fingerprint.
pub(super) fn get_fingerprint(reader: &mut Reader<'_>) -> Result<u64, DecodeError> {
    Ok(u64::from_le_bytes(reader.take(8)?.try_into().expect("8 bytes were taken")))
}

fn state_tag(state: HoldState) -> u8 {
    match state {
        HoldState::Held => 1,
        HoldState::Paying => 2,
        HoldState::Sold => 3,
        HoldState::Blocked => 4,
        HoldState::Expired => 5,
        HoldState::Released => 6,
        HoldState::Cancelled => 7,
        HoldState::Unblocked => 8,
    }
}

fn state_of(tag: u8) -> Result<HoldState, DecodeError> {
    Ok(match tag {
        1 => HoldState::Held,
        2 => HoldState::Paying,
        3 => HoldState::Sold,
        4 => HoldState::Blocked,
        5 => HoldState::Expired,
        6 => HoldState::Released,
        7 => HoldState::Cancelled,
        8 => HoldState::Unblocked,
        _ => return invalid("state of a record"),
    })
}
