//! Derives the order of a row's seats, and its gaps, from their numbers.

use super::cells::number;
use crate::layout::model::Seat;

pub(super) struct Listed {
    pub(super) seat: Seat,
    pub(super) label: String,
    pub(super) line: u32,
    pub(super) gap_follows: bool,
}

/// Sorts numbered seats, unless they are listed with gaps or in a walking order, and marks a gap
/// where numbers are missing. Returns whether seats got other neighbours than in the list.
pub(super) fn arrange(seats: &mut [Listed]) -> bool {
    let numbers: Option<Vec<u32>> = seats.iter().map(|seat| number(&seat.label)).collect();
    let Some(mut numbers) = numbers else { return false };
    let sorts = !seats.iter().any(|seat| seat.gap_follows) && !is_walking_order(&numbers);
    let is_reordered = sorts && !numbers.is_sorted() && !descends(&numbers);
    if sorts {
        seats.sort_by_key(|seat| number(&seat.label));
        numbers.sort_unstable();
    }
    let twos = steps(&numbers).filter(|step| *step == 2).count();
    let usual = if 2 * twos >= numbers.len() { 2 } else { 1 };
    for (seat, step) in seats.iter_mut().zip(steps(&numbers)) {
        seat.gap_follows |= step > usual;
    }
    is_reordered
}

/// Neighbours differ by at most 2, or the odd and the even numbers run in opposite directions, as
/// in 15, 11, 9, 1, 2, 4.
fn is_walking_order(numbers: &[u32]) -> bool {
    let sides = Vec::from_iter(numbers.chunk_by(|a, b| a % 2 == b % 2));
    let are_opposite =
        |a: &[u32], b: &[u32]| a.len().min(b.len()) > 1 && a.is_sorted() && descends(b);
    steps(numbers).all(|step| step <= 2)
        || matches!(sides[..], [a, b] if are_opposite(a, b) || are_opposite(b, a))
}

fn steps(numbers: &[u32]) -> impl Iterator<Item = u32> {
    numbers.windows(2).map(|pair| pair[0].abs_diff(pair[1]))
}

fn descends(numbers: &[u32]) -> bool {
    numbers.iter().rev().is_sorted()
}
