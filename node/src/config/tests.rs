use super::*;

const NODE: &str = "[[cluster.nodes]]\nid = 1\nclient = \"127.0.0.1:1\"\n\
                        peer = \"127.0.0.1:2\"\nadmin = \"127.0.0.1:3\"\n";

fn parse(text: &str) -> Result<Config, String> {
    Config::parse(Path::new("c.toml"), text).map_err(|e| e.to_string())
}

#[test]
fn the_file_in_the_repository_is_valid_and_states_the_defaults() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../cluster.toml");
    let config = Config::read(&path).unwrap();
    let default = Raft::default();
    assert_eq!(config.raft.heartbeat_ms.get_ref(), default.heartbeat_ms.get_ref());
    assert_eq!(
        config.raft.election_timeout_max_ms.get_ref(),
        default.election_timeout_max_ms.get_ref()
    );
    let storage = Storage::default();
    assert_eq!(config.storage.segment_mib.get_ref(), storage.segment_mib.get_ref());
    assert_eq!(config.storage.snapshot_after_mib.get_ref(), storage.snapshot_after_mib.get_ref());
    let memory = Memory::default();
    assert_eq!(config.memory.reserve_mib.get_ref(), memory.reserve_mib.get_ref());
    assert_eq!(config.memory.remember_mib.get_ref(), memory.remember_mib.get_ref());
    assert_eq!(config.processor.awake.get_ref(), Processor::default().awake.get_ref());
    assert_eq!(config.cluster.shards.get_ref(), default_shards().get_ref());
    assert_eq!(config.telemetry.log_filter, Telemetry::default().log_filter);
}

#[test]
fn proxy_addresses_are_advertised_and_dialled() {
    let proxied = "client_via = \"127.0.0.1:8\"\npeer_via = \"127.0.0.1:9\"\n";
    let config = parse(&format!("[cluster]\nid = \"a\"\n{NODE}{proxied}")).unwrap();
    assert_eq!(config.endpoints()[&1], "http://127.0.0.1:8");
    assert_eq!(config.peers()[&1], "http://127.0.0.1:2", "the membership address is unchanged");
    assert_eq!(config.dial_overrides()["http://127.0.0.1:2"], "http://127.0.0.1:9");
    let plain = parse(&format!("[cluster]\nid = \"a\"\n{NODE}")).unwrap();
    assert_eq!(plain.endpoints()[&1], "http://127.0.0.1:1");
    assert!(plain.dial_overrides().is_empty());
}

#[test]
fn a_low_maximum_election_timeout_needs_no_minimum() {
    let text = format!("[raft]\nelection_timeout_max_ms = 125\n[cluster]\nid = \"a\"\n{NODE}");
    assert_eq!(*parse(&text).unwrap().raft.election_timeout_min_ms.get_ref(), 75);
}

#[test]
fn errors_report_their_line() {
    let cases = [
        ("[cluster]\nid = \"a\"\nshard = 3\n", 3, "unknown field `shard`"),
        ("[cluster]\nid = \"a\"\nshards = 0\n", 3, "between 1 and 4096"),
        (
            "[raft]\nheartbeat_ms = 100\nelection_timeout_min_ms = 200\n[cluster]\nid = \"a\"\n",
            3,
            "at least 3 heartbeats",
        ),
        ("[faults]\nenabled = true\n[cluster]\nid = \"a\"\n", 2, "token_file is required"),
        (
            "[raft]\nelection_timeout_max_ms = 75\n[cluster]\nid = \"a\"\n",
            2,
            "must be greater than",
        ),
    ];
    for (text, line, reason) in cases {
        let error = parse(&format!("{text}{NODE}")).unwrap_err();
        assert!(error.starts_with(&format!("c.toml:{line}: ")), "{error}");
        assert!(error.contains(reason), "{error}");
    }
    let twice = format!("[cluster]\nid = \"a\"\n{NODE}{NODE}");
    assert!(parse(&twice).unwrap_err().contains("c.toml:9: node id 1 is used twice"));
}

#[test]
fn a_removed_setting_is_an_error_that_says_to_delete_it() {
    for key in ["legacy_codes", "keep_selection_rules"] {
        let text = format!("[clients]\npoll_us = 5\n{key} = false\n[cluster]\nid = \"a\"\n{NODE}");
        let error = StartOptions::parse(Path::new("c.toml"), &text).unwrap_err().to_string();
        assert_eq!(
            error,
            format!("c.toml:3: the setting `clients.{key}` no longer exists; delete it")
        );
    }
}

#[test]
fn errors_name_the_key_and_not_its_value() {
    for (lines, key) in [
        ("[edge.http]\nmetrics_token = S3CRET", "edge.http.metrics_token"),
        ("[faults]\nenabled = 'S3CRET'", "faults.enabled"),
        ("[telemetry]\nlog_format = 'S3CRET'", "telemetry.log_format"),
    ] {
        let error = parse(&format!("{lines}\n[cluster]\nid = \"a\"\n{NODE}")).unwrap_err();
        assert!(error.starts_with("c.toml:2: ") && error.contains(key), "{error}");
        assert!(!error.contains("S3CRET"), "{error}");
    }
}
