//! Gives the new parts of an exchange the buyer and the reference that they do not state.

use actors::ids::{BuyerId, HoldId, TripId};
use actors::seat_map::{BookingLink, CommandBody};
use proto::pb::{Code, GetHoldResponse, Problem};

use super::problems::at;
use super::{Call, NewBundle, NewPart, Trips};

/// Copies them from the first booking that the exchange replaces. Returns why that booking was not
/// found, if it was not.
///
/// A retry can find other values, or none. It still matches, because the fingerprint of such a
/// part leaves both out.
pub(super) async fn buyer_and_reference(
    trips: &impl Trips,
    new: &mut NewBundle,
) -> Result<Option<Problem>, Problem> {
    let Some(source) = new.parts.iter_mut().find_map(source_of) else { return Ok(None) };
    let trip = TripId::new(&source.trip).expect("the request was validated");
    let id = HoldId::from_slice(&source.hold).expect("the request was validated");
    let booking = match trips.call(&trip, id, Call::Read).await {
        Ok(reply) => reply.hold.unwrap_or_default(),
        // The hold refuses a new request, and replays an earlier one.
        Err(why) if matches!(why.code(), Code::UnknownHold | Code::TripNotFound) => {
            return Ok(Some(at(&trip, why)));
        }
        Err(why) => return Err(at(&trip, why)),
    };
    let mut has_inherited_buyer = false;
    for part in new.parts.iter_mut().filter(|part| !part.is_ending()) {
        if part.options.reference.is_empty() {
            part.options.reference.clone_from(&booking.reference);
        }
        let buyer = buyer_of(&mut part.hold);
        if buyer.as_str().is_empty() && !booking.buyer_id.is_empty() {
            *buyer = BuyerId::new(&booking.buyer_id).expect("the trip has accepted this id");
            has_inherited_buyer = true;
        }
    }
    if has_inherited_buyer {
        guard_against_transfer(new, &trip, &booking);
    }
    Ok(None)
}

/// A part lacks its buyer only because the booking is `missing`, so the refusal names that.
pub(super) fn explain(refusal: Problem, missing: Option<Problem>) -> Problem {
    let Some(cause) = missing else { return refusal };
    if refusal.code() != Code::BuyerRequired {
        return refusal;
    }
    Problem { is_final: refusal.is_final, replayed: refusal.replayed, ..cause }
}

/// The booking to inherit from, if the part lacks anything. A rebooking states all that it has.
fn source_of(part: &mut NewPart) -> Option<BookingLink> {
    let is_complete =
        !part.options.reference.is_empty() && !buyer_of(&mut part.hold).as_str().is_empty();
    let exchange = part.options.exchange.as_ref()?;
    if is_complete || part.is_ending() || exchange.is_rebooking {
        return None;
    }
    exchange.replaces.first().cloned()
}

fn buyer_of(hold: &mut CommandBody) -> &mut BuyerId {
    match hold {
        CommandBody::Hold(it) => &mut it.buyer,
        CommandBody::HoldBest(it) => &mut it.buyer,
        CommandBody::HoldQuantity(it) => &mut it.buyer,
        _ => unreachable!("a part is a hold"),
    }
}

/// After a transfer since the read, the new places would go to the booking's former buyer.
fn guard_against_transfer(new: &mut NewBundle, trip: &TripId, booking: &GetHoldResponse) {
    let on_trip = new.parts.iter_mut().filter(|part| part.trip == *trip);
    let exchanges = on_trip.filter_map(|part| part.options.exchange.as_mut());
    for end in exchanges.flat_map(|exchange| &mut exchange.ends) {
        if end.hold == booking.hold_id && end.fence == 0 {
            end.fence = booking.fence;
        }
    }
}
