//! The pauses of a trip's sale. Each rebooking has its own, so that one cannot end another's.

use std::collections::BTreeMap;

use proto::ids::Timestamp;

use super::map::SeatMap;
use crate::seat_map::model::{Cause, MAX_PAUSE_MS, Refusal, SalesPause};

/// Beyond this many, the pause that would end first is dropped. The others outlast it.
pub(crate) const MAX_PAUSES: usize = 16;

/// When the pause of each owner ends. Never empty.
#[derive(Clone, Default)]
pub(crate) struct Pauses(pub(crate) BTreeMap<u64, Timestamp>);

impl SeatMap {
    pub(in crate::seat_map) fn set_pause(&mut self, at: Timestamp, pause: SalesPause) {
        let Pauses(ends) = &mut **self.pauses.get_or_insert_default();
        ends.insert(pause.owner, at.plus_ms(pause.duration_ms.min(MAX_PAUSE_MS)));
        let first = ends.iter().map(|(&owner, &until)| (until, owner)).min();
        if ends.len() > MAX_PAUSES
            && let Some((_, owner)) = first
        {
            ends.remove(&owner);
        }
        self.end_pauses(at);
    }

    /// Removes the pauses that have ended by `at`.
    #[inline]
    pub(in crate::seat_map) fn end_pauses(&mut self, at: Timestamp) {
        if let Some(pauses) = &mut self.pauses {
            pauses.0.retain(|_, until| *until > at);
            self.pauses.take_if(|pauses| pauses.0.is_empty());
        }
    }

    /// When the last pause ends.
    #[inline]
    pub(in crate::seat_map) fn paused_until(&self) -> Option<Timestamp> {
        self.pauses.as_ref()?.0.values().copied().max()
    }

    /// Asks a command that takes free places to come again after the pause.
    #[inline]
    pub(in crate::seat_map) fn check_unpaused(&self, at: Timestamp) -> Result<(), Refusal> {
        match self.paused_until() {
            Some(until) if until > at => Err(Cause::SalesPaused(()).into()),
            _ => Ok(()),
        }
    }
}
