//! Bundles and seasons with TLS, access control and tenants.

use proto::pb::get_waitlist_entry_response::Status;
use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;
use proto::pb::{self, Code, HoldState};
use testkit::eventually;
use tls::Role;

use super::rig::{Port, Rig, call, client_identity, in_days, open_trip, secure_settings};
use crate::bundle_recovery::confirm_steps;
use crate::bundles::{bundle_of, on_bundle, spread_trips, states};
use crate::calls::{Inventory, id};
use crate::exchanges::exchange_of;
use crate::seasons::{best_ticket, set};
use crate::support::trip_of;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_bundles_only_its_own_trips_and_nodes_recover_them() {
    let rig = Rig::start(3, &secure_settings()).await;
    rig.admin_with_tenants().await;
    let identity = client_identity(&[Role::Booking, Role::InventoryAdmin], Some("a"));
    rig.ca.issue("tenant", &identity, &[], in_days(1)).unwrap();
    let [admin, node] = ["admin", "node-2"].map(|name| rig.channel(1, Port::Client, Some(name)));
    let tenants = [1, 2, 3].map(|id| rig.channel(id, Port::Client, Some("tenant")));
    let own = spread_trips("a:", 2, 2);
    let tenant = &tenants[0];
    let mixed = [own[0].clone(), "b:trip".to_owned()];
    for trip in own.iter().chain(&mixed[1..]) {
        open_trip(admin.clone(), trip).await;
    }

    call!(tenant, Bundles.hold_bundle, bundle_of(1, &own, "1A")).unwrap();
    let pin = confirm_steps(&own, 1).remove(0);
    assert_eq!(call!(admin, Parts.run_part, pin.clone()), Err(Code::PermissionDenied));
    call!(node, Parts.run_part, pin.clone()).unwrap();

    let denied = Some(Code::PermissionDenied);
    assert_eq!(call!(tenant, Bundles.hold_bundle, bundle_of(2, &mixed, "1B")).err(), denied);
    call!(admin, Bundles.hold_bundle, bundle_of(3, &mixed, "1B")).unwrap();
    let get = on_bundle!(GetBundleRequest, own[0], 3);
    let release = on_bundle!(ReleaseBundleRequest, own[0], 3);
    assert_eq!(call!(tenant, Bundles.get_bundle, get.clone()).err(), denied);
    assert_eq!(call!(tenant, Bundles.release_bundle, release.clone()).err(), denied);
    let untouched = call!(admin, Bundles.get_bundle, get.clone()).unwrap().bundle.unwrap();
    assert_eq!(states(&untouched), [HoldState::Held; 2]);

    assert_eq!(call!(tenant, Seasons.set_season, set("a:mixed", &mixed)).err(), denied);
    call!(admin, Seasons.set_season, set("a:mixed", &mixed)).unwrap();
    call!(admin, Seasons.set_season, set("b:season", &mixed[1..])).unwrap();
    assert_eq!(call!(tenant, Seasons.hold_season, best_ticket("a:mixed", 4, 1)).err(), denied);
    call!(tenant, Seasons.set_season, set("a:own", &own)).unwrap();
    let listed = call!(tenant, Seasons.list_seasons, pb::ListSeasonsRequest::default()).unwrap();
    assert_eq!(Vec::from_iter(listed.seasons.iter().map(|it| &it.name)), ["a:own"]);
    for (bundle, tenant) in (5..).zip(&tenants) {
        call!(tenant, Seasons.hold_season, best_ticket("a:own", bundle, 1)).unwrap();
        call!(tenant, Bundles.confirm_bundle, on_bundle!(ConfirmBundleRequest, own[0], bundle))
            .unwrap();
    }

    eventually("the recovery", async || {
        let found = call!(tenant, Bundles.get_bundle, on_bundle!(GetBundleRequest, own[0], 1));
        (states(&found.unwrap().bundle.unwrap()) == [HoldState::Confirmed; 2]).then_some(())
    })
    .await;
    rig.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_neither_sees_nor_changes_a_season_with_a_foreign_trip() {
    let rig = Rig::start(1, &secure_settings()).await;
    rig.admin_with_tenants().await;
    let admin = rig.channel(1, Port::Client, Some("admin"));
    let tenant = rig.tenant_channels("a").remove(0);
    for trip in ["a:1", "a:2", "b:unannounced"] {
        open_trip(admin.clone(), trip).await;
    }
    let mixed = ["a:1", "b:unannounced"].map(str::to_owned);
    let own = &mixed[..1];
    call!(admin, Seasons.set_season, set("a:s", &mixed)).unwrap();
    call!(tenant, Seasons.set_season, set("a:t", own)).unwrap();

    let page = pb::ListSeasonsRequest { page_size: 1, ..Default::default() };
    let listed = call!(tenant, Seasons.list_seasons, page.clone()).unwrap();
    assert_eq!((listed.seasons.len(), &*listed.seasons[0].name), (1, "a:t"));
    let name = || "a:s".to_owned();
    let get = pb::GetSeasonRequest { name: name(), trip_ids: own.to_vec(), ..Default::default() };
    let ticket = pb::HoldSeasonRequest { trip_ids: own.to_vec(), ..best_ticket("a:s", 1, 1) };
    let add =
        pb::AddSeasonTripRequest { name: name(), trip_id: "a:2".into(), ..Default::default() };
    let refusals = [
        call!(tenant, Seasons.get_season, get.clone()).err(),
        call!(tenant, Seasons.hold_season, ticket.clone()).err(),
        call!(tenant, Seasons.set_season, set("a:s", own)).err(),
        call!(tenant, Seasons.add_season_trip, add.clone()).err(),
        call!(tenant, Seasons.delete_season, pb::DeleteSeasonRequest { name: name() }).err(),
    ];
    assert_eq!(refusals, [Some(Code::PermissionDenied); 5]);
    assert_eq!(
        call!(admin, Seasons.get_season, get.clone()).unwrap().season.unwrap().trip_ids,
        mixed
    );

    // The ticket keeps its foreign date when the season has lost it.
    call!(admin, Seasons.hold_season, best_ticket("a:s", 2, 1)).unwrap();
    call!(admin, Bundles.confirm_bundle, on_bundle!(ConfirmBundleRequest, "a:1", 2)).unwrap();
    call!(admin, Seasons.set_season, set("a:s", own)).unwrap();
    let added = call!(tenant, Seasons.add_season_trip, add.clone()).unwrap();
    assert_eq!((added.served, added.unserved.len()), (0, 0));
    assert_eq!(call!(admin, Seasons.add_season_trip, add.clone()).unwrap().served, 1);
    rig.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_read_of_a_tenant_names_a_foreign_lead_trip() {
    let rig = Rig::start(1, &secure_settings()).await;
    let client = rig.admin_with_tenants().await;
    let admin = rig.channel(1, Port::Client, Some("admin"));
    let tenant = rig.tenant_channels("a").remove(0);
    let mixed = ["a:1", "b:unannounced"].map(str::to_owned);
    for trip in &mixed {
        open_trip(admin.clone(), trip).await;
    }
    call!(admin, Bundles.hold_bundle, bundle_of(1, &mixed, "2A")).unwrap();

    let trip_id = || "a:1".to_owned();
    let get = pb::GetHoldRequest { trip_id: trip_id(), hold_id: id(1), ..Default::default() };
    let list = pb::ListHoldsRequest { trip_id: trip_id(), ..Default::default() };
    let search = pb::ListHoldsRequest { trip_prefix: "a:".into(), ..Default::default() };
    let entry =
        pb::GetWaitlistEntryRequest { trip_id: trip_id(), hold_id: id(1), ..Default::default() };
    let update = Some(pb::TripUpdate { layout: trip_of("a:1", 4).layout, ..Default::default() });
    let preview = pb::PreviewUpdateRequest { trip_id: trip_id(), update, ..Default::default() };
    let shard = client.shard_of(&"a:1".parse().unwrap()).get();
    let feed = pb::ReadFeedRequest { shard, ..Default::default() };
    let command = Some(Command::GetHold(get.clone()));
    let commands = vec![pb::PipelineCommand { command, ..Default::default() }];
    for (channel, expected) in [(admin, "b:unannounced"), (tenant, "")] {
        let message = tokio_stream::once(pb::PipelineRequest { commands: commands.clone() });
        let replies = Inventory::new(channel.clone()).pipeline(message).await.unwrap();
        let reply = replies.into_inner().message().await.unwrap().unwrap().replies.remove(0).reply;
        let Some(Reply::Hold(pipelined)) = reply else { panic!("{reply:?}") };
        let status = call!(channel, Waitlist.get_waitlist_entry, entry.clone()).unwrap().status;
        let Some(Status::Offer(offer)) = status else { panic!("{status:?}") };
        let mut plan = call!(channel, Management.preview_update, preview.clone()).unwrap();
        let holds = [
            *pipelined,
            offer,
            plan.moves.remove(0).hold.unwrap(),
            call!(channel, Inventory.get_hold, get.clone()).unwrap(),
            call!(channel, Management.list_holds, list.clone()).unwrap().holds.remove(0),
            call!(channel, Management.list_holds, search.clone()).unwrap().holds.remove(0),
        ];
        assert_eq!(holds.map(|hold| hold.bundle_trip_id), [expected; 6]);
        let changes = call!(channel, Feed.read_feed, feed).unwrap().changes;
        let held = changes.iter().rfind(|change| change.trip_id == "a:1").unwrap();
        assert_eq!(held.bundle_trip_id, expected);
    }
    rig.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_exchanges_only_within_its_own_trips_and_learns_of_no_other() {
    let rig = Rig::start(1, &secure_settings()).await;
    rig.admin_with_tenants().await;
    let identity = client_identity(&[Role::Booking], Some("a"));
    rig.ca.issue("tenant", &identity, &[], in_days(1)).unwrap();
    let [admin, tenant] = ["admin", "tenant"].map(|name| rig.channel(1, Port::Client, Some(name)));
    let [own, foreign] = ["a:trip", "b:trip"];
    for trip in [own, foreign] {
        open_trip(admin.clone(), trip).await;
        let trips = [trip.to_owned()];
        call!(admin, Bundles.hold_bundle, bundle_of(1, &trips, "1A")).unwrap();
        call!(admin, Bundles.confirm_bundle, on_bundle!(ConfirmBundleRequest, trip, 1)).unwrap();
    }

    let denied = Some(Code::PermissionDenied);
    let exchange = |id, old, new| exchange_of(id, (old, 1), (new, &["1B"]));
    assert_eq!(call!(tenant, Bundles.hold_exchange, exchange(2, foreign, own)).err(), denied);
    assert_eq!(call!(tenant, Bundles.hold_exchange, exchange(3, own, foreign)).err(), denied);
    let blocked = pb::HoldExchangeRequest { take_blocked: true, ..exchange(4, own, own) };
    assert_eq!(call!(tenant, Bundles.hold_exchange, blocked.clone()).err(), denied);

    call!(admin, Bundles.hold_exchange, exchange(5, foreign, own)).unwrap();
    let confirm = on_bundle!(ConfirmBundleRequest, own, 5);
    assert_eq!(call!(tenant, Bundles.confirm_bundle, confirm.clone()).err(), denied);
    let lookup = pb::GetHoldRequest { trip_id: own.into(), hold_id: id(5), ..Default::default() };
    let links = call!(tenant, Inventory.get_hold, lookup.clone()).unwrap().exchange.unwrap();
    assert_eq!(links.replaces[0].trip_id, "");
    rig.stop().await;
}
