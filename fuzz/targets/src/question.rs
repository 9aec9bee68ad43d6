//! Read and watch requests. The first byte selects the message.
//!
//! Every request round-trips. A query on the shared fixture returns an encodable response or an
//! error with a reason.

use prost::Message;
use proto::pb::{self, Problem};

use crate::{Seed, named, once, world};

/// Decodes and executes a query.
pub fn run(bytes: &[u8]) {
    let Some((kind, bytes)) = bytes.split_first() else { return };
    let map = world::busy();
    match kind % 5 {
        0 => answered(once(bytes).map(|request| node::fuzzing::get_trip(request, &map))),
        1 => answered(once(bytes).map(|request| node::fuzzing::get_hold(&request, &map))),
        2 => answered(once(bytes).map(|request| node::fuzzing::explain_seat(request, &map))),
        3 => drop(once::<pb::ListTripsRequest>(bytes)),
        _ => {
            let Some(watch) = once::<pb::WatchRequest>(bytes) else { return };
            // A watch starts with a snapshot equivalent to this read.
            let trip_id = watch.trip_id;
            let request = pb::GetTripRequest { trip_id, seats: true, ..Default::default() };
            answered(Some(node::fuzzing::get_trip(request, &map)));
        }
    }
}

fn answered<A: Message + Default + PartialEq>(answer: Option<Result<A, Problem>>) {
    match answer {
        Some(Ok(answer)) => {
            assert!(A::decode(answer.encode_to_vec().as_slice()).as_ref() == Ok(&answer));
        }
        Some(Err(problem)) => crate::request::is_told(&problem),
        None => {}
    }
}

/// A query of every kind.
pub fn seeds() -> Vec<Seed> {
    let trip_id = || world::trip_id().as_str().to_owned();
    let legs = Some(pb::Legs { from: 1, to: 2 });
    let hold_id = bytes::Bytes::copy_from_slice(world::hold_id(1).as_bytes());
    let trip = pb::GetTripRequest { trip_id: trip_id(), seats: true, legs, ..Default::default() };
    let hold = pb::GetHoldRequest { trip_id: trip_id(), hold_id, ..Default::default() };
    let seat = pb::ExplainSeatRequest { trip_id: trip_id(), seat: "1A".into(), legs };
    let list = pb::ListTripsRequest { page_size: 9, prefix: "coach".into(), ..Default::default() };
    let watch = pb::WatchRequest { trip_id: trip_id(), from_version: 7, ..Default::default() };
    vec![
        ("trip", named(0, &trip)),
        ("hold", named(1, &hold)),
        ("seat", named(2, &seat)),
        ("list", named(3, &list)),
        ("watch", named(4, &watch)),
    ]
}
