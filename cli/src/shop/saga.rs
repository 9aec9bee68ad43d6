//! `seatgrid saga`: unfinished checkout jobs, dead letters, payment issues and reconciliation.

use edge::{IssueKind, Job, JobState, PaymentIssue, Reconciliation, Resolution, money};
use serde::Serialize;

use super::edge::ConfigArg;
use crate::base::escape;
use crate::base::failure::{Exit, Failure};
use crate::base::output::{Show, table, table_text};
use crate::context::Context;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    config: ConfigArg,
    #[command(subcommand)]
    command: SagaCommand,
}

#[derive(Debug, clap::Subcommand)]
enum SagaCommand {
    /// List unfinished jobs, dead letters first, and the payment issues that need a decision.
    List {
        /// Only jobs that are out of retries.
        #[arg(long)]
        dead: bool,
        /// Maximum number of jobs, and of issues, to list.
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
    /// Decide on a payment issue. The decision is recorded in the organisation's audit log.
    Resolve {
        /// The id of the issue, or of a dead refund job.
        id: String,
        /// `refund` sends the money through the provider, `paid` records that the buyer got it in
        /// another way, `withhold` keeps it, `release` frees the places of an unknown booking, and
        /// `dismiss` only closes the issue.
        #[arg(long = "as")]
        resolution: Resolution,
        /// A note to keep with the issue, such as the reference of a bank transfer.
        #[arg(long)]
        note: Option<String>,
    },
    /// Compare recent payments with the provider and the cluster. Exits with 1 if a difference
    /// needs manual action.
    Reconcile {
        /// The cluster or the database was restored from a backup: book paid bookings that the
        /// cluster lacks again or refund them, free the seats of ended ones, and report the sales
        /// that the database lacks.
        #[arg(long)]
        after_restore: bool,
        /// The database was restored: also refund its lost orders whose rides are all ahead, and
        /// make the counter's payouts wait for staff.
        #[arg(long, requires = "after_restore")]
        refund_unknown: bool,
        /// Only list the payments that --refund-unknown would refund, and change nothing.
        #[arg(long, requires = "refund_unknown")]
        dry_run: bool,
    },
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    match args.command {
        SagaCommand::List { dead, limit } => {
            let database = args.config.database().await?;
            let wanted = limit.saturating_add(1);
            let mut jobs = database.jobs(dead.then_some(JobState::Dead), wanted).await?;
            let mut issues = database.payment_issues(wanted).await?;
            let limit = limit as usize;
            let truncated = jobs.len() > limit || issues.len() > limit;
            jobs.truncate(limit);
            issues.truncate(limit);
            context.print(&Jobs { jobs, issues, truncated })?;
            if truncated {
                let note = format!("showing at most {limit} jobs and issues; see --limit");
                context.output.status(&note);
            }
            Ok(())
        }
        SagaCommand::Resolve { id, resolution, note } => {
            let operator = args.config.operator(context).await?.0;
            context.print(&operator.resolve_payment_issue(&id, resolution, note.as_deref()).await?)
        }
        SagaCommand::Retry { id, all } => {
            let retried = args.config.database().await?.retry_jobs(id.as_deref()).await?;
            if retried == 0 && !all {
                let failure = Failure::with_exit(Exit::NotFound, "no dead letter has this id");
                return Err(failure.hint("see `seatgrid saga list --dead`"));
            }
            context.print(&Retried { retried })
        }
        SagaCommand::Reconcile { after_restore, refund_unknown, dry_run } => {
            let operator = args.config.operator(context).await?.0;
            let report = if dry_run {
                operator.preview_unknown_refunds().await?
            } else if after_restore {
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
    issues: Vec<PaymentIssue>,
    truncated: bool,
}

impl Show for Jobs {
    fn text(&self) -> String {
        if self.issues.is_empty() {
            return self.job_table();
        }
        let mut rows =
            table(["ISSUE", "KIND", "ORGANISATION", "PAYMENT", "AMOUNT", "RESOLVE AS", "CAUSE"]);
        for issue in &self.issues {
            rows.add_row([
                issue.id.clone(),
                issue.kind.to_string(),
                issue.tenant_id.clone(),
                issue.transaction_id.clone(),
                amount(issue),
                Vec::from_iter(issue.kind.resolutions().iter().map(ToString::to_string)).join(", "),
                issue.detail.clone(),
            ]);
        }
        format!("{}\n\n{}", self.job_table(), table_text(&rows))
    }
}

impl Jobs {
    fn job_table(&self) -> String {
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

impl Show for PaymentIssue {
    fn text(&self) -> String {
        format!("resolved issue {} ({}, {})", self.id, self.kind, amount(self))
    }
}

fn amount(issue: &PaymentIssue) -> String {
    match issue.kind {
        IssueKind::UnknownBooking => "unknown".into(),
        _ => money::format(issue.amount, &issue.currency)
            .unwrap_or_else(|_| issue.amount.to_string()),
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
        lines.extend(self.refunded.iter().map(|finding| format!("refunded    {finding}")));
        lines.extend(self.would_refund.iter().map(|payment| format!("to refund   {payment}")));
        lines.extend(self.unresolved.iter().map(|finding| format!("unresolved  {finding}")));
        lines.extend(self.notes.iter().map(|note| format!("note        {note}")));
        Vec::from_iter(lines.iter().map(|line| escape::inline(line))).join("\n")
    }
}
