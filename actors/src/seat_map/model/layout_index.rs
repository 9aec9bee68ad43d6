//! Where the seats of a layout are, in the form that the search for the best seats reads.

use std::ops::Range;

use proto::ids::SeatNo;

use super::attributes::Attributes;
use super::layout_spec::LayoutSpec;

/// A seat's position in its row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Place {
    /// The row, counted from 0 in the layout's order.
    pub row: u32,
    /// The place in the row, counted from 0 at the left, gaps included.
    pub place: u32,
}

/// Where the seats of a zone are.
#[derive(Clone, Debug, Default)]
pub(crate) struct ZoneIndex {
    /// How many seats it has.
    pub(crate) seats: u32,
    /// Its seats as runs of consecutive numbers, ascending.
    pub(crate) runs: Vec<Range<u32>>,
    /// Its seats in order of rows and places, then those without a row.
    pub(crate) segments: Vec<Segment>,
    /// Its seats that have a restriction, ascending.
    pub(crate) restricted: Vec<SeatNo>,
}

/// A maximal run of adjacent seats of one zone, with bounds that let a search skip it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Segment {
    /// `None` for a seat without a row.
    pub(crate) first: Option<Place>,
    pub(crate) len: u32,
    pub(crate) lowest_seat: SeatNo,
    /// The lowest [`rank_cost`].
    pub(crate) best_rank: u32,
    /// The attributes that any seat has.
    pub(crate) attributes: Attributes,
}

/// A seat's rank, counted from 0. An unranked seat comes last.
#[inline]
pub(crate) fn rank_cost(ranks: &[u16], seat: SeatNo) -> u32 {
    ranks.get(seat.index()).map_or(0, |rank| rank.wrapping_sub(1).into())
}

/// Finds the seats of every zone.
pub(crate) fn index_zones(
    spec: &LayoutSpec,
    places: &[Option<Place>],
    ranks: &[u16],
) -> Box<[ZoneIndex]> {
    let mut zones = vec![ZoneIndex::default(); spec.zones.len()];
    for (number, seat) in (0_u32..).zip(&spec.seats) {
        let zone = &mut zones[seat.zone.index()];
        zone.seats += 1;
        if !seat.attributes.shared_with(Attributes::KEPT).is_empty() {
            zone.restricted.push(SeatNo::new(number));
        }
        match zone.runs.last_mut() {
            Some(run) if run.end == number => run.end += 1,
            _ => zone.runs.push(number..number + 1),
        }
    }
    let loose =
        (0..places.len() as u32).map(SeatNo::new).filter(|seat| places[seat.index()].is_none());
    for seat in spec.rows.iter().flatten().flatten().copied().chain(loose) {
        let spec = &spec.seats[seat.index()];
        let first = places[seat.index()];
        let best_rank = rank_cost(ranks, seat);
        let attributes = spec.attributes;
        let end = |of: &Segment| of.first.map(|at| Place { place: at.place + of.len, ..at });
        let segments = &mut zones[spec.zone.index()].segments;
        match segments.last_mut() {
            Some(last) if first.is_some() && end(last) == first => {
                last.len += 1;
                last.lowest_seat = last.lowest_seat.min(seat);
                last.best_rank = last.best_rank.min(best_rank);
                last.attributes = last.attributes | attributes;
            }
            _ => segments.push(Segment { first, len: 1, lowest_seat: seat, best_rank, attributes }),
        }
    }
    zones.into()
}
