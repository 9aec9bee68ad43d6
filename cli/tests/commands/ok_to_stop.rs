//! `member ok-to-stop` against node processes whose links can be cut.

use std::fs;

use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use rustix::process::Signal;
use serde_json::{Value, json};
use testkit::blocking::{retry, until};

use crate::health_findings::{wait_for_finding, wait_for_metric};
use crate::processes::Processes;
use crate::proxied::Proxied;

impl Proxied {
    /// The verdict for each set of nodes. The commands run concurrently.
    fn verdicts(&self, sets: &[Vec<u16>]) -> Vec<Value> {
        let ask = |(at, set): (usize, &Vec<u16>)| {
            let ids = Vec::from_iter(set.iter().map(u16::to_string));
            let name = format!("ask-{at}");
            fs::write(self.cluster.path(&format!("{name}.log")), "").unwrap();
            let line = format!("member ok-to-stop {} -o json", ids.join(" "));
            (self.cluster.spawn(&line, &name), name)
        };
        let commands = Vec::from_iter(sets.iter().enumerate().map(ask));
        let verdicts = commands.into_iter().map(|(mut command, name)| {
            let code = command.exit_code(&name);
            let text = self.cluster.log(&name);
            let verdict: Value = serde_json::from_str(&text).unwrap_or_else(|_| panic!("{text}"));
            // On a starved machine, no node may respond in time.
            let expected = verdict["ok_to_stop"].as_bool().map_or(5, |ok| if ok { 0 } else { 4 });
            assert_eq!(code, Some(expected), "{text}");
            verdict
        });
        verdicts.collect()
    }

    /// Checks that every shard and the metadata group commit. Each call needs another `row`.
    fn assert_commits(&self, row: u64, context: &str) {
        for trip in &self.trips {
            self.succeeds(&format!("hold {trip} {row}A --id {row:032}"), context);
        }
        self.succeeds("cluster rebalance resume", context);
    }
}

#[test]
fn a_cut_between_the_followers_makes_the_leader_unsafe_to_stop() {
    let mut site = Proxied::start(3, 1);
    for id in 1..=3 {
        let text = site.cluster.text(&format!("member ok-to-stop {id} --wait"), 0);
        assert!(text.contains(&format!("ok to stop node {id}: every group")), "{text}");
    }
    assert!(site.cluster.text("member ok-to-stop 1 2", 4).contains("1 of 3 voters would be left"));
    assert!(site.cluster.text("member ok-to-stop 9", 2).contains("node 9 is not a member"));
    until("a yes", || {
        site.cluster.spawn("member drain 3", "drain").exit_code("the drain") == Some(0)
    });
    assert!(site.cluster.log("drain").contains("node 3 is ok to stop"));
    site.cluster.json("member undrain 3");

    let leader = site.cluster.json("cluster shards")["shards"][0]["leader"].as_u64().unwrap();
    let leader = u16::try_from(leader).unwrap();
    let [a, b] = Vec::from_iter((1..=3).filter(|&id| id != leader))[..] else { panic!() };
    let link = format!("nodes {a} and {b} cannot reach each other");
    site.cut(a, b);
    // The nodes have not noticed the cut yet.
    let cause = json!({"kind": "broken_link", "nodes": [a, b], "message": link});
    let blockers = json!([{"shards": [0], "metadata_group": true, "causes": [cause]}]);
    retry("the cause", || {
        let verdict = site.verdicts(&[vec![leader]]).remove(0);
        assert_ne!(verdict["ok_to_stop"], true);
        if verdict["blockers"] == blockers { Ok(()) } else { Err(verdict) }
    });
    site.cluster.text(&format!("member ok-to-stop {a} --wait"), 0);
    wait_for_finding(&site.cluster, &format!("warning: {link}; node {leader} is not safe to stop"));
    wait_for_metric(&site.cluster, "health_warning{kind=\"broken_link\"}", 2);

    site.cluster.nodes[&leader].signal(Signal::TERM);
    site.cluster.wait_for_exit(leader);
    retry("the cause", || {
        let error = site.cluster.text(&format!("hold {} 1A --timeout 3s", site.trips[0]), 5);
        assert!(!error.contains("remember_mib"), "{error}");
        let is_named = error.contains("cannot reach nodes") && error.contains(&link);
        if is_named { Ok(()) } else { Err(error) }
    });
}

#[test]
fn a_drain_fails_if_the_node_is_needed() {
    let cluster = Processes::start(2, 1, "replication_factor = 2");
    let cause = "node 2 is not ok to stop: shard 0 and the metadata group: 1 of 2 voters";
    let text = cluster.text("member drain 2", 4);
    assert!(text.contains(cause), "{text}");
}

#[test]
fn a_drain_fails_while_another_node_is_down() {
    let mut cluster = Processes::start(3, 1, "");
    cluster.kill(3);
    let mut attempt = 0;
    retry("the verdict", || {
        attempt += 1;
        let name = format!("drain-{attempt}");
        let code = cluster.spawn("member drain 1", &name).exit_code("the drain");
        let text = cluster.log(&name);
        assert_ne!(code, Some(0), "{text}");
        // An election after the kill can end the command before its check.
        if text.contains("node 1 is not ok to stop") { Ok(()) } else { Err(text) }
    });
}

/// `SEED` and `ROUNDS` select other and longer runs, of at most 12 rounds.
#[test]
fn every_shard_sells_without_the_nodes_that_are_ok_to_stop() {
    let number = |name, default| std::env::var(name).map_or(default, |it| it.parse().unwrap());
    let seed = number("SEED", 1);
    let rounds = number("ROUNDS", 3);
    let mut rng = StdRng::seed_from_u64(seed);
    let mut site = Proxied::start(5, 2);
    let mut answers = [0; 2];
    for round in 1..=rounds {
        site.cluster.text("cluster rebalance", 0);
        // A wipe is safe only while all other nodes are whole.
        for id in 1..=5 {
            site.cluster.text(&format!("member ok-to-stop {id} --wait"), 0);
        }

        let (cuts, faults) = inject_faults(&mut site, &mut rng);
        let mut ids = [1, 2, 3, 4, 5];
        ids.shuffle(&mut rng);
        let sets = [&ids[..2], &ids[2..3], &ids[3..4], &ids[4..]].map(<[u16]>::to_vec);
        let verdicts = site.verdicts(&sets);
        let is_ok = |verdict: &Value| verdict["ok_to_stop"] == true;
        verdicts.iter().for_each(|verdict| answers[usize::from(is_ok(verdict))] += 1);
        if let Some(at) = verdicts.iter().position(is_ok) {
            let context = format!("seed {seed}, round {round}: {faults}, stopped {:?}", sets[at]);
            println!("{context}");
            site.cluster.nodes.retain(|id, _| !sets[at].contains(id));
            site.assert_commits(round, &context);
        }

        cuts.into_iter().for_each(|cut| site.network.end(cut));
        site.cluster.nodes.values().for_each(|node| node.signal(Signal::CONT));
        for id in 1..=5 {
            if !site.cluster.nodes.contains_key(&id) {
                site.cluster.spawn_node(id, &format!("--config {id}.toml"));
            }
        }
    }
    assert!(answers.iter().all(|&count| count > 0), "[no, yes] = {answers:?}");
    println!("[no, yes] = {answers:?}");
}

/// Cuts links, and may kill, pause or wipe a node. Returns the cuts and a description.
fn inject_faults(site: &mut Proxied, rng: &mut StdRng) -> (Vec<u64>, String) {
    let mut ids = [1, 2, 3, 4, 5];
    let mut cuts = Vec::new();
    let mut text = String::new();
    for _ in 0..rng.random_range(1..=3) {
        ids.shuffle(rng);
        cuts.push(site.cut(ids[0], ids[1]));
        text += &format!("cut {} to {}, ", ids[0], ids[1]);
    }
    let id = rng.random_range(1..=5);
    let fault = rng.random_range(0..5);
    match fault {
        0 => site.cluster.kill(id),
        1 => site.cluster.nodes[&id].pause(),
        2 => {
            site.cluster.wipe(id);
            site.cluster.spawn_node(id, &format!("--config {id}.toml"));
        }
        _ => return (cuts, text + "no other fault"),
    }
    (cuts, format!("{text}{} node {id}", ["killed", "paused", "wiped"][fault]))
}
