//! The retry policy on a paused clock, against scripted attempts.

use std::future::pending;
use std::time::Duration;

use proto::methods::Method;
use proto::pb::{GetTopologyResponse, GroupAction, LeaderHint, NodeInfo, ShardInfo};
use tokio::time::sleep;

use super::attempt::Failure;
use super::*;
use crate::health::Health;
use crate::pipeline::Lost;

const SHARD: ShardId = ShardId::new(0);

struct ScriptedNode(Health);

impl Member for ScriptedNode {
    type Setting = ();

    fn open(_: &str, (): &()) -> Result<Self, Error> {
        Ok(Self(Health::new(&Options::default())))
    }

    fn health(&self) -> &Health {
        &self.0
    }

    async fn view(&self) -> Result<GetTopologyResponse, Error> {
        pending().await
    }
}

/// What becomes of one attempt, and after how many milliseconds.
type Fate = (u64, Result<(), Failure>);

const GRANTED: Fate = (0, Ok(()));
const SILENT: Fate = (3_600_000, Ok(()));
const BROKEN: Fate = (0, Err(Failure::Lost(Lost::Broken)));

fn refused(code: Code) -> Fate {
    (0, Err(Problem::new(code, "refused").into()))
}

/// A client without backoff, so that times are exact.
fn client() -> Arc<Shared<ScriptedNode>> {
    client_with_backoff(0)
}

/// Knows two nodes, of which the first leads.
fn client_with_backoff(backoff_us: u64) -> Arc<Shared<ScriptedNode>> {
    let shared = Shared::new(&["n1".into()], (), Options::default(), move || backoff_us).unwrap();
    let node = |node_id| NodeInfo { node_id, endpoint: format!("n{node_id}") };
    let view = GetTopologyResponse {
        cluster_id: "own".into(),
        shard_count: 1,
        nodes: vec![node(1), node(2)],
        shards: vec![ShardInfo { leader: 1, ..Default::default() }],
        ..Default::default()
    };
    shared.topology.accept(&shared.topology.seeds()[0], &view).unwrap();
    shared
}

#[derive(Debug)]
struct Trace {
    /// When each attempt was sent, in milliseconds, and whether it was marked as resent.
    attempts: Vec<(u128, bool)>,
    ended_ms: u128,
    result: Result<(), Error>,
}

impl Trace {
    fn code(&self) -> Option<Code> {
        self.result.as_ref().err().map(Error::code)
    }
}

/// Runs a call. Panics if it makes more attempts than there are `fates`.
async fn run(shared: &Shared<ScriptedNode>, call: Call, fates: &[Fate]) -> Trace {
    let started = Instant::now();
    let mut attempts = Vec::new();
    let send = |attempt: Attempt<ScriptedNode>| {
        let (after_ms, result) = fates[attempts.len()].clone();
        attempts.push((started.elapsed().as_millis(), attempt.resent));
        let mut reply = sleep(Duration::from_millis(after_ms)).map(|()| result).boxed();
        async move {
            match tokio::time::timeout_at(attempt.overdue_at, &mut reply).await {
                Ok(result) => Progress::Done(result),
                Err(_) => Progress::Overdue { is_silent: true, reply },
            }
        }
    };
    let result = shared.attempts(call, send).await;
    Trace { attempts, ended_ms: started.elapsed().as_millis(), result }
}

async fn cancel(fates: &[Fate]) -> Trace {
    run(&client(), Call::to(Method::Cancel, SHARD), fates).await
}

#[tokio::test(start_paused = true)]
async fn the_hedge_delay_doubles_up_to_the_attempt_timeout() {
    let trace = cancel(&[SILENT; 8]).await;
    let times = Vec::from_iter(trace.attempts.iter().map(|(at, _)| *at));
    assert_eq!(times, [0, 100, 300, 700, 1_500, 2_500, 3_500, 4_500]);
    assert_eq!((trace.code(), trace.ended_ms), (Some(Code::UnknownOutcome), 5_000));
}

#[tokio::test(start_paused = true)]
async fn a_delayed_attempt_decides_after_two_refusals_that_are_not_final() {
    let refusal = || refused(Code::HoldNotConfirmed);
    let trace = cancel(&[(3_000, Ok(())), refusal(), refusal()]).await;
    assert_eq!(trace.attempts, [(0, false), (100, true), (100, true)]);
    assert_eq!((trace.code(), trace.ended_ms), (None, 3_000));

    let trace = cancel(&[SILENT, refusal(), refusal()]).await;
    assert_eq!((trace.code(), trace.ended_ms), (Some(Code::UnknownOutcome), 5_000));
}

#[tokio::test(start_paused = true)]
async fn a_lost_attempt_turns_a_refusal_into_an_unknown_outcome_at_once() {
    let refusal = || refused(Code::TripNotFound);
    let trace = cancel(&[BROKEN, refusal(), refusal()]).await;
    assert_eq!((trace.attempts.len(), trace.ended_ms), (3, 0));
    let message =
        "the outcome is unknown: refused; an earlier attempt got no reply and can still run";
    assert_eq!(trace.result.unwrap_err().to_string(), message);
}

#[tokio::test(start_paused = true)]
async fn a_replayed_refusal_is_final() {
    let replayed = Problem { replayed: true, ..Problem::new(Code::SeatTaken, "") };
    let trace = cancel(&[SILENT, refused(Code::SeatTaken), (0, Err(replayed.into()))]).await;
    assert_eq!((trace.code(), trace.ended_ms), (Some(Code::SeatTaken), 100));
    assert!(trace.result.unwrap_err().is_final());
}

#[tokio::test(start_paused = true)]
async fn asking_for_a_final_refusal_marks_the_first_attempt_but_loses_none() {
    let call = Call::to(Method::Hold, SHARD).with_final_refusal(true);
    let trace = run(&client(), call, &[refused(Code::TripNotFound)]).await;
    assert_eq!(trace.attempts, [(0, true)]);
    assert_eq!(trace.code(), Some(Code::TripNotFound));
    assert!(!trace.result.unwrap_err().is_final());
}

#[tokio::test(start_paused = true)]
async fn a_call_without_an_id_or_precondition_is_repeated_only_if_it_did_not_execute() {
    let reset = || Call::to_group(GroupAction::Reset, SHARD);
    let not_sent = (0, Err(Failure::Lost(Lost::NotSent)));
    let fates = [not_sent, refused(Code::NotLeader), refused(Code::Overloaded), GRANTED];
    let trace = run(&client(), reset(), &fates).await;
    assert_eq!((trace.code(), trace.attempts), (None, vec![(0, false); 4]));

    for lost in [BROKEN, refused(Code::UnknownOutcome), refused(Code::DeadlineExceeded)] {
        let trace = run(&client(), reset(), &[lost]).await;
        assert_eq!((trace.code(), trace.ended_ms), (Some(Code::UnknownOutcome), 0));
    }
    let commit = Call::to_group(GroupAction::Commit, SHARD);
    assert_eq!(run(&client(), commit, &[BROKEN, GRANTED]).await.code(), None);
}

#[tokio::test(start_paused = true)]
async fn such_a_call_does_not_go_to_a_new_leader_while_its_attempt_is_open() {
    let shared = client();
    let elect = async {
        sleep(Duration::from_secs(2)).await;
        assert!(shared.topology.learn(&LeaderHint { shard: 0, node_id: 2, endpoint: "n2".into() }));
    };
    let fates = [SILENT];
    let (trace, ()) = tokio::join!(run(&shared, Call::to(Method::SetSeason, SHARD), &fates), elect);
    assert_eq!((trace.code(), trace.ended_ms), (Some(Code::UnknownOutcome), 5_000));
}

#[tokio::test(start_paused = true)]
async fn each_address_of_another_cluster_gets_one_call_and_the_error_names_both_clusters() {
    let problem = Problem::new(Code::Unavailable, "this node belongs to cluster `other`");
    let foreign = (0, Err(Problem { other_cluster: true, ..problem }.into()));
    let call = Call::to(Method::Cancel, SHARD);
    let trace = run(&client_with_backoff(10_000), call, &[foreign.clone(), foreign]).await;
    assert_eq!(trace.attempts, [(0, false); 2]);
    let Err(Error::Unavailable { message }) = trace.result else { panic!("{trace:?}") };
    let sentence = "cluster is `own`, but n1 answered: this node belongs to cluster `other`";
    assert!(message.contains(sentence), "{message}");
}

#[tokio::test(start_paused = true)]
async fn a_call_with_its_own_deadline_outlasts_that_of_the_client() {
    let call = || Call::to(Method::Rebook, SHARD).with_deadline(Duration::from_secs(60));
    let trace = run(&client(), call(), &[(20_000, Ok(()))]).await;
    assert_eq!((trace.code(), trace.ended_ms), (None, 20_000));

    let trace = run(&client(), call(), &[SILENT]).await;
    assert_eq!((trace.code(), trace.ended_ms), (Some(Code::UnknownOutcome), 60_000));
}
