//! Read-only queries for watchers, audits and seat lookups.

use proto::ids::{BuyerId, Fence, HoldId, Legs, LogPosition, SeatNo, Timestamp, ZoneNo};

use super::map::SeatMap;
use crate::seat_map::model::{
    Change, Class, HoldOptions, HoldState, Note, Places, Record, ZoneKind,
};

/// From this size on, it pays to read a zone's counters first, which can show that it is full.
const LARGE_ZONE_SEATS: u32 = 2_000;

/// A read-only view of the applied state. An overdue hold appears live until the next command.
#[derive(Clone, Copy, Debug)]
pub struct View<'a>(&'a SeatMap);

/// Place counts by class.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub struct Counts {
    /// All places.
    pub capacity: u32,
    /// Places in holds.
    pub held: u32,
    /// Places in holds that wait for their payment.
    pub paying: u32,
    /// Places in bookings.
    pub sold: u32,
    /// Places in blocks.
    pub blocked: u32,
}

impl Counts {
    /// Number of free places.
    pub fn free(&self) -> u32 {
        self.capacity - self.held - self.paying - self.sold - self.blocked
    }
}

/// A live or recently finished hold, booking or block.
#[derive(Clone, Debug, PartialEq)]
pub struct HoldView {
    /// Its id.
    pub id: HoldId,
    /// The buyer.
    pub buyer: BuyerId,
    /// Its lifecycle state.
    pub state: HoldState,
    /// Its legs.
    pub legs: Legs,
    /// Its places: those it had, if it is finished.
    pub places: Places,
    /// Its fencing number.
    pub fence: Fence,
    /// When it was granted.
    pub granted_at: Timestamp,
    /// When it expires or expired; for a booking, when the hold would have.
    pub expires_at: Timestamp,
    /// Why it is blocked; empty for anything but a block.
    pub note: Note,
}

/// The owner of a seat on a range of legs.
#[derive(Clone, Debug, PartialEq)]
pub struct Owner {
    /// The legs covered.
    pub legs: Legs,
    /// The occupancy class.
    pub class: Class,
    /// The hold, booking or block.
    pub hold: HoldView,
}

/// A seat's owners and recent history.
#[derive(Clone, Debug, PartialEq)]
pub struct SeatStory<'a> {
    /// Current owners in leg order. The seat is free on all other legs.
    pub owners: Vec<Owner>,
    /// Retained changes to the seat, oldest first.
    pub changes: Vec<&'a Change>,
    /// The first version whose change is still kept.
    pub kept_from: u64,
}

impl SeatMap {
    /// Returns a read-only view.
    pub fn view(&self) -> View<'_> {
        View(self)
    }

    /// A seat's current owners and recent changes on the given legs.
    pub fn seat_story(&self, seat: SeatNo, legs: Legs) -> SeatStory<'_> {
        let owners = self.view().owners(seat).filter(|owner| owner.legs.overlaps(legs)).collect();
        let touches = |change: &&Change| {
            change.places.seats().binary_search(&seat).is_ok()
                && change.legs.is_some_and(|changed| changed.overlaps(legs))
        };
        let mut changes: Vec<_> = self.changes().filter(touches).collect();
        changes.reverse();
        let kept_from = self.changes().last().map_or(self.version + 1, |oldest| oldest.version);
        SeatStory { owners, changes, kept_from }
    }

    /// Bytes that the state takes in memory, without the layout, the journal and long texts.
    pub fn memory_bytes(&self) -> usize {
        size_of::<Self>()
            + self.occupancy.heap_bytes()
            + self.counters.heap_bytes()
            + self.registry.heap_bytes()
            + self.deadlines.heap_bytes()
            + self.buyers.heap_bytes()
            + self.classes.heap_bytes()
            + self.waitlist.as_ref().map_or(0, |waitlist| waitlist.heap_bytes())
    }
}

impl<'a> View<'a> {
    /// The last command applied.
    pub fn position(&self) -> LogPosition {
        self.0.position
    }

    /// How many changes the trip has seen.
    pub fn version(&self) -> u64 {
        self.0.version
    }

    /// The log time of the last command applied.
    pub fn clock(&self) -> Timestamp {
        self.0.clock
    }

    /// Whether sales are suspended.
    pub fn is_frozen(&self) -> bool {
        self.0.frozen
    }

    /// Whether the sale was closed by `CloseSales`.
    pub fn is_closed(&self) -> bool {
        self.0.closed
    }

    /// The seat's highest [`Class`] on any of the legs, or `None` if it is free on all of them.
    pub fn seat(&self, seat: SeatNo, legs: Legs) -> Option<Class> {
        if self.0.occupancy.is_free(seat, legs) {
            return None;
        }
        let owners = self.0.occupancy.claims_on(seat).filter(|claim| claim.legs.overlaps(legs));
        owners.filter_map(|claim| self.0.registry.record(claim.owner).state.class()).max()
    }

    /// [`View::seat`] for every seat, in order of their numbers.
    pub fn seats(self, legs: Legs) -> impl Iterator<Item = Option<Class>> + 'a {
        let count = u32::try_from(self.0.open.layout.seats().len()).expect("seats are counted");
        (0..count).map(move |seat| self.seat(SeatNo::new(seat), legs))
    }

    /// The seat's owners in leg order.
    pub fn owners(self, seat: SeatNo) -> impl Iterator<Item = Owner> + 'a {
        let known = seat.index() < self.0.open.layout.seats().len();
        let claims = known.then(|| self.0.occupancy.claims_on(seat)).into_iter().flatten();
        claims.filter_map(move |claim| {
            let record = self.0.registry.record(claim.owner);
            let class = record.state.class()?;
            Some(Owner { legs: claim.legs, class, hold: hold_view(record) })
        })
    }

    /// How many places of a zone are free on all of the legs.
    pub fn free(&self, zone: ZoneNo, legs: Legs) -> u32 {
        let layout = self.0.layout();
        let Some(spec) = layout.zone(zone) else { return 0 };
        let free_on_fullest_leg = || layout.capacity(zone) - self.0.counters.most_taken(zone, legs);
        if matches!(spec.kind, ZoneKind::GeneralAdmission { .. }) {
            return free_on_fullest_leg();
        }
        if layout.capacity(zone) >= LARGE_ZONE_SEATS && free_on_fullest_leg() == 0 {
            return 0;
        }
        let runs = layout.runs_of(zone).iter();
        runs.map(|run| self.0.occupancy.count_free(run.clone(), legs)).sum()
    }

    /// Counts for one zone on one leg.
    pub fn zone(&self, zone: ZoneNo, leg: u16) -> Counts {
        let [held, paying, sold, blocked] = self.0.counters.on_leg(zone, leg);
        Counts { capacity: self.0.open.layout.capacity(zone), held, paying, sold, blocked }
    }

    /// Counts for all zones on one leg.
    pub fn leg(&self, leg: u16) -> Counts {
        let zones = (0..).map(ZoneNo::new).take(self.0.open.layout.zones().len());
        zones.map(|zone| self.zone(zone, leg)).fold(Counts::default(), |sum, counts| Counts {
            capacity: sum.capacity + counts.capacity,
            held: sum.held + counts.held,
            paying: sum.paying + counts.paying,
            sold: sum.sold + counts.sold,
            blocked: sum.blocked + counts.blocked,
        })
    }

    /// Looks up a hold, booking or block, including finished ones that are still retained.
    pub fn hold(&self, id: HoldId) -> Option<HoldView> {
        self.0.registry.find_hold(id, self.0.clock).map(|found| hold_view(&found.record))
    }

    /// The optional fields of a hold; empty if it has none or is unknown.
    pub fn hold_options(&self, id: HoldId) -> HoldOptions {
        let found = self.0.registry.find_hold(id, self.0.clock);
        found.and_then(|found| Some(found.record.options()?.to_hold_options())).unwrap_or_default()
    }

    /// All holds, bookings and blocks that occupy places, in order of their grants.
    pub fn live(&self) -> Vec<HoldView> {
        let mut views: Vec<_> =
            self.0.registry.seated_records().map(|(_, record)| hold_view(record)).collect();
        views.sort_unstable_by_key(|hold| (hold.fence, hold.id));
        views
    }

    /// How many holds can still expire.
    pub fn live_holds(&self) -> usize {
        self.0.deadlines.len()
    }
}

pub(super) fn hold_view(record: &Record) -> HoldView {
    HoldView {
        id: record.id,
        buyer: record.buyer.clone(),
        state: record.state,
        legs: record.legs,
        places: record.places.clone(),
        fence: record.fence,
        granted_at: record.granted_at,
        expires_at: record.deadline,
        note: Note::new(record.note()),
    }
}
