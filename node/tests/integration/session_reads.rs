//! Reads that name a position, while a replica catches up across a split.

use proto::metadata::disable_forwarding;
use proto::pb::{self, HoldState};
use testkit::{DEADLINE, until};
use tokio::time::timeout;

use crate::bundles::spread_trips;
use crate::calls::id;
use crate::support::Cluster;

/// After the split, the old group's index passes the position of a command in the new group.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_that_missed_a_split_never_answers_without_the_write() {
    let mut cluster = Cluster::start().await;
    let trips = spread_trips("", 3, 3);
    for trip in &trips {
        cluster.open(trip, 40).await;
    }
    for shard in [2_u32, 1] {
        let trip = &trips[shard as usize];
        cluster.hold(trip, 1, "1A").await.unwrap();
        cluster.audit().await;
        let split = pb::SplitGroupsRequest { shards: vec![shard] };
        cluster.stop_node(3).await;
        rpc!(cluster, Membership.split_groups, split).unwrap();
        until("the split", async || {
            cluster.status(1).await.replicas.iter().any(|it| it.group == Some(shard))
        })
        .await;
        let position = cluster.confirm(trip, 1).await.unwrap().position.unwrap();
        for row in 1..=10_u32 {
            let seat = format!("{row}{}", if shard == 1 { "A" } else { "B" });
            cluster.hold(&trips[0], (100 * shard + row).into(), &seat).await.unwrap();
        }

        cluster.start_node(3).await;
        let mut client = cluster.inventory(3).await;
        let read = pb::GetHoldRequest {
            trip_id: trip.clone(),
            hold_id: id(1),
            min_position: position.index,
            ..Default::default()
        };
        // No pause, because a wrong answer would come only while the replica catches up.
        let first_answer = async {
            loop {
                let mut request = tonic::Request::new(read.clone());
                disable_forwarding(request.metadata_mut());
                if let Ok(hold) = client.get_hold(request).await {
                    return hold.into_inner();
                }
            }
        };
        assert_eq!(timeout(DEADLINE, first_answer).await.unwrap().state(), HoldState::Confirmed);
    }
    cluster.stop().await;
}
