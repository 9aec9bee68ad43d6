//! In true time, a hold lasts as long as it was granted for, plus the outages during its life.
//!
//! A life is measured from the first send of the request to the first apply of the entry that
//! expires the hold. Holds are exempt while a monotonic clock drifts, and when a majority of wrong
//! clocks makes log time jump by more than a shard compensates.

use std::collections::BTreeMap;

use actors::ids::{HoldId, TripId};
use actors::seat_map::{Grant, HoldState, Lateness, Reply};

use super::timeline::SharedTimeline;
use super::{Event, Invariant, Subject};

/// Allows for rounding and small corrections of the log clock.
const TOLERANCE_MS: u64 = 100;

pub(super) struct HoldLife {
    timeline: SharedTimeline,
    live: BTreeMap<TripId, BTreeMap<HoldId, Life>>,
}

/// A hold's latest grant or extension.
struct Life {
    sent_ms: u64,
    applied_ms: u64,
    /// Log time that was then left until the deadline.
    ttl_ms: u64,
}

impl HoldLife {
    pub(super) fn new(timeline: SharedTimeline) -> Self {
        Self { timeline, live: BTreeMap::new() }
    }
}

impl Invariant for HoldLife {
    fn name(&self) -> &'static str {
        "hold_life"
    }

    fn demands(&self) -> &'static str {
        "no failover, outage or clock jump shortens a hold in true time"
    }

    fn subject(&self) -> Subject {
        Subject::Decision
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Decided { trip, at, position, command, outcome, map } = event else {
            return Ok(());
        };
        let timeline = self.timeline.lock();
        let Some(now_ms) = timeline.applied_ms(*position, *at) else { return Ok(()) };
        let live = self.live.entry((*trip).clone()).or_default();
        if let Ok(
            Reply::Held(Grant { hold, expires_at, .. })
            | Reply::Extended { hold, expires_at }
            | Reply::Paying { hold, expires_at },
        ) = outcome
            && map.decided_at() == *position
            && let Some(sent_ms) = timeline.sent_ms(command.id)
        {
            let ttl_ms = expires_at.ms_since(map.view().clock());
            live.insert(*hold, Life { sent_ms, applied_ms: now_ms, ttl_ms });
        }
        let reacquired = match outcome {
            Ok(Reply::Confirmed { hold, late: Lateness::Reacquired, .. }) => Some(*hold),
            _ => None,
        };
        let state = |hold| map.view().hold(hold).map(|hold| hold.state);
        let is_live = |hold| matches!(state(hold), Some(HoldState::Held | HoldState::Paying));
        let mut result = Ok(());
        for (hold, Life { sent_ms, applied_ms, ttl_ms }) in
            live.extract_if(.., |hold, _| !is_live(*hold))
        {
            let expired = state(hold) == Some(HoldState::Expired) || reacquired == Some(hold);
            let deadline_ms = (sent_ms + ttl_ms).saturating_sub(TOLERANCE_MS);
            let due_ms = timeline.end_with_outages(applied_ms..deadline_ms);
            if expired && now_ms < due_ms && timeline.is_measurable(sent_ms..now_ms) {
                let lived_ms = now_ms - sent_ms;
                let outage_ms = due_ms - deadline_ms;
                result = Err(format!(
                    "trip {trip} at {position}: hold {hold} of {ttl_ms} ms expired after \
                     {lived_ms} ms, with {outage_ms} ms of outage"
                ));
            }
        }
        result
    }
}
