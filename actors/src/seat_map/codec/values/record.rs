//! Encoding of a hold, booking or block.

use super::error::DecodeError;
use super::wire::{
    Reader, invalid, put_grant, put_legs, put_message, put_number, put_places, put_text,
};
use super::{history, options};
use crate::seat_map::model::limits::MAX_NOTE_BYTES;
use crate::seat_map::model::{Extra, HoldState, Note, Record};

/// Flag in the state byte: the record ends with options. Needs cluster version 2.
const HAS_OPTIONS: u8 = 1 << 7;

/// Flag in the state byte: a [`RecordExt`] comes last. Needs cluster version 3.
const HAS_EXT: u8 = 1 << 6;

/// The tagged fields of a record.
#[derive(PartialEq, prost::Message)]
struct RecordExt {
    #[prost(uint64, tag = "1")]
    version: u64,
    #[prost(uint32, tag = "2")]
    outage_ms: u32,
    #[prost(uint32, tag = "3")]
    revision: u32,
    #[prost(bytes = "vec", tag = "4")]
    history: Vec<u8>,
}

/// Writes a record.
pub(crate) fn put_record(out: &mut Vec<u8>, record: &Record) {
    out.extend_from_slice(record.id.as_bytes());
    let extra = record.extra.as_deref();
    let first = extra.and_then(|extra| extra.first.as_ref());
    let note = record.note();
    let has = u8::from(first.is_some()) | u8::from(!note.is_empty()) << 1;
    let ext = RecordExt {
        version: record.version,
        outage_ms: record.outage_ms(),
        revision: record.revision,
        history: record.history().to_vec(),
    };
    let has_ext = ext != RecordExt::default();
    let has = has | if has_ext { HAS_EXT } else { 0 };
    out.push(state_tag(record.state) << 2 | has | record.options().map_or(0, |_| HAS_OPTIONS));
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
    if let Some(options) = record.options() {
        options::put(out, &options);
    }
    if has_ext {
        put_message(out, &ext);
    }
}

/// Reads a record without validating it against a trip.
pub(crate) fn get_record(reader: &mut Reader<'_>) -> Result<Record, DecodeError> {
    let id = reader.hold()?;
    let tag = reader.byte()?;
    let state = state_of(tag)?;
    let buyer = reader.buyer()?;
    let legs = reader.legs()?;
    let places = reader.places()?;
    let fence = reader.fence()?;
    let granted_at = reader.timestamp()?;
    let ttl_ms: u32 = reader.small("time to live")?;
    let deadline = granted_at.plus_ms(reader.number()?);
    let fingerprint = get_fingerprint(reader)?;
    let first = if tag & 1 != 0 { Some(Box::new(reader.grant()?)) } else { None };
    let note = if tag & 2 != 0 { reader.text(MAX_NOTE_BYTES, "note")? } else { "" };
    if tag & 2 != 0 && note.is_empty() {
        return invalid("record");
    }
    let options = if tag & HAS_OPTIONS != 0 { Some(options::get(reader)?) } else { None };
    if options.as_ref().is_some_and(|options| options.validate().is_err()) {
        return invalid("set of options");
    }
    let options = options.map(|options| Box::new(options.convert()));
    let ext: RecordExt = if tag & HAS_EXT != 0 { reader.message()? } else { RecordExt::default() };
    if tag & HAS_EXT != 0 && ext == RecordExt::default() {
        return invalid("record");
    }
    let RecordExt { version, outage_ms, revision, history } = ext;
    history::validate(&history)?;
    let extra = first.is_some()
        || !note.is_empty()
        || options.is_some()
        || outage_ms > 0
        || !history.is_empty();
    let extra = extra
        .then(|| Box::new(Extra { first, note: Note::new(note), options, outage_ms, history }));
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
        version,
        revision,
        extra,
    })
}

/// Reads a fingerprint.
pub(crate) fn get_fingerprint(reader: &mut Reader<'_>) -> Result<u64, DecodeError> {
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

pub(super) fn state_of(tag: u8) -> Result<HoldState, DecodeError> {
    Ok(match (tag & !(HAS_OPTIONS | HAS_EXT)) >> 2 {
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
