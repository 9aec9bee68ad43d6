//! Keeps the levels of a party's berths in another vehicle.
//!
//! The first of these that is possible is taken:
//!
//! 1. The same levels in one compartment.
//! 2. Other levels in one compartment, if the party had shared one. The plan lists the booking.
//! 3. The same levels in compartments close to each other.
//! 4. Any places. The plan lists the booking.
//!
//! # Example
//! Ann and her son had the lower and the middle berth of a compartment. The new coach has a free
//! lower berth in compartment 1 and a free middle berth in 2, and both in 5. They get those in 5.

use proto::ids::SeatNo;

use super::companions;
use crate::seat_map::commands::selection::choose::{IntoSorted as _, Search};
use crate::seat_map::commands::selection::compartments;
use crate::seat_map::model::{Attributes, Layout, SeatList};

/// A place on each of the levels, all in one compartment. It is the closest to `near`, or else the
/// fullest, which keeps empty ones for larger parties.
pub(super) fn in_one_compartment(
    search: &Search<'_>,
    levels: &[Attributes],
    near: Option<SeatNo>,
) -> Option<SeatList> {
    let layout = search.map.layout();
    let fit = |free: Vec<SeatNo>| {
        let distance = near.map(|near| companions::distance(layout, free[0], near));
        Some(((distance, free.len()), on_levels(layout, free, levels)?))
    };
    let all = compartments::eligible(search).into_values().filter_map(fit);
    all.min_by_key(|(cost, _)| *cost).map(|(_, seats)| seats)
}

/// A place on each of the levels, as close to `near` as possible.
pub(super) fn around(search: &Search<'_>, levels: &[Attributes], near: SeatNo) -> Option<SeatList> {
    let layout = search.map.layout();
    let mut free = Vec::new();
    search.runs().for_each(|run| free.extend(search.seats_of(&run)));
    free.sort_by_cached_key(|&seat| companions::distance(layout, seat, near));
    on_levels(layout, free, levels)
}

/// The first of the free places on each of the levels. An empty level stands for a seat.
fn on_levels(layout: &Layout, mut free: Vec<SeatNo>, levels: &[Attributes]) -> Option<SeatList> {
    let mut seats = Vec::new();
    for &level in levels {
        let first = free.iter().position(|&seat| layout.level(seat) == level)?;
        seats.push(free.remove(first));
    }
    Some(seats.into_sorted())
}
