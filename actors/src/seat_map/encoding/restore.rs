//! Encoding of the steps of a restore, and of the changes that its plan is made from.

use std::sync::Arc;

use proto::ids::LogPosition;

use super::error::DecodeError;
use super::layout;
use super::manage::StoredJoin;
use super::open::{self, Layouts, Resolver};
use super::tags::{CLASSES, restore as tag};
use super::wire::{Reader, invalid, put_legs, put_message, put_number, put_places, put_text};
use crate::seat_map::model::limits::{
    MAX_CHANNELS, MAX_CLASSES, MAX_DISPLACED_SEGMENTS, MAX_NOTE_BYTES, MAX_RECORDS,
    MAX_RESTORE_BATCH, MAX_RESTORED_COMMANDS, MAX_SEATS_PER_COMMAND, MAX_TITLE_BYTES,
    MAX_ZONE_NAME_BYTES,
};
use crate::seat_map::model::{
    Change, ChangeKind, Claim, HistorySummary, NewDefinition, Note, Places, Rearrangement,
    Rebooking, Renaming, RestoreAction, RestoreStep, Seating, Source, TripChange, WaitlistEntry,
    ZoneMapping,
};

pub(super) fn put(out: &mut Vec<u8>, step: &RestoreStep, layouts: Layouts) {
    put_number(out, step.run);
    put_number(out, step.number.into());
    match &step.action {
        RestoreAction::Open { source, frozen, closed } => {
            out.push(tag::OPEN);
            put_source(out, source, layouts);
            out.extend([u8::from(*frozen), u8::from(*closed)]);
        }
        RestoreAction::Begin { incarnation, previous_run } => {
            out.push(tag::BEGIN);
            put_number(out, *incarnation);
            put_number(out, *previous_run);
        }
        RestoreAction::Rearrange(rearrangement) => {
            out.push(match (&rearrangement.mapping, &rearrangement.rides[..]) {
                (None, []) => tag::REARRANGE,
                (Some(_), []) => tag::REARRANGE_WITH_MAPPING,
                _ => tag::REARRANGE_WITH_RIDES,
            });
            put_rearrangement(out, rearrangement, layouts);
        }
        RestoreAction::Return(claims) => {
            out.push(tag::RETURN);
            put_list(out, claims, put_claim);
        }
        RestoreAction::Rejoin(entries) => {
            out.push(tag::REJOIN);
            put_list(out, entries, put_entry);
        }
        RestoreAction::Finish { thaw } => out.extend([tag::FINISH, u8::from(*thaw)]),
    }
}

pub(super) fn get(
    reader: &mut Reader<'_>,
    resolver: Resolver<'_>,
) -> Result<RestoreStep, DecodeError> {
    let run = reader.number()?;
    let number = reader.small("number of a step")?;
    let action = match reader.byte()? {
        tag::OPEN => RestoreAction::Open {
            source: get_source(reader, resolver)?,
            frozen: reader.flag("frozen")?,
            closed: reader.flag("closed")?,
        },
        tag::BEGIN => {
            RestoreAction::Begin { incarnation: reader.number()?, previous_run: reader.number()? }
        }
        tag::REARRANGE => RestoreAction::Rearrange(get_rearrangement(reader, resolver)?),
        tag::REARRANGE_WITH_MAPPING => {
            let mut rearrangement = get_rearrangement(reader, resolver)?;
            rearrangement.mapping = Some(get_renaming(reader)?);
            RestoreAction::Rearrange(rearrangement)
        }
        tag::REARRANGE_WITH_RIDES => {
            let mut rearrangement = get_rearrangement(reader, resolver)?;
            rearrangement.rides = get_list(reader, MAX_RECORDS, get_rebooking)?;
            rearrangement.mapping = get_list(reader, 1, get_renaming)?.pop();
            RestoreAction::Rearrange(rearrangement)
        }
        tag::RETURN => RestoreAction::Return(get_list(reader, MAX_RESTORE_BATCH, get_claim)?),
        tag::REJOIN => RestoreAction::Rejoin(get_list(reader, MAX_RESTORE_BATCH, get_entry)?),
        tag::FINISH => RestoreAction::Finish { thaw: reader.flag("thaw")? },
        _ => return invalid("step of a restore"),
    };
    Ok(RestoreStep { run, number, action })
}

fn put_source(out: &mut Vec<u8>, source: &Source, layouts: Layouts) {
    open::put(out, &source.open, layouts);
    put_message(out, &source.policy);
    put_message(out, &*source.details);
    put_number(out, source.incarnation);
    put_number(out, source.position.packed());
    put_number(out, source.plan_id);
}

fn get_source(reader: &mut Reader<'_>, resolver: Resolver<'_>) -> Result<Source, DecodeError> {
    Ok(Source {
        open: Arc::new(open::get(reader, resolver)?),
        policy: reader.message()?,
        details: Arc::new(reader.message()?),
        incarnation: reader.number()?,
        position: LogPosition::from_packed(reader.number()?),
        plan_id: reader.number()?,
    })
}

pub(crate) fn put_rearrangement(out: &mut Vec<u8>, all: &Rearrangement, layouts: Layouts) {
    put_source(out, &all.source, layouts);
    put_list(out, &all.channels, put_message);
    put_list(out, &all.classes, put_message);
    put_list(out, &all.moves, |out, (id, seating)| {
        out.extend_from_slice(id.as_bytes());
        put_seating(out, seating);
    });
    put_list(out, &all.ends, |out, (id, class)| {
        out.extend_from_slice(id.as_bytes());
        out.push(*class as u8);
    });
    if !all.rides.is_empty() {
        put_list(out, &all.rides, put_rebooking);
        put_list(out, all.mapping.as_slice(), put_renaming);
    } else if let Some(mapping) = &all.mapping {
        put_renaming(out, mapping);
    }
}

fn put_rebooking(out: &mut Vec<u8>, one: &Rebooking) {
    out.extend_from_slice(one.id.as_bytes());
    put_message(out, &one.ride);
    put_list(out, &one.segments, put_seating);
}

fn get_rebooking(reader: &mut Reader<'_>) -> Result<Rebooking, DecodeError> {
    let id = reader.hold()?;
    let ride = reader.message()?;
    let segments = get_list(reader, MAX_DISPLACED_SEGMENTS, get_seating)?;
    let one = Rebooking { id, ride, segments };
    if one.is_valid() { Ok(one) } else { invalid("ride") }
}

fn get_rearrangement(
    reader: &mut Reader<'_>,
    resolver: Resolver<'_>,
) -> Result<Rearrangement, DecodeError> {
    let get_end = |reader: &mut Reader<'_>| {
        let id = reader.hold()?;
        let class = CLASSES.get(usize::from(reader.byte()?));
        class.map_or(invalid("class"), |&class| Ok((id, class)))
    };
    Ok(Rearrangement {
        source: get_source(reader, resolver)?,
        channels: get_list(reader, MAX_CHANNELS, |reader| reader.message())?,
        classes: get_list(reader, MAX_CLASSES, |reader| reader.message())?,
        moves: get_list(reader, MAX_RECORDS, |reader| Ok((reader.hold()?, get_seating(reader)?)))?,
        ends: get_list(reader, MAX_RECORDS, get_end)?,
        rides: Vec::new(),
        mapping: None,
    })
}

#[derive(PartialEq, prost::Message)]
struct StoredRenaming {
    /// 0 for a removed stop, and otherwise its new index plus 1.
    #[prost(uint32, repeated, tag = "1")]
    stops: Vec<u32>,
    #[prost(btree_map = "string, string", tag = "2")]
    zones: ZoneMapping,
}

fn put_renaming(out: &mut Vec<u8>, mapping: &Renaming) {
    let stops = mapping.stops.iter().map(|stop| stop.map_or(0, |index| u32::from(index) + 1));
    put_message(out, &StoredRenaming { stops: stops.collect(), zones: mapping.zones.clone() });
}

fn get_renaming(reader: &mut Reader<'_>) -> Result<Renaming, DecodeError> {
    let stored: StoredRenaming = reader.message()?;
    let mut stops = Vec::new();
    for number in stored.stops {
        let Ok(number) = u16::try_from(number) else { return invalid("stop") };
        stops.push(number.checked_sub(1));
    }
    Ok(Renaming { stops, zones: stored.zones })
}

fn put_seating(out: &mut Vec<u8>, seating: &Seating) {
    put_places(out, &seating.places);
    put_legs(out, seating.legs);
}

fn get_seating(reader: &mut Reader<'_>) -> Result<Seating, DecodeError> {
    Ok(Seating { places: reader.places()?, legs: reader.legs()? })
}

pub(crate) fn put_claim(out: &mut Vec<u8>, claim: &Claim) {
    out.extend_from_slice(claim.id.as_bytes());
    put_text(out, claim.buyer.as_str());
    put_seating(out, &claim.seating);
    out.push(claim.is_block.into());
    put_text(out, claim.note.as_str());
    put_message(out, &claim.options);
    put_summary(out, &claim.history);
}

fn get_claim(reader: &mut Reader<'_>) -> Result<Claim, DecodeError> {
    Ok(Claim {
        id: reader.hold()?,
        buyer: reader.buyer()?,
        seating: get_seating(reader)?,
        is_block: reader.flag("kind of record")?,
        note: Note::new(reader.text(MAX_NOTE_BYTES, "note")?),
        options: reader.message()?,
        history: get_summary(reader)?,
    })
}

pub(super) fn put_summary(out: &mut Vec<u8>, summary: &HistorySummary) {
    put_list(out, summary.first_buyer.as_slice(), |out, buyer| put_text(out, buyer.as_str()));
    put_list(out, &summary.commands, |out, id| out.extend_from_slice(id.as_bytes()));
    out.push(summary.is_bundle_cancelled.into());
    put_list(out, summary.extended_links.as_slice(), put_message);
}

pub(super) fn get_summary(reader: &mut Reader<'_>) -> Result<HistorySummary, DecodeError> {
    Ok(HistorySummary {
        first_buyer: get_list(reader, 1, |reader| reader.buyer())?.pop(),
        commands: get_list(reader, MAX_RESTORED_COMMANDS, |reader| Ok(reader.hold()?.into()))?,
        is_bundle_cancelled: reader.flag("state of a bundle")?,
        extended_links: get_list(reader, 1, |reader| reader.message())?.pop(),
    })
}

fn put_entry(out: &mut Vec<u8>, entry: &WaitlistEntry) {
    put_message(out, &StoredJoin::of(&entry.join));
    for number in [entry.joined_at.as_unix_ms(), entry.position.packed(), entry.fingerprint] {
        put_number(out, number);
    }
}

fn get_entry(reader: &mut Reader<'_>) -> Result<WaitlistEntry, DecodeError> {
    Ok(WaitlistEntry {
        join: reader.message::<StoredJoin>()?.load()?,
        joined_at: reader.timestamp()?,
        position: LogPosition::from_packed(reader.number()?),
        fingerprint: reader.number()?,
    })
}

pub(crate) fn put_change(out: &mut Vec<u8>, one: &TripChange) {
    let Change { version, pos, at, kind, hold, buyer, legs, places } = &one.change;
    for number in [*version, pos.packed(), at.as_unix_ms(), *kind as u64] {
        put_number(out, number);
    }
    put_list(out, hold.as_slice(), |out, hold| out.extend_from_slice(hold.as_bytes()));
    put_text(out, buyer.as_str());
    put_list(out, legs.as_slice(), |out, legs| put_legs(out, *legs));
    out.push((places.count() > 0).into());
    if places.count() > 0 {
        put_places(out, places);
    }
    put_list(out, &one.names, |out, name| put_text(out, name));
    put_message(out, &one.options);
    put_text(out, one.note.as_str());
    put_list(out, one.definition.as_slice(), |out, new| put_definition(out, new));
    put_summary(out, &one.history);
}

pub(crate) fn get_change(reader: &mut Reader<'_>) -> Result<TripChange, DecodeError> {
    let version = reader.number()?;
    let pos = LogPosition::from_packed(reader.number()?);
    let at = reader.timestamp()?;
    let kind = ChangeKind::from_number(reader.small("change")?).map_or(invalid("change"), Ok)?;
    let hold = get_list(reader, 1, |reader| reader.hold())?.pop();
    let buyer = reader.buyer()?;
    let legs = get_list(reader, 1, |reader| reader.legs())?.pop();
    let places = if reader.flag("places")? { reader.places()? } else { Places::none() };
    let get_name = |reader: &mut Reader<'_>| Ok(reader.text(MAX_ZONE_NAME_BYTES, "name")?.into());
    Ok(TripChange {
        change: Change { version, pos, at, kind, hold, buyer, legs, places },
        names: get_list(reader, MAX_SEATS_PER_COMMAND, get_name)?,
        options: reader.message()?,
        note: Note::new(reader.text(MAX_NOTE_BYTES, "note")?),
        definition: get_list(reader, 1, get_definition)?.pop().map(Box::new),
        history: get_summary(reader)?,
    })
}

fn put_definition(out: &mut Vec<u8>, new: &NewDefinition) {
    put_text(out, &new.title);
    open::put_stops(out, &new.stops);
    open::put_rules(out, &new.rules);
    put_list(out, new.layout.as_slice(), |out, layout| layout.write_canonical(out));
    put_message(out, &new.policy);
    put_message(out, &new.details);
    put_list(out, &new.channels, put_message);
    put_list(out, &new.classes, put_message);
    put_list(out, new.restored_from.as_slice(), |out, it| put_number(out, it.packed()));
    put_renaming(out, &new.mapping);
}

fn get_definition(reader: &mut Reader<'_>) -> Result<NewDefinition, DecodeError> {
    Ok(NewDefinition {
        title: reader.text(MAX_TITLE_BYTES, "title")?.into(),
        stops: open::get_stops(reader)?,
        rules: open::get_rules(reader)?,
        layout: get_list(reader, 1, layout::get)?.pop().map(Arc::new),
        policy: reader.message()?,
        details: reader.message()?,
        // A restore can remove every channel and set as many others.
        channels: get_list(reader, 2 * MAX_CHANNELS, |reader| reader.message())?,
        classes: get_list(reader, MAX_CLASSES, |reader| reader.message())?,
        restored_from: get_list(reader, 1, |it| it.number())?.pop().map(LogPosition::from_packed),
        mapping: get_renaming(reader)?,
    })
}

fn put_list<T>(out: &mut Vec<u8>, items: &[T], put: impl Fn(&mut Vec<u8>, &T)) {
    put_number(out, items.len() as u64);
    items.iter().for_each(|item| put(out, item));
}

fn get_list<T>(
    reader: &mut Reader<'_>,
    max: usize,
    get: impl Fn(&mut Reader<'_>) -> Result<T, DecodeError>,
) -> Result<Vec<T>, DecodeError> {
    (0..reader.count(max, "length of a list")?).map(|_| get(reader)).collect()
}
