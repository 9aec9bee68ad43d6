//! Growing, shrinking and healing a cluster of real processes.

use std::fs;

use chaos::verify::{self, Judgement};
use client_sdk::ids::TripId;
use proto::ring::shard_of;
use rustix::process::Signal;
use serde_json::json;
use testkit::blocking::until;

use crate::processes::Processes;

/// Opens the same number of trips in each shard.
fn open_trips(cluster: &Processes, shards: u32, per_shard: usize) {
    for shard in 0..shards {
        let names = (0..).map(|n| format!("t{n}"));
        let names =
            names.filter(|name| shard_of(&TripId::new(name).unwrap(), shards).get() == shard);
        for name in names.take(per_shard) {
            cluster.text(&format!("trip open {name} --layout coach.json"), 0);
        }
    }
}

/// Books a seat that `assert_intact` looks for.
fn book(cluster: &Processes) -> String {
    cluster.text("trip open booked --layout coach.json", 0);
    let hold = cluster.json("hold booked 1A")["hold"].as_str().unwrap().to_owned();
    cluster.text(&format!("confirm booked {hold}"), 0);
    hold
}

fn assert_intact(cluster: &Processes, hold: &str) {
    assert_eq!(cluster.json(&format!("lookup booked {hold}"))["state"], "confirmed");
    cluster.text("check", 0);
}

/// Rebalances, and checks that replicas and leaders are even within one.
fn assert_even(cluster: &Processes, nodes: usize) {
    cluster.wait_until_up(nodes);
    // A loaded machine may cause an election at any time.
    until("leaders are even", || {
        cluster.text("cluster rebalance", 0);
        let leaders = cluster.counts("leaders");
        leaders.iter().sum::<u64>() == 8
            && leaders.iter().all(|&n| n <= leaders.iter().min().unwrap() + 1)
    });
    let replicas = cluster.counts("replicas");
    assert_eq!((replicas.len(), replicas.iter().sum::<u64>()), (nodes, 24));
    assert!(replicas.iter().max().unwrap() - replicas.iter().min().unwrap() <= 1, "{replicas:?}");
}

/// Whether a log line reports the first step of a move. The metadata group logs as shard 0.
fn adds_learner(line: &str) -> bool {
    line.contains("learners=[") && !line.contains("learners=[]") && !line.contains("shard=0 ")
}

#[test]
fn a_cluster_grows_and_shrinks_under_load_through_a_crash() {
    let mut cluster = Processes::start(3, 8, "");
    open_trips(&cluster, 8, 2);
    let mut load = cluster.spawn(
        "load --mode open --rate 20 --outstanding 8 --duration 1h --warmup 0s --confirm 10 \
         --release 90 --workers 1 --ledger ledger.jsonl --history history.jsonl -o json \
         --leave-seats-taken",
        "load",
    );
    // Two snapshots purge the log, so that new replicas need a snapshot.
    let acknowledged = || fs::metadata(cluster.path("history.jsonl")).map_or(0, |file| file.len());
    for _ in 0..2 {
        let before = acknowledged();
        until("more commands", || acknowledged() > before);
        cluster.text("cluster snapshot", 0);
    }

    cluster.text("cluster rebalance pause", 0);
    cluster.join(4);
    cluster.start_node(5, &[5], &format!("--join {}", cluster.addresses(2)[0]));
    cluster.wait_until_up(5);
    assert!(cluster.text("cluster rebalance", 4).contains("rebalancing is paused"));
    let plan = cluster.json("cluster rebalance --dry-run");
    assert!(plan["moves"].as_array().unwrap().len() >= 5, "{plan}");
    assert_eq!(cluster.counts("replicas"), [8, 8, 8, 0, 0]);

    cluster.text("cluster rebalance resume", 0);
    let mut mover = None;
    until("a leader adds a learner", || {
        mover = (1..=3).find(|id| cluster.log(&format!("node-{id}")).lines().any(adds_learner));
        mover.is_some()
    });
    let victim = mover.unwrap();
    cluster.kill(victim);
    let interrupted = cluster.json("cluster rebalance --dry-run");
    assert_ne!(interrupted["moves"], json!([]));
    cluster.start_node(victim, &[1, 2, 3], "");

    assert_even(&cluster, 5);
    // 3/5 of 16 trips is 9.6, in whole shards of two.
    until("each node has its share", || {
        cluster.counts("trips").iter().all(|n| [8, 10].contains(n))
    });
    assert_eq!(cluster.counts("trips").iter().sum::<u64>(), 48);

    assert_eq!(cluster.json("member remove 2")["state"], "removed");
    assert_eq!(cluster.wait_for_exit(2), Some(0));
    assert!(cluster.log("node-2").contains("node 2 was removed from the cluster"));
    assert_even(&cluster, 4);

    assert!(load.is_running(), "the load ran throughout");
    load.signal(Signal::INT);
    load.exit_code("the load");
    println!("{}{}", cluster.log("load"), cluster.text("check --ledger ledger.jsonl", 0));
    let verdict = verify::verify(&verify::read_file(&cluster.path("history.jsonl")).unwrap());
    assert_eq!(verdict.judgement, Judgement::Consistent, "{verdict:?}");
    assert!(verdict.holds >= 50, "{verdict:?}");

    cluster.start_node(2, &[1, 2, 3], "");
    assert_eq!(cluster.wait_for_exit(2), Some(1));
    assert!(cluster.text("member add 2", 4).contains("ids are never reused"));
}

#[test]
fn unsafe_removals_are_refused_and_a_dead_node_is_replaced() {
    let mut cluster = Processes::start(3, 2, "");
    let hold = book(&cluster);
    assert!(cluster.text("member remove 3", 4).contains("2 of 3 replicas"));
    assert!(cluster.text("member remove 9", 2).contains("node 9 is not a member"));
    cluster.text("member ok-to-stop 1 --wait", 0);
    let drained = cluster.json("member drain 1");
    assert_eq!((&drained["replicas"], &drained["leaders"]), (&json!(2), &json!(0)));
    assert_eq!(cluster.json("member undrain 1")["state"], "active");

    let duplicate = cluster.join_flags(5, &cluster.addresses(1)[1]);
    let refusal = cluster.text(&format!("node --id 2 --data-dir duplicate {duplicate}"), 1);
    assert!(refusal.contains("node 2 is running at"), "{refusal}");

    cluster.text("member set 3 --zone east", 0);
    cluster.kill(3);
    until("node 3 is down", || cluster.text("member list", 0).contains("active, down"));
    let refusal = cluster.text("member remove 2 --force", 4);
    assert!(
        refusal.contains("without a quorum") && refusal.contains("replace node 3"),
        "{refusal}"
    );

    assert!(cluster.text("member replace 3 --with 4", 0).contains("start node 4"));
    cluster.join(4);
    cluster.text("cluster rebalance", 0);
    assert_eq!(cluster.counts("node"), [1, 2, 4]);
    assert_eq!(cluster.column("zone")[2], "east");
    assert_eq!(cluster.counts("replicas"), [2, 2, 2]);
    assert_intact(&cluster, &hold);

    // The old node learns of its removal from its peers.
    cluster.start_node(3, &[1, 2, 3], "");
    cluster.wait_for_exit(3);
    assert!(cluster.log("node-3").contains("node 3 was removed from the cluster"));
}

#[test]
fn a_new_cluster_shares_its_shards_and_rebuilds_those_of_a_dead_node() {
    let mut cluster = Processes::start(4, 4, "rebuild_after_s = 4");
    let hold = book(&cluster);
    assert_eq!(cluster.counts("replicas"), [3, 3, 3, 3]);
    cluster.kill(4);
    until("the replicas are rebuilt", || cluster.counts("replicas") == [4, 4, 4, 0]);
    assert!(cluster.text("member list", 0).contains("active, dead"));
    assert_eq!(cluster.json("member list")["under_replicated_shards"], json!([]));

    cluster.start_node(4, &[1, 2, 3, 4], "");
    until("the node has its share again", || cluster.counts("replicas") == [3, 3, 3, 3]);
    cluster.text("cluster rebalance", 0);
    assert_intact(&cluster, &hold);
}

#[test]
fn a_joined_node_survives_a_lost_disk_and_a_change_of_all_addresses() {
    let mut cluster = Processes::start(2, 2, "");
    let hold = book(&cluster);
    for id in [3, 4] {
        cluster.join(id);
    }
    cluster.wait_until_up(4);
    cluster.text("cluster rebalance", 0);

    cluster.wipe(3);
    cluster.join(3);
    cluster.wait_until_up(4);
    // Without --join, the node is found by its peers before it would create a cluster of its own.
    cluster.wipe(4);
    cluster.start_node(4, &[4], "");
    cluster.wait_until_up(4);
    assert_intact(&cluster, &hold);

    (1..=4).for_each(|id| cluster.kill(id));
    cluster.port_offset = 15;
    [1, 2].into_iter().for_each(|id| cluster.start_node(id, &[1, 2], ""));
    [3, 4].into_iter().for_each(|id| cluster.join(id));
    let moved = Vec::from_iter((1..=4).map(|id| format!("http://{}", cluster.addresses(id)[1])));
    until("the map has the new addresses", || cluster.column("peer") == moved);
    cluster.wait_until_up(4);
    assert_intact(&cluster, &hold);
}

#[test]
fn an_upgraded_cluster_keeps_its_replicas_until_an_operator_changes_them() {
    let mut cluster = Processes::start(4, 2, "replication_factor = 4\ngroups = 2");
    let all = [1, 2, 3, 4];
    let hold = book(&cluster);
    // The first release has every shard on every node, and neither a map nor a metadata group.
    all.into_iter().for_each(|id| cluster.kill(id));
    for id in all {
        fs::remove_dir_all(cluster.path(&format!("data-{id}/metadata"))).unwrap();
        fs::remove_file(cluster.path(&format!("data-{id}/CLUSTER_MAP"))).unwrap();
    }
    cluster.membership = "";
    (1..=3).for_each(|id| cluster.start_node(id, &all, ""));
    until("the reason is given", || {
        cluster.text("member list --timeout 2s", 5).contains("no metadata group yet")
    });
    cluster.start_node(4, &all, "");
    cluster.wait_until_up(4);
    assert_eq!(cluster.json("cluster rebalance")["replication_factor"], 4);
    assert_eq!(cluster.counts("replicas"), [2, 2, 2, 2]);

    cluster.text("cluster rebalance --replication-factor 3", 0);
    assert_eq!(cluster.counts("replicas").iter().sum::<u64>(), 6);
    assert_intact(&cluster, &hold);
}

#[test]
fn placement_follows_a_recovery_from_a_lost_quorum() {
    let mut cluster = Processes::start(3, 2, "");
    let hold = book(&cluster);
    assert_intact(&cluster, &hold);
    (1..=3).for_each(|id| cluster.kill(id));
    cluster.text("cluster unsafe-recover --data-dir data-1 --lost 2,3 --confirm test", 0);
    cluster.start_node(1, &[1, 2, 3], "");
    cluster.reopen();
    until("the map has one replica of each shard", || cluster.counts("replicas") == [2, 0, 0]);

    // One lost node returns with an empty disk, and the other one is replaced.
    fs::remove_dir_all(cluster.path("data-2")).unwrap();
    cluster.start_node(2, &[1, 2, 3], "");
    cluster.join(4);
    until("node 4 has joined", || cluster.counts("node") == [1, 2, 3, 4]);
    cluster.text("member replace 3 --with 4", 0);
    cluster.wait_until_up(3);
    assert_eq!(cluster.counts("replicas"), [2, 2, 2]);
    assert_intact(&cluster, &hold);
}

#[test]
fn a_split_survives_a_node_that_missed_it_and_a_lost_disk() {
    let mut cluster = Processes::start(3, 4, "");
    let all = [1, 2, 3];
    open_trips(&cluster, 4, 1);
    let hold = book(&cluster);
    assert_eq!(cluster.json("cluster rebalance")["groups"], json!([0]));
    assert!(cluster.text("cluster split 4", 2).contains("there is no shard 4"));

    cluster.kill(3);
    assert_eq!(cluster.json("cluster split 1,2")["groups"], json!([0, 1, 2]));
    cluster.start_node(3, &all, "");
    cluster.wait_until_up(3);
    // Its configuration still implies one group.
    cluster.wipe(1);
    cluster.start_node(1, &all, "");
    until("node 1 has its trips", || cluster.counts("trips") == [5, 5, 5]);
    cluster.wait_until_up(3);
    assert_eq!(cluster.json("cluster split 2")["groups"], json!([0, 1, 2]));
    assert_eq!(cluster.json("cluster shards")["shards"][3]["group"], 2);
    assert_intact(&cluster, &hold);
}
