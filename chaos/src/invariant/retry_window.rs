//! No load or memory pressure makes a trip forget a successful command within the retry window, or
//! while the booking that it changed stands. A retry is not executed again, and a late confirm
//! finds its hold.

use std::collections::BTreeMap;

use actors::ids::{CommandId, HoldId, LogPosition, Timestamp, TripId};
use actors::seat_map::{CommandBody, Grant, HoldState, Refusal, Reply};

use super::idempotency::IdempotencyRules;
use super::{Event, Invariant, Observation, Subject};

#[derive(Default)]
pub(super) struct RetryWindow {
    rules: IdempotencyRules,
    executed: BTreeMap<TripId, BTreeMap<CommandId, Execution>>,
    /// When each hold was granted, in log time.
    granted: BTreeMap<(TripId, HoldId), Timestamp>,
}

struct Execution {
    position: LogPosition,
    at: Timestamp,
    /// The hold or booking that keeps the outcome.
    hold: Option<HoldId>,
}

impl Invariant for RetryWindow {
    fn name(&self) -> &'static str {
        "retry_window"
    }

    fn demands(&self) -> &'static str {
        "a retry within the window, or on a standing booking, is never executed again"
    }

    fn subject(&self) -> Subject {
        Subject::Decision
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        self.rules.observe(observation);
        Ok(())
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Decided { trip, at, position, command, outcome, map } = event else {
            return Ok(());
        };
        if !command.body.is_deduplicated() || map.decided_at() != *position {
            return Ok(());
        }
        let id = command.id;
        let executed = self.executed.entry((*trip).clone()).or_default();
        if let Some(first) = executed.get(&id) {
            let age_ms = at.ms_since(first.at);
            let hold = first.hold.and_then(|id| map.view().hold(id));
            let stands = hold.is_some_and(|hold| hold.state == HoldState::Sold);
            if outcome.is_ok() && (age_ms < self.rules.window_ms() || stands) {
                return Err(format!(
                    "trip {trip} at {position}: {id} was executed at {}, and again {age_ms} ms \
                     later: {outcome:?}",
                    first.position
                ));
            }
        }
        match (outcome, &command.body) {
            (Ok(reply), _) => {
                if let Reply::Held(grant) = reply {
                    self.granted.insert(((*trip).clone(), grant.hold), *at);
                }
                let hold = hold_of(reply);
                executed.insert(id, Execution { position: *position, at: *at, hold });
            }
            (Err(Refusal::UnknownHold), CommandBody::Confirm(confirm)) => {
                let hold = confirm.hold;
                let age_ms = self.granted.get(&((*trip).clone(), hold)).map(|it| at.ms_since(*it));
                if let Some(age_ms) = age_ms.filter(|&ms| ms < self.rules.window_ms()) {
                    return Err(format!(
                        "trip {trip} at {position}: hold {hold} is unknown after {age_ms} ms"
                    ));
                }
            }
            _ => {}
        }
        Ok(())
    }
}

fn hold_of(reply: &Reply) -> Option<HoldId> {
    match reply {
        Reply::Held(Grant { hold, .. })
        | Reply::Swapped(Grant { hold, .. })
        | Reply::Confirmed { hold, .. }
        | Reply::Cancelled { hold, .. } => Some(*hold),
        _ => None,
    }
}
