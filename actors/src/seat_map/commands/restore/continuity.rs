//! Decides whether a command with the next version can be one of the trip that is being followed.
//!
//! Versions begin again when a trip is opened. If the feed has lost a deletion and an opening, the
//! versions of the new trip can continue those of the old one by chance. The changes then count as
//! missing from the first command that contradicts the ledger:
//!
//! 1. It takes places or legs that the trip does not have.
//! 2. It removes the trip, and does not end a record that is live.
//!
//! # Example
//! The backup has version 3, and Ann on 1A. The feed has lost the deletion, and the first three
//! changes of a reopened trip. Version 4 deletes that trip too, and does not mention Ann.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::changes::removes_trip;
use super::ledger::Ledger;
use super::report::NamedPlaces;
use crate::seat_map::model::{ChangeKind, Open, Places, TripChange};

impl Ledger<'_> {
    /// Whether the changes of one command can follow those so far.
    pub(super) fn can_follow(&self, command: &[TripChange]) -> bool {
        // A discard does not name the records that end.
        let lists_records = |one: &TripChange| removes_trip(one) && !one.change.is_discard();
        if command.iter().any(lists_records) && !self.ends_all_live_records(command) {
            return false;
        }
        // Each change uses the names of the definition that is current when it is written.
        let mut settings = Cow::Borrowed(self.timeline.current());
        for one in command {
            if let Some(new) = &one.definition {
                settings = Cow::Owned(settings.updated(new));
            } else if !has_places_of(&settings.open, one) {
                return false;
            }
        }
        true
    }

    fn ends_all_live_records(&self, command: &[TripChange]) -> bool {
        let ended = BTreeSet::from_iter(command.iter().filter_map(|one| one.change.hold));
        // A segment that an update has joined with another has no places, and no record.
        let mut live = self.entries.values().filter(|it| it.state.is_live() && it.last.count > 0);
        live.all(|entry| ended.contains(&entry.claim.id))
    }
}

fn has_places_of(open: &Open, one: &TripChange) -> bool {
    use ChangeKind::{Blocked, Held, Reacquired, SwappedIn};
    let takes_places = matches!(one.change.kind, Held | Blocked | Reacquired | SwappedIn);
    // A restore can bring a record back unseated.
    if !takes_places || one.options.is_unseated() {
        return true;
    }
    let has_legs = one.change.legs.is_none_or(|legs| legs.to() <= open.leg_count());
    let named = NamedPlaces::of_change(one).find(&open.layout);
    has_legs && named.is_some_and(|named| are_same(&named, &one.change.places))
}

/// In any order.
fn are_same(left: &Places, right: &Places) -> bool {
    match (left, right) {
        (Places::Seats(left), Places::Seats(right)) => {
            BTreeSet::from_iter(left.iter()) == BTreeSet::from_iter(right.iter())
        }
        _ => left == right,
    }
}
