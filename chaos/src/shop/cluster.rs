//! The shop's nodes, and the operator's procedures on them.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::sync::Arc;

use anyhow::{Context as _, Result, ensure};
use client_sdk::{Client, Options};
use futures::future::try_join_all;
use node::ports::Ports;

use super::process::{Process, Seatgrid};
use super::wait::{TIMEOUT, until};
use crate::real::cluster::SLOW_RAFT;
use crate::real::network::{CLIENTS, Network};

/// The nodes of `cluster.toml`.
pub(super) const MEMBERS: RangeInclusive<u64> = 1..=3;
/// The nodes that join when the cluster grows.
pub(super) const JOINERS: RangeInclusive<u64> = 4..=5;

const SETTINGS: &str = "\
storage.segment_mib = 1
memory.reserve_mib = 1
retention.max_outage_credit_s = 10
";

/// The host's disk and scheduling delays are not under test.
const HEALTH: &str = "cluster health --max-fsync 60s --max-clock-skew 60s";

pub(super) struct Cluster {
    /// Connects to this cluster.
    pub(super) seatgrid: Seatgrid,
    pub(super) nodes: BTreeMap<u64, Process>,
    /// Carries the clients' connections to the members.
    network: Arc<Network>,
    ports: Ports,
}

/// A node's client, peer and admin address.
fn addresses(ports: &Ports, id: u64) -> [SocketAddr; 3] {
    let first = ports.all().start + 3 * (id as u16 - 1);
    [0, 1, 2].map(|offset| SocketAddr::from(([127, 0, 0, 1], first + offset)))
}

impl Cluster {
    /// Writes the configuration. No node runs yet. [`Self::silence`] needs `proxied`.
    pub(super) async fn create(mut seatgrid: Seatgrid, shards: u64, proxied: bool) -> Result<Self> {
        let ports = Ports::claim(3 * *JOINERS.end() as u16)?;
        let routes = MEMBERS.map(|id| ((CLIENTS, id), addresses(&ports, id)[0])).collect();
        let network =
            if proxied { Network::start(&routes).await? } else { Network::straight(routes) };
        let mut config =
            format!("{SLOW_RAFT}{SETTINGS}[cluster]\nid = 'chaos'\nshards = {shards}\n");
        for id in MEMBERS {
            let [client, peer, admin] = addresses(&ports, id);
            let via = network.address(CLIENTS, id).context("a member has no route")?;
            config += &format!(
                "[[cluster.nodes]]\nid = {id}\nclient = '{client}'\npeer = '{peer}'\n\
                 admin = '{admin}'\nclient_via = '{via}'\n"
            );
            seatgrid.endpoints.push(format!("http://{via}"));
        }
        std::fs::write(seatgrid.directory.join("cluster.toml"), config)?;
        let node = |id| (id, Process::new(&format!("node {id}"), &seatgrid.directory));
        let nodes = MEMBERS.chain(JOINERS).map(node).collect();
        Ok(Self { seatgrid, nodes, network, ports })
    }

    /// A new client, so that it has no connection or state from before a fault.
    pub(super) async fn client(&self) -> Result<Client> {
        let options = Options::default().deadline(TIMEOUT / 3);
        Ok(Client::connect(&self.seatgrid.endpoints, options).await?)
    }

    pub(super) fn start(&self, ids: impl IntoIterator<Item = u64>) -> Result<()> {
        for id in ids {
            let mut line =
                format!("node --config cluster.toml --id {id} --data-dir data-{id} --workers 1");
            if JOINERS.contains(&id) {
                let [client, peer, admin] = addresses(&self.ports, id);
                let [_, member, _] = addresses(&self.ports, 1);
                line +=
                    &format!(" --join {member} --client {client} --peer {peer} --admin {admin}");
            }
            self.nodes[&id].start(self.seatgrid.command(&line))?;
        }
        Ok(())
    }

    pub(super) async fn kill(&self, ids: impl IntoIterator<Item = u64>) -> Result<()> {
        try_join_all(ids.into_iter().map(|id| self.nodes[&id].kill())).await.map(drop)
    }

    pub(super) fn wipe(&self, ids: impl IntoIterator<Item = u64>) -> Result<()> {
        let directory = |id| self.seatgrid.directory.join(format!("data-{id}"));
        Ok(ids.into_iter().map(directory).try_for_each(std::fs::remove_dir_all)?)
    }

    pub(super) fn silence(&self, id: u64) {
        self.network.silence(CLIENTS, id);
    }

    /// Adds the joiners and removes the last member.
    pub(super) async fn grow(&self) -> Result<()> {
        self.start(JOINERS)?;
        until(async || {
            let known = self.client().await?.topology().await?.nodes.len();
            ensure!(known == self.nodes.len(), "only {known} nodes are members");
            self.seatgrid.run("cluster rebalance").await
        })
        .await?;
        self.nodes[MEMBERS.end()].allow_exit(true);
        self.seatgrid.run(&format!("member remove {}", MEMBERS.end())).await.map(drop)
    }

    /// Replaces the stopped members' data and starts them. `source` is a backup and its options.
    pub(super) async fn restore(&self, source: &str) -> Result<()> {
        self.wipe(MEMBERS)?;
        for id in MEMBERS {
            self.seatgrid
                .run(&format!("backup restore {source} --id {id} --data-dir data-{id}"))
                .await?;
        }
        self.start(MEMBERS)
    }

    /// Starts the stopped cluster from one member's data.
    pub(super) async fn recover_from(&self, survivor: u64) -> Result<()> {
        let lost = Vec::from_iter(others(survivor).map(|id| id.to_string())).join(",");
        let options = format!("--data-dir data-{survivor} --lost {lost} --confirm chaos");
        self.seatgrid.run(&format!("cluster unsafe-recover {options}")).await?;
        self.start([survivor])?;
        until(async || self.check_reads().await).await?;
        self.wipe(others(survivor))?;
        self.start(others(survivor))?;
        until(async || self.seatgrid.run("cluster rebalance").await).await.map(drop)
    }

    /// Fails unless every shard serves reads, as those of a closed cluster do.
    pub(super) async fn check_reads(&self) -> Result<()> {
        self.seatgrid.run("trip list").await.map(drop)
    }

    /// Fails while the shop has not finished its reconciliation.
    pub(super) async fn reopen(&self) -> Result<()> {
        self.seatgrid.run("cluster reopen").await.map(drop)
    }

    /// Whether `cluster health` exits with 0.
    pub(super) async fn reports_health(&self) -> Result<bool> {
        Ok(self.seatgrid.output(&format!("{HEALTH} --timeout 1s")).await?.status.success())
    }

    /// Fails unless every group has a leader and all its replicas.
    pub(super) async fn check_health(&self) -> Result<()> {
        self.seatgrid.run(HEALTH).await.map(drop)
    }
}

/// All members except one.
pub(super) fn others(id: u64) -> impl Iterator<Item = u64> {
    MEMBERS.filter(move |other| *other != id)
}
