//! Every command honours `-o json`.

use crate::dev_process::ANY_HTTP_PORT;
use crate::scratch::Scratch;

/// Commands in a valid order. `ID` stands for the hold, bundle or block that was created last.
const SCRIPT: &str = "\
layout show samples/layouts/coach-50.json
layout lint samples/layouts/coach-50.json
trip open t --layout samples/layouts/coach-50.json
trip import gtfs samples/gtfs --layout samples/layouts/minibus.txt --from 2030-01-07 --days 1
trip publish t --currency EUR --price 10 --config seatgrid-data/edge.toml
trip price-changes --config seatgrid-data/edge.toml
trip list
trip departures --from Central
trip rebook t
trip show t --seats
hold t 1A
extend t ID --ttl 20m
swap t ID --give 1A --take 1B
pay t ID
confirm t ID
lookup t ID
transfer t ID --to bo
exchange t ID 2A
holds t
trip manifest t
booking load bookings.jsonl
trip update t --title Night
trip swap-vehicle t --layout samples/layouts/coach-50.json
channel set t agent 9A
channel list t
channel remove t agent
cancel t ID
feed reset g --to oldest
feed tail --group g --limit 1
feed groups
feed delete g
waitlist join t --quantity 5 --adjacent
waitlist show t ID
waitlist list t
waitlist leave t ID
class set t Saver --limit 2
class list t
class close t Saver
class open t Saver
class apply t samples/classes.json
trip availability t
enquire t --party 2
class remove t Saver
bundle hold --trips t 7A
bundle extend t ID --ttl 20m
bundle pay t ID
bundle confirm t ID
bundle show t ID
bundle check --since 2020-01-01T00:00:00Z
bundle upgrade
bundle cancel t ID
season set s --trips t
season add s t
season list
season show s
season hold s 7A
bundle release t ID
season delete s
hold t 3A
release t ID
block t 4A --reason broken
blocks t
unblock t ID
seat explain t 1A
load --trips t --duration 1s --warmup 0s --buyers 2
sale freeze t
sale thaw t
sale suspend t --reason works
sale resume t
sale close t
fault order --overloaded --trip other
fault list
fault end
fault expire t --all
user create ann@example.com --config seatgrid-data/edge.toml
api-key create gateway --config seatgrid-data/edge.toml
saga list --config seatgrid-data/edge.toml
saga retry --all --config seatgrid-data/edge.toml
saga reconcile --config seatgrid-data/edge.toml
check
trip cancel t
trip archive t
trip open t --layout samples/layouts/minibus.txt
trip delete t
trip open t --layout samples/layouts/minibus.txt
cluster status
cluster health
cluster shards
cluster snapshot
cluster scrub
cluster reopen
backup keygen key
backup create copy
backup archive copy
backup verify copy
trip restore t --from copy --dry-run
backup list copy
backup prune copy --keep 1
backup forget-archives
backup restore copy --config nodes.toml --id 1 --data-dir restored
cluster transfer-leader 0
cluster rebalance --dry-run
cluster rebalance pause
cluster rebalance resume
cluster split 0
member list
member ok-to-stop 1 --wait
member release-stop 1
member add 8
member set 8 --zone east
member replace 8 --with 9
member remove 9
member drain 3 --no-wait
member undrain 3 --no-wait
cluster unsafe-recover --data-dir 1 --lost 2 --dry-run
data inspect 1
data salvage 1 --to salvaged
completions bash
man pages
debug bundle
top --interval 100ms
cluster init 127.0.0.1 --dir new
certs init
certs node 4 --host localhost
certs client shop --role booking
certs rotate
certs list
bench --systems null --loads 1x1 --rounds 1 --duration 50ms --trips 3 --trip-seats 40 --save r.json
bench --save r.json --only-report --markdown r.md";

/// Exits with 4. Real tickets are checked in the edge's tests.
const CHECK_IN: &str = "check-in --keys keys.json --scans scans not-a-code";
const KEYS: &str = r#"{"keys": [{"kty": "OKP", "crv": "Ed25519", "kid": "a", "x": "AA"}],
    "fetched_at": "2999-01-01T00:00:00Z", "grace_s": 0, "bookings": {}}"#;

const STREAMS: [&str; 3] = [
    "trip watch t",
    "cluster health --watch",
    "edge --config seatgrid-data/edge.toml --listen 127.0.0.1:0",
];

/// The runnable commands under `parent` according to its help, each with a trailing space.
fn commands(scratch: &Scratch, parent: &str) -> Vec<String> {
    let help = scratch.command(parent).arg("-h").output().unwrap().stdout;
    let help = String::from_utf8(help).unwrap();
    let list = match help.split_once("Commands:\n") {
        Some((_, rest)) => rest.split("\n\n").next().unwrap(),
        // The main help has a heading for each group of commands.
        None if parent.is_empty() => help.split("Global options:").next().unwrap(),
        None => return vec![parent.to_owned()],
    };
    list.lines()
        .filter_map(|line| line.strip_prefix("  ")?.split(' ').next())
        .filter(|name| !name.is_empty())
        .flat_map(|name| commands(scratch, &format!("{parent}{name} ")))
        .collect()
}

#[test]
fn every_command_prints_json() {
    let scratch = Scratch::new();
    // `capacity` is slow, and its test in `bench.rs` already reads its JSON.
    let covered = Vec::from_iter(SCRIPT.lines().chain(STREAMS).chain(["node", "dev", "capacity"]));
    // `saga resolve` needs a failed refund and `rush` is slow. The edge's tests read their JSON.
    let covered = [covered, vec![CHECK_IN, "saga resolve", "rush"]].concat();
    // It needs an ephemeral cluster, whose tests read its JSON.
    let covered = [covered, vec!["clock advance"]].concat();
    // These need a secure cluster.
    let covered = [covered, crate::secure::SCRIPT.lines().collect()].concat();
    for command in commands(&scratch, "") {
        let is_covered = covered.iter().any(|line| format!("{line} ").starts_with(&command));
        assert!(is_covered && !command.is_empty(), "add `{command}` to the script");
    }

    drop(scratch.start_node(1, 2));
    let port = scratch.ports.first;
    let _dev = scratch
        .start(&format!("dev --port {port} {ANY_HTTP_PORT} --shards 1 --faults --no-samples"));
    let booking = r#"{"trip": "t", "key": "order-1", "cancelled": true}"#;
    std::fs::write(scratch.path("bookings.jsonl"), booking).unwrap();
    let mut id = String::new();
    let is_built = |line: &&str| cfg!(feature = "edge") || !line.contains("edge.toml");
    for line in SCRIPT.lines().filter(is_built) {
        let result = scratch.json(&line.replace("ID", &id), 0);
        if let Some(created) = ["hold", "bundle", "id"].iter().find_map(|key| result[key].as_str())
        {
            id = created.to_owned();
        }
    }
    if cfg!(feature = "edge") {
        std::fs::write(scratch.path("keys.json"), KEYS).unwrap();
        assert_eq!(scratch.json(CHECK_IN, 4)["code"], "INVALID_TICKET");
    }
    for line in STREAMS.into_iter().filter(is_built) {
        drop(scratch.start(line));
    }
}
