//! The edge's libraries set `test = false`, so a test in their sources would never run.

use std::fs;
use std::path::Path;

const CRATES: [&str; 7] = [".", "base", "gateway", "identity", "invariants", "sales", "services"];
const MARKERS: [&str; 6] =
    ["#[test]", "::test]", "::test(", "cfg(test)", "cfg(all(test", "cfg(any(test"];

#[test]
fn the_libraries_contain_no_tests() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut paths = Vec::from(CRATES.map(|name| root.join(name).join("src")));
    while let Some(path) = paths.pop() {
        if path.extension().is_some_and(|extension| extension == "rs") {
            let source = fs::read_to_string(&path).unwrap();
            let found = MARKERS.into_iter().find(|marker| source.contains(marker));
            assert_eq!(found, None, "move the tests of {} to edge/tests/units", path.display());
        } else if !path.is_file() {
            paths.extend(fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
        }
    }
}
