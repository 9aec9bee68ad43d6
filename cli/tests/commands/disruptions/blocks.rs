//! Blocks that take sold seats, and blocks in a vehicle swap.

use super::coach;

#[tokio::test(flavor = "multi_thread")]
async fn one_command_blocks_a_sold_seat_and_reseats_its_owner() {
    let operator = coach().await;
    operator.book(1, "1A --buyer ann");
    operator.book(2, "1B 2A --buyer bob");
    operator.script(
        "sale freeze t
        block t 1A --reason broken | 4 | --displace | !available seats
        block t 1A --reason broken --dry-run | 0 | ann 1A 2B | apply with --plan | !--displace
        blocks t | 0 | !broken",
    );
    let plan = operator.one_json("block t 1A --reason broken --dry-run");
    let id = plan["plan_id"].as_str().unwrap();
    let blocked = operator.one_json(&format!("block t 1A --reason broken --plan {id}"));
    let block = blocked["id"].as_str().unwrap();
    operator.script(&format!(
        "blocks t | 0 | {block} 1A 0..3 broken
        lookup t #1 | 0 | seats 2B
        unblock t {block}"
    ));
    operator.assert_sold(&[3, 3, 3], 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_block_displaces_its_seats_owner_only_on_its_legs() {
    let operator = coach().await;
    operator.book(1, "1A --buyer ann");
    operator.book(2, "1B 2A 2B --buyer bob");
    operator.script(
        "waitlist join t --from Birch --to Cedar --buyer eve
        block t 1A --legs 1..2 --dry-run | 0 | displaced 1 | --displace, or
        block t 1A --legs 1..2 --displace | 0 | done blocked | displaced 1
        lookup t #1 | 0 | 1A on 0..1, 1A on 2..3 | no place for 1 from Birch to Cedar",
    );
    operator.assert_sold(&[4, 3, 4], 1);
    operator.script(&format!(
        "unblock t {}
        lookup t #1 | 0 | seats 1A legs 0..3 | !displaced
        waitlist list t | 0 | eve",
        operator.block_id()
    ));
    operator.assert_sold(&[4, 4, 4], 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_forced_block_ends_a_booking_that_gets_no_other_place() {
    let operator = coach().await;
    operator.book(1, "1A --buyer ann");
    operator.book(2, "1B 2A 2B --buyer bob");
    operator.script("block t 1A --force | 0 | ended 1 | ann 1A does not fit, and ends");
    operator.assert_sold(&[3, 3, 3], 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_swap_lists_blocks_as_blocks_and_asks_whether_they_belong_to_the_vehicle() {
    let operator = coach().await;
    operator.book(1, "2A --buyer ann");
    let swap = "trip swap-vehicle t --layout ~/two-seats.txt";
    let question = "the block of 1A (broken) stays; if it belongs to the old vehicle";
    operator.script(&format!(
        "block t 1A --reason broken --id #2
        block t 2B --reason crew --id #3
        {swap} --dry-run | 0 | do not fit 1 (1 is a block) | BLOCK BEFORE AFTER | !--force
        {swap} --dry-run | 0 | {question}, add --unblock | !(crew) stays
        {swap} --unblock #2 --unblock #3 --dry-run | 0 | do not fit 0 | !stays
        {swap} --unblock #4 | 3
        {swap} --unblock #3 | 0 | {question}, run `seatgrid unblock t
        trip update t --unblock #2
        hold t 1A"
    ));
    operator.assert_sold(&[1, 1, 1], 0);
}
