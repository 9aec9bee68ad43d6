//! `seatgrid dev`: a cluster of three nodes on this machine, with a shop and sample trips.

mod banner;
#[cfg_attr(not(feature = "gateway"), path = "no_edge.rs")]
mod edge;
mod ephemeral;
mod runner;
mod samples;
mod secure;

use std::fmt::Write as _;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use client_sdk::{Client, Credentials, Options};
use futures::future::OptionFuture;
use proto::ids::TripId;
use tokio::task::JoinSet;

use self::banner::{Banner, NodeInfo};
use self::edge::Edge;
use self::ephemeral::Ephemeral;
use self::runner::Runner;
use crate::base::cluster_time::DEV_CLUSTER_ID;
use crate::base::connection::{ConnectionArgs, create_private_files};
use crate::base::failure::{Exit, Failure};
use crate::base::output;
use crate::base::output::Output;
use crate::context::Context;

/// Timeout for the initial leader elections.
const READY_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Directory for the data and logs of all nodes.
    #[arg(long, default_value = "seatgrid-data")]
    dir: PathBuf,
    /// Start a cluster for tests: take free ports and a temporary directory, print the addresses as
    /// one line of JSON, allow `seatgrid clock advance`, and exit with the parent process.
    #[arg(long, conflicts_with_all = ["dir", "port"])]
    ephemeral: bool,
    /// Number of nodes.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=9))]
    nodes: u16,
    /// Shard count of a new cluster. Fewer shards batch better on a small machine.
    #[arg(long, default_value_t = 3)]
    shards: u32,
    /// Client port of the first node; other nodes use the next ports. Peer ports are 100 higher and
    /// admin ports 200 higher.
    #[arg(long, default_value_t = 7001)]
    port: u16,
    /// Distance from a node's client port to its peer port, and from that to its admin port.
    #[arg(skip = 100_u16)]
    port_stride: u16,
    /// Port of the HTTP API and its pages. Default: 8080, or a free port if that is taken.
    #[arg(long, hide = cfg!(not(feature = "gateway")))]
    http_port: Option<u16>,
    /// Run the nodes without the HTTP API and its pages.
    #[arg(long, env = "SEATGRID_DEV_NO_EDGE", conflicts_with = "http_port")]
    no_edge: bool,
    /// Do not open sample trips.
    #[arg(long)]
    no_samples: bool,
    /// Enable `seatgrid fault` and write its token to `faults.token` in --dir.
    #[arg(long)]
    faults: bool,
    /// Use TLS on every port and require credentials, with a new CA in --dir.
    #[arg(long)]
    secure: bool,
    /// Memory each node reserves at startup, in MiB. More avoids page faults under load.
    #[arg(long, default_value_t = 1)]
    reserve_mib: u32,
    /// Idle seconds after which a trip is evicted from memory. A few small trips that have changed
    /// also wait for a snapshot, such as `seatgrid cluster snapshot`. Default: 60.
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..=86_400))]
    passivate_after_s: Option<u64>,
    /// Do not restart nodes that exit.
    #[arg(long)]
    no_restart: bool,
}

impl Args {
    fn scheme(&self) -> &'static str {
        if self.secure { "https" } else { "http" }
    }

    fn endpoints(&self) -> Vec<String> {
        let scheme = self.scheme();
        (0..self.nodes).map(|n| format!("{scheme}://127.0.0.1:{}", self.port + n)).collect()
    }

    /// The client, peer and admin port of a node, counted from 0.
    fn ports(&self, node: u16) -> [u16; 3] {
        [0, 1, 2].map(|kind| self.port + kind * self.port_stride + node)
    }

    /// Checks that the ports of all nodes exist.
    fn check_port(&self) -> Result<(), Failure> {
        let highest = u16::MAX - 2 * self.port_stride - (self.nodes - 1);
        if (1..=highest).contains(&self.port) {
            return Ok(());
        }
        let failure = Failure::usage(format!("--port must be 1 to {highest}"));
        Err(failure.hint("the nodes also use higher ports; --ephemeral chooses free ones"))
    }

    fn clock_file(&self) -> Option<PathBuf> {
        self.ephemeral.then(|| self.dir.join("clock"))
    }

    fn announce(&self, context: &Context, banner: &Banner) -> Result<(), Failure> {
        if !self.ephemeral {
            return context.print(banner);
        }
        // The parent may have exited before this process could note its id.
        let is_read = output::try_line(&Output::Json.render(banner)?)?;
        is_read.then_some(()).ok_or_else(|| Failure::new("standard output is closed"))
    }

    /// Connects as the client `name`.
    async fn client(&self, name: &str, options: Options) -> Result<Client, Failure> {
        let credentials = match self.secure {
            true => ConnectionArgs::of(&secure::certs_dir(&self.dir), name).credentials()?,
            false => Credentials::default(),
        };
        Ok(Client::connect_with(self.endpoints(), options, &credentials).await?)
    }
}

pub(crate) async fn run(context: &Context, mut args: Args) -> Result<(), Failure> {
    args.check_port()?;
    create_private_files();
    let ephemeral = args.ephemeral.then(|| Ephemeral::prepare(&mut args)).transpose()?;
    let edge = Edge::listen(&args)?;
    let config = write_config(&args)?;
    if args.secure {
        secure::prepare(&args.dir, args.nodes, &args.endpoints())?;
    }
    let mut nodes = JoinSet::new();
    // The nodes share this machine, so divide the cores between them.
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let workers = (cores / usize::from(args.nodes)).max(1);
    let (stop, stopped) = tokio::sync::watch::channel(false);
    for id in 1..=args.nodes {
        let config = config.clone();
        let dir = args.dir.clone();
        let reserve_mib = args.reserve_mib;
        let clock_file = args.clock_file();
        let runner = Runner { id, workers, reserve_mib, config, dir, clock_file };
        nodes.spawn(runner.keep_running(!args.no_restart, stopped.clone()));
    }
    let finished = tokio::select! {
        served = serve(context, &args, edge) => served,
        () = node::shutdown_signal(false) => Ok(()),
        Some(()) = OptionFuture::from(ephemeral.as_ref().map(Ephemeral::orphaned)) => Ok(()),
    };
    if !args.ephemeral {
        context.output.status("stopping");
    }
    // Sending fails only if every runner has already finished.
    let _ = stop.send(true);
    while nodes.join_next().await.is_some() {}
    finished.map_err(|failure| match args.ephemeral {
        true => ephemeral::with_logs(failure, &args),
        false => failure,
    })
}

/// Waits for leaders, opens the samples, prints the banner and serves until cancelled.
async fn serve(context: &Context, args: &Args, edge: Option<Edge>) -> Result<(), Failure> {
    let client = args.client("admin", Options::default().deadline(READY_TIMEOUT)).await?;
    if args.ephemeral {
        ephemeral::wait_until_ready(&client, args).await?;
    }
    let trips = if args.no_samples { Vec::new() } else { samples::open(&client).await? };
    let nodes = (1..).zip(args.endpoints()).map(|(node, endpoint)| NodeInfo {
        node,
        endpoint,
        metrics: format!("{}://127.0.0.1:{}/metrics", args.scheme(), args.ports(node - 1)[2]),
        log: log_path(&args.dir, node).display().to_string(),
    });
    let banner = Banner {
        endpoints: args.endpoints(),
        dir: args.dir.display().to_string(),
        nodes: nodes.collect(),
        trips: trips.iter().map(TripId::to_string).collect(),
        shop: None,
        env_file: args.secure.then(|| args.dir.join(secure::ENV_FILE).display().to_string()),
    };
    match edge {
        Some(edge) => edge.serve(context, args, &trips, banner).await?,
        None => args.announce(context, &banner)?,
    }
    std::future::pending().await
}

/// Writes the configuration of a new cluster, or checks that the existing one matches.
fn write_config(args: &Args) -> Result<PathBuf, Failure> {
    let path = args.dir.join("cluster.toml");
    let failed = |e: std::io::Error| Failure::new(format!("{}: {e}", path.display()));
    let mut text = format!("[cluster]\nid = \"{DEV_CLUSTER_ID}\"\nshards = {}\n", args.shards);
    for n in 0..args.nodes {
        let [client, peer, admin] = args.ports(n);
        // Writing to a string does not fail.
        let _ = write!(
            text,
            "\n[[cluster.nodes]]\nid = {}\nclient = \"127.0.0.1:{client}\"\n\
             peer = \"127.0.0.1:{peer}\"\nadmin = \"127.0.0.1:{admin}\"\n",
            n + 1
        );
    }
    if let Some(seconds) = args.passivate_after_s {
        let _ = write!(text, "\n[trips]\npassivate_after_s = {seconds}\n");
    }
    if args.ephemeral {
        // A node fills two segments at startup. These hold a layout of 8 MiB.
        text += "\n[storage]\nsegment_mib = 16\n";
    }
    if args.secure {
        text += crate::operator::cluster::cluster_init::SECURE_SECTIONS;
    }
    if args.faults {
        let token = args.dir.join("faults.token");
        let _ = write!(text, "\n[faults]\nenabled = true\ntoken_file = {:?}\n", token.display());
        write_token(&token)?;
    }
    match fs::read_to_string(&path) {
        Ok(found) if found == text => Ok(path),
        Ok(_) => {
            let why = format!("{} belongs to a cluster with different settings", path.display());
            let failure = Failure::with_exit(Exit::Usage, why);
            Err(failure.hint("start it with the same settings, or choose another --dir"))
        }
        Err(_) => {
            fs::create_dir_all(&args.dir).map_err(failed)?;
            fs::write(&path, text).map_err(failed)?;
            Ok(path)
        }
    }
}

/// Writes a random token unless the file exists.
fn write_token(path: &Path) -> Result<(), Failure> {
    if path.exists() {
        return Ok(());
    }
    let written = fs::create_dir_all(path.parent().unwrap_or(path))
        .and_then(|()| fs::write(path, format!("{:032x}\n", rand::random::<u128>())))
        .and_then(|()| fs::set_permissions(path, fs::Permissions::from_mode(0o600)));
    written.map_err(|e| Failure::new(format!("{}: {e}", path.display())))
}

fn log_path(dir: &Path, id: u16) -> PathBuf {
    dir.join(format!("node-{id}.log"))
}
