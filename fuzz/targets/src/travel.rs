//! The fixture's trip after its ride, and the commands of the day of travel.

use std::sync::{Arc, LazyLock};

use actors::seat_map::{ClusterVersion, Command, Layout, Manage, SeatMap, TripGuard, Update};

use crate::world;

/// The fixture's layout without 1C, which is booked.
pub(crate) static LAYOUT: LazyLock<Arc<Layout>> = LazyLock::new(|| {
    let mut spec = world::open().layout.spec().clone();
    spec.seats[2].name = "2C".into();
    Arc::new(Layout::new(spec).expect("the layout is valid"))
});

static TRIP: LazyLock<SeatMap> = LazyLock::new(|| {
    let mut map = world::busy();
    map.configure(ClusterVersion::V7.into());
    let mut update = Box::<Update>::default();
    update.layout = Some(Arc::clone(&LAYOUT));
    update.departed_stops = Some(3);
    let command = world::command(900, Manage::Update(update).into());
    map.apply(map.clock(), world::position(900), &command).expect("the command is valid");
    assert!(map.view().hold_options(world::hold_id(1)).is_unseated());
    map
});

/// A trip with a corrected progress and an unseated booking.
pub(crate) fn trip() -> SeatMap {
    TRIP.clone()
}

/// The commands that need the progress of a trip, and a name for each.
pub(crate) fn commands() -> Vec<(&'static str, Command)> {
    let mut correction = Box::<Update>::default();
    correction.departed_stops = Some(2);
    let mut early_end = Box::<Update>::default();
    early_end.stops = Some(world::open().stops[..2].into());
    early_end.keep_past_departures = true;
    early_end.shorten_rides = true;
    early_end.force = true;
    let commands = [
        ("update-progress", Manage::Update(correction)),
        ("update-shorten", Manage::Update(early_end)),
        ("cancel-not-departed", Manage::CancelNotDeparted(TripGuard::default())),
    ];
    let command = |(number, (name, manage)): (u128, (&'static str, Manage))| {
        (name, world::command(number, manage.into()))
    };
    (901..).zip(commands).map(command).collect()
}
