//! Applies changes of owners and of the sale state.

use proto::pb::{self, ChangeKind, SeatState};

use super::TripReplica;
use super::event::removes_trip;
use super::seats::ALL_LEGS;

impl TripReplica {
    /// Applies the next change, apart from its definition.
    pub(super) fn advance(&mut self, change: &pb::Change) {
        self.version = change.version;
        self.position = change.position.unwrap_or_default().index;
        match change.kind() {
            ChangeKind::Frozen => self.frozen = true,
            ChangeKind::Thawed => self.frozen = false,
            ChangeKind::Closed => self.closed = true,
            ChangeKind::TripCancelled => {
                self.closed = true;
                self.cancelled = true;
            }
            _ if removes_trip(change) => {
                self.closed = true;
                self.removed = true;
            }
            _ if change.seats.is_empty() && change.quantity == 0 => {}
            _ => {
                let Some(state) = self.state_after(change) else { return };
                self.seats.set(&change.seats, change.legs, state);
                match state {
                    SeatState::Free => self.shrink_owner(change),
                    _ => self.set_owner(change, state),
                }
            }
        }
    }

    /// Before cluster version 4, the state follows from the kind of change.
    fn state_after(&mut self, change: &pb::Change) -> Option<SeatState> {
        if change.state() != SeatState::Unspecified {
            return Some(change.state());
        }
        Some(match change.kind() {
            ChangeKind::Held => SeatState::Held,
            ChangeKind::PaymentBegun => SeatState::Paying,
            ChangeKind::Confirmed | ChangeKind::Reacquired | ChangeKind::Transferred => {
                SeatState::Sold
            }
            ChangeKind::Released
            | ChangeKind::Expired
            | ChangeKind::Cancelled
            | ChangeKind::Unblocked => SeatState::Free,
            ChangeKind::Blocked => SeatState::Blocked,
            ChangeKind::SwappedOut => {
                let first = change.seats.first().and_then(|&number| self.seats.get(number));
                self.swapping = first.map(|seat| seat.state(change.legs.unwrap_or(ALL_LEGS)));
                SeatState::Free
            }
            ChangeKind::SwappedIn => self.swapping.take().unwrap_or(SeatState::Held),
            _ => return None,
        })
    }

    fn shrink_owner(&mut self, change: &pb::Change) {
        let Some(owner) = self.owners.get_mut(&change.hold_id) else { return };
        let mut freed = change.seats.clone();
        freed.sort_unstable();
        owner.seats.retain(|seat| freed.binary_search(seat).is_err());
        owner.quantity = owner.quantity.saturating_sub(change.quantity);
        if owner.seats.is_empty() && owner.quantity == 0 {
            self.owners.remove(&change.hold_id);
        }
    }

    fn set_owner(&mut self, change: &pb::Change, state: SeatState) {
        let mut owner = pb::Owner {
            // A clone would keep the buffer of the whole response alive.
            hold_id: change.hold_id.to_vec().into(),
            buyer_id: change.buyer_id.clone(),
            state: state.into(),
            legs: change.legs,
            seats: change.seats.clone(),
            zone: change.zone.clone(),
            quantity: change.quantity,
            fence: change.fence,
            expires_at_ms: change.expires_at_ms,
            reason: change.reason.clone(),
        };
        if change.kind() == ChangeKind::SwappedIn
            && let Some(kept) = self.owners.get(&change.hold_id)
        {
            owner.seats.extend(&kept.seats);
            owner.quantity += kept.quantity;
        }
        owner.seats.sort_unstable();
        self.owners.insert(owner.hold_id.clone(), owner);
    }
}
