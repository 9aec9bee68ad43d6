//! Enables the features that only the tests need, so that `cargo run` and `cargo test` at the
//! workspace root share one build. No crate depends on this one, so builds with `-p` and
//! `cargo install` are unaffected.
