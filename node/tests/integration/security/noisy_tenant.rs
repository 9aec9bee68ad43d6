//! One tenant sends everything at once, while another tenant sells and an operator revokes.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures::future::join_all;
use proto::ids::TripId;
use proto::pb::{self, AuditLog, AuditLogEntry, Code, Problem};
use seatgrid_client_sdk::{Client, Hold};
use seatgrid_node::audit_chain::{self, RETAINED_ENTRIES};
use testkit::{DEADLINE, eventually, until};
use tls::Role;
use tokio::time::{sleep, timeout};
use tonic::transport::Channel;

use super::matrix::{Raw, descriptors, requests_for};
use super::rig::{Port, Rig, call, open_trip, secure_settings};
use super::shares::{claim, deletion};
use crate::bundles::bundle_of;
use crate::calls::{Bundles, Feed, Inventory, Management, Seasons, id};
use crate::seasons::set;
use crate::support::trip_of;

/// The noisy tenant's successful updates. Their entries alone fill the chain.
const UPDATES: u64 = RETAINED_ENTRIES / 2 + 50;

const MAX_TRIPS: u64 = 12;

/// The entries of this many rounds are within the shares of the other tenant and the operator.
const MAX_QUIET_ROUNDS: u128 = 200;

const RETRY_DELAY: Duration = Duration::from_millis(20);

fn renaming(trip: &str, number: u128) -> pb::UpdateTripRequest {
    let update = Some(pb::TripUpdate { title: Some(number.to_string()), ..Default::default() });
    pb::UpdateTripRequest {
        trip_id: trip.into(),
        command_id: id(number),
        update,
        ..Default::default()
    }
}

#[derive(Default)]
struct Noise {
    attempts: AtomicU64,
    updates: AtomicU64,
}

impl Noise {
    fn is_running(&self) -> bool {
        self.updates.load(Ordering::Relaxed) < UPDATES
    }

    fn next_number(&self) -> u128 {
        (self.attempts.fetch_add(1, Ordering::Relaxed) + 1).into()
    }

    async fn update(&self, channel: Channel) {
        let mut management = Management::new(channel);
        while self.is_running() {
            match management.update_trip(renaming("a:1", self.next_number())).await {
                Ok(_) => {
                    self.updates.fetch_add(1, Ordering::Relaxed);
                }
                Err(_) => sleep(RETRY_DELAY).await,
            }
        }
    }

    /// Fails if the updates stall. Their total time depends on the machine, so it has no limit.
    async fn assert_progress(&self) {
        while self.is_running() {
            let before = self.updates.load(Ordering::Relaxed);
            until("a further update", async || self.updates.load(Ordering::Relaxed) > before).await;
        }
    }

    /// Each round has every RPC for an own, an absent and a foreign trip, and valid requests for
    /// what tenants share.
    async fn call_everything(&self, channel: Channel) {
        let files = descriptors();
        let mut requests = Vec::new();
        for service in files.iter().flat_map(|file| &file.service) {
            for method in &service.method {
                let path = format!("/seatgrid.v1.{}/{}", service.name(), method.name());
                let bodies = ["a:2", "a:absent", "b:1"]
                    .map(|trip| requests_for(&files, method.input_type(), trip));
                let bodies = bodies.concat().into_iter().chain([Vec::new()]);
                requests.extend(bodies.map(|body| (path.clone(), body)));
            }
        }
        while self.is_running() {
            let raw = requests.iter().map(|(path, body)| send(channel.clone(), path, body.clone()));
            let valid = (0..20).map(|_| use_shares(channel.clone(), self.next_number()));
            tokio::join!(join_all(raw), join_all(valid));
        }
    }
}

async fn send(channel: Channel, path: &str, body: Vec<u8>) {
    let mut grpc = tonic::client::Grpc::new(channel);
    grpc.ready().await.unwrap();
    let request = tonic::Request::new(tokio_stream::once(body));
    let answered = timeout(DEADLINE, grpc.streaming(request, path.parse().unwrap(), Raw)).await;
    assert!(answered.is_ok(), "{path} got no answer");
}

/// The tenant's limits refuse many of these calls.
async fn use_shares(channel: Channel, number: u128) {
    let trips = ["a:1", "a:2"].map(str::to_owned);
    let trip = trip_of(&format!("a:new-{number}"), 4);
    drop(Feed::new(channel.clone()).update_group(claim(format!("g{number}"))).await);
    drop(Inventory::new(channel.clone()).open_trip(trip).await);
    drop(Seasons::new(channel.clone()).set_season(set(&format!("a:{number}"), &trips)).await);
    drop(Bundles::new(channel.clone()).hold_bundle(bundle_of(number, &trips, "1A")).await);
    drop(Management::new(channel).delete_trip(deletion("a:absent", number)).await);
}

async fn exceed_the_rate(channel: Channel) {
    let items = vec![pb::Enquiry { trip_id: "a:1".into(), ..Default::default() }; 256];
    let request = pb::EnquireRequest { items, ..Default::default() };
    let is_throttled = async || {
        let refusal = Inventory::new(channel.clone()).enquire(request.clone()).await.err();
        let refusal = refusal.map(|status| Problem::from_status(&status));
        refusal.is_some_and(|it| it.code() == Code::Overloaded && it.message.contains("per second"))
    };
    until("the rate limit", async || {
        join_all((0..16).map(|_| is_throttled())).await.contains(&true)
    })
    .await;
}

/// Returns the number of rounds, in each of which every call has succeeded.
async fn sell(noise: &Noise, client: &Client, channels: &[Channel]) -> u128 {
    let trip = TripId::new("b:1").unwrap();
    let mut rounds = 0;
    while noise.is_running() && rounds < MAX_QUIET_ROUNDS {
        rounds += 1;
        let channel = &channels[rounds as usize % channels.len()];
        let held = client.hold(Hold::seats(&trip, ["1A"])).await.unwrap();
        client.release(&held).await.unwrap();
        call!(channel, Feed.update_group, claim(format!("g{}", rounds % 32))).unwrap();
        call!(channel, Seasons.set_season, set("b:season", &[trip.to_string()])).unwrap();
        call!(channel, Management.update_trip, renaming("b:1", rounds)).unwrap();
    }
    rounds
}

/// Returns the ids of the revoked tokens.
async fn revoke(noise: &Noise, admin: &Client) -> Vec<String> {
    let mut revoked = Vec::new();
    while noise.is_running() && revoked.len() < MAX_QUIET_ROUNDS as usize {
        let (token, _) = Rig::token(admin, &[Role::Booking], Some("a")).await;
        revoked.push(admin.revoke_token(&token.id).await.unwrap().id);
    }
    revoked
}

fn successes<'a>(log: &'a [AuditLogEntry], action: &str) -> Vec<&'a str> {
    let done = log.iter().filter(|entry| entry.action == action && entry.outcome == "OK");
    done.map(|entry| entry.detail.as_str()).collect()
}

/// The sum of the noisy tenant's counter over all nodes.
async fn total(rig: &Rig, counter: &str) -> f64 {
    let series = format!("{counter}{{tenant=\"a\"}}");
    join_all(rig.ids().map(|id| rig.metric(id, &series))).await.into_iter().flatten().sum()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_that_sends_everything_displaces_neither_calls_nor_audit_entries() {
    let rig = Rig::start(3, &secure_settings()).await;
    let admin = rig.admin_with_tenants().await;
    let operator = rig.channel(1, Port::Client, Some("admin"));
    let [noisy, quiet] = ["a", "b"].map(|tenant| rig.tenant_channels(tenant));
    let seller = rig.client(&rig.credentials("b")).await;
    for trip in ["a:1", "a:2", "b:1", "b:old", "old"] {
        open_trip(operator.clone(), trip).await;
    }
    call!(quiet[0], Management.delete_trip, deletion("b:old", 1)).unwrap();
    call!(operator, Management.delete_trip, deletion("old", 1)).unwrap();
    let limits = pb::UpdateTenantRequest {
        name: "a".into(),
        rate: Some(2_000),
        max_trips: Some(MAX_TRIPS),
        max_idempotency_records: None,
    };
    admin.update_tenant(limits).await.unwrap();

    let noise = Noise::default();
    let updates = noisy.iter().cycle().take(120).map(|channel| noise.update(channel.clone()));
    let (rounds, revoked, ..) = tokio::join!(
        sell(&noise, &seller, &quiet),
        revoke(&noise, &admin),
        join_all(updates),
        noise.assert_progress(),
        join_all(noisy.iter().map(|channel| noise.call_everything(channel.clone()))),
        exceed_the_rate(noisy[0].clone()),
    );
    assert!(rounds > 0 && !revoked.is_empty());

    let history = eventually("the last results", async || {
        let history = admin.audit_history(AuditLog::Trips).await.unwrap();
        let updates = successes(&history, "UpdateTrip");
        let of_quiet = updates.iter().filter(|trip| **trip == "b:1").count() as u128;
        let has_overflowed = history.len() as u64 > RETAINED_ENTRIES + 10;
        (of_quiet >= rounds && has_overflowed).then_some(history)
    })
    .await;
    let deleted = successes(&history, "DeleteTrip");
    for trip in ["b:old,", "old,"] {
        assert!(deleted.iter().any(|detail| detail.starts_with(trip)), "{deleted:?}");
    }
    let chain = admin.audit_log(AuditLog::Trips, None).await.unwrap();
    assert_eq!(audit_chain::verify(&chain), Ok(()));
    assert!(!successes(&chain, "DeleteTrip").iter().any(|detail| detail.starts_with("b:old")));
    let refusals = ["PERMISSION_DENIED", "TRIP_NOT_FOUND", "INVALID_ARGUMENT", "OVERLOADED"];
    assert!(history.iter().all(|entry| !refusals.contains(&entry.outcome.as_str())));
    until("every revocation is logged", async || {
        let log = admin.audit_log(AuditLog::Cluster, None).await.unwrap();
        let logged = successes(&log, "RevokeToken");
        revoked.iter().all(|token| logged.contains(&token.as_str()))
    })
    .await;

    assert!(admin.usage("a:").await.unwrap().trips <= MAX_TRIPS);
    let groups = admin.describe_feed().await.unwrap().remove(0).groups;
    assert!(groups.iter().filter(|group| group.name.starts_with("tenant.a.")).count() <= 32);

    let refused = total(&rig, "seatgrid_tenant_refused_actions_total").await;
    let throttled = total(&rig, "seatgrid_tenant_throttled_total").await;
    assert!(refused > 0.0 && throttled > 0.0);
    println!(
        "noisy tenant: {refused} refused actions, {throttled} throttled calls; other tenant: \
         {rounds} rounds; operator: {} revocations; audit entries: {}",
        revoked.len(),
        history.len()
    );
    rig.stop().await;
}
