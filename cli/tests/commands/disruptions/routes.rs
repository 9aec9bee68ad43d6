//! A trip that ends early, is diverted, or runs its whole way again.

use super::coach;

#[tokio::test(flavor = "multi_thread")]
async fn force_shortens_the_ride_of_a_passenger_on_board() {
    let operator = coach().await;
    operator.book(1, "1A --buyer ann");
    operator.script(
        "trip update t --last-stop-left Ash
        trip update t --stops Ash,Birch,Cedar | 4 | --displace, or | --shorten-rides is enough for 1
        trip update t --stops Ash,Birch,Cedar --force | 0 | shortened 1 | !ended
        lookup t #1 | 0 | confirmed | seats 1A | shortened, booked to Dale
        hold t 1A --from Birch -o json | 4 | SEAT_TAKEN",
    );
    operator.assert_sold(&[1, 1], 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_diversion_leaves_a_passenger_seated_as_far_as_the_trip_serves_the_ride() {
    let operator = coach().await;
    operator.book(1, "1A --to Cedar --buyer ann");
    operator.book(2, "1B --buyer bob");
    operator.script(
        "trip update t --last-stop-left Ash
        trip update t --stops Ash,Birch,Dale --shorten-rides --force | 0 | shortened 1 | !ended
        trip manifest t | 0 | 1A Ash Birch ann | shortened, booked to Cedar | 1B Ash Dale bob",
    );
    operator.assert_sold(&[2, 1], 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_line_that_reopens_makes_the_rides_whole_again() {
    let operator = coach().await;
    operator.book(1, "1A --buyer ann");
    operator.book(2, "1B --from Cedar --buyer bob");
    operator.script(
        "trip update t --last-stop-left Ash
        trip update t --stops Ash,Birch --shorten-rides | 4 | --force would end the 1
        trip update t --stops Ash,Birch --displace | 0 | displaced 1 | shortened 1
        holds t --displaced | 0 | no place none bob | not served, booked from Cedar to Dale | !ann",
    );
    operator.assert_sold(&[1], 1);
    operator.script(
        "trip update t --stops Ash,Birch,Cedar,Dale | 0 | seated 1 | whole again
        lookup t #1 | 0 | seats 1A | legs 0..3 | !shortened
        lookup t #2 | 0 | legs 2..3 | !displaced
        hold t 1A --from Birch --to Dale -o json | 4 | SEAT_TAKEN",
    );
    operator.assert_sold(&[1, 1, 2], 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_closed_stop_shortens_rides_at_either_end_until_it_opens_again() {
    let operator = coach().await;
    operator.book(1, "1A --from Birch --buyer ann");
    operator.script(
        "trip update t --boarding Birch=false | 4 | --shorten-rides is enough
        trip update t --boarding Birch=false --shorten-rides | 0 | booked from Birch to Dale
        trip show t | 0 | Ash → Birch (no boarding) → Cedar",
    );
    operator.assert_sold(&[0, 0, 1], 0);
    operator.script("trip update t --alighting Dale=false --boarding Birch=true --shorten-rides");
    operator.assert_sold(&[0, 1, 0], 0);
    operator.script("trip update t --alighting Dale=true");
    operator.assert_sold(&[0, 1, 1], 0);
}
