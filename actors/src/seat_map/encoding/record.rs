//! Encoding of a hold, booking or block.

use super::error::DecodeError;
use super::tags;
use super::wire::{
    Reader, flag_if, invalid, put_grant, put_legs, put_message, put_number, put_places, put_text,
};
use super::{history, options};
use crate::seat_map::model::limits::MAX_NOTE_BYTES;
use crate::seat_map::model::{Extra, HoldState, Note, Record};

/// Flag in the state byte: the record has the grant of its first reply.
const HAS_FIRST: u8 = 1 << 0;

/// Flag in the state byte: the record has a note.
const HAS_NOTE: u8 = 1 << 1;

/// Where the state's tag begins in the state byte.
const STATE_SHIFT: u32 = 2;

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

    let ext = RecordExt {
        version: record.version,
        outage_ms: record.outage_ms(),
        revision: record.revision,
        history: record.history().to_vec(),
    };
    let has_ext = ext != RecordExt::default();
    let flags = flag_if(first.is_some(), HAS_FIRST)
        | flag_if(!note.is_empty(), HAS_NOTE)
        | flag_if(has_ext, HAS_EXT)
        | flag_if(record.options().is_some(), HAS_OPTIONS);
    out.push(state_tag(record.state) << STATE_SHIFT | flags);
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
    let first = if tag & HAS_FIRST != 0 { Some(Box::new(reader.grant()?)) } else { None };
    let note = if tag & HAS_NOTE != 0 { reader.text(MAX_NOTE_BYTES, "note")? } else { "" };
    if tag & HAS_NOTE != 0 && note.is_empty() {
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

/// The fields of a record by which a search finds it.
#[derive(Clone, Copy)]
pub(crate) struct Searchable<'a> {
    pub(crate) state: HoldState,
    pub(crate) buyer: &'a str,
    pub(crate) reference: &'a str,
}

/// Passes over a record like [`get_record`], without building it.
pub(crate) fn skim_record<'a>(reader: &mut Reader<'a>) -> Result<Searchable<'a>, DecodeError> {
    let _id = reader.hold()?;
    let tag = reader.byte()?;
    let buyer = reader.text(usize::MAX, "buyer")?;
    let _legs = reader.legs()?;
    let _places = reader.places()?;
    let _fence = reader.number()?;
    let _granted_at = reader.number()?;
    let _ttl_ms = reader.number()?;
    let _deadline = reader.number()?;
    let _fingerprint = get_fingerprint(reader)?;
    if tag & HAS_FIRST != 0 {
        reader.grant()?;
    }
    if tag & HAS_NOTE != 0 {
        reader.delimited("note")?;
    }
    let reference = if tag & HAS_OPTIONS != 0 { options::get(reader)?.reference } else { "" };
    if tag & HAS_EXT != 0 {
        reader.delimited("message length")?;
    }
    Ok(Searchable { state: state_of(tag)?, buyer, reference })
}

/// Reads a fingerprint.
pub(crate) fn get_fingerprint(reader: &mut Reader<'_>) -> Result<u64, DecodeError> {
    Ok(u64::from_le_bytes(reader.take(8)?.try_into().expect("8 bytes were taken")))
}

fn state_tag(state: HoldState) -> u8 {
    match state {
        HoldState::Held => tags::hold_state::HELD,
        HoldState::Paying => tags::hold_state::PAYING,
        HoldState::Sold => tags::hold_state::SOLD,
        HoldState::Blocked => tags::hold_state::BLOCKED,
        HoldState::Expired => tags::hold_state::EXPIRED,
        HoldState::Released => tags::hold_state::RELEASED,
        HoldState::Cancelled => tags::hold_state::CANCELLED,
        HoldState::Unblocked => tags::hold_state::UNBLOCKED,
    }
}

pub(super) fn state_of(tag: u8) -> Result<HoldState, DecodeError> {
    Ok(match (tag & !(HAS_OPTIONS | HAS_EXT)) >> STATE_SHIFT {
        tags::hold_state::HELD => HoldState::Held,
        tags::hold_state::PAYING => HoldState::Paying,
        tags::hold_state::SOLD => HoldState::Sold,
        tags::hold_state::BLOCKED => HoldState::Blocked,
        tags::hold_state::EXPIRED => HoldState::Expired,
        tags::hold_state::RELEASED => HoldState::Released,
        tags::hold_state::CANCELLED => HoldState::Cancelled,
        tags::hold_state::UNBLOCKED => HoldState::Unblocked,
        _ => return invalid("state of a record"),
    })
}
