//! Entries at the size limit, which depends on the WAL segments of all members.

use super::*;

#[tokio::test(start_paused = true)]
async fn every_member_stores_the_largest_payloads_of_all_shards() {
    for segments in [[MIB; 3], [MIB, 2 * MIB, 2 * MIB], [4 * MIB, 2 * MIB, MIB]] {
        let cluster = Cluster::new(&segments).await;
        let shards = [0, 1].map(|shard| cluster.replica(1).for_shard(shard));
        let limit = shards[0].max_payload_bytes();
        let term = shards[0].leadership().term;
        assert!((500_000..MIB as usize / 2).contains(&limit), "{limit}");
        // Only the smallest pair fits into one shared entry.
        for (bytes, entries) in [(limit, 2), (limit / 2, 2), (limit / 2 - 20, 1)] {
            let index = shards[0].status().last_log_index + entries;
            let sent =
                shards.iter().map(|it| it.propose(term, vec![1; bytes].into(), Box::new(drop)));
            futures::future::try_join_all(sent).await.unwrap();
            for replica in cluster.replicas.values() {
                applies(replica, index).await;
            }
        }
    }
}

/// It could not catch up past a larger entry.
#[tokio::test(start_paused = true)]
async fn the_limit_of_a_member_applies_while_it_is_down() {
    let mut cluster = Cluster::new(&[2 * MIB, 2 * MIB, MIB]).await;
    let limit = cluster.replica(3).max_payload_bytes();
    cluster.stop(3).await;
    sleep(Duration::from_secs(10)).await;
    assert_eq!([1, 2].map(|id| cluster.replica(id).max_payload_bytes()), [limit; 2]);
}

#[tokio::test(start_paused = true)]
async fn a_follower_survives_an_entry_that_it_cannot_store() {
    let cluster = Cluster::new(&[2 * MIB, 2 * MIB, MIB]).await;
    let index = cluster.write(0, 600_000).await;
    sleep(Duration::from_secs(2)).await;
    let status = cluster.replica(3).status();
    assert_eq!((status.role, status.last_log_index), ("follower", index - 1));
    cluster.write(0, 1).await;
}
