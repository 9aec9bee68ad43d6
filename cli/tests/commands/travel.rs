//! Changes on the day of travel. Times in 2020 are past, and those in 2090 are to come.

use crate::operator::Operator;

/// The trip `t` has left Ash and Birch.
const OPEN: &str = "trip open t --layout ~/four-seats.txt --stops Ash,Birch,Cedar,Dale \
    --departure Ash=2020-01-01T08:00Z --departure Birch=2020-01-01T09:00Z \
    --departure Cedar=2090-01-01T10:00Z --arrival Dale=2090-01-01T11:00Z";

/// Ann and Bob have got off at Birch, and Cy is on board.
const SALES: &str = "hold t 1A --to Birch --after-departure --buyer ann --id #1
    confirm t #1
    hold t 1B --to Birch --after-departure --buyer bob --id #2
    confirm t #2
    hold t 2A --buyer cy --id #3
    confirm t #3
    trip update t --close-at-departure";

async fn under_way() -> Operator {
    let operator = Operator::start().await;
    operator.script(OPEN);
    operator.script(SALES);
    operator
}

#[tokio::test(flavor = "multi_thread")]
async fn a_breakdown_and_an_early_end_keep_the_passenger_on_board() {
    under_way().await.script(
        "trip show t | 0 | progress has left Birch
        trip swap-vehicle t --layout ~/two-seats.txt --not-departed | 4 | do not fit 1
        trip swap-vehicle t --layout ~/two-seats.txt | 0 | cy 2A 1A | ann 1A its ride is over
        lookup t #1 | 0 | confirmed | seats 1A | places of an earlier vehicle
        trip update t --stops Ash,Birch,Cedar | 4 | --shorten-rides is enough for 1
        trip update t --stops Ash,Birch,Cedar --shorten-rides | 0 | 1A (shortened, booked to Dale)
        trip manifest t | 0 | bookings 3 | 1A Ash Cedar cy | shortened, booked to Dale
        trip manifest t --csv | 0 | class,note | shortened, booked to Dale
        hold t 1A --from Birch --after-departure -o json | 4 | SEAT_TAKEN",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_delay_reopens_a_stop_only_if_the_trip_has_not_left_it() {
    under_way().await.script(
        "trip update t --expected-delay 500000h | 0 | has left Birch, so the times up to there stay
        trip update t --delay 500000h | 0 | has left Birch, so the times up to there stay
        hold t 2B --from Birch -o json | 4 | SALE_CLOSED
        trip update t --expected-delay 500000h --last-stop-left Ash | 0 | having left Birch
        hold t 2B --from Birch
        trip update t --last-stop-left Cedar
        trip show t | 0 | closed (departed) | has left Cedar (corrected)
        trip update t --last-stop-left Elm | 2 | no stop named",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cancellation_names_the_rides_that_are_over() {
    under_way().await.script(
        "trip cancel t --dry-run | 0 | does not refund | --not-departed
        trip cancel t --dry-run --not-departed | 0 | !does not refund
        trip cancel t | 0 | ended 3 | rides over 2 | 0..1 ann | 0..1 bob | !0..3 cy
        trip cancel t --not-departed | 0 | !rides over
        trip show t | 0 | has not left its first stop",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_date_of_a_season_does_not_take_the_seats_of_an_earlier_vehicle() {
    Operator::start().await.script(
        "trip open a --layout ~/four-seats.txt --stops Ash,Birch
        trip open b --layout ~/four-seats.txt --stops Ash,Birch
        trip open c --layout ~/two-seats.txt --stops Ash,Birch
        season set s --trips a,b
        season hold s 2A --buyer ann --id #1
        bundle confirm a #1
        trip swap-vehicle a --layout ~/two-seats.txt --last-stop-left Birch | 0 | its ride is over
        season add s c | 1 | ann | in the layout of the new one
        trip swap-vehicle b --layout ~/two-seats.txt | 0 | ann 2A 1A
        season add s c | 0 | 1 ticket(s) have places
        bundle show a #1 | 0 | a confirmed 2A | b confirmed 1A | c confirmed 1A",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deleted_trip_returns_with_its_progress_and_the_rides_that_are_over() {
    let folder = tempfile::tempdir().unwrap();
    let backup = folder.path().join("backup");
    under_way().await.script(&format!(
        "trip swap-vehicle t --layout ~/two-seats.txt --last-stop-left Birch
        backup create {0}
        trip delete t --force
        trip restore t --from {0} --force | 0 | its ride is over | !lost
        trip manifest t | 0 | bookings 3 | 1A Ash Dale cy | places of an earlier vehicle
        trip show t | 0 | has left Birch (corrected)",
        backup.display()
    ));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_trip_that_has_arrived_is_not_on_sale() {
    Operator::start().await.script(
        "trip open t --layout ~/four-seats.txt --stops Ash,Birch --arrival Birch=2020-01-01T09:00Z
        trip show t | 0 | closed (departed)
        hold t 1A -o json | 4 | SALE_CLOSED",
    );
}
