//! Derives the order of rows and seats, and the gaps in a row, from their numbers.

use super::cells::number;
use crate::model::Seat;

const SEATS_SORTED: &str = "the row's seats are sorted by number, not kept in the listed order";
const ROWS_SORTED: &str = "the rows are sorted by number, not kept in the listed order";
const LETTERS_KEPT: &str = "letters in the order A, AA, B are kept in that order";
const JUMP_KEPT: &str = "seats are sold as adjacent although their numbers jump; list any gap";

pub(super) struct Listed {
    pub(super) seat: Seat,
    pub(super) label: String,
    pub(super) line: u32,
    /// Its coach, deck and compartment.
    pub(super) parts: Vec<String>,
    pub(super) gap_follows: bool,
    /// It takes part in ordering its row, and then becomes a gap.
    pub(super) is_blocked: bool,
}

#[derive(Default)]
pub(super) struct ListedRow {
    pub(super) is_compartment: bool,
    /// Whether its name was taken from seats such as `14A`.
    pub(super) is_in_seat_names: bool,
    pub(super) seats: Vec<Listed>,
}

/// Sorts numbered rows, and those that were sorted as text. Returns a warning.
pub(super) fn arrange_rows<T>(rows: &mut [(String, T)]) -> Option<&'static str> {
    let names = Vec::from_iter(rows.iter().map(|(name, _)| name.as_str()));
    let are_numbers = names.iter().all(|name| number(name).is_some());
    if !are_numbers && !are_numbers_in_text_order(&names) {
        return are_letters_in_text_order(&names).then_some(LETTERS_KEPT);
    }
    rows.sort_by(|a, b| split_number(&a.0).cmp(&split_number(&b.0)));
    (!are_numbers).then_some(ROWS_SORTED)
}

/// Sorts numbered seats, unless they are listed with gaps or in a walking order, and marks a gap
/// where numbers are missing. Labels such as `A10` count as numbers only if they were sorted as
/// text. Returns a warning.
pub(super) fn arrange(seats: &mut [Listed]) -> Option<&'static str> {
    let labels = Vec::from_iter(seats.iter().map(|seat| seat.label.as_str()));
    let has_gaps = seats.iter().any(|seat| seat.gap_follows);
    let is_text_order = !has_gaps && are_numbers_in_text_order(&labels);
    if !is_text_order && labels.iter().any(|label| number(label).is_none()) {
        let letters = are_letters_in_text_order(&labels).then_some(LETTERS_KEPT);
        return letters.or_else(|| has_jump(seats).then_some(JUMP_KEPT));
    }
    let listed = numbers(seats);
    let sorts = is_text_order || !has_gaps && !is_walking_order(&listed);
    if sorts {
        seats.sort_by(|a, b| split_number(&a.label).cmp(&split_number(&b.label)));
    }
    let numbers = numbers(seats);
    let twos = steps(&numbers).filter(|step| *step == 2).count();
    let usual = if 2 * twos >= numbers.len() { 2 } else { 1 };
    for (seat, step) in seats.iter_mut().zip(steps(&numbers)) {
        seat.gap_follows |= step > usual;
    }
    (is_text_order || sorts && !is_monotonic(&listed)).then_some(SEATS_SORTED)
}

/// Sorts seats by number if a spreadsheet has sorted them as text.
pub(super) fn undo_text_order(seats: &mut [Listed]) {
    let labels = Vec::from_iter(seats.iter().map(|seat| seat.label.as_str()));
    let has_gaps = seats.iter().any(|seat| seat.gap_follows);
    if !has_gaps && are_numbers_in_text_order(&labels) {
        seats.sort_by(|a, b| split_number(&a.label).cmp(&split_number(&b.label)));
    }
}

/// `false` if their numbers differ by more than 2.
pub(super) fn are_near(first: &Listed, second: &Listed) -> bool {
    let parts = split_number(&first.label).zip(split_number(&second.label));
    parts.is_none_or(|(a, b)| a.1.abs_diff(b.1) <= 2)
}

/// The last number of a label, with the text before and after it.
fn split_number(label: &str) -> Option<(&str, u32, &str)> {
    let (head, suffix) = label.split_at(label.rfind(|it: char| it.is_ascii_digit())? + 1);
    let prefix = head.trim_end_matches(|it: char| it.is_ascii_digit());
    Some((prefix, number(&head[prefix.len()..])?, suffix))
}

fn numbers(seats: &[Listed]) -> Vec<u32> {
    seats.iter().filter_map(|seat| Some(split_number(&seat.label)?.1)).collect()
}

/// As in A1, A10, A2.
fn are_numbers_in_text_order(labels: &[&str]) -> bool {
    let parts: Option<Vec<_>> = labels.iter().map(|label| split_number(label)).collect();
    is_monotonic(labels) && parts.is_some_and(|parts| !is_monotonic(&parts))
}

/// As in A, AA, B. Halls put AA before A or after Z, so the right order is not known.
fn are_letters_in_text_order(labels: &[&str]) -> bool {
    let is_short = |it: &&str| it.len() <= 2 && it.bytes().all(|it| it.is_ascii_alphabetic());
    let lengths = Vec::from_iter(labels.iter().map(|label| label.len()));
    labels.iter().all(is_short) && is_monotonic(labels) && !is_monotonic(&lengths)
}

/// Whether seats such as A1 and A10 are adjacent.
fn has_jump(seats: &[Listed]) -> bool {
    let mut pairs = seats.windows(2).filter(|pair| !pair[0].gap_follows);
    pairs.any(|pair| match (split_number(&pair[0].label), split_number(&pair[1].label)) {
        (Some(a), Some(b)) => a.0 == b.0 && a.1.abs_diff(b.1) > 2,
        _ => false,
    })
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

fn is_monotonic<T: Ord>(items: &[T]) -> bool {
    items.is_sorted() || descends(items)
}

fn descends<T: Ord>(items: &[T]) -> bool {
    items.iter().rev().is_sorted()
}
