//! Derives the order of a row's seats, and its gaps, from coordinates.

use super::model::Seat;

/// Maximum gaps inserted between two neighbouring seats.
const MAX_GAPS: usize = 8;

/// An order replaces a preferred one only if its path is shorter than this fraction.
const CLEARLY_SHORTER: f64 = 0.98;

/// A seat with its coordinates.
pub(super) struct Placed {
    pub(super) seat: Seat,
    pub(super) label: String,
    pub(super) x: f64,
    pub(super) y: f64,
}

impl Placed {
    fn distance(&self, other: &Self) -> f64 {
        (self.x - other.x).hypot(self.y - other.y)
    }
}

/// Puts neighbours next to each other and inserts gaps where the spacing is unusually wide.
pub(super) fn arrange(seats: &[Placed]) -> Vec<Option<&Placed>> {
    let length = |order: &[&Placed]| distances(order).iter().sum::<f64>();
    let mut order = along_main_axis(seats);
    for other in [seats.iter().collect(), around_centre(seats)] {
        if length(&other) < CLEARLY_SHORTER * length(&order) {
            order = other;
        }
    }
    with_gaps(&order)
}

fn distances(order: &[&Placed]) -> Vec<f64> {
    order.windows(2).map(|pair| pair[0].distance(pair[1])).collect()
}

fn sorted_by(seats: &[Placed], key: impl Fn(&Placed) -> f64) -> Vec<&Placed> {
    let mut order = Vec::from_iter(seats);
    order.sort_by(|a, b| key(a).total_cmp(&key(b)));
    order
}

fn along_main_axis(seats: &[Placed]) -> Vec<&Placed> {
    let spread = |of: fn(&Placed) -> f64| {
        let values = || seats.iter().map(of);
        values().fold(f64::MIN, f64::max) - values().fold(f64::MAX, f64::min)
    };
    let horizontal = spread(|seat| seat.x) >= spread(|seat| seat.y);
    sorted_by(seats, |seat| if horizontal { seat.x } else { seat.y })
}

/// The order around a table or horseshoe, starting after its widest opening.
fn around_centre(seats: &[Placed]) -> Vec<&Placed> {
    let count = seats.len();
    let mean = |of: fn(&Placed) -> f64| seats.iter().map(of).sum::<f64>() / count as f64;
    let x = mean(|seat| seat.x);
    let y = mean(|seat| seat.y);
    let mut order = sorted_by(seats, |seat| (seat.y - y).atan2(seat.x - x));
    let opening = |at: &usize| order[*at].distance(order[(at + count - 1) % count]);
    let start = (0..count).max_by(|a, b| opening(a).total_cmp(&opening(b)));
    order.rotate_left(start.unwrap_or(0));
    order
}

fn with_gaps<'a>(order: &[&'a Placed]) -> Vec<Option<&'a Placed>> {
    let distances = distances(order);
    // Use the lower quartile as the pitch: in a row of pairs, half of the distances are aisles.
    let mut sorted = distances.clone();
    sorted.sort_by(f64::total_cmp);
    let pitch = sorted.get(sorted.len() / 4).copied().unwrap_or(0.0);
    let mut places = Vec::with_capacity(order.len());
    for (index, seat) in order.iter().enumerate() {
        let before = index.checked_sub(1).map_or(0.0, |previous| distances[previous]);
        if pitch > 0.0 && before > 1.5 * pitch {
            let gaps = ((before / pitch).round() as usize).saturating_sub(1);
            places.extend((0..gaps.clamp(1, MAX_GAPS)).map(|_| None));
        }
        places.push(Some(*seat));
    }
    places
}
