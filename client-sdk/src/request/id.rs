//! Generates hold and command ids.

use std::sync::LazyLock;

use proto::ids::{CommandId, HoldId};
use rand::RngExt as _;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::clock::coarse_unix_time;

/// Generates a hold id: a UUIDv7, so ids sort roughly by creation time.
///
/// Uses the periodically reseeded thread-local RNG, which avoids a system call per id.
#[must_use]
pub fn new_hold_id() -> HoldId {
    HoldId::new(uuid_v7()).expect("the version bits are never zero")
}

/// Like [`new_hold_id`], for a request whose caller gave none. Its last bits are a keyed hash of
/// the others, because a request has only public fields and cannot record where its id came from.
pub(crate) fn default_hold_id() -> HoldId {
    let mut id = uuid_v7();
    let tag = tag_of(&id);
    id[TAGGED_BYTES..].copy_from_slice(&tag);
    HoldId::new(id).expect("the version bits are never zero")
}

/// Whether `id` came from [`default_hold_id`] in this process. Wrong for one other id in 65,536.
pub(crate) fn is_default(id: HoldId) -> bool {
    id.as_bytes()[TAGGED_BYTES..] == tag_of(id.as_bytes())
}

/// Leaves 58 random bits for each millisecond.
const TAGGED_BYTES: usize = 14;

fn tag_of(id: &[u8; 16]) -> [u8; 16 - TAGGED_BYTES] {
    static KEY: LazyLock<u64> = LazyLock::new(rand::random);
    (xxh3_64_with_seed(&id[..TAGGED_BYTES], *KEY) as u16).to_be_bytes()
}

/// Generates a command id. Reuse it when retrying the command.
#[must_use]
pub fn new_command_id() -> CommandId {
    new_hold_id().into()
}

/// `Uuid::now_v7` would take a lock, and make a system call for its random bits.
fn uuid_v7() -> [u8; 16] {
    let unix_ms = u64::try_from(coarse_unix_time().as_millis()).unwrap_or(u64::MAX);
    let mut random = [0; 10];
    rand::rng().fill(&mut random);
    uuid::Builder::from_unix_timestamp_millis(unix_ms, &random).into_uuid().into_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::HashSet;

    #[test]
    fn an_id_is_a_uuid_of_version_7() {
        let before = coarse_unix_time().as_secs();
        for id in [new_hold_id(), default_hold_id()] {
            let id = uuid::Uuid::from_bytes(*id.as_bytes());
            assert_eq!((id.get_version_num(), id.get_variant()), (7, uuid::Variant::RFC4122));
            let (seconds, _) = id.get_timestamp().unwrap().to_unix();
            assert!((before..=coarse_unix_time().as_secs()).contains(&seconds));
        }
    }

    #[test]
    fn a_default_id_is_recognised() {
        assert!((0..100).all(|_| is_default(default_hold_id())));
        assert!((0..100).filter(|_| is_default(new_hold_id())).count() < 5);
    }

    #[test]
    fn ids_differ() {
        let ids: HashSet<HoldId> = (0..10_000).map(|_| new_hold_id()).collect();
        assert_eq!(ids.len(), 10_000);
    }
}
