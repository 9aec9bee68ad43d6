//! Decoding errors.

use std::fmt;

use crate::seat_map::model::LayoutDigest;

/// Why bytes cannot be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DecodeError {
    /// The input ends unexpectedly.
    Truncated,
    /// Bytes are left over at the end.
    Trailing,
    /// The format version is unsupported.
    Version(u8),
    /// A value is out of its range or contradicts another one.
    Invalid {
        /// Which value.
        what: &'static str,
    },
    /// The layout is not known here: fetch it and decode again.
    UnknownLayout(LayoutDigest),
    /// A sealed idempotency page is missing.
    MissingPage(u64),
}

impl fmt::Display for DecodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Truncated => f.write_str("unexpected end of input"),
            Self::Trailing => f.write_str("unexpected trailing bytes"),
            Self::Version(version) => write!(f, "unsupported format version {version}"),
            Self::Invalid { what } => write!(f, "the {what} is not valid"),
            Self::MissingPage(number) => write!(f, "idempotency page {number} is missing"),
            Self::UnknownLayout(digest) => write!(f, "unknown layout {digest}"),
        }
    }
}

impl std::error::Error for DecodeError {}
