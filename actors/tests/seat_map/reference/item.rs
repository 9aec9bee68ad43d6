//! What the model stores for each hold, and how commands look one up.

use std::sync::Arc;

use proto::ids::{BuyerId, Fence, HoldId, Legs, SeatNo, Timestamp};
use seatgrid_actors::seat_map::{Grant, HoldOptions, HoldState, Layout, Places, Refusal, Winners};

use super::dedup::Answer;
use super::model::Model;

/// A hold, booking or block.
#[derive(Clone, Debug)]
pub(crate) struct Item {
    pub(crate) id: HoldId,
    pub(crate) buyer: BuyerId,
    pub(crate) places: Places,
    pub(crate) legs: Legs,
    pub(crate) state: HoldState,
    pub(crate) fence: Fence,
    /// The time of the grant, plus outages.
    pub(crate) cap_from: Timestamp,
    pub(crate) deadline: Timestamp,
    pub(crate) finished_at: Option<Timestamp>,
    /// The command that made it and its answer.
    pub(crate) made_by: Option<Answer>,
    /// Answers to the commands that changed it.
    pub(crate) answers: Vec<Answer>,
    pub(crate) options: HoldOptions,
    /// The layout that `places` refers to.
    pub(crate) layout: Arc<Layout>,
    /// False once an update has removed one of its stops.
    pub(crate) has_stops: bool,
    /// Whether its trip was cancelled.
    pub(crate) lost: bool,
}

pub(crate) fn grant_of(item: &Item) -> Grant {
    Grant {
        hold: item.id,
        fence: item.fence,
        expires_at: item.deadline,
        legs: item.legs,
        places: item.places.clone(),
    }
}

impl Model {
    pub(crate) fn known(&self, hold: HoldId) -> Result<usize, Refusal> {
        let found = self.items.iter().position(|item| item.id == hold);
        let at = found.ok_or(Refusal::UnknownHold)?;
        match self.items[at].state {
            HoldState::Blocked | HoldState::Unblocked => Err(Refusal::UnknownHold),
            HoldState::Released => Err(Refusal::HoldReleased),
            HoldState::Cancelled => Err(Refusal::HoldCancelled),
            _ => Ok(at),
        }
    }

    pub(crate) fn booked(&self, hold: HoldId) -> Result<usize, Refusal> {
        let at = self.known(hold)?;
        match self.items[at].state {
            HoldState::Sold => Ok(at),
            HoldState::Expired => Err(self.expired(at)),
            _ => Err(Refusal::HoldNotConfirmed),
        }
    }

    pub(crate) fn alive(&self, hold: HoldId) -> Result<usize, Refusal> {
        let at = self.known(hold)?;
        match self.items[at].state {
            HoldState::Sold => Err(Refusal::HoldConfirmed { fence: self.items[at].fence }),
            HoldState::Expired => Err(self.expired(at)),
            _ => Ok(at),
        }
    }

    pub(crate) fn expired(&self, at: usize) -> Refusal {
        let item = &self.items[at];
        let winners = self
            .renumbered(item)
            .map(|item| self.winners(item.places.seats(), item.legs))
            .unwrap_or_default();
        Refusal::HoldExpired { expired_at: item.deadline, winners }
    }

    pub(crate) fn winners(&self, seats: &[SeatNo], legs: Legs) -> Winners {
        let mut winners = Winners::new();
        for &seat in seats {
            for (owned, id, _) in self.owners(seat) {
                let fence = self.live().find(|item| item.id == id).unwrap().fence;
                if owned.overlaps(legs) && !winners.contains(&fence) && winners.len() < 16 {
                    winners.push(fence);
                }
            }
        }
        winners
    }
}
