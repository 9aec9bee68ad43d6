//! Fuzz targets as a library, shared by libFuzzer and the test that replays the corpus.
//!
//! Each target feeds bytes to one decoder and asserts the properties in its module documentation.
//! See `fuzz/README.md` for usage.

#![warn(missing_docs)]

pub mod booking_file;
pub mod cluster_toml;
pub mod command;
mod displacement;
#[cfg(feature = "edge")]
pub mod edge_text;
pub mod entry;
mod exchanges;
pub mod feed_page;
pub mod fleet_file;
pub mod gtfs_records;
pub mod history;
pub mod identity;
mod inventory;
pub mod layout_file;
pub mod log_line;
mod managed;
pub mod manifest;
pub mod operator;
pub mod peer_frame;
pub mod pipeline;
pub mod question;
pub mod raft_codec;
pub mod real_plan;
pub mod reply;
pub mod request;
pub mod service_files;
pub mod shard_record;
pub mod shop_plan;
pub mod sim_plan;
mod travel;
pub mod trip_parts;
mod trip_restore;
pub mod trip_state;
pub mod wal_segment;
mod world;

use prost::Message;

/// Decodes a message and asserts that it round-trips.
fn once<M: Message + Default + PartialEq>(bytes: &[u8]) -> Option<M> {
    let message = M::decode(bytes).ok()?;
    let encoded = message.encode_to_vec();
    assert!(M::decode(encoded.as_slice()).as_ref() == Ok(&message), "{encoded:?}");
    Some(message)
}

/// Encodes a message after a byte that selects its kind.
fn named(kind: u8, message: &impl Message) -> Vec<u8> {
    [vec![kind], message.encode_to_vec()].concat()
}

/// A named seed input.
pub type Seed = (&'static str, Vec<u8>);

/// A fuzz target.
pub struct Target {
    /// Name of its module, binary and corpus directory.
    pub name: &'static str,
    /// Runs one input and panics on a bug.
    pub run: fn(&[u8]),
    /// Generates the seed inputs.
    pub seeds: fn() -> Vec<Seed>,
}

macro_rules! targets {
    ($($(#[$cfg:meta])* $name:ident),* $(,)?) => {
        &[$($(#[$cfg])* Target { name: stringify!($name), run: $name::run, seeds: $name::seeds }),*]
    };
}

/// All targets.
pub const TARGETS: &[Target] = targets![
    booking_file,
    cluster_toml,
    command,
    #[cfg(feature = "edge")]
    edge_text,
    entry,
    feed_page,
    fleet_file,
    gtfs_records,
    history,
    identity,
    layout_file,
    log_line,
    manifest,
    operator,
    peer_frame,
    pipeline,
    question,
    raft_codec,
    real_plan,
    reply,
    request,
    service_files,
    shard_record,
    shop_plan,
    sim_plan,
    trip_parts,
    trip_state,
    wal_segment,
];
