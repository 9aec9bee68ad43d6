//! Encoding of commands.
//!
//! Patterns list every field, so that adding one without encoding it is a compile error.

use std::borrow::Cow;
use std::sync::Arc;

use super::error::DecodeError;
use super::open::{Layouts, Resolver, get_late, put_late};
use super::tags::{self, command as tag};
use super::wire::{Reader, invalid, put_legs, put_message, put_number, put_seats, put_text};
use super::{legacy, manage, open, options};
use crate::seat_map::model::limits::{
    MAX_BATCH, MAX_NOTE_BYTES, MAX_SEAT_NAME_BYTES, MAX_SEATS_PER_COMMAND, MAX_ZONE_NAME_BYTES,
};
use crate::seat_map::model::{
    Adjacent, Attributes, BeginPayment, Block, BodyRef, Cancel, CommandRef, Confirm, ExpireNow,
    Extend, HoldBest, HoldQuantity, HoldRef, Note, OpRef, Part, Release, SeatNames, SeatsRef, Span,
    Stock, Swap, Unblock, ZoneRef,
};
use proto::ids::Fence;

/// Writes a command: its id, its tag, its fields.
pub(crate) fn put(out: &mut Vec<u8>, command: &CommandRef<'_>, layouts: Layouts) {
    let CommandRef { id, body: BodyRef { op, options, conditions } } = command;
    out.extend_from_slice(id.as_bytes());
    if let Some(conditions) = conditions {
        out.push(tag::WITH_CONDITIONS);
        put_message(out, conditions);
    }
    if !options.is_empty() {
        out.push(tag::WITH_OPTIONS);
        options::put(out, options);
    }
    put_op(out, op, layouts);
}

fn put_op(out: &mut Vec<u8>, op: &OpRef<'_>, layouts: Layouts) {
    match op {
        OpRef::Open(open) => {
            out.push(tag::OPEN);
            open::put(out, open, layouts);
        }
        OpRef::Hold(HoldRef { buyer, seats, legs, ttl_ms }) => {
            out.push(tag::HOLD);
            put_text(out, buyer.as_str());
            put_seat_names(out, seats);
            put_span(out, *legs);
            put_number(out, *ttl_ms);
        }
        OpRef::HoldBest(best) => {
            out.push(tag::HOLD_BEST);
            put_best(out, best);
        }
        OpRef::HoldQuantity(hold) => put_quantity(out, hold),
        OpRef::Extend(Extend { hold, ttl_ms }) => {
            out.push(tag::EXTEND);
            out.extend_from_slice(hold.as_bytes());
            put_number(out, *ttl_ms);
        }
        OpRef::BeginPayment(BeginPayment { hold, window_ms }) => {
            out.push(tag::BEGIN_PAYMENT);
            out.extend_from_slice(hold.as_bytes());
            put_number(out, *window_ms);
        }
        OpRef::Confirm(Confirm { hold, fence, late }) => {
            out.push(tag::CONFIRM);
            out.extend_from_slice(hold.as_bytes());
            put_fence(out, *fence);
            out.push(late.map_or(tags::late::OF_TRIP, put_late));
        }
        OpRef::Release(Release { hold }) => {
            out.push(tag::RELEASE);
            out.extend_from_slice(hold.as_bytes());
        }
        OpRef::Cancel(Cancel { hold, part }) => {
            out.push(tag::CANCEL);
            out.extend_from_slice(hold.as_bytes());
            put_part(out, part);
        }
        OpRef::Swap(Swap { hold, fence, give, take }) => {
            out.push(tag::SWAP);
            out.extend_from_slice(hold.as_bytes());
            put_fence(out, *fence);
            put_seat_names(out, &give.borrowed());
            put_seat_names(out, &take.borrowed());
        }
        OpRef::Block(block) => put_block(out, block),
        OpRef::Unblock(Unblock { block, part }) => {
            out.push(tag::UNBLOCK);
            out.extend_from_slice(block.as_bytes());
            put_part(out, part);
        }
        OpRef::Manage(command) => {
            out.push(tag::MANAGE);
            manage::put(out, command, layouts);
        }
        OpRef::Freeze => out.push(tag::FREEZE),
        OpRef::Thaw => out.push(tag::THAW),
        OpRef::CloseSales => out.push(tag::CLOSE_SALES),
        OpRef::Expire => out.push(tag::EXPIRE),
        OpRef::Forget { before } => {
            out.push(tag::FORGET);
            put_number(out, before.as_unix_ms());
        }
        OpRef::ExpireNow(ExpireNow { hold }) => {
            out.push(tag::EXPIRE_NOW);
            out.push(u8::from(hold.is_some()));
            if let Some(hold) = *hold {
                out.extend_from_slice(hold.as_bytes());
            }
        }
        OpRef::Batch(commands) => {
            out.push(tag::BATCH);
            put_number(out, commands.len() as u64);
            for command in commands {
                put(out, command, layouts);
            }
        }
    }
}

/// Reads a command. Only an outer one may be a batch, so that reading does not nest.
pub(crate) fn get<'a>(
    reader: &mut Reader<'a>,
    resolver: Resolver<'_>,
    outer: bool,
    CommandRef { id, body }: &mut CommandRef<'a>,
) -> Result<(), DecodeError> {
    *id = reader.command_id()?;
    let mut tag = reader.byte()?;
    body.options = Default::default();
    body.conditions = Default::default();
    if tag == tag::WITH_CONDITIONS {
        body.conditions = Some(reader.message()?);
        tag = reader.byte()?;
    }
    let has_options = tag == tag::WITH_OPTIONS;
    if has_options {
        options::read(reader, &mut body.options)?;
        tag = reader.byte()?;
    }
    body.op = get_op(reader, tag, resolver, outer)?;
    if has_options {
        body.options.validate_for(body.kind()).or_else(|error| invalid(error.field))?;
    }
    match &body.conditions {
        Some(conditions) if conditions.is_empty() => invalid("set of conditions"),
        Some(set) => set.validate_for(body.kind()).or_else(|error| invalid(error.field)),
        None => Ok(()),
    }
}

#[inline]
fn get_op<'a>(
    reader: &mut Reader<'a>,
    tag: u8,
    resolver: Resolver<'_>,
    outer: bool,
) -> Result<OpRef<'a>, DecodeError> {
    let op = match tag {
        tag::OPEN => OpRef::Open(Arc::new(open::get(reader, resolver)?)),
        tag::HOLD => OpRef::Hold(HoldRef {
            buyer: reader.buyer_ref()?,
            seats: get_seat_names(reader)?,
            legs: get_span(reader)?,
            ttl_ms: reader.number()?,
        }),
        tag::HOLD_BEST => OpRef::HoldBest(get_best(reader)?),
        tag::HOLD_QUANTITY => OpRef::HoldQuantity(HoldQuantity {
            buyer: reader.buyer()?,
            zone: get_zone(reader)?,
            quantity: reader.small("quantity")?,
            legs: get_span(reader)?,
            ttl_ms: reader.number()?,
        }),
        tag::EXTEND => OpRef::Extend(Extend { hold: reader.hold()?, ttl_ms: reader.number()? }),
        tag::BEGIN_PAYMENT => {
            OpRef::BeginPayment(BeginPayment { hold: reader.hold()?, window_ms: reader.number()? })
        }
        tag::CONFIRM => OpRef::Confirm(Confirm {
            hold: reader.hold()?,
            fence: get_fence(reader)?,
            late: match reader.byte()? {
                tags::late::OF_TRIP => None,
                late => Some(get_late(late)?),
            },
        }),
        tag::RELEASE => OpRef::Release(Release { hold: reader.hold()? }),
        tag::CANCEL => OpRef::Cancel(Cancel { hold: reader.hold()?, part: get_part(reader)? }),
        tag::SWAP => OpRef::Swap(Swap {
            hold: reader.hold()?,
            fence: get_fence(reader)?,
            give: get_seat_names(reader)?.to_seats(),
            take: get_seat_names(reader)?.to_seats(),
        }),
        tag::BLOCK => OpRef::Block(get_block(reader)?),
        tag::UNBLOCK => OpRef::Unblock(Unblock { block: reader.hold()?, part: get_part(reader)? }),
        tag::FREEZE => OpRef::Freeze,
        tag::THAW => OpRef::Thaw,
        tag::CLOSE_SALES => OpRef::CloseSales,
        tag::EXPIRE => OpRef::Expire,
        tag::BATCH if outer => {
            let count = reader.count(MAX_BATCH, "number of commands")?;
            let mut commands = Vec::new();
            for _ in 0..count {
                get(reader, resolver, false, commands.push_mut(CommandRef::default()))?;
            }
            OpRef::Batch(commands)
        }
        tag::EXPIRE_NOW => OpRef::ExpireNow(ExpireNow {
            hold: if reader.flag("hold")? { Some(reader.hold()?) } else { None },
        }),
        tag::FORGET => OpRef::Forget { before: reader.timestamp()? },
        tag::MANAGE if outer => OpRef::Manage(Cow::Owned(manage::get(reader, resolver)?.into())),
        tag::FIXED_WIDTH_HOLD if outer => OpRef::Hold(legacy::get_fixed_width_hold(reader)?),
        _ => return invalid("command"),
    };
    Ok(op)
}

fn put_quantity(out: &mut Vec<u8>, hold: &HoldQuantity) {
    let HoldQuantity { buyer, zone, quantity, legs, ttl_ms } = hold;
    out.push(tag::HOLD_QUANTITY);
    put_text(out, buyer.as_str());
    put_zone(out, zone);
    put_number(out, (*quantity).into());
    put_span(out, *legs);
    put_number(out, *ttl_ms);
}

pub(super) fn put_best(out: &mut Vec<u8>, best: &HoldBest) {
    let HoldBest { buyer, quantity, zone, required, wanted, avoided, adjacent, legs, ttl_ms } =
        best;
    put_text(out, buyer.as_str());
    put_number(out, (*quantity).into());
    out.push(u8::from(zone.is_some()));
    if let Some(zone) = zone {
        put_zone(out, zone);
    }
    for attributes in [*required, *wanted, *avoided] {
        put_number(out, attributes.bits().into());
    }
    out.push(u8::from(*adjacent == Adjacent::Required));
    put_span(out, *legs);
    put_number(out, *ttl_ms);
}

pub(super) fn get_best(reader: &mut Reader<'_>) -> Result<HoldBest, DecodeError> {
    let buyer = reader.buyer()?;
    let quantity = reader.small("quantity")?;
    let zone = if reader.flag("zone")? { Some(get_zone(reader)?) } else { None };
    let mut attributes = || reader.small("attributes").map(Attributes::from_bits);
    let required = attributes()?;
    let wanted = attributes()?;
    let avoided = attributes()?;
    let adjacent = if reader.flag("adjacent")? { Adjacent::Required } else { Adjacent::Preferred };
    let legs = get_span(reader)?;
    let ttl_ms = reader.number()?;
    Ok(HoldBest { buyer, quantity, zone, required, wanted, avoided, adjacent, legs, ttl_ms })
}

fn put_block(out: &mut Vec<u8>, block: &Block) {
    let Block { stock, legs, note } = block;
    out.push(tag::BLOCK);
    match stock {
        Stock::Seats(seats) => {
            out.push(tags::stock::SEATS);
            put_seat_names(out, &seats.borrowed());
        }
        Stock::Quantity { zone, count } => {
            out.push(tags::stock::QUANTITY);
            put_zone(out, zone);
            put_number(out, (*count).into());
        }
    }
    put_span(out, *legs);
    put_text(out, note.as_str());
}

fn get_block(reader: &mut Reader<'_>) -> Result<Block, DecodeError> {
    let stock = match reader.byte()? {
        tags::stock::SEATS => Stock::Seats(get_seat_names(reader)?.to_seats()),
        tags::stock::QUANTITY => {
            Stock::Quantity { zone: get_zone(reader)?, count: reader.small("count")? }
        }
        _ => return invalid("stock"),
    };
    let legs = get_span(reader)?;
    let note = Note::new(reader.text(MAX_NOTE_BYTES, "note")?);
    Ok(Block { stock, legs, note })
}

fn put_seat_names(out: &mut Vec<u8>, seats: &SeatsRef<'_>) {
    match seats {
        SeatsRef::Numbers(numbers) => {
            out.push(tags::naming::BY_NUMBER);
            put_seats(out, numbers);
        }
        SeatsRef::Names(names) => {
            out.push(tags::naming::BY_NAME);
            put_number(out, names.len() as u64);
            for name in names {
                put_text(out, name);
            }
        }
    }
}

#[inline(always)]
fn get_seat_names<'a>(reader: &mut Reader<'a>) -> Result<SeatsRef<'a>, DecodeError> {
    match reader.byte()? {
        tags::naming::BY_NUMBER => return reader.seats().map(SeatsRef::Numbers),
        tags::naming::BY_NAME => {}
        _ => return invalid("seats"),
    }
    let count = reader.count(MAX_SEATS_PER_COMMAND, "seats")?;
    let mut names = SeatNames::new();
    for _ in 0..count {
        names.push(reader.text(MAX_SEAT_NAME_BYTES, "seat name")?);
    }
    Ok(SeatsRef::Names(names))
}

fn put_zone(out: &mut Vec<u8>, zone: &ZoneRef) {
    match zone {
        ZoneRef::Number(number) => {
            out.push(tags::naming::BY_NUMBER);
            put_number(out, number.get().into());
        }
        ZoneRef::Name(name) => {
            out.push(tags::naming::BY_NAME);
            put_text(out, name);
        }
    }
}

fn get_zone(reader: &mut Reader<'_>) -> Result<ZoneRef, DecodeError> {
    match reader.byte()? {
        tags::naming::BY_NUMBER => reader.zone().map(ZoneRef::Number),
        tags::naming::BY_NAME => {
            Ok(ZoneRef::Name(reader.text(MAX_ZONE_NAME_BYTES, "zone name")?.into()))
        }
        _ => invalid("zone"),
    }
}

fn put_span(out: &mut Vec<u8>, span: Span) {
    match span {
        Span::Whole => out.push(tags::span::WHOLE),
        Span::Legs(legs) => {
            out.push(tags::span::LEGS);
            put_legs(out, legs);
        }
    }
}

#[inline(always)]
fn get_span(reader: &mut Reader<'_>) -> Result<Span, DecodeError> {
    match reader.byte()? {
        tags::span::WHOLE => Ok(Span::Whole),
        tags::span::LEGS => reader.legs().map(Span::Legs),
        _ => invalid("legs"),
    }
}

fn put_fence(out: &mut Vec<u8>, fence: Option<Fence>) {
    out.push(u8::from(fence.is_some()));
    if let Some(fence) = fence {
        put_number(out, fence.get());
    }
}

fn get_fence(reader: &mut Reader<'_>) -> Result<Option<Fence>, DecodeError> {
    if reader.flag("fence")? { reader.fence().map(Some) } else { Ok(None) }
}

fn put_part(out: &mut Vec<u8>, part: &Part) {
    match part {
        Part::All => out.push(tags::part::ALL),
        Part::Seats(seats) => {
            out.push(tags::part::SEATS);
            put_seat_names(out, &seats.borrowed());
        }
        Part::Quantity(count) => {
            out.push(tags::part::QUANTITY);
            put_number(out, (*count).into());
        }
    }
}

fn get_part(reader: &mut Reader<'_>) -> Result<Part, DecodeError> {
    match reader.byte()? {
        tags::part::ALL => Ok(Part::All),
        tags::part::SEATS => Ok(Part::Seats(get_seat_names(reader)?.to_seats())),
        tags::part::QUANTITY => reader.small("count").map(Part::Quantity),
        _ => invalid("part"),
    }
}
