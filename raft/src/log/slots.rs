//! Checks that the values in a group's slots can be decoded.
//!
//! Their checksums have passed, so a value that does not decode was written by a bug or by another
//! release. Treating it as absent would forget a split, a recovery or a lease. A node therefore
//! checks all values once, before it uses any.

use prost::Message as _;
use proto::pb::GroupRange;

use super::codec;
use super::forced::Forced;
use super::store::slot;
use crate::error::OpenError;
use crate::wal::Wal;

/// Why decoding a slot cannot fail once a node has opened its log.
pub(crate) const CHECKED: &str = "the slots were checked when the log was opened";

/// Fails with the first value that cannot be decoded.
pub(crate) fn check_all(wal: &Wal, shards: u32) -> Result<(), OpenError> {
    for group in 0..shards {
        for slot in 0..=slot::SEED {
            let Some(value) = wal.meta(group, slot) else { continue };
            check(slot, &value).map_err(|why| OpenError::Group {
                group,
                why: format!("{why}; nothing has been deleted, run the release that wrote it"),
            })?;
        }
    }
    Ok(())
}

/// Names the record if `value` cannot be decoded.
pub(crate) fn check(slot: u8, value: &[u8]) -> Result<(), String> {
    let (name, decodes) = match slot {
        slot::VOTE => ("vote", codec::decode_vote(value).is_ok()),
        slot::COMMITTED => ("commit", codec::decode_log_id(value).is_ok()),
        slot::PURGED => ("purge", codec::decode_log_id(value).is_ok()),
        slot::GRANTED_TIMEOUT => ("election timeout", value.len() == size_of::<u64>()),
        slot::SOLE_VOTER => ("sole voter", matches!(value, [0 | 1])),
        slot::RANGE => ("range", GroupRange::decode(value).is_ok()),
        slot::FORCED => ("unsafe recovery", Forced::decode(value).is_ok()),
        slot::SEED => ("restore", value.len() >= size_of::<u64>()),
        // The recovery marker is compared, not decoded. An unknown value disables voting.
        _ => return Ok(()),
    };
    if decodes {
        return Ok(());
    }
    Err(format!("the {name} record in the log has a valid checksum, but cannot be decoded"))
}
