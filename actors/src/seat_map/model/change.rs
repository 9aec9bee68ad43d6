//! Change records of a trip.

use std::sync::Arc;

use proto::ids::{BuyerId, Fence, HoldId, Legs, LogPosition, Timestamp};

use super::arguments::{Note, ZoneMapping};
use super::details::TripDetails;
use super::open::Open;
use super::policy::TripPolicy;
use super::refusal::Class;
use super::reply::Places;
use super::ride::Ride;

/// One change of a trip.
#[derive(Clone, Debug, PartialEq)]
pub struct Change {
    /// The trip's version after the change: from 1, without gaps, unless the trip is damaged.
    pub version: u64,
    /// Log position of the command that made the change.
    pub pos: LogPosition,
    /// The log time of the change.
    pub at: Timestamp,
    /// The kind of change.
    pub kind: ChangeKind,
    /// The hold, booking or block that changed; `None` when the whole trip did.
    pub hold: Option<HoldId>,
    /// The buyer.
    pub buyer: BuyerId,
    /// The legs that changed; `None` when the whole trip did.
    pub legs: Option<Legs>,
    /// The places that changed.
    pub places: Places,
}

/// The version of a damaged trip is not known, so its removal has one that no other removal has.
/// The first says that the feed has all earlier changes, and the second that some are lost.
const DISCARDED: u64 = 0;
const DISCARDED_WITH_LOSS: u64 = 1;

impl Change {
    /// The deletion of a damaged trip. Its holds, bookings and blocks end without changes.
    pub(crate) fn of_discard(pos: LogPosition, at: Timestamp, lacks_changes: bool) -> Self {
        Self {
            version: if lacks_changes { DISCARDED_WITH_LOSS } else { DISCARDED },
            pos,
            at,
            kind: ChangeKind::Deleted,
            hold: None,
            buyer: BuyerId::default(),
            legs: None,
            places: Places::none(),
        }
    }

    /// Whether it deletes a damaged trip, and follows all other changes of that trip.
    pub(crate) fn is_discard(&self) -> bool {
        self.kind == ChangeKind::Deleted && self.version == DISCARDED
    }
}

/// The kind of change. Discriminants are stored, so new variants go last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeKind {
    /// The trip went on sale.
    Opened,
    /// Free places were held.
    Held,
    /// The hold was extended.
    Extended,
    /// A hold began to wait for its payment.
    Paying,
    /// A hold became a booking.
    Confirmed,
    /// An expired hold took its places again and became a booking.
    Reacquired,
    /// A hold's places became free because it was released.
    Released,
    /// A hold's places became free because it expired.
    Expired,
    /// A booking's places became free.
    Cancelled,
    /// A swap freed these seats; [`ChangeKind::SwappedIn`] follows.
    SwappedOut,
    /// A swap took these seats.
    SwappedIn,
    /// Free places were taken out of sale.
    Blocked,
    /// Blocked places became free.
    Unblocked,
    /// Sales were suspended.
    Frozen,
    /// Sales were resumed.
    Thawed,
    /// Sales were permanently closed.
    SalesClosed,
    /// The definition or the channels changed. Seats and legs may have new numbers.
    Updated,
    /// The trip was cancelled. A change for each hold, booking and block follows.
    TripCancelled,
    /// A booking got a new buyer.
    Transferred,
    /// The trip, or a booking that stood at that time, was archived.
    Archived,
    /// The trip was deleted.
    Deleted,
    /// A party joined the waitlist. Waitlist changes have no places.
    WaitlistJoined,
    /// A party left the waitlist for a hold; [`ChangeKind::Held`] follows.
    WaitlistOffered,
    /// A party was removed from the waitlist on request.
    WaitlistLeft,
    /// A party was removed from the waitlist because it can no longer be served.
    WaitlistDropped,
}

impl ChangeKind {
    /// The inverse of `kind as u32`.
    pub(crate) fn from_number(number: u32) -> Option<Self> {
        use ChangeKind::*;
        let all = [
            Opened,
            Held,
            Extended,
            Paying,
            Confirmed,
            Reacquired,
            Released,
            Expired,
            Cancelled,
            SwappedOut,
            SwappedIn,
            Blocked,
            Unblocked,
            Frozen,
            Thawed,
            SalesClosed,
            Updated,
            TripCancelled,
            Transferred,
            Archived,
            Deleted,
            WaitlistJoined,
            WaitlistOffered,
            WaitlistLeft,
            WaitlistDropped,
        ];
        all.into_iter().find(|&kind| kind as u32 == number)
    }
}

/// A hold, booking or block after a [`Change`]. Recorded from cluster version 4 on.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct OwnerState {
    /// The class of the changed places; `None` if they became free.
    pub class: Option<Class>,
    /// Its fence.
    pub fence: Fence,
    /// The deadline of a hold.
    pub expires_at: Option<Timestamp>,
    /// The buyer before a transfer.
    pub previous_buyer: Option<Box<BuyerId>>,
    /// The reason for a block, if it has one.
    pub note: Option<Box<Note>>,
    /// What was sold, if its places differ from that. It is stored with the owner's options.
    pub ride: Option<Box<Ride>>,
}

/// What it takes to undo a [`Change`].
#[derive(Clone, Debug)]
pub(crate) struct ChangeDetail {
    /// The class of the hold before the change.
    pub(crate) before: Option<Class>,
    /// The definition that an update replaced.
    pub(crate) replaced: Option<Box<Replaced>>,
}

/// A trip's definition before an update.
#[derive(Clone, Debug)]
pub(crate) struct Replaced {
    pub(crate) open: Arc<Open>,
    pub(crate) policy: TripPolicy,
    pub(crate) details: Arc<TripDetails>,
    /// The new index of each stop; `None` if it was removed.
    pub(crate) stops: Vec<Option<u16>>,
    pub(crate) zones: ZoneMapping,
    /// Whether a seat name has passed to another seat. False before cluster version 5.
    pub(crate) reuses_seat_names: bool,
}
