//! Restates what a command did as one reply for each hold or booking.
//!
//! The reply of a bundle's or a restore's step names none.

use actors::ids::Timestamp;
use actors::seat_map::{Change, ChangeKind, Command, Grant, Lateness, Manage, Reply};

use super::Observation;

/// The deadline of a pinned part.
const NEVER: Timestamp = Timestamp::from_unix_ms(u64::MAX);

#[derive(Default)]
pub(super) struct Effects {
    /// The changes of the apply that is being decided, without those of later segments.
    changes: Vec<Change>,
    /// The same for the next apply, while it emits them.
    emitted: Vec<Change>,
}

impl Effects {
    pub(super) fn observe(&mut self, observation: &Observation<'_>) {
        match *observation {
            Observation::Emitted { change, .. } if change.options.split_of().is_none() => {
                self.emitted.push(change.change.clone());
            }
            Observation::Deciding { .. } => self.changes = std::mem::take(&mut self.emitted),
            _ => {}
        }
    }

    /// The replies for a command that was executed.
    pub(super) fn of(&self, command: &Command, reply: &Reply) -> Vec<Reply> {
        match command.body.manage() {
            Some(Manage::Bundle(step)) => {
                let own = self.changes.iter().filter(|change| change.hold == Some(step.bundle));
                own.filter_map(of_step).collect()
            }
            Some(Manage::Restore(_)) => {
                let returned = self.changes.iter().filter_map(of_returned).flatten();
                [reply.clone()].into_iter().chain(returned).collect()
            }
            _ => vec![reply.clone()],
        }
    }
}

fn of_step(change: &Change) -> Option<Reply> {
    let hold = change.hold?;
    let fence = change.pos.into();
    Some(match change.kind {
        // A late pin takes the places again.
        ChangeKind::Held => Reply::Held(grant(change, NEVER)?),
        ChangeKind::Paying => Reply::Paying { hold, expires_at: NEVER },
        ChangeKind::Confirmed => Reply::Confirmed { hold, fence, late: Lateness::InTime },
        ChangeKind::Reacquired => Reply::Confirmed { hold, fence, late: Lateness::Reacquired },
        ChangeKind::Released => Reply::Released { hold },
        _ => return None,
    })
}

/// A booking that a restore brings back is like a new one.
fn of_returned(change: &Change) -> Option<[Reply; 2]> {
    let held = grant(change, NEVER).filter(|_| change.kind == ChangeKind::Reacquired)?;
    let confirmed = Reply::Confirmed { hold: held.hold, fence: held.fence, late: Lateness::InTime };
    Some([Reply::Held(held), confirmed])
}

/// The grant that a change of the kind `Held` reports.
pub(super) fn grant(held: &Change, expires_at: Timestamp) -> Option<Grant> {
    let hold = held.hold?;
    let legs = held.legs?;
    let places = held.places.clone();
    Some(Grant { hold, fence: held.pos.into(), expires_at, legs, places })
}
