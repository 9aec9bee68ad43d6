//! `IDENTITY.toml`, which names the owner of a data directory.
//!
//! An accepted file has a canonical serialisation.

use node::fuzzing::identity;

use crate::Seed;

/// Reads the file.
pub fn run(bytes: &[u8]) {
    let Some(text) = std::str::from_utf8(bytes).ok().and_then(identity) else { return };
    assert_eq!(identity(&text).as_ref(), Some(&text));
}

/// A file as a node writes it.
pub fn seeds() -> Vec<Seed> {
    let text = "cluster_id = \"a\"\nnode_id = 1\nshards = 8\n";
    vec![("node", text.into())]
}
