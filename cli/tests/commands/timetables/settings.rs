//! A feed keeps its prefix, time zone and fleet rules.

use serde_json::json;

use super::import::{Cluster, feed};
use super::network::network;
use crate::health_findings::{signed, start_secure_node};
use crate::scratch::Scratch;

const IMPORT: &str = "trip import gtfs feed --days 1";
const COACH: &str = "--layout samples/layouts/coach-50.json";

#[test]
fn a_later_import_needs_only_the_name_of_the_feed() {
    let cluster = Cluster::start();
    let import = |options: &str| format!("{IMPORT} --feed-id rail --from 2090-06-02 {options}");
    network("t Rail A@8:00 B@9:00; u Bus A@9:00 B@10:00").write(&cluster.cli.path("feed"));
    cluster.write_fleet(&["routes = 'Bus'; skip = true", "layout = 'samples/layouts/minibus.txt'"]);
    let first =
        "--feed-id rail --from 2090-06-01 --fleet fleet.toml --id-prefix r- --time-zone UTC";
    cluster.cli.json(&format!("{IMPORT} {first} --dry-run"), 0);
    assert!(cluster.cli.error(&import(""), 2).contains("no stored fleet rules"));
    cluster.cli.json(&format!("{IMPORT} {first}"), 0);
    cluster.write_fleet(&["layout = 'samples/layouts/coach-50.json'"]);
    assert!(cluster.cli.error(&import(""), 2).contains("has changed since this feed stored it"));
    std::fs::remove_file(cluster.cli.path("fleet.toml")).unwrap();

    for (options, cause) in [(COACH, "has the fleet rules of"), ("--id-prefix x-", "id prefix")] {
        assert!(cluster.cli.error(&import(options), 2).contains(cause), "{options}");
    }
    let result = cluster.cli.json(&import("--sync"), 0);
    assert_eq!([&result["opened"], &result["skipped"]], [1, 1]);
    let [before, after] = ["01", "02"].map(|day| cluster.trip(&format!("r-t@2090-06-{day}")));
    assert_eq!(after.stops[0].departure_ms - before.stops[0].departure_ms, 86_400_000);
    assert_eq!(after.totals.unwrap().capacity, 15);

    let third = format!("{IMPORT} --feed-id rail --from 2090-06-03 {COACH}");
    cluster.cli.json(&format!("{third} --reset-settings --id-prefix r-"), 0);
    assert_eq!(cluster.cli.json(&third, 0)["unchanged"], 2);
}

#[test]
fn a_tenant_imports_under_its_prefix() {
    let scratch = Scratch::new();
    let _node = start_secure_node(&scratch, "");
    let admin = |line: &str| scratch.json(&format!("{line} {}", signed("certs/admin")), 0);
    feed().write(&scratch.path("feed"));
    for tenant in ["acme", "other"] {
        admin(&format!("tenant create {tenant} --prefix {tenant}:"));
        let token =
            admin(&format!("token create {tenant} --tenant {tenant} --role inventory-admin"));
        std::fs::write(scratch.path(tenant), token["token"].as_str().unwrap()).unwrap();
    }
    let import = |tenant: &str, options: &str| {
        let access = format!("--tls-ca certs/ca.crt --auth-token-file {tenant}");
        let result = scratch.json(&format!("{IMPORT} {COACH} {access} {options}"), 0);
        json!([result["new"], result["unchanged"]])
    };
    assert_eq!(import("acme", "--from 2090-06-01"), json!([1, 0]));
    assert_eq!(import("acme", "--from 2090-06-01 --id-prefix acme: --sync"), json!([0, 1]));
    import("acme", "--from 2090-06-02 --feed-id rail --id-prefix rail-");
    // Another tenant has its own trips and settings.
    import("other", "--from 2090-06-02 --feed-id rail");
    for trip in ["acme:t@2090-06-01", "acme:rail-t@2090-06-02", "other:t@2090-06-02"] {
        admin(&format!("hold {trip} 1A"));
    }
}
