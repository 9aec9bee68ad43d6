//! The tables and compartments of a layout.

use std::collections::BTreeMap;
use std::ops::Range;

use proto::ids::{SeatNo, ZoneNo};

use super::invalid_option::InvalidOption;
use super::layout_spec::SeatSpec;
use super::limits::MAX_UNIT_SEATS;

#[derive(Clone, Default)]
pub(super) struct Units {
    /// Each seat's unit or 0. Empty if no seat has one.
    pub(super) numbers: Box<[u32]>,
    /// The seats that have a unit, ordered by unit and seat.
    seats: Box<[SeatNo]>,
    /// Where each seat's unit is in `seats`. Empty if no seat has one.
    of_seat: Box<[Range<u32>]>,
    /// Where the units of each zone are in `seats`.
    by_zone: BTreeMap<ZoneNo, Vec<Range<u32>>>,
}

impl Units {
    pub(super) fn new(specs: &[SeatSpec], mut numbers: Vec<u32>) -> Result<Self, InvalidOption> {
        numbers.resize(specs.len(), 0);
        let mut seats = BTreeMap::<u32, Vec<SeatNo>>::new();
        for (seat, &unit) in (0..).map(SeatNo::new).zip(&numbers).filter(|(_, unit)| **unit != 0) {
            let members = seats.entry(unit).or_default();
            members.push(seat);
            let [first, own] = [members[0], seat].map(|seat| &specs[seat.index()]);
            let fault = if members.len() > MAX_UNIT_SEATS {
                format!("has more than {MAX_UNIT_SEATS} seats")
            } else if first.zone != own.zone {
                format!("includes {} of another zone", own.name)
            } else {
                continue;
            };
            let reason = format!("the unit of seat {} {fault}", first.name);
            return Err(InvalidOption { field: "unit", reason });
        }
        if seats.is_empty() {
            return Ok(Self::default());
        }
        let mut by_zone = BTreeMap::<ZoneNo, Vec<_>>::new();
        let mut all = Vec::new();
        let mut of_seat = vec![0..0; specs.len()];
        for members in seats.values() {
            let range = all.len() as u32..(all.len() + members.len()) as u32;
            all.extend_from_slice(members);
            members.iter().for_each(|seat| of_seat[seat.index()] = range.clone());
            by_zone.entry(specs[members[0].index()].zone).or_default().push(range);
        }
        Ok(Self { numbers: numbers.into(), seats: all.into(), of_seat: of_seat.into(), by_zone })
    }

    #[inline]
    pub(super) fn of(&self, seat: SeatNo) -> Option<&[SeatNo]> {
        let range = self.of_seat.get(seat.index())?;
        (range.start < range.end).then(|| self.at(range))
    }

    pub(super) fn in_zone(&self, zone: ZoneNo) -> impl Iterator<Item = &[SeatNo]> {
        self.by_zone.get(&zone).into_iter().flatten().map(|range| self.at(range))
    }

    #[inline]
    fn at(&self, range: &Range<u32>) -> &[SeatNo] {
        &self.seats[range.start as usize..range.end as usize]
    }
}
