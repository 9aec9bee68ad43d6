//! Revisions, invalid patches, and what cluster version 7 refuses.

use std::time::Duration;

use seatgrid_client_sdk::ids::BuyerId;
use seatgrid_client_sdk::pb::{self, Code, HoldState, Problem};
use seatgrid_client_sdk::{
    Batch, BeginPayment, Cancel, CancelWith, Confirm, Error, Extend, Hold, Release, Swap, Transfer,
    UpdateTrip, new_command_id,
};
use seatgrid_node::StartOptions;
use testkit::until;

use super::{Train, legs, swap_to};
use crate::calls::{Inventory, Management, TRIP, id};
use crate::support::Cluster;

const MINUTE: Duration = Duration::from_secs(60);

#[track_caller]
fn assert_outdated<T: std::fmt::Debug>(result: Result<T, Error>) {
    assert_eq!(result.unwrap_err().code(), Code::VersionMismatch);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn of_two_copies_of_a_booking_only_one_cancels_a_seat() {
    let cluster = Cluster::start().await;
    let train = Train::open_latest(&cluster, 3).await;
    let Train { client, id } = &train;
    let booking = train.book(&["1", "2", "3"], 0, 3).await;
    let read = train.lookup(booking).await;

    let first = Cancel::seats(id, booking, ["1"]).as_read(&read);
    client.cancel(first.clone()).await.unwrap();
    assert_outdated(client.cancel(Cancel::seats(id, booking, ["2"]).as_read(&read)).await);
    assert_outdated(client.cancel(CancelWith::try_from(&read).unwrap()).await);
    assert!(client.send(first).await.unwrap().replayed);
    train.assert_seated(booking, &["2", "3"]).await;

    // The whole cancel has the same derived id as the one that was refused.
    client.cancel(CancelWith::try_from(&train.lookup(booking).await).unwrap()).await.unwrap();
    assert_eq!(train.lookup(booking).await.state(), HoldState::Cancelled);
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_command_on_a_hold_checks_its_revision() {
    let cluster = Cluster::start().await;
    let train = Train::open_latest(&cluster, 3).await;
    let Train { client, id } = &train;
    let hold = client.hold(Hold::seats(id, ["1"])).await.unwrap().hold;
    let revision = async || train.lookup(hold).await.revision;
    let old = revision().await;
    client.swap_with(Swap::new(id, hold, ["1"], ["2"]).if_revision(old)).await.unwrap();

    let confirm = Confirm::new(id, hold);
    assert_outdated(client.extend_if(Extend::new(id, hold, MINUTE).if_revision(old)).await);
    assert_outdated(client.begin_payment_if(BeginPayment::new(id, hold).if_revision(old)).await);
    assert_outdated(client.confirm_if(confirm.clone().if_revision(old)).await);
    assert_outdated(client.release_if(Release::new(id, hold).if_revision(old)).await);
    assert_outdated(client.swap_with(Swap::new(id, hold, ["2"], ["3"]).if_revision(old)).await);
    let batch = Batch::new(id).hold(Hold::seats(id, ["3"]));
    assert_outdated(client.batch(batch.confirm_if(confirm.clone().if_revision(old))).await);
    assert_eq!(train.read().await.totals.unwrap().held, 1);
    let hold_id = hold.as_bytes().to_vec().into();
    let unary =
        rpc!(cluster, Inventory.release, request!(ReleaseRequest { hold_id, if_revision: old }));
    assert_eq!(unary.unwrap_err().code(), Code::VersionMismatch);

    client
        .extend_if(Extend::new(id, hold, 20 * MINUTE).if_revision(revision().await))
        .await
        .unwrap();
    client
        .begin_payment_if(BeginPayment::new(id, hold).if_revision(revision().await))
        .await
        .unwrap();
    let paying = revision().await;
    client.confirm_if(confirm.clone().if_revision(paying)).await.unwrap();
    assert!(client.send(confirm.if_revision(paying)).await.unwrap().replayed);
    let transfer = || Transfer::new(id, hold, BuyerId::new("bo").unwrap());
    assert_outdated(client.transfer(transfer().if_revision(paying)).await);
    client.transfer(transfer().if_revision(revision().await)).await.unwrap();
    cluster.audit().await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_final_refusal_of_an_old_revision_does_not_bar_the_present_one() {
    let cluster = Cluster::start().await;
    let (train, [first, second]) = Train::overbooked(&cluster).await;
    let read = train.lookup(second).await;
    train.cancel(first).await;

    // A retry is marked in the same way, and its refusal is stored too.
    let client = train.client.clone().with_final_refusal(true);
    assert_outdated(client.cancel(CancelWith::try_from(&read).unwrap()).await);
    client.cancel(CancelWith::try_from(&train.lookup(second).await).unwrap()).await.unwrap();
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_invalid_patch_names_its_field() {
    let cluster = Cluster::start().await;
    let train = Train::open_latest(&cluster, 1).await;
    let none = pb::TripUpdate::default;
    let seat = || pb::NewBlock::of_seats(["1"]);
    let platform = pb::StopPatch { platform: Some("4\n".into()), ..pb::StopPatch::of("Ash") };
    for (update, field) in [
        (none().with_stop_patch(platform), "stop_patches[0].platform"),
        (none().with_stop_patch(pb::StopPatch::of("A\0")), "stop_patches[0].stop"),
        (none().with_stop_patch(pb::StopPatch::default()), "stop_patches[0].stop"),
        (none().with_block(pb::NewBlock { reason: "\x1b[2J".into(), ..seat() }), "block.reason"),
        (none().with_block(pb::NewBlock { legs: legs(2, 0), ..seat() }), "block.legs"),
        (none().with_block(pb::NewBlock::of_zone("De\tck", 1)), "block.zone"),
        (pb::TripUpdate { unblock: vec!["short".into()], ..none() }, "unblock[0]"),
        (none().with_other_zone("\r", "Deck"), "other_zones[0].old_zone"),
        (none().with_other_zone("Standard", ""), "other_zones[0].new_zone"),
    ] {
        let request = request!(UpdateTripRequest { command_id: id(1), update: Some(update) });
        assert_eq!(rpc!(cluster, Management.update_trip, request).unwrap_err().field, field);
    }
    for (update, code) in [
        (none().with_stop_patch(pb::StopPatch::of("Elm")), Code::InvalidArgument),
        (none().with_block(pb::NewBlock::default()), Code::InvalidArgument),
        (none().with_block(pb::NewBlock::of_seats(["9"])), Code::UnknownSeat),
        (none().with_block(pb::NewBlock { legs: legs(0, 9), ..seat() }), Code::InvalidLegs),
        (none().with_unblock(new_command_id()), Code::UnknownBlock),
        (none().with_other_zone("", "Roof"), Code::UnknownZone),
    ] {
        let refused = train.client.update_trip(UpdateTrip::new(&train.id, update.clone())).await;
        assert_eq!(refused.unwrap_err().code(), code, "{update:?}");
    }
    cluster.stop().await;
}

/// Repeats a call, because an election can cause other errors first.
macro_rules! assert_needs_version_8 {
    ($cluster:ident, $service:ident.$method:ident, $request:expr) => {
        let request = $request;
        until(stringify!($method), async || {
            let mut node = $service::new($cluster.channel(1).await);
            let problem = Problem::from_status(&node.$method(request.clone()).await.unwrap_err());
            problem.code() == Code::Unavailable && problem.message.contains("needs cluster version")
        })
        .await;
    };
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cluster_version_7_refuses_the_new_fields_and_its_shortened_rides_convert() {
    let mut options = StartOptions::default();
    options.max_cluster_version = Some(7);
    let mut cluster = Cluster::with_options("", options).await;
    let train = Train::open(&cluster, 2).await;
    let booking = train.book(&["2"], 0, 3).await;
    let before = train.read().await.version;
    assert_eq!(train.lookup(booking).await.revision, 0);

    let none = pb::TripUpdate::default;
    for (mut update, displace) in [
        (swap_to(1), true),
        (none().with_stop_patch(pb::StopPatch::of("Ash")), false),
        (none().with_block(pb::NewBlock::of_seats(["1"])), false),
        (none().with_unblock(new_command_id()), false),
        (none().with_other_zone("", "Deck"), false),
        (none().with_suspension(pb::Suspension::new("staff", "doubts")), false),
        (none().with_resume("staff"), false),
    ] {
        update.guard_rules();
        let update = Some(update);
        if !displace {
            let preview = request!(PreviewUpdateRequest { update: update.clone() });
            assert_needs_version_8!(cluster, Management.preview_update, preview);
        }
        let request = request!(UpdateTripRequest { command_id: id(1), update, displace });
        assert_needs_version_8!(cluster, Management.update_trip, request);
    }
    let suspensions = vec![pb::Suspension::new("import", "doubts")];
    let mut open = pb::OpenTripRequest { suspensions, ..crate::calls::coach("suspended") };
    open.guard_suspensions();
    assert_needs_version_8!(cluster, Inventory.open_trip, open);
    let cancel = request!(CancelTripRequest { command_id: id(2) });
    assert_needs_version_8!(cluster, Management.displace_trip, cancel.clone());
    assert_needs_version_8!(
        cluster,
        Management.cancel_trip,
        pb::CancelTripRequest { ran: true, ..cancel }
    );
    let hold_id = booking.as_bytes().to_vec().into();
    let guarded = request!(CancelRequest { hold_id, if_revision: 1 });
    assert_needs_version_8!(cluster, Inventory.cancel, guarded.clone());
    let command = Some(pb::pipeline_command::Command::Cancel(guarded));
    let commands = vec![pb::PipelineCommand { command, ..Default::default() }];
    assert_needs_version_8!(
        cluster,
        Inventory.batch,
        request!(BatchRequest { command_id: id(3), commands })
    );
    assert_eq!(train.read().await.version, before);

    let stops = train.read().await.stops[..3].to_vec();
    let shorten = pb::TripUpdate { stops, shorten_rides: true, ..none() };
    train.client.update_trip(UpdateTrip::new(&train.id, shorten)).await.unwrap();
    cluster.options = StartOptions::default();
    cluster.restart(Duration::ZERO).await;
    train.await_latest().await;
    let found = train.lookup(booking).await;
    let ride = found.ride.as_ref().unwrap();
    assert_eq!((&*ride.to_stop, ride.legs, ride.shortened), ("Dale", legs(0, 2), true));
    train.client.cancel(CancelWith::try_from(&found).unwrap()).await.unwrap();
    cluster.audit().await;
    cluster.stop().await;
}
