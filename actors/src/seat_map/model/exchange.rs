//! What a record knows about exchanges: bundles whose confirm also cancels bookings.

use proto::ids::{HoldId, TripId};
use proto::limits::{MAX_BUNDLE_TRIPS, MAX_REPLACED_BOOKINGS};

use super::limits::{MAX_SEAT_NAME_BYTES, MAX_SEATS_PER_HOLD};

/// Makes a part of a bundle replace bookings, and links the old and new bookings afterwards.
///
/// A hold without seats creates a part that only ends bookings. The seat map sets the fields from
/// `form` on.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct Exchange {
    /// The bookings of all trips that it replaces.
    #[prost(message, repeated, tag = "1")]
    pub replaces: Vec<BookingLink>,
    /// The trips of the new places. Empty once the part is a booking.
    #[prost(string, repeated, tag = "2")]
    pub new_trips: Vec<String>,
    /// What its confirm ends on this trip. Empty once the part is a booking.
    #[prost(message, repeated, tag = "3")]
    pub ends: Vec<Replacement>,
    /// Staff move a passenger, so the named places must only be free. No sale rule applies.
    #[prost(bool, tag = "4")]
    pub is_rebooking: bool,
    /// The named seats may be blocked. Their blocks are then added to `ends`.
    #[prost(bool, tag = "5")]
    pub takes_blocked: bool,
    /// A [`PartForm`].
    #[prost(enumeration = "PartForm", tag = "6")]
    pub(crate) form: i32,
    /// The id of the pinned part that is about to end this record; otherwise empty.
    #[prost(bytes = "vec", tag = "7")]
    pub(crate) pinned_by: Vec<u8>,
    /// The last exchange that has replaced any of its places.
    #[prost(message, optional, tag = "8")]
    pub successor: Option<Successor>,
}

/// How the record of an unconfirmed part relates to its places.
#[derive(Clone, Copy, Debug, PartialEq, Eq, prost::Enumeration)]
pub enum PartForm {
    /// It has its places, like any hold.
    Plain = 0,
    /// Some of its places still belong to a booking that it replaces. The record lists all of them
    /// and occupies none. Its later segments, which have this form too, hold the others.
    Sharing = 1,
    /// It has no new places. Its record occupies nothing, and only its coordinator sees it.
    Ending = 2,
}

/// A booking on any trip.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct BookingLink {
    /// Its trip.
    #[prost(string, tag = "1")]
    pub trip: String,
    /// Its id.
    #[prost(bytes = "vec", tag = "2")]
    pub hold: Vec<u8>,
}

/// A booking or block that a confirm ends, or some of its places.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct Replacement {
    /// Its id.
    #[prost(bytes = "vec", tag = "1")]
    pub hold: Vec<u8>,
    /// The names of the seats that end. Without these and a quantity, all places do.
    #[prost(string, repeated, tag = "2")]
    pub seats: Vec<String>,
    /// The number of places that end.
    #[prost(uint32, tag = "3")]
    pub quantity: u32,
    /// The fence that it must have at the hold, or 0.
    #[prost(uint64, tag = "4")]
    pub fence: u64,
    /// The revision that it must have. In a request, 0 stands for the one that it has at the hold.
    #[prost(uint64, tag = "5")]
    pub revision: u64,
    /// Set by the seat map for a block.
    #[prost(bool, tag = "6")]
    pub(crate) is_block: bool,
}

/// The new bookings of a confirmed exchange.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct Successor {
    /// Their id.
    #[prost(bytes = "vec", tag = "1")]
    pub hold: Vec<u8>,
    /// Their trips.
    #[prost(string, repeated, tag = "2")]
    pub trips: Vec<String>,
    /// The packed log position at which the old places were cancelled. It tells that change from a
    /// later cancel of the remaining places.
    #[prost(uint64, tag = "3")]
    pub position: u64,
    /// See [`Exchange::is_rebooking`].
    #[prost(bool, tag = "4")]
    pub is_rebooking: bool,
}

impl Exchange {
    /// Whether it describes a part that has not become a booking.
    pub fn is_unconfirmed_part(&self) -> bool {
        !self.new_trips.is_empty()
    }

    /// The request without the fences and revisions. A retry may have read other ones.
    #[must_use]
    pub fn without_guards(&self) -> Self {
        let unguarded = |end: &Replacement| Replacement { fence: 0, revision: 0, ..end.clone() };
        Self { ends: self.ends.iter().map(unguarded).collect(), ..self.clone() }
    }

    /// Whether it describes such a part, or one of its segments.
    pub(crate) fn is_in_progress(&self) -> bool {
        self.is_unconfirmed_part() || self.form() != PartForm::Plain
    }

    /// Whether it describes a booking that an exchange has made.
    pub(crate) fn is_new_booking(&self) -> bool {
        !self.replaces.is_empty() && !self.is_unconfirmed_part()
    }

    /// Whether it is a request, in which the fields that the seat map sets are empty.
    pub(super) fn is_new(&self) -> bool {
        self.is_unconfirmed_part()
            && self.form == 0
            && self.pinned_by.is_empty()
            && self.successor.is_none()
            && self.ends.len() <= MAX_REPLACED_BOOKINGS
            && self.ends.iter().all(|end| !end.is_block)
    }

    pub(super) fn is_valid(&self) -> bool {
        let is_link = |link: &BookingLink| TripId::new(&link.trip).is_ok() && is_id(&link.hold);
        let is_successor = |next: &Successor| is_id(&next.hold) && are_trips(&next.trips);
        *self != Self::default()
            && self.replaces.len() <= MAX_REPLACED_BOOKINGS
            && self.replaces.iter().all(is_link)
            && are_trips(&self.new_trips)
            && self.has_valid_ends()
            && PartForm::try_from(self.form).is_ok()
            && (self.pinned_by.is_empty() || is_id(&self.pinned_by))
            && self.successor.as_ref().is_none_or(is_successor)
    }

    /// Each is checked alone, so two for the same booking could not both be applied.
    fn has_valid_ends(&self) -> bool {
        let is_repeated = |(index, end): (usize, &Replacement)| {
            self.ends[..index].iter().any(|earlier| earlier.hold == end.hold)
        };
        self.ends.len() <= MAX_ENDS
            && self.ends.iter().all(Replacement::is_valid)
            && !self.ends.iter().enumerate().any(is_repeated)
    }
}

/// The bookings and blocks that one part can end.
pub(crate) const MAX_ENDS: usize = 4 * MAX_REPLACED_BOOKINGS;

impl Replacement {
    pub(crate) fn id(&self) -> HoldId {
        HoldId::from_slice(&self.hold).expect("options are validated when they are decoded")
    }

    fn is_valid(&self) -> bool {
        is_id(&self.hold)
            && (self.seats.is_empty() || self.quantity == 0)
            && self.seats.len() <= MAX_SEATS_PER_HOLD as usize
            && self.seats.iter().all(|name| name.len() <= MAX_SEAT_NAME_BYTES)
    }
}

fn is_id(bytes: &[u8]) -> bool {
    HoldId::from_slice(bytes).is_ok()
}

fn are_trips(trips: &[String]) -> bool {
    trips.len() <= MAX_BUNDLE_TRIPS && trips.iter().all(|trip| TripId::new(trip).is_ok())
}
