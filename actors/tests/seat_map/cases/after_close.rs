//! Holds that restore a booking after its sale was closed.

use proto::ids::Timestamp;
use seatgrid_actors::seat_map::*;

use super::trip::Trip;
use crate::venue::commands::*;

fn closed() -> Trip {
    let mut trip = Trip::coach();
    trip.settings.version = ClusterVersion::V5;
    trip.ok(CommandBody::CloseSales);
    trip
}

fn late(hold: CommandBody) -> CommandBody {
    with(hold, |options| options.after_close = true)
}

#[test]
fn a_booking_is_made_once_and_the_sale_stays_closed() {
    for plain in [hold("1A"), hold("2"), best(1, Attributes::NONE)] {
        let mut trip = closed();
        let command = trip.command(late(plain.clone()));
        let first = trip.send(&command).unwrap();
        trip.ok(confirm(command.id.into()));
        assert_eq!(trip.send(&command), Ok(first));
        let without_option = Command { id: command.id, body: plain.clone() };
        assert_eq!(trip.send(&without_option), Err(Refusal::IdReused));
        trip.refuses(plain, "SALE_CLOSED");
    }
}

#[test]
fn every_other_rule_still_applies() {
    let ends = rules(|rules, _| rules.sale_closes_at = Some(Timestamp::from_unix_ms(1)));
    for (before, code) in [
        (late(hold("1A")), "SEAT_TAKEN"),
        (ends, "SALE_CLOSED"),
        (Manage::CancelTrip.into(), "SALE_CLOSED"),
    ] {
        let mut trip = closed();
        trip.ok(before);
        trip.now_ms = 1;
        trip.refuses(late(hold("1A")), code);
    }
}

#[test]
fn a_waiting_party_cannot_use_it() {
    let mut trip = closed();
    let command = trip.command(join(1, |join| join.options.after_close = true));
    assert_eq!(trip.apply(&command).unwrap_err().code(), "NOT_SUPPORTED");
}
