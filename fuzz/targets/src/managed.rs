//! The fixture's trip and commands from cluster version 3 on.

use std::sync::{Arc, LazyLock};

use actors::ids::{BuyerId, HoldId, Legs};
use actors::seat_map::{
    Adjacent, Attributes, Channel, ClusterVersion, Command, CommandBody, Conditions, EntrySettings,
    HoldBest, HoldOptions, Join, Layout, Load, LoadSegment, Manage, Rules, SeatMap, Span,
    StopDetails, Transfer, TripDetails, TripGuard, TripPolicy, Update, ZoneRef,
};

use crate::world;

/// A ranked layout with other seat numbers.
pub(crate) static LAYOUT: LazyLock<Arc<Layout>> = LazyLock::new(|| {
    let mut spec = world::open().layout.spec().clone();
    spec.seats.reverse();
    Arc::new(Layout::ranked(spec, vec![300, 0, 1]).expect("the layout is valid"))
});

static TRIP: LazyLock<SeatMap> = LazyLock::new(|| {
    let mut map = world::busy();
    let mut settings = EntrySettings::from(ClusterVersion::V3);
    settings.outage_ms = 700;
    settings.idempotency_window_ms = 60_000;
    map.configure(settings);
    let spill = CommandBody::Forget { before: map.clock() };
    for (number, body) in
        (500..).zip([spill, update(&LAYOUT), quota(), transfer("bob"), join(world::hold_id(700))])
    {
        let command = world::command(number.into(), body);
        map.apply(map.clock(), world::position(number), &command).expect("the command is valid");
    }
    map
});

/// A trip with a revision, a policy, a channel, a history, a waitlist, outage credit and spilled
/// entries.
pub(crate) fn trip() -> SeatMap {
    TRIP.clone()
}

/// A command of every kind, and a name for each.
pub(crate) fn commands() -> Vec<(&'static str, Command)> {
    let mut seats = Channel::default();
    seats.name = "office".into();
    seats.seats = vec!["1A".into()];
    seats.release_at_ms = 9;
    let mut options = HoldOptions::default();
    options.channel = "agent".into();
    options.entitlements = Attributes::KEPT.bits();
    let hold = world::hold(world::names(&["1A"])).with_options(options);
    let mut stops = Conditions::default();
    let mut guard = TripGuard::default();
    stops.from_stop = "first".into();
    guard.version = Some(7);
    let by_stop = world::hold(world::names(&["1A"])).with_conditions(stops);
    let details = TripDetails::new(stop_details(), "key".into());
    let bodies = [
        ("open-policy", Manage::Open(world::open(), policy()).into()),
        ("update", update(&world::open().layout)),
        ("update-ranked", update(&LAYOUT)),
        ("channel-quota", quota()),
        ("channel-seats", Manage::SetChannel(seats).into()),
        ("hold-channel", hold.expect("the options are valid")),
        ("transfer", transfer("eve")),
        ("archive-if-due", Manage::ArchiveIfDue.into()),
        ("cancel-trip", Manage::CancelTrip.into()),
        ("delete", Manage::Delete { archive: true, force: true }.into()),
        ("join-waitlist", join(world::hold_id(701))),
        ("leave-waitlist", Manage::LeaveWaitlist(world::hold_id(700)).into()),
        ("open-details", Manage::open(world::open(), policy(), details).into()),
        ("update-details", update_details()),
        ("hold-stops", by_stop.expect("the stop is valid")),
        ("cancel-trip-guarded", Manage::CancelTripIf(guard).into()),
    ];
    (601..).zip(bodies).map(|(number, (name, body))| (name, world::command(number, body))).collect()
}

/// A loaded booking of every shape, and a name for each.
pub(crate) fn loads() -> Vec<(&'static str, Command)> {
    let segment = |seat: &str, from, to| {
        let legs = Legs::new(from, to).expect("the legs are in order");
        LoadSegment::new(vec![seat.to_owned()], Span::Legs(legs))
    };
    let mut seats = Load::default();
    seats.buyer = "ann".into();
    seats.segments = vec![LoadSegment::new(vec!["1A".into()], Span::Whole)];
    seats.options.reference = "order".into();
    seats.conditions.from_stop = "first".into();
    let mut standing = Load::default();
    standing.segments = vec![LoadSegment::new(Vec::new(), Span::Whole)];
    standing.zone = "floor".into();
    standing.quantity = 2;
    let mut split = Load::default();
    split.segments = vec![segment("1A", 0, 1), segment("1B", 1, 2)];
    let loads = [("load-seats", seats), ("load-standing", standing), ("load-split", split)];
    let command = |number, load| world::command(number, Manage::Load(Box::new(load)).into());
    (651..).zip(loads).map(|(number, (name, load))| (name, command(number, load))).collect()
}

fn policy() -> TripPolicy {
    let mut policy = TripPolicy::default();
    policy.close_at_departure = true;
    policy.close_offset_ms = 900_000;
    policy.entitlements = Attributes::KEPT.bits();
    policy.companion_needs_accessible = true;
    policy.archive_after_ms = 50_000;
    policy
}

fn update(layout: &Arc<Layout>) -> CommandBody {
    let mut update = Box::<Update>::default();
    update.title = Some("Delayed".into());
    update.source = Some(7);
    update.force = true;
    update.stops = Some(world::open().stops.clone());
    update.rules = Some((Rules::default(), policy()));
    update.capacities = vec![("floor".into(), 300)];
    update.layout = Some(Arc::clone(layout));
    Manage::Update(update).into()
}

fn stop_details() -> Vec<StopDetails> {
    let mut stop = StopDetails::default();
    stop.id = "first".into();
    stop.station = "main".into();
    stop.expected_departure_ms = 9_000;
    vec![stop]
}

fn update_details() -> CommandBody {
    let mut update = Box::<Update>::default();
    update.stops = Some(world::open().stops.clone());
    update.stop_details = stop_details();
    update.layout = Some(Arc::clone(&LAYOUT));
    update.source_key = Some("key".into());
    update.zone_mapping.insert("floor".into(), "floor".into());
    Manage::Update(update).into()
}

fn quota() -> CommandBody {
    let mut channel = Channel::default();
    channel.name = "agent".into();
    channel.zone = "floor".into();
    channel.quota = 5;
    Manage::SetChannel(channel).into()
}

fn transfer(buyer: &str) -> CommandBody {
    let buyer = BuyerId::new(buyer).expect("it is a valid name");
    Manage::Transfer(Transfer::new(world::hold_id(1), buyer)).into()
}

/// Waits for more places than the zone has.
fn join(hold: HoldId) -> CommandBody {
    let request = HoldBest {
        buyer: BuyerId::new("wim").expect("it is a valid name"),
        quantity: 400,
        zone: Some(ZoneRef::Name("floor".into())),
        required: Attributes::NONE,
        wanted: Attributes::WINDOW,
        avoided: Attributes::NONE,
        adjacent: Adjacent::Preferred,
        legs: Span::Whole,
        ttl_ms: 0,
    };
    Manage::JoinWaitlist(Join::new(hold, request)).into()
}
