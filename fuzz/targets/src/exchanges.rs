//! A trip with exchanges in progress, and the commands that hold, confirm and end them.

use std::sync::{Arc, LazyLock};

use actors::ids::{BuyerId, Legs};
use actors::seat_map::{
    BookingLink, BundleAction, BundleStep, ClusterVersion, Command, CommandBody, Confirm, Hold,
    HoldOptions, Manage, Open, Replacement, SalesPause, SeatMap, Span, Swap,
};

use crate::world;

/// The ids of two bookings, and of a part for each: one that extends the short ride on its seat,
/// and a pinned one that only ends the other booking.
const SHORT: u128 = 1;
const SINGLE: u128 = 3;
const SHARING: u128 = 5;
const ENDING: u128 = 6;
/// The id of a booking that no exchange names.
const OTHER: u128 = 8;

static TRIP: LazyLock<SeatMap> = LazyLock::new(|| {
    // Without times, no ride is over.
    let mut open = Open::clone(&world::open());
    open.stops.iter_mut().for_each(|stop| stop.departs_at = None);
    open.rules.max_seats_per_buyer = 0;
    let id = world::command(100, CommandBody::Freeze).id;
    let map = SeatMap::open(world::at(0), world::position(1), id, &Arc::new(open));
    let mut map = map.expect("the trip is valid");
    map.configure(ClusterVersion::LATEST.into());
    let confirm = |hold| {
        CommandBody::Confirm(Confirm { hold: world::hold_id(hold), fence: None, late: None })
    };
    let first_leg = Span::Legs(Legs::new(0, 1).expect("it is one leg"));
    let bodies = [
        hold(&["1A"], first_leg),
        confirm(SHORT),
        hold(&["1B"], Span::Whole),
        confirm(SINGLE),
        exchange(&["1A"], SHORT),
        exchange(&[], SINGLE),
        step(ENDING, BundleAction::Pin(None)),
        hold(&["1C"], Span::Whole),
        confirm(OTHER),
    ];
    for (number, body) in (1..).zip(bodies) {
        let command = world::command(number.into(), body);
        let outcome = map.apply(map.clock(), world::position(number + 1), &command);
        outcome.expect("the command is valid");
    }
    map
});

pub(crate) fn trip() -> SeatMap {
    TRIP.clone()
}

/// The commands of exchanges, trades and pauses, and a name for each.
pub(crate) fn commands() -> Vec<(&'static str, Command)> {
    let pause = SalesPause { owner: 7, duration_ms: 1_000 };
    let swap = |id, hold, give, take| {
        let [give, take] = [give, take].map(|seat| world::names(&[seat]));
        let swap = Swap { hold: world::hold_id(hold), fence: None, give, take };
        world::command(id, CommandBody::Swap(swap))
    };
    let trade = vec![swap(980, SHARING, "1A", "1C"), swap(981, OTHER, "1C", "1A")];
    let bodies = [
        ("exchange-sharing", exchange(&["1C"], OTHER)),
        ("exchange-ending", exchange(&[], OTHER)),
        ("exchange-pin", step(SHARING, BundleAction::Pin(None))),
        ("exchange-confirm", step(SHARING, BundleAction::Confirm)),
        ("exchange-confirm-ending", step(ENDING, BundleAction::Confirm)),
        ("trade", CommandBody::Batch(trade)),
        ("pause-sales", Manage::PauseSales(pause).into()),
    ];
    (971..).zip(bodies).map(|(number, (name, body))| (name, world::command(number, body))).collect()
}

fn hold(seats: &[&str], legs: Span) -> CommandBody {
    let buyer = BuyerId::default();
    CommandBody::Hold(Hold { buyer, seats: world::names(seats), legs, ttl_ms: 0 })
}

/// Without seats, the part only ends the booking.
fn exchange(seats: &[&str], booking: u128) -> CommandBody {
    let trip = world::trip_id().to_string();
    let mut end = Replacement::default();
    end.hold = world::hold_id(booking).as_bytes().to_vec();
    let mut options = HoldOptions::default();
    options.bundle.get_or_insert_default().lead_trip.clone_from(&trip);
    let exchange = options.exchange.get_or_insert_default();
    exchange.replaces = vec![BookingLink { trip: trip.clone(), hold: end.hold.clone() }];
    exchange.new_trips = vec![trip];
    exchange.ends = vec![end];
    hold(seats, Span::Whole).with_options(options).expect("they are valid for a hold")
}

fn step(part: u128, action: BundleAction) -> CommandBody {
    Manage::Bundle(BundleStep::new(world::hold_id(part), world::trip_id(), action)).into()
}
