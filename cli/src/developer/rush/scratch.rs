//! A temporary cluster and shop, as child processes.

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use clap::value_parser;
use client_sdk::{Client, Credentials, Options};
use edge::Config;
use edge::rehearsal::ScratchDatabase;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use rustix::process::{Pid, Signal, kill_process};
use serde::Serialize;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::{Child, Command};
use tokio::time::timeout;

use super::Target;
use super::http::Shop;
use crate::base::failure::Failure;
use crate::base::{escape, value};

const START_TIMEOUT: Duration = Duration::from_secs(60);
const STOP_TIMEOUT: Duration = Duration::from_secs(15);
/// The sections that `SEATGRID_EDGE__*` variables may tune. Others could name live systems.
const TUNABLE: [&str; 6] = ["WAITING_ROOM", "DATABASE", "SAGA", "HTTP", "CHECKOUT", "RATE_LIMITS"];

#[derive(Debug, clap::Args)]
#[group(id = "scratch")]
pub(super) struct Args {
    /// Use a new, temporary database on this PostgreSQL server instead of SQLite.
    #[arg(long, value_name = "URL")]
    postgres: Option<String>,
    /// Number of edge processes. More than one need --postgres.
    #[arg(long, default_value_t = 1, value_parser = value_parser!(u16).range(1..=64))]
    edges: u16,
    /// Number of nodes.
    #[arg(long, default_value_t = 3, value_parser = value_parser!(u16).range(1..=9))]
    nodes: u16,
    /// Time that the payment provider takes to answer each call of the shop.
    #[arg(long, value_name = "DURATION", default_value = "0ms", value_parser = latency)]
    provider_latency: Duration,
    /// Render and store a PDF for each order.
    #[arg(long)]
    pdfs: bool,
    /// Where to create the directory for data and logs. Its disk affects the result.
    #[arg(long, default_value = ".")]
    dir: PathBuf,
    /// Keep the data and logs. They are always kept if the verdict is not `clean`.
    #[arg(long)]
    pub(super) keep: bool,
}

fn latency(text: &str) -> Result<Duration, String> {
    let latency = Some(value::duration(text)?).filter(|it| *it <= Duration::from_secs(5));
    latency.ok_or_else(|| "must be at most 5s, such as 300ms".to_owned())
}

/// What has been created so far.
#[derive(Default)]
pub(super) struct Scratch {
    dir: Option<PathBuf>,
    database: Option<ScratchDatabase>,
    /// `seatgrid dev`, then the edges.
    children: Vec<Child>,
}

/// CPU seconds. Those of a PostgreSQL server are not included.
#[derive(Clone, Copy, Serialize)]
pub(super) struct Cpu {
    pub(super) edges: f64,
    pub(super) nodes: f64,
    pub(super) buyers: f64,
}

impl Cpu {
    pub(super) fn since(self, earlier: Self) -> Self {
        Self {
            edges: self.edges - earlier.edges,
            nodes: self.nodes - earlier.nodes,
            buyers: self.buyers - earlier.buyers,
        }
    }
}

impl Scratch {
    pub(super) async fn start(&mut self, args: &Args) -> Result<Target, Failure> {
        if args.edges > 1 && args.postgres.is_none() {
            return Err(
                Failure::usage("several edges cannot share SQLite").hint("add --postgres URL")
            );
        }
        let dir = self.dir.insert(create_dir(&args.dir)?).clone();
        let database_url = match &args.postgres {
            Some(server) => self.database.insert(ScratchDatabase::create(server).await?).url(),
            None => format!(
                "sqlite://{}/edge.db",
                utf8_percent_encode(&dir.to_string_lossy(), NON_ALPHANUMERIC)
            ),
        };
        let port = free_ports(args.nodes)?;
        let endpoints =
            Vec::from_iter((0..args.nodes).map(|n| format!("http://127.0.0.1:{}", port + n)));
        let storage =
            if args.pdfs { dir.join("tickets").display().to_string() } else { "none".into() };
        let text = config_text(endpoints.clone(), database_url, storage, args.provider_latency);
        let config = Config::parse(&text, environment())?;
        fs::write(dir.join("edge.toml"), text)?;

        let dev =
            format!("dev --no-edge --no-samples --dir . --port {port} --nodes {}", args.nodes);
        self.spawn(&dir, "cluster", &dev).await?;
        let options = Options::default().deadline(START_TIMEOUT);
        let client = Client::connect_with(endpoints, options, &Credentials::default()).await?;
        // This needs a leader on every shard.
        client.list_trips("", 1).await?;
        let mut urls = Vec::new();
        for number in 1..=args.edges {
            let edge = "edge --config edge.toml --listen 127.0.0.1:0";
            let banner = self.spawn(&dir, &format!("edge-{number}"), edge).await?;
            let url = banner["url"].as_str().and_then(|url| url.parse().ok());
            urls.push(url.ok_or_else(|| Failure::new("an edge did not print its URL"))?);
        }
        Ok(Target { shop: Shop::new(&urls, None)?, config, client })
    }

    /// Starts a server, and returns the JSON that it prints once it is ready.
    async fn spawn(&mut self, dir: &Path, name: &str, command: &str) -> Result<Value, Failure> {
        let log = dir.join(format!("{name}.log"));
        let mut child = Command::new(std::env::current_exe()?)
            .args(command.split(' '))
            .arg("--output=json")
            .current_dir(dir)
            .env_clear()
            .envs(environment())
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(fs::File::create(&log)?)
            .kill_on_drop(true)
            .spawn()?;
        let mut lines = BufReader::new(child.stdout.take().expect("stdout is piped")).lines();
        self.children.push(child);
        if let Ok(Ok(Some(line))) = timeout(START_TIMEOUT, lines.next_line()).await
            && let Ok(banner) = serde_json::from_str(&line)
        {
            return Ok(banner);
        }
        let log = fs::read_to_string(log)?;
        let reason = escape::inline(log.lines().last().unwrap_or("it printed nothing"));
        Err(Failure::new(format!("{name} did not start: {reason}")).hint("--keep keeps its log"))
    }

    /// `None` if the servers run elsewhere, or the system does not tell.
    #[cfg(feature = "bench")]
    pub(super) fn cpu(&self) -> Option<Cpu> {
        use benches::cost;
        let ids = Vec::from_iter(self.children.iter().filter_map(Child::id));
        let (nodes, edges) = ids.split_at_checked(1)?;
        let [edges, nodes, buyers] = [cost::of_trees(edges), cost::of_trees(nodes), cost::own()]
            .map(|cost| cost.processor.as_secs_f64());
        (nodes > 0.0).then_some(Cpu { edges, nodes, buyers })
    }

    #[cfg(not(feature = "bench"))]
    pub(super) fn cpu(&self) -> Option<Cpu> {
        None
    }

    /// Stops the servers. Returns the names of what was kept or could not be removed.
    pub(super) async fn stop(self, keep: bool) -> Vec<String> {
        for mut child in self.children.into_iter().rev() {
            if let Some(pid) = child.id().and_then(|id| Pid::from_raw(id.cast_signed()))
                && kill_process(pid, Signal::TERM).is_ok()
            {
                // Dropping the child kills it if it is still running.
                drop(timeout(STOP_TIMEOUT, child.wait()).await);
            }
        }
        let dir = self.dir.filter(|dir| keep || fs::remove_dir_all(dir).is_err());
        let mut kept = Vec::from_iter(dir.map(|dir| dir.display().to_string()));
        if let Some(database) = self.database
            && (keep || database.remove().await.is_err())
        {
            kept.push(format!("database {}", database.name));
        }
        kept
    }
}

/// Only its owner may read it, because the settings can contain a password.
fn create_dir(parent: &Path) -> Result<PathBuf, Failure> {
    let dir = parent.join(format!("seatgrid-rush-{:08x}", rand::random::<u32>()));
    let created = fs::DirBuilder::new().mode(0o700).create(&dir).and_then(|()| dir.canonicalize());
    created.map_err(|error| {
        Failure::new(format!("{}: {error}", dir.display())).hint("choose another --dir")
    })
}

fn config_text(
    endpoints: Vec<String>,
    database_url: String,
    storage: String,
    provider_latency: Duration,
) -> String {
    let latency_ms = provider_latency.as_millis() as u32;
    // The database is as temporary as this file.
    let key = format!("{:032x}{:032x}", rand::random::<u128>(), rand::random::<u128>());
    let keys = vec![key];
    let table = toml::toml! {
        [edge]
        endpoints = endpoints
        database_url = database_url
        encryption.keys = keys
        payments.provider = "sandbox"
        payments.sandbox_latency_ms = latency_ms
        tickets.storage = storage
    };
    table.to_string()
}

fn environment() -> impl Iterator<Item = (String, String)> {
    let all = std::env::vars_os()
        .filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    all.filter(|(name, _)| match name.strip_prefix("SEATGRID_EDGE__") {
        Some(key) => key.split_once("__").is_some_and(|(section, _)| TUNABLE.contains(&section)),
        None => !name.starts_with("SEATGRID_") && !name.starts_with("OTEL_"),
    })
}

/// The first of the ports that `seatgrid dev` needs, below the ephemeral range.
fn free_ports(nodes: u16) -> Result<u16, Failure> {
    let are_free = |&first: &u16| {
        let mut ports = (first..first + nodes).flat_map(|port| [port, port + 100, port + 200]);
        ports.all(|port| TcpListener::bind(("127.0.0.1", port)).is_ok())
    };
    let found = (0..100).map(|_| rand::random_range(27_000..32_000)).find(are_free);
    found.ok_or_else(|| Failure::new("found no free ports for the nodes"))
}
