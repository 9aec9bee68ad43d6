//! Exchanges, trades and rebookings, through the command line and the SDK.

mod bookings;
mod rebooking;
mod records;
mod sdk;
mod seats;

use crate::operator::Operator;

/// Books under the id `#number`.
fn book(operator: &Operator, trip: &str, number: u8, places: &str) {
    operator.script(&format!("hold {trip} {places} --id #{number}\nconfirm {trip} #{number}"));
}

/// The id that `#number` stands for, as commands print it.
fn id(number: u8) -> String {
    format!("aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaa{number}")
}

/// The live holds and bookings of all trips, each as `TRIP STATE BUYER SEAT…`. Sorted.
fn live(operator: &Operator) -> Vec<String> {
    let listing = operator.json("holds").remove(0);
    let describe = |hold: &serde_json::Value| {
        let seats = hold["seats"].as_array().unwrap();
        let words = [&hold["trip"], &hold["state"], &hold["buyer"]].into_iter().chain(seats);
        Vec::from_iter(words.map(|word| word.as_str().unwrap())).join(" ")
    };
    let mut lines = Vec::from_iter(listing["holds"].as_array().unwrap().iter().map(describe));
    lines.sort();
    lines
}
