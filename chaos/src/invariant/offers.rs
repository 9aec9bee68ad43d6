//! The holds that a waitlist grants. No reply reports them, so they are read from the changes.

use actors::seat_map::{Change, ChangeKind, Grant};

use super::{Observation, effects};
use crate::trips::TTL_DEFAULT_MS;

/// The offers made by the apply that is being decided. The workload joins with the default TTL.
#[derive(Default)]
pub(super) struct Offers {
    /// Made before the command ran, from expired holds or at a scheduled time, or after a swap.
    pub(super) before: Vec<Grant>,
    /// Made from what the command freed or added.
    pub(super) after: Vec<Grant>,
}

impl Offers {
    pub(super) fn observe(&mut self, observation: &Observation<'_>) {
        use ChangeKind::{Expired, Held, SwappedIn, SwappedOut, WaitlistDropped, WaitlistOffered};
        let Observation::Deciding { changes, .. } = *observation else { return };
        *self = Self::default();
        let mut previous = None;
        let mut has_run = false;
        for change in changes {
            match (previous.replace(change.kind), change.kind) {
                (Some(WaitlistOffered), Held) if has_run => self.after.extend(grant(change)),
                (Some(WaitlistOffered), Held) => self.before.extend(grant(change)),
                (_, Expired | WaitlistDropped | WaitlistOffered) => {}
                // Displaced bookings get what has expired before the waitlist does.
                (_, SwappedOut | SwappedIn) => {}
                _ => has_run = true,
            }
        }
    }
}

fn grant(held: &Change) -> Option<Grant> {
    effects::grant(held, held.at.plus_ms(TTL_DEFAULT_MS))
}
