//! What the fuzz targets do with their bytes, in a library: libFuzzer calls it with bytes that it makes
//! up, and a plain test calls it with every file of the corpus.
//!
//! A target reads its bytes as one decoder of ours does. It panics when the decoder panics, and when what
//! was read has not the property that its documentation names. `fuzz/README.md` says how to run them.

#![warn(missing_docs)]

pub mod cluster_toml;
pub mod command;
pub mod edge_text;
pub mod entry;
pub mod history;
pub mod identity;
pub mod layout_file;
pub mod manifest;
pub mod operator;
pub mod peer_frame;
pub mod pipeline;
pub mod question;
pub mod raft_codec;
pub mod real_plan;
pub mod reply;
pub mod request;
pub mod shard_record;
pub mod sim_plan;
pub mod trip_parts;
pub mod trip_state;
pub mod wal_segment;
mod world;

use prost::Message;

/// Reads a message that is to have one encoding.
fn once<M: Message + Default + PartialEq>(bytes: &[u8]) -> Option<M> {
    let message = M::decode(bytes).ok()?;
    let encoded = message.encode_to_vec();
    assert!(M::decode(encoded.as_slice()).as_ref() == Ok(&message), "{encoded:?}");
    Some(message)
}

/// A message behind the number of its kind.
fn named(kind: u8, message: &impl Message) -> Vec<u8> {
    [vec![kind], message.encode_to_vec()].concat()
}

/// Bytes to begin with, and their name.
pub type Seed = (&'static str, Vec<u8>);

/// A decoder that is fed with any bytes.
pub struct Target {
    /// Its name: of its module, its binary and its folder in the corpus.
    pub name: &'static str,
    /// Reads bytes, and panics if that shows a defect.
    pub run: fn(&[u8]),
    /// Bytes that we write ourselves.
    pub seeds: fn() -> Vec<Seed>,
}

macro_rules! targets {
    ($($name:ident),* $(,)?) => {
        &[$(Target { name: stringify!($name), run: $name::run, seeds: $name::seeds }),*]
    };
}

/// All of them.
pub const TARGETS: &[Target] = targets![
    cluster_toml,
    command,
    edge_text,
    entry,
    history,
    identity,
    layout_file,
    manifest,
    operator,
    peer_frame,
    pipeline,
    question,
    raft_codec,
    real_plan,
    reply,
    request,
    shard_record,
    sim_plan,
    trip_parts,
    trip_state,
    wal_segment,
];
