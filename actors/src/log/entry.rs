//! The log entry format.
//!
//! | bytes | field |
//! |---|---|
//! | 1 | version of this format |
//! | 1 | kind: commands, or an audit mark |
//! | 8 | log time, Unix milliseconds, little endian |
//! | 8 | proposal id, by which the leader recognizes its entries |
//! | 4 | number of commands |
//! | per command | 2 bytes length and the trip id, 4 bytes length and the encoded command |
//! | format 2 only | [`Trailer`] as protobuf, then 2 bytes with its length |
//!
//! Format 1 is only read, and implies cluster version 1. Every entry states its own version, so
//! replay does not depend on the snapshot that it starts from.

use bytes::{Buf as _, BufMut as _, Bytes};
use prost::Message as _;

use crate::collections::prefetch::{fetch_to_read, fetch_to_write};
use crate::feed::GroupCommand;
use crate::ids::{Timestamp, TripId, text_of};
use crate::log::discard::Discard;
pub use crate::log::history::History;
use crate::seat_map::codec;
use crate::seat_map::{ClusterVersion, EntrySettings, RetentionLag};

/// The first byte of an entry: its format.
const FORMAT_V1: u8 = 1;
const FORMAT_V2: u8 = 2;

/// The second byte: its [`Kind`].
const KIND_COMMANDS: u8 = 1;
const KIND_AUDIT: u8 = 2;

const HEADER_BYTES: usize = 22;

/// Upper bounds on the trailer without consumer group commands, and on each of those.
const TRAILER_BYTES: usize = 80;
pub(super) const GROUP_COMMAND_BYTES: usize = 200;

/// Upper bound on the tag and the length of a field of the trailer.
const FIELD_HEADER_BYTES: usize = 4;

/// Upper bound on what an entry with one command adds to that command.
pub(super) const FRAMING_BYTES: usize = HEADER_BYTES + TRAILER_BYTES;

/// The fixed fields with which an entry starts, in their stored order.
struct Header {
    format: u8,
    kind: u8,
    at: Timestamp,
    proposal: u64,
    commands: u32,
}

impl Header {
    fn write(&self, mut into: &mut [u8]) {
        into.put_u8(self.format);
        into.put_u8(self.kind);
        into.put_u64_le(self.at.as_unix_ms());
        into.put_u64_le(self.proposal);
        into.put_u32_le(self.commands);
    }

    fn read(bytes: &[u8; HEADER_BYTES]) -> Self {
        let mut bytes = bytes.as_slice();
        Self {
            format: bytes.get_u8(),
            kind: bytes.get_u8(),
            at: Timestamp::from_unix_ms(bytes.get_u64_le()),
            proposal: bytes.get_u64_le(),
            commands: bytes.get_u32_le(),
        }
    }
}

/// Tagged fields of an entry. They come last because they are known only when it is sealed.
#[derive(prost::Message)]
struct Trailer {
    #[prost(uint32, tag = "1")]
    cluster_version: u32,
    #[prost(uint64, tag = "2")]
    outage_ms: u64,
    #[prost(uint64, tag = "3")]
    idempotency_window_ms: u64,
    #[prost(message, repeated, tag = "4")]
    group_commands: Vec<GroupCommand>,
    #[prost(message, optional, tag = "5")]
    history: Option<History>,
    #[prost(message, optional, tag = "6")]
    retention_lag: Option<RetentionLag>,
    #[prost(bool, tag = "7")]
    is_closed: bool,
    #[prost(message, optional, boxed, tag = "8")]
    discard: Option<Box<Discard>>,
}

/// An entry being filled. The header is completed when the entry is sealed.
#[derive(Debug)]
pub(crate) struct EntryWriter {
    bytes: Vec<u8>,
    commands: u32,
    pub(super) group_commands: Vec<GroupCommand>,
    pub(super) history: History,
    pub(super) discard: Option<Box<Discard>>,
}

impl EntryWriter {
    /// Creates a writer with `bytes` preallocated.
    pub(crate) fn with_capacity(bytes: usize) -> Self {
        let mut bytes = Vec::with_capacity(bytes);
        bytes.resize(HEADER_BYTES, 0);
        let history = History::default();
        Self { bytes, commands: 0, group_commands: Vec::new(), history, discard: None }
    }

    /// Reopens a sealed entry. Returns `None` unless it is a command entry.
    pub(crate) fn reopen(sealed: &[u8]) -> Option<Self> {
        let reader =
            EntryReader::new(sealed).ok().filter(|reader| reader.kind == Kind::Commands)?;
        Some(Self {
            bytes: sealed[..HEADER_BYTES + reader.rest.len()].to_vec(),
            commands: reader.left,
            group_commands: reader.group_commands,
            history: reader.history,
            discard: reader.discard,
        })
    }

    /// The bytes that [`EntryWriter::push`] appends.
    pub(crate) fn size_of(trip: &TripId, command: &[u8]) -> usize {
        size_of::<u16>() + trip.as_str().len() + size_of::<u32>() + command.len()
    }

    /// Appends an encoded command.
    pub(crate) fn push(&mut self, trip: &TripId, command: &[u8]) {
        fetch_to_write(&self.bytes);
        let id = trip.as_str().as_bytes();
        let length = u16::try_from(id.len()).expect("a trip id is at most 128 bytes");
        self.bytes.extend_from_slice(&length.to_le_bytes());
        self.bytes.put_slice(id);
        let length = u32::try_from(command.len()).expect("a command's size is bounded");
        self.bytes.extend_from_slice(&length.to_le_bytes());
        self.bytes.put_slice(command);
        self.commands += 1;
    }

    /// Removes commands. `is_removed` has a flag for each command.
    pub(super) fn remove(&mut self, is_removed: &[bool]) {
        let commands = self.bytes.split_off(HEADER_BYTES);
        let mut rest = commands.as_slice();
        for &is_removed in is_removed {
            let start = rest;
            let trip_bytes = rest.get_u16_le();
            rest.advance(trip_bytes.into());
            let command_bytes = rest.get_u32_le();
            rest.advance(command_bytes as usize);
            if is_removed {
                self.commands -= 1;
            } else {
                self.bytes.extend_from_slice(&start[..start.len() - rest.len()]);
            }
        }
    }

    pub(crate) fn commands(&self) -> usize {
        self.commands as usize
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes.len()
    }

    /// Upper bound on the size once it is sealed.
    pub(crate) fn sealed_bytes(&self) -> usize {
        let discard = self.discard.as_ref().map_or(0, |it| it.encoded_len() + FIELD_HEADER_BYTES);
        self.bytes.len() + TRAILER_BYTES + self.group_commands.len() * GROUP_COMMAND_BYTES + discard
    }

    pub(crate) fn seal(
        self,
        at: Timestamp,
        proposal: u64,
        settings: impl Into<EntrySettings>,
    ) -> Bytes {
        self.finish(KIND_COMMANDS, at, proposal, settings.into())
    }

    fn finish(mut self, kind: u8, at: Timestamp, proposal: u64, settings: EntrySettings) -> Bytes {
        let EntrySettings { version, outage_ms, idempotency_window_ms, retention_lag, is_closed } =
            settings;
        let header = Header { format: FORMAT_V2, kind, at, proposal, commands: self.commands };
        header.write(&mut self.bytes[..HEADER_BYTES]);
        let trailer = Trailer {
            cluster_version: version.get(),
            outage_ms,
            idempotency_window_ms,
            group_commands: self.group_commands,
            history: self.history.stored(),
            retention_lag: retention_lag.stored(),
            is_closed,
            discard: self.discard,
        }
        .encode_to_vec();
        self.bytes.put_slice(&trailer);
        self.bytes.put_u16_le(u16::try_from(trailer.len()).expect("a trailer is bounded"));
        Bytes::from(self.bytes)
    }
}

/// Encodes an audit mark. Every replica audits its state at this entry.
pub(crate) fn audit_mark(
    at: Timestamp,
    proposal: u64,
    settings: impl Into<EntrySettings>,
    history: History,
) -> Bytes {
    let writer = EntryWriter { history, ..EntryWriter::with_capacity(HEADER_BYTES) };
    writer.finish(KIND_AUDIT, at, proposal, settings.into())
}

/// The type of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Commands to apply.
    Commands,
    /// Every replica audits its state at this entry.
    Audit,
}

/// An entry being read.
#[derive(Debug)]
pub struct EntryReader<'a> {
    /// The entry type.
    pub kind: Kind,
    /// The log time.
    pub at: Timestamp,
    /// The cluster version under which the entry was proposed.
    pub version: ClusterVersion,
    /// The settings under which its commands are applied.
    pub settings: EntrySettings,
    /// Consumer group commands, applied before the others.
    pub group_commands: Vec<GroupCommand>,
    /// The history that it belongs to, which determines the positions of its commands.
    pub history: History,
    /// Set if its first command deletes a damaged trip.
    pub(crate) discard: Option<Box<Discard>>,
    pub(crate) proposal: u64,
    left: u32,
    rest: &'a [u8],
}

/// A malformed or unsupported entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BadEntry(pub(crate) &'static str);

const TOO_NEW: BadEntry = BadEntry("written by a newer release; upgrade this node");

/// Splits the bytes after the header into the commands and the trailer.
fn split_trailer(bytes: &[u8]) -> Result<(&[u8], Trailer), BadEntry> {
    let truncated = BadEntry("the trailer is truncated");
    let (bytes, length) = bytes.split_last_chunk().ok_or(truncated)?;
    let start = bytes.len().checked_sub(u16::from_le_bytes(*length).into()).ok_or(truncated)?;
    Ok((&bytes[..start], codec::decode_message(&bytes[start..]).or(Err(TOO_NEW))?))
}

impl<'a> EntryReader<'a> {
    /// Reads the header.
    ///
    /// # Errors
    /// Fails if the entry is malformed or was written by a newer release.
    pub fn new(bytes: &'a [u8]) -> Result<Self, BadEntry> {
        let (header, rest) =
            bytes.split_first_chunk::<HEADER_BYTES>().ok_or(BadEntry("the header is truncated"))?;
        let Header { format, kind, at, proposal, commands } = Header::read(header);
        let (rest, trailer) = match format {
            FORMAT_V1 => {
                let cluster_version = ClusterVersion::V1.get();
                (rest, Trailer { cluster_version, ..Trailer::default() })
            }
            FORMAT_V2 => split_trailer(rest)?,
            _ => return Err(TOO_NEW),
        };
        let version = ClusterVersion::new(trailer.cluster_version).ok_or(TOO_NEW)?;
        let kind = match kind {
            KIND_COMMANDS => Kind::Commands,
            KIND_AUDIT => Kind::Audit,
            _ => return Err(BadEntry("unknown entry kind")),
        };
        Ok(Self {
            kind,
            at,
            version,
            settings: EntrySettings {
                version,
                outage_ms: trailer.outage_ms,
                idempotency_window_ms: trailer.idempotency_window_ms,
                retention_lag: trailer.retention_lag.unwrap_or_default(),
                is_closed: trailer.is_closed,
            },
            group_commands: trailer.group_commands,
            history: trailer.history.unwrap_or_default(),
            discard: trailer.discard,
            proposal,
            left: commands,
            rest,
        })
    }

    /// Commands that have not been read yet.
    pub(crate) fn left(&self) -> usize {
        self.left as usize
    }

    /// The next command: its trip's id, and the command's bytes.
    ///
    /// # Errors
    /// Fails if the entry is malformed.
    #[expect(clippy::should_implement_trait, reason = "an iterator could go on after an error")]
    pub fn next(&mut self) -> Result<Option<(&'a str, &'a [u8])>, BadEntry> {
        if self.left == 0 {
            return if self.rest.is_empty() {
                Ok(None)
            } else {
                Err(BadEntry("trailing bytes after the last command"))
            };
        }
        self.left -= 1;
        fetch_to_read(self.rest);
        let cut = || BadEntry("a command is truncated");
        let (length, rest) = self.rest.split_first_chunk::<2>().ok_or_else(cut)?;
        let (trip, rest) =
            rest.split_at_checked(usize::from(u16::from_le_bytes(*length))).ok_or_else(cut)?;
        let (length, rest) = rest.split_first_chunk::<4>().ok_or_else(cut)?;
        let (command, rest) =
            rest.split_at_checked(u32::from_le_bytes(*length) as usize).ok_or_else(cut)?;
        self.rest = rest;
        let trip = text_of(trip).ok_or(BadEntry("a trip id is not UTF-8"))?;
        Ok(Some((trip, command)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sealed(version: ClusterVersion) -> Bytes {
        EntryWriter::with_capacity(0).seal(Timestamp::from_unix_ms(5), 7, version)
    }

    /// The header of [`sealed`], without its format.
    const HEADER: [u8; 21] = [1, 5, 0, 0, 0, 0, 0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];

    #[test]
    fn the_encoding_is_stable() {
        assert_eq!(sealed(ClusterVersion::V7), [&[2][..], &HEADER, &[8, 7, 2, 0]].concat());
    }

    #[test]
    fn format_1_is_read_as_cluster_version_1() {
        let entry = [&[1][..], &HEADER].concat();
        let read = EntryReader::new(&entry).unwrap();
        assert_eq!((read.version, read.at.as_unix_ms(), read.proposal), (ClusterVersion::V1, 5, 7));
    }

    #[test]
    fn resealing_replaces_the_trailer() {
        let entry = sealed(ClusterVersion::V2);
        let writer = EntryWriter::reopen(&entry).unwrap();
        assert_eq!(writer.seal(Timestamp::from_unix_ms(5), 7, ClusterVersion::V2), entry);
    }

    #[test]
    fn an_unknown_version_or_field_is_rejected() {
        for trailer in [&[8, 99, 2, 0][..], &[8, 2, 120, 1, 4, 0]] {
            let entry = [&sealed(ClusterVersion::V2)[..HEADER_BYTES], trailer].concat();
            assert_eq!(EntryReader::new(&entry).unwrap_err(), TOO_NEW);
        }
    }
}
