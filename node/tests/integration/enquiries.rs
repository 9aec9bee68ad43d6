//! Enquiries about trips of all shards: on any node, with each freshness, and after a restart.

use std::time::{Duration, Instant};

use proto::ids::TripId;
use proto::pb::enquiry_result::Result as Outcome;
use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;
use proto::pb::{self, Code, Problem};
use seatgrid_client_sdk::{Client, Enquiry, Hold, Options};
use seatgrid_node::StartOptions;
use testkit::{DEADLINE, eventually, until};

use crate::calls::TRIP;
use crate::support::Cluster;

fn item(trip: &str) -> pb::Enquiry {
    pb::Enquiry { trip_id: trip.into(), ..Default::default() }
}

fn request(items: impl IntoIterator<Item = pb::Enquiry>) -> pb::EnquireRequest {
    pb::EnquireRequest { items: items.into_iter().collect(), ..Default::default() }
}

/// For each item, the places of its first zone or its error.
fn places(response: pb::EnquireResponse) -> Vec<Result<u32, Code>> {
    let results = response.results.into_iter().map(|it| match it.result.unwrap() {
        Outcome::Answer(answer) => Ok(answer.zones[0].available),
        Outcome::Problem(problem) => Err(problem.code()),
    });
    results.collect()
}

async fn client(cluster: &Cluster) -> Client {
    Client::connect([cluster.endpoint(1)], Options::default().deadline(DEADLINE)).await.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn any_node_answers_for_every_shard_and_an_item_fails_on_its_own() {
    let mut options = StartOptions::default();
    options.membership.replication_factor = 2;
    let cluster = Cluster::with_options("", options).await.with_coach().await;
    let mut items = Vec::new();
    let mut expected = Vec::new();
    for seats in (4..=48).step_by(4) {
        cluster.open(&format!("t{seats}"), seats).await;
        items.push(item(&format!("t{seats}")));
        expected.push(Ok(seats));
    }
    let channel = pb::Seller { channel: "agent".into(), ..Default::default() };
    for (bad, code) in [
        (item("missing"), Code::TripNotFound),
        (item(""), Code::InvalidArgument),
        (pb::Enquiry { party_size: 101, ..item(TRIP) }, Code::InvalidArgument),
        (pb::Enquiry { legs: Some(pb::Legs { from: 0, to: 99 }), ..item(TRIP) }, Code::InvalidLegs),
        (pb::Enquiry { seller: Some(channel), ..item(TRIP) }, Code::WrongChannel),
        (pb::Enquiry { min_position: u64::MAX, ..item(TRIP) }, Code::HistoryChanged),
    ] {
        items.insert(1, bad);
        expected.insert(1, Err(code));
    }
    let all = request(items);
    for node in 1..=3 {
        assert_eq!(places(rpc!(cluster, Inventory.enquire, all, [node]).unwrap()), expected);
    }
    let Reply::Enquired(response) = cluster.pipelined(Command::Enquire(all)).await else {
        panic!("the call has failed as a whole")
    };
    assert_eq!(places(response), expected);
    let mut answered = 0.0;
    for node in 1..=3 {
        answered += cluster.metric(node, "seatgrid_enquiries_total").await;
    }
    assert_eq!(answered, 4.0 * 12.0, "a forwarded item counts once, and a failed one never");

    let too_many = request(vec![item(TRIP); 257]);
    let refused = cluster.pipelined(Command::Enquire(too_many.clone())).await;
    assert!(matches!(refused, Reply::Problem(it) if it.field == "items"));
    let status = cluster.inventory(1).await.enquire(too_many).await.unwrap_err();
    assert_eq!(Problem::from_status(&status).field, "items");
    cluster.stop().await;
}

/// The calls are submitted together, so one message has several groups of them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_calls_on_a_pipeline_get_the_answers_of_unary_calls() {
    const ITEMS: usize = 100;
    let cluster = Cluster::start().await;
    let trips = [4, 8, 12].map(|seats| (TripId::new(&format!("t{seats}")).unwrap(), seats));
    for (trip, seats) in &trips {
        cluster.open(trip.as_str(), *seats).await;
    }
    let client = client(&cluster).await;
    let _held = client.hold(Hold::seats(&trips[0].0, ["1A"])).await.unwrap();
    let party = |trip: &TripId| pb::Enquiry { party_size: 4, ..item(trip.as_str()) };
    let unary = request(trips.iter().map(|(trip, _)| party(trip)));
    let unary = rpc!(cluster, Inventory.enquire, unary, [1]).unwrap();
    assert_eq!(places(unary.clone()), [Ok(3), Ok(8), Ok(12)]);

    let calls = (0..20).map(|call| {
        let items = (call..call + ITEMS).map(|at| Enquiry::new(&trips[at % 3].0).party_size(4));
        client.enquire(Vec::from_iter(items))
    });
    for (call, answers) in futures::future::join_all(calls).await.into_iter().enumerate() {
        let answers = answers.unwrap();
        assert_eq!(answers.len(), ITEMS);
        for (at, answer) in (call..).zip(answers) {
            let Some(Outcome::Answer(expected)) = &unary.results[at % 3].result else { panic!() };
            // The shard's position also advances without a change of the trip.
            let answer = pb::EnquiryAnswer { position: expected.position, ..answer.unwrap() };
            assert_eq!(&answer, expected);
        }
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_answers_within_the_staleness_even_without_a_quorum_and_never_beyond_it() {
    const HOUR_MS: u32 = 3_600_000;
    let is_refused =
        |result: Result<Vec<_>, Code>| matches!(result, Err(Code::NotLeader | Code::Unavailable));
    let leader = 1;
    for lone in [leader, 2] {
        let mut cluster = Cluster::start().await;
        cluster.open(TRIP, 4).await;
        cluster.make_leader(leader).await;
        let position = cluster.hold(TRIP, 1, "1A").await.unwrap().position.unwrap().index;
        let inventory = cluster.inventory(lone).await;
        let enquire = async |max_staleness_ms, min_position, local_only| {
            let items = vec![pb::Enquiry { min_position, ..item(TRIP) }];
            let request = pb::EnquireRequest { items, max_staleness_ms, local_only };
            let response = inventory.clone().enquire(request).await;
            response
                .map(|it| places(it.into_inner()))
                .map_err(|it| Problem::from_status(&it).code())
        };
        let three = Ok(vec![Ok(3)]);
        // Nothing is forwarded, so the follower knows its age without having asked.
        for (max_staleness_ms, min_position) in [(0, position), (HOUR_MS, 0)] {
            let has_hold = async || enquire(max_staleness_ms, min_position, true).await == three;
            until("the replica answers with the hold", has_hold).await;
        }
        if lone != leader {
            assert_eq!(enquire(0, 0, true).await, Err(Code::NotLeader));
            assert_eq!(enquire(0, 0, false).await, three);
        }

        for other in (1..=3).filter(|&id| id != lone) {
            cluster.stop_node(other).await;
        }
        until("there is no lease", async || is_refused(enquire(0, 0, true).await)).await;
        let lost_at = Instant::now();
        // A position does not waive the staleness, even for an item that waits for a leader.
        assert!(is_refused(enquire(1, position, false).await));
        assert_eq!(enquire(HOUR_MS, 0, true).await, three);

        // The client has not seen the cluster before, and learns of the stopped nodes too.
        let options = Options::default().deadline(DEADLINE);
        let client = Client::connect([cluster.endpoint(lone)], options).await.unwrap();
        let items = [Enquiry::new(&TripId::new(TRIP).unwrap())];
        let answers = client.enquire_stale(items, Duration::from_hours(1)).await.unwrap();
        assert_eq!(answers[0].as_ref().unwrap().zones[0].available, 3);

        let outage_ms = u32::try_from(lost_at.elapsed().as_millis()).unwrap();
        assert!(is_refused(enquire(outage_ms, 0, true).await));
        cluster.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_without_a_replica_asks_a_follower_that_has_lost_its_leader() {
    let mut options = StartOptions::default();
    options.membership.replication_factor = 2;
    let mut cluster = Cluster::with_options("", options).await.with_coach().await;
    let leader = cluster.leader_of(TRIP).await;
    let stale = pb::EnquireRequest { max_staleness_ms: 3_600_000, ..request([item(TRIP)]) };
    let local = pb::EnquireRequest { local_only: true, ..stale.clone() };
    let others = Vec::from_iter((1..=3).filter(|&id| id != leader));
    let follower = eventually("the follower has the trip", async || {
        for &id in &others {
            let response = cluster.inventory(id).await.enquire(local.clone()).await;
            if response.is_ok_and(|it| places(it.into_inner()) == [Ok(40)]) {
                return Some(id);
            }
        }
        None
    })
    .await;
    let outsider = others.into_iter().find(|&id| id != follower).unwrap();
    cluster.stop_node(leader).await;
    assert_eq!(places(rpc!(cluster, Inventory.enquire, stale, [outsider]).unwrap()), [Ok(40)]);
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn after_a_restart_enquiries_activate_no_trip() {
    let mut cluster = Cluster::start().await.with_coach().await;
    cluster.book(1, &["1A", "2B"]).await;
    cluster.audit().await;
    cluster.snapshot(&[1, 2, 3]).await;
    cluster.restart(Duration::ZERO).await;
    let client = client(&cluster).await;
    let trip = TripId::new(TRIP).unwrap();
    for max_staleness in [Duration::ZERO, Duration::from_secs(1)] {
        let items = [Enquiry::new(&trip).party_size(2)];
        let answer = client.enquire_stale(items, max_staleness).await.unwrap().remove(0).unwrap();
        let zones = Vec::from_iter(answer.zones.iter().map(|it| (it.available, it.together)));
        assert_eq!(zones, [(38, Some(true)), (10, Some(true))]);
    }
    assert!(!client.list_trips("", 10).await.unwrap()[0].active);

    let held = client.hold(Hold::seats(&trip, ["3A"])).await.unwrap();
    let answers = client.enquire([Enquiry::new(&trip).after(held.position)]).await.unwrap();
    assert_eq!(answers[0].as_ref().unwrap().zones[0].available, 37);
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_window_of_enquiries_leaves_the_room_for_holds() {
    let cluster = Cluster::start().await.with_coach().await;
    let mut commands = vec![Command::Enquire(request(vec![item(TRIP); 256])); 80];
    commands.push(Command::Hold(crate::support::hold_request(TRIP, 1, "1A")));
    let tagged = |(tag, command)| pb::PipelineCommand { tag, command, ..Default::default() };
    let commands = (0..).zip(commands.into_iter().map(Some)).map(tagged).collect();
    let mut leader = cluster.inventory(cluster.leader_of(TRIP).await).await;
    let message = tokio_stream::once(pb::PipelineRequest { commands });
    let mut stream = leader.pipeline(message).await.unwrap().into_inner();
    let mut kinds = Vec::new();
    while let Some(message) = stream.message().await.unwrap() {
        kinds.extend(message.replies.into_iter().map(|it| match it.reply.unwrap() {
            Reply::Enquired(_) => "answered",
            Reply::Problem(it) if it.code() == Code::Overloaded && it.field == "enquire" => "shed",
            Reply::Held(_) => "held",
            other => panic!("{other:?}"),
        }));
    }
    let count = |kind| kinds.iter().filter(|&&it| it == kind).count();
    assert_eq!(["answered", "shed", "held"].map(count), [64, 16, 1]);
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_enquiry_of_a_pipeline_message_keeps_its_own_timeout() {
    let mut cluster = Cluster::start().await.with_coach().await;
    let mut inventory = cluster.inventory(2).await;
    // A leader that stops in order would hand its shards to node 2.
    cluster.stop_node(1).await;
    cluster.start_killable_node(1).await;
    cluster.make_leader(1).await;
    cluster.stop_node(3).await;
    cluster.kill_node(1);
    let local = pb::EnquireRequest { local_only: true, ..request([item(TRIP)]) };
    until("there is no lease", async || inventory.clone().enquire(local.clone()).await.is_err())
        .await;

    // Both wait for a leader. The tag is the timeout.
    let commands = [60_000, 20].map(|timeout_ms| pb::PipelineCommand {
        tag: timeout_ms,
        timeout_ms,
        command: Some(Command::Enquire(request([item(TRIP)]))),
        ..Default::default()
    });
    let message = tokio_stream::once(pb::PipelineRequest { commands: commands.into() });
    let mut stream = inventory.pipeline(message).await.unwrap().into_inner();
    let mut failures = Vec::new();
    while let Some(message) = stream.message().await.unwrap() {
        for reply in message.replies {
            let Some(Reply::Problem(problem)) = reply.reply else { panic!("{}", reply.tag) };
            failures.push((reply.tag, problem.code()));
        }
    }
    assert_eq!(failures, [(20, Code::DeadlineExceeded), (60_000, Code::NotLeader)]);
    cluster.stop().await;
}
