//! The bytes of commands (the log's payload), layouts and states (snapshots).
//!
//! Every encoding begins with its version. Numbers are variable-length, least significant bits first;
//! ids are 16 bytes; texts and lists begin with their length. There is one encoding of a value, so that
//! equal states have equal bytes. Decoding is bounded: whatever the bytes, it never panics and, apart
//! from the seats and legs of a trip itself, never allocates more than a small multiple of their number.

mod snapshot;
pub(super) mod values;

#[expect(deprecated)]
pub use super::deprecated::LoggedHold;
use super::model::{Command, Layout, LayoutDigest};
use super::state::SeatMap;
use snapshot::{idempotency, state};
use values::wire::Reader;
use values::{command, layout};

pub use snapshot::idempotency::{PageStore, Pages};
pub use values::error::DecodeError;
pub use values::open::{Layouts, Resolver};
pub(crate) use values::wire::decode_message;

/// The version of commands in the log.
const COMMAND_VERSION: u8 = 1;

/// The version of layouts.
const LAYOUT_VERSION: u8 = 1;

/// The version of states in snapshots.
const STATE_VERSION: u8 = 5;

/// Encodes a command for the log. A trip to be opened brings its layout along as `layouts` says.
pub fn encode_command(command: &Command, layouts: Layouts) -> Vec<u8> {
    let mut out = Vec::with_capacity(64);
    encode_command_into(command, layouts, &mut out);
    out
}

/// Like [`encode_command`], at the end of a buffer that is used again.
pub fn encode_command_into(command: &Command, layouts: Layouts, out: &mut Vec<u8>) {
    out.push(COMMAND_VERSION);
    command::put(out, command, layouts);
}

/// Decodes a command of the log.
pub fn decode_command(bytes: &[u8], resolver: Resolver<'_>) -> Result<Command, DecodeError> {
    let mut reader = Reader::new(bytes);
    reader.version(COMMAND_VERSION)?;
    let command = command::get(&mut reader, resolver, true)?;
    reader.end()?;
    Ok(command)
}

/// Encodes a layout.
pub fn encode_layout(layout: &Layout) -> Vec<u8> {
    let mut out = vec![LAYOUT_VERSION];
    layout.spec().write_canonical(&mut out);
    out
}

/// Decodes a layout and checks it.
pub fn decode_layout(bytes: &[u8]) -> Result<Layout, DecodeError> {
    let mut reader = Reader::new(bytes);
    reader.version(LAYOUT_VERSION)?;
    let layout = layout::get(&mut reader)?;
    reader.end()?;
    Ok(layout)
}

/// Encodes a state. It refers to its layout by digest and does not hold the kept changes.
pub fn encode_state(map: &SeatMap) -> Vec<u8> {
    let mut out = Vec::with_capacity(about_bytes(map));
    put_state(&mut out, map, Pages::Inline);
    out
}

/// Encodes a state whose sealed pages are apart: [`encode_page`].
pub fn encode_head(map: &SeatMap) -> Vec<u8> {
    let mut out = Vec::with_capacity(about_bytes(map));
    put_state(&mut out, map, Pages::Apart);
    out
}

/// About how many bytes a state takes whose pages are apart.
pub(crate) fn about_bytes(map: &SeatMap) -> usize {
    state::about_bytes(map)
}

/// Appends a state.
pub(crate) fn put_state(out: &mut Vec<u8>, map: &SeatMap, pages: Pages) {
    out.push(STATE_VERSION);
    state::put(out, map, pages);
}

/// Encodes a sealed page of what is remembered: [`SeatMap::sealed_pages`].
pub fn encode_page(map: &SeatMap, number: u64) -> Vec<u8> {
    idempotency::encode_page(&map.registry, number)
}

/// The digest of a state whose pages are apart: replicas that applied the same log have the same.
pub(crate) fn digest_of_state(state: &[u8]) -> u64 {
    xxhash_rust::xxh3::xxh3_64(state)
}

/// Decodes a state with all its pages and rebuilds what follows from it.
pub fn decode_state(bytes: &[u8], resolver: Resolver<'_>) -> Result<SeatMap, DecodeError> {
    decode_state_with(bytes, resolver, &mut |_| None)
}

/// Decodes a state whose pages are apart.
pub fn decode_state_with(
    bytes: &[u8],
    resolver: Resolver<'_>,
    pages: PageStore<'_>,
) -> Result<SeatMap, DecodeError> {
    let mut reader = Reader::new(bytes);
    reader.version(STATE_VERSION)?;
    let map = state::get(&mut reader, resolver, pages)?;
    reader.end()?;
    Ok(map)
}

/// The digest of the layout that an encoded state refers to, read from its beginning.
pub fn layout_of_state(bytes: &[u8]) -> Result<LayoutDigest, DecodeError> {
    let mut reader = Reader::new(bytes);
    reader.version(STATE_VERSION)?;
    reader.digest()
}

impl SeatMap {
    /// The whole state as 64 bits: equal on all replicas that applied the same log, on every platform.
    /// It takes as long as encoding what is live.
    pub fn digest(&self) -> u64 {
        digest_of_state(&encode_head(self))
    }
}
