//! The seat map's layers import only the layers below them.

use std::fs;
use std::path::{Path, PathBuf};

fn files_below(path: &Path) -> Vec<PathBuf> {
    if path.is_file() {
        return vec![path.to_owned()];
    }
    fs::read_dir(path).unwrap().flat_map(|entry| files_below(&entry.unwrap().path())).collect()
}

#[test]
fn layers_import_only_lower_layers() {
    let layers: [(&str, &[&str]); 9] = [
        ("model", &[]),
        ("hashes", &["model"]),
        ("progress.rs", &["model"]),
        ("matching", &["model"]),
        ("prepare", &["model"]),
        ("encoding", &["model"]),
        ("state", &["model", "hashes", "progress", "matching", "encoding"]),
        ("codec/snapshot", &["model", "prepare", "encoding", "state"]),
        (
            "commands",
            &[
                "model", "hashes", "progress", "matching", "prepare", "encoding", "state",
                "commands",
            ],
        ),
    ];
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/seat_map");
    for (layer, lower) in layers {
        let allowed = |path: &str| {
            path.starts_with("collections")
                || lower.iter().any(|lower| path.starts_with(&format!("seat_map::{lower}")))
        };
        for file in files_below(&root.join(layer)) {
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
