//! The dry run of an update.

use std::sync::Arc;

use proto::ids::{HoldId, SeatNo, Timestamp};

use super::plan::Plan;
use super::waitlist;
use crate::seat_map::model::{
    Attributes, Layout, Open, Places, Refusal, RejectionCode, Update, ZoneMapping,
};
use crate::seat_map::state::{HoldDetails, SeatMap};

/// What an update would do.
#[derive(Debug)]
#[non_exhaustive]
pub struct UpdatePreview<'a> {
    /// The new definition.
    pub trip: Arc<Open>,
    /// Holds, bookings and blocks that keep their places.
    pub kept: usize,
    /// The others. Those that do not fit come first.
    pub moves: Vec<Move<'a>>,
    /// Channels that get other or fewer places, and blocks that lose seats.
    pub allocations: Vec<AllocationChange>,
    /// Holds and bookings that depart or arrive at another time.
    pub retimings: Vec<Retiming>,
    /// The zones that get another name.
    pub zone_mapping: ZoneMapping,
    /// Waitlist entries that lose their stop or zone.
    pub waitlist_dropped: usize,
    /// The value for [`Update::if_plan`]; `None` before cluster version 4.
    pub plan_id: Option<u64>,
}

/// A hold, booking or block that cannot keep its places.
#[derive(Debug)]
#[non_exhaustive]
pub struct Move<'a> {
    /// Its present state.
    pub from: HoldDetails<'a>,
    /// Its places in the new layout, or why it does not fit.
    pub to: Result<Places, &'static str>,
    /// The restricted attributes of which it gets fewer seats.
    pub lost_attributes: Attributes,
}

/// What an update does to a channel or block.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct AllocationChange {
    /// The name of the channel; empty for a block.
    pub channel: String,
    /// The id of the block.
    pub block: Option<HoldId>,
    /// The number of places before the update.
    pub places: u32,
    /// The number of places after it.
    pub new_places: u32,
    /// The names of the seats after it.
    pub new_seats: Vec<String>,
    /// The zone of a quota after it.
    pub new_zone: String,
}

impl AllocationChange {
    /// Whether it loses places, so that the update must be forced.
    pub fn shrinks(&self) -> bool {
        self.new_places < self.places
    }
}

/// The times of a ride before and after an update: expected ones if known, else planned ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Retiming {
    /// The hold or booking.
    pub hold: HoldId,
    /// The old and the new departure.
    pub departure: [Option<Timestamp>; 2],
    /// The old and the new arrival.
    pub arrival: [Option<Timestamp>; 2],
}

impl SeatMap {
    /// Plans an update without applying it.
    pub fn preview(&self, update: &Update) -> Result<UpdatePreview<'_>, Refusal> {
        let update = &mut update.clone();
        // Admission does the same to the update itself.
        update.may_omit_selection_rules &= self.is_v5();
        if !self.is_v4() {
            update.remove_geometry();
        }
        if update.needs_v4() && !self.is_v4() {
            let cause = "the update needs cluster version 4; upgrade and start every node";
            return Err(RejectionCode::InvalidArgument.because(cause));
        }
        let plan = Plan::new(self, update)?;
        let moves = plan.moves().map(|(slot, to)| {
            let record = self.registry.record(*slot);
            let to = to.as_ref().map(|to| to.places.clone()).map_err(|reason| *reason);
            let lost_attributes = match &to {
                Ok(new) if !record.state.is_block() => {
                    lost((self.layout(), record.places.seats()), (&plan.open.layout, new.seats()))
                }
                _ => Attributes::NONE,
            };
            Move { from: self.details(record), to, lost_attributes }
        });
        let mut moves: Vec<_> = moves.collect();
        moves.sort_by_key(|one| one.to.is_ok());
        Ok(UpdatePreview {
            kept: self.registry.record_count() - moves.len(),
            moves,
            allocations: plan.allocations(self),
            retimings: plan.retimings(self).collect(),
            plan_id: self.is_v4().then(|| plan.id(self)),
            waitlist_dropped: waitlist::count_dropped(self, &plan.open, &plan.replaced),
            zone_mapping: plan.replaced.zones,
            trip: plan.open,
        })
    }
}

fn lost(old: (&Layout, &[SeatNo]), new: (&Layout, &[SeatNo])) -> Attributes {
    let count = |(layout, seats): (&Layout, &[SeatNo]), kind| {
        seats.iter().filter(|&&seat| layout.restrictions(seat).contains(kind)).count()
    };
    [Attributes::ACCESSIBLE, Attributes::COMPANION, Attributes::WOMEN_ONLY]
        .into_iter()
        .filter(|&kind| count(new, kind) < count(old, kind))
        .fold(Attributes::NONE, |all, kind| all | kind)
}
