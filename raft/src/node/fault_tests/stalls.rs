//! Disks that stop finishing their writes.

use super::*;
use crate::Stall;

#[tokio::test(start_paused = true)]
async fn a_follower_with_a_hung_disk_keeps_bounded_memory_and_catches_up() {
    let mut cluster = Cluster::new(&[MIB; 3]).await;
    let wal = cluster.nodes[&3].wal().clone();
    cluster.hang_disk(3);
    // Twice the window of a session, before the leader can notice the stall.
    for _ in 0..64 {
        cluster.write(0, 500 << 10).await;
    }
    sleep(Duration::from_secs(10)).await;
    let queued = wal.queued_bytes();
    assert!((1..25 << 20).contains(&queued), "{queued} exceeds the window and one request");
    for _ in 0..5 {
        cluster.write(0, 10_000).await;
        sleep(Duration::from_secs(2)).await;
    }
    assert_eq!(wal.queued_bytes(), queued);
    assert!(matches!(cluster.replica(3).stall(), Some(Stall::Write(age)) if age.as_secs() >= 20));

    cluster.resume_disk(3);
    applies(cluster.replica(3), cluster.write(0, 1).await).await;
    wait_for(|| (!cluster.replica(3).is_stalled()).then_some(())).await;
}

/// A fork waits for the disk, and the group applies nothing meanwhile.
#[tokio::test(start_paused = true)]
async fn a_leader_whose_disk_hangs_in_a_split_steps_down() {
    let mut cluster = Cluster::new(&[MIB; 3]).await;
    cluster.hang_disk(1);
    cluster.begin_split();
    wait_for(|| (!cluster.replica(1).leadership().leads).then_some(())).await;
    for id in [2, 3] {
        cluster.finish_split(id).await;
    }
    let written = [cluster.write(0, 1).await, cluster.write(1, 1).await];

    cluster.resume_disk(1);
    cluster.finish_split(1).await;
    for (group, index) in (0..).zip(written) {
        applies(&cluster.replicas[&(1, group)], index).await;
    }
}

/// An election needs an fsync, so no other node could take over.
#[tokio::test(start_paused = true)]
async fn a_leader_stays_while_all_disks_pause_together() {
    let mut cluster = Cluster::new(&[MIB; 3]).await;
    let term = cluster.replica(1).leadership().term;
    (1..=3).for_each(|id| cluster.hang_disk(id));
    let index = cluster.propose(0, 1).await;
    sleep(Duration::from_secs(4)).await;
    assert_eq!(cluster.replica(1).stalled_quorum(), [1, 2, 3]);

    (1..=3).for_each(|id| cluster.resume_disk(id));
    applies(cluster.replica(1), index).await;
    assert_eq!(cluster.leader(0).await.leadership().term, term);
}

#[tokio::test(start_paused = true)]
async fn a_group_resumes_after_any_of_its_disks_have_hung_for_long() {
    for hung in [&[1][..], &[1, 2], &[2, 3], &[1, 2, 3]] {
        let mut cluster = Cluster::new(&[MIB; 3]).await;
        hung.iter().for_each(|&id| cluster.hang_disk(id));
        cluster.propose(0, 1).await;
        sleep(Duration::from_secs(10)).await;
        hung.iter().for_each(|&id| cluster.resume_disk(id));
        sleep(Duration::from_secs(2)).await;
        let index = cluster.write(0, 1).await;
        for id in 1..=3 {
            applies(cluster.replica(id), index).await;
        }
    }
}
