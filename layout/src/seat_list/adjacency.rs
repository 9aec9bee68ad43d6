//! Decides which seats of a list are adjacent. Where the list is ambiguous, the reader warns.
//!
//! - In a row, a gap separates two neighbouring aisle seats, and seats of different coaches, decks
//!   or compartments.
//! - The seats of a closed compartment are adjacent, apart from its side berths.
//! - Without rows, numbers say nothing: 11 is beside 12 in one train, and beside 13 in another.
//!   Seats are adjacent only if the whole coach is listed as benches, each between a window and the
//!   aisle.
//!
//! # Example
//! 11 window, 12 aisle, 13 aisle, 14 window gives `11 12 _ 13 14`. The order window, window, aisle,
//! aisle does not form benches, and gives `11 _ 12 _ 13 _ 14`.

use super::attributes::berth_levels;
use super::order::{Listed, are_near};
use crate::attribute::Attribute;

const UNCLEAR_AISLE: &str = "an aisle seat is sold as adjacent to neither neighbour; mark the \
    seats on both sides of the aisle, or list it as a gap";
pub(super) const NO_AISLE: &str =
    "no aisle is marked, so the whole row is sold as adjacent; mark the aisle seats";
const NO_BENCHES: &str = "the list does not show which seats are side by side, so none are sold as \
    adjacent; add rows or compartments, or list each window seat next to its aisle seat and mark \
    both";

const COMPARTMENT_SEATS: usize = 12;
const BENCH_SEATS: usize = 3;
/// Seats without rows are drawn in lines of at most this many.
const LINE_SEATS: usize = 4;

/// Adds the gaps of a row that is in its final order. Returns a warning.
pub(super) fn separate_row(seats: &mut [Listed]) -> Option<&'static str> {
    separate(seats, |left, right| left.parts != right.parts);
    // The gaps that are added below explain no further aisle seat.
    let gaps = Vec::from_iter(seats.iter().map(|seat| seat.gap_follows));
    let mut warning = None;
    for index in 0..seats.len() {
        let has_left = index > 0;
        let has_right = index + 1 < seats.len();
        let is_beside_gap = has_left && gaps[index - 1] || has_right && gaps[index];
        if !is_aisle(&seats[index]) || is_beside_gap {
            continue;
        }
        let is_left = has_left && is_aisle(&seats[index - 1]);
        let is_right = has_right && is_aisle(&seats[index + 1]);
        // At the end of a row, the aisle may run past the row.
        let is_unclear = has_left && has_right && is_left == is_right;
        if is_left || is_unclear {
            seats[index - 1].gap_follows = true;
        }
        if is_right || is_unclear {
            seats[index].gap_follows = true;
        }
        if is_unclear {
            warning = Some(UNCLEAR_AISLE);
        }
    }
    warning
}

pub(super) fn shows_aisle(seat: &Listed) -> bool {
    is_aisle(seat) || seat.gap_follows
}

/// Whether a row of a vehicle has three seats side by side.
pub(super) fn may_hide_aisle(seats: &[Listed], has_coaches: bool) -> bool {
    let is_vehicle = has_coaches || seats.iter().any(is_window);
    let has_three = seats.windows(3).any(|it| !it[0].gap_follows && !it[1].gap_follows);
    is_vehicle && has_three && !seats.iter().any(is_berth)
}

/// `false` for a saloon or an open bay, through which the aisle runs.
pub(super) fn is_closed(compartment: &[Listed]) -> bool {
    // A closed compartment has one seat on each side of its door.
    let aisle_seats = compartment.iter().filter(|it| is_aisle(it) && !is_side_berth(it)).count();
    compartment.len() <= COMPARTMENT_SEATS && aisle_seats <= 2
}

pub(super) fn separate_compartment(seats: &mut [Listed]) {
    separate(seats, |left, right| {
        let crosses_aisle = is_side_berth(left) != is_side_berth(right);
        crosses_aisle || left.parts != right.parts
    });
}

/// Divides seats without rows into the lines of a drawing. Also returns a warning.
pub(super) fn separate_benches(seats: Vec<Listed>) -> (Vec<Vec<Listed>>, Option<&'static str>) {
    let sizes = bench_sizes(&seats);
    let warning = (sizes.is_none() && seats.len() > 1).then_some(NO_BENCHES);
    let sizes = sizes.unwrap_or_else(|| vec![1; seats.len()]);
    let mut seats = seats.into_iter().map(|seat| Listed { gap_follows: false, ..seat });
    let mut lines: Vec<Vec<Listed>> = Vec::new();
    for size in sizes {
        let bench = seats.by_ref().take(size);
        match lines.last_mut() {
            Some(line) if line.len() + size <= LINE_SEATS => {
                let last = line.len() - 1;
                line[last].gap_follows = true;
                line.extend(bench);
            }
            _ => lines.push(bench.collect()),
        }
    }
    (lines, warning)
}

/// `None` if any seat does not fit, because the other benches may then be accidents.
fn bench_sizes(seats: &[Listed]) -> Option<Vec<usize>> {
    let mut sizes = Vec::new();
    let mut start = 0;
    for (index, seat) in seats.iter().enumerate() {
        let bench = &seats[start..index];
        let fits = if bench.is_empty() {
            is_window(seat) || is_aisle(seat)
        } else {
            continues(bench, seat)
        };
        if !fits {
            return None;
        }
        let ends = [&seats[start], seat];
        if ends.into_iter().any(is_window) && ends.into_iter().any(is_aisle) {
            sizes.push(bench.len() + 1);
            start = index + 1;
        }
    }
    (start == seats.len()).then_some(sizes)
}

fn continues(bench: &[Listed], seat: &Listed) -> bool {
    let first = &bench[0];
    let last = &bench[bench.len() - 1];
    let repeats_side = is_window(first) && is_window(seat) || is_aisle(first) && is_aisle(seat);
    let is_apart = last.gap_follows || last.parts != seat.parts || !are_near(last, seat);
    bench.len() < BENCH_SEATS && !repeats_side && !is_apart
}

fn separate(seats: &mut [Listed], are_apart: impl Fn(&Listed, &Listed) -> bool) {
    for index in 1..seats.len() {
        if are_apart(&seats[index - 1], &seats[index]) {
            seats[index - 1].gap_follows = true;
        }
    }
}

fn is_window(listed: &Listed) -> bool {
    listed.seat.attributes.contains(Attribute::Window)
}

fn is_aisle(listed: &Listed) -> bool {
    listed.seat.attributes.contains(Attribute::Aisle)
}

fn is_berth(listed: &Listed) -> bool {
    berth_levels(listed.seat.attributes) > 0
}

fn is_side_berth(listed: &Listed) -> bool {
    is_aisle(listed) && is_berth(listed)
}
