//! The steps that restore the fixture's trip after its deletion, and after an update.

use std::num::NonZeroU64;
use std::sync::{Arc, LazyLock};

use actors::feed::{export_changes, record_feed};
use actors::seat_map::restore::{
    Choices, Ledger, RestorePlan, RestoreRun, TripChanges, TripImport,
};
use actors::seat_map::{ClusterVersion, Command, Layout, Manage, SeatMap, Update};

use crate::{managed, world};

const NAMES: [&str; 5] =
    ["restore-open", "restore-rearrange", "restore-return", "restore-rejoin", "restore-finish"];

static STEPS: LazyLock<Vec<Command>> = LazyLock::new(|| {
    let id = world::trip_id();
    let mut map = managed::trip();
    let backup = TripImport::copy(&map);
    let now = map.clock();
    let delete = world::command(800, Manage::Delete { archive: false, force: true }.into());
    let (_, feed) = record_feed(&id, &mut map, |map| map.apply(now, world::position(800), &delete));
    let mut changes = TripChanges::default();
    changes.add(&export_changes(feed)).expect("the changes were just encoded");
    let ledger = Ledger::new(&backup, &changes, None).expect("the changes are complete");
    let plan = RestorePlan::new(&id, &ledger, &Choices::default(), now);
    RestoreRun::new(NonZeroU64::MIN).steps(&plan.expect("nothing is in the way"))
});

/// The fixture's layout, with another name for its standing zone.
pub(crate) static LAYOUT: LazyLock<Arc<Layout>> = LazyLock::new(|| {
    let mut spec = world::open().layout.spec().clone();
    spec.zones[1].name = "pit".into();
    Arc::new(Layout::new(spec).expect("the layout is valid"))
});

/// A trip whose stops and zone were renamed, and the step that maps them back.
static RENAMED: LazyLock<(SeatMap, Command)> = LazyLock::new(|| {
    let id = world::trip_id();
    let mut map = managed::trip();
    map.configure(ClusterVersion::V7.into());
    let backup = TripImport::copy(&map);
    let now = map.clock();
    let mut stops = world::open().stops.clone();
    for stop in &mut stops {
        stop.name = format!("{} Hbf", stop.name).into();
    }
    let mut update = Box::<Update>::default();
    update.stops = Some(stops);
    update.rename_stops = true;
    update.layout = Some(Arc::clone(&LAYOUT));
    update.zone_mapping.insert("floor".into(), "pit".into());
    update.force = true;
    let update = world::command(800, Manage::Update(update).into());
    let run = RestoreRun::new(NonZeroU64::MIN);
    let mut changes = TripChanges::default();
    for (number, command) in (800..).zip([update, run.begin(&map)]) {
        let at = world::position(number);
        let (outcome, feed) = record_feed(&id, &mut map, |map| map.apply(now, at, &command));
        outcome.expect("the command is valid");
        changes.add(&export_changes(feed)).expect("the changes were just encoded");
    }
    let present = TripImport::copy(&map);
    let ledger = Ledger::new(&backup, &changes, Some(&present)).expect("the changes are complete");
    let plan = RestorePlan::new(&id, &ledger, &Choices::default(), now);
    let step = run.steps(&plan.expect("nothing is in the way")).remove(0);
    (map, step)
});

/// A step of every kind, and a name for each.
pub(crate) fn steps() -> Vec<(&'static str, Command)> {
    assert_eq!(STEPS.len(), NAMES.len());
    let with_mapping = ("restore-mapping", RENAMED.1.clone());
    NAMES.into_iter().zip(STEPS.iter().cloned()).chain([with_mapping]).collect()
}

/// The trip on which the step with a mapping has an effect.
pub(crate) fn renamed_trip() -> SeatMap {
    RENAMED.0.clone()
}

/// The trip before each step but the first. Only there does that step have an effect.
pub(crate) fn trips() -> Vec<SeatMap> {
    let now = managed::trip().clock();
    let map = SeatMap::open_by(now, world::position(801), &STEPS[0]);
    let mut map = map.expect("the first step opens the trip");
    map.configure(ClusterVersion::V6.into());
    let before = |(number, step)| {
        let before = map.clone();
        map.apply(now, world::position(number), step).expect("the step is the next");
        before
    };
    (802..).zip(&STEPS[1..]).map(before).collect()
}
