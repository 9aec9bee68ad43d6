//! The trips of a run.

use client_sdk::ids::TripId;
use client_sdk::pb;
use client_sdk::{Batch, Block, Client, Error, OpenTrip};

use super::plan::Plan;

/// Seats blocked per batch.
const BLOCKED_AT_A_TIME: u64 = 50;

/// Length of a block's reason: the maximum allowed.
const REASON_BYTES: usize = 256;

/// The name of a seat in the layout of [`open`].
pub(super) fn seat_name(number: u32) -> String {
    name(number.into())
}

/// The number of a seat, from its name.
pub(super) fn seat_number(name: &str) -> Option<u32> {
    name.parse::<u32>().ok()?.checked_sub(1)
}

/// Seats per row.
const ABREAST: u64 = 4;

/// Opens a trip and blocks the plan's extra seats, which follow those on sale.
pub(super) async fn open(client: &Client, trip: &TripId, plan: &Plan) -> Result<(), Error> {
    let seats = plan.seats + plan.blocked;
    let stops = (0..=plan.legs).map(|n| format!("stop {n}"));
    client.open_trip(OpenTrip::with_wire_layout(trip, layout(seats)).stop_names(stops)).await?;
    for first in (plan.seats..seats).step_by(BLOCKED_AT_A_TIME as usize) {
        let block = |n| Block::seats(trip, [name(n)]).reason("x".repeat(REASON_BYTES));
        let some = (first..seats.min(first + BLOCKED_AT_A_TIME)).map(block);
        client.batch(some.fold(Batch::new(trip), Batch::block)).await?;
    }
    Ok(())
}

fn name(number: u64) -> String {
    format!("{}", number + 1)
}

/// A coach whose seats are named from 1 on.
pub(crate) fn layout(seats: u64) -> pb::Layout {
    let place = |n: u64| pb::Place { seat: name(n), ..Default::default() };
    let row = |first: u64| pb::Row {
        deck: 0,
        places: (first..seats.min(first + ABREAST)).map(place).collect(),
    };
    pb::Layout {
        name: "coach".to_owned(),
        zones: vec![pb::Zone { name: "seats".to_owned(), general_admission_capacity: None }],
        rows: (0..seats).step_by(ABREAST as usize).map(row).collect(),
        ..Default::default()
    }
}
