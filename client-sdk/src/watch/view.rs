//! A client-side seat map maintained from watch events.

use std::collections::BTreeMap;

use proto::pb::SeatState;

use crate::replica::TripReplica;
use crate::replica::event::{Event, Gap};

/// The state of every seat on a trip, built from [`Event`]s. Each seat shows its least available
/// leg; [`SeatMapView::replica`] has the state per leg.
///
/// On a trip with several legs, use [`Watch::with_owners`](crate::Watch::with_owners). Otherwise
/// the first change of a seat that was taken in the snapshot replaces its state on all legs.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SeatMapView {
    replica: TripReplica,
    seats: BTreeMap<u32, SeatView>,
    names_id: u64,
}

/// One seat of a view.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SeatView {
    /// Its name.
    pub name: String,
    /// Its zone.
    pub zone: String,
    /// Its state.
    pub state: SeatState,
}

impl SeatMapView {
    /// The trip's stops, owners and state per leg.
    #[must_use]
    pub fn replica(&self) -> &TripReplica {
        &self.replica
    }

    /// The version of the last change that the view has seen.
    #[must_use]
    pub fn version(&self) -> u64 {
        self.replica.version()
    }

    /// The `names_id` of the view's seats, zones and stops, for
    /// [`if_names`](crate::HoldWith::if_names).
    #[must_use]
    pub fn names_id(&self) -> u64 {
        self.names_id
    }

    /// Whether the sale is paused.
    #[must_use]
    pub fn is_frozen(&self) -> bool {
        self.replica.is_frozen()
    }

    /// Whether the sale is permanently closed.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        self.replica.is_closed()
    }

    /// Whether the trip is cancelled.
    #[must_use]
    pub fn is_cancelled(&self) -> bool {
        self.replica.is_cancelled()
    }

    /// Whether the trip was deleted or archived.
    #[must_use]
    pub fn is_removed(&self) -> bool {
        self.replica.is_removed()
    }

    /// A seat by its number.
    #[must_use]
    pub fn seat(&self, number: u32) -> Option<&SeatView> {
        self.seats.get(&number)
    }

    /// Every seat with its number, in order.
    pub fn seats(&self) -> impl Iterator<Item = (u32, &SeatView)> {
        self.seats.iter().map(|(&number, seat)| (number, seat))
    }

    /// The number of seats in `state`.
    #[must_use]
    pub fn count(&self, state: SeatState) -> usize {
        self.seats.values().filter(|seat| seat.state == state).count()
    }

    /// Applies an event.
    ///
    /// # Errors
    /// Fails if a change is out of sequence, which never happens with a [`Watch`](crate::Watch).
    pub fn apply(&mut self, event: &Event) -> Result<(), Gap> {
        self.replica.apply(event)?;
        match event {
            Event::Snapshot(trip) => {
                self.names_id = trip.names_id;
                let seats = self.replica.seats().map(|seat| {
                    let name = seat.name.clone();
                    let zone = seat.zone.clone();
                    (seat.number, SeatView { name, zone, state: seat.state() })
                });
                self.seats = seats.collect();
            }
            Event::Change(change) => {
                for seat in change.seats.iter().filter_map(|&number| self.replica.seat(number)) {
                    self.seats.entry(seat.number).and_modify(|view| view.state = seat.state());
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::pb::{self, ChangeKind};

    fn snapshot(version: u64) -> Event {
        let seat = |number: u32| pb::SeatInfo {
            number,
            name: format!("{number}A"),
            state: SeatState::Free.into(),
            ..Default::default()
        };
        let seats = (0..3).map(seat).collect();
        Event::Snapshot(Box::new(pb::GetTripResponse { version, seats, ..Default::default() }))
    }

    fn change(version: u64, kind: ChangeKind, seats: &[u32]) -> Event {
        let seats = seats.to_vec();
        Event::Change(pb::Change { version, kind: kind.into(), seats, ..Default::default() })
    }

    #[test]
    fn changes_follow_a_snapshot() {
        let mut view = SeatMapView::default();
        view.apply(&snapshot(4)).unwrap();
        view.apply(&change(5, ChangeKind::Held, &[0, 1])).unwrap();
        view.apply(&change(6, ChangeKind::Confirmed, &[0])).unwrap();
        view.apply(&change(7, ChangeKind::Expired, &[1])).unwrap();
        view.apply(&change(8, ChangeKind::Frozen, &[])).unwrap();
        assert_eq!(view.count(SeatState::Sold), 1);
        assert_eq!(view.count(SeatState::Free), 2);
        assert_eq!((view.version(), view.is_frozen()), (8, true));
    }

    #[test]
    fn a_swap_hands_the_state_of_one_seat_to_another() {
        let mut view = SeatMapView::default();
        view.apply(&snapshot(0)).unwrap();
        view.apply(&change(1, ChangeKind::Held, &[0])).unwrap();
        view.apply(&change(2, ChangeKind::Confirmed, &[0])).unwrap();
        view.apply(&change(3, ChangeKind::SwappedOut, &[0])).unwrap();
        view.apply(&change(4, ChangeKind::SwappedIn, &[2])).unwrap();
        assert_eq!(view.seat(0).unwrap().state, SeatState::Free);
        assert_eq!(view.seat(2).unwrap().state, SeatState::Sold);
    }

    #[test]
    fn a_gap_is_reported_and_changes_nothing() {
        let mut view = SeatMapView::default();
        view.apply(&snapshot(4)).unwrap();
        let before = view.clone();
        let gap = view.apply(&change(6, ChangeKind::Held, &[0]));
        assert_eq!(gap, Err(Gap { after: 4, found: 6 }));
        assert_eq!(view, before);
    }
}
