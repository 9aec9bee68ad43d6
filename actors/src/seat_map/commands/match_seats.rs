//! Finds a trip's seats in a new layout.

use prost::Message as _;
use proto::ids::SeatNo;
use proto::pb;

use crate::seat_map::model::{Layout, Open, SeatMatch, Update, renamed_seats};

/// Vehicles share seat names, and a passenger in first class must stay there. By default, seats are
/// therefore followed into another zone only in a hall that keeps most of them.
pub(super) fn find(old: &Layout, open: &Open, update: &Update) -> SeatMatch {
    let new = &*open.layout;
    let mut seats = SeatMatch { renamed: renamed_seats(old, new), across_zones: false };
    seats.across_zones = update.keep_seats.unwrap_or_else(|| {
        let all = (0..).map(SeatNo::new).take(old.seats().len());
        update.zone_mapping.is_empty()
            && is_hall(open)
            && 2 * all.filter_map(|seat| seats.find(old, new, seat)).count() > old.seats().len()
    });
    seats
}

fn is_hall(open: &Open) -> bool {
    let geometry = open.layout.geometry().filter(|_| open.leg_count() == 1);
    geometry.and_then(|it| pb::Geometry::decode(&it.bytes()[..]).ok()).is_some_and(|it| {
        !it.seat_labels.is_empty() || it.shapes.iter().any(|it| it.kind() == pb::ShapeKind::Stage)
    })
}
