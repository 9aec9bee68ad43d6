//! Builders for the commands that a coordinator and a rebooking send to the trip `trip`.

use proto::ids::HoldId;
use seatgrid_actors::seat_map::*;

use crate::venue::commands::*;

/// A booking, or the seats or the number of places of it that `places` names.
pub(crate) fn old(booking: HoldId, places: &str) -> Replacement {
    let mut end = Replacement::default();
    end.hold = booking.as_bytes().to_vec();
    match places.parse() {
        Ok(quantity) => end.quantity = quantity,
        Err(_) => end.seats = places.split_whitespace().map(String::from).collect(),
    }
    end
}

/// Makes a hold a part of an exchange. Without `ends`, its old booking is on another trip.
pub(crate) fn as_exchange<'a>(
    options: &'a mut HoldOptions,
    ends: &[Replacement],
) -> &'a mut Exchange {
    let new_trips = vec!["lead".to_owned(), "trip".to_owned()];
    as_part(options);
    let mark = options.bundle.as_mut().unwrap();
    mark.request_hash = 7;
    mark.links = Some(BundleLinks::new(&new_trips, Some(String::new())));
    let link = |trip: &str, hold: &[u8]| BookingLink { trip: trip.into(), hold: hold.to_vec() };
    let exchange = options.exchange.insert(Box::default());
    exchange.new_trips = new_trips;
    exchange.ends = ends.to_vec();
    exchange.replaces = ends.iter().map(|end| link("trip", &end.hold)).collect();
    if ends.is_empty() {
        exchange.replaces.push(link("other", id(1).as_bytes()));
    }
    exchange
}

/// With `hold("")`, the part only ends bookings.
pub(crate) fn exchange(hold: CommandBody, ends: &[Replacement]) -> CommandBody {
    with(hold, |options| _ = as_exchange(options, ends))
}

pub(crate) fn pin(part: HoldId) -> CommandBody {
    step(part, BundleAction::Pin(Some(LatePolicy::Reacquire)))
}

pub(crate) fn confirm_part(part: HoldId) -> CommandBody {
    step(part, BundleAction::Confirm)
}

pub(crate) fn abort(part: HoldId) -> CommandBody {
    step(part, BundleAction::Abort { failure: Vec::new(), failed_to_confirm: false })
}

pub(crate) fn pause(owner: u64, duration_ms: u64) -> CommandBody {
    Manage::PauseSales(SalesPause { owner, duration_ms }).into()
}
