//! Ranks seats by their distance from a focal point.
//!
//! Layouts have no coordinates. Places and rows are taken to be one unit apart, with all rows
//! centred on one axis and each deck behind the previous one.

use super::model::{Layout, Row};

/// The indexes of a row and of a place in it.
pub(super) type Position = (usize, usize);

impl Layout {
    /// Ranks the seats as if the middle of the first row were the focal point. Existing ranks
    /// decide first.
    pub fn rank_from_front(&mut self) {
        if let Some(first) = self.rows.iter().position(|row| row.places.iter().any(Option::is_some))
        {
            let ends = [(first, 0), (first, self.rows[first].places.len() - 1)];
            rank_seats(&mut self.rows, &ends);
        }
    }
}

/// Ranks every seat by its explicit rank, then by its distance from the midpoint of `focus`.
pub(super) fn rank_seats(rows: &mut [Row], focus: &[Position]) {
    let mut focus_x = 0.0;
    let mut focus_y = 0.0;
    for &(row, place) in focus {
        focus_x += offset(place, rows[row].places.len());
        focus_y += row as f64;
    }
    let focus_x = focus_x / focus.len() as f64;
    let focus_y = focus_y / focus.len() as f64;

    let mut seats = Vec::new();
    for (y, row) in rows.iter_mut().enumerate() {
        let width = row.places.len();
        for (place, seat) in row.places.iter_mut().enumerate() {
            let Some(seat) = seat else { continue };
            let dx = offset(place, width) - focus_x;
            let dy = y as f64 - focus_y;
            // Non-negative floats sort like their bits.
            seats.push(((seat.rank() == 0, seat.rank(), (dx * dx + dy * dy).to_bits()), seat));
        }
    }
    seats.sort_by_key(|(order, _)| *order);
    let groups = seats.chunk_by(|a, b| a.0 == b.0).count();
    let groups_per_rank = groups.div_ceil(usize::from(u16::MAX));
    for (index, group) in seats.chunk_by_mut(|a, b| a.0 == b.0).enumerate() {
        for (_, seat) in group {
            seat.set_rank((index / groups_per_rank + 1) as u16);
        }
    }
}

/// The distance of a place from the middle of its row, negative on the left.
fn offset(place: usize, width: usize) -> f64 {
    place as f64 - (width - 1) as f64 / 2.0
}
