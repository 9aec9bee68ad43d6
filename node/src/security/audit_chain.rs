//! The hash chain of the audit log.

use aws_lc_rs::digest::{Context, SHA256};
use bytes::Bytes;
use proto::pb::AuditLogEntry;

/// Entries that each log retains.
pub const RETAINED_ENTRIES: u64 = 4_096;

/// Why entries do not form a complete log.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ChainError {
    /// The entry with this sequence number does not match its hash.
    #[error("entry {0} does not match its hash")]
    Altered(u64),
    /// The entry with this sequence number does not follow the one before it.
    #[error("entry {0} does not follow the entry before it")]
    Unlinked(u64),
    /// Entries before this one are missing although they are within the retention.
    #[error("entries before {0} are missing")]
    Truncated(u64),
}

/// The hash that `security.proto` specifies.
pub(super) fn hash(entry: &AuditLogEntry) -> Bytes {
    let mut digest = Context::new(&SHA256);
    for number in [entry.sequence, entry.time_ms, entry.node_id] {
        digest.update(&number.to_be_bytes());
    }
    let texts = [&entry.actor, &entry.action, &entry.detail, &entry.outcome].map(String::as_bytes);
    for field in texts.into_iter().chain([&entry.previous_hash[..]]) {
        digest.update(&(field.len() as u64).to_be_bytes());
        digest.update(field);
    }
    Bytes::copy_from_slice(digest.finish().as_ref())
}

/// Checks all retained entries of a log, oldest first.
///
/// # Errors
/// Names the first entry that breaks the chain.
pub fn verify(entries: &[AuditLogEntry]) -> Result<(), ChainError> {
    let mut previous: Option<&AuditLogEntry> = None;
    for entry in entries {
        if entry.hash != hash(entry) {
            return Err(ChainError::Altered(entry.sequence));
        }
        let follows = |it: &AuditLogEntry| {
            it.sequence.checked_add(1) == Some(entry.sequence) && it.hash == entry.previous_hash
        };
        if !previous.is_none_or(follows) {
            return Err(ChainError::Unlinked(entry.sequence));
        }
        previous = Some(entry);
    }
    match entries.first() {
        Some(first) if first.sequence != 1 && (entries.len() as u64) < RETAINED_ENTRIES => {
            Err(ChainError::Truncated(first.sequence))
        }
        _ => Ok(()),
    }
}

/// Checks the older entries that a log keeps before its `chain`. They have gaps, so an entry is
/// linked only to a direct successor.
///
/// # Errors
/// Names the first entry that does not match its hash, or does not follow its predecessor.
pub fn verify_kept(kept: &[AuditLogEntry], chain: &[AuditLogEntry]) -> Result<(), ChainError> {
    let mut previous: Option<&AuditLogEntry> = None;
    for entry in kept.iter().chain(chain.first()) {
        if entry.hash != hash(entry) {
            return Err(ChainError::Altered(entry.sequence));
        }
        if let Some(previous) = previous {
            let is_in_order = previous.sequence < entry.sequence;
            let is_adjacent = previous.sequence.checked_add(1) == Some(entry.sequence);
            if !is_in_order || (is_adjacent && previous.hash != entry.previous_hash) {
                return Err(ChainError::Unlinked(entry.sequence));
            }
        }
        previous = Some(entry);
    }
    Ok(())
}

/// Makes `entry` the successor of `head`.
pub(super) fn link(head: &AuditLogEntry, mut entry: AuditLogEntry) -> AuditLogEntry {
    entry.sequence = head.sequence + 1;
    entry.previous_hash = head.hash.clone();
    entry.hash = hash(&entry);
    entry
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edit_a_removal_and_a_truncation_are_detected() {
        let next = |head: &AuditLogEntry| Some(link(head, AuditLogEntry::default()));
        let all = std::iter::successors(next(&AuditLogEntry::default()), next);
        let log = Vec::from_iter(all.take(RETAINED_ENTRIES as usize + 1));
        assert_eq!((verify(&log[..3]), verify(&log[1..])), (Ok(()), Ok(())));
        assert_eq!(verify(&log[2..]), Err(ChainError::Truncated(3)));

        let mut edited = log[..3].to_vec();
        edited[1].actor = "another".into();
        assert_eq!(verify(&edited), Err(ChainError::Altered(2)));
        edited[1].hash = hash(&edited[1]);
        assert_eq!(verify(&edited), Err(ChainError::Unlinked(3)));
        assert_eq!(verify_kept(&edited[..2], &log[2..]), Err(ChainError::Unlinked(3)));
        edited.remove(1);
        assert_eq!(verify(&edited), Err(ChainError::Unlinked(3)));

        assert_eq!(verify_kept(&edited, &log[5..]), Ok(()), "kept entries may have gaps");
        assert_eq!(verify_kept(&edited, &log[1..]), Err(ChainError::Unlinked(2)));
        edited[0].actor = "another".into();
        assert_eq!(verify_kept(&edited, &log[5..]), Err(ChainError::Altered(1)));
    }
}
