//! TLS on the three ports: invalid certificates, node identities, rotation and migration.

use std::os::unix::fs::PermissionsExt as _;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use proto::pb::cluster_client::ClusterClient;
use proto::pb::peer_client::PeerClient;
use proto::pb::{self, install_snapshot_request::Part};
use seatgrid_client_sdk::{Client, Credentials, Options};
use testkit::{DEADLINE, eventually};
use tls::{Connector, Identity, Role};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tonic::transport::Channel;

use super::rig::{Load, Port, Rig, TLS, client_identity, in_days, open_trip};

const EXPIRY: &str = "seatgrid_tls_certificate_expiry_timestamp_seconds{certificate=\"node\"}";

fn yesterday() -> SystemTime {
    SystemTime::now() - Duration::from_hours(24)
}

fn plaintext(rig: &Rig, port: Port) -> Channel {
    Channel::from_shared(format!("http://{}", rig.address(1, port))).unwrap().connect_lazy()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn invalid_certificates_get_an_error_that_names_the_cause() {
    let rig = Rig::start(1, TLS).await;
    let stranger = Rig::new(1);
    // A connection that never starts its handshake must not delay the others.
    let _idle = TcpStream::connect(rig.address(1, Port::Client)).await.unwrap();
    rig.client(&rig.credentials("admin")).await;

    rig.ca.issue("old", &client_identity(&[Role::Ops], None), &[], yesterday()).unwrap();
    rig.rejects(&rig.credentials("old"), "rejected our certificate: it has expired").await;
    let cert = stranger.ca.path("admin.crt");
    let key = stranger.ca.path("admin.key");
    let foreign = rig.anonymous().certificate(cert, &key);
    rig.rejects(&foreign, "rejected our certificate: it is not signed by a trusted CA").await;
    rig.rejects(&stranger.anonymous(), "server's certificate is not signed by a trusted CA").await;
    let mismatched = rig.anonymous().certificate(rig.ca.path("admin.crt"), &key);
    rig.rejects(&mismatched, "the key does not belong to").await;
    rig.rejects(&Credentials::tls(&key), "expected a certificate in PEM format").await;
    let mut plain = ClusterClient::new(plaintext(&rig, Port::Client));
    plain.get_topology(pb::GetTopologyRequest {}).await.unwrap_err();
    assert!(rig.metric(1, "seatgrid_tls_handshake_failures_total").await.unwrap() >= 3.0);

    // The node keeps its certificate if the file is replaced by another node's.
    let hosts = ["127.0.0.1".to_owned()];
    let before = rig.metric(1, EXPIRY).await.unwrap();
    rig.ca.issue("node-1", &Identity::Node(2), &hosts, in_days(9)).unwrap();
    let failures = async || rig.metric(1, "seatgrid_tls_reload_failures_total").await;
    eventually("a failed reload", async || failures().await.filter(|&count| count > 0.0)).await;
    assert_eq!(rig.metric(1, EXPIRY).await, Some(before));

    rig.ca.issue("node-1", &Identity::Node(1), &["other".to_owned()], in_days(1)).unwrap();
    rig.rejects(&rig.anonymous(), "is not valid for the host 127.0.0.1").await;
    rig.ca.issue("node-1", &Identity::Node(1), &hosts, yesterday()).unwrap();
    rig.rejects(&rig.anonymous(), "the server's certificate expired at 20").await;
    let mode = rig.nodes.dir().join("node-1").metadata().unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o700);
    rig.stop().await;
}

#[tokio::test]
async fn a_node_does_not_start_with_an_unsuitable_certificate() {
    let mut rig = Rig::new(1);
    let hosts = ["127.0.0.1".to_owned()];
    for (identity, expires, cause) in [
        (Identity::Node(2), in_days(1), "node-1.crt: the certificate is not for node 1"),
        (client_identity(Role::ALL, None), in_days(1), "is not for node 1"),
        (Identity::Node(1), yesterday(), "node-1.crt: the certificate expired at 20"),
    ] {
        rig.ca.issue("node-1", &identity, &hosts, expires).unwrap();
        let error = rig.start_node(1, TLS).await.unwrap_err().to_string();
        assert!(error.contains(cause), "{error}");
    }
    let error = rig.start_node(1, "[auth]\nenabled = true").await.unwrap_err().to_string();
    assert!(error.contains("it needs [tls]"), "{error}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_peer_message_must_come_from_and_go_to_the_certified_node() {
    let rig = Rig::start(1, TLS).await;
    rig.ca.issue("node-2", &Identity::Node(2), &[], in_days(1)).unwrap();
    let envelope =
        |from| Some(pb::Envelope { cluster_id: "test".into(), from, to: 1, ..Default::default() });
    let recall = async |channel: Channel, from| {
        let request = pb::RecallRequest { envelope: envelope(from), ..Default::default() };
        PeerClient::new(channel).recall(request).await
    };
    let as_node_2 = rig.channel(1, Port::Peer, Some("node-2"));
    recall(as_node_2.clone(), 2).await.unwrap();

    let mut peer = PeerClient::new(as_node_2.clone());
    let vote = pb::VoteRequest { envelope: envelope(3), ..Default::default() };
    let hand_over = pb::HandOverRequest { envelope: envelope(3), ..Default::default() };
    for error in [
        recall(as_node_2, 3).await.unwrap_err(),
        peer.vote(vote).await.unwrap_err(),
        peer.hand_over(hand_over).await.unwrap_err(),
    ] {
        assert!(error.message().contains("the certificate is for node 2"), "{error}");
    }
    for (from, is_answered) in [(2, true), (3, false)] {
        let frame = pb::ReplicateRequest { envelope: envelope(from), ..Default::default() };
        let mut answers = peer.replicate(tokio_stream::once(frame)).await.unwrap().into_inner();
        assert_eq!(answers.message().await.unwrap().is_some(), is_answered);
    }
    let header = pb::SnapshotHeader { envelope: envelope(3), ..Default::default() };
    let part = pb::InstallSnapshotRequest { part: Some(Part::Header(header)) };
    peer.install_snapshot(tokio_stream::once(part)).await.unwrap_err();

    for name in [Some("admin"), None] {
        recall(rig.channel(1, Port::Peer, name), 2).await.unwrap_err();
    }
    recall(plaintext(&rig, Port::Peer), 2).await.unwrap_err();
    let to_node_3 = Connector::to_node(rig.store(Some("node-2")), Arc::new(3.into()));
    let error = recall(to_node_3.channel(&rig.endpoint(1, Port::Peer)), 2).await.unwrap_err();
    assert!(error.message().contains("is for node 1, not 3"), "{error}");
    rig.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn certificates_and_the_ca_rotate_under_load_without_a_failed_call() {
    let mut rig = Rig::start(3, TLS).await;
    for id in rig.ids() {
        open_trip(rig.channel(id, Port::Client, Some("admin")), "load").await;
    }
    let load = Load::start(rig.client(&rig.credentials("admin")).await);
    let old = ["admin.crt", "admin.key"].map(|file| rig.nodes.dir().join(file));
    for file in &old {
        std::fs::copy(rig.ca.path(file.file_name().unwrap().to_str().unwrap()), file).unwrap();
    }
    for step in 0..3 {
        // Each step also renews the certificates, so that the metric shows its arrival.
        let expires = in_days(2 + step);
        match step {
            0 => rig.ca.add_ca().and_then(|()| rig.ca.renew_all(expires)),
            1 => rig.ca.switch_ca(expires),
            _ => rig.ca.retire_ca().and_then(|()| rig.ca.renew_all(expires)),
        }
        .unwrap();
        let expires = expires.duration_since(UNIX_EPOCH).unwrap().as_secs() as f64;
        for id in rig.ids() {
            let loaded = async || rig.metric(id, EXPIRY).await.filter(|&at| at == expires);
            eventually("the new certificate", loaded).await;
        }
        load.progresses().await;
    }
    // These restarts make the load and the remaining node connect with the reloaded files.
    for id in [1, 2] {
        rig.restart_node(id, TLS).await;
        load.progresses().await;
    }
    let [cert, key] = old;
    rig.rejects(&rig.anonymous().certificate(cert, key), "not signed by a trusted CA").await;
    load.stop().await;
    rig.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_plaintext_cluster_moves_to_tls_by_rolling_restarts() {
    let mut rig = Rig::start(3, "").await;
    open_trip(plaintext(&rig, Port::Client), "load").await;
    rig.rejects(&rig.anonymous(), "TLS handshake failed").await;
    let mut load = Load::start(rig.client(&Credentials::default()).await);
    for mode in ["allow", "prefer", "require"] {
        if mode == "require" {
            load.stop().await;
            load = Load::start(rig.client(&rig.credentials("admin")).await);
        }
        for id in rig.ids() {
            rig.restart_node(
                id,
                &format!("{TLS}mode = '{mode}'\n[auth]\nenabled = {}", mode == "require"),
            )
            .await;
            let ready =
                async || rig.get(id, None, "/readyz", "").await.contains(" 200 ").then_some(());
            eventually("a ready node", ready).await;
            load.progresses().await;
        }
    }
    load.stop().await;
    let once = Options::default().deadline(Duration::ZERO);
    Client::connect([rig.address(1, Port::Client)], once).await.unwrap_err();
    rig.stop().await;
}

/// Sends `bytes`, and waits until the node closes the connection.
async fn assert_closed_after(mut socket: impl AsyncRead + AsyncWrite + Unpin, bytes: &str) {
    socket.write_all(bytes.as_bytes()).await.unwrap();
    let ended = tokio::time::timeout(DEADLINE, socket.read_to_end(&mut Vec::new())).await.is_ok();
    assert!(ended, "the connection is still open after {bytes:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_port_closes_a_connection_that_sends_no_request() {
    let secure = Rig::start(1, TLS).await;
    let plain = Rig::start(1, "").await;
    let mut in_use = plain_socket(&plain, Port::Admin).await;
    in_use.write_all(b"GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n").await.unwrap();
    let mut closings = Vec::new();
    for (port, name, half) in [
        (Port::Client, None, "PRI * HTTP/2.0"),
        (Port::Peer, Some("node-1"), "PRI * HTTP/2.0"),
        (Port::Admin, None, "GET /healthz HTTP/1.1\r\nHo"),
    ] {
        for bytes in ["", half] {
            let encrypted = secure.socket(1, port, name).await.unwrap();
            closings.push(tokio::spawn(assert_closed_after(encrypted, bytes)));
            let unencrypted = plain_socket(&plain, port).await;
            closings.push(tokio::spawn(assert_closed_after(unencrypted, bytes)));
        }
    }
    futures::future::try_join_all(closings).await.unwrap();

    let last = b"GET /healthz HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n";
    in_use.write_all(last).await.unwrap();
    let mut responses = String::new();
    in_use.read_to_string(&mut responses).await.unwrap();
    assert_eq!(responses.matches("200 OK").count(), 2, "{responses}");
    secure.stop().await;
    plain.stop().await;
}

async fn plain_socket(rig: &Rig, port: Port) -> TcpStream {
    TcpStream::connect(rig.address(1, port)).await.unwrap()
}
