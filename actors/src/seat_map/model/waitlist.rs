//! Requests to join a waitlist, and the entries that they become.

use proto::ids::{HoldId, LogPosition, Timestamp};

use super::conditions::Conditions;
use super::operations::HoldBest;
use super::options::HoldOptions;

/// A request for a hold that is granted as soon as places are free.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Join {
    /// The id of the entry and of the hold that it becomes. It must differ from the command's id.
    pub hold: HoldId,
    /// The party. Unlike that of a hold, its zone may be general admission.
    pub request: HoldBest,
    /// The optional fields of the hold.
    pub options: HoldOptions,
    /// Its stops. They are turned into legs when it joins.
    pub conditions: Conditions,
}

impl Join {
    /// A request without options.
    pub fn new(hold: HoldId, request: HoldBest) -> Self {
        Self { hold, request, options: HoldOptions::default(), conditions: Conditions::default() }
    }
}

/// A party on a waitlist.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct WaitlistEntry {
    /// Its request, in canonical form under the trip's current definition.
    pub join: Join,
    /// The log time at which it joined.
    pub joined_at: Timestamp,
    /// The log position at which it joined, which orders the waitlist.
    pub position: LogPosition,
    /// Fingerprint of the command. Its offer inherits it.
    pub(crate) fingerprint: u64,
}
