//! The archive stays complete when all replicas of a shard move.

use std::io::{self, Write as _};
use std::net::TcpStream;
use std::time::Duration;

use serde_json::json;
use testkit::blocking::until;

use crate::processes::Processes;

#[test]
fn a_replaced_node_waits_until_its_log_is_archived() {
    let mut cluster = Processes::start(3, 2, "groups = 1");
    let open_and_snapshot = |trip: &str| {
        cluster.json(&format!("trip open {trip} --layout coach.json"));
        cluster.json("cluster snapshot");
    };
    // Two snapshots purge the start of the log, so that the new replica gets a snapshot.
    ["a", "b"].into_iter().for_each(open_and_snapshot);
    cluster.json("backup create copy");
    cluster.json("backup archive copy --keep-log 15m");
    ["c", "d"].into_iter().for_each(open_and_snapshot);

    for id in 1..=3 {
        cluster.json(&format!("member replace {id} --with {} --no-wait", id + 3));
    }
    (4..=6).for_each(|id| cluster.join(id));
    until("the move waits", || {
        let plan = cluster.text("cluster rebalance --dry-run", 0);
        plan.contains("waiting for `seatgrid backup archive`")
    });
    // A node that is still waiting forwards calls to the new replicas.
    let is_ready = |id| {
        let mut admin = TcpStream::connect(&cluster.addresses(id)[2]).ok()?;
        admin.write_all(b"GET /readyz HTTP/1.0\r\n\r\n").ok()?;
        Some(io::read_to_string(admin).ok()?.contains("200 OK"))
    };
    let mut rounds = 0;
    until("the old nodes stay ready", || {
        rounds = if (1..=3).any(|id| is_ready(id) == Some(false)) { 0 } else { rounds + 1 };
        std::thread::sleep(Duration::from_millis(200));
        rounds >= 10
    });
    cluster.json("trip open e --layout coach.json");
    assert_eq!(cluster.json("backup archive copy")["gaps"], json!([]));
    assert_eq!([1, 2, 3].map(|id| cluster.wait_for_exit(id)), [Some(0); 3]);

    cluster.json("trip open f --layout coach.json");
    assert_eq!(cluster.json("backup archive copy")["gaps"], json!([]));
    let report = cluster.json("backup restore copy --to latest --config 1.toml --id 1");
    let trips = [0, 1].map(|shard| report["shards"][shard]["trips"].as_u64().unwrap());
    assert_eq!(trips[0] + trips[1], 6);
}
