//! Runs that stop half way, or meet each other.

use std::sync::atomic::{AtomicUsize, Ordering};

use actors::ids::{HoldId, TripId};
use actors::seat_map::codec::{Layouts, encode_command};
use proto::pb::{self, Code, LeftReason, Problem};
use seatgrid_node::simulation::coordinator::{self, Call, Trips};
use seatgrid_node::simulation::new_exchange;
use testkit::{eventually, until};

use super::{Railway, onto, outcomes, seats, singles};
use crate::calls::{Bundles, id};
use crate::exchanges::exchange_of;
use crate::support::Cluster;

/// A coordinator's node that stops after a number of commands.
struct Stopping<'a> {
    cluster: &'a Cluster,
    commands: usize,
    sent: AtomicUsize,
}

impl Trips for Stopping<'_> {
    async fn call(
        &self,
        trip: &TripId,
        bundle: HoldId,
        call: Call,
    ) -> Result<pb::RunPartResponse, Problem> {
        let Self { cluster, commands, sent } = self;
        let bundle_id = bundle.as_bytes().to_vec().into();
        let mut request =
            pb::RunPartRequest { trip_id: trip.to_string(), bundle_id, ..Default::default() };
        if let Call::Run { command, .. } = call {
            if sent.fetch_add(1, Ordering::Relaxed) >= *commands {
                return Err(Problem::new(Code::UnknownOutcome, "the node has stopped"));
            }
            request.command = encode_command(&command, Layouts::ByDigest).into();
        }
        rpc!(cluster, Parts.run_part, request)
    }
}

impl Railway {
    /// Begins to move a booking from `a` to a seat of `b`. Returns whether that has ended.
    async fn abandon_move(&self, booking: u128, seat: &str, commands: usize) -> bool {
        let request = exchange_of(100 + booking, ("a", booking), ("b", &[seat]));
        let node = Stopping { cluster: &self.cluster, commands, sent: AtomicUsize::new(0) };
        coordinator::exchange(&node, new_exchange(request, false, true).unwrap(), true)
            .await
            .is_ok()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_holds_of_a_stopped_run_cost_nobody_a_place_and_the_waitlist_comes_last() {
    let railway = Railway::start().await;
    let Railway { cluster, .. } = &railway;
    railway.strand("a", seats(8), singles(8)).await;
    railway.open("b", 60, seats(8)).await;
    // Each exchange stops one command later, and the last one is complete.
    for booking in 1..=8 {
        let has_ended =
            railway.abandon_move(booking, &format!("S{booking}"), booking as usize).await;
        assert!(has_ended || booking < 8, "an exchange has more commands than are tested");
    }
    let join = pb::JoinWaitlistRequest {
        trip_id: "b".into(),
        hold_id: id(200),
        quantity: 1,
        ..Default::default()
    };
    rpc!(cluster, Waitlist.join_waitlist, join).unwrap();

    let dry_run = pb::RebookRequest { dry_run: true, ..onto("a", &["b"]) };
    let plan = railway.try_rebook(dry_run).await.unwrap();
    assert_eq!(outcomes(&plan)[..2], [Ok("b"); 2]);
    let response = railway.rebook("a", &["b"]).await;
    assert!(outcomes(&response).iter().all(Result::is_ok), "{response:?}");
    assert_eq!(railway.assert_moved("a", &["b"], 8).await, 8);
    let list = pb::ListWaitlistRequest { trip_id: "b".into(), ..Default::default() };
    assert_eq!(rpc!(cluster, Waitlist.list_waitlist, list).unwrap().length, 1);
    railway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_run_whose_node_is_killed_is_completed_by_another() {
    let mut cluster = Cluster::prepare(3);
    cluster.start_killable_node(1).await;
    cluster.start_node(2).await;
    cluster.start_node(3).await;
    cluster.wait_until_led().await;
    let mut railway = Railway::on(cluster);
    let targets = ["b", "c"];
    railway.strand("a", seats(160), singles(160)).await;
    railway.open("b", 60, seats(80)).await;
    railway.open("c", 120, seats(80)).await;

    let mut bundles = Bundles::new(railway.cluster.channel(1).await);
    let first = tokio::spawn(async move { bundles.rebook(onto("a", &targets)).await });
    let has_begun = async || first.is_finished() || !railway.holds("b").await.is_empty();
    until("the first places are taken", has_begun).await;
    railway.cluster.kill_node(1);
    first.abort();
    railway.cluster.wait_until_led().await;

    railway.rebook_until_empty("a", &targets).await;
    assert_eq!(railway.assert_moved("a", &targets, 160).await, 160);
    railway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_runs_at_once_move_each_booking_once() {
    let railway = Railway::start().await;
    railway.strand("a", seats(40), singles(40)).await;
    railway.open("b", 60, seats(40)).await;
    railway.open("c", 120, seats(40)).await;
    tokio::join!(railway.rebook("a", &["b"]), railway.rebook("a", &["b", "c"]));
    railway.rebook_until_empty("a", &["b", "c"]).await;
    assert_eq!(railway.assert_moved("a", &["b", "c"], 40).await, 40);
    railway.stop().await;
}

impl Railway {
    async fn rebook_until_empty(&self, source: &str, targets: &[&str]) {
        for _ in 0..10 {
            let response = self.rebook(source, targets).await;
            if response.bookings.is_empty() {
                return;
            }
            assert!(!outcomes(&response).contains(&Err(LeftReason::NoRoom)), "{response:?}");
        }
        panic!("bookings keep being left");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_pause_that_is_not_renewed_ends_by_itself() {
    let railway = Railway::start().await;
    let Railway { cluster, .. } = &railway;
    railway.open("b", 60, seats(2)).await;
    cluster.hold("b", 1, "S1").await.unwrap();
    let pause = pb::SetSalesPauseRequest { trip_id: "b".into(), owner: 7, duration_ms: 1_000 };
    rpc!(cluster, Parts.set_sales_pause, pause).unwrap();
    eventually("the sale resumes", async || {
        let held = cluster.hold("b", 2, "S2").await;
        held.inspect_err(|why| assert_eq!(why.code(), Code::Overloaded)).ok()
    })
    .await;
    let before = railway.lookup("b", &id(1)).await.granted_at_ms;
    assert!(railway.lookup("b", &id(2)).await.granted_at_ms >= before + 1_000);
    railway.stop().await;
}
