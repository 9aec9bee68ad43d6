//! What is about to expire or run out gives a finding and a metric, and a jump of all clocks too.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use actors::clock::Clock;
use node::clock::SystemClock;
use node::health::{LOW_PERCENT, MAX_BACKUP_AGE, MAX_CLOCK_ERROR, MIN_VALIDITY};
use serde_json::Value;
use testkit::blocking::{retry, until};
use tokio::runtime::Runtime;

use crate::health_findings::{error_of, signed, start_secure_node};
use crate::scratch::Scratch;
use crate::support::Cluster;

/// The messages of the findings of one kind.
fn messages(scratch: &Scratch, flags: &str, kind: &str) -> Vec<String> {
    let line = format!("cluster health -o json --timeout 30s {flags}");
    let report: Value =
        serde_json::from_slice(&scratch.command(&line).output().unwrap().stdout).unwrap();
    let findings = report["findings"].as_array().unwrap().iter().filter(|it| it["kind"] == kind);
    findings.map(|it| it["message"].as_str().unwrap().to_owned()).collect()
}

fn wait_for_message(scratch: &Scratch, flags: &str, kind: &str, expected: &str) {
    retry(expected, || {
        let found = messages(scratch, flags, kind);
        if found.iter().any(|it| it.contains(expected)) { Ok(()) } else { Err(found) }
    });
}

/// A wall clock that a test can step forward.
struct SteppedClock {
    system: SystemClock,
    ahead_ms: AtomicU64,
}

impl Clock for SteppedClock {
    fn wall_ms(&self) -> u64 {
        self.system.wall_ms() + self.ahead_ms.load(Ordering::Relaxed)
    }

    fn monotonic_ms(&self) -> u64 {
        self.system.monotonic_ms()
    }
}

#[test]
fn a_jump_of_all_clocks_is_reported_also_after_a_restart() {
    let runtime = Runtime::new().unwrap();
    let scratch = Scratch::new();
    let mut cluster = Cluster::prepare(3);
    let clock = Arc::new(SteppedClock { system: SystemClock::start(), ahead_ms: 0.into() });
    cluster.clock = Some(clock.clone());
    runtime.block_on(async {
        cluster.start_all().await;
        cluster.open("trip", 4).await;
    });
    let via = format!("--endpoints {}", cluster.endpoint(1));
    // The nodes have compared their clocks by the time this succeeds.
    for id in 1..=3 {
        scratch.json(&format!("member ok-to-stop {id} --wait {via}"), 0);
    }
    assert!(["clock_jump", "local_clock"].iter().all(|it| messages(&scratch, &via, it).is_empty()));

    clock.ahead_ms.store(30 * 86_400_000, Ordering::Relaxed);
    let jumped =
        "the clocks have jumped 30 days ahead, and log time with them; no trip is archived for 5";
    wait_for_message(&scratch, &via, "clock_jump", jumped);
    let strict = scratch.command(&format!("cluster health --strict {via}")).output().unwrap();
    assert!(!strict.status.success(), "{strict:?}");
    let warning = "seatgrid_health_warning{kind=\"clock_jump\"}";
    until(warning, || runtime.block_on(cluster.metric(1, warning)) == 1.0);

    runtime.block_on(async {
        cluster.hold("trip", 1, "1A").await.unwrap();
        cluster.snapshot(&[1, 2, 3]).await;
        cluster.restart(std::time::Duration::ZERO).await;
    });
    let ahead = "the nodes' clocks are 30 days ahead of this machine's; no trip is archived for 5";
    wait_for_message(&scratch, &via, "local_clock", ahead);
    runtime.block_on(cluster.stop());
}

#[test]
fn a_consumer_group_is_reported_before_it_misses_a_change() {
    let runtime = Runtime::new().unwrap();
    let scratch = Scratch::new();
    let clock = Arc::new(SteppedClock { system: SystemClock::start(), ahead_ms: 0.into() });
    let mut cluster = Cluster::prepare(3);
    cluster.clock = Some(clock.clone());
    runtime.block_on(cluster.start_all());
    let via = format!("--endpoints {}", cluster.endpoint(1));
    scratch.json(&format!("feed reset reports --to end {via}"), 0);
    runtime.block_on(cluster.open("trip", 4));
    assert!(messages(&scratch, &via, "feed_retention").is_empty());
    // Six of the seven days for which changes are kept.
    clock.ahead_ms.store(6 * 86_400_000, Ordering::Relaxed);
    wait_for_message(&scratch, &via, "feed_retention", "consumer group reports lags by 85%");
    // Log time stays ahead, but changes age by the clocks.
    clock.ahead_ms.store(0, Ordering::Relaxed);
    retry("the warning ends", || {
        let found = messages(&scratch, &via, "feed_retention");
        if found.is_empty() { Ok(()) } else { Err(found) }
    });
    runtime.block_on(cluster.stop());
}

/// Waits for the finding, and for the series of `seatgrid_health_warning` with these labels.
fn wait_for_warning(scratch: &Scratch, [kind, name]: [&str; 2], expected: &str) {
    wait_for_message(scratch, &signed("certs/admin"), kind, expected);
    let credentials = client_sdk::Credentials::tls(scratch.path("certs/ca.crt"))
        .certificate(scratch.path("certs/admin.crt"), scratch.path("certs/admin.key"));
    let endpoint = format!("https://127.0.0.1:{}", scratch.ports.first);
    let options = client_sdk::Options::default().deadline(testkit::DEADLINE);
    let metrics = Runtime::new().unwrap().block_on(async {
        let client = client_sdk::Client::connect_with([&endpoint], options, &credentials).await;
        client.unwrap().node_metrics(&endpoint).await.unwrap()
    });
    let name = if name.is_empty() { String::new() } else { format!(",name=\"{name}\"") };
    let series = format!("seatgrid_health_warning{{kind=\"{kind}\"{name}}} 1\n");
    assert!(metrics.contains(&series), "{series}{metrics}");
}

#[test]
fn the_credentials_of_callers_are_reported_until_they_are_replaced() {
    let scratch = Scratch::new();
    let _node = start_secure_node(&scratch, "");
    let admin = signed("certs/admin");
    let kind = "credential_expiry";
    let run = |line: &str| scratch.json(&format!("{line} {admin}"), 0);
    scratch.json(&format!("trip list {}", signed("certs/edge")), 0);
    wait_for_warning(&scratch, [kind, "certificate edge"], "certificate edge of a caller expires");
    run("token create lasting --role booking");
    run("token create operator --role ops --ttl 1h");
    let token = run("token create shop --role booking --ttl 7d");
    wait_for_warning(&scratch, [kind, "token shop"], "the token shop of a caller expires at");
    assert!(messages(&scratch, &format!("{admin} --ignore lag,{kind}"), kind).is_empty());

    run(&format!("token revoke {}", token["id"].as_str().unwrap()));
    run("certs rotate");
    until("no warning", || {
        scratch.json(&format!("trip list {}", signed("certs/edge")), 0);
        messages(&scratch, &admin, kind).is_empty()
    });

    let brief = run("token create brief --role booking --ttl 5s");
    std::fs::write(scratch.path("brief"), brief["token"].as_str().unwrap()).unwrap();
    until("the unused token has expired", || messages(&scratch, &admin, kind).is_empty());
    let error = error_of(&scratch, "trip list --tls-ca certs/ca.crt --auth-token-file brief", 2);
    assert!(error.contains("has expired"), "{error}");
    wait_for_warning(&scratch, [kind, "token brief"], "the token brief of a caller expired at");
}

#[test]
fn a_tenant_is_reported_before_it_reaches_its_limits() {
    let scratch = Scratch::new();
    let _node = start_secure_node(&scratch, "");
    let admin = signed("certs/admin");
    let run = |line: &str| scratch.json(&format!("{line} {admin}"), 0);
    run("tenant create acme --prefix acme: --max-trips 5 --max-idempotency-records 10");
    for trip in 1..=4 {
        run(&format!("trip open acme:{trip} --layout samples/layouts/coach-50.json"));
    }
    wait_for_warning(&scratch, ["tenant_trips", "acme"], "tenant acme has 4 of 5 trips");

    let error = (1..=12).find_map(|row| {
        let hold = scratch.command(&format!("hold acme:1 {row}A --timeout 2s {admin}")).output();
        let error = String::from_utf8(hold.unwrap().stderr).unwrap();
        error.contains("max_idempotency_records").then_some(error)
    });
    assert!(error.is_some_and(|error| !error.contains("remember_mib")));
    wait_for_warning(&scratch, ["tenant_records", "acme"], "of 10 idempotency records on shard 0");

    run("tenant update acme --rate 1");
    let token = run("token create acme --tenant acme --role booking");
    std::fs::write(scratch.path("acme"), token["token"].as_str().unwrap()).unwrap();
    until("the rate", || {
        let line = "trip show acme:1 --tls-ca certs/ca.crt --auth-token-file acme --timeout 2s";
        let mut callers = [(); 4].map(|()| scratch.spawn(line));
        for caller in &mut callers {
            caller.exit_code(line);
        }
        messages(&scratch, &admin, "tenant_rate").concat().contains("of 1 calls per second")
    });
}

#[test]
fn consumers_and_archivers_that_fall_behind_are_reported() {
    let scratch = Scratch::new();
    let _node = start_secure_node(&scratch, "[retention]\nfeed_s = 1\n");
    let admin = signed("certs/admin");
    let run = |line: &str| scratch.json(&format!("{line} {admin}"), 0);
    run("feed reset reports --to end");
    assert!(messages(&scratch, &admin, "feed_retention").is_empty());
    run("trip open t --layout samples/layouts/coach-50.json");
    run("hold t 1A");
    let missed = "consumer group reports has missed changes of shard 0";
    wait_for_warning(&scratch, ["feed_retention", "reports"], missed);
    run("feed reset reports --to end");
    until("the reset", || messages(&scratch, &admin, "feed_retention").is_empty());

    run("backup archive entries --keep-log 2s");
    wait_for_warning(&scratch, ["archive_keep_log", ""], "of the 2 s that the log is kept for it");
    run("backup forget-archives");
    until("no archiver", || messages(&scratch, &admin, "archive_keep_log").is_empty());
}

/// These alerts read other metrics than `seatgrid_health_warning`, to cover edges.
#[test]
fn alerts_with_a_threshold_of_their_own_have_that_of_the_command() {
    let alerts = include_str!("../../../deploy/monitoring/alerts.yml");
    for (alert, threshold) in [
        ("MemoryHigh", format!("> {}\n", LOW_PERCENT as f64 / 100.0)),
        ("CertificateExpiring", format!("< {} * 86400\n", MIN_VALIDITY.as_secs() / 86_400)),
        ("BackupOld", format!("> {} * 3600\n", MAX_BACKUP_AGE.as_secs() / 3_600)),
        ("ClocksWrong", format!("> {}\n", MAX_CLOCK_ERROR.as_secs())),
    ] {
        let name = format!("Seatgrid{alert}\n");
        let rule = alerts.split("- alert: ").find(|rule| rule.starts_with(&name)).unwrap();
        assert!(rule.contains(&threshold), "{threshold}{rule}");
    }
}
