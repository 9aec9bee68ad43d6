//! Arranges decks and other boxes that have no position.

use super::frame::Point;

/// The preferred ratio of the grid's width to its height.
const ASPECT: f64 = 1.6;

/// Up to this many wide boxes are the tiers of a hall, and are placed one behind the other.
const MAX_TIERS: usize = 4;

/// Places boxes in lines, `gap` apart, and returns their top left corners. The lines are centred on
/// `top`, where the first one begins.
pub(crate) fn arrange(sizes: &[Point], gap: f64, top: Point) -> Vec<Point> {
    let total = |axis: usize| sizes.iter().map(|size| size[axis] + gap).sum::<f64>();
    let count = sizes.len();
    let ratio = total(0) / total(1);
    let lines = if count <= MAX_TIERS && ratio > 1.0 {
        count
    } else {
        (count as f64 * ratio / ASPECT).sqrt().round() as usize
    };
    let mut corners = Vec::with_capacity(count);
    let mut y = top[1];
    for line in sizes.chunks(count.div_ceil(lines.max(1)).max(1)) {
        let width = line.iter().map(|size| size[0] + gap).sum::<f64>() - gap;
        let mut x = top[0] - width / 2.0;
        for size in line {
            corners.push([x, y]);
            x += size[0] + gap;
        }
        y += line.iter().map(|size| size[1]).fold(0.0, f64::max) + gap;
    }
    corners
}
