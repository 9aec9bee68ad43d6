//! Commands that require the revision of their booking.

use super::coach;
use crate::operator::Operator;

fn revision(operator: &Operator) -> u64 {
    operator.one_json("lookup t #1")["revision"].as_u64().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn two_cancels_with_the_same_revision_do_not_both_pass() {
    let operator = coach().await;
    operator.book(1, "1A 1B 2A");
    let seen = revision(&operator);
    operator.script(&format!(
        "lookup t #1 | 0 | revision {seen}
        cancel t #1 1A --if-revision {seen}
        cancel t #1 1B --if-revision {seen} | 4 | seatgrid lookup t | !the trip has changed
        cancel t #1 1B --if-revision 0 | 2"
    ));
    operator.assert_sold(&[2, 2, 2], 0);
    operator.script(&format!("cancel t #1 1B --if-revision {}", revision(&operator)));
    operator.assert_sold(&[1, 1, 1], 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn every_command_on_a_booking_checks_the_revision() {
    let operator = coach().await;
    let run = |command: &str| {
        let present = revision(&operator);
        operator.script(&format!(
            "{command} --if-revision {} -o json | 4 | VERSION_MISMATCH
            {command} --if-revision {present}",
            present + 1
        ));
    };
    operator.script("hold t 1A --id #1");
    run("extend t #1");
    run("pay t #1");
    run("confirm t #1");
    run("swap t #1 --give 1A --take 1B");
    run("transfer t #1 --to bob");
    operator.assert_sold(&[1, 1, 1], 0);
    run("cancel t #1");
    operator.assert_sold(&[0, 0, 0], 0);

    operator.script("hold t 2A --id #2");
    let held = operator.one_json("lookup t #2")["revision"].as_u64().unwrap();
    operator.script(&format!(
        "release t #2 --if-revision {} | 4
        release t #2 --if-revision {held}",
        held + 1
    ));
}
