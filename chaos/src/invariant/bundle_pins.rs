//! Only a step of its bundle ends a pinned part, and such a step comes once the faults have ended.

use std::collections::BTreeSet;

use actors::ids::{HoldId, TripId};
use actors::seat_map::{BundleAction, ChangeKind, Manage};

use super::{Event, Invariant, Observation, Subject};

#[derive(Default)]
pub(super) struct BundlePins {
    pinned: BTreeSet<(TripId, HoldId)>,
    /// The changes of parts in the apply that is being decided.
    changes: Vec<(HoldId, ChangeKind)>,
}

impl Invariant for BundlePins {
    fn name(&self) -> &'static str {
        "bundle_pins"
    }

    fn demands(&self) -> &'static str {
        "a pinned part ends only with its bundle, and none stays pinned after the faults"
    }

    fn subject(&self) -> Subject {
        Subject::Decision
    }

    fn unit(&self) -> &'static str {
        Observation::BUNDLES
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        match *observation {
            Observation::Emitted { change, .. } if change.options.bundle.is_some() => {
                self.changes.extend(change.change.hold.map(|hold| (hold, change.change.kind)));
                Ok(())
            }
            Observation::Settled => match self.pinned.first() {
                Some((trip, id)) => Err(format!("trip {trip}: bundle {id} is still pinned")),
                None => Ok(()),
            },
            _ => Ok(()),
        }
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Decided { trip, position, command, .. } = *event else { return Ok(()) };
        for (id, kind) in std::mem::take(&mut self.changes) {
            let action = match command.body.manage() {
                Some(Manage::Bundle(step)) if step.bundle == id => Some(&step.action),
                _ => None,
            };
            let part = (trip.clone(), id);
            match (kind, action) {
                (ChangeKind::Paying, Some(BundleAction::Pin(_))) => _ = self.pinned.insert(part),
                (ChangeKind::Confirmed, Some(BundleAction::Confirm))
                | (ChangeKind::Released, Some(BundleAction::Abort { .. })) => {
                    self.pinned.remove(&part);
                }
                // An update may reseat a pinned part.
                (ChangeKind::SwappedOut | ChangeKind::SwappedIn, _) => {}
                _ if self.pinned.remove(&part) => {
                    return Err(format!("trip {trip} at {position}: pinned part {id} is {kind:?}"));
                }
                _ => {}
            }
        }
        Ok(())
    }
}
