//! Which cluster version a shard activates, and what it serves until then.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use raft::{Committed, Machine as _};
use seatgrid_actors::entry::EntryReader;
use seatgrid_actors::feed::{Cursor, FeedError};
use seatgrid_actors::ids::TripId;
use seatgrid_actors::request::ReadFailure;
use seatgrid_actors::seat_map::{ClusterVersion, CommandBody, SeatMap};

use crate::rig::*;

/// What a leader knows while a replica has not reported its version.
const UNREPORTED: u64 = 1;

/// The same commands in the entry format of cluster version 1, which has no trailer.
fn as_version_1(entry: &[u8]) -> Bytes {
    let (rest, length) = entry.split_last_chunk().unwrap();
    let end = rest.len() - usize::from(u16::from_le_bytes(*length));
    [&[1], &rest[1..end]].concat().into()
}

/// A follower whose log has opened the trip at cluster version 1.
async fn follower_with_old_data() -> Rig {
    let source = Rig::new(DEADLINE).await;
    let payload = as_version_1(&source.log.newest.lock());
    let rig = Rig::follower().await;
    rig.log.version.store(UNREPORTED, Ordering::SeqCst);
    rig.log.entries.store(1, Ordering::SeqCst);
    rig.handle.machine().apply(vec![Committed { index: 1, payload }]).await.unwrap();
    rig
}

/// The version under which a read is served.
async fn read(rig: &Rig, stale: bool) -> Result<ClusterVersion, ReadFailure> {
    rig.handle.read(TripId::new("trip").unwrap(), stale, SeatMap::cluster_version).await
}

fn newest_version(rig: &Rig) -> ClusterVersion {
    EntryReader::new(&rig.log.newest.lock()).unwrap().version
}

#[tokio::test]
async fn a_follower_with_older_data_names_its_leader() {
    let rig = follower_with_old_data().await;
    let redirect = ReadFailure::NotLeader { leader: Some(7), leads: false };
    assert_eq!(read(&rig, true).await, Err(redirect.clone()));
    let feed = rig.handle.read_feed(Cursor::Offset(0), 1).await;
    assert_eq!(feed.err(), Some(FeedError::Read(redirect)));
}

#[tokio::test]
async fn a_leader_serves_older_data_only_once_a_majority_has_stored_version_7() {
    let rig = follower_with_old_data().await;
    rig.log.lapsed.store(true, Ordering::SeqCst);
    rig.log.leads.store(true, Ordering::SeqCst);
    rig.wait_for("a proposal", async |rig| rig.log.has_rejected.load(Ordering::SeqCst)).await;
    for stale in [false, true] {
        let retry = ReadFailure::NotLeader { leader: Some(1), leads: true };
        assert_eq!(read(&rig, stale).await, Err(retry));
    }

    rig.log.lapsed.store(false, Ordering::SeqCst);
    rig.wait_for("the activation", async |rig| read(rig, false).await.is_ok()).await;
    assert_eq!(read(&rig, false).await, Ok(ClusterVersion::V7));
}

#[tokio::test]
async fn a_new_shard_starts_at_version_7_and_waits_for_all_replicas_for_the_next() {
    let rig = Rig::follower().await;
    rig.log.version.store(UNREPORTED, Ordering::SeqCst);
    rig.log.leads.store(true, Ordering::SeqCst);
    assert_eq!(rig.ask(99, CommandBody::Open(trip().into())).await.code(), "OK");
    assert_eq!(newest_version(&rig), ClusterVersion::V7);

    // The last step is a replica that becomes unreachable again.
    for (id, seat, reported, expected) in [
        (1, "1A", 7, ClusterVersion::V7),
        (2, "1B", 8, ClusterVersion::V8),
        (3, "1C", UNREPORTED, ClusterVersion::V8),
    ] {
        rig.log.version.store(reported, Ordering::SeqCst);
        assert!(is_held(&rig.hold(id, seat).await));
        assert_eq!(newest_version(&rig), expected);
    }
}
