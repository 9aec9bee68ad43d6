//! Hosts that would freeze or mislead a node.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use client_sdk::ids::HoldId;
use client_sdk::pb::cluster_client::ClusterClient;
use client_sdk::pb::inventory_client::InventoryClient;
use client_sdk::{Cancel, Client, Options, pb};
use rustix::process::{Pid, Resource, Rlimit, Signal, prlimit};
use testkit::Process;
use testkit::blocking::until;
use tonic::transport::Endpoint;

use super::{Hosts, SECURE, book, trips};

const DAY_S: i64 = 86_400;

#[test]
fn nodes_whose_files_are_deleted_stop_acknowledging_and_keep_running() {
    let mut hosts = Hosts::running(3, "");
    let mut bookings = Vec::new();
    hosts.elect(1, "");
    fs::remove_dir_all(hosts.data_dir(1)).unwrap();
    until("health names the node", || hosts.health("").contains("missing_file"));
    assert_eq!(hosts.metric(1, "seatgrid_data_file_missing"), 1.0);
    hosts.book(&mut bookings);

    fs::remove_dir_all(hosts.data_dir(2).join("wal")).unwrap();
    until("the second node notices", || hosts.log(2).contains("acknowledges nothing more"));
    let sold = hosts.runtime.block_on(async {
        book(&hosts.connect(Duration::from_secs(1)).await?, &mut bookings).await
    });
    assert!(sold.is_err() && hosts.nodes.values_mut().all(Process::is_running));
    let node = hosts.nodes.get_mut(&1).unwrap();
    node.signal(Signal::TERM);
    assert_eq!(node.exit_code("the node"), Some(0));
}

#[test]
fn unread_log_output_blocks_neither_sales_nor_the_exit() {
    let mut hosts = Hosts::new(1, "");
    let (mut reader, pipe) = std::io::pipe().unwrap();
    let mut command = hosts.command_of(1, "node --workers 1");
    command.env("RUST_LOG", "trace").stdout(std::process::Stdio::null()).stderr(pipe);
    hosts.nodes.insert(1, Process::spawn(&mut command));
    drop(command);
    hosts.open_trips("");
    until("lines are dropped", || hosts.metric(1, "seatgrid_log_dropped_lines_total") > 0.0);
    let mut bookings = Vec::new();
    hosts.book(&mut bookings);
    assert_eq!(hosts.missing(&bookings), []);
    let node = hosts.nodes.get_mut(&1).unwrap();
    node.signal(Signal::TERM);
    assert_eq!(node.exit_code("the node"), Some(0));
    assert!(reader.read(&mut [0]).unwrap() > 0);
}

#[test]
fn leaked_connections_leave_descriptors_for_a_snapshot() {
    let hosts = Hosts::running(1, "");
    let mut bookings = Vec::new();
    hosts.book(&mut bookings);
    // The SDK replaces its connection after one slow fsync, and the node would refuse the new one.
    let url = format!("http://{}", hosts.endpoint(1));
    let channel = hosts.runtime.block_on(Endpoint::new(url).unwrap().connect()).unwrap();
    let mut cluster = ClusterClient::new(channel.clone());
    hosts.runtime.block_on(cluster.get_topology(pb::GetTopologyRequest::default())).unwrap();
    let limit = Rlimit { current: Some(256), maximum: Some(256) };
    prlimit(Some(Pid::from_child(&hosts.nodes[&1].child)), Resource::Nofile, limit).unwrap();
    let leak = || {
        let mut socket = TcpStream::connect(hosts.endpoint(1)).unwrap();
        // Without its preface, the node would soon close it. A refused connection is closed already.
        drop(socket.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"));
        socket
    };
    let mut leaked = Vec::new();
    while hosts.metric(1, "seatgrid_open_files") < 150.0 {
        leaked.extend((0..10).map(|_| leak()));
    }
    assert!(hosts.health("").contains("open_files"));

    leaked.extend((0..256).map(|_| leak()));
    until("connections are refused", || {
        hosts.metric(1, "seatgrid_connections_refused_total") > 200.0
    });
    hosts.runtime.block_on(cluster.snapshot_now(pb::SnapshotNowRequest {})).unwrap();
    let mut inventory = InventoryClient::new(channel);
    for trip in trips() {
        let hold = HoldId::from_u128(1).unwrap();
        let request = pb::HoldBestRequest {
            trip_id: trip.to_string(),
            hold_id: hold.as_bytes().to_vec().into(),
            quantity: 1,
            ..Default::default()
        };
        let confirm = pb::ConfirmRequest {
            trip_id: request.trip_id.clone(),
            hold_id: request.hold_id.clone(),
            ..Default::default()
        };
        hosts.runtime.block_on(inventory.hold_best(request)).unwrap();
        hosts.runtime.block_on(inventory.confirm(confirm)).unwrap();
        bookings.push((trip, hold));
    }
    drop(leaked);
    assert_eq!(hosts.missing(&bookings), []);
}

#[test]
fn the_connections_of_one_tenant_leave_room_for_others() {
    let mut hosts = Hosts::new(1, SECURE);
    hosts.text("certs init", 0);
    hosts.start_all();
    let admin = "--tls-ca certs/ca.crt --tls-cert certs/admin.crt";
    hosts.open_trips(admin);
    for tenant in ["a", "b"] {
        hosts.json(&format!("tenant create {tenant} {admin}"), 0);
        hosts.json(&format!("certs client {tenant} --role booking --tenant {tenant}"), 0);
    }
    // Clients may have 192 files, and one tenant a quarter of those.
    let limit = Rlimit { current: Some(256), maximum: Some(256) };
    prlimit(Some(Pid::from_child(&hosts.nodes[&1].child)), Resource::Nofile, limit).unwrap();
    let endpoint = Endpoint::new(format!("https://{}", hosts.endpoint(1))).unwrap();
    let connect = |name: &str| {
        let [ca, cert, key] = ["ca.crt".into(), format!("{name}.crt"), format!("{name}.key")]
            .map(|file: String| hosts.path(&format!("certs/{file}")));
        let store = tls::CertStore::open(Some(&ca), Some((&cert, &key))).unwrap();
        hosts.runtime.block_on(async {
            let mut client = ClusterClient::new(tls::Connector::new(store).channel(&endpoint));
            let answer = client.get_topology(pb::GetTopologyRequest::default()).await;
            (client, answer.err().map(|status| pb::Problem::from_status(&status).code()))
        })
    };
    // The client keeps the refused connections too, which together would exceed the limit.
    let mut connections = Vec::from_iter((0..220).map(|_| connect("a")));
    let errors = Vec::from_iter(connections.iter().map(|(_, error)| *error));
    assert_eq!(errors[..48], [None; 48]);
    assert_eq!(errors[48..], [Some(pb::Code::Overloaded); 172]);
    assert_eq!(["b", "admin"].map(|name| connect(name).1), [None; 2]);

    connections.swap_remove(0);
    until("a closed connection frees its slot", || connect("a").1.is_none());
}

#[test]
fn a_leader_that_was_suspended_answers_no_read_from_its_old_lease() {
    let hosts = Hosts::running(3, "");
    let mut bookings = Vec::new();
    hosts.elect(1, "");
    hosts.book(&mut bookings);
    let (trip, hold) = &bookings[0];
    let url = format!("http://{}", hosts.endpoint(1));
    let channel = hosts.runtime.block_on(Endpoint::new(url).unwrap().connect()).unwrap();
    let mut old_leader = InventoryClient::new(channel);
    let mut read = || {
        let trip_id = trip.as_str().into();
        let hold_id = hold.as_bytes().to_vec().into();
        let mut request =
            tonic::Request::new(pb::GetHoldRequest { trip_id, hold_id, ..Default::default() });
        request.set_timeout(Duration::from_secs(1));
        proto::metadata::disable_forwarding(request.metadata_mut());
        hosts.runtime.block_on(old_leader.get_hold(request)).map(|it| it.get_ref().state())
    };
    until("the leader answers", || read().is_ok());

    hosts.nodes[&1].pause();
    // Not earlier, or the shift below would set the node's monotonic clock back.
    let suspended_at = Instant::now();
    hosts.runtime.block_on(async {
        let options = Options::default().deadline(testkit::DEADLINE);
        let client = Client::connect([hosts.endpoint(2)], options).await.unwrap();
        client.cancel(Cancel::all(trip, *hold)).await.unwrap();
    });
    // What the peers have sent meanwhile would tell the old leader of its successor.
    [2, 3].iter().for_each(|id| hosts.nodes[id].signal(Signal::KILL));
    let seconds = suspended_at.elapsed().as_secs() + 1;
    std::thread::sleep(Duration::from_secs(seconds).saturating_sub(suspended_at.elapsed()));
    hosts.preload.shift_monotonic_clock(-seconds.cast_signed());
    hosts.nodes[&1].signal(Signal::CONT);
    let answer = read();
    assert!(answer.is_err(), "{answer:?}");
}

#[test]
fn a_leader_with_a_wrong_clock_checks_credentials_by_the_time_of_the_majority() {
    let mut hosts = Hosts::new(3, SECURE);
    hosts.text("certs init", 0);
    hosts.start_all();
    let ca = "--tls-ca certs/ca.crt";
    let admin = "--tls-ca certs/ca.crt --tls-cert certs/admin.crt";
    hosts.open_trips(admin);
    let token = hosts.json(&format!("token create shop --role booking --ttl 7d {admin}"), 0);
    fs::write(hosts.path("token"), token["token"].as_str().unwrap()).unwrap();
    hosts.elect(1, admin);
    let first = format!("--endpoints {}", hosts.endpoint(1));
    let cases = [(30, format!("1A {ca} --auth-token-file token")), (-2, format!("2A {admin}"))];
    for (days, arguments) in cases {
        hosts.preload.shift_wall_clock(days * DAY_S);
        let offset = format!("offset_ms={}", &(days * DAY_S).to_string()[..3]);
        until("the node notices", || hosts.log(1).contains(&offset));
        hosts.json(&format!("hold a {arguments} {first}"), 0);
        hosts.preload.shift_wall_clock(0);
        until("the clock is right", || {
            hosts.log(1).matches("contradicts").count() > usize::from(days < 0)
        });
    }
}
