//! The processes of a Redis primary and its replicas.

use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use tempfile::TempDir;

use crate::systems::delay::Link;
use crate::systems::ports::Ports;
use crate::systems::server::Server;

/// Running servers, the primary first.
#[derive(Debug, Default)]
pub(super) struct Group {
    servers: Vec<Server>,
    pub(super) addresses: Vec<SocketAddr>,
    folders: Vec<TempDir>,
    /// The way from each replica to the primary.
    links: Vec<Link>,
}

impl Group {
    /// Starts each server with `arguments`. Does not wait for the replicas to sync.
    pub(super) async fn start(
        program: &Path,
        arguments: &[&str],
        replicas: usize,
        round_trip: Duration,
    ) -> io::Result<Self> {
        let mut group = Self::default();
        for _ in 0..=replicas {
            let folder = tempfile::tempdir()?;
            let ports = Ports::take(&[0])?;
            let address = ports.address(0);
            let mut command = Command::new(program);
            command.args(["--bind", "127.0.0.1", "--port", &address.port().to_string()]);
            command.args(arguments).args(["--repl-diskless-sync-delay", "0"]);
            if let Some(primary) = group.addresses.first() {
                let link = Link::to(*primary, round_trip)?;
                command.args(["--replicaof", "127.0.0.1", &link.address().port().to_string()]);
                group.links.push(link);
            }
            let mut server = Server::start(&mut command, folder.path(), ports)?;
            server.wait_until_listening(address).await?;
            group.servers.push(server);
            group.addresses.push(address);
            group.folders.push(folder);
        }
        Ok(group)
    }

    pub(super) fn primary(&self) -> SocketAddr {
        self.addresses[0]
    }

    pub(super) fn processes(&self) -> Vec<u32> {
        self.servers.iter().map(Server::id).collect()
    }

    pub(super) fn folders(&self) -> Vec<PathBuf> {
        self.folders.iter().map(|folder| folder.path().to_owned()).collect()
    }
}
