//! Only the copy of a request that was executed gets a success without `replayed`. A replayed grant
//! or confirm is marked as superseded once its hold has been released or cancelled.

use std::collections::{BTreeMap, BTreeSet};

use actors::ids::{CommandId, HoldId, LogPosition};
use actors::seat_map::{Grant, Outcome, Reply};

use super::idempotency::{id_scope, is_temporary};
use super::{Event, Invariant, Observation, Subject};

#[derive(Default)]
pub(super) struct Replayed {
    /// Executions that were reported as new, by [`id_scope`].
    reported: BTreeSet<(u64, CommandId, LogPosition)>,
    /// Where each hold was released or cancelled.
    ended: BTreeMap<(u64, HoldId), LogPosition>,
}

impl Replayed {
    /// Where the places that an outcome promises were given up.
    fn ended_at(&self, scope: u64, outcome: &Outcome) -> Option<LogPosition> {
        let Ok(Reply::Held(Grant { hold, .. }) | Reply::Confirmed { hold, .. }) = outcome else {
            return None;
        };
        self.ended.get(&(scope, *hold)).copied()
    }
}

impl Invariant for Replayed {
    fn name(&self) -> &'static str {
        "replayed"
    }

    fn demands(&self) -> &'static str {
        "a reply says whether it is replayed, and whether its hold has ended since"
    }

    fn subject(&self) -> Subject {
        Subject::Answer
    }

    fn unit(&self) -> &'static str {
        Observation::REPLIES
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        if let Event::Decided { trip, outcome: Ok(reply), map, .. } = event
            && let Reply::Released { hold } | Reply::Cancelled { hold, left: 0 } = reply
        {
            self.ended.insert((id_scope(trip), *hold), map.decided_at());
        }
        Ok(())
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        let Observation::Replied { command, admission, copies, position, outcome, status } =
            *observation
        else {
            return Ok(());
        };
        let scope = admission.id_scope;
        let id = command.id;
        let wrong = |why| Err(format!("{id} returned {outcome:?} with {status:?}, but {why}"));
        if !status.replayed {
            let is_old = position.index().get() <= admission.applied_index;
            if outcome.is_ok() && (is_old || !self.reported.insert((scope, id, position))) {
                return wrong("another copy was executed");
            }
            return Ok(());
        }
        if copies < 2 {
            return wrong("it was sent once");
        }
        if is_temporary(command, outcome) {
            return wrong("the outcome must not be recorded");
        }
        let has_ended =
            self.ended_at(scope, outcome).is_some_and(|at| position < at && at <= admission.floor);
        if has_ended && !status.superseded {
            return wrong("the hold had ended");
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use actors::seat_map::{Command, CommandBody, Release, ReplyStatus};

    use super::super::Admission;
    use super::super::fixture::{Fixture, hold, id, position};
    use super::*;

    #[test]
    fn wrong_flags_are_found() {
        let mut fixture = Fixture::new();
        let mut invariant = Replayed::default();
        let command = &hold(2);
        let outcome = &fixture.decide(&mut invariant, 2, command);
        let body = CommandBody::Release(Release { hold: command.id.into() });
        fixture.decide(&mut invariant, 3, &Command { id: id(3), body }).unwrap();
        let mut reply = |applied_index, copies, flags| {
            let admission =
                Admission { applied_index, floor: position(applied_index), id_scope: 0 };
            let position = position(2);
            let status = &mut ReplyStatus::default();
            (status.replayed, status.superseded) = flags;
            invariant.observe(&Observation::Replied {
                command,
                admission,
                copies,
                position,
                outcome,
                status,
            })
        };
        reply(1, 1, (true, false)).unwrap_err();
        reply(2, 2, (false, false)).unwrap_err();
        reply(1, 2, (false, false)).unwrap();
        reply(1, 2, (false, false)).unwrap_err();
        reply(2, 2, (true, false)).unwrap();
        reply(3, 3, (true, false)).unwrap_err();
        reply(3, 3, (true, true)).unwrap();
    }
}
