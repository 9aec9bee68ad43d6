//! The archive stays complete when all replicas of a shard move.

use serde_json::json;
use testkit::blocking::until;

use crate::processes::Processes;

#[test]
fn a_replaced_node_waits_until_its_log_is_archived() {
    let mut cluster = Processes::start(1, 2, "replication_factor = 1\ngroups = 1");
    let open_and_snapshot = |trip: &str| {
        cluster.json(&format!("trip open {trip} --layout coach.json"));
        cluster.json("cluster snapshot");
    };
    // Two snapshots purge the start of the log, so that the new replica gets a snapshot.
    ["a", "b"].into_iter().for_each(open_and_snapshot);
    cluster.json("backup create copy");
    cluster.json("backup archive copy --keep-log 15m");
    ["c", "d"].into_iter().for_each(open_and_snapshot);

    cluster.json("member replace 1 --with 2 --no-wait");
    cluster.join(2);
    until("the move waits", || {
        let plan = cluster.text("cluster rebalance --dry-run", 0);
        plan.contains("waiting for `seatgrid backup archive`")
    });
    cluster.json("trip open e --layout coach.json");
    assert_eq!(cluster.json("backup archive copy")["gaps"], json!([]));
    assert_eq!(cluster.wait_for_exit(1), Some(0));

    cluster.json("trip open f --layout coach.json");
    assert_eq!(cluster.json("backup archive copy")["gaps"], json!([]));
    let report = cluster.json("backup restore copy --to latest --config 1.toml --id 1");
    let trips = [0, 1].map(|shard| report["shards"][shard]["trips"].as_u64().unwrap());
    assert_eq!(trips[0] + trips[1], 6);
}
