//! The tables and compartments of a layout.

use std::collections::BTreeMap;

use proto::ids::{SeatNo, ZoneNo};

use super::layout::SeatSpec;
use super::limits::MAX_UNIT_SEATS;
use super::options::InvalidOption;

#[derive(Clone, Default)]
pub(super) struct Units {
    /// Each seat's unit or 0. Empty if no seat has one.
    pub(super) numbers: Box<[u32]>,
    /// The seats of each unit, ascending.
    seats: BTreeMap<u32, Vec<SeatNo>>,
    by_zone: BTreeMap<ZoneNo, Vec<u32>>,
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
        let mut by_zone = BTreeMap::<ZoneNo, Vec<u32>>::new();
        for (&unit, members) in &seats {
            by_zone.entry(specs[members[0].index()].zone).or_default().push(unit);
        }
        Ok(Self { numbers: numbers.into(), seats, by_zone })
    }

    #[inline]
    pub(super) fn of(&self, seat: SeatNo) -> Option<&[SeatNo]> {
        let unit = self.numbers.get(seat.index()).filter(|unit| **unit != 0)?;
        Some(&self.seats[unit])
    }

    pub(super) fn in_zone(&self, zone: ZoneNo) -> impl Iterator<Item = &[SeatNo]> {
        self.by_zone.get(&zone).into_iter().flatten().map(|unit| &self.seats[unit][..])
    }
}
