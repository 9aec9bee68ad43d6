//! The bytes of a [`PlainHold`]: everything has its place, so that it can be looked at where it lies.
//!
//! | bytes | what |
//! |---|---|
//! | 1 | version of commands |
//! | 16 | id |
//! | 1 | tag |
//! | 1 | number of seats |
//! | 1 | length of the buyer's name |
//! | 2 | stop where the legs begin |
//! | 2 | stop where they end |
//! | 4 | time to live in milliseconds |
//! | 8 | fingerprint: no replica has to work it out again |
//! | 4 each | seats, ascending |
//! | the rest | the buyer's name |

use proto::ids::{BuyerId, HoldId, Legs, SeatNo};

use super::{COMMAND_VERSION, DecodeError};
use crate::seat_map::command::{Command, CommandBody, Seats, Span};
use crate::seat_map::fingerprint;
use crate::seat_map::plain::PlainHold;
use crate::seat_map::reply::Places;

/// The tag of such a hold among those of commands.
const TAG: u8 = 20;

/// Bytes before the seats.
const HEAD_BYTES: usize = 36;

/// Most seats: as many as a list keeps in place.
const MAX_SEATS: usize = 5;

/// Writes a command if it is such a hold.
pub(super) fn put(out: &mut Vec<u8>, command: &Command) -> bool {
    let CommandBody::Hold(hold) = &command.body else { return false };
    let (Seats::Numbers(seats), Span::Legs(legs)) = (&hold.seats, hold.legs) else { return false };
    let (buyer, ttl_ms) = (hold.buyer.as_str().as_bytes(), u32::try_from(hold.ttl_ms));
    let (Ok(buyer_bytes), Ok(ttl_ms)) = (u8::try_from(buyer.len()), ttl_ms) else { return false };
    if seats.len() > MAX_SEATS || !seats.is_sorted_by(|a, b| a < b) || ttl_ms == 0 {
        return false;
    }
    let mut head = [0; HEAD_BYTES];
    head[0] = COMMAND_VERSION;
    head[1..17].copy_from_slice(command.id.as_bytes());
    head[17..20].copy_from_slice(&[TAG, seats.len() as u8, buyer_bytes]);
    head[20..22].copy_from_slice(&legs.from().to_le_bytes());
    head[22..24].copy_from_slice(&legs.to().to_le_bytes());
    head[24..28].copy_from_slice(&ttl_ms.to_le_bytes());
    head[28..36].copy_from_slice(&fingerprint::of(&command.body).to_le_bytes());
    out.extend_from_slice(&head);
    seats.iter().for_each(|seat| out.extend_from_slice(&seat.get().to_le_bytes()));
    out.extend_from_slice(buyer);
    true
}

/// A [`PlainHold`] where it lies in the log.
#[derive(Clone, Copy)]
pub struct LoggedHold<'a> {
    head: &'a [u8; HEAD_BYTES],
    seats: &'a [[u8; 4]],
    buyer: &'a [u8],
}

impl<'a> LoggedHold<'a> {
    /// Finds its parts, if the bytes of a command are those of such a hold.
    #[inline(always)]
    pub fn find(command: &'a [u8]) -> Option<Self> {
        let (head, rest) = command.split_first_chunk::<HEAD_BYTES>()?;
        let seats = rest.get(..usize::from(head[18]) * 4)?;
        let buyer = &rest[seats.len()..];
        let is_one = head[0] == COMMAND_VERSION && head[17] == TAG;
        (is_one && buyer.len() == usize::from(head[19])).then_some(Self {
            head,
            seats: seats.as_chunks::<4>().0,
            buyer,
        })
    }

    /// Its id, if it is one.
    #[inline(always)]
    fn id(&self) -> Option<HoldId> {
        let id: [u8; 16] = self.head[1..17].try_into().expect("16 bytes");
        HoldId::new(id).ok()
    }

    /// Its legs, if there are any.
    #[inline(always)]
    fn legs(&self) -> Option<Legs> {
        let stop = |at: usize| u16::from_le_bytes([self.head[at], self.head[at + 1]]);
        Legs::new(stop(20), stop(22)).ok()
    }

    /// Its seats.
    #[inline(always)]
    fn seats(&self) -> impl Iterator<Item = SeatNo> {
        self.seats.iter().map(|seat| SeatNo::new(u32::from_le_bytes(*seat)))
    }

    /// Reads it.
    ///
    /// # Errors
    /// When no version of this program has written it.
    pub fn read(self) -> Result<PlainHold, DecodeError> {
        let mut hold = self.read_head()?;
        self.read_rest(&mut hold)?;
        Ok(hold)
    }

    /// Reads all but its seats and its buyer.
    #[inline(always)]
    pub(crate) fn read_head(self) -> Result<PlainHold, DecodeError> {
        Ok(PlainHold {
            id: self.id().ok_or(invalid("command id"))?,
            buyer: BuyerId::default(),
            places: Places::none(),
            legs: self.legs().ok_or(invalid("legs"))?,
            ttl_ms: u32::from_le_bytes(self.head[24..28].try_into().expect("4 bytes")),
            fingerprint: u64::from_le_bytes(self.head[28..36].try_into().expect("8 bytes")),
        })
    }

    /// Adds those, where the hold stays: they are written in pieces, and a processor would wait to move them at once.
    #[inline(always)]
    pub(crate) fn read_rest(self, hold: &mut PlainHold) -> Result<(), DecodeError> {
        let ascend = |a: &[u8; 4], b: &[u8; 4]| u32::from_le_bytes(*a) < u32::from_le_bytes(*b);
        let are_good = self.seats.len() <= MAX_SEATS && self.seats.is_sorted_by(ascend);
        match &mut hold.places {
            Places::Seats(seats) if are_good => self.seats().for_each(|seat| seats.push(seat)),
            _ => return Err(invalid("seats")),
        }
        hold.buyer.set(self.buyer).ok_or(invalid("buyer"))
    }
}

fn invalid(what: &'static str) -> DecodeError {
    DecodeError::Invalid { what }
}
