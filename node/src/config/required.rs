//! Keeps a node from starting without the settings of its file that [`Config`] has no field for.
//!
//! Callers may construct a `Config` field by field, so it cannot gain one. Parsing instead records
//! which of these settings the file uses in the spans of the node ids, which only validation reads.

use toml::Spanned;

use super::{Config, StartOptions};

/// Starts a span whose length is a bitmask of [`settings`]. No file is this long.
const MARKER: usize = usize::MAX / 2;

/// The settings that a node reads from `options`, and whether each differs from its default.
fn settings(options: &StartOptions) -> [(&'static str, bool); 10] {
    // The program installs the `[tracing]` exporter, and the last five are not in the file.
    let StartOptions {
        tls,
        auth,
        membership,
        retention,
        audit,
        scrub,
        disk,
        memory,
        clients,
        cluster,
        tracing: _,
        max_cluster_version: _,
        join: _,
        auto_join: _,
        allow_unauthenticated: _,
        test_clock: _,
    } = options;
    [
        ("[tls]", tls.is_some()),
        ("[auth]", *auth != Default::default()),
        ("[membership]", *membership != Default::default()),
        ("[retention]", *retention != Default::default()),
        ("[audit]", *audit != Default::default()),
        ("[scrub]", *scrub != Default::default()),
        ("[disk]", *disk != Default::default()),
        ("memory.trips_mib or calls_mib", *memory != Default::default()),
        ("[clients]", *clients != Default::default()),
        ("a node's listen address, zone or weight", cluster.has_optional_keys()),
    ]
}

impl Config {
    /// Records the settings that the same file has given to `options`.
    pub(super) fn requiring(mut self, options: &StartOptions) -> Self {
        let used = settings(options).into_iter().enumerate().filter(|(_, (_, is_set))| *is_set);
        let mask: usize = used.map(|(bit, _)| 1 << bit).sum();
        for node in self.cluster.nodes.iter_mut().filter(|_| mask != 0) {
            node.id = Spanned::new(MARKER..MARKER + mask, *node.id.get_ref());
        }
        self
    }

    /// Fails if `options` were not read from a file and lack settings that this file has.
    pub(crate) fn check_options(&self, options: &StartOptions) -> Result<(), String> {
        let mut spans = self.cluster.nodes.iter().map(|node| node.id.span());
        let mask = spans.find(|span| span.start == MARKER).map_or(0, |span| span.len());
        let ignored: Vec<_> = settings(options)
            .into_iter()
            .enumerate()
            .filter_map(|(bit, (name, is_set))| (mask & (1 << bit) != 0 && !is_set).then_some(name))
            .collect();
        if ignored.is_empty() || options.cluster.is_from_file() {
            return Ok(());
        }
        Err(format!(
            "the configuration file sets {}; pass `StartOptions::read` to `Node::start_with`",
            ignored.join(", ")
        ))
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    #[test]
    fn sections_that_state_the_defaults_need_no_options() {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../cluster.toml");
        assert_eq!(Config::read(&path).unwrap().check_options(&StartOptions::default()), Ok(()));
    }
}
