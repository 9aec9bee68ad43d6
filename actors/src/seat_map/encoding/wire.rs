//! The primitives of the encoding.

use prost::Message;
use proto::ids::{
    BuyerId, BuyerRef, CommandId, Fence, HoldId, Legs, SeatNo, Timestamp, ZoneNo, text_of,
};
use proto::pipeline::fields::put_varint;

use super::error::DecodeError;
use super::tags;
use crate::seat_map::model::limits::{MAX_SEATS_PER_COMMAND, MAX_ZONE_CAPACITY};
use crate::seat_map::model::{Grant, LayoutDigest, Places, SeatList};

/// Writes a number in groups of 7 bits, least significant first.
#[inline]
pub(crate) fn put_number(out: &mut Vec<u8>, number: u64) {
    put_varint(number, out);
}

/// The flag if it is set, and otherwise no bit.
#[inline]
pub(crate) fn flag_if(is_set: bool, flag: u8) -> u8 {
    if is_set { flag } else { 0 }
}

/// Writes a text with its length.
pub(crate) fn put_text(out: &mut Vec<u8>, text: &str) {
    put_number(out, text.len() as u64);
    out.extend_from_slice(text.as_bytes());
}

/// Writes an optional timestamp: a presence byte, then its milliseconds if present.
pub(crate) fn put_moment(out: &mut Vec<u8>, moment: Option<Timestamp>) {
    out.push(u8::from(moment.is_some()));
    if let Some(moment) = moment {
        put_number(out, moment.as_unix_ms());
    }
}

/// Writes the first stop and the leg count.
pub(crate) fn put_legs(out: &mut Vec<u8>, legs: Legs) {
    put_number(out, legs.from().into());
    put_number(out, legs.count().into());
}

/// Writes a length-prefixed list of seat numbers.
pub(crate) fn put_seats(out: &mut Vec<u8>, seats: &[SeatNo]) {
    put_number(out, seats.len() as u64);
    for seat in seats {
        put_number(out, seat.get().into());
    }
}

/// Writes places.
pub(crate) fn put_places(out: &mut Vec<u8>, places: &Places) {
    match places {
        Places::Seats(seats) => {
            out.push(tags::stock::SEATS);
            put_seats(out, seats);
        }
        Places::Quantity { zone, count } => {
            out.push(tags::stock::QUANTITY);
            put_number(out, zone.get().into());
            put_number(out, (*count).into());
        }
    }
}

/// Writes a length-delimited protobuf message.
pub(crate) fn put_message(out: &mut Vec<u8>, message: &impl Message) {
    message.encode_length_delimited(out).expect("a Vec grows as needed");
}

/// Decodes a stored protobuf message. Unlike plain prost it rejects unknown fields, because a
/// replica that skipped one would diverge from the others.
pub(crate) fn decode_message<M: Message + Default>(bytes: &[u8]) -> Result<M, DecodeError> {
    match M::decode(bytes) {
        Ok(message) if message.encode_to_vec() == bytes => Ok(message),
        _ => invalid("set of tagged fields"),
    }
}

/// Returns the bytes that `write` produces.
pub(crate) fn to_bytes(write: impl FnOnce(&mut Vec<u8>)) -> Vec<u8> {
    let mut out = Vec::new();
    write(&mut out);
    out
}

/// Decodes a value that must take all of `bytes`.
pub(crate) fn from_bytes<'a, T>(
    bytes: &'a [u8],
    read: impl FnOnce(&mut Reader<'a>) -> Result<T, DecodeError>,
) -> Result<T, DecodeError> {
    let mut reader = Reader::new(bytes);
    let value = read(&mut reader)?;
    reader.end().map(|()| value)
}

/// Writes a grant.
pub(crate) fn put_grant(out: &mut Vec<u8>, grant: &Grant) {
    out.extend_from_slice(grant.hold.as_bytes());
    put_number(out, grant.fence.get());
    put_number(out, grant.expires_at.as_unix_ms());
    put_legs(out, grant.legs);
    put_places(out, &grant.places);
}

/// A bounds-checked cursor over encoded bytes.
pub(crate) struct Reader<'a> {
    rest: &'a [u8],
}

impl<'a> Reader<'a> {
    pub(crate) fn new(bytes: &'a [u8]) -> Self {
        Self { rest: bytes }
    }

    /// Reads `count` bytes.
    #[inline]
    pub(crate) fn take(&mut self, count: usize) -> Result<&'a [u8], DecodeError> {
        let (taken, rest) = self.rest.split_at_checked(count).ok_or(DecodeError::Truncated)?;
        self.rest = rest;
        Ok(taken)
    }

    /// The unread bytes.
    pub(crate) fn rest(&self) -> &'a [u8] {
        self.rest
    }

    /// Whether everything was read.
    pub(crate) fn is_at_end(&self) -> bool {
        self.rest.is_empty()
    }

    /// Refuses bytes that are left over.
    pub(crate) fn end(&self) -> Result<(), DecodeError> {
        if self.rest.is_empty() { Ok(()) } else { Err(DecodeError::Trailing) }
    }

    /// Reads the version, which must be the one given.
    pub(crate) fn version(&mut self, expected: u8) -> Result<(), DecodeError> {
        match self.byte()? {
            version if version == expected => Ok(()),
            version => Err(DecodeError::Version(version)),
        }
    }

    #[inline]
    pub(crate) fn byte(&mut self) -> Result<u8, DecodeError> {
        Ok(self.take(1)?[0])
    }

    /// Reads a boolean.
    #[inline]
    pub(crate) fn flag(&mut self, what: &'static str) -> Result<bool, DecodeError> {
        match self.byte()? {
            0 => Ok(false),
            1 => Ok(true),
            _ => invalid(what),
        }
    }

    /// Reads a number; refuses one that could have been written in fewer bytes.
    #[inline(always)]
    pub(crate) fn number(&mut self) -> Result<u64, DecodeError> {
        match self.rest {
            [byte @ ..0x80, rest @ ..] => {
                self.rest = rest;
                Ok(u64::from(*byte))
            }
            _ => self.long_number(),
        }
    }

    fn long_number(&mut self) -> Result<u64, DecodeError> {
        let mut number = 0_u64;
        for shift in (0..64).step_by(7) {
            let byte = self.byte()?;
            let bits = u64::from(byte & 0x7f);
            if shift == 63 && bits > 1 || byte == 0 && shift > 0 {
                break;
            }
            number |= bits << shift;
            if byte < 0x80 {
                return Ok(number);
            }
        }
        invalid("number")
    }

    /// Reads a number that fits a smaller type.
    #[inline(always)]
    pub(crate) fn small<T: TryFrom<u64>>(&mut self, what: &'static str) -> Result<T, DecodeError> {
        T::try_from(self.number()?).map_err(|_| DecodeError::Invalid { what })
    }

    /// Reads the length of a list whose items take at least one byte each.
    #[inline(always)]
    pub(crate) fn count(&mut self, max: usize, what: &'static str) -> Result<usize, DecodeError> {
        let count: usize = self.small(what)?;
        if count > max {
            return invalid(what);
        }
        if count > self.rest.len() {
            return Err(DecodeError::Truncated);
        }
        Ok(count)
    }

    /// Reads a text of at most `max` bytes.
    #[inline(always)]
    pub(crate) fn text(&mut self, max: usize, what: &'static str) -> Result<&'a str, DecodeError> {
        let len = self.count(max, what)?;
        text_of(self.take(len)?).ok_or(DecodeError::Invalid { what })
    }

    #[inline]
    pub(crate) fn array<const N: usize>(&mut self) -> Result<[u8; N], DecodeError> {
        Ok(self.take(N)?.try_into().expect("N bytes were taken"))
    }

    /// Reads bytes that follow their length.
    #[inline]
    pub(crate) fn delimited(&mut self, what: &'static str) -> Result<&'a [u8], DecodeError> {
        let len = self.count(usize::MAX, what)?;
        self.take(len)
    }

    /// Reads a length-delimited protobuf message.
    pub(crate) fn message<M: Message + Default>(&mut self) -> Result<M, DecodeError> {
        decode_message(self.delimited("message length")?)
    }

    pub(crate) fn digest(&mut self) -> Result<LayoutDigest, DecodeError> {
        Ok(LayoutDigest(self.array()?))
    }

    pub(crate) fn hold(&mut self) -> Result<HoldId, DecodeError> {
        HoldId::new(self.array()?).map_err(|_| DecodeError::Invalid { what: "hold id" })
    }

    #[inline]
    pub(crate) fn command_id(&mut self) -> Result<CommandId, DecodeError> {
        CommandId::new(self.array()?).map_err(|_| DecodeError::Invalid { what: "command id" })
    }

    #[inline]
    pub(crate) fn buyer(&mut self) -> Result<BuyerId, DecodeError> {
        self.buyer_ref().map(BuyerRef::to_id)
    }

    #[inline]
    pub(crate) fn buyer_ref(&mut self) -> Result<BuyerRef<'a>, DecodeError> {
        BuyerRef::new(self.text(proto::ids::MAX_BUYER_ID_BYTES, "buyer")?).or(invalid("buyer"))
    }

    pub(crate) fn timestamp(&mut self) -> Result<Timestamp, DecodeError> {
        self.number().map(Timestamp::from_unix_ms)
    }

    pub(crate) fn moment(&mut self) -> Result<Option<Timestamp>, DecodeError> {
        if self.flag("moment")? { self.timestamp().map(Some) } else { Ok(None) }
    }

    pub(crate) fn fence(&mut self) -> Result<Fence, DecodeError> {
        self.number().map(Fence::new)
    }

    #[inline]
    pub(crate) fn seat(&mut self) -> Result<SeatNo, DecodeError> {
        self.small("seat").map(SeatNo::new)
    }

    pub(crate) fn zone(&mut self) -> Result<ZoneNo, DecodeError> {
        self.small("zone").map(ZoneNo::new)
    }

    #[inline]
    pub(crate) fn legs(&mut self) -> Result<Legs, DecodeError> {
        let from: u16 = self.small("legs")?;
        let count: u16 = self.small("legs")?;
        let to = from.checked_add(count).ok_or(DecodeError::Invalid { what: "legs" })?;
        Legs::new(from, to).map_err(|_| DecodeError::Invalid { what: "legs" })
    }

    #[inline]
    pub(crate) fn seats(&mut self) -> Result<SeatList, DecodeError> {
        (0..self.count(MAX_SEATS_PER_COMMAND, "seats")?).map(|_| self.seat()).collect()
    }

    /// Reads places as the seat map makes them: at least one, seats ascending.
    pub(crate) fn places(&mut self) -> Result<Places, DecodeError> {
        let places = match self.byte()? {
            tags::stock::SEATS => Places::Seats(self.seats()?),
            tags::stock::QUANTITY => {
                Places::Quantity { zone: self.zone()?, count: self.small("count")? }
            }
            _ => return invalid("places"),
        };
        let ascending = places.seats().is_sorted_by(|a, b| a < b);
        if !ascending || !(1..=MAX_ZONE_CAPACITY).contains(&places.count()) {
            return invalid("places");
        }
        Ok(places)
    }

    pub(crate) fn grant(&mut self) -> Result<Grant, DecodeError> {
        Ok(Grant {
            hold: self.hold()?,
            fence: self.fence()?,
            expires_at: self.timestamp()?,
            legs: self.legs()?,
            places: self.places()?,
        })
    }
}

/// The error for a value out of its range.
pub(crate) fn invalid<T>(what: &'static str) -> Result<T, DecodeError> {
    Err(DecodeError::Invalid { what })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_one_encoding_each() {
        for number in [0, 1, 127, 128, 300, 1 << 32, u64::MAX - 1, u64::MAX] {
            let mut out = Vec::new();
            put_number(&mut out, number);
            let mut reader = Reader::new(&out);
            assert_eq!(reader.number(), Ok(number));
            assert_eq!(reader.end(), Ok(()));
        }
        let long_zero = [0x80, 0];
        assert!(Reader::new(&long_zero).number().is_err());
        let beyond = [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 2];
        assert!(Reader::new(&beyond).number().is_err());
        assert_eq!(Reader::new(&[0x80]).number(), Err(DecodeError::Truncated));
    }
}
