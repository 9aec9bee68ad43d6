//! A node refuses the SDKs before the oldest release that works, and no other client.

use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;
use proto::pb::{self, Code, Problem};
use tonic::{Request, Status};

use crate::calls::TRIP;
use crate::support::{Cluster, hold_request};

/// The metadata that a kind of client sets to 1.
type Keys = &'static [&'static str];

const PLAIN_GRPC: Keys = &[];
const PLAIN_GRPC_WITH_ROUTING: Keys = &["seatgrid-no-forward"];
const SDK_0_3: Keys = &["seatgrid-no-forward", "seatgrid-exact-codes"];
const SDK_0_4: Keys = &["seatgrid-exact-codes"];
const SDK_0_5: Keys = &["seatgrid-exact-codes", "seatgrid-finality"];

fn request<T>(keys: Keys, message: T) -> Request<T> {
    let mut request = Request::new(message);
    for &key in keys {
        request.metadata_mut().insert(key, "1".parse().unwrap());
    }
    request
}

async fn one_node() -> Cluster {
    let mut cluster = Cluster::prepare(1);
    cluster.start_all().await;
    cluster.with_coach().await
}

async fn unary(cluster: &Cluster, keys: Keys, hold: pb::HoldRequest) -> Result<(), Status> {
    cluster.inventory(1).await.hold(request(keys, hold)).await.map(drop)
}

async fn pipelined(cluster: &Cluster, keys: Keys, hold: pb::HoldRequest) -> Result<(), Status> {
    let command = Some(Command::Hold(hold));
    let commands = vec![pb::PipelineCommand { command, ..Default::default() }];
    let stream = request(keys, tokio_stream::once(pb::PipelineRequest { commands }));
    let mut replies = cluster.inventory(1).await.pipeline(stream).await?.into_inner();
    let reply = replies.message().await?.unwrap().replies.remove(0).reply.unwrap();
    assert!(matches!(reply, Reply::Held(_)), "{reply:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_sdk_that_is_too_old_is_refused_and_its_hold_does_not_run() {
    let cluster = one_node().await;
    let hold = || hold_request(TRIP, 1, "1A");
    for keys in [SDK_0_3, SDK_0_4] {
        let results =
            [unary(&cluster, keys, hold()).await, pipelined(&cluster, keys, hold()).await];
        for result in results {
            let refusal = Problem::from_status(&result.unwrap_err());
            assert_eq!(refusal.code(), Code::PermissionDenied);
            assert!(refusal.message.starts_with("the call did not run"), "{}", refusal.message);
            assert!(refusal.message.ends_with("0.5.0 or later"), "{}", refusal.message);
        }
    }
    cluster.hold(TRIP, 2, "1A").await.unwrap();
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn plain_grpc_clients_and_the_sdks_of_the_oldest_release_are_served() {
    let cluster = one_node().await;
    for (keys, id, seat) in
        [(PLAIN_GRPC, 1, "1A"), (PLAIN_GRPC_WITH_ROUTING, 2, "1B"), (SDK_0_5, 3, "1C")]
    {
        unary(&cluster, keys, hold_request(TRIP, id, seat)).await.unwrap();
        pipelined(&cluster, keys, hold_request(TRIP, id, seat)).await.unwrap();
    }
    cluster.stop().await;
}
