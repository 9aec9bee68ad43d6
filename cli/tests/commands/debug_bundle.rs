//! What a debug bundle contains, and what it must not.

use std::fs::{self, File};
use std::io::Read as _;

use crate::health_findings::{error_of, signed, start_secure_node};
use crate::scratch::Scratch;

/// Every secret and every piece of user text in this test contains `planted`.
const SETTINGS: &str = "# planted comment\n[telemetry]\nlog_filter = 'info,seatgrid::line=trace'\n\
                        [faults]\ntoken_file = 'planted'\n[edge]\nplanted_pin = 1\n\
                        database_url = 'postgres://shop:planted@localhost/shop'\n";

/// The names and contents of all files.
fn unpack(scratch: &Scratch, name: &str) -> String {
    let mut zip = zip::ZipArchive::new(File::open(scratch.path(name)).unwrap()).unwrap();
    let mut text = String::new();
    for index in 0..zip.len() {
        let mut file = zip.by_index(index).unwrap();
        text += &file.name().unwrap();
        file.read_to_string(&mut text).unwrap();
    }
    text
}

#[test]
fn a_bundle_has_no_secrets_or_personal_data_and_needs_no_running_node() {
    let scratch = Scratch::new();
    let node = start_secure_node(&scratch, SETTINGS);
    let admin = |line: &str| scratch.json(&format!("{line} {}", signed("certs/admin")), 0);
    admin("tenant create planted --prefix planted:");
    admin("trip open planted:1 --layout samples/layouts/minibus.txt");
    let held = admin("hold planted:1 1A --buyer planted-buyer --reference planted-reference");
    let hold = held["hold"].as_str().unwrap();
    admin(&format!("confirm planted:1 {hold}"));
    admin("feed reset planted-group --to oldest");
    let created = admin("token create planted --role read-only");
    let token = created["token"].as_str().unwrap();
    fs::write(scratch.path("token"), token).unwrap();
    let key = fs::read_to_string(scratch.path("certs/node-1.key")).unwrap();
    let log = format!("WARN planted@example.com {token}\nERROR audit failed why=planted\n{key}");
    fs::write(scratch.path("planted.log"), log).unwrap();
    assert!(scratch.log().contains("planted"));

    let sources = "--config cluster.toml --log log --log planted.log --tls-ca certs/ca.crt";
    error_of(&scratch, &format!("debug bundle up.zip {sources}"), 2);
    let line = format!("debug bundle up.zip {sources} --auth-token-file token");
    assert_eq!(scratch.json(&line, 0)["missing"], serde_json::json!([]));
    assert!(error_of(&scratch, &line, 1).contains("exists"));
    drop(node);
    fs::write(scratch.path("cluster.toml"), "[raft]\nheartbeat_ms = 'planted'").unwrap();
    let line = line.replace("up.zip", "down.zip --timeout 200ms");
    assert!(error_of(&scratch, &line, 0).contains("missing: the cluster"));

    let up = unpack(&scratch, "up.zip");
    let down = unpack(&scratch, "down.zip");
    for secret in ["planted", hold, &token[21..], key.lines().nth(1).unwrap()] {
        assert!(!up.contains(secret) && !down.contains(secret), "{secret}: {up}{down}");
    }
    for useful in
        ["certificate_expiry\"", "\"applied_index\"", "outcome=\"OK\"", "\"segment_mib\": 1"]
    {
        assert!(up.contains(useful), "{useful}: {up}");
    }
    for useful in ["no node responds", "invalid_at_line", "opened the write-ahead log node=1"] {
        assert!(down.contains(useful), "{useful}: {down}");
    }
}
