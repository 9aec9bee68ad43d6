//! Deadlines, cancellations, compression and message sizes, as a third-party client sees them.

use prost::Message as _;
use proto::limits::MAX_REQUEST_BYTES;
use proto::pb::pipeline_command::Command as Wire;
use proto::pb::{self, Code, Problem};
use tokio::net::TcpStream;
use tonic::Status;
use tonic::codec::CompressionEncoding::Gzip;
use tonic::codegen::http::Request;

use crate::support::{Cluster, hold_request, trip_of};

/// Starts a call over plain HTTP/2, which has no client-side timer.
async fn raw_call(
    cluster: &Cluster,
    node: u64,
    method: &str,
    header: (&str, &str),
) -> (h2::client::ResponseFuture, h2::SendStream<bytes::Bytes>) {
    let socket = TcpStream::connect(cluster.config.member(node).unwrap().client.get_ref()).await;
    let (client, connection) = h2::client::handshake(socket.unwrap()).await.unwrap();
    tokio::spawn(connection);
    let request =
        Request::post(format!("{}/seatgrid.v1.Inventory/{method}", cluster.endpoint(node)))
            .header("content-type", "application/grpc")
            .header(header.0, header.1)
            .body(());
    let mut client = client.ready().await.unwrap();
    client.send_request(request.unwrap(), false).unwrap()
}

async fn raw_hold(cluster: &Cluster, header: (&str, &str), body: &'static [u8]) -> Status {
    let (response, mut stream) = raw_call(cluster, 1, "Hold", header).await;
    // The deadline may already have ended the stream.
    let _ = stream.send_data(body.into(), false);
    Status::from_header_map(response.await.unwrap().headers()).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_expired_deadline_and_corrupt_gzip_are_typed_errors() {
    let cluster = Cluster::start().await;
    // The message stays incomplete, so only the deadline can end the call.
    let expired = raw_hold(&cluster, ("grpc-timeout", "50m"), b"\0").await;
    assert_eq!(expired.code(), tonic::Code::DeadlineExceeded, "{expired:?}");
    let corrupt = raw_hold(&cluster, ("grpc-encoding", "gzip"), b"\x01\0\0\0\x03bad").await;
    assert_eq!(corrupt.code(), tonic::Code::InvalidArgument, "{corrupt:?}");
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn gzip_is_accepted_within_the_size_limit() {
    let cluster = Cluster::start().await;
    cluster.open("trip", 4).await;
    let held = cluster.call(|client| async move {
        client.send_compressed(Gzip).hold(hold_request("trip", 1, "1A")).await
    });
    held.await.unwrap();

    let hold = hold_request("trip", 2, &"x".repeat(MAX_REQUEST_BYTES));
    let command =
        pb::PipelineCommand { command: Some(Wire::Hold(hold.clone())), ..Default::default() };
    let plain = cluster.inventory(1).await;
    for mut client in [plain.clone(), plain.send_compressed(Gzip)] {
        let unary = client.hold(hold.clone()).await.unwrap_err();
        let request = pb::PipelineRequest { commands: vec![command.clone()] };
        let replies = client.pipeline(futures::stream::iter([request])).await.unwrap();
        let streamed = replies.into_inner().message().await.unwrap_err();
        for status in [unary, streamed] {
            assert_eq!(status.code(), tonic::Code::InvalidArgument, "{status:?}");
            assert_eq!(Problem::from_status(&status).code(), Code::TooLarge);
        }
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_burst_of_cancelled_calls_leaves_the_connection_open() {
    let mut nodes = testkit_nodes::Nodes::new(1, 1);
    nodes.configure("");
    nodes.start_all().await;
    let [client_port, peer_port, _] = nodes.addresses(1);
    for address in [client_port, peer_port] {
        let burst = move || testkit::http2::cancel_calls_at_once(&address);
        tokio::task::spawn_blocking(burst).await.unwrap().unwrap();
    }
    nodes.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn seats_are_listed_in_pages() {
    let cluster = Cluster::start().await;
    cluster.open("trip", 8).await;
    cluster.hold("trip", 1, "2B").await.unwrap();
    let page = async |page_size, token: &str| {
        let request = &pb::GetTripRequest {
            trip_id: "trip".into(),
            seats: true,
            page_size,
            page_token: token.into(),
            ..Default::default()
        };
        cluster.call(|mut client| async move { client.get_trip(request.clone()).await }).await
    };
    let all = cluster.trip("trip").await.seats;
    for size in [1, 3, 4, 8, u32::MAX] {
        let mut token = String::new();
        for expected in all.chunks(size as usize) {
            let found = page(size, &token).await.unwrap();
            assert_eq!(found.seats, expected);
            token = found.next_page_token;
        }
        assert_eq!(token, "", "pages of {size}");
    }
    assert_eq!(page(4, "x").await.unwrap_err().field, "page_token");
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cancelled_stream_does_not_open_part_of_a_trip() {
    let cluster = Cluster::start().await;
    let part = Some(pb::open_trip_stream_request::Part::Header(trip_of("trip", 4)));
    let message = pb::OpenTripStreamRequest { part }.encode_to_vec();
    let frame = [&[0][..], &(message.len() as u32).to_be_bytes(), &message].concat();
    let leader = cluster.leader_of("trip").await;
    let (_response, mut stream) =
        raw_call(&cluster, leader, "OpenTripStream", ("te", "trailers")).await;
    stream.send_data(frame.into(), false).unwrap();
    // The audits take long enough for each frame to be handled.
    cluster.audit().await;
    stream.send_reset(h2::Reason::CANCEL);
    cluster.audit().await;
    assert_eq!(cluster.open("trip", 8).await.places, 8);
    cluster.stop().await;
}
