//! A trip with displaced bookings, the commands that displace and seat them, and its restore.

use std::num::NonZeroU64;
use std::sync::{Arc, LazyLock};

use actors::feed::{export_changes, record_feed};
use actors::ids::BuyerId;
use actors::seat_map::restore::{
    Choices, Ledger, RestorePlan, RestoreRun, TripChanges, TripImport,
};
use actors::seat_map::{
    Cancel, Cancellation, ClusterVersion, Command, CommandBody, Confirm, Hold, Manage, NewBlock,
    Open, OtherZone, Part, SeatMap, Span, StopPatch, Update, derived_id,
};

use crate::world;

/// The ids of the two bookings, and of the update that has blocked the single one's seat.
const PAIR: u128 = 1;
const SINGLE: u128 = 3;
const BLOCK_OF_SINGLE: u128 = 6;

static TRIP: LazyLock<SeatMap> = LazyLock::new(|| {
    // Without times, no ride is over.
    let mut open = Open::clone(&world::open());
    open.stops.iter_mut().for_each(|stop| stop.departs_at = None);
    let id = world::command(100, CommandBody::Freeze).id;
    let map = SeatMap::open(world::at(0), world::position(1), id, &Arc::new(open));
    let mut map = map.expect("the trip is valid");
    map.configure(ClusterVersion::LATEST.into());
    let hold = |seats| {
        let buyer = BuyerId::new("ann").expect("it is a valid name");
        let seats = world::names(seats);
        CommandBody::Hold(Hold { buyer, seats, legs: Span::Whole, ttl_ms: 0 })
    };
    let confirm = |hold| {
        CommandBody::Confirm(Confirm { hold: world::hold_id(hold), fence: None, late: None })
    };
    let bodies = [
        hold(&["1A", "1B"]),
        confirm(PAIR),
        hold(&["1C"]),
        confirm(SINGLE),
        block("1A", 1),
        block("1C", 0),
    ];
    for (number, body) in (1..).zip(bodies) {
        let command = world::command(number.into(), body);
        let outcome = map.apply(map.clock(), world::position(number + 1), &command);
        outcome.expect("the command is valid");
    }
    let options = |id| map.view().hold_options(world::hold_id(id));
    assert!([PAIR, SINGLE].iter().all(|&id| options(id).sold_ride().is_some()));
    map
});

/// The steps that undo a further block, and those that undo a deletion. Each has its name, and the
/// trip on which it has an effect.
static RESTORES: LazyLock<[(&str, SeatMap, Command); 2]> = LazyLock::new(|| {
    let (blocked, mut rearranging) = begin_restore(block("1B", 0));
    let (mut opened, mut returning) =
        begin_restore(Manage::Delete { archive: false, force: true }.into());
    let outcome = opened.apply(opened.clock(), world::position(802), &returning.remove(0));
    outcome.expect("the step is the next");
    [
        ("restore-rides", blocked, rearranging.remove(0)),
        ("restore-displaced", opened, returning.remove(0)),
    ]
});

/// A pair that lacks one seat on the first leg, and a passenger without any.
pub(crate) fn trip() -> SeatMap {
    TRIP.clone()
}

/// The commands of cluster version 8 that concern displaced bookings, and a name for each.
pub(crate) fn commands() -> Vec<(&'static str, Command)> {
    let mut patch = StopPatch::default();
    patch.stop = "Bonn".into();
    patch.index = Some(2);
    patch.expected_arrival_ms = Some(9_000);
    patch.platform = Some("4".into());
    patch.alighting = Some(false);
    let mut other = OtherZone::default();
    other.sold = "main".into();
    other.allowed = "floor".into();
    let blocked = derived_id::of_block(world::hold_id(BLOCK_OF_SINGLE).into());
    let one_less =
        CommandBody::Cancel(Cancel { hold: world::hold_id(PAIR), part: Part::Quantity(1) });
    let revision = TRIP.hold_details(world::hold_id(PAIR)).expect("it is live").revision;
    let mut cancellation = Cancellation::default();
    cancellation.ran = Some(false);
    cancellation.displace = true;
    let bodies = [
        ("update-block", block("1B", 1)),
        ("update-other-zone", displacing(|update| update.other_zones = vec![other])),
        ("update-unblock", displacing(|update| update.unblock = vec![blocked])),
        ("cancel-if-revision", one_less.if_revision(revision).expect("it changes a booking")),
        ("update-stop-patch", displacing(|update| update.stop_patches = vec![patch])),
        ("cancel-trip-displace", Manage::CancelTripWith(cancellation).into()),
    ];
    (951..).zip(bodies).map(|(number, (name, body))| (name, world::command(number, body))).collect()
}

/// The steps of a restore that carry rides, and a name for each.
pub(crate) fn restore_steps() -> impl Iterator<Item = (&'static str, Command)> {
    RESTORES.iter().map(|(name, _, step)| (*name, step.clone()))
}

/// The trips on which those steps have an effect.
pub(crate) fn restoring_trips() -> impl Iterator<Item = SeatMap> {
    RESTORES.iter().map(|(_, map, _)| map.clone())
}

/// The trip once the restore after a mistake has begun, and the remaining steps.
fn begin_restore(mistake: CommandBody) -> (SeatMap, Vec<Command>) {
    let id = world::trip_id();
    let mut map = trip();
    let backup = TripImport::copy(&map);
    let now = map.clock();
    let run = RestoreRun::new(NonZeroU64::MIN);
    let mut changes = TripChanges::default();
    for (number, command) in (800..).zip([world::command(800, mistake), run.begin(&map)]) {
        if map.is_removed() {
            break;
        }
        let at = world::position(number);
        let (outcome, feed) = record_feed(&id, &mut map, |map| map.apply(now, at, &command));
        outcome.expect("the command is valid");
        changes.add(&export_changes(feed)).expect("the changes were just encoded");
    }
    let present = (!map.is_removed()).then(|| TripImport::copy(&map));
    let ledger = Ledger::new(&backup, &changes, present.as_ref());
    let ledger = ledger.expect("the changes are complete");
    let plan = RestorePlan::new(&id, &ledger, &Choices::default(), now);
    let mut steps = run.steps(&plan.expect("nothing is in the way"));
    if map.is_removed() {
        let opened = SeatMap::open_by(now, world::position(801), &steps.remove(0));
        map = opened.expect("the first step opens the trip");
        map.configure(ClusterVersion::LATEST.into());
    }
    (map, steps)
}

/// Blocks a seat up to the stop `to`, or on the whole trip if that is 0.
fn block(seat: &str, to: u32) -> CommandBody {
    let mut block = NewBlock::default();
    block.seats = vec![seat.into()];
    block.to = to;
    block.note = "broken".into();
    displacing(|update| update.block = Some(block))
}

fn displacing(edit: impl FnOnce(&mut Update)) -> CommandBody {
    let mut update = Box::<Update>::default();
    update.displace = true;
    edit(&mut update);
    Manage::Update(update).into()
}
