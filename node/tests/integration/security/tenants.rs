//! What tenants see of each other, and their limits.

use std::time::Duration;

use futures::TryStreamExt as _;
use proto::ids::{HoldId, ShardId, TripId};
use proto::pb::inventory_client::InventoryClient;
use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;
use proto::pb::{self, Code, Problem};
use seatgrid_client_sdk::{Client, Enquiry, FeedStart, GroupOptions, Hold};
use testkit::{DEADLINE, eventually, until};
use tls::Role;

use super::rig::{Port, Rig, client_identity, in_days, open_trip, secure_settings, signed};
use crate::support::{hold_request, trip_of};

const ROLES: &[Role] = &[Role::Booking, Role::InventoryAdmin];

async fn limit(admin: &Client, limits: pb::UpdateTenantRequest) {
    admin.update_tenant(pb::UpdateTenantRequest { name: "a".into(), ..limits }).await.unwrap();
}

async fn groups(client: &Client) -> Vec<String> {
    let shard = client.describe_feed().await.unwrap().remove(0);
    shard.groups.into_iter().map(|group| group.name).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_sees_only_its_own_trips_holds_changes_and_groups() {
    let rig = Rig::start(1, &secure_settings()).await;
    let admin = rig.admin_with_tenants().await;
    for (name, prefix) in [("c", "a:x"), ("c", "a"), ("a", "z"), ("C", "z"), ("c", "")] {
        let tenant = pb::Tenant { name: name.into(), prefix: prefix.into(), ..Default::default() };
        assert_eq!(admin.create_tenant(tenant).await.unwrap_err().code(), Code::InvalidArgument);
    }
    for trip in ["b:1", "b:2", "b:3", "b:4", "a", "a:1"] {
        open_trip(rig.channel(1, Port::Client, Some("admin")), trip).await;
        let _held = admin.hold(Hold::seats(&TripId::new(trip).unwrap(), ["1A"])).await.unwrap();
    }
    let (_, secret) = Rig::token(&admin, ROLES, Some("a")).await;
    let a = rig.client(&rig.anonymous().token(&secret)).await;
    let b = rig.client(&rig.anonymous().token(Rig::token(&admin, ROLES, Some("b")).await.1)).await;

    let mut inventory = InventoryClient::new(rig.channel(1, Port::Client, None));
    for (page_token, expected) in [("", &["a:1"][..]), ("0", &["a:1"]), ("b:1", &[])] {
        let request = pb::ListTripsRequest { page_token: page_token.into(), ..Default::default() };
        let page = inventory.list_trips(signed(request, Some(&secret))).await.unwrap().into_inner();
        assert_eq!(Vec::from_iter(page.trips.iter().map(|trip| &trip.trip_id)), expected);
    }
    let inside_foreign_trip = format!(" {:032x}/b:1", 1);
    for (page_token, expected) in [(String::new(), &["a:1"][..]), (inside_foreign_trip, &[])] {
        let request = pb::ListHoldsRequest { page_token, ..Default::default() };
        let holds: Vec<_> = a.list_holds(request).try_collect().await.unwrap();
        assert_eq!(Vec::from_iter(holds.iter().map(|hold| &hold.trip_id)), expected);
    }
    assert_eq!(a.usage("").await.unwrap().trips, 1);

    // Single changes, so that most reads find only those of other tenants.
    let mut consumer = a.consumer(GroupOptions::new("same").max_changes(1)).await.unwrap();
    for _ in 0..2 {
        let delivery = tokio::time::timeout(DEADLINE, consumer.next()).await.unwrap().unwrap();
        assert_eq!(Vec::from_iter(delivery.changes.iter().map(|it| &it.trip_id)), ["a:1"]);
        delivery.commit().await.unwrap();
    }
    // Otherwise the group of a quiet tenant would fall behind the retention.
    eventually("a group that has passed the other tenant's changes", async || {
        let feeds = a.describe_feed().await.unwrap();
        let at_end =
            |feed: &pb::ShardFeed| feed.groups.iter().any(|it| it.offset == feed.end_offset);
        feeds.iter().all(at_end).then_some(())
    })
    .await;
    consumer.close().await;
    assert!(!b.delete_group("same").await.unwrap() && groups(&b).await.is_empty());
    assert_eq!(groups(&a).await, ["same"]);
    assert_eq!(groups(&admin).await, ["tenant.a.same"]);
    for number in 0..33 {
        let reset = b.reset_group(&format!("g{number}"), ShardId::new(0), FeedStart::End).await;
        assert_eq!(reset.err().map(|it| it.code()), (number == 32).then_some(Code::QuotaExceeded));
    }

    assert_eq!(admin.delete_tenant("a").await.unwrap(), 1);
    rig.rejects(&rig.anonymous().token(secret), "has been revoked").await;
    rig.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_trip_limit_spans_all_shards_and_spares_retries() {
    let rig = Rig::start(3, &secure_settings()).await;
    let admin = rig.admin_with_tenants().await;
    limit(&admin, pb::UpdateTenantRequest { max_trips: Some(4), ..Default::default() }).await;
    let (_, secret) = Rig::token(&admin, ROLES, Some("a")).await;
    let mut inventory = InventoryClient::new(rig.channel(1, Port::Client, None));
    let mut open = async |trip: &str| {
        eventually("a definite answer", async || {
            let opened = inventory.open_trip(signed(trip_of(trip, 4), Some(&secret))).await;
            let code = opened.err().map(|status| Problem::from_status(&status).code());
            let is_definite = code.is_none_or(|code| code == Code::QuotaExceeded);
            is_definite.then_some(code)
        })
        .await
    };
    for number in 0..8 {
        let expected = (number >= 4).then_some(Code::QuotaExceeded);
        assert_eq!(open(&format!("a:{number}")).await, expected, "trip {number}");
    }
    assert_eq!(open("a:0").await, None, "the retry of an executed command");

    // One more is allowed, and many race for it on one leader's pipeline.
    limit(&admin, pb::UpdateTenantRequest { max_trips: Some(5), ..Default::default() }).await;
    let on_shard_0 = |trip: &String| admin.shard_of(&TripId::new(trip).unwrap()).get() == 0;
    let trips = (10..).map(|number| format!("a:{number}")).filter(on_shard_0).take(10);
    let commands = Vec::from_iter((1..).zip(trips).map(|(tag, trip)| pb::PipelineCommand {
        tag,
        command: Some(Command::OpenTrip(trip_of(&trip, 4).into())),
        ..Default::default()
    }));
    eventually("one more trip", async || {
        let leader = Some(admin.topology().await.unwrap().shards[0].leader).filter(|&id| id > 0)?;
        let mut inventory = InventoryClient::new(rig.channel(leader, Port::Client, None));
        let message = tokio_stream::once(pb::PipelineRequest { commands: commands.clone() });
        let replies =
            inventory.pipeline(signed(message, Some(&secret))).await.unwrap().into_inner();
        let all = replies.map_ok(|message| message.replies).try_concat().await.unwrap();
        assert_eq!(all.len(), 10);
        all.iter().any(|one| matches!(one.reply, Some(Reply::Opened(_)))).then_some(())
    })
    .await;
    assert_eq!(admin.usage("a:").await.unwrap().trips, 5);
    rig.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_over_its_limits_gets_a_retryable_error_and_others_continue() {
    let rig = Rig::start(1, &secure_settings()).await;
    let admin = rig.admin_with_tenants().await;
    for trip in ["a:1", "b:1"] {
        open_trip(rig.channel(1, Port::Client, Some("admin")), trip).await;
    }
    let (_, a) = Rig::token(&admin, ROLES, Some("a")).await;
    let (_, b) = Rig::token(&admin, ROLES, Some("b")).await;
    let inventory = InventoryClient::new(rig.channel(1, Port::Client, None));
    let hold = async |token: &str, trip, id, seat| {
        let held = inventory.clone().hold(signed(hold_request(trip, id, seat), Some(token))).await;
        held.map_err(|status| Problem::from_status(&status))
    };
    hold(&a, "a:1", 1, "1A").await.unwrap();
    limit(&admin, pb::UpdateTenantRequest { rate: Some(1), ..Default::default() }).await;
    let throttled = eventually("the limit", async || hold(&a, "a:1", 1, "1A").await.err()).await;
    assert_eq!(throttled.code(), Code::Overloaded);
    assert!(throttled.message.contains("1 calls per second") && throttled.retry_after_ms > 0);
    assert!(rig.metric(1, "seatgrid_tenant_throttled_total{tenant=\"a\"}").await.unwrap() >= 1.0);
    for _ in 0..10 {
        hold(&b, "b:1", 1, "1A").await.unwrap();
    }

    let records =
        pb::UpdateTenantRequest { max_idempotency_records: Some(2), ..Default::default() };
    limit(&admin, pb::UpdateTenantRequest { rate: Some(0), ..records }).await;
    let client = rig.client(&rig.anonymous().token(&a)).await;
    let trip = TripId::new("a:1").unwrap();
    let mut id = 1_u128;
    let shed = eventually("the limit", async || {
        id += 1;
        let shed = hold(&a, "a:1", id, "1B").await.err();
        if shed.is_none() {
            let hold = HoldId::from_slice(&id.to_be_bytes()).unwrap();
            client.release(seatgrid_client_sdk::Release::new(&trip, hold)).await.unwrap();
        }
        shed
    })
    .await;
    assert_eq!(shed.code(), Code::Overloaded);
    assert!(hold(&a, "a:1", 1, "1A").await.unwrap().into_inner().replayed);
    hold(&b, "b:1", 2, "1B").await.unwrap();
    let read = client.read_feed(admin.shard_of(&trip), FeedStart::Oldest, 0, Duration::ZERO).await;
    assert!(read.unwrap().changes.iter().all(|change| change.trip_id == "a:1"));
    rig.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_enquires_only_about_its_own_trips_and_each_item_counts() {
    let rig = Rig::start(1, &secure_settings()).await;
    let admin = rig.admin_with_tenants().await;
    let trips = ["a:1", "b:1"].map(|trip| TripId::new(trip).unwrap());
    for trip in &trips {
        open_trip(rig.channel(1, Port::Client, Some("admin")), trip.as_str()).await;
    }
    // A read-only credential cannot open a pipeline.
    for roles in [ROLES, &[Role::ReadOnly]] {
        let (_, secret) = Rig::token(&admin, roles, Some("a")).await;
        let client = rig.client(&rig.anonymous().token(&secret)).await;
        let answers = client.enquire(trips.each_ref().map(Enquiry::new)).await.unwrap();
        let codes = Vec::from_iter(answers.iter().map(|it| it.as_ref().err().map(|it| it.code())));
        assert_eq!(codes, [None, Some(Code::PermissionDenied)]);
    }

    let (_, secret) = Rig::token(&admin, ROLES, Some("a")).await;
    limit(&admin, pb::UpdateTenantRequest { rate: Some(5), ..Default::default() }).await;
    let items = vec![pb::Enquiry { trip_id: "a:1".into(), ..Default::default() }; 200];
    let request = pb::EnquireRequest { items, ..Default::default() };
    let inventory = InventoryClient::new(rig.channel(1, Port::Client, None));
    let enquire = async || inventory.clone().enquire(signed(request.clone(), Some(&secret))).await;
    // At this rate, 200 items take 40 s. If a call counted as one, no wait would exceed 200 ms.
    let throttled = eventually("the limit", async || {
        let problem = Problem::from_status(&enquire().await.err()?);
        (problem.retry_after_ms > 500).then_some(problem)
    })
    .await;
    assert_eq!(throttled.code(), Code::Overloaded);
    rig.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_tenant_inherits_no_certificate_token_or_group_with_a_name() {
    let rig = Rig::start(3, &secure_settings()).await;
    let admin = rig.admin_with_tenants().await;
    let identity = client_identity(ROLES, Some("a"));
    rig.ca.issue("old", &identity, &[], in_days(1)).unwrap();
    let (_, token) = Rig::token(&admin, ROLES, Some("a")).await;
    let old = rig.client(&rig.credentials("old")).await;
    let other =
        rig.client(&rig.anonymous().token(Rig::token(&admin, ROLES, Some("b")).await.1)).await;
    for shard in [0, 1].map(ShardId::new) {
        old.reset_group("mail", shard, FeedStart::End).await.unwrap();
        other.reset_group("mail", shard, FeedStart::End).await.unwrap();
    }
    let only_the_other_group_remains = async || {
        let feeds = admin.describe_feed().await.unwrap();
        let groups = feeds.into_iter().flat_map(|feed| feed.groups).map(|group| group.name);
        groups.eq(["tenant.b.mail"; 2])
    };

    let deleting_at_s = jiff::Timestamp::now().as_second();
    admin.delete_tenant("a").await.unwrap();
    until("the groups are deleted", only_the_other_group_remains).await;
    // A group remains like this if its shard is down during the deletion.
    admin.reset_group("tenant.a.mail", ShardId::new(1), FeedStart::End).await.unwrap();
    let tenant = pb::Tenant { name: "a".into(), prefix: "new:".into(), ..Default::default() };
    admin.create_tenant(tenant.clone()).await.unwrap();
    until("the remaining group is deleted", only_the_other_group_remains).await;

    let issued_at_s = rig.ca.issue("new", &identity, &[], in_days(1)).unwrap().issued_at_s;
    let new = rig.client(&rig.credentials("new")).await;
    new.reset_group("own", ShardId::new(0), FeedStart::End).await.unwrap();
    let error = rig.rejects(&rig.credentials("old"), "belongs to a deleted tenant a").await;
    let error = error.to_string();
    let earliest = error.split_once("must start at ").unwrap().1.split(' ').next().unwrap();
    let earliest_s = earliest.parse::<jiff::Timestamp>().unwrap().as_second();
    assert!((deleting_at_s + 1..=issued_at_s).contains(&earliest_s), "{error}");
    rig.rejects(&rig.anonymous().token(token), "has been revoked").await;
    let on_open_connection = old.list_holds_page(Default::default()).await.unwrap_err();
    assert_eq!(on_open_connection.code(), Code::Unauthenticated);

    rig.ca.renew_all(in_days(2)).unwrap();
    rig.rejects(&rig.credentials("old"), "belongs to a deleted tenant a").await;
    let renewed = rig.client(&rig.credentials("new")).await;
    admin.create_tenant(tenant).await.unwrap();
    assert!(renewed.delete_group("own").await.unwrap(), "a repeated creation deletes no group");
    rig.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_prefix_of_a_deleted_tenant_is_refused_to_other_names() {
    let rig = Rig::start(1, &secure_settings()).await;
    let admin = rig.client(&rig.credentials("admin")).await;
    let tenant = |name: &str, prefix: &str| pb::Tenant {
        name: name.into(),
        prefix: prefix.into(),
        ..Default::default()
    };
    // A second use of the name must not free the first prefix.
    for prefix in ["coach:", "rail:"] {
        admin.create_tenant(tenant("acme", prefix)).await.unwrap();
        open_trip(rig.channel(1, Port::Client, Some("admin")), &format!("{prefix}1")).await;
        admin.delete_tenant("acme").await.unwrap();
    }

    for prefix in ["co", "coach:", "coach:1", "rail:"] {
        let error = admin.create_tenant(tenant("other", prefix)).await.unwrap_err();
        assert_eq!(error.code(), Code::InvalidArgument, "{prefix}");
        assert!(error.to_string().contains("deleted tenant acme"), "{prefix}: {error}");
    }
    admin.create_tenant(tenant("other", "other:")).await.unwrap();
    admin.create_tenant(tenant("acme", "coach:")).await.unwrap();
    rig.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn import_settings_belong_to_their_tenant_and_end_with_it() {
    let rig = Rig::start(1, &secure_settings()).await;
    let admin = rig.admin_with_tenants().await;
    let client_of = async |tenant| {
        rig.client(&rig.anonymous().token(Rig::token(&admin, ROLES, Some(tenant)).await.1)).await
    };
    let (a, b) = (client_of("a").await, client_of("b").await);
    assert_eq!(a.tenant_prefix().await.unwrap(), "a:");
    assert_eq!(admin.tenant_prefix().await.unwrap(), "");

    a.set_import_settings("feed", b"rules".to_vec()).await.unwrap();
    assert_eq!(a.import_settings("feed").await.unwrap(), b"rules");
    for other in [&b, &admin] {
        assert_eq!(other.import_settings("feed").await.unwrap(), b"");
    }

    let largest = vec![1; 64 << 10];
    for name in ["1", "2", "3"] {
        b.set_import_settings(name, largest.clone()).await.unwrap();
    }
    let beyond_its_share = b.set_import_settings("4", largest.clone()).await;
    assert_eq!(beyond_its_share.unwrap_err().code(), Code::TooLarge);
    a.set_import_settings("4", largest.clone()).await.unwrap();
    b.set_import_settings("1", Vec::new()).await.unwrap();
    b.set_import_settings("4", largest).await.unwrap();

    admin.delete_tenant("a").await.unwrap();
    let again = pb::Tenant { name: "a".into(), prefix: "z:".into(), ..Default::default() };
    admin.create_tenant(again).await.unwrap();
    assert_eq!(client_of("a").await.import_settings("feed").await.unwrap(), b"");
}
