//! The ports, directory and lifetime of `seatgrid dev --ephemeral`.

use std::fs;
use std::os::unix::process::parent_id;
use std::time::Duration;

use actors::seat_map::ClusterVersion;
use client_sdk::{Client, pb};
use node::ports::Ports;
use tempfile::TempDir;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::{sleep, timeout};

use super::{Args, READY_TIMEOUT, log_path};
use crate::base::failure::{Exit, Failure};

/// `PR_SET_PDEATHSIG` would also fire when only the parent's spawning thread exits.
const PARENT_POLL_INTERVAL: Duration = Duration::from_millis(100);

const READY_POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Keeps the ports reserved, and removes the directory when dropped.
pub(super) struct Ephemeral {
    parent: u32,
    _ports: Ports,
    _dir: TempDir,
}

impl Ephemeral {
    /// Replaces the directory and the ports in `args`.
    pub(super) fn prepare(args: &mut Args) -> Result<Self, Failure> {
        let parent = parent_id();
        let ports = Ports::claim(3 * args.nodes)?;
        let dir = TempDir::with_prefix("seatgrid-").map_err(|error| {
            let failure = Failure::new(format!("cannot create a temporary directory: {error}"));
            failure.hint("set TMPDIR to a writable directory")
        })?;
        args.dir = dir.path().into();
        args.port = ports.all().start;
        args.port_stride = args.nodes;
        Ok(Self { parent, _ports: ports, _dir: dir })
    }

    /// Completes when the parent process has exited, or the terminal has closed.
    pub(super) async fn orphaned(&self) {
        let parent_exited = async {
            while parent_id() == self.parent {
                sleep(PARENT_POLL_INTERVAL).await;
            }
        };
        tokio::select! {
            () = parent_exited => {}
            Some(()) = async { signal(SignalKind::hangup()).ok()?.recv().await } => {}
        }
    }
}

/// Waits until a test's first call can use every feature.
pub(super) async fn wait_until_ready(client: &Client, args: &Args) -> Result<(), Failure> {
    let is_ready = |status: pb::GetStatusResponse| {
        let latest = ClusterVersion::LATEST.get();
        let is_active =
            |replica: &pb::ReplicaStatus| replica.leader != 0 && replica.cluster_version == latest;
        status.metadata.is_some_and(|group| group.leader != 0 && group.members > 0)
            && status.replicas.iter().all(is_active)
    };
    let ready = async {
        for endpoint in args.endpoints() {
            while !client.status(&endpoint).await.is_ok_and(is_ready) {
                sleep(READY_POLL_INTERVAL).await;
            }
        }
    };
    let late = |_| Failure::with_exit(Exit::Unavailable, "the nodes did not elect their leaders");
    timeout(READY_TIMEOUT, ready).await.map_err(late)
}

/// Adds the nodes' own errors to a failed start, because their logs are about to be removed.
pub(super) fn with_logs(failure: Failure, args: &Args) -> Failure {
    let last_error = |id| {
        let log = fs::read_to_string(log_path(&args.dir, id)).ok()?;
        let error = log.lines().rev().find_map(|line| line.strip_prefix("error: "))?;
        Some(format!("node {id}: {error}"))
    };
    (1..=args.nodes).rev().filter_map(last_error).fold(failure, Failure::prepend_hint)
}
