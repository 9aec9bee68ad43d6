//! The holds, bookings and blocks of a trip, rebuilt from its change feed.

use std::collections::BTreeSet;

use client_sdk::ids::HoldId;
use client_sdk::pb::{ChangeKind, FeedChange, SeatState};

/// In the order in which they first appeared.
#[derive(Default)]
pub(super) struct Owners<'a>(Vec<Owner<'a>>);

pub(super) struct Owner<'a> {
    pub(super) id: HoldId,
    pub(super) buyer: &'a str,
    pub(super) state: SeatState,
    /// Empty once it has ended.
    pub(super) seats: BTreeSet<&'a str>,
}

impl<'a> Owners<'a> {
    pub(super) fn of(feed: &'a [FeedChange]) -> Self {
        let mut owners = Self::default();
        feed.iter().for_each(|record| owners.apply(record));
        owners
    }

    pub(super) fn apply(&mut self, record: &'a FeedChange) {
        let Some(change) = &record.change else { return };
        let Ok(id) = HoldId::from_slice(&change.hold_id) else { return };
        let at = self.0.iter().position(|owner| owner.id == id).unwrap_or_else(|| {
            let buyer = change.buyer_id.as_str();
            let state = change.state();
            self.0.push(Owner { id, buyer, state, seats: BTreeSet::new() });
            self.0.len() - 1
        });
        let owner = &mut self.0[at];
        let names = record.seat_names.iter().map(String::as_str);
        match change.state() {
            SeatState::Free => names.for_each(|name| _ = owner.seats.remove(name)),
            SeatState::Unspecified => {}
            state => {
                owner.state = state;
                owner.seats.extend(names);
            }
        }
    }

    /// The holds and bookings that have seats.
    pub(super) fn standing(&self) -> impl Iterator<Item = &Owner<'a>> {
        self.0.iter().filter(|owner| owner.state != SeatState::Blocked && !owner.seats.is_empty())
    }

    pub(super) fn bookings(&self) -> impl Iterator<Item = &Owner<'a>> {
        self.standing().filter(|owner| owner.state == SeatState::Sold)
    }

    pub(super) fn is_free(&self, seat: &str) -> bool {
        self.0.iter().all(|owner| !owner.seats.contains(seat))
    }
}

pub(super) fn is_kind(record: &FeedChange, kind: ChangeKind) -> bool {
    record.change.as_ref().is_some_and(|change| change.kind() == kind)
}

/// The seats of the changes of one kind.
pub(super) fn seats_of(feed: &[FeedChange], kind: ChangeKind) -> impl Iterator<Item = &String> {
    feed.iter().filter(move |record| is_kind(record, kind)).flat_map(|record| &record.seat_names)
}
