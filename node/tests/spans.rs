//! A hold can be traced end to end by its id and the span names.

#![allow(clippy::unwrap_used)]

mod support;

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::{Arc, Mutex};

use proto::ids::TripId;
use proto::spans::{ALL, LOG_PROPOSE, NODE_HOLD, SEAT_MAP_HOLD, SHARD_APPLY, TARGET, TRIP_ADMIT};
use seatgrid_client_sdk::{Client, Error, Held, Hold, Options};
use support::Cluster;
use testkit::{DEADLINE, Poller};
use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id};
use tracing::{Level, Subscriber};
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::{Context, Layer, SubscriberExt as _};

/// A span's name and fields at creation.
#[derive(Clone, Debug, Default)]
struct RecordedSpan {
    name: &'static str,
    fields: BTreeMap<&'static str, String>,
}

impl Visit for RecordedSpan {
    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        self.fields.insert(field.name(), format!("{value:?}"));
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.fields.insert(field.name(), value.to_owned());
    }
}

impl RecordedSpan {
    fn is(&self, field: &str, value: &str) -> bool {
        self.fields.get(field).is_some_and(|found| found == value)
    }
}

/// All recorded spans, in order.
#[derive(Clone, Default)]
struct Record(Arc<Mutex<Vec<RecordedSpan>>>);

impl<S: Subscriber> Layer<S> for Record {
    fn on_new_span(&self, span: &Attributes<'_>, _: &Id, _: Context<'_, S>) {
        let mut recorded = RecordedSpan { name: span.metadata().name(), ..RecordedSpan::default() };
        span.record(&mut recorded);
        self.0.lock().unwrap().push(recorded);
    }
}

impl Record {
    fn of(&self, hold: &Hold) -> Vec<RecordedSpan> {
        let id = hold.id.to_string();
        self.0.lock().unwrap().iter().filter(|s| s.is("hold", &id)).cloned().collect()
    }

    /// The SDK's and the leader's spans for a hold, without those of followers.
    fn trace(&self, hold: &Hold) -> Vec<RecordedSpan> {
        self.of(hold).into_iter().filter(|recorded| !recorded.is("own", "false")).collect()
    }
}

fn names(trace: &[RecordedSpan]) -> Vec<&'static str> {
    trace.iter().map(|recorded| recorded.name).collect()
}

struct Rig {
    record: Record,
    client: Client,
    trip: TripId,
}

impl Rig {
    /// Repeats until a hold takes a single attempt. Right after an election, a hold may reach a
    /// follower first and produce extra spans.
    async fn hold(&self, seats: impl Iterator<Item = String>) -> (Hold, Result<Held, Error>) {
        let poller = Poller::new(DEADLINE);
        for seat in seats {
            let hold = Hold::seats(&self.trip, [seat]);
            let answer = self.client.hold(hold.clone()).await;
            let trace = self.record.trace(&hold);
            if trace.iter().filter(|recorded| recorded.name == NODE_HOLD).count() == 1 {
                return (hold, answer);
            }
            poller.pause(format!("no hold was answered at once: {trace:?}")).await;
        }
        panic!("there are enough seats");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hold_emits_every_span_in_order_and_a_refusal_skips_the_log() {
    let record = Record::default();
    let only_the_line = Targets::new().with_target(TARGET, Level::TRACE);
    let subscriber = tracing_subscriber::registry().with(only_the_line).with(record.clone());
    tracing::subscriber::set_global_default(subscriber).unwrap();
    let cluster = Cluster::start().await;
    cluster.open("trip", 80).await;
    let client = Client::connect([cluster.endpoint(1)], Options::default()).await.unwrap();
    let rig = Rig { record, client, trip: TripId::new("trip").unwrap() };

    let (hold, answer) = rig.hold((1..=20).map(|row| format!("{row}A"))).await;
    assert!(answer.is_ok(), "{answer:?}");
    let trace = rig.record.trace(&hold);
    assert_eq!(names(&trace), ALL, "{trace:?}");
    assert!(trace[3].is("outcome", "PROPOSE") && trace[7].is("outcome", "OK"), "{trace:?}");
    followers_apply(&rig.record, &hold).await;

    // Only a leader whose lease is confirmed refuses before the log; on a slow machine that may
    // take more than one attempt.
    let poller = Poller::new(DEADLINE);
    loop {
        let taken = hold.seats[0].clone();
        let (hold, answer) = rig.hold(std::iter::repeat(taken)).await;
        assert!(matches!(answer, Err(Error::Refused(_))), "{answer:?}");
        let trace = rig.record.trace(&hold);
        let admitted = trace.iter().find(|recorded| recorded.name == TRIP_ADMIT).unwrap();
        if admitted.is("outcome", "SEAT_TAKEN") {
            let without_log =
                ALL.iter().filter(|name| ![LOG_PROPOSE, SHARD_APPLY, SEAT_MAP_HOLD].contains(name));
            assert_eq!(names(&trace), without_log.copied().collect::<Vec<_>>(), "{trace:?}");
            assert!(trace.last().unwrap().is("outcome", "SEAT_TAKEN"), "{trace:?}");
            break;
        }
        assert_eq!(names(&trace), ALL, "the log decides: {trace:?}");
        poller.pause("the lease is never confirmed").await;
    }
    cluster.stop().await;
}

/// Waits until both followers have applied a hold.
async fn followers_apply(record: &Record, hold: &Hold) {
    let poller = Poller::new(DEADLINE);
    loop {
        let all = record.of(hold);
        let followers: Vec<_> = all.iter().filter(|recorded| recorded.is("own", "false")).collect();
        if followers.len() == 4 {
            let count = |name| followers.iter().filter(|recorded| recorded.name == name).count();
            assert_eq!((count(SHARD_APPLY), count(SEAT_MAP_HOLD)), (2, 2), "{followers:?}");
            return;
        }
        poller.pause(format!("followers do not apply: {followers:?}")).await;
    }
}
