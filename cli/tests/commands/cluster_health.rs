//! What the operator is told about missing leaders and missing replicas.

use testkit::blocking::retry;

use crate::scratch::Scratch;

const OPEN: &str = "trip open t --layout samples/layouts/minibus.txt";

/// Polls `read` until its result contains `expected`.
fn wait_for(expected: &str, read: impl Fn() -> String) -> String {
    retry(expected, || {
        let text = read();
        if text.contains(expected) { Ok(text) } else { Err(text) }
    })
}

fn printed(scratch: &Scratch, line: &str) -> String {
    let output = scratch.command(line).output().unwrap();
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

#[test]
fn nodes_added_to_the_configuration_are_reported_as_non_members() {
    let scratch = Scratch::new();
    let alone = scratch.start_node(1, 1);
    scratch.json(OPEN, 0);
    // Waits for the metadata group, which would otherwise adopt all configured nodes.
    scratch.json("member list", 0);
    drop(alone);
    let _nodes = [1, 2, 3].map(|id| scratch.start_node(id, 3));
    let log = wait_for("configured nodes are not members", || scratch.log());
    assert!(log.contains("{2, 3}"), "{log}");

    let finding = "under-replicated: no replica on nodes 2, 3";
    for port in [scratch.ports.first, scratch.ports.first + 1] {
        let via = format!("--endpoints http://127.0.0.1:{port}");
        let status = wait_for(finding, || printed(&scratch, &format!("cluster status {via}")));
        assert_eq!(status.matches("up, not a member").count(), 2, "{status}");
        assert!(status.contains("run `seatgrid member add 2`"), "{status}");
        let check = scratch.json(&format!("check {via}"), 1);
        assert!(check["shards"][0]["violations"].to_string().contains(finding), "{check}");
    }

    for id in [2, 3] {
        scratch.json(&format!("member add {id}"), 0);
    }
    wait_for("1,2,3", || printed(&scratch, "cluster shards"));
    scratch.json("check", 0);
}

#[test]
fn status_and_commands_explain_a_missing_leader() {
    let scratch = Scratch::new();
    let [_first, second, third] = [1, 2, 3].map(|id| scratch.start_node(id, 3));
    scratch.json(OPEN, 0);
    // Waits until every replica has the trip.
    scratch.json("check", 0);
    wait_for(": healthy (3/3 nodes up", || printed(&scratch, "cluster health --max-fsync 1m"));
    let slow = "cluster health --max-fsync 0ms";
    wait_for("warning: node 1: slow disk", || printed(&scratch, slow));
    for (flag, code) in [("", "exit status: 0"), ("--strict", "exit status: 1")] {
        let run = || scratch.command(&format!("{slow} {flag}")).output().unwrap();
        wait_for(code, || run().status.to_string());
    }

    drop(third);
    let finding = "error: shard 0: under-replicated: 2 of 3 replicas; node 3 is down";
    wait_for(finding, || printed(&scratch, "cluster health"));
    assert!(scratch.json("cluster health", 5)["findings"].to_string().contains("unreachable"));
    drop(second);

    let finding = "shard 0: no leader: no majority with 1 of 3 voters up; start nodes 2, 3";
    for line in ["cluster status", "hold t 1A --timeout 500ms", "trip show t --timeout 500ms"] {
        wait_for(finding, || printed(&scratch, line));
    }
    assert_eq!(scratch.json("cluster status", 5)["leaderless_shards"][0], 0);
    assert_eq!(scratch.json("cluster health", 5)["findings"][0]["kind"], "no_leader");
}
