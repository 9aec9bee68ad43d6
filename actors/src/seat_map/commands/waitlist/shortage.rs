//! Proves, without a search, that a waiting party does not fit.

use std::collections::BTreeMap;
use std::ops::Range;

use proto::ids::{Legs, SeatNo, Timestamp, ZoneNo};

use crate::collections::bitmap::{Bitmap, WORD};
use crate::seat_map::commands::fares::channel::Access;
use crate::seat_map::commands::fares::class_room::ClassRoom;
use crate::seat_map::commands::selection::choose::Piece;
use crate::seat_map::commands::selection::entitlement;
use crate::seat_map::model::{Attributes, Layout};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::demand::{Freed, Group, Need, Shortage};
use crate::seat_map::state::steps::step;

/// What remains of a group's shortage after places were freed. Looks only at those places and their
/// neighbours.
pub(super) fn remaining(
    map: &SeatMap,
    at: Timestamp,
    Group { need, shortage, .. }: &Group,
    freed: &[Freed],
    classes: &mut ClassRoom,
) -> Option<Shortage> {
    step();
    let layout = map.layout();
    let all_freed = freed;
    let is_on_its_legs = || all_freed.iter().any(|freed| freed.legs.overlaps(need.legs));
    let mut freed = freed.iter().filter(|freed| {
        freed.legs.overlaps(need.legs)
            && need.zone.map_or(freed.seat.is_some(), |zone| zone == freed.zone)
    });
    let barred = barred(map, need);
    let suits = |seat: SeatNo| {
        map.occupancy.is_free(seat, need.legs)
            && layout.seats()[seat.index()].attributes.matches(need.required, barred)
    };
    // Finding the channel is the slowest test, so it comes last.
    let access = || Access::or_general(map, at, &need.channel);
    match (*shortage)? {
        // Places freed in another zone can also count towards the class.
        Shortage::Class => {
            (!is_on_its_legs() || classes.is_closed(map, at, need)).then_some(Shortage::Class)
        }
        Shortage::Stock => freed
            .all(|freed| !access().has(freed.zone, need.legs, need.quantity))
            .then_some(Shortage::Stock),
        Shortage::Seats(missing) => {
            let seats = freed.filter_map(|freed| freed.seat);
            let gained = seats.filter(|&seat| suits(seat) && access().allows(seat)).count() as u32;
            (gained < missing).then(|| Shortage::Seats(missing - gained))
        }
        Shortage::Run => {
            let completes_run = |seat| {
                is_in_run(layout, seat, need.quantity, suits) && {
                    let access = access();
                    is_in_run(layout, seat, need.quantity, |one| suits(one) && access.allows(one))
                }
            };
            (!freed.filter_map(|freed| freed.seat).any(completes_run)).then_some(Shortage::Run)
        }
    }
}

fn barred(map: &SeatMap, need: &Need) -> Attributes {
    Attributes::KEPT.without(need.required | need.wanted | entitlement::stated(need.entitlements))
        | need.avoided
        | entitlement::missing(map, need.entitlements)
}

/// Whether the seat is one of `len` adjacent seats of its zone that all suit.
fn is_in_run(layout: &Layout, seat: SeatNo, len: u32, suits: impl Fn(SeatNo) -> bool) -> bool {
    if !suits(seat) {
        return false;
    }
    let Some(at) = layout.place(seat) else { return len == 1 };
    let (left, right) = layout.rows()[at.row as usize].split_at(at.place as usize);
    let continues = |place: &&Option<SeatNo>| {
        place.is_some_and(|other| suits(other) && layout.zone_of(other) == layout.zone_of(seat))
    };
    let mut missing = len as usize - 1;
    missing -= left.iter().rev().take(missing).take_while(continues).count();
    right[1..].iter().take(missing).take_while(continues).count() == missing
}

/// Checks needs against all seats. Each condition on seats is evaluated once, as a bitmap that all
/// needs share. It is valid for one scan.
#[derive(Default)]
pub(super) struct Availability(BTreeMap<Option<ZoneNo>, Area>);

impl Availability {
    /// `None` if the places exist, in which case only the buyer can be refused.
    pub(super) fn shortage(
        &mut self,
        map: &SeatMap,
        at: Timestamp,
        need: &Need,
        classes: &mut ClassRoom,
    ) -> Option<Shortage> {
        let layout = map.layout();
        let access = Access::or_general(map, at, &need.channel);
        if !layout.zones_to_search(need.zone).any(|zone| access.has(zone, need.legs, need.quantity))
        {
            return Some(Shortage::Stock);
        }
        if classes.is_closed(map, at, need) {
            return Some(Shortage::Class);
        }
        if need.zone.is_some_and(|zone| !layout.is_numbered(zone)) {
            return None;
        }
        let area = self.0.entry(need.zone).or_insert_with(|| Area::new(layout, need.zone));
        let mut eligible = area.eligible(map, access, need);
        // The seats of a compartment count as adjacent, wherever they are.
        let side_by_side = need.side_by_side && !layout.has_compartments();
        if side_by_side {
            eligible.keep_run_starts(need.quantity as usize);
        }
        let most = area.zones.iter().map(|words| eligible.count(words.clone())).max().unwrap_or(0);
        if side_by_side {
            (most == 0).then_some(Shortage::Run)
        } else {
            (most < need.quantity).then(|| Shortage::Seats(need.quantity - most))
        }
    }

    /// Accounts for an offer.
    pub(super) fn take(&mut self, layout: &Layout, seats: &[SeatNo], legs: Legs) {
        for &seat in seats {
            for zone in [None, Some(layout.zone_of(seat))] {
                let Some(area) = self.0.get_mut(&zone) else { continue };
                let bit = area.bit_of(layout, seat);
                let affected = area.free.iter_mut().filter(|(other, _)| other.overlaps(legs));
                affected.for_each(|(_, free)| free.clear(bit));
            }
        }
    }
}

/// The seats of one numbered zone, or of all.
#[derive(Default)]
struct Area {
    /// The seat of each bit. Consecutive seats are adjacent, and each zone begins a word.
    seats: Vec<Option<SeatNo>>,
    /// The words of each zone.
    zones: Vec<Range<usize>>,
    /// The zone, row and first place of each segment, ascending, and its first bit.
    segments: Vec<((ZoneNo, usize, usize), usize)>,
    free: BTreeMap<Legs, Bitmap>,
    /// By a required and a barred attribute.
    matching: BTreeMap<(Attributes, Attributes), Bitmap>,
    /// By channel.
    allowed: BTreeMap<String, Bitmap>,
}

impl Area {
    fn new(layout: &Layout, zone: Option<ZoneNo>) -> Self {
        let mut area = Self::default();
        for zone in layout.zones_to_search(zone) {
            let first_word = area.seats.len() / WORD;
            for piece in layout.segments_of(zone).iter().map(Piece::from) {
                area.segments.push(((zone, piece.row(), piece.start), area.seats.len()));
                area.seats.extend_from_slice(piece.places(layout));
                area.seats.push(None);
            }
            area.seats.resize(area.seats.len().next_multiple_of(WORD), None);
            area.zones.push(first_word..area.seats.len() / WORD);
        }
        area
    }

    fn bit_of(&self, layout: &Layout, seat: SeatNo) -> usize {
        let piece = Piece::of(layout, seat);
        let key = (layout.zone_of(seat), piece.row(), piece.start);
        let next = self.segments.partition_point(|(first, _)| *first <= key);
        let ((.., start), bit) = self.segments[next - 1];
        bit + piece.start - start
    }

    fn eligible(&mut self, map: &SeatMap, access: Access<'_>, need: &Need) -> Bitmap {
        let layout = map.layout();
        let seats = &self.seats;
        let allowed = || select(seats, |seat| access.allows(seat));
        let mut eligible = self.allowed.entry(need.channel.clone()).or_insert_with(allowed).clone();
        for legs in split(need.legs) {
            let free = || select(seats, |seat| map.occupancy.is_free(seat, legs));
            eligible.intersect(self.free.entry(legs).or_insert_with(free));
        }
        let required = need.required.each().map(|one| (one, Attributes::NONE));
        let barred = barred(map, need).each().map(|one| (Attributes::NONE, one));
        for key @ (required, barred) in required.chain(barred) {
            let suits =
                |seat: SeatNo| layout.seats()[seat.index()].attributes.matches(required, barred);
            eligible.intersect(self.matching.entry(key).or_insert_with(|| select(seats, suits)));
        }
        eligible
    }
}

fn select(seats: &[Option<SeatNo>], test: impl Fn(SeatNo) -> bool) -> Bitmap {
    Bitmap::of(seats, |seat| seat.is_some_and(&test))
}

/// Splits a journey at the stop whose number has the most trailing zeros, as a disjoint sparse
/// table does. The n² journeys of a trip have only n log n different parts.
fn split(legs: Legs) -> impl Iterator<Item = Legs> {
    let level = (legs.from() ^ legs.to()).ilog2();
    let stop = legs.to() >> level << level;
    [Legs::new(legs.from(), stop), Legs::new(stop, legs.to())].into_iter().flatten()
}
