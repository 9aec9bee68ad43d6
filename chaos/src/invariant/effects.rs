//! Restates what a command did as one reply for each record.
//!
//! The reply for a split booking names only its first segment, and that of a bundle's step names
//! nothing.

use std::collections::{BTreeMap, BTreeSet};

use actors::ids::{HoldId, Timestamp};
use actors::seat_map::{Change, ChangeKind, Command, Grant, Lateness, Manage, Reply};

use super::Observation;

/// The deadline of a pinned part.
const NEVER: Timestamp = Timestamp::from_unix_ms(u64::MAX);

#[derive(Default)]
pub(super) struct Effects {
    /// The changes of the apply that is being decided.
    changes: Vec<Change>,
    /// The later segments of each split booking.
    segments: BTreeMap<HoldId, Vec<HoldId>>,
    /// Segments that were swapped out and not in again, because an update has joined them.
    joined: BTreeSet<HoldId>,
}

impl Effects {
    pub(super) fn observe(&mut self, observation: &Observation<'_>) {
        match *observation {
            Observation::Deciding { changes, .. } => changes.clone_into(&mut self.changes),
            Observation::Emitted { change, .. } if change.change.kind == ChangeKind::Held => {
                if let Some(booking) = change.options.split_of() {
                    self.segments.entry(booking).or_default().extend(change.change.hold);
                }
            }
            Observation::Emitted { change, .. } if change.options.split_of().is_some() => {
                match (change.change.kind, change.change.hold) {
                    (ChangeKind::SwappedOut, Some(hold)) => _ = self.joined.insert(hold),
                    (ChangeKind::SwappedIn, Some(hold)) => _ = self.joined.remove(&hold),
                    _ => {}
                }
            }
            _ => {}
        }
    }

    /// The replies for a command that was executed.
    pub(super) fn of(&self, command: &Command, reply: &Reply) -> Vec<Reply> {
        if let Some(Manage::Bundle(step)) = command.body.manage() {
            return self.changes_of(step.bundle).filter_map(of_step).collect();
        }
        if let Some(Manage::Restore(_)) = command.body.manage() {
            let returned = self.changes.iter().filter_map(of_returned).flatten();
            return [reply.clone()].into_iter().chain(returned).collect();
        }
        let later = hold_of(reply).and_then(|hold| self.segments.get(&hold)).into_iter().flatten();
        let later = later.filter(|segment| !self.joined.contains(segment));
        let later = later.filter_map(|&segment| self.for_segment(reply, segment));
        let changed = self.changes.iter().filter_map(|change| change.hold);
        let joined = changed.filter(|hold| self.joined.contains(hold));
        joined.map(|hold| Reply::Released { hold }).chain([reply.clone()]).chain(later).collect()
    }

    fn changes_of(&self, hold: HoldId) -> impl Iterator<Item = &Change> {
        self.changes.iter().filter(move |change| change.hold == Some(hold))
    }

    fn for_segment(&self, reply: &Reply, hold: HoldId) -> Option<Reply> {
        Some(match *reply {
            Reply::Held(Grant { expires_at, .. }) => {
                Reply::Held(grant(self.changes_of(hold).next()?, expires_at)?)
            }
            Reply::Extended { expires_at, .. } => Reply::Extended { hold, expires_at },
            Reply::Paying { expires_at, .. } => Reply::Paying { hold, expires_at },
            Reply::Confirmed { fence, late, .. } => Reply::Confirmed { hold, fence, late },
            Reply::Released { .. } => Reply::Released { hold },
            Reply::Cancelled { left, .. } => Reply::Cancelled { hold, left },
            _ => return None,
        })
    }
}

fn hold_of(reply: &Reply) -> Option<HoldId> {
    match *reply {
        Reply::Held(Grant { hold, .. })
        | Reply::Extended { hold, .. }
        | Reply::Paying { hold, .. }
        | Reply::Confirmed { hold, .. }
        | Reply::Released { hold }
        | Reply::Cancelled { hold, .. } => Some(hold),
        _ => None,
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
