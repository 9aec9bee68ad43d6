//! The options of `seatgrid node` for joining a cluster, with or without a configuration file.

use std::path::Path;

use config_errors::Mistake;
use node::config::HostPort;
use node::{Config, ConfigError, StartOptions, text_file};
use toml::{Table, Value};

use crate::base::failure::Failure;
use crate::context::Context;
use crate::process::node_config::{DEFAULT_CONFIG, config_failure, read_config, start_failure};

const MAX_CONFIG_BYTES: u64 = 1 << 20;

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Joining a cluster")]
pub(crate) struct JoinArgs {
    /// Join the cluster that has a node at one of these peer addresses.
    ///
    /// Keep the option on later starts: it lets the node come back after the loss of its disk.
    #[arg(long, env = "SEATGRID_JOIN", value_name = "HOST:PORT,…")]
    #[arg(value_delimiter = ',', value_parser = address)]
    join: Vec<HostPort>,
    /// Join without `member add` if the other configured nodes already form a cluster.
    ///
    /// Unlike --join, this also suits the nodes that create the cluster, so all can use it.
    #[arg(long, env = "SEATGRID_AUTO_JOIN")]
    auto_join: bool,
    /// This node's address for clients. With the addresses given as options, a configuration file
    /// is optional and its `[cluster]` section is not used.
    #[arg(long, value_name = "HOST:PORT", value_parser = address)]
    #[arg(requires_all = ["join", "peer", "admin"])]
    client: Option<HostPort>,
    /// This node's address for other nodes.
    #[arg(long, value_name = "HOST:PORT", value_parser = address, requires = "client")]
    peer: Option<HostPort>,
    /// This node's address for metrics and health checks.
    #[arg(long, value_name = "HOST:PORT", value_parser = address, requires = "client")]
    admin: Option<HostPort>,
    /// The address to bind instead of --client.
    #[arg(long, value_name = "HOST:PORT", value_parser = address, requires = "client")]
    client_listen: Option<HostPort>,
    /// The address to bind instead of --peer.
    #[arg(long, value_name = "HOST:PORT", value_parser = address, requires = "client")]
    peer_listen: Option<HostPort>,
    /// The failure zone with which this node joins.
    #[arg(long, requires = "client")]
    zone: Option<String>,
    /// The share of replicas with which this node joins, relative to the others. Default: 1.
    #[arg(long, requires = "client", value_parser = clap::value_parser!(u32).range(1..=1_000))]
    weight: Option<u32>,
}

/// Parses `HOST:PORT`, or a URL as `seatgrid member list` prints it.
pub(crate) fn address(text: &str) -> Result<HostPort, String> {
    let bare = ["http://", "https://"].iter().find_map(|scheme| text.strip_prefix(scheme));
    bare.unwrap_or(text).trim_end_matches('/').parse()
}

impl JoinArgs {
    /// The configuration of node `id`, from the file at `path` and these options.
    pub(crate) async fn configure(
        &self,
        context: &Context,
        path: &Path,
        id: u64,
        data_dir: &Path,
    ) -> Result<(Config, StartOptions), Failure> {
        let with_seeds = |options: Result<StartOptions, ConfigError>| {
            let mut options = options.map_err(config_failure)?;
            options.join.clone_from(&self.join);
            options.auto_join = self.auto_join;
            Ok::<_, Failure>(options)
        };
        if self.client.is_none() {
            return Ok((read_config(path)?, with_seeds(StartOptions::read(path))?));
        }
        let text = match text_file::read(path, MAX_CONFIG_BYTES) {
            Ok(text) => text,
            Err(_) if path == Path::new(DEFAULT_CONFIG) && !path.exists() => String::new(),
            Err(error) => return Err(Failure::usage(format!("{}: {error}", path.display()))),
        };
        let options = with_seeds(StartOptions::parse(path, &text))?;
        let mut file: Table = text.parse().map_err(|error| {
            Failure::usage(format!("{}: {}", path.display(), Mistake::of_toml(&text, &error)))
        })?;
        let mut parse = |cluster_id: String, shards: u32| {
            file.insert("cluster".to_owned(), self.cluster_section(id, cluster_id, shards));
            let text = file.to_string();
            // The lines of this text are not those of the file.
            let config = Config::parse(path, &text)
                .map_err(|error| config_failure(ConfigError { line: 0, ..error }))?;
            Ok::<_, Failure>((config, with_seeds(StartOptions::parse(path, &text))?))
        };
        // Reports invalid settings before waiting for the cluster.
        parse("unknown".to_owned(), 1)?;
        if !data_dir.exists() {
            context.output.status("contacting the cluster");
        }
        let identity = node::identify_cluster(id, data_dir, &options).await;
        let (cluster_id, shards) = identity.map_err(start_failure)?;
        parse(cluster_id, shards)
    }

    fn cluster_section(&self, id: u64, cluster_id: String, shards: u32) -> Value {
        let addresses = [
            ("client", &self.client),
            ("peer", &self.peer),
            ("admin", &self.admin),
            ("client_listen", &self.client_listen),
            ("peer_listen", &self.peer_listen),
        ];
        let node = addresses
            .map(|(key, address)| (key, address.as_ref().map(|it| Value::from(it.to_string()))))
            .into_iter()
            .chain([
                ("id", Some(Value::from(id.cast_signed()))),
                ("zone", self.zone.clone().map(Value::from)),
                ("weight", self.weight.map(Value::from)),
            ]);
        let node: Table = node.filter_map(|(key, value)| Some((key.to_owned(), value?))).collect();
        let cluster: [(&str, Value); 3] =
            [("id", cluster_id.into()), ("shards", shards.into()), ("nodes", vec![node].into())];
        Value::Table(cluster.into_iter().map(|(key, value)| (key.to_owned(), value)).collect())
    }
}
