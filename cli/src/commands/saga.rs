//! `seatgrid saga`: unfinished checkout jobs, dead letters and reconciliation.

use edge::{Job, JobState, Reconciliation};
use serde::Serialize;

use super::edge::ConfigArg;
use crate::context::Context;
use crate::escape;
use crate::failure::{Exit, Failure};
use crate::output::{Show, table, table_text};

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    config: ConfigArg,
    #[command(subcommand)]
    command: SagaCommand,
}

#[derive(Debug, clap::Subcommand)]
enum SagaCommand {
    /// List unfinished jobs, dead letters first.
    List {
        /// Only jobs that are out of retries.
        #[arg(long)]
        dead: bool,
        /// Maximum number of jobs to list.
        #[arg(long, default_value_t = 1000)]
        limit: u32,
    },
    /// Queue dead letters again.
    Retry {
        /// The job's id.
        #[arg(required_unless_present = "all")]
        id: Option<String>,
        /// Every dead letter.
        #[arg(long, conflicts_with = "id")]
        all: bool,
    },
    /// Compare recent payments with the provider and the cluster. Exits with 1 if a difference
    /// needs manual action.
    Reconcile {
        /// The cluster or the database was restored from a backup: book paid bookings that the
        /// cluster lacks again or refund them, and free the seats of ended ones.
        #[arg(long)]
        after_restore: bool,
        /// Also refund captured payments that the database lacks. Do not use this if another
        /// Seatgrid shop shares the provider's account.
        #[arg(long, requires = "after_restore")]
        refund_unknown: bool,
    },
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    match args.command {
        SagaCommand::List { dead, limit } => {
            let database = args.config.database().await?;
            context
                .print(&Jobs { jobs: database.jobs(dead.then_some(JobState::Dead), limit).await? })
        }
        SagaCommand::Retry { id, all } => {
            let retried = args.config.database().await?.retry_jobs(id.as_deref()).await?;
            if retried == 0 && !all {
                let failure = Failure::with_exit(Exit::NotFound, "no dead letter has this id");
                return Err(failure.hint("see `seatgrid saga list --dead`"));
            }
            context.print(&Retried { retried })
        }
        SagaCommand::Reconcile { after_restore, refund_unknown } => {
            let operator = args.config.operator(context).await?.0;
            let report = if after_restore {
                operator.reconcile_after_restore(refund_unknown).await?
            } else {
                operator.reconcile().await?
            };
            context.print(&report)?;
            if report.unresolved.is_empty() { Ok(()) } else { Err(Failure::silent(Exit::Failed)) }
        }
    }
}

#[derive(Serialize)]
struct Jobs {
    jobs: Vec<Job>,
}

impl Show for Jobs {
    fn text(&self) -> String {
        if self.jobs.is_empty() {
            return "no jobs".into();
        }
        let mut rows = table(["ID", "KIND", "SUBJECT", "STATE", "ATTEMPTS", "NEXT RUN", "ERROR"]);
        for job in &self.jobs {
            rows.add_row([
                job.id.clone(),
                job.kind.to_string(),
                job.subject.clone(),
                job.state.to_string(),
                job.attempts.to_string(),
                if job.state == JobState::Dead { "-".into() } else { format!("{:.0}", job.run_at) },
                job.last_error.clone().unwrap_or_default(),
            ]);
        }
        table_text(&rows)
    }
}

#[derive(Serialize)]
struct Retried {
    retried: u64,
}

impl Show for Retried {
    fn text(&self) -> String {
        format!("jobs queued again: {}", self.retried)
    }
}

impl Show for Reconciliation {
    fn text(&self) -> String {
        let mut lines = vec![format!("checked     {} payments", self.checked)];
        lines.extend(self.repaired.iter().map(|finding| format!("repaired    {finding}")));
        lines.extend(self.unresolved.iter().map(|finding| format!("unresolved  {finding}")));
        Vec::from_iter(lines.iter().map(|line| escape::inline(line))).join("\n")
    }
}
