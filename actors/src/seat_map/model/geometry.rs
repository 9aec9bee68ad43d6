//! How a layout is drawn. The seat map stores it with the layout; no hold reads it.

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_64;

use super::invalid_option::InvalidOption;
use super::limits::MAX_GEOMETRY_BYTES;

/// An encoded `seatgrid.v1.Geometry`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Geometry {
    bytes: Bytes,
    id: u64,
}

impl Geometry {
    /// Checks only the size.
    pub fn new(bytes: Bytes) -> Result<Self, InvalidOption> {
        if bytes.is_empty() || bytes.len() > MAX_GEOMETRY_BYTES {
            let size = bytes.len();
            let reason = format!("must have 1 to {MAX_GEOMETRY_BYTES} bytes, but has {size}");
            return Err(InvalidOption { field: "geometry", reason });
        }
        Ok(Self { id: xxh3_64(&bytes).max(1), bytes })
    }

    /// The encoded message.
    pub fn bytes(&self) -> &Bytes {
        &self.bytes
    }

    /// A hash of the bytes. It is never 0.
    pub fn id(&self) -> u64 {
        self.id
    }
}
