//! Which seats of an imported list are granted as adjacent.

use crate::operator::Operator;

async fn run(script: &str) {
    let script = script.replace("corpus/", "../../client-sdk/conformance/seat-lists/");
    Operator::start().await.script(&script);
}

#[tokio::test(flavor = "multi_thread")]
async fn seats_across_the_aisle_are_not_adjacent() {
    run("trip open t --layout corpus/aisle-seats.csv
        hold t 1-A 1-D --id #1
        confirm t #1
        hold t --best 2 --adjacent | 4 | adjacent
        hold t --best 2 | 0 | 1-B 1-C
        trip open empty --layout corpus/aisle-seats.csv
        hold empty --best 2 --adjacent | 0 | 1-A 1-B")
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_train_without_rows_has_adjacent_seats_only_on_its_benches() {
    run("trip open t --layout corpus/train-french.csv
        hold t 5-Basse-11 5-Haute-14
        hold t --best 2 --adjacent | 4 | adjacent
        trip open empty --layout corpus/train-french.csv
        hold empty --best 2 --adjacent | 0 | 5-Basse-11 5-Basse-12
        trip open unknown --layout corpus/train-without-positions.csv | 0 | none are sold
        hold unknown --best 2 --adjacent | 4 | adjacent
        hold unknown --best 2 | 0 | 1-1 1-2")
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_coach_that_is_not_in_the_seat_names_still_separates_seats() {
    run("trip open t --layout corpus/train-coach-not-needed.csv
        hold t Lower-1-1 Lower-1-4
        hold t --best 2 --adjacent | 4 | adjacent")
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unknown_column_is_refused_until_it_is_mapped() {
    run("layout lint corpus/end-without-start.csv | 1 | End=? | --columns
        layout lint corpus/end-without-start.csv --columns End=last_seat | 0 | 4 seats
        layout show corpus/end-without-start.csv --columns End=ignore | 0 | A-1 | !A-4
        trip open t --layout corpus/end-without-start.csv | 1 | End=?
        trip open t --layout corpus/end-without-start.csv --columns End=ignore | 0 | places 1
        trip swap-vehicle t --layout corpus/end-without-start.csv --columns End=last_seat
        hold t A-4")
    .await;
}
