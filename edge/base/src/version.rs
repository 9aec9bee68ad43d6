//! Versions that keep a stale form from overwriting a newer edit.
//!
//! A version is a hash of the content that an update replaces, so it needs no column. A change to
//! anything else is no conflict, and neither is an edit that has been undone.

use client_sdk::pb;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::error::{Code, Result};
use crate::store::columns::to_json;

/// JavaScript reads integers exactly only up to this many bits.
const BITS: u32 = 53;

/// Identifies a record's content. Versions have no order. An update with another `if_version`
/// fails with `VERSION_MISMATCH`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = ContentVersion)]
pub struct Version(u64);

impl Version {
    /// Equal content must give equal JSON, so it must not contain a `HashMap`.
    pub fn of(content: &impl Serialize) -> Self {
        Self(xxhash_rust::xxh3::xxh3_64(to_json(content).as_bytes()) >> (u64::BITS - BITS))
    }

    /// Call it on the stored version, under the lock that orders the record's updates. A request
    /// without `if_version` replaces any version.
    pub fn require(self, if_version: Option<Self>) -> Result<()> {
        if if_version.is_none_or(|edited| edited == self) {
            return Ok(());
        }
        let message = "this has changed since that version was read; read it again";
        Err(Code::from(pb::Code::VersionMismatch).error(message).detail("version", self.0))
    }
}

/// A record with the version to send as `if_version`.
#[derive(Serialize, ToSchema)]
pub struct Versioned<T> {
    #[serde(flatten)]
    record: T,
    version: Version,
}

impl<T: Serialize> Versioned<T> {
    /// The version covers all that the record shows.
    pub fn new(record: T) -> Self {
        Self { version: Version::of(&record), record }
    }
}
