//! Corrects a trip whose log time is ahead. This is not a logged command; only a restore runs it.

use std::sync::Arc;

use proto::ids::Timestamp;

use super::expire;
use crate::seat_map::model::Correction;
use crate::seat_map::state::SeatMap;

impl SeatMap {
    /// Makes `to` the present time of a trip whose shard is at `from`, with that outage total.
    pub(crate) fn set_time_back(&mut self, from: Timestamp, to: Timestamp, outage_ms: u64) {
        self.settings.outage_ms = outage_ms;
        expire::credit_outage(self);
        let to_ms = to.as_unix_ms();
        let live = Vec::from_iter(self.deadlines.slots().map(|slot| {
            let record = self.registry.record(slot);
            (slot, from.ms_since(record.granted_at), record.deadline.ms_since(from))
        }));
        for slot in self.live_slots() {
            let record = self.registry.record_mut(slot);
            record.granted_at = record.granted_at.min(to);
            record.deadline = record.deadline.min(to);
            if let Some(mark) = record.bundle_mut() {
                mark.check_at_ms = mark.check_at_ms.min(to_ms);
            }
        }
        // The limit on a hold's life counts from its grant.
        for (slot, age_ms, left_ms) in live {
            let granted_at = Timestamp::from_unix_ms(to_ms.saturating_sub(age_ms));
            self.registry.record_mut(slot).granted_at = granted_at;
            self.set_deadline(slot, to.plus_ms(left_ms.max(1)));
        }
        self.registry.spill.until = Timestamp::default();
        self.end_pauses(Timestamp::MAX);
        if self.clock <= to {
            return;
        }
        let ahead = std::mem::replace(&mut self.clock, to);
        self.registry.forget_old(Timestamp::MAX);
        // The places of a released channel may have been sold since.
        self.channels.edit(|channels| {
            for channel in channels.iter_mut().filter(|channel| !channel.is_active(ahead)) {
                channel.spec.release_at_ms = channel.spec.release_at_ms.min(to_ms);
            }
        });
        let details = Arc::make_mut(&mut self.trip_details);
        for at_ms in &mut details.retimed_at_ms {
            *at_ms = to_ms.min(*at_ms);
        }
        // A correction from the future would invalidate all departures up to its time.
        if let Some(correction) = &mut details.correction
            && *correction != Correction::NEVER_DEPARTED
        {
            correction.at_ms = to_ms.min(correction.at_ms);
        }
        if let Some(waitlist) = &mut self.waitlist {
            waitlist.set_time_back(to);
        }
    }
}
