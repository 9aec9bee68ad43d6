//! The files of `seatgrid booking load`.
//!
//! Reading never panics, and the bookings come in the order of the file.

use client_sdk::booking_file::read;
use client_sdk::ids::TripId;

use crate::Seed;

/// Runs one input.
pub fn run(bytes: &[u8]) {
    let trip = TripId::new("coach").expect("a word is a trip id");
    if let Ok(entries) = read(bytes, Some(&trip)) {
        assert!(entries.is_sorted_by(|a, b| a.number <= b.number));
        assert!(entries.iter().all(|entry| entry.trip == trip));
    }
}

/// One file of each format.
#[must_use]
pub fn seeds() -> Vec<Seed> {
    let id = "018f2b6e-0000-7000-8000-000000000001";
    let lines = format!(
        r#"{{"id":"{id}","seats":["1A"],"legs":"0..2","entitlements":["accessible"]}}
{{"key":"17","segments":[{{"seats":["1A"],"legs":"0..1"}}],"cancelled":true}}"#
    );
    let manifest = format!(
        r#"{{"trip":"coach","bookings":[{{"hold":"{id}","buyer":"","reference":"","seats":[],
"zone":"Floor","quantity":2,"origin":"A","destination":"B","legs":"0..1","fare_class":"",
"channel":"","entitlements":[]}}]}}"#
    );
    let sheet = format!("seats;zone;quantity;origin;destination;hold_id\n1A 1B;;2;A;B;{id}\n");
    vec![("lines", lines.into()), ("manifest", manifest.into()), ("sheet", sheet.into())]
}
