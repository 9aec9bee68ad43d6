//! A reader that rebuilds a trip from its feed alone.

use std::collections::BTreeMap;

use proto::ids::{BuyerId, Fence, HoldId, Legs, Timestamp};
use seatgrid_actors::feed::{Definition, FeedChange};
use seatgrid_actors::seat_map::*;

/// A hold, booking or block.
#[derive(Debug, PartialEq)]
struct Owner {
    buyer: BuyerId,
    class: Class,
    legs: Legs,
    /// Sorted seat names, or the name of the zone once for each place.
    places: Vec<String>,
    fence: Fence,
    expires_at: Option<Timestamp>,
    note: Note,
}

#[derive(Default)]
pub(crate) struct Consumer {
    version: u64,
    definition: Option<Definition>,
    channels: BTreeMap<String, Channel>,
    owners: BTreeMap<HoldId, Owner>,
    waiting: Vec<HoldId>,
    frozen: bool,
    closed: bool,
    cancelled: bool,
}

impl Consumer {
    pub(crate) fn apply(&mut self, one: &FeedChange) {
        use ChangeKind::*;
        let Change { version, kind, hold, .. } = one.change;
        self.version += 1;
        assert_eq!(version, self.version);
        match kind {
            Opened | Updated => self.redefine(one.definition.as_ref().unwrap()),
            Frozen | Thawed => self.frozen = kind == Frozen,
            SalesClosed => self.closed = true,
            TripCancelled => self.cancelled = true,
            Archived | Deleted => {}
            WaitlistJoined => self.waiting.extend(hold),
            WaitlistOffered | WaitlistLeft | WaitlistDropped => {
                self.waiting.retain(|&other| Some(other) != hold);
            }
            // Such a change has no effect on the occupancy. It is that of an unseated record, or the
            // cancel of some of a party whose swaps have reported the places.
            _ if one.change.places.count() == 0 => {
                assert!(one.options.is_unseated() || kind == Cancelled)
            }
            _ => self.change_owner(one),
        }
    }

    fn redefine(&mut self, new: &Definition) {
        let stop =
            |old: u16| new.stop_mapping.get(usize::from(old)).map_or(old, |new| new.unwrap());
        for Owner { legs, places, .. } in self.owners.values_mut() {
            *legs = Legs::new(stop(legs.from()), stop(legs.to())).unwrap();
            places
                .iter_mut()
                .for_each(|name| *name = new.zone_mapping.get(name).unwrap_or(name).clone());
        }
        self.channels.extend(new.channels.iter().map(|one| (one.name.clone(), one.clone())));
        self.channels.retain(|_, one| one.quota > 0 || !one.seats.is_empty());
        if let Some(old) = self.definition.replace(new.clone()) {
            assert_eq!(new.is_layout_replaced, old.open.layout != new.open.layout);
        }
    }

    fn change_owner(&mut self, FeedChange { change, names, owner, .. }: &FeedChange) {
        let id = change.hold.unwrap();
        let state = owner.clone().unwrap();
        let mut places =
            Vec::from_iter(names.iter().cycle().take(change.places.count() as usize).cloned());
        let old = self.owners.remove(&id);
        let Some(class) = state.class else {
            let mut rest = old.unwrap();
            for place in places {
                rest.places.remove(rest.places.binary_search(&place).unwrap());
            }
            return self.owners.extend((!rest.places.is_empty()).then_some((id, rest)));
        };
        match (change.kind, old) {
            (ChangeKind::SwappedIn, Some(old)) => places.extend(old.places),
            (ChangeKind::Transferred, old) => {
                assert_eq!(*state.previous_buyer.unwrap_or_default(), old.unwrap().buyer);
            }
            _ => {}
        }
        places.sort();
        let buyer = change.buyer.clone();
        let legs = change.legs.unwrap();
        let note = *state.note.unwrap_or_default();
        let fence = state.fence;
        let expires_at = state.expires_at;
        self.owners.insert(id, Owner { buyer, class, legs, places, fence, expires_at, note });
    }

    /// The change has given no seat a second owner, even within a command.
    pub(crate) fn assert_sole_owner(&self, FeedChange { change, .. }: &FeedChange) {
        let Some((id, owner)) = change.hold.and_then(|id| self.owners.get_key_value(&id)) else {
            return;
        };
        if change.places.seats().is_empty() {
            return;
        }
        for (other_id, other) in self.owners.iter().filter(|(other_id, _)| *other_id != id) {
            let shares_seat = other.places.iter().any(|name| owner.places.contains(name));
            assert!(!shares_seat || !other.legs.overlaps(owner.legs), "{id} and {other_id}");
        }
    }

    /// The one thing that the feed does not report.
    pub(crate) fn credit_outage(&mut self, ms: u64) {
        self.owners
            .values_mut()
            .flat_map(|owner| &mut owner.expires_at)
            .for_each(|at| *at = at.plus_ms(ms));
    }

    pub(crate) fn assert_equals(&self, map: &SeatMap) {
        let view = map.view();
        let Definition { open, policy, details, .. } = self.definition.as_ref().unwrap();
        assert_eq!((open, *policy, details), (&**map.trip(), map.policy(), map.trip_details()));
        assert_eq!(
            (self.version, self.frozen, self.closed, self.cancelled),
            (map.version(), view.is_frozen(), view.is_closed(), map.is_cancelled())
        );
        assert_eq!(
            self.channels,
            map.channels().map(|(one, _)| (one.name.clone(), one.clone())).collect()
        );
        let mut own = self.waiting.clone();
        let mut waiting = Vec::from_iter(map.waitlist().iter().map(|one| one.join.hold));
        // The feed does not say where a restore puts a party back.
        if map.restore_status().is_some() {
            own.sort_unstable();
            waiting.sort_unstable();
        }
        assert_eq!(own, waiting);
        let owner =
            |HoldView { id, buyer, state, legs, places, fence, expires_at, note, .. }| {
                let class = state.class().unwrap();
                let mut expires_at = state.can_expire().then_some(expires_at);
                // A pinned part does not expire, and the feed does not report that it is postponed.
                if state == HoldState::Paying && is_pinned(map, id) {
                    expires_at = self.owners.get(&id).and_then(|owner| owner.expires_at);
                }
                let places = names(map.layout(), &places);
                (id, Owner { buyer, class, legs, places, fence, expires_at, note })
            };
        assert_eq!(self.owners, view.live().into_iter().map(owner).collect());
    }
}

fn is_pinned(map: &SeatMap, id: HoldId) -> bool {
    let part = map.view().hold_options(id).split_of().unwrap_or(id);
    let mark = map.view().hold_options(part).bundle;
    mark.is_some_and(|mark| mark.stage() != BundleStage::Open)
}

fn names(layout: &Layout, places: &Places) -> Vec<String> {
    let mut names = match places {
        Places::Seats(seats) => {
            seats.iter().map(|seat| layout.seats()[seat.index()].name.to_string()).collect()
        }
        Places::Quantity { zone, count } => {
            vec![layout.zones()[zone.index()].name.to_string(); *count as usize]
        }
    };
    names.sort();
    names
}
