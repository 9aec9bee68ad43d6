//! Binary encodings of commands (log payloads), layouts and states (snapshots).
//!
//! Each encoding starts with a version. Integers are little-endian varints, ids are 16 bytes, and
//! strings and lists are length-prefixed. Equal states encode to equal bytes. Decoding never panics
//! and, apart from a trip's seat and leg tables, allocates at most a small multiple of the input
//! size.

mod snapshot;

use super::encoding::wire::Reader;
use super::encoding::{command, layout};
use super::model::{Command, CommandRef, Layout, LayoutDigest};
use super::state::{SearchKeys, SeatMap};
use snapshot::{idempotency, search_keys, state};

pub(crate) use super::encoding::change::{StoredChange, StoredDefinition};
pub use super::encoding::error::DecodeError;
pub(crate) use super::encoding::open::get as get_open;
pub use super::encoding::open::{Layouts, Resolver};
pub(crate) use super::encoding::wire::{decode_message, from_bytes};
pub(super) use snapshot::export;
pub use snapshot::idempotency::{PageStore, Pages};

/// The version of commands in the log.
const COMMAND_VERSION: u8 = 1;

/// The version of layouts.
const LAYOUT_VERSION: u8 = 1;

/// The version of states in snapshots.
const STATE_VERSION: u8 = 5;

/// Encodes a command for the log. `layouts` selects how `Open` stores its layout.
pub fn encode_command(command: &Command, layouts: Layouts) -> Vec<u8> {
    let mut out = Vec::with_capacity(64);
    encode_command_into(command, layouts, &mut out);
    out
}

/// Like [`encode_command`], but appends to a buffer.
pub fn encode_command_into(command: &Command, layouts: Layouts, out: &mut Vec<u8>) {
    put_command(out, &command.borrowed(), layouts);
}

#[inline]
pub(crate) fn put_command(out: &mut Vec<u8>, command: &CommandRef<'_>, layouts: Layouts) {
    out.push(COMMAND_VERSION);
    command::put(out, command, layouts);
}

/// Decodes a command of the log.
pub fn decode_command(bytes: &[u8], resolver: Resolver<'_>) -> Result<Command, DecodeError> {
    let mut command = CommandRef::default();
    read_command(bytes, resolver, &mut command).map(|()| command.to_command())
}

/// Decodes in place, because moving a command costs about as much as reading it.
#[inline]
pub(crate) fn read_command<'a>(
    bytes: &'a [u8],
    resolver: Resolver<'_>,
    into: &mut CommandRef<'a>,
) -> Result<(), DecodeError> {
    from_bytes(bytes, |reader| {
        reader.version(COMMAND_VERSION)?;
        command::get(reader, resolver, true, into)
    })
}

/// Encodes a layout.
pub fn encode_layout(layout: &Layout) -> Vec<u8> {
    let mut out = vec![LAYOUT_VERSION];
    layout.write_canonical(&mut out);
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

/// Encodes a state without its journal. The layout is referenced by digest.
pub fn encode_state(map: &SeatMap) -> Vec<u8> {
    let mut out = Vec::with_capacity(about_bytes(map));
    put_state(&mut out, map, Pages::Inline);
    out
}

/// Encodes a state without its sealed pages; see [`encode_page`].
pub fn encode_head(map: &SeatMap) -> Vec<u8> {
    let mut out = Vec::with_capacity(about_bytes(map));
    put_state(&mut out, map, Pages::Apart);
    out
}

/// Estimated encoded size without sealed pages, in bytes.
pub(crate) fn about_bytes(map: &SeatMap) -> usize {
    state::about_bytes(map)
}

/// Appends a state.
pub(crate) fn put_state(out: &mut Vec<u8>, map: &SeatMap, pages: Pages) {
    out.push(STATE_VERSION);
    state::put(out, map, pages);
}

/// Encodes one of the [`SeatMap::sealed_pages`].
pub fn encode_page(map: &SeatMap, number: u64) -> Vec<u8> {
    idempotency::encode_page(&map.registry, number)
}

/// Hashes a state encoded without sealed pages. Equal on replicas that applied the same log.
pub(crate) fn digest_of_state(state: &[u8]) -> u64 {
    xxhash_rust::xxh3::xxh3_64(state)
}

/// Decodes a state with inline pages and rebuilds its indexes.
pub fn decode_state(bytes: &[u8], resolver: Resolver<'_>) -> Result<SeatMap, DecodeError> {
    decode_state_with(bytes, resolver, &mut |_| None)
}

/// Decodes a state whose sealed pages are stored separately.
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

/// Like [`layout_of_state`], and with the layouts of the trip's earlier definitions.
pub(crate) fn all_layouts_of_state(bytes: &[u8]) -> Result<Box<[LayoutDigest]>, DecodeError> {
    let mut reader = Reader::new(bytes);
    reader.version(STATE_VERSION)?;
    state::get_layouts(&mut reader)
}

/// The [`SeatMap::search_keys`] of an encoded state. This is far cheaper than decoding it.
#[doc(hidden)]
pub fn search_keys_of_state(bytes: &[u8], pages: PageStore<'_>) -> Result<SearchKeys, DecodeError> {
    from_bytes(bytes, |reader| {
        reader.version(STATE_VERSION)?;
        search_keys::get(reader, pages)
    })
}

impl SeatMap {
    /// A platform-independent hash of the state, equal on replicas that applied the same log. Costs
    /// about as much as encoding the live records.
    pub fn digest(&self) -> u64 {
        digest_of_state(&encode_head(self))
    }
}
