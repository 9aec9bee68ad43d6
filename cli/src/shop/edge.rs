//! `seatgrid edge`, and the `--config` option of the commands that use the edge's database.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use client_sdk::Client;
use config_errors::Mistake;
use edge::{Config, Database, Operator, Server};
use node::config::{HostPort, NodeSpec};
use node::telemetry::TracingOptions;
use serde_json::json;

use crate::base::failure::Failure;
use crate::context::Context;
use crate::process::open_files::raise_open_file_limit;
use crate::process::telemetry;
use crate::process::telemetry::Service;

const DEFAULT_FILE: &str = "cluster.toml";
const MAX_FILE_BYTES: u64 = 1 << 20;

#[derive(Debug, clap::Args)]
pub(crate) struct ConfigArg {
    /// File with the edge's settings. Default: cluster.toml, if it exists.
    #[arg(long, env = "SEATGRID_CONFIG", value_name = "FILE", global = true)]
    config: Option<PathBuf>,
}

impl ConfigArg {
    fn path(&self) -> Option<&Path> {
        self.config.as_deref().or(Some(Path::new(DEFAULT_FILE)).filter(|path| path.exists()))
    }

    /// Opens the database, creating it if necessary.
    pub(super) async fn create_database(&self) -> Result<Database, Failure> {
        Ok(Database::open(&read_config(self.path())?).await?)
    }

    pub(crate) async fn database(&self) -> Result<Database, Failure> {
        Ok(Database::open(&self.with_existing_database()?).await?)
    }

    pub(crate) async fn operator(&self, context: &Context) -> Result<(Operator, Client), Failure> {
        let config = self.with_existing_database()?;
        let client = connect(context, &config).await?;
        Ok((Operator::connect(config, client.clone()).await?, client))
    }

    fn with_existing_database(&self) -> Result<Config, Failure> {
        let config = read_config(self.path())?;
        let hint = "pass the edge's --config; for `seatgrid dev` that is edge.toml in its --dir";
        Database::ensure_exists(&config).map_err(|error| Failure::from(error).hint(hint))?;
        Ok(config)
    }
}

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    config: ConfigArg,
    /// Address to serve HTTP on. Overrides edge.listen.
    #[arg(long, value_name = "IP:PORT")]
    listen: Option<SocketAddr>,
    /// Serve the inventory API without the shop.
    #[arg(long)]
    gateway_only: bool,
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let mut config = read_config(args.config.path())?;
    config.gateway_only |= args.gateway_only;
    let address = args.listen.unwrap_or(config.listen);
    // A file that also configures nodes sets the log format for the edge.
    let nodes = args.config.path().and_then(|path| node::Config::read(path).ok());
    let logs = nodes.map(|nodes| nodes.telemetry).unwrap_or_default();
    let tracing = args.config.path().map(read_tracing).transpose()?.unwrap_or_default();
    if let Some(collector) = telemetry::collector(&tracing) {
        let remedy = "run a collector on this machine";
        config.refuse_plaintext(
            "tracing.endpoint or OTEL_EXPORTER_OTLP_ENDPOINT",
            &collector,
            remedy,
        )?;
    }
    let _flush = telemetry::start(Service::Edge, &logs, None, &tracing);
    let listener =
        bind(address).map_err(|failure| failure.hint("choose another address with --listen"))?;
    let client = connect_encrypted(context, &config).await?;
    let server = Server::new(config, client, listener).await?;
    let message = format!("edge is listening on {}; press Ctrl-C to stop it", server.url());
    context.output.done(&message, &json!({ "url": server.url() }))?;
    server.run(node::shutdown_signal(false)).await;
    Ok(())
}

/// Connects to the cluster, and refuses plaintext to a node on another machine.
async fn connect_encrypted(context: &Context, config: &Config) -> Result<Client, Failure> {
    let context = with_cluster_settings(context, config);
    if context.connection.tls_ca.is_some() {
        return context.client().await;
    }
    refuse_remote_nodes(config, &context.endpoints)?;
    let client = context.client().await?;
    // A node on this machine can name others that are not.
    refuse_remote_nodes(config, &client.endpoints())?;
    Ok(client)
}

fn refuse_remote_nodes(config: &Config, endpoints: &[String]) -> Result<(), Failure> {
    for endpoint in endpoints {
        let scheme = if endpoint.contains("://") { "" } else { "http://" };
        let url = format!("{scheme}{endpoint}");
        config.refuse_plaintext("edge.cluster.ca_file", &url, "set it to the cluster's CA")?;
    }
    Ok(())
}

/// Reads the `[tracing]` section, which the edge shares with the nodes.
fn read_tracing(path: &Path) -> Result<TracingOptions, Failure> {
    #[derive(serde::Deserialize)]
    struct File {
        #[serde(default)]
        tracing: TracingOptions,
    }
    let invalid = |reason: String| Failure::usage(format!("{}: {reason}", path.display()));
    let text = node::text_file::read(path, MAX_FILE_BYTES).map_err(|e| invalid(e.to_string()))?;
    let file: File =
        toml::from_str(&text).map_err(|e| invalid(Mistake::of_toml(&text, &e).to_string()))?;
    Ok(file.tracing)
}

pub(crate) fn bind(address: SocketAddr) -> Result<tokio::net::TcpListener, Failure> {
    raise_open_file_limit();
    Server::bind(address)
        .map_err(|error| Failure::new(format!("cannot listen on {address}: {error}")))
}

pub(crate) fn read_config(path: Option<&Path>) -> Result<Config, Failure> {
    let source = path.map_or("environment".into(), Path::to_string_lossy);
    let text = path.map(|path| node::text_file::read(path, MAX_FILE_BYTES)).transpose();
    let text = text.map_err(|error| Failure::usage(format!("{source}: {error}")))?;
    let env = std::env::vars_os()
        .filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    let mut config = Config::parse(&text.unwrap_or_default(), env).map_err(|error| {
        Failure::usage(format!("{source}: {error}")).hint(
            "docs/reference/edge-settings.md lists every key; SEATGRID_EDGE__* variables \
             override the file",
        )
    })?;
    // The edge takes the nodes' `client` keys as they are, and a wildcard cannot be dialled.
    let is_wildcard = |endpoint: &String| {
        endpoint.trim_start_matches("http://").parse().is_ok_and(|it: HostPort| it.is_wildcard())
    };
    if config.endpoints.iter().any(is_wildcard)
        && let Some(endpoints) = path.and_then(advertised_endpoints)
    {
        config.endpoints = endpoints;
    }
    Ok(config)
}

fn advertised_endpoints(path: &Path) -> Option<Vec<String>> {
    let nodes = node::StartOptions::read(path).ok()?.nodes(&node::Config::read(path).ok()?).ok()?;
    Some(nodes.values().map(NodeSpec::endpoint).collect())
}

pub(crate) async fn connect(context: &Context, config: &Config) -> Result<Client, Failure> {
    with_cluster_settings(context, config).client().await
}

/// Options on the command line take precedence over the edge's configuration.
fn with_cluster_settings(context: &Context, config: &Config) -> Context {
    let mut context = context.clone();
    if !context.endpoints_given && !config.endpoints.is_empty() {
        context.endpoints.clone_from(&config.endpoints);
    }
    let given = &mut context.connection;
    let file = config.cluster.clone();
    given.tls_ca = given.tls_ca.take().or(file.ca_file);
    if !given.has_credential() {
        given.tls_cert = file.cert_file;
        given.tls_key = file.key_file;
        given.auth_token_file = file.token_file;
    }
    context
}
