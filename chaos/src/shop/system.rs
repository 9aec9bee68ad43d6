//! The processes and stand-ins of a run.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use anyhow::{Context as _, Result};
use node::ports::Ports;
use parking_lot::Mutex;
use reqwest::Method;
use serde_json::Value;

use super::api::{Api, Caller, refusal};
use super::archiver::Archiver;
use super::cluster::{Cluster, MEMBERS};
use super::consumer::Consumer;
use super::database::Database;
use super::edges::Edge;
use super::journal::{Clock, Journal};
use super::process::{Process, Seatgrid};
use super::provider::Provider;
use super::rules::Findings;
use super::wait::{POLL, until};
use super::{Fault, Options, Plan, Step};

/// Attempts of a write whose outcome is unknown.
const ATTEMPTS: usize = 3;

pub(super) struct System {
    pub(super) edges: Vec<Edge>,
    pub(super) consumer: Consumer,
    pub(super) archiver: Archiver,
    pub(super) cluster: Cluster,
    pub(super) database: Database,
    pub(super) provider: Provider,
    pub(super) clock: Clock,
    pub(super) journal: Arc<Mutex<Journal>>,
    pub(super) findings: Arc<Findings>,
    requests: AtomicUsize,
    _edge_ports: Ports,
}

impl System {
    /// Starts the nodes, the database and the provider, and configures the rest.
    pub(super) async fn create(
        plan: &Plan,
        steps: &[Step],
        options: &Options,
        directory: &Path,
    ) -> Result<Self> {
        let program = options.binary.canonicalize();
        let program =
            program.with_context(|| format!("cannot run {}", options.binary.display()))?;
        let clock = Clock::start();
        let journal = Arc::default();
        let findings = Arc::new(Findings::new(clock));
        let seatgrid = Seatgrid {
            program,
            directory: directory.to_owned(),
            mutant: options.mutant,
            endpoints: Vec::new(),
        };
        let proxied = steps.iter().any(|step| step.faults.contains(&Fault::SilentNode));
        let cluster = Cluster::create(seatgrid, plan.shards, proxied).await?;
        cluster.start(MEMBERS)?;
        let database = Database::create(directory, options.sqlite).await?;
        let provider = Provider::start().await?;
        std::fs::create_dir(directory.join("mail"))?;
        let urls = database.urls();
        let mut edges = Vec::new();
        let ports = Ports::claim(urls.len() as u16)?;
        let http = reqwest::Client::builder().no_proxy().tls_certs_only([]).build()?;
        for (url, port) in urls.iter().zip(ports.all()) {
            let api = Api {
                url: format!("http://127.0.0.1:{port}"),
                http: http.clone(),
                clock,
                journal: Arc::clone(&journal),
                findings: findings.clone(),
            };
            edges.push(Edge::create(&cluster.seatgrid, edges.len() + 1, api, url, &provider.url)?);
        }
        Ok(Self {
            consumer: Consumer::new(&cluster.seatgrid),
            archiver: Archiver::new(&cluster.seatgrid),
            edges,
            cluster,
            database,
            provider,
            clock,
            journal,
            findings,
            requests: AtomicUsize::new(0),
            _edge_ports: ports,
        })
    }

    pub(super) async fn start(&self) -> Result<()> {
        until(async || self.cluster.check_health().await).await?;
        self.edges.iter().try_for_each(Edge::start)?;
        for edge in &self.edges {
            until(async || edge.api.check_ready().await).await?;
        }
        self.archiver.begin_archive().await?;
        self.consumer.start()
    }

    pub(super) fn directory(&self) -> &Path {
        &self.cluster.seatgrid.directory
    }

    pub(super) fn processes(&self) -> impl Iterator<Item = &Process> {
        let edges = self.edges.iter().map(|edge| &edge.process);
        let postgres = self.database.postgres().ok().map(|postgres| &postgres.process);
        let tools = [&self.consumer.process, &self.archiver.process];
        self.cluster.nodes.values().chain(edges).chain(postgres).chain(tools)
    }

    /// Completes when a process exits by itself.
    pub(super) async fn unexpected_exit(&self) -> anyhow::Error {
        loop {
            if let Err(error) = self.processes().try_for_each(Process::check_exit) {
                return error;
            }
            tokio::time::sleep(POLL).await;
        }
    }

    /// A client behind a load balancer that ignores readiness.
    pub(super) fn session<'a>(&'a self, caller: &'a Caller) -> Session<'a> {
        Session { system: self, caller, edges: &self.edges }
    }
}

/// Sends one caller's requests to some edges in turn.
#[derive(Clone, Copy)]
pub(super) struct Session<'a> {
    pub(super) system: &'a System,
    pub(super) caller: &'a Caller,
    edges: &'a [Edge],
}

impl<'a> Session<'a> {
    pub(super) fn only(self, edge: &'a Edge) -> Self {
        Self { edges: std::slice::from_ref(edge), ..self }
    }

    fn next_number(self) -> usize {
        self.system.requests.fetch_add(1, Ordering::Relaxed)
    }

    fn api(self, number: usize) -> &'a Api {
        &self.edges[number % self.edges.len()].api
    }

    pub(super) async fn get(self, path: &str) -> Result<Value> {
        self.api(self.next_number()).get(self.caller, path).await
    }

    pub(super) async fn list<T: serde::de::DeserializeOwned>(self, path: &str) -> Result<Vec<T>> {
        self.api(self.next_number()).list(self.caller, path).await
    }

    pub(super) async fn post(self, path: &str, body: Value) -> Result<Value> {
        self.write(Method::POST, path, body, ATTEMPTS).await
    }

    pub(super) async fn post_once(self, path: &str, body: Value) -> Result<Value> {
        self.write(Method::POST, path, body, 1).await
    }

    pub(super) async fn put(self, path: &str, body: Value) -> Result<Value> {
        self.write(Method::PUT, path, body, ATTEMPTS).await
    }

    /// Retries on the next edge with the same idempotency key.
    async fn write(
        self,
        method: Method,
        path: &str,
        body: Value,
        attempts: usize,
    ) -> Result<Value> {
        let first = self.next_number();
        let key = format!("request-{first}");
        let mut number = first;
        loop {
            let result =
                self.api(number).write(self.caller, method.clone(), path, &key, &body).await;
            number += 1;
            if result.is_ok() || refusal(&result).is_some() || number == first + attempts {
                return result;
            }
            tokio::time::sleep(5 * POLL).await;
        }
    }
}
