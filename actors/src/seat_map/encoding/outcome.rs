//! Encoding of the outcomes that an open trip can return.

use proto::ids::Fence;

use super::error::DecodeError;
use super::tags::{self, CLASSES, batch_fault, refusal, reply};
use super::wire::{
    Reader, invalid, put_grant, put_legs, put_message, put_moment, put_number, put_seats, put_text,
};
use crate::collections::InlineVec;
use crate::seat_map::model::limits::{
    ALTERNATIVES, MAX_BATCH, MAX_BLOCKING, MAX_SEAT_NAME_BYTES, MAX_WINNERS, MAX_ZONE_NAME_BYTES,
};
use crate::seat_map::model::{
    BatchFault, Blocking, Lateness, Outcome, Refusal, Reply, SeatRef, Taken, Winners,
};

/// Encodes an outcome for the idempotency log.
pub(crate) fn encode(outcome: &Outcome) -> Vec<u8> {
    let mut out = Vec::with_capacity(64);
    put(&mut out, outcome);
    out
}

/// Decodes a remembered outcome.
pub(crate) fn decode(bytes: &[u8]) -> Result<Outcome, DecodeError> {
    let mut reader = Reader::new(bytes);
    let outcome = get(&mut reader)?;
    reader.end()?;
    Ok(outcome)
}

/// Writes an outcome.
fn put(out: &mut Vec<u8>, outcome: &Outcome) {
    match outcome {
        Ok(reply) => {
            out.push(tags::outcome::REPLY);
            put_reply(out, reply);
        }
        Err(refusal) => {
            out.push(tags::outcome::REFUSAL);
            put_refusal(out, refusal);
        }
    }
}

/// Reads an outcome.
fn get(reader: &mut Reader<'_>) -> Result<Outcome, DecodeError> {
    match reader.byte()? {
        tags::outcome::REPLY => get_reply(reader, true).map(Ok),
        tags::outcome::REFUSAL => get_refusal(reader, true).map(Err),
        _ => invalid("outcome"),
    }
}

fn put_reply(out: &mut Vec<u8>, reply: &Reply) {
    match reply {
        Reply::Opened { places, legs } => {
            out.push(reply::OPENED);
            put_number(out, (*places).into());
            put_number(out, (*legs).into());
        }
        Reply::Held(grant) => {
            out.push(reply::HELD);
            put_grant(out, grant);
        }
        Reply::Extended { hold, expires_at } => {
            out.push(reply::EXTENDED);
            out.extend_from_slice(hold.as_bytes());
            put_number(out, expires_at.as_unix_ms());
        }
        Reply::Paying { hold, expires_at } => {
            out.push(reply::PAYING);
            out.extend_from_slice(hold.as_bytes());
            put_number(out, expires_at.as_unix_ms());
        }
        Reply::Confirmed { hold, fence, late } => {
            out.push(if *late == Lateness::InTime { reply::CONFIRMED } else { reply::REACQUIRED });
            out.extend_from_slice(hold.as_bytes());
            put_number(out, fence.get());
        }
        Reply::Released { hold } => {
            out.push(reply::RELEASED);
            out.extend_from_slice(hold.as_bytes());
        }
        Reply::Cancelled { hold, left } => {
            out.push(reply::CANCELLED);
            out.extend_from_slice(hold.as_bytes());
            put_number(out, (*left).into());
        }
        Reply::Swapped(grant) => {
            out.push(reply::SWAPPED);
            put_grant(out, grant);
        }
        Reply::Blocked { block, count } => {
            out.push(reply::BLOCKED);
            out.extend_from_slice(block.as_bytes());
            put_number(out, (*count).into());
        }
        Reply::Unblocked { block, left } => {
            out.push(reply::UNBLOCKED);
            out.extend_from_slice(block.as_bytes());
            put_number(out, (*left).into());
        }
        Reply::Managed(receipt) => {
            out.push(reply::MANAGED);
            put_message(out, receipt);
        }
        Reply::Frozen => out.push(reply::FROZEN),
        Reply::Thawed => out.push(reply::THAWED),
        Reply::SalesClosed => out.push(reply::SALES_CLOSED),
        Reply::Expired { count } => {
            out.push(reply::EXPIRED);
            put_number(out, (*count).into());
        }
        Reply::Batch(replies) => {
            out.push(reply::BATCH);
            put_number(out, replies.len() as u64);
            for reply in replies {
                put_reply(out, reply);
            }
        }
    }
}

fn get_reply(reader: &mut Reader<'_>, outer: bool) -> Result<Reply, DecodeError> {
    let tag = reader.byte()?;
    Ok(match tag {
        reply::OPENED => {
            Reply::Opened { places: reader.small("places")?, legs: reader.small("legs")? }
        }
        reply::HELD => Reply::Held(reader.grant()?),
        reply::EXTENDED => {
            Reply::Extended { hold: reader.hold()?, expires_at: reader.timestamp()? }
        }
        reply::PAYING => Reply::Paying { hold: reader.hold()?, expires_at: reader.timestamp()? },
        reply::CONFIRMED | reply::REACQUIRED => {
            let late =
                if tag == reply::CONFIRMED { Lateness::InTime } else { Lateness::Reacquired };
            Reply::Confirmed { hold: reader.hold()?, fence: reader.fence()?, late }
        }
        reply::RELEASED => Reply::Released { hold: reader.hold()? },
        reply::CANCELLED => Reply::Cancelled { hold: reader.hold()?, left: reader.small("count")? },
        reply::SWAPPED => Reply::Swapped(reader.grant()?),
        reply::BLOCKED => Reply::Blocked { block: reader.hold()?, count: reader.small("count")? },
        reply::UNBLOCKED => {
            Reply::Unblocked { block: reader.hold()?, left: reader.small("count")? }
        }
        reply::FROZEN => Reply::Frozen,
        reply::THAWED => Reply::Thawed,
        reply::SALES_CLOSED => Reply::SalesClosed,
        reply::EXPIRED => Reply::Expired { count: reader.small("count")? },
        reply::BATCH if outer => {
            let count = reader.count(MAX_BATCH, "number of replies")?;
            let replies = (0..count).map(|_| get_reply(reader, false));
            Reply::Batch(replies.collect::<Result<_, _>>()?)
        }
        reply::MANAGED => Reply::Managed(reader.message()?),
        _ => return invalid("reply"),
    })
}

/// Writes a tag and the numbers of a refusal.
fn put_numbers<const N: usize>(out: &mut Vec<u8>, tag: u8, numbers: [u64; N]) {
    out.push(tag);
    for number in numbers {
        put_number(out, number);
    }
}

fn put_refusal(out: &mut Vec<u8>, refusal: &Refusal) {
    match refusal {
        Refusal::IdReused => out.push(refusal::ID_REUSED),
        Refusal::BatchInvalid(fault) => put_batch_fault(out, *fault),
        Refusal::InBatch { place, refusal } => {
            put_numbers(out, refusal::IN_BATCH, [(*place).into()]);
            put_refusal(out, refusal);
        }
        Refusal::TripNotFound | Refusal::InvalidLayout(_) | Refusal::InvalidTrip(_) => {
            unreachable!("an open trip never returns this refusal")
        }
        Refusal::TripExists => out.push(refusal::TRIP_EXISTS),
        Refusal::UnknownSeat(SeatRef::Number(seat)) => {
            put_numbers(out, refusal::UNKNOWN_SEAT_NUMBER, [seat.get().into()])
        }
        Refusal::UnknownSeat(SeatRef::Name(name)) => {
            out.push(refusal::UNKNOWN_SEAT_NAME);
            put_text(out, name);
        }
        Refusal::UnknownZone { zone } => {
            out.push(refusal::UNKNOWN_ZONE);
            put_text(out, zone);
        }
        Refusal::WrongZone { zone, general_admission } => {
            put_numbers(
                out,
                refusal::WRONG_ZONE,
                [zone.get().into(), u64::from(*general_admission)],
            );
        }
        Refusal::DuplicateSeat { seat } => {
            put_numbers(out, refusal::DUPLICATE_SEAT, [seat.get().into()])
        }
        Refusal::InvalidQuantity { quantity, min, max } => {
            put_numbers(out, refusal::INVALID_QUANTITY, [*quantity, *min, *max].map(u64::from));
        }
        Refusal::InvalidLegs { legs, last } => {
            out.push(refusal::INVALID_LEGS);
            put_legs(out, *legs);
            put_number(out, (*last).into());
        }
        Refusal::NoBoarding { stop } => put_numbers(out, refusal::NO_BOARDING, [(*stop).into()]),
        Refusal::NoAlighting { stop } => put_numbers(out, refusal::NO_ALIGHTING, [(*stop).into()]),
        Refusal::InvalidTtl { ttl_ms, min_ms, max_ms } => {
            put_numbers(out, refusal::INVALID_TTL, [*ttl_ms, *min_ms, *max_ms]);
        }
        Refusal::SaleClosed => out.push(refusal::SALE_CLOSED),
        Refusal::SaleNotOpen { opens_at } => {
            put_numbers(out, refusal::SALE_NOT_OPEN, [opens_at.as_unix_ms()])
        }
        Refusal::TripFrozen => out.push(refusal::TRIP_FROZEN),
        Refusal::MaxPerHoldExceeded { requested, max } => {
            put_numbers(out, refusal::MAX_PER_HOLD_EXCEEDED, [*requested, *max].map(u64::from));
        }
        Refusal::BuyerRequired => out.push(refusal::BUYER_REQUIRED),
        Refusal::MaxPerBuyerExceeded { has, requested, max } => {
            put_numbers(
                out,
                refusal::MAX_PER_BUYER_EXCEEDED,
                [*has, *requested, *max].map(u64::from),
            );
        }
        about_hold => put_refusal_about_hold(out, about_hold),
    }
}

fn put_batch_fault(out: &mut Vec<u8>, fault: BatchFault) {
    let (tag, number) = match fault {
        BatchFault::Size { commands } => (batch_fault::SIZE, commands),
        BatchFault::NotAllowed { place } => (batch_fault::NOT_ALLOWED, u32::from(place)),
        BatchFault::DuplicateId { place } => (batch_fault::DUPLICATE_ID, u32::from(place)),
    };
    put_numbers(out, refusal::BATCH_INVALID, [tag, number.into()]);
}

fn put_refusal_about_hold(out: &mut Vec<u8>, refusal: &Refusal) {
    match refusal {
        Refusal::Rejected(rejection) => {
            out.push(refusal::REJECTED);
            put_message(out, &**rejection);
        }
        Refusal::UnknownHold => out.push(refusal::UNKNOWN_HOLD),
        Refusal::UnknownBlock => out.push(refusal::UNKNOWN_BLOCK),
        Refusal::HoldConfirmed { fence } => {
            put_numbers(out, refusal::HOLD_CONFIRMED, [fence.get()])
        }
        Refusal::HoldReleased => out.push(refusal::HOLD_RELEASED),
        Refusal::HoldCancelled => out.push(refusal::HOLD_CANCELLED),
        Refusal::HoldFenced { fence } => put_numbers(out, refusal::HOLD_FENCED, [fence.get()]),
        Refusal::HoldExpired { expired_at, winners } => {
            put_numbers(out, refusal::HOLD_EXPIRED, [expired_at.as_unix_ms()]);
            put_winners(out, winners);
        }
        Refusal::HoldLost { expired_at, winners } => {
            put_numbers(out, refusal::HOLD_LOST, [expired_at.as_unix_ms()]);
            put_winners(out, winners);
        }
        Refusal::HoldNotConfirmed => out.push(refusal::HOLD_NOT_CONFIRMED),
        Refusal::NotInHold { seat } => {
            put_numbers(
                out,
                refusal::NOT_IN_HOLD,
                [seat.map_or(0, |seat| u64::from(seat.get()) + 1)],
            );
        }
        Refusal::HoldCapReached { until } => {
            put_numbers(out, refusal::HOLD_CAP_REACHED, [until.as_unix_ms()])
        }
        Refusal::SeatsTaken(taken) => {
            out.push(refusal::SEATS_TAKEN);
            put_taken(out, taken);
        }
        Refusal::InsufficientStock { zone, requested, available } => {
            let zone = zone.map_or(0, |zone| u64::from(zone.get()) + 1);
            put_numbers(
                out,
                refusal::INSUFFICIENT_STOCK,
                [zone, (*requested).into(), (*available).into()],
            );
        }
        Refusal::NotAdjacent { requested, longest } => {
            put_numbers(out, refusal::NOT_ADJACENT, [*requested, *longest].map(u64::from));
        }
        _ => unreachable!("the refusals before the hold are written by the caller"),
    }
}

fn get_refusal(reader: &mut Reader<'_>, outer: bool) -> Result<Refusal, DecodeError> {
    Ok(match reader.byte()? {
        refusal::ID_REUSED => Refusal::IdReused,
        refusal::BATCH_INVALID => Refusal::BatchInvalid(match reader.number()? {
            batch_fault::SIZE => BatchFault::Size { commands: reader.small("count")? },
            batch_fault::NOT_ALLOWED => BatchFault::NotAllowed { place: reader.small("place")? },
            batch_fault::DUPLICATE_ID => BatchFault::DuplicateId { place: reader.small("place")? },
            _ => return invalid("batch fault"),
        }),
        refusal::IN_BATCH if outer => Refusal::InBatch {
            place: reader.small("place")?,
            refusal: Box::new(get_refusal(reader, false)?),
        },
        refusal::TRIP_EXISTS => Refusal::TripExists,
        refusal::UNKNOWN_SEAT_NUMBER => Refusal::UnknownSeat(SeatRef::Number(reader.seat()?)),
        refusal::UNKNOWN_SEAT_NAME => {
            let name = reader.text(MAX_SEAT_NAME_BYTES, "seat name")?;
            Refusal::UnknownSeat(SeatRef::Name(name.into()))
        }
        refusal::UNKNOWN_ZONE => {
            let zone = reader.text(MAX_ZONE_NAME_BYTES, "zone name")?;
            Refusal::UnknownZone { zone: zone.into() }
        }
        refusal::WRONG_ZONE => {
            let zone = reader.zone()?;
            let general_admission = reader.flag("zone kind")?;
            Refusal::WrongZone { zone, general_admission }
        }
        refusal::DUPLICATE_SEAT => Refusal::DuplicateSeat { seat: reader.seat()? },
        refusal::INVALID_QUANTITY => Refusal::InvalidQuantity {
            quantity: reader.small("quantity")?,
            min: reader.small("quantity")?,
            max: reader.small("quantity")?,
        },
        refusal::INVALID_LEGS => {
            Refusal::InvalidLegs { legs: reader.legs()?, last: reader.small("stop")? }
        }
        refusal::NO_BOARDING => Refusal::NoBoarding { stop: reader.small("stop")? },
        refusal::NO_ALIGHTING => Refusal::NoAlighting { stop: reader.small("stop")? },
        refusal::INVALID_TTL => Refusal::InvalidTtl {
            ttl_ms: reader.number()?,
            min_ms: reader.number()?,
            max_ms: reader.number()?,
        },
        refusal::SALE_CLOSED => Refusal::SaleClosed,
        refusal::SALE_NOT_OPEN => Refusal::SaleNotOpen { opens_at: reader.timestamp()? },
        refusal::TRIP_FROZEN => Refusal::TripFrozen,
        refusal::MAX_PER_HOLD_EXCEEDED => Refusal::MaxPerHoldExceeded {
            requested: reader.small("quantity")?,
            max: reader.small("quantity")?,
        },
        refusal::BUYER_REQUIRED => Refusal::BuyerRequired,
        refusal::MAX_PER_BUYER_EXCEEDED => Refusal::MaxPerBuyerExceeded {
            has: reader.small("quantity")?,
            requested: reader.small("quantity")?,
            max: reader.small("quantity")?,
        },
        tag => return get_refusal_about_hold(reader, tag),
    })
}

fn get_refusal_about_hold(reader: &mut Reader<'_>, tag: u8) -> Result<Refusal, DecodeError> {
    Ok(match tag {
        refusal::UNKNOWN_HOLD => Refusal::UnknownHold,
        refusal::UNKNOWN_BLOCK => Refusal::UnknownBlock,
        refusal::HOLD_CONFIRMED => Refusal::HoldConfirmed { fence: reader.fence()? },
        refusal::HOLD_RELEASED => Refusal::HoldReleased,
        refusal::HOLD_CANCELLED => Refusal::HoldCancelled,
        refusal::HOLD_FENCED => Refusal::HoldFenced { fence: reader.fence()? },
        refusal::HOLD_EXPIRED => {
            Refusal::HoldExpired { expired_at: reader.timestamp()?, winners: get_winners(reader)? }
        }
        refusal::HOLD_LOST => {
            Refusal::HoldLost { expired_at: reader.timestamp()?, winners: get_winners(reader)? }
        }
        refusal::HOLD_NOT_CONFIRMED => Refusal::HoldNotConfirmed,
        refusal::NOT_IN_HOLD => {
            Refusal::NotInHold { seat: get_one_more(reader)?.map(proto::ids::SeatNo::new) }
        }
        refusal::HOLD_CAP_REACHED => Refusal::HoldCapReached { until: reader.timestamp()? },
        refusal::SEATS_TAKEN => Refusal::SeatsTaken(get_taken(reader)?),
        refusal::INSUFFICIENT_STOCK => Refusal::InsufficientStock {
            zone: get_one_more(reader)?.map(proto::ids::ZoneNo::new),
            requested: reader.small("quantity")?,
            available: reader.small("quantity")?,
        },
        refusal::NOT_ADJACENT => Refusal::NotAdjacent {
            requested: reader.small("quantity")?,
            longest: reader.small("quantity")?,
        },
        refusal::REJECTED => Refusal::Rejected(Box::new(reader.message()?)),
        _ => return invalid("refusal"),
    })
}

/// Reads a number that may be missing: 0, or one more than the number.
fn get_one_more<T: TryFrom<u64>>(reader: &mut Reader<'_>) -> Result<Option<T>, DecodeError> {
    match reader.number()?.checked_sub(1) {
        None => Ok(None),
        Some(number) => match T::try_from(number) {
            Ok(number) => Ok(Some(number)),
            Err(_) => invalid("number"),
        },
    }
}

fn put_winners(out: &mut Vec<u8>, winners: &Winners) {
    put_number(out, winners.len() as u64);
    for winner in winners {
        put_number(out, winner.get());
    }
}

fn get_winners(reader: &mut Reader<'_>) -> Result<Winners, DecodeError> {
    let count = reader.count(MAX_WINNERS, "number of winners")?;
    (0..count).map(|_| reader.fence()).collect::<Result<Vec<Fence>, _>>().map(InlineVec::from)
}

fn put_taken(out: &mut Vec<u8>, taken: &Taken) {
    put_number(out, taken.blocking.len() as u64);
    for blocking in &taken.blocking {
        put_number(out, blocking.seat.get().into());
        put_legs(out, blocking.legs);
        out.push(blocking.state as u8);
    }
    put_moment(out, taken.retry_at);
    put_seats(out, &taken.alternatives);
}

fn get_taken(reader: &mut Reader<'_>) -> Result<Taken, DecodeError> {
    let count = reader.count(MAX_BLOCKING, "number of blocking seats")?;
    let blocking = (0..count).map(|_| {
        let seat = reader.seat()?;
        let legs = reader.legs()?;
        let Some(&state) = CLASSES.get(usize::from(reader.byte()?)) else {
            return invalid("class");
        };
        Ok(Blocking { seat, legs, state })
    });
    let blocking = blocking.collect::<Result<Vec<_>, _>>()?;
    let retry_at = reader.moment()?;
    let alternatives = reader.seats()?;
    if alternatives.len() > ALTERNATIVES {
        return invalid("alternatives");
    }
    Ok(Taken { blocking: blocking.into(), retry_at, alternatives })
}
