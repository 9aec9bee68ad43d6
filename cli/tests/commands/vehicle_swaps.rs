//! Plans, consent and present places when a trip gets another vehicle.

use crate::operator::Operator;

#[tokio::test(flavor = "multi_thread")]
async fn a_reseated_hold_is_confirmed_with_its_present_seats() {
    let operator = Operator::start().await;
    operator.script(
        r##"trip open t --layout coach-50.json
        hold t 1A --id #1
        trip swap-vehicle t --layout ~/renamed.txt | 0 | moved 1 | held 1A S1
        hold t 1A --id #1 -o json | 4 | "seats":["S1"]
        extend t #1 | 0 | places S1 (moved
        pay t #1 | 0 | places S1 (moved
        confirm t #1 | 0 | places S1 (moved | !1A
        confirm t #1 -o json | 0 | "replayed":true | "seats":["S1"] | "moved":true"##,
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn named_seats_of_a_channel_are_carried_over_or_need_consent() {
    let operator = Operator::start().await;
    operator.script(
        r##"trip open t --layout coach-50.json
        channel set t box 9A 9B 9C 9D 10A
        trip swap-vehicle t --layout minibus.txt --dry-run | 0 | channel box 5 → 5 | !--displace
        trip swap-vehicle t --layout minibus.txt | 0 | channel box 5 → 5
        channel list t | 0 | box | !9A
        trip swap-vehicle t --layout ~/renamed.txt | 4 | channel box 5 → 4 | --displace
        trip swap-vehicle t --layout ~/renamed.txt -o json | 4 | "shrunk":1 | "new_places":4
        trip swap-vehicle t --layout ~/renamed.txt --displace | 0 | channel box 5 → 4
        hold t S1 | 4 | --channel"##,
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn zones_are_matched_where_unambiguous_and_else_by_a_mapping() {
    let operator = Operator::start().await;
    operator.script(
        "trip open t --layout coach-50.json
        hold t 1A --id #1
        confirm t #1
        trip swap-vehicle t --layout ~/lowercase.txt | 0 | Standard standard | !moved
        trip swap-vehicle t --layout ~/economy.txt | 0 | standard Economy | !moved
        trip swap-vehicle t --layout ~/two-zones.txt | 4 | 1A no place
        trip swap-vehicle t --layout ~/two-zones.txt --map-zone Economy=Roof | 2 | no zone Roof
        trip swap-vehicle t --layout ~/two-zones.txt --map-zone Economy=Lower --id #2 | 0 | 1A L1
        trip swap-vehicle t --layout ~/two-zones.txt --map-zone Economy=Lower --id #2 | 0 | replayed
        lookup t #1 | 0 | confirmed | L1",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plan_flags_the_loss_of_a_companion_seat() {
    let operator = Operator::start().await;
    operator.script(
        "trip open t --layout coach-50.json
        hold t 2B
        trip swap-vehicle t --layout ~/renamed.txt --dry-run | 0 | (no longer companion)",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plan_is_applied_only_while_it_lists_every_affected_booking() {
    let operator = Operator::start().await;
    operator.script(
        "trip open t --layout coach-50.json
        hold t 8A 8B 8C 8D 9A --buyer ann",
    );
    let swap = "trip swap-vehicle t --layout ~/economy.txt";
    let preview =
        || operator.json(&format!("{swap} --dry-run"))[0]["plan_id"].as_str().unwrap().to_owned();
    let outdated = preview();
    operator.script("hold t 5A 5B 5C 5D 6A --buyer bo");
    let current = preview();
    operator.script(&format!(
        "{swap} --force --plan {outdated} | 4 | the trip has changed
        {swap} --force --plan 0 | 2
        {swap} --plan {current} | 4 | ann 8A | bo 5A | --plan {current} --displace
        hold t 1A --buyer cy
        {swap} --force --plan {current} | 0 | ended 2 | ann 8A | bo 5A | !cy"
    ));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plan_lists_zones_classes_and_waiting_parties() {
    let operator = Operator::start().await;
    operator.script(
        r##"trip open t --layout minibus.txt
        hold t 1A 1B
        trip swap-vehicle t --layout ~/rezoned.txt --dry-run | 0 | 1A 1B 2A 2B | --keep-seats
        trip swap-vehicle t --layout ~/rezoned.txt --keep-seats | 0 | 1A 1B (zone Standard → Premium)
        class set t Saver --zone Premium --limit 2
        waitlist join t --zone Premium
        trip swap-vehicle t --layout minibus.txt --keep-seats | 4 | Saver Premium: limit 2 ends with its zone | dropped: the layout does not have its zone | --displace
        trip swap-vehicle t --layout minibus.txt --keep-seats --force -o json | 0 | "shrunk":1 | "new_class":null | "new_zones":["Standard"]"##,
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plan_that_is_exported_again_keeps_its_buyers_and_is_shown_by_labels() {
    let operator = Operator::start().await;
    let [old, new] = ["aaaaa", "bbbbb"].map(|export| {
        [1, 2].map(|seat| format!("{export}11{seat}000040008000000000000000")).join(" ")
    });
    let swap = "trip swap-vehicle t --layout ~/arena-exported-again.json";
    let seats = "Block B, row 2, seats 1, 2";
    operator.script(&format!(
        r##"trip open t --layout ~/arena.json
        hold t {old} --id #1
        confirm t #1
        {swap} --dry-run | 0 | 1 (1 on the same seats) | {seats} {seats} (same seats) | !bbbbb
        {swap} --dry-run --keep-seats | 0 | {seats} {seats} (same seats) (zone Standard → Premium)
        {swap} -o json | 0 | "same_seats":1 | "new_seat_labels":["Block B, row 2, seat 1",
        lookup t #1 | 0 | {new}"##
    ));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_edited_seat_list_replaces_only_the_seat_that_is_gone() {
    let operator = Operator::start().await;
    operator.script(
        "trip open t --layout ~/stalls-padded.csv
        hold t Stalls-02-04 Stalls-02-05 --id #1
        confirm t #1
        trip swap-vehicle t --layout ~/stalls.csv | 0 | Row 02, seats 04, 05 Row 2, seats 4, 5 (same
        trip swap-vehicle t --layout ~/stalls-aisle.csv | 0 | !moved
        lookup t #1 | 0 | Stalls-2-4 Stalls-2-5
        trip swap-vehicle t --layout ~/stalls-smaller.csv | 0 | Row 2, seats 3, 4 | !same seats",
    );
}
