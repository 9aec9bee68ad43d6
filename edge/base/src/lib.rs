//! Configuration, errors, ids, money, the database and the job queue.
//!
//! A layer of `seatgrid-edge-server`, with no stable API of its own.

pub mod app;
pub mod breaker;
pub mod cache;
pub mod closure;
pub mod cluster;
pub mod config;
pub mod crash;
pub mod error;
pub mod http;
pub mod http_client;
pub mod ids;
pub mod jobs;
pub mod money;
pub mod outside;
pub mod progress;
pub mod service;
pub mod spans;
pub mod store;
pub mod tenant;
pub mod time;
pub mod turns;
pub mod validate;
pub mod version;

/// Makes an `async fn` return a boxed future. Use it on functions that other crates call: each of
/// them otherwise compiles the body again, with everything that it awaits.
#[doc(no_inline)]
pub use async_recursion::async_recursion as boxed;

/// Private items that `edge/tests/units` needs. Not for other uses.
#[doc(hidden)]
pub mod testing {
    pub use crate::store::vault::Key;
}
