//! What updates on the day of travel have done to a record.

use super::limits::MAX_STOP_NAME_BYTES;

/// Set by the seat map on a hold, booking or block. A record has none if no field is set.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct RideNote {
    /// If its ride was shortened, the name of the stop that it was booked to.
    #[prost(string, optional, tag = "1")]
    pub(crate) booked_to: Option<String>,
    /// Its ride was over when an update took its places away. It stays live, but occupies nothing.
    /// Its places and legs remain in the numbering of its own revision.
    #[prost(bool, tag = "2")]
    pub(crate) is_unseated: bool,
}

impl RideNote {
    pub(super) fn is_valid(&self) -> bool {
        let name_bytes = self.booked_to.as_ref().map_or(0, String::len);
        *self != Self::default() && name_bytes <= MAX_STOP_NAME_BYTES
    }
}
