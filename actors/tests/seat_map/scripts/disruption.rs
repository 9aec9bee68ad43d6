//! The words of cluster version 8: updates, and the rides of the bookings that they affect.

use std::sync::Arc;

use proto::ids::{Legs, SeatNo};
use seatgrid_actors::seat_map::*;

use super::parse::{Line, parse_legs};
use super::print::Printer;
use crate::bookings;
use crate::venue::commands::{new_block, other_zone, stop_patch};

/// Takes the rest of the line as an update. `seats=` and `stops=` select from those that the trip
/// was opened with, and `unblock=` names the update that has made the block.
pub(super) fn parse_update(line: &mut Line<'_>, opened: &Open, printer: &mut Printer) -> Update {
    let mut update = Update::default();
    update.layout = line.take("seats").map(|names| vehicle(opened.layout.spec(), names));
    update.stops = line.take("stops").map(|names| {
        let is_listed = |stop: &&Stop| names.split(',').any(|name| *name == *stop.name);
        opened.stops.iter().filter(is_listed).cloned().collect()
    });
    if let Some(stop) = line.take("stop") {
        update.stop_patches.push(stop_patch(stop, |patch| {
            patch.boarding = line.take("boarding").map(|word| word == "yes");
            patch.alighting = line.take("alighting").map(|word| word == "yes");
        }));
    }
    if let Some(places) = line.take("block") {
        let block = update.block.insert(new_block(&places.replace(',', " ")));
        if let Some(legs) = line.take("legs").map(parse_legs) {
            block.from = legs.from().into();
            block.to = legs.to().into();
        }
    }
    update
        .unblock
        .extend(line.take("unblock").map(|name| derived_id::of_block(printer.id(name).into())));
    update.other_zones.extend(line.take("allow").map(|zone| other_zone("", zone)));
    match line.take("consent") {
        Some("displace") => update.displace = true,
        Some("force") => update.force = true,
        Some("shorten") => update.shorten_rides = true,
        other => assert_eq!(other, None),
    }
    update
}

/// The layout with only these seats, in one row.
fn vehicle(all: &LayoutSpec, names: &str) -> Arc<Layout> {
    let mut spec = all.clone();
    spec.seats.retain(|seat| names.split(',').any(|name| *name == *seat.name));
    spec.rows = vec![(0..spec.seats.len() as u32).map(SeatNo::new).map(Some).collect()];
    Arc::new(Layout::new(spec).unwrap())
}

impl Printer {
    pub(super) fn receipt(&self, name: &str, receipt: &Receipt) -> String {
        let Receipt { ended, displaced, seated, .. } = receipt;
        format!("{name}: done; {ended} ended, {displaced} displaced, {seated} seated again\n")
    }

    /// One line for each hold and booking, with its places and what it lacks.
    pub(super) fn rides(&self, map: &SeatMap) -> String {
        let stops = &map.trip().stops;
        let stretch = |legs: Legs| {
            [legs.from(), legs.to()].map(|stop| &*stops[usize::from(stop)].name).join("-")
        };
        let mut text = String::new();
        for (id, booking) in bookings::of(map) {
            let places = booking.segments.iter();
            let mut facts = Vec::from_iter(
                places.map(|(legs, it)| format!("{} {}", self.places(it), stretch(*legs))),
            );
            if let Some(ride) = &booking.ride {
                let gaps = ride.missing.iter();
                facts.extend(
                    gaps.map(|it| format!("{} without a place {}", it.count, stretch(it.legs()))),
                );
                if ride.legs().is_none() || ride.is_shortened() {
                    facts.push(format!("sold {}-{}", ride.from_stop(), ride.to_stop()));
                }
            }
            text += &format!(
                "{}, revision {}: {}\n",
                self.name(id),
                booking.revision,
                facts.join("; ")
            );
        }
        text
    }
}
