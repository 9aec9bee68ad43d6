//! While a majority of the clocks is right, log time is within a second of true time.
//!
//! A command is stamped after it is first sent and before it is first applied. Two errors cannot be
//! avoided. A restarted leader that hears one right and one wrong clock takes the earlier, so it may
//! be behind until it hears a third. A fast monotonic clock adds what it has gained.

use super::timeline::SharedTimeline;
use super::{Event, Invariant, Subject};
use crate::devices::clock::EPOCH_MS;

const MAX_ERROR_MS: u64 = 1_000;

pub(super) struct TrueTime(pub(super) SharedTimeline);

impl Invariant for TrueTime {
    fn name(&self) -> &'static str {
        "true_time"
    }

    fn demands(&self) -> &'static str {
        "log time is within a second of true time while most clocks are right"
    }

    fn subject(&self) -> Subject {
        Subject::Decision
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Decided { trip, at, position, command, .. } = event else { return Ok(()) };
        let timeline = self.0.lock();
        let times = timeline.sent_ms(command.id).zip(timeline.applied_ms(*position, *at));
        let Some((sent_ms, applied_ms)) = times else { return Ok(()) };
        let behind_ms = match timeline.was_ambiguous(sent_ms..applied_ms) {
            true => 0,
            false => (EPOCH_MS + sent_ms).saturating_sub(at.as_unix_ms()),
        };
        let latest_ms = EPOCH_MS + applied_ms + timeline.gained_until(applied_ms);
        let ahead_ms = at.as_unix_ms().saturating_sub(latest_ms);
        let (error_ms, direction) = (behind_ms, "behind").max((ahead_ms, "ahead"));
        if error_ms > MAX_ERROR_MS && timeline.majority_was_right_until(applied_ms) {
            return Err(format!(
                "trip {trip} at {position}: log time is {error_ms} ms {direction}"
            ));
        }
        Ok(())
    }
}
