//! Client behaviour against an overloaded node.

use std::sync::Arc;

use seatgrid_client_sdk::ids::{ShardId, TripId};
use seatgrid_client_sdk::pb::pipeline_command::Command;
use seatgrid_client_sdk::pb::pipeline_reply::Reply;
use seatgrid_client_sdk::pb::{Code, HoldRequest, PipelineCommand, Problem, ReleaseRequest};
use seatgrid_client_sdk::{Answer, Client, Completion, Lane, Options, new_hold_id};

use crate::clock;
use crate::fake;
use crate::fake::{problem, yes};

/// The size of a burst that completes within a few throttle intervals.
const CROWD: u64 = 2_000;

fn hold() -> Command {
    let hold_id = new_hold_id().as_bytes().to_vec().into();
    Command::Hold(HoldRequest { trip_id: "trip-1".into(), hold_id, ..Default::default() })
}

fn release() -> Command {
    let hold_id = new_hold_id().as_bytes().to_vec().into();
    Command::Release(ReleaseRequest { trip_id: "trip-1".into(), hold_id, ..Default::default() })
}

/// Connects to a node that rejects all holds with `OVERLOADED` and accepts releases.
async fn overloaded() -> (fake::Node, Client, ShardId) {
    let node = fake::single(Arc::new(|command: &PipelineCommand| match &command.command {
        Some(Command::Hold(_)) => problem(command, Problem::new(Code::Overloaded, "too much")),
        _ => yes(command),
    }))
    .await;
    let options = Options { streams_per_node: 1, ..Options::default() };
    let client = Client::connect([&node.endpoint], options).await.unwrap();
    let shard = client.shard_of(&TripId::new("trip-1").unwrap());
    (node, client, shard)
}

/// Submits `count` commands and collects their completions.
async fn crowd(
    lane: &mut Lane,
    shard: ShardId,
    count: u64,
    command: fn() -> Command,
) -> Vec<Completion> {
    let mut done = Vec::new();
    for token in 0..count {
        lane.submit(shard, &command(), token).await;
    }
    while lane.in_flight() > 0 {
        lane.completed(&mut done).await;
    }
    assert_eq!(done.len() as u64, count);
    done
}

#[tokio::test(start_paused = true)]
async fn holds_are_throttled_after_an_overload_reply() {
    clock::start();
    let (node, client, shard) = overloaded().await;
    let mut lane = client.lane();
    crowd(&mut lane, shard, 1, hold).await;
    let answers = crowd(&mut lane, shard, CROWD, hold).await;
    assert!(node.commands() < CROWD as usize / 10, "{} reached the node", node.commands());
    for Completion { outcome, .. } in answers {
        assert_eq!(outcome.map(|answer| answer.refusal()), Ok(Some(Code::Overloaded)));
    }
}

#[tokio::test(start_paused = true)]
async fn releases_are_never_throttled() {
    clock::start();
    let (node, client, shard) = overloaded().await;
    let mut lane = client.lane();
    crowd(&mut lane, shard, 1, hold).await;
    let answers = crowd(&mut lane, shard, CROWD, release).await;
    assert_eq!(node.commands() as u64, 1 + CROWD);
    let released = |c: &Completion| matches!(c.outcome, Ok(Answer::Reply(Reply::Released(_))));
    assert!(answers.iter().all(released));
}

#[tokio::test(start_paused = true)]
async fn list_trips_retries_on_overload() {
    clock::start();
    let (node, client, _) = overloaded().await;
    node.refuse_lists(2);
    assert_eq!(client.list_trips("", 10).await.unwrap().len(), 10);
}
