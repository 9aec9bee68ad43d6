//! The fixture's trip and commands for fare classes, selection rules, split seats and bundles.

use std::sync::{Arc, LazyLock};

use actors::ids::{BuyerId, Legs};
use actors::seat_map::{
    Adjacent, Attributes, BundleAction, BundleLinks, BundleStep, ClassChanges, ClassUpdate,
    ClusterVersion, Command, CommandBody, Hold, HoldBest, HoldOptions, IntentKind, JoiningPart,
    LatePolicy, Layout, Manage, Rules, SeatMap, Span, TripPolicy, Update,
};

use crate::world;

/// The seat 1C is a unit.
pub(crate) static LAYOUT: LazyLock<Arc<Layout>> = LazyLock::new(|| {
    let layout = Layout::clone(&world::open().layout).with_units(vec![0, 0, 300]);
    Arc::new(layout.expect("the unit is valid"))
});

/// How many of [`commands`] make the trip. The last of them pins the part.
const APPLIED: usize = 7;

/// The id of the command `hold-part`.
const PART: u128 = 805;

static TRIP: LazyLock<SeatMap> = LazyLock::new(|| {
    let id = world::command(800, CommandBody::Freeze).id;
    let opened = SeatMap::open(world::at(0), world::position(1), id, &world::open());
    let mut map = opened.expect("the trip is valid");
    map.configure(ClusterVersion::V4.into());
    for (number, (_, command)) in (2..).zip(commands()).take(APPLIED) {
        map.apply(map.clock(), world::position(number), &command).expect("the command is valid");
    }
    map
});

/// A trip with a fare class, a unit, selection rules, a split booking and a pinned part.
pub(crate) fn trip() -> SeatMap {
    TRIP.clone()
}

/// A command of every kind, and a name for each.
pub(crate) fn commands() -> Vec<(&'static str, Command)> {
    let part = |options: &mut HoldOptions| {
        let mark = options.bundle.get_or_insert_default();
        let trip = world::trip_id();
        mark.lead_trip = trip.as_str().into();
        mark.trips = vec![trip.as_str().into()];
    };
    let split = |new: &mut HoldOptions| {
        new.split_seats = true;
        new.cheapest_class = true;
    };
    let abort = BundleAction::Abort { failure: vec![1], failed_to_confirm: true };
    let bodies = [
        ("update-selection", selection_rules()),
        ("class", class()),
        ("hold-class", with(hold("1A", 0), |new| new.fare_class = "saver".into())),
        ("hold-override", with(hold("1B", 1), |new| new.override_rules = true)),
        ("hold-part", with(hold("1C", 0), part)),
        ("hold-split", with(best(), split)),
        ("bundle-pin", step(BundleAction::Pin(Some(LatePolicy::Reacquire)))),
        ("bundle-commit", step(BundleAction::Commit)),
        ("bundle-confirm", step(BundleAction::Confirm)),
        ("bundle-abort", step(abort)),
        ("classes", classes()),
    ];
    (801..).zip(bodies).map(|(number, (name, body))| (name, world::command(number, body))).collect()
}

/// The steps of a bundle that need cluster version 5.
pub(crate) fn v5_steps() -> impl Iterator<Item = (&'static str, Command)> {
    let links = BundleLinks::new(&["a".into(), "b".into()], Some("league".into()));
    let mut part = Box::<JoiningPart>::default();
    part.seats = vec!["1D".into()];
    part.options.bundle.get_or_insert_default().lead_trip = world::trip_id().to_string();
    let steps = [
        ("bundle-link", BundleAction::Link(links)),
        ("bundle-begin", BundleAction::Begin(IntentKind::Cancel.into())),
        ("bundle-suspend", BundleAction::Suspend),
        ("bundle-join", BundleAction::Join(part)),
    ];
    (851..).zip(steps).map(|(number, (name, action))| (name, world::command(number, step(action))))
}

fn selection_rules() -> CommandBody {
    let mut update = Box::<Update>::default();
    let mut policy = TripPolicy::default();
    policy.whole_units = true;
    policy.no_single_gaps = true;
    update.layout = Some(Arc::clone(&LAYOUT));
    update.rules = Some((Rules::default(), policy));
    Manage::Update(update).into()
}

fn class() -> CommandBody {
    let mut class = ClassUpdate::default();
    class.name = "saver".into();
    class.zone = "main".into();
    class.nested = Some(true);
    class.limit = Some(2);
    class.to_stop = 1;
    class.closes_at_ms = Some(900_000);
    Manage::SetClass(class).into()
}

fn classes() -> CommandBody {
    let mut all = ClassChanges::default();
    let mut class = ClassUpdate::default();
    class.name = "flex".into();
    class.closed = Some(true);
    class.to_stop = 1;
    class.limit = Some(1);
    all.changes = vec![class];
    all.replace = true;
    Manage::SetClasses(all).into()
}

fn buyer() -> BuyerId {
    BuyerId::new("ann").expect("it is a valid name")
}

fn hold(seat: &str, leg: u16) -> CommandBody {
    let legs = Span::Legs(Legs::new(leg, leg + 1).expect("from is smaller"));
    CommandBody::Hold(Hold { buyer: buyer(), seats: world::names(&[seat]), legs, ttl_ms: 0 })
}

fn best() -> CommandBody {
    CommandBody::HoldBest(HoldBest {
        buyer: buyer(),
        quantity: 1,
        zone: None,
        required: Attributes::NONE,
        wanted: Attributes::NONE,
        avoided: Attributes::NONE,
        adjacent: Adjacent::Preferred,
        legs: Span::Whole,
        ttl_ms: 0,
    })
}

fn with(hold: CommandBody, set: impl FnOnce(&mut HoldOptions)) -> CommandBody {
    let mut options = HoldOptions::default();
    set(&mut options);
    hold.with_options(options).expect("the options are valid")
}

fn step(action: BundleAction) -> CommandBody {
    Manage::Bundle(BundleStep::new(world::hold_id(PART), world::trip_id(), action)).into()
}
