//! The edge's server, which can stop and start again at the same address.

use std::cell::Cell;
use std::net::{SocketAddr, TcpListener};

use anyhow::{Context as _, Result};
use client_sdk::Client;
use futures::FutureExt as _;
use seatgrid_edge_server::{Config, Database, Operator, Server};
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

pub(crate) struct Edge {
    config: Config,
    cluster: Client,
    /// Stays open, so that no other test takes the port.
    socket: TcpListener,
    running: Cell<Option<(oneshot::Sender<()>, JoinHandle<()>)>>,
}

impl Edge {
    pub(super) fn new(config: Config, cluster: &Client) -> Result<Self> {
        let socket = Server::bind(([127, 0, 0, 1], 0).into())?.into_std()?;
        Ok(Self { config, cluster: cluster.clone(), socket, running: Cell::new(None) })
    }

    pub(super) fn address(&self) -> Result<SocketAddr> {
        Ok(self.socket.local_addr()?)
    }

    pub(crate) async fn start(&self) -> Result<Database> {
        let listener = tokio::net::TcpListener::from_std(self.socket.try_clone()?)?;
        let server = Server::new(self.config.clone(), self.cluster.clone(), listener).await?;
        let (stop, stopped) = oneshot::channel();
        let database = server.operator().database();
        self.running.set(Some((stop, tokio::spawn(server.run(stopped.map(drop))))));
        Ok(database)
    }

    pub(crate) async fn stop(&self) -> Result<()> {
        let (stop, server) = self.running.take().context("the edge is not running")?;
        drop(stop);
        Ok(server.await?)
    }

    /// What the command line uses.
    pub(crate) async fn operator(&self) -> Result<Operator> {
        Ok(Operator::connect(self.config.clone(), self.cluster.clone()).await?)
    }
}
