//! State shared by all commands.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use client_sdk::{Client, Options};
use serde::Serialize;

use crate::base::connection::{ConnectionArgs, GLOBAL_HEADING};
use crate::base::failure::Failure;
use crate::base::node_problem::NodeProblem;
use crate::base::output::{Output, Show};
use crate::base::value;
use crate::health::Health;

/// Time limit for the nodes' status when a failed command is diagnosed. The topology gets twice
/// that, because it is asked of one node after the other. A node's answer about the quorums
/// gets the same as the status.
const DIAGNOSIS_TIMEOUT: Duration = Duration::from_secs(1);

/// Options accepted by every command.
#[derive(Debug, clap::Args)]
pub(crate) struct Global {
    /// Addresses of one or more nodes; the rest are discovered. Default: ports 7001 to 7003 on
    /// 127.0.0.1.
    #[arg(
        long,
        global = true,
        env = "SEATGRID_ENDPOINTS",
        value_delimiter = ',',
        value_parser = value::endpoint,
        value_name = "URL,…"
    )]
    #[arg(help_heading = GLOBAL_HEADING)]
    pub(crate) endpoints: Vec<String>,
    /// Output format for results and errors.
    #[arg(long, short = 'o', global = true, value_enum, default_value_t = Output::Table)]
    #[arg(help_heading = GLOBAL_HEADING)]
    pub(crate) output: Output,
    /// Timeout for each request, including retries.
    #[arg(long, global = true, value_parser = value::positive_duration, default_value = "5s")]
    #[arg(help_heading = GLOBAL_HEADING)]
    pub(crate) timeout: Duration,
    /// Hold, confirm or cancel although a restore has closed the cluster. Needs the role
    /// inventory-admin.
    #[arg(long, global = true, help_heading = GLOBAL_HEADING)]
    while_closed: bool,
    #[command(flatten)]
    pub(crate) connection: ConnectionArgs,
}

/// Connection and output settings.
#[derive(Clone, Debug)]
pub(crate) struct Context {
    pub(crate) endpoints: Vec<String>,
    /// Whether the user chose `endpoints`, which then override a configuration file.
    pub(crate) endpoints_given: bool,
    pub(crate) output: Output,
    pub(crate) timeout: Duration,
    pub(crate) while_closed: bool,
    pub(crate) connection: ConnectionArgs,
    /// The first client that connected, kept for [`Self::diagnose`].
    pub(crate) connected: Arc<OnceLock<Client>>,
}

impl From<Global> for Context {
    fn from(global: Global) -> Self {
        let Global { mut endpoints, output, timeout, while_closed, connection } = global;
        let endpoints_given = !endpoints.is_empty();
        if !endpoints_given {
            endpoints.extend((7001..=7003).map(|port| format!("http://127.0.0.1:{port}")));
        }
        let connected = Arc::default();
        Self { endpoints, endpoints_given, output, timeout, while_closed, connection, connected }
    }
}

impl Context {
    /// Connects with default options.
    pub(crate) async fn client(&self) -> Result<Client, Failure> {
        self.client_with(Options::default()).await
    }

    /// Connects with `options`, overriding the deadline with `--timeout`.
    pub(crate) async fn client_with(&self, options: Options) -> Result<Client, Failure> {
        let options = options.deadline(self.timeout);
        let credentials = self.connection.credentials()?;
        let client = Client::connect_with(&self.endpoints, options, &credentials).await;
        let client = client.map(|it| if self.while_closed { it.while_closed() } else { it });
        if let Ok(client) = &client {
            self.connected.get_or_init(|| client.clone());
        }
        client.map_err(|error| {
            let hint = self.connection.hint(&error, &self.endpoints);
            Failure::from(error).hint(hint)
        })
    }

    /// If the cluster was unavailable, adds the shards without a leader and the nodes that do not
    /// work to the hint. The error alone may show only a timeout or a lost connection.
    pub(crate) async fn diagnose(&self, failure: Failure) -> Failure {
        let is_unexplained = failure.reports_outage() && !failure.names_nodes();
        let Some(client) = self.connected.get().filter(|_| is_unexplained) else { return failure };
        let health = Health::read(client, DIAGNOSIS_TIMEOUT);
        let Ok(Ok(health)) = tokio::time::timeout(4 * DIAGNOSIS_TIMEOUT, health).await else {
            return failure;
        };
        let nodes = health.statuses.iter().filter_map(|(&node, it)| NodeProblem::of(node, it));
        let nodes = nodes.rev().map(|problem| problem.to_string());
        nodes.chain(health.warnings(Health::missing_leader)).fold(failure, Failure::prepend_hint)
    }

    /// Writes a result to standard output.
    pub(crate) fn print<T: Show + Serialize>(&self, result: &T) -> Result<(), Failure> {
        self.output.print(result)
    }
}
