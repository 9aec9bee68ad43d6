//! Stop ids, expected times and holds by stop.

use crate::operator::Operator;

#[tokio::test(flavor = "multi_thread")]
async fn stops_are_recognised_by_id() {
    let operator = Operator::start().await;
    operator.script(
        "trip open t --layout minibus.txt --stops A,B,C --stop-id B=de=7 --station C=hub
        trip update t --platform B=4 --departure de=7=2090-01-01T10:00Z
        hold t 1A --from de=7 --to hub --id #1 | 0 | legs 1..2
        trip update t --stops X,A,Bonn,C --stop-id Bonn=de=7 | 0 | !RETIMED
        trip show t | 0 | 2 Bonn 2090-01-01T10:00:00Z 4 de=7 3 C hub
        lookup t #1 | 0 | held | legs 2..3
        hold t 2A --legs 1..2 --from de=7 -o json | 4 | VERSION_MISMATCH
        hold t 2A --from nowhere | 2 | nowhere
        hold t --best 2 --to A | 0 | legs 0..1
        waitlist join t --quantity 15 --from A | 0 | waiting | legs 1..3
        trip update t --stops X,Bonn,C --dry-run | 0 | dropped from the waitlist: 1
        trip update t --stop-id X=1 --platform 1=9 --dry-run | 0 | 1 means A here, not X
        trip update t --arrival C=2089-01-01T10:00Z --dry-run | 0 | reaches C before it leaves Bonn",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn an_earlier_visit_of_a_stop_does_not_take_its_bookings() {
    let operator = Operator::start().await;
    operator.script(
        "trip open t --layout minibus.txt --stops A,B,C --departure A=2090-01-01T08:00Z
        hold t 1A --id #1
        trip update t --stops A,X,A,B,C --departure 0=2090-01-01T06:00Z | 0 | !RETIMED
        lookup t #1 | 0 | legs 2..4",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn an_expected_delay_keeps_the_timetable_and_the_sale_open() {
    let operator = Operator::start().await;
    operator.script(
        "trip open t --layout minibus.txt --stops A,B --departure A=2020-01-01T10:00Z
        hold t 1A --buyer ann
        trip update t --expected-delay 20m | 0 | ann 2020-01-01T10:00:00Z → 2020-01-01T10:20:00Z
        trip update t --expected-delay 20m --close-at-departure | 0 | !RETIMED
        trip show t | 0 | departed | 10:00:00Z (expected 2020-01-01T10:20:00Z)
        trip update t --expected-departure A=2090-01-01T10:00Z
        trip show t | 0 | sale open
        hold t 2A
        trip update t --expected-delay 0
        trip show t | 0 | departed | !expected
        trip update t --expected-delay 5m --delay 5m | 2",
    );
}
