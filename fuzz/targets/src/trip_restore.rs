//! The steps that restore the fixture's trip after its deletion.

use std::num::NonZeroU64;
use std::sync::LazyLock;

use actors::feed::{export_changes, record_feed};
use actors::seat_map::restore::{
    Choices, Ledger, RestorePlan, RestoreRun, TripChanges, TripImport,
};
use actors::seat_map::{ClusterVersion, Command, Manage, SeatMap};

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

/// A step of every kind that follows a deletion, and a name for each.
pub(crate) fn steps() -> Vec<(&'static str, Command)> {
    assert_eq!(STEPS.len(), NAMES.len());
    NAMES.into_iter().zip(STEPS.iter().cloned()).collect()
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
