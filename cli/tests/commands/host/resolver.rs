//! One DNS name for several hosts.

use std::net::{SocketAddr, TcpStream};
use std::process::Command;
use std::time::Duration;

use tokio::net::TcpSocket;

use super::Hosts;

#[test]
fn a_name_whose_first_address_drops_packets_leads_to_the_next() {
    let hosts = Hosts::running(1, "");
    let library = hosts.path("resolver.so");
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/commands/host/resolver.c");
    let mut cc = Command::new("cc");
    cc.args(["-shared", "-fPIC", "-Wall", "-Werror", source, "-ldl", "-o"]).arg(&library);
    assert!(cc.status().unwrap().success());

    // The kernel drops the packets for a listener whose backlog is full, as a dead host does.
    let dead = SocketAddr::from(([127, 0, 0, 2], hosts.port(1)));
    let _runtime = hosts.runtime.enter();
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind(dead).unwrap();
    let _listener = socket.listen(0).unwrap();
    let _backlog = TcpStream::connect(dead).unwrap();
    let dropped = TcpStream::connect_timeout(&dead, Duration::from_millis(100)).unwrap_err();
    assert_eq!(dropped.kind(), std::io::ErrorKind::TimedOut);

    let line = format!("hold a --best 1 --timeout 60s --endpoints cluster.test:{}", dead.port());
    let output = hosts.command(&line).env("LD_PRELOAD", &library).output().unwrap();
    assert!(output.status.success(), "{output:?}");
}
