//! Counts of occupied places by class, zone and leg.

use proto::ids::{Legs, ZoneNo};

use crate::collections::prefetch::{fetch, fetch_start};
use crate::seat_map::model::Class;

/// Taken places of one zone on one leg, by [`Class`].
pub(crate) type Taken = [u32; CLASSES];

/// Number of [`Class`] variants.
const CLASSES: usize = 4;

/// Counters indexed by class, zone and leg, so that a hold updates a contiguous range.
#[derive(Clone, Debug)]
pub(crate) struct Counters {
    leg_count: u32,
    /// Cells of one class.
    stride: u32,
    cells: Cells,
}

/// Counter storage. Inline storage saves each hold an access to another memory page.
#[derive(Clone, Debug)]
enum Cells {
    /// Inline, for a trip with one zone and one leg.
    InPlace(Taken),
    /// Heap-allocated, for all other trips.
    Apart(Box<[u32]>),
}

impl Counters {
    /// Creates zeroed counters.
    pub(crate) fn new(zones: usize, leg_count: u16) -> Self {
        let stride = zones * usize::from(leg_count);
        let cells = match stride {
            1 => Cells::InPlace([0; CLASSES]),
            _ => Cells::Apart(vec![0; stride * CLASSES].into()),
        };
        let stride = u32::try_from(stride).expect("zones and legs are counted in 16 bits");
        Self { leg_count: leg_count.into(), stride, cells }
    }

    /// Counts places as taken.
    #[inline]
    pub(crate) fn add(&mut self, zone: ZoneNo, legs: Legs, class: Class, count: u32) {
        change_each(self.cells_of(zone, legs, class), |cell| *cell += count);
    }

    /// Counts places as free.
    #[inline]
    pub(crate) fn subtract(&mut self, zone: ZoneNo, legs: Legs, class: Class, count: u32) {
        change_each(self.cells_of(zone, legs, class), |cell| *cell -= count);
    }

    /// Prefetches the first and last counter that a hold updates.
    #[inline]
    pub(crate) fn prefetch(&self, zone: ZoneNo, legs: Legs) {
        let Cells::Apart(cells) = &self.cells else { return };
        let cells = &cells[self.start_of(0, zone)..];
        fetch(&cells[usize::from(legs.from())]);
        fetch(&cells[usize::from(legs.to() - 1)]);
    }

    /// Prefetches the first counters of a class.
    #[inline]
    pub(crate) fn prefetch_class(&self, class: Class) {
        let start = self.start_of(class as usize, ZoneNo::new(0));
        fetch_start(&self.cells()[start..][..self.stride as usize]);
    }

    /// A zone's counts on one leg.
    pub(crate) fn on_leg(&self, zone: ZoneNo, leg: u16) -> Taken {
        std::array::from_fn(|class| self.cells()[self.start_of(class, zone) + usize::from(leg)])
    }

    /// A zone's counts of one class on each leg from `from` on.
    pub(crate) fn starting_at(&self, zone: ZoneNo, from: u16, class: Class) -> &[u32] {
        &self.cells()[self.start_of(class as usize, zone)..][from.into()..self.leg_count as usize]
    }

    /// The most places taken on any of the legs.
    pub(crate) fn most_taken(&self, zone: ZoneNo, legs: Legs) -> u32 {
        let legs = legs.from()..legs.to();
        let taken = legs.map(|leg| self.on_leg(zone, leg).iter().sum());
        taken.max().expect("legs are never empty")
    }

    /// All counters.
    pub(crate) fn cells(&self) -> &[u32] {
        match &self.cells {
            Cells::InPlace(cells) => cells,
            Cells::Apart(cells) => cells,
        }
    }

    /// Bytes on the heap.
    pub(crate) fn heap_bytes(&self) -> usize {
        match &self.cells {
            Cells::InPlace(_) => 0,
            Cells::Apart(cells) => size_of_val(&**cells),
        }
    }

    /// The cell of a zone's first leg in a class.
    #[inline]
    fn start_of(&self, class: usize, zone: ZoneNo) -> usize {
        class * self.stride as usize + zone.index() * self.leg_count as usize
    }

    #[inline]
    fn cells_of(&mut self, zone: ZoneNo, legs: Legs, class: Class) -> &mut [u32] {
        let start = self.start_of(class as usize, zone);
        let cells: &mut [u32] = match &mut self.cells {
            Cells::InPlace(cells) => cells,
            Cells::Apart(cells) => cells,
        };
        &mut cells[start + usize::from(legs.from())..start + usize::from(legs.to())]
    }
}

/// Updates each cell. A single leg bypasses the loop, which compiles to masked vector stores that
/// are slow on some CPUs.
#[inline]
fn change_each(cells: &mut [u32], change: impl Fn(&mut u32)) {
    match cells {
        [cell] => change(cell),
        cells => cells.iter_mut().for_each(change),
    }
}
