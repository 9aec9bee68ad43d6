//! `seatgrid cluster init`: the configuration and certificates of a new, secure cluster.

use std::path::{Path, PathBuf};

use serde::Serialize;

use crate::base::failure::Failure;
use crate::base::output::{Show, table, table_text};
use crate::context::Context;
use crate::operator::security::certs;

/// The sections that secure a cluster whose certificates are in `certs` beside its configuration.
pub(crate) const SECURE_SECTIONS: &str = r#"
[tls]
ca_file = "certs/ca.crt"
cert_file = "certs/node-{id}.crt"
key_file = "certs/node-{id}.key"

[auth]
enabled = true
"#;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// DNS name or IP address of each node. A repeated host gets the next ports.
    #[arg(required = true, value_name = "HOST", num_args = 1..=99)]
    hosts: Vec<String>,
    /// Directory for cluster.toml and certs/.
    #[arg(long, default_value = ".")]
    dir: PathBuf,
    /// Name of the cluster.
    #[arg(long, default_value = "seatgrid")]
    name: String,
    /// Number of shards. It cannot be changed later.
    #[arg(long, default_value_t = 8)]
    shards: u32,
    /// Client port. The peer port is 100 higher and the admin port 200 higher.
    #[arg(long, default_value_t = 7001, value_parser = clap::value_parser!(u16).range(1..=65_000))]
    port: u16,
}

#[derive(Serialize)]
struct Written {
    config: String,
    certs: String,
    nodes: Vec<NodeRow>,
}

#[derive(Serialize)]
struct NodeRow {
    node: u64,
    endpoint: String,
}

pub(crate) fn run(context: &Context, args: &Args) -> Result<(), Failure> {
    let path = args.dir.join("cluster.toml");
    let certs_dir = args.dir.join("certs");
    if path.exists() {
        let failure = Failure::usage(format!("{} already exists", path.display()));
        return Err(
            failure.hint("choose another --dir; docs/cluster/security.md shows how to secure it")
        );
    }
    let hosts = Vec::from_iter(args.hosts.iter().map(|it| it.trim_matches(['[', ']']).to_owned()));
    tls::issue::check_hosts(&hosts).map_err(Failure::usage)?;
    let (text, nodes) = config_text(args, &hosts);
    node::Config::parse(Path::new("cluster.toml"), &text)
        .map_err(|error| Failure::usage(error.reason))?;
    let hosts = Vec::from_iter((1..).zip(hosts.into_iter().map(|host| vec![host])));
    certs::init(&certs_dir, &hosts, certs::DEFAULT_DAYS)?;
    std::fs::write(&path, text).map_err(|e| Failure::new(format!("{}: {e}", path.display())))?;
    let config = path.display().to_string();
    let certs = certs_dir.display().to_string();
    context.print(&Written { config, certs, nodes })
}

fn config_text(args: &Args, hosts: &[String]) -> (String, Vec<NodeRow>) {
    let name = toml::Value::from(args.name.as_str());
    let shards = args.shards;
    let mut text = format!("[cluster]\nid = {name}\nshards = {shards}\n");
    let mut nodes = Vec::new();
    for (at, host) in hosts.iter().enumerate() {
        let earlier = hosts[..at].iter().filter(|other| *other == host).count();
        let node = at as u64 + 1;
        let port = usize::from(args.port) + earlier;
        let host = if host.contains(':') { format!("[{host}]") } else { host.clone() };
        text += &format!("\n[[cluster.nodes]]\nid = {node}\n");
        for (key, offset) in [("client", 0), ("peer", 100), ("admin", 200)] {
            text += &format!("{key} = \"{host}:{}\"\n", port + offset);
        }
        nodes.push(NodeRow { node, endpoint: format!("https://{host}:{port}") });
    }
    text += SECURE_SECTIONS;
    (text, nodes)
}

impl Show for Written {
    fn text(&self) -> String {
        let Self { config, certs, nodes } = self;
        let mut table = table(["NODE", "ENDPOINT"]);
        for row in nodes {
            table.add_row([&row.node.to_string(), &row.endpoint]);
        }
        let endpoints = Vec::from_iter(nodes.iter().map(|row| row.endpoint.as_str())).join(",");
        format!(
            "Wrote {config} and {certs}.\n\n{}\n\n\
             Copy cluster.toml, certs/ca.crt and certs/node-N.* to node N, but not certs/ca.key. \
             There, run:\n\n  seatgrid node --config cluster.toml --id N\n\n\
             Then, here:\n\n  export SEATGRID_ENDPOINTS={endpoints}\n  \
             export SEATGRID_TLS_CA={certs}/ca.crt SEATGRID_TLS_CERT={certs}/admin.crt\n  \
             seatgrid cluster status",
            table_text(&table)
        )
    }
}
