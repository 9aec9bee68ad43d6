//! A repeated command runs once, and never promises places that are gone.

use client_sdk::ids::TripId;
use client_sdk::pb::{Code, HoldState};
use client_sdk::{Batch, Hold, Release};
use testkit::until;

use crate::operator::Operator;

#[tokio::test(flavor = "multi_thread")]
async fn a_repeated_confirm_reports_what_became_of_the_booking() {
    let operator = Operator::start().await;
    operator.script(
        r##"trip open t --layout coach-50.json
        hold t 1A 1B --id #1
        confirm t #1 | 0 | done confirmed
        confirm t #1 | 0 | replayed | state confirmed
        cancel t #1 1B
        confirm t #1 -o json | 4 | HOLD_CONFIRMED | "superseded":true
        transfer t #1 --to bo --id #3
        transfer t #1 --to cy
        transfer t #1 --to bo --id #3 -o json | 4 | HOLD_FENCED
        cancel t #1
        hold t 1A --id #2
        confirm t #2
        confirm t #1 | 4 | has been cancelled | seatgrid lookup
        confirm t #1 -o json | 4 | HOLD_CANCELLED | "replayed":true | "state":"cancelled"
        cancel t #1 | 0 | replayed"##,
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn no_repeated_command_promises_lost_places() {
    let operator = Operator::start().await;
    operator.script(
        "trip open t --layout coach-50.json --min-ttl 1s
        hold t 9A --ttl 1s --id #9
        hold t 1A --id #1
        extend t #1 --ttl 20m --id #2
        swap t #1 --give 1A --take 1B --id #3
        swap t #1 --give 1A --take 1B --id #3 | 0 | replayed
        hold t 1A --id #1 | 4 | places have changed
        pay t #1 --id #4
        release t #1
        release t #1 | 0 | replayed
        hold t 1A --id #1 | 4 | has been released
        extend t #1 --ttl 20m --id #2 | 4 | succeeded earlier
        swap t #1 --give 1A --take 1B --id #3 | 4 | succeeded earlier
        pay t #1 --id #4 | 4 | succeeded earlier
        block t 5A --id #5
        unblock t #5
        block t 5A --id #5 | 4 | unblocked",
    );
    until("the hold expires", async || operator.json("lookup t #9")[0]["state"] == "expired").await;
    operator.script("hold t 9A --ttl 1s --id #9 -o json | 4 | HOLD_EXPIRED");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_an_equal_id_makes_a_cancel_a_retry() {
    let operator = Operator::start().await;
    operator.script(
        "trip open t --layout hall-1000.json
        hold t --zone Standing --quantity 4 --id #1
        confirm t #1
        cancel t #1 --quantity 1 --id #2 | 0 | left 3
        cancel t #1 --quantity 1 | 0 | left 2
        cancel t #1 --quantity 1 | 0 | left 1
        cancel t #1 --quantity 1 --id #2 | 0 | left 3 | replayed | changed since
        lookup t #1 | 0 | quantity 1",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_sdk_refuses_a_superseded_result_but_can_return_it() {
    let operator = Operator::start().await;
    operator.cluster.open("t", 8).await;
    let client = &operator.client;
    let trip = TripId::new("t").unwrap();
    let hold = Hold::seats(&trip, ["1A"]);
    let held = client.hold(hold.clone()).await.unwrap();
    client.release(&held).await.unwrap();
    assert!(client.hold(hold.clone()).await.unwrap_err().is_replayed());
    let again = client.send(hold).await.unwrap();
    assert_eq!(
        (again.value, again.state, again.superseded),
        (held, Some(HoldState::Released), true)
    );

    let kept = Hold::seats(&trip, ["2A"]);
    let ended = Hold::seats(&trip, ["2B"]);
    let batch = Batch::new(&trip)
        .hold(kept.clone())
        .hold(ended.clone())
        .release(Release::new(&trip, ended.id));
    client.batch(batch.clone()).await.unwrap();
    client.batch(batch.clone()).await.expect("the batch itself ended that hold");
    client.release(Release::new(&trip, kept.id)).await.unwrap();
    assert_eq!(client.batch(batch).await.unwrap_err().code(), Code::HoldReleased);
}
