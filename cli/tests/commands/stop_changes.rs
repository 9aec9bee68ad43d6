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
        hold t 2A --legs 1..2 --from de=7 --to hub -o json | 4 | VERSION_MISMATCH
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

#[tokio::test(flavor = "multi_thread")]
async fn if_names_refuses_commands_that_were_written_before_a_stop_was_added() {
    let operator = Operator::start().await;
    operator.script("trip open t --layout minibus.txt --stops Bonn,Mainz,Ulm");
    let names_id = || operator.json("trip show t")[0]["names_id"].as_str().unwrap().to_owned();
    let seen = names_id();
    operator.script(&format!(
        "trip update t --title Night
        trip show t | 0 | names id {seen}
        hold t 1A --legs 1..2 --if-names {seen} --id #1
        confirm t #1
        block t 5A --if-names {seen} --id #2
        trip update t --stops Essen,Bonn,Mainz,Ulm --if-names {seen}
        hold t 2A --legs 1..2 --if-names {seen} | 4 | have changed | trip show
        hold t 2A --legs 1..2 | 4 | name both stops | --if-names
        swap t #1 --give 1A --take 2A --if-names {seen} -o json | 4 | NAMES_CHANGED
        cancel t #1 1A --if-names {seen} | 4 | have changed
        block t 2A --if-names {seen} | 4 | have changed
        unblock t #2 5A --if-names {seen} | 4 | have changed
        waitlist join t --if-names {seen} | 4 | have changed
        channel set t agent 2A --if-names {seen} | 4 | have changed
        class set t saver --limit 1 --if-names {seen} | 4 | have changed
        trip update t --title Day --if-names {seen} | 4 | have changed
        bundle hold --trips t 2A --if-names-on t={seen} | 4 | have changed
        hold t 2A --if-names 12 | 2 | 16 hex digits"
    ));
    operator.script(&format!("hold t 2A --legs 2..3 --if-names {}", names_id()));
}
