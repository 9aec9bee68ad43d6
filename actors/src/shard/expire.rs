//! Hold expiry, which the leader proposes in bounded steps.

use std::time::Duration;

use super::prefetch::PREFETCH_WINDOW;
use super::{ReadFailure, Shard, ShardHandle, ShardMessage};
use crate::ids::Timestamp;
use crate::limits::{
    EXPIRY_GRACE_MS, EXPIRY_PAUSE_MS, EXPIRY_RETRY_MS, EXPIRY_STEP, FOLLOWER_EXPIRY_LAG_MS,
};
use crate::seat_map::CommandBody;
use crate::trips::directory::{Directory, Slot};
use crate::trips::expiry::Expiry;

/// The deadlines of the active trips. A trip with live holds is registered for its next one.
#[derive(Default)]
pub(super) struct Expirer {
    pub(super) deadlines: Expiry,
    /// At most one step is on its way, so that a tick does not start a second series.
    is_step_scheduled: bool,
}

impl Expirer {
    /// Registers a trip's next deadline and returns whether it was due by `until`. A due trip is
    /// scheduled for a retry in case the proposal is lost.
    fn reschedule(
        &mut self,
        directory: &mut Directory,
        until: Timestamp,
        registered_for: Timestamp,
        number: u32,
    ) -> bool {
        let Slot::Active(trip) = &mut directory.cell_mut(number).slot else { return false };
        if trip.registered != Some(registered_for) {
            return false;
        }
        trip.registered = None;
        let Some(deadline) = trip.map().next_deadline() else { return false };
        let is_due = deadline <= until;
        let next = if is_due { until.plus_ms(EXPIRY_RETRY_MS) } else { deadline };
        self.deadlines.register(number, &mut trip.registered, next);
        is_due
    }
}

impl ShardHandle {
    /// Whether this replica has yet to apply a deadline up to `until`. Visits every trip.
    #[doc(hidden)]
    pub async fn has_overdue(&self, until: Timestamp) -> Result<bool, ReadFailure> {
        self.inspect(move |shard| {
            shard.directory.cells().iter().any(|cell| match &cell.slot {
                Slot::Active(trip) => trip.map().next_deadline().is_some_and(|at| at <= until),
                Slot::Passive(_) | Slot::Fenced(..) | Slot::Vacant => false,
            })
        })
        .await
    }
}

impl Shard {
    /// Runs the next expiry step if this replica is still the leader.
    pub(super) fn expiry_step(&mut self) {
        self.upkeep.expiry.is_step_scheduled = false;
        if self.leadership().leads {
            self.expire();
        }
    }

    /// Proposes one step of expiries, and schedules another if any deadline was due.
    pub(super) fn expire(&mut self) {
        if self.upkeep.expiry.is_step_scheduled {
            return;
        }
        let propose = |shard: &mut Self, trip| shard.propose_upkeep(trip, CommandBody::Expire);
        self.upkeep.expiry.is_step_scheduled =
            self.scan_deadlines(before(self.now(), EXPIRY_GRACE_MS), propose);
        if self.upkeep.expiry.is_step_scheduled {
            let pause = Duration::from_millis(EXPIRY_PAUSE_MS);
            self.myself.send_after(pause, || ShardMessage::ExpiryStep);
        }
    }

    /// Prunes past deadlines on a follower. Uses applied log time, not the local clock, so that no
    /// expiry is postponed if this replica is elected.
    pub(super) fn drop_old_deadlines(&mut self) {
        self.scan_deadlines(before(self.clock.newest(), FOLLOWER_EXPIRY_LAG_MS), |_, _| {});
    }

    /// Visits up to [`EXPIRY_STEP`] trips registered at or before `until` and calls `on_due` for
    /// those that are due. Returns whether any trip was visited.
    fn scan_deadlines(&mut self, until: Timestamp, on_due: impl Fn(&mut Self, usize)) -> bool {
        let mut left = EXPIRY_STEP;
        while let Some((registered_for, mut trips)) = self.upkeep.expiry.deadlines.due(until, left)
        {
            left -= trips.len();
            trips.sort_unstable();
            for window in trips.chunks(PREFETCH_WINDOW) {
                self.fetch_deadlines(window);
                for &number in window {
                    if self.upkeep.expiry.reschedule(
                        &mut self.directory,
                        until,
                        registered_for,
                        number,
                    ) {
                        on_due(self, number as usize);
                    }
                }
            }
        }
        left < EXPIRY_STEP
    }
}

fn before(moment: Timestamp, ms: u64) -> Timestamp {
    Timestamp::from_unix_ms(moment.as_unix_ms().saturating_sub(ms))
}
