//! Encodes and decodes pipeline messages one command or reply at a time.
//!
//! A message can have thousands of elements, which would overflow the CPU cache if decoded
//! together. The most common commands ([`seat_hold`], [`hold_end`], enquiries) and [`replies`] also
//! have hand-written fast paths.

#[doc(hidden)]
pub mod enquire;
mod field_check;
pub mod fields;
pub mod hold_end;
pub mod replies;
pub mod seat_hold;

use std::marker::PhantomData;

use prost::bytes::Bytes;
use prost::encoding::{
    DecodeContext, WireType, check_wire_type, decode_key, decode_varint, message, skip_field,
};
use prost::{DecodeError, Message};

use crate::pb::{PipelineCommand, PipelineReply};
use crate::pipeline::fields::{Fields, Writer};

/// The field number of `PipelineRequest.commands` and `PipelineResponse.replies`.
pub(crate) const FIELD_NUMBER: u32 = 1;

/// The protobuf key of each element.
const KEY: u8 = (FIELD_NUMBER as u8) << 3 | WireType::LengthDelimited as u8;

/// Bytes to reserve per element. Few commands or replies are larger.
pub(crate) const TYPICAL_ELEMENT_BYTES: usize = 64;

/// Encoded size of a small element: an id and little else.
const SMALL_ELEMENT_BYTES: usize = 32;

/// An encoded `PipelineRequest`.
pub type Commands = Elements<PipelineCommand>;

/// An encoded `PipelineResponse`.
pub type Replies = Elements<PipelineReply>;

/// The fields of a `PipelineCommand` other than the command itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Envelope {
    /// Matches the reply to the command.
    pub tag: u32,
    /// Timeout in milliseconds, or 0 for none.
    pub timeout_ms: u32,
    /// Whether this is a retry after an unknown outcome.
    pub resent: bool,
}

impl Envelope {
    /// Protobuf keys. All three fields are varints.
    pub(crate) const TAG: u64 = 1 << 3;
    pub(crate) const TIMEOUT_MS: u64 = 16 << 3;
    pub(crate) const RESENT: u64 = 17 << 3;

    /// Decodes a `PipelineCommand`, using `read` for the command. On `None`, fall back to prost.
    #[inline]
    pub(crate) fn read_around<'a, T>(
        message: &'a [u8],
        read: impl FnOnce(&mut Fields<'a>) -> Option<T>,
    ) -> Option<(Self, T)> {
        let mut fields = Fields::of(message);
        let tag = fields.number(Self::TAG)? as u32;
        let command = read(&mut fields)?;
        let timeout_ms = fields.number(Self::TIMEOUT_MS)? as u32;
        let resent = fields.number(Self::RESENT)? != 0;
        fields.end().map(|()| (Self { tag, timeout_ms, resent }, command))
    }

    /// Writes one element of `PipelineRequest.commands`, using `write` for the command. Fields are
    /// in ascending order, as the node's fast path requires.
    #[inline]
    pub fn write_around(self, into: &mut Writer<'_>, write: impl FnOnce(&mut Writer<'_>)) {
        let Self { tag, timeout_ms, resent } = self;
        let command = into.begin(KEY.into());
        into.number(Self::TAG, tag.into());
        write(into);
        into.number(Self::TIMEOUT_MS, timeout_ms.into());
        into.number(Self::RESENT, resent.into());
        into.end(command);
    }
}

/// An encoded message that consists of one repeated field.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Elements<T> {
    bytes: Bytes,
    of: PhantomData<fn() -> T>,
}

impl<T> Elements<T> {
    /// The encoded message.
    #[must_use]
    pub fn as_bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// A generous estimate of the element count, for preallocation.
    #[must_use]
    pub fn usual_count(&self) -> usize {
        self.bytes.len() / SMALL_ELEMENT_BYTES + 1
    }

    /// Iterates over the encoded elements, stopping after the first framing error.
    #[must_use]
    pub fn pieces(&self) -> Pieces<'_> {
        Pieces { rest: &self.bytes }
    }
}

impl<T: Message + Default> Elements<T> {
    /// Decodes the elements lazily, stopping after the first framing error.
    pub fn decoded(&self) -> impl Iterator<Item = Result<T, DecodeError>> {
        self.pieces().map(|piece| T::decode(piece?))
    }
}

impl<T> Default for Elements<T> {
    fn default() -> Self {
        Bytes::new().into()
    }
}

impl<T> From<Bytes> for Elements<T> {
    fn from(bytes: Bytes) -> Self {
        Self { bytes, of: PhantomData }
    }
}

impl<T: Message> FromIterator<T> for Elements<T> {
    fn from_iter<I: IntoIterator<Item = T>>(all: I) -> Self {
        let all = all.into_iter();
        let mut bytes = Vec::with_capacity(all.size_hint().0 * TYPICAL_ELEMENT_BYTES);
        all.for_each(|one| message::encode(FIELD_NUMBER, &one, &mut bytes));
        Bytes::from(bytes).into()
    }
}

/// The iterator returned by [`Elements::pieces`].
#[derive(Clone, Debug)]
pub struct Pieces<'a> {
    rest: &'a [u8],
}

impl<'a> Iterator for Pieces<'a> {
    type Item = Result<&'a [u8], DecodeError>;

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        if let [KEY, length @ ..0x80, ref rest @ ..] = *self.rest
            && let Some((piece, rest)) = rest.split_at_checked(length.into())
        {
            self.rest = rest;
            return Some(Ok(piece));
        }
        while !self.rest.is_empty() {
            let read = self.field();
            if read.is_err() {
                self.rest = &[];
            }
            if let Some(piece) = read.transpose() {
                return Some(piece);
            }
        }
        None
    }
}

impl<'a> Pieces<'a> {
    /// Reads the next field. Skips an unknown field and returns `None`.
    fn field(&mut self) -> Result<Option<&'a [u8]>, DecodeError> {
        let (number, wire_type) = decode_key(&mut self.rest)?;
        let mut content = self.rest;
        skip_field(wire_type, number, &mut self.rest, DecodeContext::default())?;
        if number != FIELD_NUMBER {
            return Ok(None);
        }
        check_wire_type(WireType::LengthDelimited, wire_type)?;
        decode_varint(&mut content)?;
        Ok(Some(&content[..content.len() - self.rest.len()]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pb::{
        ConfirmRequest, HoldResponse, PipelineRequest, PipelineResponse, Problem,
        pipeline_command::Command, pipeline_reply::Reply,
    };

    fn all<T: Message + Default>(bytes: &[u8]) -> Result<Vec<T>, DecodeError> {
        Elements::from(Bytes::copy_from_slice(bytes)).decoded().collect()
    }

    fn request() -> PipelineRequest {
        let confirm = |n: u32| ConfirmRequest {
            trip_id: format!("trip-{n}"),
            hold_id: vec![n as u8; 16].into(),
            ..Default::default()
        };
        let command = |n| PipelineCommand {
            tag: n,
            command: Some(Command::Confirm(confirm(n))),
            ..Default::default()
        };
        PipelineRequest { commands: (0..300).map(command).collect() }
    }

    #[test]
    fn incremental_encoding_matches_prost() {
        let held = HoldResponse { fence: 7, ..Default::default() };
        let problem = Problem { message: "no".into(), ..Default::default() };
        let replies = vec![
            PipelineReply { tag: 1, reply: Some(Reply::Held(held)) },
            PipelineReply { tag: 1 << 27, reply: Some(Reply::Problem(problem.into())) },
            PipelineReply::default(),
        ];
        let written: Replies = replies.iter().cloned().collect();
        let whole = PipelineResponse { replies: replies.clone() };
        assert_eq!(written.as_bytes(), whole.encode_to_vec());
        assert_eq!(all::<PipelineReply>(written.as_bytes()), Ok(replies));
    }

    /// Incremental decoding agrees with prost, including on corrupted input.
    #[test]
    fn incremental_decoding_matches_prost() {
        let mut bytes = request().encode_to_vec();
        assert_eq!(all(&bytes), Ok(request().commands));
        // An unknown field from a newer version.
        bytes.extend_from_slice(&[3 << 3, 9]);
        assert_eq!(all(&bytes), Ok(request().commands));
        for at in 0..600 {
            for bit in [1, 2, 4, 0x80] {
                let mut damaged = bytes.clone();
                damaged[at] ^= bit;
                let whole = PipelineRequest::decode(damaged.as_slice()).map(|whole| whole.commands);
                let one_by_one = all::<PipelineCommand>(&damaged);
                assert_eq!(one_by_one.is_ok(), whole.is_ok(), "byte {at}, bit {bit}");
                assert!(whole.is_err() || whole == one_by_one, "byte {at}, bit {bit}");
            }
        }
        for end in 0..300 {
            let whole = PipelineRequest::decode(&bytes[..end]).map(|whole| whole.commands);
            assert_eq!(all::<PipelineCommand>(&bytes[..end]).is_ok(), whole.is_ok(), "{end} bytes");
        }
    }
}
