//! Finds a trip's seats in a new layout.

use prost::Message as _;
use proto::ids::SeatNo;
use proto::pb;

use crate::seat_map::model::{
    Attributes, Layout, Open, SeatMatch, TripPolicy, Update, gate, match_by_labels, renamed_seats,
};
use crate::seat_map::state::SeatMap;

/// Vehicles share seat names, and a passenger in first class must stay there. By default, seats are
/// therefore followed into another zone only in a hall that keeps most of them.
pub(super) fn find(map: &SeatMap, open: &Open, policy: TripPolicy, update: &Update) -> SeatMatch {
    let (old, new) = (map.layout(), &*open.layout);
    let renamed = match map.has(gate::SEATS_BY_LABEL) {
        true => match_by_labels(old, new, update.keep_seats == Some(true)),
        false => renamed_seats(old, new),
    };
    let mut seats = SeatMatch { renamed, ..SeatMatch::default() };
    let is_edit = update.keep_seats.unwrap_or_else(|| {
        let all = (0..).map(SeatNo::new).take(old.seats().len());
        is_hall(open)
            && 2 * all.filter_map(|seat| seats.find(old, new, seat)).count() > old.seats().len()
    });
    seats.across_zones = update.keep_seats.unwrap_or(is_edit && update.zone_mapping.is_empty());
    if is_edit && map.has(gate::KEEP_REMAINING_SEATS) {
        seats.keeps_each_seat = true;
        seats.waived = missing_kinds(new).without(Attributes::from_bits(policy.entitlements));
    }
    seats
}

fn is_hall(open: &Open) -> bool {
    let geometry = open.layout.geometry().filter(|_| open.leg_count() == 1);
    geometry.and_then(|it| pb::Geometry::decode(&it.bytes()[..]).ok()).is_some_and(|it| {
        !it.seat_labels.is_empty() || it.shapes.iter().any(|it| it.kind() == pb::ShapeKind::Stage)
    })
}

/// The restricted kinds of seat that the layout does not have.
fn missing_kinds(layout: &Layout) -> Attributes {
    layout.seats().iter().fold(Attributes::KEPT, |missing, seat| missing.without(seat.attributes))
}
