//! `dev --secure`, `cluster init`, and the commands for credentials, tenants and the audit log.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use crate::dev_process::ANY_HTTP_PORT;
use crate::scratch::Scratch;

/// Commands that print JSON. `ID` stands for the token that was created last.
pub(crate) const SCRIPT: &str = "\
tenant create gone
tenant delete gone
tenant create acme --max-trips 9
tenant update acme --max-trips 1 --rate 1k
tenant list
tenant show acme
token create old --role read-only --ttl 1h
token revoke ID
token list
certs revoke seatgrid-data/certs/monitor.crt
certs revoked
audit list
audit verify";

const CA: &str = "--tls-ca seatgrid-data/certs/ca.crt";

fn manage_access(scratch: &Scratch, admin: &str) {
    let mut id = String::new();
    for line in SCRIPT.lines() {
        let result = scratch.json(&format!("{} {admin}", line.replace("ID", &id)), 0);
        id = result["id"].as_str().map_or(id, str::to_owned);
    }
    let mut secrets = Vec::new();
    let mut token = |name: &str, flags: &str| {
        let output = scratch.command(&format!("token create {name} {flags} {admin}")).output();
        let secret = String::from_utf8(output.unwrap().stdout).unwrap();
        std::fs::write(scratch.path(name), &secret).unwrap();
        secrets.push(secret.trim().to_owned());
        format!("{CA} --auth-token-file {name}")
    };
    let acme = token("acme", "--tenant acme --role booking,inventory-admin");
    let chaos = token("chaos", "--role chaos");
    let open = |trip| format!("trip open {trip} --layout samples/layouts/minibus.txt {acme}");
    scratch.json(&open("acme:1"), 0);
    scratch.json(&format!("fault list {CA}"), 0);
    scratch.json(&format!("fault list --token-file none {chaos}"), 0);
    for (line, code, cause) in [
        (open("acme:2"), 4, "its limit of 1 trips"),
        (format!("hold coach-101 2A {acme}"), 2, "only use trip ids that start with acme:"),
        (format!("token list {acme}"), 2, "needs the role ops"),
        (format!("cluster status {acme}"), 2, "needs the role read-only or ops"),
        (format!("trip list {CA}"), 2, "a client certificate or token is required"),
        (format!("trip list {}", admin.replace("admin", "monitor")), 2, "has been revoked"),
        (format!("certs revoke seatgrid-data/certs/node-1.crt {admin}"), 2, "only client"),
    ] {
        let error = stderr(scratch, &format!("{line} --timeout 30s"), code);
        assert!(error.contains(cause), "{line}: {error}");
    }
    let head = scratch.json(&format!("audit verify {admin}"), 0)["logs"][0]["head"].clone();
    scratch.json(&format!("audit verify --contains {} {admin}", head.as_str().unwrap()), 0);
    scratch.json(&format!("audit verify --contains 00 {admin}"), 1);
    let edge = cfg!(feature = "gateway").then_some("edge");
    for log in ["node-1", "node-2", "node-3"].into_iter().chain(edge) {
        let log =
            std::fs::read_to_string(scratch.path(&format!("seatgrid-data/{log}.log"))).unwrap();
        assert!(!secrets.iter().any(|secret| log.contains(&secret[21..])));
    }
}

fn assert_private(path: &Path) {
    let mode = path.metadata().unwrap().permissions().mode() & 0o777;
    assert_eq!(mode, if path.is_dir() { 0o700 } else { 0o600 }, "{}", path.display());
    for entry in path.read_dir().into_iter().flatten() {
        assert_private(&entry.unwrap().path());
    }
}

fn stderr(scratch: &Scratch, line: &str, code: i32) -> String {
    let output = scratch.command(line).output().unwrap();
    assert_eq!(output.status.code(), Some(code), "{line}: {output:?}");
    String::from_utf8(output.stderr).unwrap()
}

#[tokio::test]
async fn a_secure_dev_cluster_sells_a_seat_and_serves_its_shop_over_https() {
    let scratch = Scratch::new();
    let port = scratch.ports.first;
    let _dev =
        scratch.start(&format!("dev --secure --port {port} {ANY_HTTP_PORT} --shards 1 --faults"));
    let admin = "--tls-ca seatgrid-data/certs/ca.crt --tls-cert seatgrid-data/certs/admin.crt";
    let held = scratch.json(&format!("hold coach-101 1A {admin}"), 0);
    scratch.json(&format!("confirm coach-101 {} {admin}", held["hold"].as_str().unwrap()), 0);
    scratch.json(&format!("cluster snapshot {admin}"), 0);
    if cfg!(feature = "edge") {
        scratch.json("saga reconcile --config seatgrid-data/edge.toml", 0);
    }
    let error = stderr(&scratch, "trip list --timeout 1s", 5);
    assert!(error.contains("--tls-ca"), "{error}");

    let status = scratch.json(&format!("top --interval 100ms {admin}"), 0).to_string();
    assert!(status.contains(&format!("https://127.0.0.1:{port}")), "{status}");
    manage_access(&scratch, admin);

    let data = scratch.path("seatgrid-data");
    if cfg!(feature = "gateway") {
        assert_edge_serves_only_https(&data).await;
    }
    assert_private(&data);
}

async fn assert_edge_serves_only_https(data: &Path) {
    let saved = std::fs::read_to_string(data.join("credentials.env")).unwrap();
    let url = saved.lines().find_map(|line| line.strip_prefix("SEATGRID_URL=")).unwrap();
    assert!(url.starts_with("https://"), "{url}");
    let ca = reqwest::Certificate::from_pem(&std::fs::read(data.join("certs/ca.crt")).unwrap());
    let http = reqwest::Client::builder().no_proxy().tls_certs_only([ca.unwrap()]).build().unwrap();
    let scrape = || http.get(format!("{url}/metrics"));
    assert_eq!(scrape().send().await.unwrap().status(), 401);
    let token =
        saved.lines().find_map(|line| line.strip_prefix("SEATGRID_METRICS_TOKEN=")).unwrap();
    let metrics = scrape().bearer_auth(token).send().await.unwrap().text().await.unwrap();
    assert!(metrics.contains("seatgrid_edge_tls_certificate_expiry_timestamp_seconds "));
    http.get(url.replace("https", "http")).send().await.unwrap_err();
}

#[test]
fn cluster_init_writes_a_configuration_that_starts() {
    let scratch = Scratch::new();
    scratch.json(&format!("cluster init 127.0.0.1 --shards 1 --port {}", scratch.ports.first), 0);
    let _node = scratch.start("node --id 1 --reserve-mib 0");
    let status = "cluster snapshot --tls-ca certs/ca.crt --tls-cert certs/admin.crt";
    scratch.json(status, 0);
    let serial = |listing: serde_json::Value| listing["certificates"][1]["serial"].clone();
    let before = serial(scratch.json("certs list", 0));
    assert_ne!(serial(scratch.json("certs rotate", 0)), before);
    scratch.json(status, 0);
    for key in ["ca", "node-1", "admin"] {
        assert_private(&scratch.path(&format!("certs/{key}.key")));
    }
    for (line, code, cause) in [
        ("cluster init 127.0.0.1", 2, "already exists"),
        ("cluster init a/b --dir other", 2, "not a DNS name"),
        ("certs init", 1, "already has a CA"),
        ("certs client ca --role ops", 2, "reserved"),
        ("certs client ../x --role ops", 1, "a name has"),
        ("certs client admin --role ops", 2, "already exists"),
        ("certs client x --role ops --tenant a", 2, "a tenant cannot"),
        ("certs rotate --ca switch", 1, "add one first"),
        ("certs list --dir none", 2, "has no CA"),
        ("trip list --tls-cert certs/admin.crt", 2, "--tls-ca"),
    ] {
        let error = stderr(&scratch, line, code);
        assert!(error.contains(cause), "{line}: {error}");
    }
}

#[test]
fn an_error_in_the_configuration_file_shows_no_secret() {
    let scratch = Scratch::new();
    let secret = "9f86d081884c7d659a2feaa0c55ad015";
    let commands = ["node --id 1"].into_iter().chain(cfg!(feature = "gateway").then_some("edge"));
    std::fs::write(scratch.path("bad.toml"), format!("[edge.http]\nmetrics_token = {secret}\n"))
        .unwrap();
    for command in commands {
        let error = stderr(&scratch, &format!("{command} --config bad.toml"), 2);
        assert!(error.contains("2: ") && error.contains("edge.http.metrics_token"), "{error}");
        assert!(!error.contains(secret), "{error}");
    }
}

/// A configuration of one node, whose port `public` is on the wildcard address.
fn node_with_public_port(scratch: &Scratch, public: &str) -> String {
    let mut text = "[storage]\nsegment_mib = 1\n[cluster]\nid = 'test'\nshards = 1\n\
                    [[cluster.nodes]]\nid = 1\n"
        .to_owned();
    for (key, offset) in [("client", 0), ("peer", 100), ("admin", 200)] {
        let host = if key == public { "0.0.0.0" } else { "127.0.0.1" };
        text += &format!("{key} = '{host}:{}'\n", scratch.ports.first + offset);
    }
    text
}

#[test]
fn a_node_on_a_public_address_needs_authentication_or_consent() {
    let scratch = Scratch::new();
    scratch.json("certs init", 0);
    let tls = "[tls]\nca_file = 'certs/ca.crt'\ncert_file = 'certs/node-1.crt'\n\
               key_file = 'certs/node-1.key'\n";
    let configure = |public: &str, sections: &str| {
        let text = node_with_public_port(&scratch, public) + sections;
        std::fs::write(scratch.path("cluster.toml"), text).unwrap();
    };
    let node = "node --id 1 --reserve-mib 0 --data-dir data";
    for (public, sections) in [("client", ""), ("peer", ""), ("admin", ""), ("client", tls)] {
        configure(public, sections);
        let error = stderr(&scratch, node, 2);
        assert!(error.contains("cluster init"), "{public}: {error}");
        assert!(error.contains("--allow-unauthenticated"), "{public}: {error}");
        assert!(!scratch.path("data").exists(), "a refused start has claimed the directory");
    }

    configure("admin", "");
    drop(scratch.start(&format!("{node} --allow-unauthenticated")));
    configure("admin", &format!("{tls}[auth]\nenabled = true\n"));
    drop(scratch.start(node));
}

#[cfg(feature = "gateway")]
#[test]
fn an_edge_on_a_public_address_needs_a_key_and_tls_or_a_proxy() {
    let scratch = Scratch::new();
    let _node = scratch.start_node(1, 1);
    let edge = "edge --gateway-only --listen 0.0.0.0:0 --config edge.toml";
    let configure = |lines: &str| {
        std::fs::write(scratch.path("edge.toml"), format!("[edge]\n{lines}\n")).unwrap();
    };
    let key = format!("encryption.keys = ['{}']", "5e".repeat(32));
    let proxy = "http.trusted_proxies = ['127.0.0.1']";
    for (lines, missing) in
        [(key.as_str(), "edge.http.trusted_proxies"), (proxy, "edge.encryption.keys")]
    {
        configure(lines);
        let error = stderr(&scratch, edge, 2);
        assert!(error.contains(missing), "{error}");
    }

    configure(&format!("{key}\n{proxy}"));
    drop(scratch.start(edge));
}

#[test]
fn the_monitor_and_backup_certificates_do_only_their_jobs() {
    let scratch = Scratch::new();
    scratch.json(&format!("cluster init 127.0.0.1 --shards 1 --port {}", scratch.ports.first), 0);
    scratch.json("certs client backup --role backup", 0);
    // A renewal keeps the narrow roles.
    scratch.json("certs rotate", 0);
    let _node = scratch.start("node --id 1 --reserve-mib 0");
    let signed = |line: &str, name: &str| {
        format!("{line} --tls-ca certs/ca.crt --tls-cert certs/{name}.crt")
    };
    scratch.json(&signed("trip open coach --layout samples/layouts/minibus.txt", "admin"), 0);

    scratch.json(&signed("member list", "monitor"), 0);
    scratch.json(&signed("backup create copy", "backup"), 0);
    scratch.json(&signed("backup archive copy", "backup"), 0);
    for name in ["monitor", "backup"] {
        for line in ["trip list", "holds coach", "token create more --role ops"] {
            let error = scratch.error(&signed(line, name), 2);
            assert!(error.contains("needs the role"), "{line} as {name}: {error}");
        }
    }
}
