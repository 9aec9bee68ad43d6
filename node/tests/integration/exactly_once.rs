//! Replays report the present state, and survive load.

use std::time::Duration;

use proto::pb::{self, Code, HoldState};
use testkit::until;

use crate::calls::{TRIP, id, names};
use crate::support::{Cluster, hold_request};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replay_has_the_first_answer_and_the_present_state() {
    let cluster = Cluster::start().await.with_coach().await;
    let held = cluster.hold(TRIP, 1, "1A").await.unwrap();
    let confirmed = cluster.confirm(TRIP, 1).await.unwrap();
    assert_eq!(
        (held.state(), confirmed.state(), confirmed.replayed),
        (HoldState::Held, HoldState::Confirmed, false)
    );
    assert_eq!(
        cluster.confirm(TRIP, 1).await.unwrap(),
        pb::ConfirmResponse { replayed: true, ..confirmed.clone() }
    );

    rpc!(cluster, Inventory.cancel, request!(CancelRequest { hold_id: id(1) })).unwrap();
    cluster.book(2, &["1A"]).await;
    let replayed = true;
    let superseded = true;
    let state = HoldState::Cancelled.into();
    assert_eq!(
        cluster.confirm(TRIP, 1).await.unwrap(),
        pb::ConfirmResponse { replayed, superseded, state, ..confirmed }
    );
    assert_eq!(
        cluster.hold(TRIP, 1, "1A").await.unwrap(),
        pb::HoldResponse { replayed, superseded, state, ..held }
    );
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn commands_without_an_id_differ_by_their_arguments() {
    let cluster = Cluster::start().await.with_coach().await;
    let cancel = async |hold, seats: &[&str], quantity| {
        let request = request!(CancelRequest { hold_id: id(hold), seats: names(seats), quantity });
        let reply = rpc!(cluster, Inventory.cancel, request).unwrap();
        (reply.left, reply.replayed)
    };
    cluster.book(1, &["5A", "5B", "5C"]).await;
    assert_eq!(cancel(1, &["5A"], 0).await, (2, false));
    assert_eq!(cancel(1, &["5B"], 0).await, (1, false));
    assert_eq!(cancel(1, &[], 0).await, (0, false));
    cluster.book_standing(2, 4).await;
    assert_eq!(cancel(2, &[], 0).await, (0, false));
    assert_eq!(cancel(2, &[], 0).await, (0, true));

    let release = &request!(ReleaseRequest { hold_id: id(3) });
    let early = cluster.call(|mut client| async move {
        let mut request = tonic::Request::new(release.clone());
        proto::metadata::mark_resent(request.metadata_mut());
        client.release(request).await
    });
    assert_eq!(early.await.unwrap_err().code(), Code::UnknownHold);
    cluster.hold(TRIP, 3, "1A").await.unwrap();
    assert_eq!(rpc!(cluster, Inventory.release, *release).unwrap().state(), HoldState::Released);
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cancel_by_quantity_needs_an_id() {
    let cluster = Cluster::start().await.with_coach().await;
    cluster.book_standing(1, 4).await;
    let without_id = request!(CancelRequest { hold_id: id(1), quantity: 1 });
    let refused = rpc!(cluster, Inventory.cancel, without_id).unwrap_err();
    assert_eq!((refused.code(), &*refused.field), (Code::InvalidArgument, "command_id"));
    for (command, left, replayed) in [(100, 3, false), (100, 3, true), (101, 2, false)] {
        let cancel =
            request!(CancelRequest { hold_id: id(1), command_id: id(command), quantity: 1 });
        let reply = rpc!(cluster, Inventory.cancel, cancel).unwrap();
        assert_eq!((reply.left, reply.replayed), (left, replayed));
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn spilled_records_answer_retries_after_a_restart_and_on_a_new_replica() {
    let mut cluster = Cluster::with_settings("[memory]\nremember_mib = 1").await.with_coach().await;
    cluster.book_standing(1, 4).await;
    let cancel = request!(CancelRequest { hold_id: id(1), command_id: id(100), quantity: 1 });
    rpc!(cluster, Inventory.cancel, cancel).unwrap();
    cluster.hold(TRIP, 2, "2A").await.unwrap();
    rpc!(cluster, Inventory.release, request!(ReleaseRequest { hold_id: id(2) })).unwrap();
    rpc!(cluster, Inventory.hold, pb::HoldRequest { ttl_ms: 1_000, ..hold_request(TRIP, 3, "3A") })
        .unwrap();
    until("expiry", async || cluster.lookup(3).await.state() == HoldState::Expired).await;

    // Lists show only the ended holds that are in memory.
    let expired = request!(ListHoldsRequest { states: vec![HoldState::Expired.into()] });
    until("a spill", async || {
        cluster.churn().await;
        rpc!(cluster, Management.list_holds, expired).unwrap().holds.is_empty()
    })
    .await;
    cluster.wipe(3).await;
    cluster.restart(Duration::ZERO).await;

    let again = rpc!(cluster, Inventory.cancel, cancel).unwrap();
    assert_eq!((again.left, again.replayed, cluster.lookup(1).await.quantity), (3, true, 3));
    assert_eq!(cluster.hold(TRIP, 2, "2A").await.unwrap().state(), HoldState::Released);
    let late = request!(ConfirmRequest { hold_id: id(3), late: pb::LatePolicy::Reacquire.into() });
    assert!(rpc!(cluster, Inventory.confirm, late).unwrap().reacquired);
    cluster.audit().await;
    cluster.stop().await;
}
