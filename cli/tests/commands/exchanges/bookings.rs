//! `seatgrid exchange`.

use std::process::Stdio;

use serde_json::json;

use super::{book, id, live};
use crate::operator::Operator;

#[tokio::test(flavor = "multi_thread")]
async fn the_new_booking_keeps_what_no_option_changes() {
    let operator = Operator::start().await;
    operator.script(
        "trip open a --layout ~/first-class.txt --stops Ash,Birch,Cedar --stop-id Birch=b
        trip open b --layout ~/first-class.txt --stops Elm,Ash,Birke,Cedar --stop-id Birke=b
        trip open c --layout ~/four-seats.txt --stops Birch,Cedar",
    );
    book(&operator, "a", 1, "F1 F2 --from Birch --buyer ann --reference order-1");
    let [first, second] = [id(1), id(2)];
    operator.script(&format!(
        "exchange a #1 | 2 | nothing would change
        exchange a #1 F3 | 2 | 1 new seat(s) for a party of 2 | --give
        exchange a #1 --to-trip nowhere | 3 | trip nowhere: | !trip a:
        exchange a #1 --to-trip c | 3 | --zone takes another zone
        exchange a #1 --to-trip b --if-revision 99999999 | 4 | seatgrid lookup a
        exchange a #1 --to-trip b --id #2 | 0 | state confirmed | replaces {first} on a | !replayed
        exchange a #1 --to-trip b --id #2 | 0 | state confirmed | replayed
        exchange a #1 --to-trip b | 4 | exchanged for {second} on b
        lookup a #1 | 0 | state cancelled | exchanged for {second} on b
        lookup b #2 | 0 | buyer ann | reference order-1 | seats F | legs 2..3 | replaces {first}"
    ));
    let new = operator.json("lookup b #2").remove(0);
    assert_eq!(new["seats"].as_array().unwrap().len(), 2);
    let replaces = json!([{"trip": "a", "hold": first}]);
    assert_eq!(
        new["exchange"],
        json!({"replaces": replaces, "replaced_by": [], "rebooked": false})
    );

    operator.script("exchange b #2 2B --to-trip c --from Birch --party 1 --buyer bob");
    operator.script("bundle show b #2 | 0 | state cancelled | exchanged for");
    assert_eq!(live(&operator), ["c confirmed bob 2B"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_party_keeps_its_needs_or_must_name_its_seats() {
    let operator = Operator::start().await;
    operator.script("trip open a --layout minibus.txt\ntrip open b --layout minibus.txt");
    book(&operator, "a", 1, "2B 2C --buyer ann");
    operator.script(
        "exchange a #1 --to-trip b | 2 | different kinds of seat
        exchange a #1 --to-trip b --give 2C --id #2 | 0 | b confirmed 2C
        exchange a #1 --to-trip b --give 2C --id #2 | 0 | replayed
        lookup a #1 | 0 | state confirmed | partly exchanged for",
    );
    assert_eq!(live(&operator), ["a confirmed ann 2B", "b confirmed ann 2C"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn on_its_own_trip_a_booking_rides_further_or_changes_its_zone() {
    let operator = Operator::start().await;
    operator.script(
        "trip open t --layout ~/four-seats.txt --stops Ash,Birch,Cedar,Dale --max-per-buyer 2
        trip open hall --layout hall-1000.json",
    );
    book(&operator, "t", 1, "1A 1B --to Birch --buyer ann");
    book(&operator, "t", 9, "1A --from Cedar --buyer bob");
    operator.script(
        "exchange t #1 --to Cedar --id #2 | 0 | t confirmed 1A 1B 0..2
        exchange t #2 --to Dale | 4 | --reseat takes other seats
        exchange t #2 --to Dale --adjacent | 0 | t confirmed 2A 2B 0..3",
    );
    assert_eq!(live(&operator), ["t confirmed ann 2A 2B", "t confirmed bob 1A"]);

    book(&operator, "hall", 4, "--zone Standing --quantity 3");
    operator.script(
        "exchange hall #4 --give-quantity 1 --zone Stalls --id #5
        lookup hall #4 | 0 | quantity 2
        exchange hall #5 --zone Standing | 0 | hall confirmed 1 × Standing",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_held_exchange_changes_nothing_until_it_is_confirmed() {
    let operator = Operator::start().await;
    operator.script("trip open a --layout minibus.txt\ntrip open b --layout minibus.txt");
    book(&operator, "a", 1, "1A --buyer ann");
    operator.script(
        "exchange a #1 4A --to-trip b --hold-only --ttl 5m --id #2 | 0 | seatgrid bundle confirm b",
    );
    assert_eq!(live(&operator), ["a confirmed ann 1A", "b held ann 4A"]);
    operator.script("exchange b #2 4B | 4 | this hold is held\nbundle release b #2");
    assert_eq!(live(&operator), ["a confirmed ann 1A"]);

    operator.script(
        "exchange a #1 4A --to-trip b --hold-only --id #3
        swap a #1 --give 1A --take 1B
        bundle confirm b #3 | 4 | the old booking has changed
        exchange a #1 4A --to-trip b --hold-only --id #4
        bundle confirm b #4 | 0 | state confirmed | replaces",
    );
    assert_eq!(live(&operator), ["b confirmed ann 4A"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn of_two_agents_who_exchange_one_booking_only_one_books() {
    let operator = Operator::start().await;
    for trip in ["a", "b", "c"] {
        operator.script(&format!("trip open {trip} --layout minibus.txt"));
    }
    book(&operator, "a", 1, "1A --buyer ann");
    operator.script(
        "exchange a #1 1A --to-trip b --hold-only --id #2
        exchange a #1 1A --to-trip c --hold-only --id #3
        bundle confirm b #2
        bundle confirm c #3 | 4",
    );
    assert_eq!(live(&operator), ["b confirmed ann 1A"]);

    let agents = ["a", "c"].map(|trip| {
        let mut command = operator.command(&format!("exchange b #2 1A --to-trip {trip}"));
        (trip, command.stdout(Stdio::null()).spawn().unwrap())
    });
    let mut results = agents.map(|(trip, mut agent)| (agent.wait().unwrap().code(), trip));
    results.sort();
    let [(Some(0), winner), (Some(4), _)] = results else { panic!("{results:?}") };
    assert_eq!(live(&operator), [format!("{winner} confirmed ann 1A")]);
}
