//! Only a step of its bundle ends a pinned part, and such a step comes once the faults have ended.

use std::collections::BTreeSet;

use actors::ids::{HoldId, TripId};
use actors::seat_map::{
    BundleAction, BundleStage, ChangeKind, Command, HoldState, Manage, SeatMap,
};

use super::exchanges::is_unreported;
use super::{Event, Invariant, Observation, Subject};

#[derive(Default)]
pub(super) struct BundlePins {
    pinned: BTreeSet<(TripId, HoldId)>,
    /// The pinned parts of exchanges that no change reports.
    unreported: BTreeSet<(TripId, HoldId)>,
    /// The changes of parts in the apply that is being decided.
    changes: Vec<(HoldId, ChangeKind)>,
}

impl BundlePins {
    /// Returns a part that has ended without a step of its bundle.
    fn follow_unreported(
        &mut self,
        trip: &TripId,
        command: &Command,
        map: &SeatMap,
    ) -> Option<HoldId> {
        let is_paying = |id| map.view().hold(id).is_some_and(|it| it.state == HoldState::Paying);
        if let Some(Manage::Bundle(step)) = command.body.manage() {
            let part = (trip.clone(), step.bundle);
            let options = map.view().hold_options(step.bundle);
            let is_pinned =
                options.bundle.as_ref().is_some_and(|it| it.stage() != BundleStage::Open);
            match step.action {
                BundleAction::Pin(_)
                    if is_pinned && is_paying(step.bundle) && is_unreported(&options) =>
                {
                    self.unreported.insert(part);
                }
                BundleAction::Confirm | BundleAction::Abort { .. } if !is_paying(step.bundle) => {
                    self.unreported.remove(&part);
                }
                _ => {}
            }
        }
        let mut ended = self.unreported.extract_if(.., |(own, id)| own == trip && !is_paying(*id));
        ended.next().map(|(_, id)| id)
    }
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
            Observation::Settled => match self.pinned.first().or(self.unreported.first()) {
                Some((trip, id)) => Err(format!("trip {trip}: bundle {id} is still pinned")),
                None => Ok(()),
            },
            _ => Ok(()),
        }
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Decided { trip, position, command, map, .. } = *event else { return Ok(()) };
        if let Some(id) = self.follow_unreported(trip, command, map) {
            return Err(format!("trip {trip} at {position}: pinned part {id} has ended"));
        }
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
