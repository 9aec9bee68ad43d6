//! A cancel ends only the bookings that it was meant for.

use crate::operator::Operator;

#[tokio::test(flavor = "multi_thread")]
async fn a_retried_cancel_spares_a_reopened_trip() {
    let operator = Operator::start().await;
    operator.script(
        "trip open t --layout minibus.txt
        trip cancel t --id #1
        trip delete t
        trip open t --layout minibus.txt
        hold t 1A --id #2
        confirm t #2
        trip cancel t --id #1 -o json | 4 | ID_REUSED
        lookup t #2 | 0 | confirmed",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_trip_is_cancelled_only_at_its_previewed_version() {
    let operator = Operator::start().await;
    operator.script(
        "trip open t --layout minibus.txt
        hold t 1A --buyer ann
        block t 5A 5B --reason crew
        blocks t | 0 | 5A 5B 0..1 crew | !1A
        trip cancel t --dry-run | 0 | 1A 0..1 ann | crew | --if-version 3
        hold t 2A
        trip cancel t --if-version 3 | 4 | the trip has changed
        trip cancel t --if-version 4 --if-incarnation 1 | 4
        trip cancel t --if-version 4 | 0 | ended 3
        blocks t | 0 | !crew",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_former_owner_cannot_cancel_a_transferred_booking() {
    let operator = Operator::start().await;
    operator.script(
        "trip open t --layout minibus.txt
        hold t 1A --id #1",
    );
    let [old, new] = ["confirm t #1", "transfer t #1 --to bo"]
        .map(|line| operator.json(line)[0]["fence"].clone());
    operator.script(&format!(
        "cancel t #1 --fence {old} -o json | 4 | HOLD_FENCED
        cancel t #1 --fence {new} | 0 | left 0"
    ));
}
