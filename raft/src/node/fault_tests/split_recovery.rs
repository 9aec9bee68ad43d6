//! One unsafe recovery also covers the group that a logged split has yet to create.

use std::collections::BTreeSet;

use super::*;
use crate::node::{RecoveryAction, RecoveryMode};

/// Recovers each survivor once, and checks that both groups then commit.
async fn recover(mut cluster: Cluster, survivors: &[u64]) {
    let all = BTreeSet::from_iter(cluster.storage.keys().copied());
    for &id in &all {
        cluster.stop(id).await;
    }
    let lost = all.into_iter().filter(|id| !survivors.contains(id)).collect();
    for &id in survivors {
        let node = cluster.open(id);
        for shards in node.local_groups() {
            let plan =
                node.plan_unsafe_recovery(shards.start, &lost, RecoveryMode::Survivors).unwrap();
            assert_eq!(plan.action, RecoveryAction::Force);
            node.apply_unsafe_recovery(&plan).unwrap();
        }
        cluster.start_groups(id).await;
    }
    for &id in survivors {
        cluster.finish_split(id).await;
    }
    for group in 0..2 {
        cluster.write(group, 1).await;
        assert_eq!(Vec::from_iter(cluster.leader(group).await.membership().voters()), survivors);
    }
}

#[tokio::test(start_paused = true)]
async fn the_survivors_have_only_logged_the_split() {
    for (nodes, survivors) in [(3, &[1][..]), (5, &[1, 2])] {
        let mut cluster = Cluster::new(&vec![MIB; nodes]).await;
        for id in survivors.len() + 1..=nodes {
            cluster.stop(id as u64).await;
        }
        cluster.begin_split();
        sleep(Duration::from_secs(1)).await;
        assert_eq!(cluster.replica(1).shards(), 0..2);
        recover(cluster, survivors).await;
    }
}

#[tokio::test(start_paused = true)]
async fn one_survivor_has_applied_the_split_and_the_other_has_missed_it() {
    for has_written in [false, true] {
        let mut cluster = Cluster::new(&[MIB; 5]).await;
        cluster.stop(2).await;
        cluster.replica(1).split(1).await.unwrap();
        if has_written {
            for id in [1, 3, 4] {
                cluster.finish_split(id).await;
            }
            cluster.write(1, 1).await;
        }
        recover(cluster, &[1, 2]).await;
    }
}
