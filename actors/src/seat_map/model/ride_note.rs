//! What updates have done to a record.

use super::limits::MAX_STOP_NAME_BYTES;
use super::ride::Ride;

/// Set by the seat map on a hold, booking or block. A record has none if no field is set.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct RideNote {
    /// The destination of a ride that was shortened at cluster version 7. Later versions read it as
    /// a [`Ride`], and replace it by one at the next change.
    #[prost(string, optional, tag = "1")]
    pub(crate) booked_to: Option<String>,
    /// The record stays live, but occupies nothing. Its places and legs are the last that it had,
    /// in the numbering of its own revision. Without `sold`, its ride was over when it lost them.
    #[prost(bool, tag = "2")]
    pub(crate) is_unseated: bool,
    /// What was sold, if the places of the booking differ from that. From cluster version 8 on.
    #[prost(message, optional, tag = "3")]
    pub(crate) sold: Option<Ride>,
    /// The packed position of its last change while it is unseated, or 0. Its history has only the
    /// changes with places.
    #[prost(uint64, tag = "4")]
    pub(crate) changed_at: u64,
}

impl RideNote {
    pub(super) fn is_valid(&self) -> bool {
        let name_bytes = self.booked_to.as_ref().map_or(0, String::len);
        *self != Self::default()
            && name_bytes <= MAX_STOP_NAME_BYTES
            && self.sold.as_ref().is_none_or(Ride::is_valid)
    }
}
