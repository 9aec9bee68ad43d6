//! Restates what a command did as one reply for each hold or booking.
//!
//! The reply of a bundle's or a restore's step names none. A part of an exchange that only ends
//! bookings is no hold, and gets no reply.

use std::collections::BTreeSet;

use actors::ids::{HoldId, Timestamp};
use actors::seat_map::{
    BundleAction, BundleStep, Change, ChangeKind, Command, Grant, HoldState, Lateness, Manage,
    PartForm, Reply, SeatMap,
};

use super::Observation;
use super::bookings::{Booking, booking_of, live_bookings};
use super::exchanges::{form_of, replaced_by};

/// The deadline of a pinned part.
const NEVER: Timestamp = Timestamp::from_unix_ms(u64::MAX);

#[derive(Default)]
pub(super) struct Effects {
    /// Those of the apply that is being decided.
    decided: Changes,
    /// Those of the next apply, while it emits them.
    emitted: Changes,
}

#[derive(Default)]
struct Changes {
    /// Without those of later segments.
    first_segments: Vec<Change>,
    /// The bookings of which an exchange has ended places.
    replaced: BTreeSet<HoldId>,
}

impl Effects {
    pub(super) fn observe(&mut self, observation: &Observation<'_>) {
        match *observation {
            Observation::Emitted { change, .. } => {
                if change.options.split_of().is_none() {
                    self.emitted.first_segments.push(change.change.clone());
                }
                if replaced_by(change).is_some() {
                    self.emitted.replaced.extend(booking_of(change));
                }
            }
            Observation::Deciding { .. } => self.decided = std::mem::take(&mut self.emitted),
            _ => {}
        }
    }

    /// The replies for a command that was executed.
    pub(super) fn of(&self, command: &Command, reply: &Reply, map: &SeatMap) -> Vec<Reply> {
        let changes = self.decided.first_segments.iter();
        let form = |hold| form_of(&map.view().hold_options(hold));
        match (command.body.manage(), reply) {
            (Some(Manage::Bundle(step)), _) if form(step.bundle) == PartForm::Sharing => {
                Vec::from_iter(of_sharing_step(step, map))
            }
            (Some(Manage::Bundle(step)), _) => {
                let replaced = self.decided.replaced.iter().map(|&hold| of_replaced(hold, map));
                let own = changes.filter(|change| change.hold == Some(step.bundle));
                replaced.chain(own.filter_map(of_step)).collect()
            }
            (
                _,
                Reply::Held(Grant { hold, .. })
                | Reply::Extended { hold, .. }
                | Reply::Paying { hold, .. },
            ) if form(*hold) == PartForm::Ending => Vec::new(),
            (_, Reply::Batch(replies)) => {
                replies.iter().filter(|it| matches!(it, Reply::Swapped(_))).cloned().collect()
            }
            (Some(Manage::Restore(_)), _) => {
                let returned = changes.filter_map(of_returned).flatten();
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

/// No change reports a part that shares places, so its state must. An abort may find it ended.
fn of_sharing_step(step: &BundleStep, map: &SeatMap) -> Option<Reply> {
    let hold = step.bundle;
    match (&step.action, map.view().hold(hold)?.state) {
        (BundleAction::Pin(_), HoldState::Paying) => {
            Some(Reply::Paying { hold, expires_at: NEVER })
        }
        (BundleAction::Abort { .. }, _) => Some(Reply::Released { hold }),
        _ => None,
    }
}

/// `kept_bookings` checks that as many places are left as the exchange was asked to leave.
fn of_replaced(hold: HoldId, map: &SeatMap) -> Reply {
    Reply::Cancelled { hold, left: live_bookings(map).get(&hold).map_or(0, Booking::quantity) }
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
