//! `cluster.toml`.
//!
//! Errors have a reason and a valid line number. In an accepted file, every node can be looked up.

use std::path::Path;

use node::Config;

use crate::Seed;

/// Reads a configuration.
pub fn run(bytes: &[u8]) {
    let Ok(text) = std::str::from_utf8(bytes) else { return };
    match Config::parse(Path::new("cluster.toml"), text) {
        Ok(config) => {
            let nodes = &config.cluster.nodes;
            assert!(!nodes.is_empty() && config.peers().len() == nodes.len());
            assert!(nodes.iter().all(|node| config.member(*node.id.get_ref()).is_some()));
            let _ = config.passivate_after();
        }
        Err(error) => {
            assert!(error.line <= text.split('\n').count(), "line {}", error.line);
            assert!(!error.reason.is_empty() && !error.to_string().is_empty());
        }
    }
}

/// A small file, and the repository's file without comments, so that editing them keeps the seed.
pub fn seeds() -> Vec<Seed> {
    let lines =
        include_str!("../linked/cluster.toml").lines().filter(|line| !line.starts_with('#'));
    let whole = lines.flat_map(|line| [line, "\n"]).collect::<String>().into_bytes();
    let small = "[cluster]\nid = \"a\"\nshards = 3\n[[cluster.nodes]]\nid = 1\nclient = \"[::1]:1\"\n\
                 peer = \"127.0.0.1:2\"\nadmin = \"127.0.0.1:3\"\n[raft]\nheartbeat_ms = 50\n\
                 [storage]\nsegment_mib = 64\n[trips]\npassivate_after_s = 60\n[telemetry]\n\
                 log_format = \"json\"\n";
    vec![("repository", whole), ("small", small.into())]
}
