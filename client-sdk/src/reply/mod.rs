//! The results of successful commands.

pub(crate) mod outcome;

use proto::ids::{CommandId, Fence, HoldId, Timestamp, TripId};
use proto::pb;
use proto::pb::pipeline_reply::Reply;

use crate::error::Error;
use crate::position::Position;

/// A granted hold. It expires unless it is confirmed or released.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use = "a hold that is neither confirmed nor released keeps its seats until it expires"]
pub struct Held {
    /// The trip.
    pub trip: TripId,
    /// The hold.
    pub hold: HoldId,
    /// The hold's fencing token, checked on confirm.
    pub fence: Fence,
    /// Expiry in log time.
    pub expires_at: Timestamp,
    /// The seat names chosen by the server, or else the names in the request.
    pub seats: Vec<String>,
    /// The command's log position.
    pub position: Position,
}

/// The result of extending a hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Extended {
    /// Expiry in log time.
    pub expires_at: Timestamp,
    /// The command's log position.
    pub position: Position,
}

/// The result of starting a payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PaymentBegun {
    /// The end of the payment window in log time.
    pub pinned_until: Timestamp,
    /// The command's log position.
    pub position: Position,
}

/// A confirmed booking with its present places. Issue the ticket from this.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Booked {
    /// The present seat names. Unless the booking has changed, they are [`Held::seats`]. A
    /// displaced booking can have fewer or none; see [`Booked::ride`].
    pub seats: Vec<String>,
    /// Whether a trip update or a swap has replaced places since the hold was granted.
    pub moved: bool,
    /// The present seats or zone, and legs. If `None`, they are exactly those that were granted.
    /// For a split booking, `segments` lists the seats of the whole ride.
    pub places: Option<pb::HoldPlaces>,
    /// The fencing token and log position.
    pub confirmed: Confirmed,
}

impl Booked {
    /// What was sold, if an update during the payment has left it with other places than that.
    #[must_use]
    pub fn ride(&self) -> Option<&pb::Ride> {
        self.places.as_ref()?.ride.as_deref()
    }
}

/// The result of confirming a hold. [`Booked`] also has its places.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Confirmed {
    /// Whether the hold had expired and its seats were reacquired.
    pub reacquired: bool,
    /// The booking's fencing token.
    pub fence: Fence,
    /// The command's log position.
    pub position: Position,
}

/// The result of a command that returns no data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Done {
    /// The command's log position.
    pub position: Position,
}

/// The result of a cancel or unblock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reduced {
    /// Places that are still booked or blocked.
    pub left: u32,
    /// The command's log position.
    pub position: Position,
}

/// The result of a swap.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Swapped {
    /// The new fencing token of the hold or booking.
    pub fence: Fence,
    /// The command's log position.
    pub position: Position,
}

/// The result of a transfer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Transferred {
    /// The booking's new fencing token.
    pub fence: Fence,
    /// The command's log position and the trip's version.
    pub receipt: pb::Receipt,
}

/// The result of blocking seats.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Blocked {
    /// The block's id, needed to unblock it.
    pub block: CommandId,
    /// The command's log position.
    pub position: Position,
}

/// The result of opening a trip.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Opened {
    /// Capacity per leg: numbered seats plus general admission.
    pub places: u32,
    /// The number of legs.
    pub legs: u32,
    /// The command's log position.
    pub position: Position,
}

/// The result of a successful batch.
#[derive(Clone, Debug, PartialEq)]
pub struct Batched {
    /// One reply per command, in request order.
    pub replies: Vec<Reply>,
    /// The command's log position.
    pub position: Position,
}

/// The error for a reply whose type does not match its command.
pub(crate) fn unexpected(wanted: &str, reply: &Reply) -> Error {
    Error::protocol(format!("expected a reply for {wanted}, got {}", kind(reply)))
}

fn kind(reply: &Reply) -> &'static str {
    match reply {
        Reply::Problem(_) => "a problem",
        Reply::Held(_) => "held",
        Reply::Extended(_) => "extended",
        Reply::PaymentBegun(_) => "payment_begun",
        Reply::Confirmed(_) => "confirmed",
        Reply::Released(_) => "released",
        Reply::Cancelled(_) => "cancelled",
        Reply::Swapped(_) => "swapped",
        Reply::Blocked(_) => "blocked",
        Reply::Unblocked(_) => "unblocked",
        Reply::SaleSet(_) => "sale_set",
        Reply::Opened(_) => "opened",
        Reply::Batch(_) => "batch",
        Reply::Hold(_) => "hold",
        Reply::Enquired(_) => "enquired",
    }
}

impl Held {
    pub(crate) fn new(
        trip: TripId,
        hold: HoldId,
        asked: Vec<String>,
        held: pb::HoldResponse,
    ) -> Self {
        Self {
            trip,
            hold,
            fence: Fence::new(held.fence),
            expires_at: Timestamp::from_unix_ms(held.expires_at_ms),
            seats: if held.seats.is_empty() { asked } else { held.seats },
            position: held.position.into(),
        }
    }
}

impl From<pb::OpenTripResponse> for Opened {
    fn from(opened: pb::OpenTripResponse) -> Self {
        Self { places: opened.places, legs: opened.legs, position: opened.position.into() }
    }
}
