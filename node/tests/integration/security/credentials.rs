//! Expiry and revocation, forwarded calls, the admin port and the audit log.

use std::collections::BTreeSet;

use proto::ids::TripId;
use proto::pb::changes_client::ChangesClient;
use proto::pb::inventory_client::InventoryClient;
use proto::pb::management_client::ManagementClient;
use proto::pb::pipeline_command::Command;
use proto::pb::{self, Code, Problem};
use seatgrid_client_sdk::{Error, Hold};
use seatgrid_node::audit_chain;
use testkit::{DEADLINE, eventually};
use tls::Role;
use tokio_stream::wrappers::ReceiverStream;
use tonic::codec::CompressionEncoding::Gzip;
use tonic::metadata::MetadataValue;
use tonic::{Status, Streaming};

use super::rig::{Port, Rig, TLS, client_identity, in_days, open_trip, secure_settings, signed};
use crate::support::hold_request;

fn code(status: &Status) -> Code {
    Problem::from_status(status).code()
}

/// Reads a stream until it fails.
async fn end_of<T>(mut stream: Streaming<T>) -> Status {
    let end = async {
        loop {
            match stream.message().await {
                Ok(message) => assert!(message.is_some(), "the stream ended without an error"),
                Err(status) => return status,
            }
        }
    };
    tokio::time::timeout(DEADLINE, end).await.unwrap()
}

async fn watch(rig: &Rig, name: Option<&str>, token: Option<&str>) -> Streaming<pb::WatchResponse> {
    let request = pb::WatchRequest { trip_id: "a:1".into(), ..Default::default() };
    let mut changes = ChangesClient::new(rig.channel(*rig.ids().end(), Port::Client, name));
    eventually("a watch", async || changes.watch(signed(request.clone(), token)).await.ok())
        .await
        .into_inner()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn revocation_and_expiry_end_open_streams_on_every_node() {
    let rig = Rig::start(3, &secure_settings()).await;
    let admin = rig.admin_with_tenants().await;
    let trip = TripId::new("a:1").unwrap();
    open_trip(rig.channel(1, Port::Client, Some("admin")), "a:1").await;
    rig.rejects(&rig.anonymous(), "a client certificate or token is required").await;

    let (token, secret) = Rig::token(&admin, &[Role::Booking], Some("a")).await;
    let client = rig.client(&rig.anonymous().token(&secret)).await;
    let _held = client.hold(Hold::seats(&trip, ["1A"])).await.unwrap();
    let mut streams = Vec::new();
    for id in rig.ids() {
        let (commands, queued) = tokio::sync::mpsc::channel(1);
        let mut inventory = InventoryClient::new(rig.channel(id, Port::Client, None));
        let replies = inventory.pipeline(signed(ReceiverStream::new(queued), Some(&secret))).await;
        streams.push((commands, replies.unwrap().into_inner()));
    }
    let watching = watch(&rig, None, Some(&secret)).await;
    admin.revoke_token(&token.id).await.unwrap();
    assert!(end_of(watching).await.message().contains("has been revoked"));
    for (commands, replies) in streams {
        assert_eq!(code(&end_of(replies).await), Code::Unauthenticated);
        let command = Some(Command::Hold(hold_request("a:1", 5, "1B")));
        let late = vec![pb::PipelineCommand { command, ..Default::default() }];
        let _ = commands.send(pb::PipelineRequest { commands: late }).await;
    }
    // The first call may still have used the stream that was being closed.
    let _ = client.hold(Hold::seats(&trip, ["1C"])).await.unwrap_err();
    let error = client.hold(Hold::seats(&trip, ["1C"])).await.unwrap_err();
    assert!(matches!(&error, Error::Invalid(it) if it.code == Code::Unauthenticated), "{error}");
    let _still_free = admin.hold(Hold::seats(&trip, ["1B", "1C"])).await.unwrap();

    let forged = format!("{}{}", &secret[..secret.len() - 4], "0000");
    let error = rig.rejects(&rig.anonymous().token(&forged), "unknown to this cluster").await;
    assert!(!format!("{error:?} {client:?}").contains(&secret[21..60]));
    let name = "short".into();
    let roles = vec!["read-only".into()];
    let request = pb::CreateTokenRequest { name, roles, ttl_ms: 3_000, ..Default::default() };
    let (_, short) = admin.create_token(request).await.unwrap();
    let expiring = watch(&rig, None, Some(&short)).await;

    let identity = client_identity(&[Role::Booking], None);
    let serial = rig.ca.issue("shop", &identity, &[], in_days(1)).unwrap().serial.to_uppercase();
    let watching = watch(&rig, Some("shop"), None).await;
    admin
        .revoke_certificate(pb::RevokedCertificate { serial, ..Default::default() })
        .await
        .unwrap();
    assert!(end_of(watching).await.message().contains("certificate shop"));
    rig.rejects(&rig.credentials("shop"), "has been revoked").await;
    assert!(end_of(expiring).await.message().contains("has expired"));
    rig.rejects(&rig.anonymous().token(short), "has expired").await;
    rig.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_forwarded_call_is_checked_as_its_caller_and_audited_once() {
    let mut rig = Rig::start(3, &secure_settings()).await;
    let admin = rig.admin_with_tenants().await;
    open_trip(rig.channel(1, Port::Client, Some("admin")), "a:1").await;
    let (_, booking) = Rig::token(&admin, &[Role::Booking], Some("a")).await;
    let (token, manager) = Rig::token(&admin, &[Role::InventoryAdmin], Some("a")).await;
    let command_id = bytes::Bytes::from_static(&[1; 16]);
    let block = pb::BlockRequest { command_id, seats: vec!["2A".into()], ..Default::default() };
    let batch = pb::BatchRequest {
        trip_id: "a:1".into(),
        command_id: vec![2; 16].into(),
        commands: vec![pb::PipelineCommand {
            command: Some(Command::Block(block)),
            ..Default::default()
        }],
    };
    // At least two of the nodes forward, and only the leader looks into the batch.
    for id in rig.ids() {
        let channel = rig.channel(id, Port::Client, None);
        let mut inventory = InventoryClient::new(channel.clone());
        let hold = || signed(hold_request("a:1", 1, "1A"), Some(&booking));
        eventually("a hold", async || inventory.hold(hold()).await.ok()).await;
        let error = inventory.batch(signed(batch.clone(), Some(&booking))).await.unwrap_err();
        assert!(error.message().contains("needs the role inventory-admin"), "{error}");
        let mut posing = hold();
        posing
            .metadata_mut()
            .insert_bin("seatgrid-caller-bin", MetadataValue::from_bytes(&[32, 1]));
        assert_eq!(code(&inventory.hold(posing).await.unwrap_err()), Code::PermissionDenied);

        let trip_id = "a:1".into();
        let command_id = vec![3; 16].into();
        let cancel = pb::CancelTripRequest { trip_id, command_id, ..Default::default() };
        let mut management = ManagementClient::new(channel).send_compressed(Gzip);
        management.cancel_trip(signed(cancel, Some(&manager))).await.unwrap();
    }
    rig.restart_node(3, &secure_settings()).await;
    let endpoint = rig.address(3, Port::Client);
    let read = async |log| admin.audit_log(log, Some(&endpoint)).await.ok();
    let trips = eventually("six entries", async || {
        read(pb::AuditLog::Trips).await.filter(|entries| entries.len() >= 6)
    })
    .await;
    let actor = format!("token test ({})", token.id);
    let seen =
        trips.iter().map(|it| (it.node_id, &*it.actor, &*it.action, &*it.detail, &*it.outcome));
    let expected = rig.ids().flat_map(|id| {
        ["REQUESTED", "OK"].map(|outcome| (id, &*actor, "CancelTrip", "a:1", outcome))
    });
    assert_eq!((trips.len(), BTreeSet::from_iter(seen)), (6, expected.collect()));
    let cluster = read(pb::AuditLog::Cluster).await.unwrap();
    assert_eq!((audit_chain::verify(&trips), audit_chain::verify(&cluster)), (Ok(()), Ok(())));
    assert!(cluster.iter().any(|it| it.detail.starts_with(&token.id) && it.outcome == "OK"));
    assert!(!format!("{cluster:?}").contains(&manager[21..]));
    rig.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tokens_can_be_prepared_before_auth_is_enabled_but_only_by_ops() {
    let mut rig = Rig::start(1, TLS).await;
    let anonymous = rig.client(&rig.anonymous()).await;
    let error = anonymous.create_token(pb::CreateTokenRequest::default()).await.unwrap_err();
    assert_eq!(error.code(), Code::Unauthenticated);
    let admin = rig.admin_with_tenants().await;
    let (_, monitor) = Rig::token(&admin, &[Role::ReadOnly], None).await;
    let (_, tenant) = Rig::token(&admin, &[Role::ReadOnly], Some("a")).await;

    rig.restart_node(1, &secure_settings()).await;
    rig.client(&rig.anonymous().token(&monitor)).await;
    for (path, token, status) in [
        ("/healthz", "", " 200 "),
        ("/metrics", "", " 401 "),
        ("/metrics", &tenant, " 403 "),
        ("/metrics", &monitor, " 200 "),
    ] {
        let header = format!("Authorization: Bearer {token}\r\n");
        let response = rig.get(1, None, path, if token.is_empty() { "" } else { &header }).await;
        assert!(response.lines().next().unwrap().contains(status), "{path}: {response}");
    }
    let manual = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/metrics.md");
    let manual = std::fs::read_to_string(manual).unwrap();
    let metrics = rig.get(1, Some("admin"), "/metrics", "").await;
    let secure = |name: &&str| ["tls_", "auth_", "tenant_"].iter().any(|it| name.starts_with(it));
    let names = |text: &'_ str, start: &str, end: char| -> BTreeSet<String> {
        let all = text.lines().filter_map(|line| line.strip_prefix(start)?.split(end).next());
        all.filter(secure).map(str::to_owned).collect()
    };
    assert_eq!(names(&metrics, "# TYPE seatgrid_", ' '), names(&manual, "| `seatgrid_", '`'));
    rig.stop().await;
}
