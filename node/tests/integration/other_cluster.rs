//! A call that names its cluster runs in no other one.

use proto::metadata::{CLUSTER_KEY, ClusterName};
use proto::pb::{self, Code, Problem};
use testkit::eventually;
use tonic::Request;

use crate::calls::TRIP;
use crate::support::{Cluster, hold_request};

fn meant_for<T>(cluster: &ClusterName, message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.metadata_mut().insert_bin(CLUSTER_KEY, cluster.to_value());
    request
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_refuses_the_calls_and_streams_of_another_cluster() {
    let cluster = Cluster::start().await.with_coach().await;
    let own = eventually("the cluster has a uid", async || {
        let view = cluster.cluster_client(1).await.get_topology(pb::GetTopologyRequest {}).await;
        let view = view.unwrap().into_inner();
        (!view.cluster_uid.is_empty()).then(|| ClusterName::new(view.cluster_id, view.cluster_uid))
    })
    .await;

    let mut client = cluster.inventory(1).await;
    let other_id = ClusterName::new("staging", "");
    let other_uid = ClusterName::new(&own.id, "00000000000000ff");
    for (name, words) in [(other_id, "cluster `test`"), (other_uid, "also named `test`")] {
        let hold = client.hold(meant_for(&name, hold_request(TRIP, 1, "1A"))).await.unwrap_err();
        let commands = tokio_stream::once(pb::PipelineRequest::default());
        let pipeline = client.pipeline(meant_for(&name, commands)).await.unwrap_err();
        for problem in [&hold, &pipeline].map(Problem::from_status) {
            assert_eq!((problem.code(), problem.other_cluster), (Code::Unavailable, true));
            assert!(problem.message.contains(words), "{problem:?}");
        }
        let topology = meant_for(&name, pb::GetTopologyRequest {});
        cluster.cluster_client(1).await.get_topology(topology).await.unwrap();
    }
    assert_eq!(cluster.trip(TRIP).await.live_holds, 0);

    // A client may have connected before the cluster had a uid. Every node can forward the call.
    let without_uid = ClusterName::new(&own.id, "");
    for (node, name) in [(1_u64, &own), (2, &without_uid), (3, &own)] {
        let hold = hold_request(TRIP, node.into(), &format!("{node}A"));
        let held = cluster.call_at(std::slice::from_ref(&node), |mut client| {
            let request = meant_for(name, hold.clone());
            async move { client.hold(request).await }
        });
        held.await.unwrap();
    }
    cluster.stop().await;
}
