//! A tenant's share of what all tenants use, under concurrent calls.

use futures::future::join_all;
use futures::{StreamExt as _, stream};
use proto::pb::inventory_client::InventoryClient;
use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;
use proto::pb::{self, Code};
use testkit::{eventually, until};
use tonic::transport::Channel;

use super::rig::{Port, Rig, call, open_trip, secure_settings};
use crate::bundles::spread_trips;
use crate::calls::id;
use crate::seasons::set;
use crate::support::trip_of;

pub(super) fn deletion(trip: &str, number: u128) -> pb::DeleteTripRequest {
    pb::DeleteTripRequest { trip_id: trip.into(), command_id: id(number), ..Default::default() }
}

pub(super) fn claim(group: String) -> pb::UpdateGroupRequest {
    let action = pb::GroupAction::Claim.into();
    pb::UpdateGroupRequest { group, action, consumer: "c".into(), ..Default::default() }
}

/// The number of calls that have succeeded. All others must have exceeded a quota.
fn admitted<T>(results: Vec<Result<T, Code>>) -> usize {
    for code in results.iter().filter_map(|result| result.as_ref().err()) {
        assert_eq!(*code, Code::QuotaExceeded);
    }
    results.iter().flatten().count()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_refused_actions_of_a_tenant_are_counted_and_not_logged() {
    let rig = Rig::start(1, &secure_settings()).await;
    let admin = rig.admin_with_tenants().await;
    let [a, b] = ["a", "b"].map(|tenant| rig.tenant_channels(tenant).remove(0));
    open_trip(b.clone(), "b:1").await;
    call!(b, Management.delete_trip, deletion("b:1", 1)).unwrap();

    let refuse = async |number: u128| {
        let (trip, code) = match number % 2 {
            0 => ("b:1", Code::PermissionDenied),
            _ => ("a:absent", Code::TripNotFound),
        };
        assert_eq!(call!(a, Management.delete_trip, deletion(trip, number)).err(), Some(code));
    };
    stream::iter(1..=2_100).for_each_concurrent(100, refuse).await;
    let counted = rig.metric(1, "seatgrid_tenant_refused_actions_total{tenant=\"a\"}").await;
    assert!(counted.unwrap() >= 2_100.0, "{counted:?}");

    // The refusal of an operator's call is still logged.
    let operator = rig.channel(1, Port::Client, Some("admin"));
    call!(operator, Management.delete_trip, deletion("absent", 2)).unwrap_err();
    let log = eventually("the operator's result", async || {
        let log = admin.audit_log(pb::AuditLog::Trips, None).await.unwrap();
        log.last().is_some_and(|entry| entry.outcome == "TRIP_NOT_FOUND").then_some(log)
    })
    .await;
    assert!(log.iter().all(|entry| !entry.actor.starts_with("certificate a ")), "{log:?}");
    assert!(log.iter().any(|entry| entry.detail.starts_with("b:1") && entry.outcome == "OK"));
    rig.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn racing_claims_keep_to_the_groups_of_a_tenant_and_leave_some_for_operators() {
    let rig = Rig::start(1, &secure_settings()).await;
    let admin = rig.admin_with_tenants().await;
    let claim_all = async |channel: Channel, count: usize| {
        let one = async |number| call!(channel, Feed.update_group, claim(format!("g{number}")));
        admitted(join_all((0..count).map(one)).await)
    };
    let a = rig.tenant_channels("a").remove(0);
    assert_eq!(claim_all(a.clone(), 400).await, 32);
    assert_eq!(claim_all(a, 400).await, 32, "existing groups can be claimed again");
    assert_eq!(claim_all(rig.tenant_channels("b").remove(0), 1).await, 1);

    let mut races = Vec::new();
    for name in ["c", "d", "e", "f", "g", "h", "i"] {
        let tenant =
            pb::Tenant { name: name.into(), prefix: format!("{name}:"), ..Default::default() };
        admin.create_tenant(tenant).await.unwrap();
        races.push(claim_all(rig.tenant_channels(name).remove(0), 32));
    }
    assert_eq!(join_all(races).await.iter().sum::<usize>(), 224 - 33);
    assert_eq!(claim_all(rig.channel(1, Port::Client, Some("admin")), 32).await, 32);
    rig.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn opens_that_race_on_different_leaders_keep_to_the_trip_limit() {
    let rig = Rig::start(3, &format!("{}[membership]\ngroups = 2", secure_settings())).await;
    let admin = rig.admin_with_tenants().await;
    let channels = rig.tenant_channels("a");
    until("two leaders", async || {
        let shards = admin.topology().await.unwrap().shards;
        shards.iter().all(|shard| shard.leader > 0) && shards[0].leader != shards[1].leader
    })
    .await;
    // Single trips race for the last place. The large step also uses spare reservations.
    let mut before = 0;
    for limit in [1, 2, 3, 4, 60, 61] {
        let max_trips = Some(limit);
        let update = pb::UpdateTenantRequest { name: "a".into(), max_trips, ..Default::default() };
        admin.update_tenant(update).await.unwrap();
        for id in rig.ids() {
            until("the new limit", async || {
                let tenants = admin.node_tenants(&rig.address(id, Port::Client)).await.unwrap();
                tenants.iter().any(|tenant| tenant.max_trips == limit)
            })
            .await;
        }
        let room = (limit - before) as u32;
        let trips = spread_trips(&format!("a:{limit}-"), room + 9, 2);
        let mut opens = Vec::new();
        for (trip, channel) in trips.iter().zip(channels.iter().cycle()) {
            opens.push(async move { call!(channel, Inventory.open_trip, trip_of(trip, 4)) });
        }
        assert_eq!(admitted(join_all(opens).await), room as usize);
        assert_eq!(admin.usage("a:").await.unwrap().trips, limit);
        before = limit;
    }
    rig.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn racing_seasons_keep_to_the_share_of_a_tenant() {
    let rig = Rig::start(3, &secure_settings()).await;
    rig.admin_with_tenants().await;
    let channels = rig.tenant_channels("a");
    let b = rig.tenant_channels("b").remove(0);
    let trips = Vec::from_iter((0..64).map(|number| format!("a:{number:062}")));
    join_all(trips.iter().map(|trip| open_trip(channels[0].clone(), trip))).await;
    open_trip(b.clone(), "b:1").await;

    let season = |number: usize| set(&format!("a:{number:03}"), &trips);
    let bytes = "season/a:000".len() + prost::Message::encoded_len(&season(0).season.unwrap());
    let share = (512 << 10) / bytes;
    let create =
        async |number: usize| call!(channels[number % 3], Seasons.set_season, season(number));
    let creations = stream::iter(0..share + 12).map(create);
    assert_eq!(admitted(creations.buffer_unordered(12).collect().await), share);

    call!(b, Seasons.set_season, set("b:season", &["b:1".to_owned()])).unwrap();
    call!(channels[0], Seasons.set_season, set("a:000", &trips[..1])).unwrap();
    rig.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_write_that_leaves_a_season_of_a_tenant_as_it_is_is_not_logged() {
    let rig = Rig::start(1, &secure_settings()).await;
    let admin = rig.admin_with_tenants().await;
    let a = rig.tenant_channels("a").remove(0);
    open_trip(a.clone(), "a:1").await;
    let delete = |name: &str| pb::DeleteSeasonRequest { name: name.into() };
    for _ in 0..3 {
        call!(a, Seasons.delete_season, delete("a:none")).unwrap();
        call!(a, Seasons.set_season, set("a:s", &["a:1".to_owned()])).unwrap();
    }
    call!(a, Seasons.delete_season, delete("a:s")).unwrap();
    let done = eventually("the deletion's result", async || {
        let mut log = admin.audit_log(pb::AuditLog::Trips, None).await.unwrap();
        log.retain(|entry| entry.outcome == "OK");
        log.last().is_some_and(|entry| entry.detail == "a:s").then_some(log)
    })
    .await;
    let actions = Vec::from_iter(done.iter().map(|entry| entry.action.as_str()));
    assert_eq!(actions, ["SetSeason", "DeleteSeason"]);
    rig.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_reservation_of_a_trip_ends_with_its_open() {
    let rig = Rig::start(1, &secure_settings()).await;
    let admin = rig.admin_with_tenants().await;
    let limit =
        pb::UpdateTenantRequest { name: "a".into(), max_trips: Some(2), ..Default::default() };
    admin.update_tenant(limit).await.unwrap();
    let a = rig.tenant_channels("a").remove(0);
    let assert_room = async || {
        let usage = admin.usage("a:").await.unwrap();
        assert_eq!((usage.trips, usage.reserved_trips), (1, 0));
    };
    open_trip(a.clone(), "a:1").await;
    open_trip(a.clone(), "a:2").await;
    call!(a, Management.delete_trip, deletion("a:2", 2)).unwrap();
    assert_room().await;

    let command = Some(Command::OpenTrip(trip_of("a:3", 4).into()));
    let commands = vec![pb::PipelineCommand { command, ..Default::default() }];
    until("an open in a pipeline", async || {
        let message = stream::iter([pb::PipelineRequest { commands: commands.clone() }]);
        let mut replies = InventoryClient::new(a.clone()).pipeline(message).await.unwrap();
        let reply = replies.get_mut().message().await.unwrap().unwrap().replies.remove(0);
        matches!(reply.reply, Some(Reply::Opened(_)))
    })
    .await;
    call!(a, Management.delete_trip, deletion("a:3", 3)).unwrap();
    assert_room().await;
    rig.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_tenant_inherits_no_group_and_a_repeated_creation_deletes_none() {
    let rig = Rig::start(1, &secure_settings()).await;
    let admin = rig.admin_with_tenants().await;
    let groups = async || {
        let shard = admin.describe_feed().await.unwrap().remove(0);
        Vec::from_iter(shard.groups.into_iter().map(|group| group.name))
    };
    let tenant =
        |name: &str| pb::Tenant { name: name.into(), prefix: "c:".into(), ..Default::default() };
    // As release 0.4.0 leaves it, without a record of the tenant's deletion.
    let operator = rig.channel(1, Port::Client, Some("admin"));
    call!(operator, Feed.update_group, claim("tenant.c.old".into())).unwrap();
    admin.create_tenant(tenant("c")).await.unwrap();
    assert!(groups().await.is_empty());

    let c = rig.tenant_channels("c").remove(0);
    call!(c, Feed.update_group, claim("x.y".into())).unwrap();
    admin.create_tenant(tenant("c")).await.unwrap();
    // The groups of this invalid name would include that of the tenant `c`.
    admin.create_tenant(tenant("c.x")).await.unwrap_err();
    assert_eq!(groups().await, ["tenant.c.x.y"]);
    rig.stop().await;
}
