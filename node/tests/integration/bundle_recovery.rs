//! The cluster completes a command whose coordinator has stopped.

use actors::ids::{HoldId, TripId};
use actors::seat_map::codec::{Layouts, encode_command};
use actors::seat_map::{
    BundleAction, BundleStep, Command, CommandBody, IntentKind, Manage, Release,
};
use proto::pb::{self, Code, HoldState};
use testkit::until;

use crate::bundles::{bundle_of, states};
use crate::calls::id;
use crate::support::Cluster;

fn run_part(trip: &str, bundle: u128, body: CommandBody) -> pb::RunPartRequest {
    let command = Command { id: HoldId::from_u128(bundle).unwrap().into(), body };
    let command = encode_command(&command, Layouts::ByDigest).into();
    pb::RunPartRequest {
        trip_id: trip.into(),
        bundle_id: id(bundle),
        command,
        ..Default::default()
    }
}

/// The steps of a confirm, in the order of a coordinator. The last trip leads.
pub(crate) fn confirm_steps(trips: &[String], bundle: u128) -> Vec<pb::RunPartRequest> {
    let (lead, others) = trips.split_last().unwrap();
    let step = |trip: &String, action| {
        let hold = HoldId::from_u128(bundle).unwrap();
        let lead = TripId::new(lead).unwrap();
        run_part(trip, bundle, Manage::Bundle(BundleStep::new(hold, lead, action)).into())
    };
    let pins = [lead].into_iter().chain(others).map(|trip| step(trip, BundleAction::Pin(None)));
    let confirms = others.iter().chain([lead]).map(|trip| step(trip, BundleAction::Confirm));
    pins.chain([step(lead, BundleAction::Commit)]).chain(confirms).collect()
}

impl Cluster {
    /// Holds seat `row`A as bundle `row`, and runs the first steps of its confirm.
    async fn abandon_after(&self, trips: &[String], row: u128, steps: usize) {
        self.hold_bundle(&bundle_of(row, trips, &format!("{row}A"))).await.unwrap();
        for step in &confirm_steps(trips, row)[..steps] {
            rpc!(self, Parts.run_part, *step).unwrap();
        }
    }

    async fn settles(&self, trips: &[String], bundle: u128, state: HoldState) {
        let is_settled = async || states(&self.bundle(&trips[0], bundle).await) == [state; 3];
        until(&format!("bundle {bundle} is {state:?}"), is_settled).await;
    }

    async fn recovered(&self) -> u64 {
        let mut sum = 0;
        for node in self.running() {
            let metrics = self.admin_get(node, "/metrics").await;
            let mut lines = metrics.lines();
            let count = lines.find_map(|it| it.strip_prefix("seatgrid_bundles_recovered_total "));
            sum += count.unwrap().parse::<u64>().unwrap();
        }
        sum
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_confirm_that_stops_after_any_step_is_completed() {
    let (mut cluster, trips) = Cluster::with_trips(3).await;
    for steps in 1..=6 {
        cluster.abandon_after(&trips, steps as u128, steps).await;
    }
    // A part that was released before its pin makes the recovery release the others.
    cluster.abandon_after(&trips, 7, 0).await;
    let trip_id = trips[0].clone();
    let hold_id = id(7);
    rpc!(cluster, Inventory.release, pb::ReleaseRequest { trip_id, hold_id, ..Default::default() })
        .unwrap();
    rpc!(cluster, Parts.run_part, confirm_steps(&trips, 7)[0]).unwrap();
    for bundle in 1..=6 {
        cluster.settles(&trips, bundle, HoldState::Confirmed).await;
    }
    cluster.settles(&trips, 7, HoldState::Released).await;
    until("the recoveries are counted", async || cluster.recovered().await >= 7).await;

    let release = CommandBody::Release(Release { hold: HoldId::from_u128(1).unwrap() });
    let of_another = pb::RunPartRequest { bundle_id: id(2), ..confirm_steps(&trips, 1).remove(0) };
    let garbled = pb::RunPartRequest { command: vec![1, 255].into(), ..of_another.clone() };
    let freeze = run_part(&trips[0], 1, CommandBody::Freeze);
    for request in [run_part(&trips[0], 1, release), freeze, of_another, garbled] {
        let problem = rpc!(cluster, Parts.run_part, request).unwrap_err();
        assert_eq!((problem.code(), problem.field.as_str()), (Code::InvalidArgument, "command"));
    }

    for (bundle, steps) in [(8, 1), (9, 3), (10, 4)] {
        cluster.abandon_after(&trips, bundle, steps).await;
    }
    cluster.wait_until_led().await;
    let leader = cluster.leader_of(&trips[2]).await;
    cluster.stop_node(leader).await;
    for bundle in 8..=10 {
        cluster.settles(&trips, bundle, HoldState::Confirmed).await;
    }
    assert_eq!(cluster.taken(&trips).await, [9; 3]);

    // A cancel that has reached only one part.
    let hold = HoldId::from_u128(1).unwrap();
    let lead = TripId::new(&trips[2]).unwrap();
    let begin = BundleStep::new(hold, lead, BundleAction::Begin(IntentKind::Cancel.into()));
    rpc!(cluster, Parts.run_part, run_part(&trips[1], 1, Manage::Bundle(begin).into())).unwrap();
    cluster.settles(&trips, 1, HoldState::Cancelled).await;
    cluster.audit().await;
    cluster.stop().await;
}
