//! The seat map's layers import only the layers below them.

use std::fs;
use std::path::Path;

#[test]
fn layers_import_only_lower_layers() {
    let layers: [(&str, &[&str]); 5] = [
        ("model", &[]),
        ("codec/values", &["model"]),
        ("state", &["model", "codec::values"]),
        ("codec/snapshot", &["model", "codec::values", "state"]),
        ("commands", &["model", "codec::values", "state"]),
    ];
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/seat_map");
    for (layer, lower) in layers {
        let allowed = |path: &str| {
            path.starts_with("collections")
                || lower.iter().any(|lower| path.starts_with(&format!("seat_map::{lower}")))
        };
        for file in fs::read_dir(root.join(layer)).unwrap() {
            let file = file.unwrap().path();
            let source = fs::read_to_string(&file).unwrap();
            for line in source.lines().filter(|line| !line.trim_start().starts_with("//")) {
                let forbidden = ["raft::", "tokio::", "async ", "std::fs", "super::super"];
                assert!(!forbidden.iter().any(|word| line.contains(word)), "{file:?}: {line}");
                assert!(
                    line.split("crate::")
                        .skip(1)
                        .all(|path| path.starts_with("seat_map)") || allowed(path)),
                    "{file:?}: {line}"
                );
            }
        }
    }
}
