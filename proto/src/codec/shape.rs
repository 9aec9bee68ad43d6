//! Computes the decoded size of a message's repeated fields without decoding it.
//!
//! Only repeated fields can amplify memory use: a two-byte element may decode to a struct of
//! hundreds of bytes. Everything else is bounded by the message's type and encoded length.

use std::fmt;

use prost::DecodeError;
use prost::bytes::Buf as _;
use prost::encoding::{DecodeContext, WireType, decode_key, decode_varint, skip_field};

use crate::limits::{MAX_DECODED_LIST_BYTES, PIPELINE_WINDOW};
use crate::pb;
use generated::ELEMENT_BYTES;

/// A message with a generated [`Shape`]. Implemented for every request type.
pub trait Shaped {
    /// The message's repeated fields.
    const SHAPE: &'static Shape;
}

/// Describes the repeated fields of a message type.
#[derive(Debug)]
pub struct Shape {
    message: &'static str,
    /// Repeated fields, and nested messages that contain any.
    fields: &'static [Field],
}

#[derive(Debug)]
struct Field {
    number: u32,
    name: &'static str,
    /// Decoded size of one element, or 0 if the field is not repeated.
    element_bytes: usize,
    /// Whether elements use packed encoding, at one byte or more each.
    packed: bool,
    /// The nested message's shape, if it contains repeated fields.
    inside: Option<&'static Shape>,
}

/// A message's repeated fields exceed [`MAX_DECODED_LIST_BYTES`].
#[derive(Debug)]
pub struct TooMany {
    message: &'static str,
    field: &'static Field,
}

impl std::error::Error for TooMany {}

impl fmt::Display for TooMany {
    /// Starts with `Message.field:` like prost's errors, so the field name can be extracted.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Field { name, element_bytes, .. } = self.field;
        write!(
            f,
            "{}.{name}: too many elements: the repeated fields of a message are limited to \
             {MAX_DECODED_LIST_BYTES} bytes of memory, and each element takes {element_bytes}",
            self.message
        )
    }
}

/// prost's recursion limit.
const MAX_DEPTH: u32 = 100;

/// Minimum encoded size of an element: a key plus a length or value.
const MIN_ELEMENT_WIRE_BYTES: usize = 2;

/// The largest element of any list, in bytes.
const LARGEST_ELEMENT_BYTES: usize = {
    let mut largest = 0;
    let mut at = 0;
    while at < ELEMENT_BYTES.len() {
        if ELEMENT_BYTES[at] > largest {
            largest = ELEMENT_BYTES[at];
        }
        at += 1;
    }
    largest
};

/// Messages up to this size cannot exceed the limit and skip the check. Typical pipeline messages
/// are much smaller.
pub const UNCOUNTED_BYTES: usize =
    MAX_DECODED_LIST_BYTES / LARGEST_ELEMENT_BYTES * MIN_ELEMENT_WIRE_BYTES;

const _: () = {
    let command = size_of::<pb::PipelineCommand>();
    // Exceeding the window must fail individual commands, not the whole stream.
    assert!(4 * PIPELINE_WINDOW * command <= MAX_DECODED_LIST_BYTES);
    assert!(command < 400, "inventory.proto documents this bound");
    assert!(size_of::<u64>() <= LARGEST_ELEMENT_BYTES / MIN_ELEMENT_WIRE_BYTES, "packed numbers");
};

impl Shape {
    /// Checks the decoded size. A malformed message is counted up to where prost would fail.
    ///
    /// # Errors
    /// Returns the field at which the total exceeds [`MAX_DECODED_LIST_BYTES`].
    pub fn check(&'static self, mut message: &[u8]) -> Result<(), TooMany> {
        if message.len() <= UNCOUNTED_BYTES {
            return Ok(());
        }
        match (Count { bytes: 0 }).message(self, &mut message, 0, MAX_DEPTH) {
            Err(Stop::TooMany(error)) => Err(error),
            Ok(()) | Err(Stop::Unreadable) => Ok(()),
        }
    }

    /// The decoded size of a message's repeated fields, as far as [`Shape::check`] counts it.
    pub fn list_bytes(&'static self, mut message: &[u8]) -> usize {
        let mut count = Count { bytes: 0 };
        // Decoding reports the error.
        let _ = count.message(self, &mut message, 0, MAX_DEPTH);
        count.bytes
    }
}

/// The reason counting stopped early.
enum Stop {
    TooMany(TooMany),
    /// Malformed input, which prost will report.
    Unreadable,
}

impl From<DecodeError> for Stop {
    fn from(_: DecodeError) -> Self {
        Self::Unreadable
    }
}

struct Count {
    bytes: usize,
}

impl Count {
    /// Counts a message that ends when `end` bytes remain. Like prost, checks for the end only
    /// between fields.
    fn message(
        &mut self,
        shape: &'static Shape,
        rest: &mut &[u8],
        end: usize,
        depth: u32,
    ) -> Result<(), Stop> {
        while rest.len() > end {
            let (number, wire_type) = decode_key(rest)?;
            let Some(field) = shape.fields.iter().find(|field| field.number == number) else {
                skip_field(wire_type, number, rest, DecodeContext::default())?;
                continue;
            };
            if wire_type != WireType::LengthDelimited {
                self.add(shape, field, 1)?;
                skip_field(wire_type, number, rest, DecodeContext::default())?;
                continue;
            }
            let length = usize::try_from(decode_varint(rest)?).map_err(|_| Stop::Unreadable)?;
            let after = rest.len().checked_sub(length).ok_or(Stop::Unreadable)?;
            self.add(shape, field, if field.packed { length } else { 1 })?;
            match field.inside {
                Some(inside) => {
                    let depth = depth.checked_sub(1).ok_or(Stop::Unreadable)?;
                    self.message(inside, rest, after, depth)?;
                }
                None => rest.advance(length),
            }
        }
        if rest.len() == end { Ok(()) } else { Err(Stop::Unreadable) }
    }

    fn add(
        &mut self,
        shape: &'static Shape,
        field: &'static Field,
        elements: usize,
    ) -> Result<(), Stop> {
        self.bytes += elements * field.element_bytes;
        if self.bytes > MAX_DECODED_LIST_BYTES {
            return Err(Stop::TooMany(TooMany { message: shape.message, field }));
        }
        Ok(())
    }
}

#[allow(non_upper_case_globals)]
mod generated {
    use super::{Field, Shape, Shaped};
    use crate::pb;

    include!(concat!(env!("OUT_DIR"), "/shapes.rs"));
}
