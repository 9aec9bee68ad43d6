//! Cancelling a trip whose bookings are kept, or whose times have passed.

use super::coach;
use crate::operator::Operator;

#[tokio::test(flavor = "multi_thread")]
async fn a_cancelled_trip_keeps_its_bookings_and_payments_with_displace() {
    let operator = coach().await;
    operator.book(1, "1A 1B --buyer ann");
    operator.script(
        "hold t 2A --buyer bob --id #2
        pay t #2
        hold t 2B --buyer cy --id #3
        trip cancel t --dry-run | 0 | --displace keeps the bookings
        trip cancel t --displace | 0 | ended 1 | displaced 2
        confirm t #2 | 0 | no place
        holds t --displaced | 0 | ann | bob | !cy",
    );
    operator.assert_sold(&[0, 0, 0], 3);
    operator.script("cancel t #1 --quantity 1 | 0 | left 1 | from Ash to Dale\ncancel t #2");
    operator.assert_sold(&[0, 0, 0], 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn after_the_planned_arrival_a_cancellation_must_say_whether_the_trip_ran() {
    for (answer, result) in [("--ran", "rides over 1"), ("--not-departed", "!rides over")] {
        let operator = Operator::start().await;
        operator.script(
            "trip open t --layout ~/four-seats.txt --stops Ash,Birch \
             --departure Ash=2020-01-01T08:00Z --arrival Birch=2020-01-01T09:00Z",
        );
        operator.book(1, "1A --after-departure");
        operator.script(
            "trip cancel t --dry-run | 0 | add --ran
            trip cancel t | 2 | hint: add --ran if its rides were taken, or --not-departed
            trip cancel t --ran --not-departed | 2",
        );
        operator.assert_sold(&[1], 0);
        operator.script(&format!("trip cancel t {answer} | 0 | ended 1 | {result} | !never left"));
        operator.assert_sold(&[0], 0);
        operator.script("trip show t | 0 | !has arrived");
    }
}
