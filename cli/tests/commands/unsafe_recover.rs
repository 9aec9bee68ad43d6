//! Recovery from the loss of two of three disks.

use std::fs;

use serde_json::json;
use testkit::blocking::until;

use crate::scratch::Scratch;

const RECOVER: &str = "cluster unsafe-recover --data-dir 1 --lost 2,3";

fn assert_refused(scratch: &Scratch, line: &str, code: i32, why: &str) {
    let output = scratch.command(line).output().unwrap();
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(code) && error.contains(why), "{line}: {output:?}");
}

#[test]
fn a_survivor_keeps_its_bookings_and_sells_again() {
    let scratch = Scratch::new();
    let [first, second, third] = [1, 2, 3].map(|id| scratch.start_node(id, 3));
    scratch.json("trip open t --layout samples/layouts/minibus.txt", 0);
    let hold = scratch.json("hold t 1A", 0)["hold"].as_str().unwrap().to_owned();
    scratch.json(&format!("confirm t {hold}"), 0);
    let booking = scratch.json(&format!("lookup t {hold}"), 0);
    // Waits until every replica has the booking.
    scratch.json("check", 0);
    assert_refused(&scratch, &format!("{RECOVER} --confirm test"), 1, "in use by a running node");
    drop((first, second, third));
    for lost in ["2", "3"] {
        fs::remove_dir_all(scratch.path(lost)).unwrap();
    }

    assert_refused(&scratch, RECOVER, 2, "--confirm");
    assert_refused(&scratch, &format!("{RECOVER} --confirm other"), 2, "cluster \"test\"");
    assert_refused(&scratch, &format!("{RECOVER},1 --dry-run"), 2, "node 1 is listed as lost");
    assert_refused(&scratch, &format!("{RECOVER} --dry-run --discard 1"), 2, "no shard 1");
    let elsewhere = "cluster unsafe-recover --data-dir 2 --lost 3 --dry-run";
    assert_refused(&scratch, elsewhere, 2, "IDENTITY.toml");
    let minority = scratch.json("cluster unsafe-recover --data-dir 1 --lost 3 --confirm test", 0);
    assert_eq!(minority["shards"][0]["action"], "has_quorum");

    let planned = scratch.json(&format!("{RECOVER} --dry-run"), 0);
    let shard = &planned["shards"][0];
    assert_eq!((&shard["action"], &shard["new_voters"]), (&json!("force"), &json!([1])));
    assert!(shard["last_entry_unix_ms"].is_u64(), "{shard}");
    assert_eq!(planned["sales_until_ms"], shard["last_entry_unix_ms"]);
    let applied = scratch.json(&format!("{RECOVER} --confirm test"), 0);
    assert_eq!(applied["shards"], planned["shards"], "the dry run changed nothing");
    let again = scratch.json(&format!("{RECOVER} --confirm test"), 0);
    assert_eq!(again["shards"][0]["action"], "has_quorum");

    let _survivor = scratch.start_node(1, 3);
    assert_eq!(scratch.json(&format!("lookup t {hold}"), 0)["state"], booking["state"]);
    assert_refused(&scratch, "hold t 2A --timeout 30s", 4, "cluster reopen");
    scratch.json("cluster reopen", 0);
    assert_refused(&scratch, "hold t 1A --timeout 30s", 4, "1A");
    scratch.json("hold t 2A", 0);

    let _emptied = [2, 3].map(|id| scratch.start_node(id, 3));
    until("the shard grows again", || {
        scratch.json("cluster shards", 0)["shards"][0]["voters"] == json!([1, 2, 3])
    });
    scratch.json("check", 0);
}
