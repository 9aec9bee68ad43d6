//! Changes of single stops. Times in 2020 are past, and those from 2080 on are to come.

use serde_json::{Value, json};

use crate::operator::Operator;

/// Ann rides the whole way. The trip has left Ash, Birch and Cedar by its times.
async fn under_way() -> Operator {
    let operator = Operator::start().await;
    open(&operator);
    operator
}

fn open(operator: &Operator) {
    operator.script(
        "trip open t --layout ~/four-seats.txt --stops Ash,Birch,Cedar,Dale --close-at-departure \
         --departure Ash=2020-01-01T08:00Z --arrival Birch=2020-01-01T08:55Z \
         --departure Birch=2020-01-01T09:00Z --departure Cedar=2020-01-01T10:00Z \
         --arrival Dale=2090-01-01T11:00Z",
    );
    operator.book(1, "1A --after-departure --buyer ann");
}

fn timetable(operator: &Operator) -> Value {
    operator.one_json("trip show t")["timetable"].take()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stop_is_not_left_before_it_is_reached() {
    let operator = under_way().await;
    operator.script(
        "trip update t --expected-arrival Birch=2080-01-01T08:55Z | 0 | having left Birch, Cedar
        trip show t | 0 | progress has left Ash | (expected 2080-01-01T09:00:00Z)",
    );
    operator.book(2, "1B --from Birch");
    operator.assert_sold(&[1, 2, 2], 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_expected_departure_carries_on_to_the_later_stops() {
    let operator = under_way().await;
    operator.script(
        "trip update t --expected-departure Birch=2080-01-01T09:00Z | 0 | !before it leaves
        trip show t | 0 | Cedar 2020-01-01T10:00:00Z (expected 2080-01-01T10:00:00Z)
        trip update t --expected-departure Cedar=2079-01-01T10:00Z | 2 | Cedar: its times are before",
    );
    operator.book(2, "1B --from Cedar");
    operator.assert_sold(&[1, 1, 2], 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_later_planned_time_does_not_reopen_a_stop_that_was_left() {
    let operator = under_way().await;
    let later = "trip update t --departure Cedar=2080-01-01T10:00Z";
    operator.script(&format!(
        "{later} | 0 | has left Cedar, so the times up to there stay
        hold t 1B --from Cedar -o json | 4 | SALE_CLOSED
        {later} --last-stop-left Birch"
    ));
    operator.book(2, "1B --from Cedar");
    operator.assert_sold(&[1, 1, 2], 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_platform_changes_nothing_else() {
    let operator = under_way().await;
    operator.script("trip update t --expected-delay 20m");
    let mut expected = timetable(&operator);
    expected[1]["platform"] = json!("4");
    operator.script("trip update t --platform Birch=4 --id #2");
    assert_eq!(timetable(&operator), expected);

    // The request names only the platform, so it is the same after another delay.
    operator.script(
        "trip update t --expected-delay 30m
        trip update t --platform Birch=4 --id #2 | 0 | replayed",
    );
    operator.assert_sold(&[1, 1, 1], 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_previous_cluster_version_changes_single_stops_and_is_offered_no_displacement() {
    let mut options = node::StartOptions::default();
    options.max_cluster_version = Some(7);
    let operator = Operator::with_options(options).await;
    open(&operator);
    operator.script(
        "trip update t --platform Dale=4 --expected-arrival Dale=2090-01-01T11:30Z
        trip show t | 0 | (expected 2090-01-01T11:30:00Z) 4
        trip swap-vehicle t --layout hall-1000.json | 4 | --force, or | !--displace",
    );
    operator.assert_sold(&[1, 1, 1], 0);
}
