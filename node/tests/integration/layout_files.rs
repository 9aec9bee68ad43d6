//! Layout files that the node reads: in opens, updates, previews and `ReadLayout`.

use bytes::Bytes;
use futures::stream::iter;
use proto::ids::TripId;
use proto::limits::MAX_REQUEST_BYTES;
use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;
use proto::pb::{self, Code, Problem};
use proto::trip_stream::parts_of;
use seatgrid_client_sdk::layout::LayoutDocument;
use seatgrid_client_sdk::layout::limits::MAX_FILE_BYTES;
use seatgrid_client_sdk::{Client, OpenTrip, Options};
use seatgrid_node::StartOptions;
use testkit::{DEADLINE, until};

use crate::calls::{Management, TRIP, id};
use crate::support::Cluster;

const BUS: &str = "name: Bus\nzone: Standard\n1A 1B _ 1C\n";
const MINIBUS: &str = "name: Minibus\nzone: Standard\n1A 1B\n";

fn file(content: impl Into<Bytes>) -> pb::LayoutFile {
    pb::LayoutFile { name: "bus.txt".into(), content: content.into(), columns: String::new() }
}

fn carrying(content: impl Into<Bytes>) -> pb::Layout {
    pb::Layout { file: Some(file(content).into()), ..Default::default() }
}

fn parsed(content: &str) -> pb::Layout {
    LayoutDocument::parse("bus.txt", content).unwrap().to_wire()
}

/// Other bytes with the same layout.
fn commented(content: &str) -> String {
    format!("# A comment\n{content}")
}

fn open(layout: pb::Layout) -> pb::OpenTripRequest {
    request!(OpenTripRequest { layout: Some(layout) })
}

fn change(layout: pb::Layout) -> Option<pb::TripUpdate> {
    Some(pb::TripUpdate { layout: Some(layout), ..Default::default() })
}

fn update(layout: pb::Layout) -> pb::UpdateTripRequest {
    request!(UpdateTripRequest { command_id: id(9), update: change(layout) })
}

/// A node that has to forward the calls for [`TRIP`].
async fn follower(cluster: &Cluster) -> [u64; 1] {
    [cluster.leader_of(TRIP).await % 3 + 1]
}

async fn open_streamed(
    cluster: &Cluster,
    layout: pb::Layout,
) -> Result<pb::OpenTripResponse, Problem> {
    let parts = &parts_of(open(layout));
    let via = follower(cluster).await;
    let call = cluster
        .call_at(&via, |mut to| async move { to.open_trip_stream(iter(parts.clone())).await });
    Ok(call.await?.opened.unwrap())
}

async fn read_layout(
    cluster: &Cluster,
    content: impl Into<Bytes>,
) -> Result<pb::ReadLayoutResponse, Problem> {
    let content = content.into();
    let chunks = content.chunks(1 << 20).map(|chunk| file(content.slice_ref(chunk)));
    let parts = &Vec::from_iter(chunks.map(|file| pb::ReadLayoutRequest { file: Some(file) }));
    let call = |to| async move { Management::new(to).read_layout(iter(parts.clone())).await };
    cluster.call_service(&[1], call).await
}

async fn seats(cluster: &Cluster) -> Vec<String> {
    cluster.trip(TRIP).await.seats.into_iter().map(|seat| seat.name).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_opens_and_updates_a_trip_and_its_bytes_identify_a_retry() {
    let mut cluster = Cluster::start().await;
    let via = follower(&cluster).await;
    let opened = rpc!(cluster, Inventory.open_trip, open(carrying(BUS)), via).unwrap();
    assert_eq!(seats(&cluster).await, ["1A", "1B", "1C"]);
    let replayed = Ok(pb::OpenTripResponse { replayed: true, ..opened });
    // These all give the definition that the trip has.
    for layout in [carrying(BUS), carrying(commented(BUS)), parsed(BUS)] {
        assert_eq!(rpc!(cluster, Inventory.open_trip, open(layout), via), replayed);
    }
    let other = rpc!(cluster, Inventory.open_trip, open(carrying(MINIBUS)), via);
    assert_eq!(other.unwrap_err().code(), Code::TripExists);

    cluster.book(1, &["1C"]).await;
    let preview = |layout| request!(PreviewUpdateRequest { update: change(layout) });
    let plan = rpc!(cluster, Management.preview_update, preview(carrying(MINIBUS)), via).unwrap();
    assert_eq!(plan.moved, 1);
    let same = rpc!(cluster, Management.preview_update, preview(parsed(MINIBUS)), via).unwrap();
    assert_eq!(same.plan_id, plan.plan_id);
    let planned = |layout| pb::UpdateTripRequest { if_plan: plan.plan_id, ..update(layout) };
    let updated = rpc!(cluster, Management.update_trip, planned(carrying(MINIBUS)), via).unwrap();
    let receipt = updated.receipt.unwrap();
    assert_eq!(receipt.moved, 1);

    // The first restart replays the log, and the second one loads the snapshots.
    for _ in 0..2 {
        cluster.restart(std::time::Duration::ZERO).await;
        assert_eq!(seats(&cluster).await, ["1A", "1B"]);
        let mut renamed = carrying(MINIBUS);
        renamed.file.as_mut().unwrap().name = "copy.txt".into();
        let retry = rpc!(cluster, Management.update_trip, planned(renamed)).unwrap();
        assert_eq!(retry.receipt.unwrap(), pb::Receipt { replayed: true, ..receipt });
        let edited = rpc!(cluster, Management.update_trip, planned(carrying(commented(MINIBUS))));
        assert_eq!(edited.unwrap_err().code(), Code::IdReused);
        assert_eq!(rpc!(cluster, Inventory.open_trip, open(carrying(BUS))), replayed);
        let edited = rpc!(cluster, Inventory.open_trip, open(carrying(commented(BUS))));
        assert_eq!(edited.unwrap_err().code(), Code::TripExists);
        cluster.snapshot(&[1, 2, 3]).await;
    }
    cluster.audit().await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_above_the_size_of_a_message_is_streamed_up_to_the_limit() {
    let cluster = Cluster::start().await;
    let oversized = Bytes::from(vec![b'\n'; MAX_FILE_BYTES as usize + 1]);
    for problem in [
        open_streamed(&cluster, carrying(oversized.clone())).await.unwrap_err(),
        read_layout(&cluster, oversized).await.unwrap_err(),
    ] {
        assert_eq!(problem.code(), Code::InvalidLayout);
        assert_eq!(problem.message, "bus.txt: the file exceeds the limit of 67108864 bytes");
    }

    let padding = format!("# {}\n", "x".repeat(1_021)).repeat(MAX_REQUEST_BYTES / 1_024);
    let large = format!("{BUS}{padding}2A\n");
    assert_eq!(open_streamed(&cluster, carrying(large.clone())).await.unwrap().places, 4);
    assert_eq!(seats(&cluster).await, ["1A", "1B", "1C", "2A"]);
    assert_eq!(read_layout(&cluster, large.clone()).await.unwrap().layout, Some(parsed(&large)));

    // The SDK streams a file of any size.
    let client = Client::connect([cluster.endpoint(1)], Options::default().deadline(DEADLINE))
        .await
        .unwrap();
    let request = OpenTrip::with_wire_layout(&TripId::new("small").unwrap(), carrying(BUS));
    assert_eq!(client.open_trip(request).await.unwrap().places, 3);
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_call_reports_a_bad_file_in_the_words_of_the_reader() {
    let cluster = Cluster::start().await.with_coach().await;
    let via = follower(&cluster).await;
    let bad = "{\"name\": \"B\", \"zones\": [{\"name\": \"First\"}],\n\
               \"rows\": [{\"pattern\": \"A\", \"zone\": \"Firsd\"}]}";
    let error = LayoutDocument::parse("bus.txt", bad).unwrap_err();
    let details = pb::LayoutFileError {
        file: "bus.txt".into(),
        line: 2,
        column: error.at.column.unwrap(),
        path: "rows[0].zone".into(),
        hint: "did you mean `First`?".into(),
    };
    let preview = request!(PreviewUpdateRequest { update: change(carrying(bad)) });
    for problem in [
        rpc!(cluster, Inventory.open_trip, open(carrying(bad)), via).unwrap_err(),
        open_streamed(&cluster, carrying(bad)).await.unwrap_err(),
        rpc!(cluster, Management.update_trip, update(carrying(bad)), via).unwrap_err(),
        rpc!(cluster, Management.preview_update, preview, via).unwrap_err(),
        read_layout(&cluster, bad).await.unwrap_err(),
    ] {
        assert_eq!((problem.code(), &problem.message), (Code::InvalidLayout, &error.to_string()));
        assert_eq!(problem.layout_file.as_deref(), Some(&details));
        assert!(problem.is_final);
    }

    // The client accepts only 8 KiB of trailers, and prints the message on a terminal.
    let key = format!("{{\"\\u001b{}\": 1}}", "é".repeat(20_000));
    let mut layout = carrying(key.clone());
    layout.file.as_mut().unwrap().name = "é".repeat(20_000);
    let status = cluster.inventory(via[0]).await.open_trip(open(layout)).await.unwrap_err();
    let size = |value: &tonic::codegen::http::HeaderValue| value.len();
    let trailers = status.into_http::<()>();
    assert!(trailers.headers().values().map(size).sum::<usize>() < 7 << 10);
    assert!(read_layout(&cluster, key).await.unwrap_err().message.contains("\\u{1b}"));

    let both = pb::Layout { file: Some(file(BUS).into()), ..parsed(BUS) };
    let problem = rpc!(cluster, Inventory.open_trip, open(both), via).unwrap_err();
    assert_eq!((problem.code(), &*problem.field), (Code::InvalidArgument, "layout.file"));
    let pipelined = cluster.pipelined(Command::OpenTrip(open(carrying(BUS)).into())).await;
    let Reply::Problem(problem) = pipelined else { panic!("{pipelined:?}") };
    assert_eq!((problem.code(), &*problem.field), (Code::InvalidArgument, "layout.file"));
    assert_eq!(seats(&cluster).await.len(), 40);
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cluster_version_7_reads_a_file_but_logs_none() {
    let mut pinned = StartOptions::default();
    pinned.max_cluster_version = Some(7);
    let mut cluster = Cluster::with_options("", pinned).await.with_coach().await;
    let list = &b"Row,Seat,Zone,Price\nA,1,Caf\xe9,20\n"[..];
    let read = read_layout(&cluster, list).await.unwrap();
    assert_eq!(read.layout.unwrap().zones[0].name, "Café");
    assert!(matches!(&read.warnings[..], [warning] if warning.contains("Price")));

    let names_version =
        |status: &tonic::Status| status.message().contains("needs cluster version 8");
    until("an open, an update and a preview are refused", async || {
        let new = pb::OpenTripRequest { trip_id: "new".into(), ..open(carrying(BUS)) };
        let opened = cluster.inventory(1).await.open_trip(new).await;
        let mut management = Management::new(cluster.channel(1).await);
        let updated = management.update_trip(update(carrying(BUS))).await;
        let preview = request!(PreviewUpdateRequest { update: change(carrying(BUS)) });
        let previewed = management.preview_update(preview).await;
        [opened.unwrap_err(), updated.unwrap_err(), previewed.unwrap_err()]
            .iter()
            .all(names_version)
    })
    .await;

    cluster.options = StartOptions::default();
    cluster.restart(std::time::Duration::ZERO).await;
    let preview = request!(PreviewUpdateRequest { update: change(carrying(BUS)) });
    rpc!(cluster, Management.preview_update, preview).unwrap();
    cluster.stop().await;
}
