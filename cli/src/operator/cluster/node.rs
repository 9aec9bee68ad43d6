//! `seatgrid node`: runs one cluster node until shutdown.

use std::num::NonZeroUsize;
use std::path::PathBuf;

use node::Node;
use serde_json::json;

use super::join::JoinArgs;
use crate::base::failure::{Exit, Failure};
use crate::context::Context;
use crate::process::cpu_idle::disable_idle_states;
use crate::process::huge_pages::Suspended;
use crate::process::node_config::{DEFAULT_CONFIG, start_failure};
use crate::process::open_files::raise_open_file_limit;
use crate::process::telemetry::Service;
use crate::process::{memory, memory_release, telemetry};

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Cluster configuration file, shared by all nodes.
    #[arg(long, default_value = DEFAULT_CONFIG, env = "SEATGRID_CONFIG")]
    config: PathBuf,
    /// This node's id in the configuration.
    #[arg(long)]
    id: u64,
    /// Directory for the WAL and snapshots.
    #[arg(long, env = "SEATGRID_DATA_DIR", default_value = "seatgrid-data")]
    data_dir: PathBuf,
    /// Worker threads. Default: one per CPU core.
    #[arg(long, env = "SEATGRID_WORKERS")]
    workers: Option<NonZeroUsize>,
    /// Memory to reserve at startup, in MiB. Overrides `memory.reserve_mib`.
    #[arg(long, env = "SEATGRID_RESERVE_MIB", value_parser = clap::value_parser!(u32).range(0..=1_048_576))]
    reserve_mib: Option<u32>,
    /// Do not activate a higher cluster version. 7, the lowest value, keeps a rollback to 0.5.0
    /// possible.
    #[arg(long, env = "SEATGRID_MAX_CLUSTER_VERSION", value_name = "N")]
    max_cluster_version: Option<u32>,
    /// Listen on an address other than loopback without `[auth]`. Anybody who reaches the node can
    /// then read and change everything.
    #[arg(long, env = "SEATGRID_ALLOW_UNAUTHENTICATED")]
    allow_unauthenticated: bool,
    /// Also stop when stdin closes, so that the node does not outlive its parent.
    #[arg(long, hide = true)]
    until_stdin_ends: bool,
    /// Let clients advance the clock, which the nodes of a test cluster share through this file.
    #[arg(long, hide = true)]
    test_clock: Option<PathBuf>,
    #[command(flatten)]
    joining: JoinArgs,
}

impl Args {
    pub(crate) fn workers(&self) -> Option<NonZeroUsize> {
        self.workers
    }
}

pub(crate) async fn run(
    context: &Context,
    args: Args,
    small_pages: Option<Suspended>,
) -> Result<(), Failure> {
    let configured = args.joining.configure(context, &args.config, args.id, &args.data_dir).await;
    let (mut config, mut options) = configured?;
    raise_open_file_limit();
    crate::base::connection::create_private_files();
    let _flush =
        telemetry::start(Service::Node(args.id), &config.telemetry, None, &options.tracing);
    let reserve_mib = memory::fit(&mut config, &options.memory, args.reserve_mib);
    if let Some(small_pages) = small_pages.filter(|_| reserve_mib <= 1) {
        tokio::spawn(small_pages.until_large());
    }
    let reserve = memory::reserve(reserve_mib).map_err(|error| {
        let failure = Failure::with_exit(
            Exit::Failed,
            format!("memory.reserve_mib: cannot spawn a thread: {error}"),
        );
        failure.hint("raise the thread limit; see `ulimit -u`")
    })?;
    let awake = *config.processor.awake.get_ref();
    let _awake = awake.then(|| disable_idle_states("processor.awake")).transpose()?;
    options.max_cluster_version = args.max_cluster_version;
    options.allow_unauthenticated = args.allow_unauthenticated;
    options.test_clock = args.test_clock.map(|file| node::TestClock::new(file).into());
    let started = Node::start_with(&config, args.id, &args.data_dir, options).await;
    let mut running = started.map_err(start_failure)?;
    tokio::spawn(memory_release::run(running.trip_budget(), reserve));
    let message = format!("node {} is up; press Ctrl-C to stop it", args.id);
    context.output.done(&message, &json!({ "node": args.id }))?;
    tokio::select! {
        why = running.failed() => {
            if running.is_removed() {
                running.drain_and_stop().await;
                return context.output.done(&why, &json!({ "node": args.id, "removed": true }));
            }
            let hint = match why.contains("data predates") {
                true => "a restart does not help; see docs/cluster/recovery.md",
                false => "restart the node; acknowledged commands are on disk",
            };
            return Err(Failure::with_exit(Exit::Failed, why).hint(hint));
        }
        () = node::shutdown_signal(args.until_stdin_ends) => {}
    }
    running.drain_and_stop().await;
    Ok(())
}
