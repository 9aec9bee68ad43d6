//! Ranks the seats of a hall by their distance from its stage.

use std::collections::{BTreeMap, BTreeSet};

use prost::Message as _;
use proto::pb;

use crate::seat_map::model::Layout;

/// Imported plans have no kinds of shapes. These labels, without spaces, mark their stages.
const STAGE_LABELS: &str = "stage mainstage thestage screen bühne buehne leinwand scène scene \
    écran escenario palco palcoscenico podium scena";
/// Bounds the work per seat.
const MAX_STAGES: usize = 8;
const DEFAULT_SEAT_SIZE: u32 = 2_000;

/// A rank for each seat, if the layout has positions and a stage.
pub(super) fn ranks(layout: &Layout) -> Option<Vec<u16>> {
    let geometry = pb::Geometry::decode(&layout.geometry()?.bytes()[..]).ok()?;
    let stages = stages(&geometry);
    let other_floors = other_floors(layout, &geometry, stages.first()?.section);
    let centres = Vec::from_iter(stages.into_iter().filter_map(centre));
    let key = |(deck, [x, y]): (u32, [i64; 2])| {
        let square = |length: i64| i128::from(length).pow(2);
        let distances = centres.iter().map(|at| square(x - at[0]) + square(y - at[1]));
        (other_floors.contains(&deck), distances.min())
    };
    let keys = Vec::from_iter(seats(layout, &geometry).map(key));
    let order = Vec::from_iter(BTreeSet::from_iter(&keys));
    let keys_per_rank = order.len().div_ceil(usize::from(u16::MAX));
    let rank = |key| (order.partition_point(|other| *other < key) / keys_per_rank + 1) as u16;
    (!keys.is_empty()).then(|| keys.iter().map(rank).collect())
}

fn stages(geometry: &pb::Geometry) -> Vec<&pb::Shape> {
    let has_kind = |shape: &pb::Shape| shape.kind() == pb::ShapeKind::Stage;
    let has_label = |shape: &pb::Shape| {
        let label = shape.label.to_lowercase().replace([' ', '-'], "");
        STAGE_LABELS.split(' ').any(|word| word == label)
    };
    let is_stage = if geometry.shapes.iter().any(has_kind) { has_kind } else { has_label };
    geometry.shapes.iter().filter(|shape| is_stage(shape)).take(MAX_STAGES).collect()
}

/// The centre of a shape's bounding box.
fn centre(shape: &pb::Shape) -> Option<[i64; 2]> {
    let middle = |axis| {
        let values = shape.points.iter().skip(axis).step_by(2).copied().map(i64::from);
        Some((values.clone().min()? + values.max()?) / 2)
    };
    Some([middle(0)?, middle(1)?])
}

/// The deck and position of each seat.
fn seats(layout: &Layout, geometry: &pb::Geometry) -> impl Iterator<Item = (u32, [i64; 2])> {
    let positions = geometry.x.iter().zip(&geometry.y).map(|(&x, &y)| [x.into(), y.into()]);
    layout.seats().iter().map(|seat| seat.deck.into()).zip(positions)
}

/// The decks that have a quarter of their seats drawn over those of the stage's deck, as a balcony
/// can be in an imported plan.
fn other_floors(layout: &Layout, geometry: &pb::Geometry, stage_deck: Option<u32>) -> Vec<u32> {
    let size = if geometry.seat_size == 0 { DEFAULT_SEAT_SIZE } else { geometry.seat_size };
    let cell = |at: [i64; 2]| at.map(|length| length.div_euclid(size.into()));
    let (below, others): (Vec<_>, Vec<_>) =
        seats(layout, geometry).partition(|(deck, _)| Some(*deck) == stage_deck);
    let below = BTreeSet::from_iter(below.into_iter().map(|(_, at)| cell(at)));
    let mut counts = BTreeMap::<u32, (usize, usize)>::new();
    for (deck, at) in others {
        let (covering, all) = counts.entry(deck).or_default();
        *covering += usize::from(below.contains(&cell(at)));
        *all += 1;
    }
    counts.retain(|_, (covering, all)| 4 * *covering >= *all);
    counts.into_keys().collect()
}
