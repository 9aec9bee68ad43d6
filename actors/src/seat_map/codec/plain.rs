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
use crate::seat_map::command::{Command, CommandBody, SeatList, Seats, Span};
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
    #[inline(always)]
    pub fn read(self) -> Result<PlainHold, DecodeError> {
        let invalid = |what| DecodeError::Invalid { what };
        let seats: SeatList = match self.seats {
            [seat] => SeatList::one(SeatNo::new(u32::from_le_bytes(*seat))),
            _ => self.seats().collect(),
        };
        if seats.len() > MAX_SEATS || !seats.is_sorted_by(|a, b| a < b) {
            return Err(invalid("seats"));
        }
        Ok(PlainHold {
            id: self.id().ok_or(invalid("command id"))?,
            buyer: BuyerId::from_utf8(self.buyer).ok_or(invalid("buyer"))?,
            places: Places::Seats(seats),
            legs: self.legs().ok_or(invalid("legs"))?,
            ttl_ms: u32::from_le_bytes(self.head[24..28].try_into().expect("4 bytes")),
            fingerprint: u64::from_le_bytes(self.head[28..36].try_into().expect("8 bytes")),
        })
    }
}
