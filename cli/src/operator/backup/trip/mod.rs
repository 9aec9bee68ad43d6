//! `seatgrid trip restore`. See `docs/cluster/trip-restore.md`, and `actors::seat_map::restore`.

mod live;
mod report;
mod source;

use std::collections::BTreeSet;
use std::path::PathBuf;

use actors::seat_map::restore::{Prefer, RestorePlan, RestoreRun};
use actors::seat_map::{Command, RestoreStatus, SeatMap};
use client_sdk::ids::TripId;
use client_sdk::pb::Code;
use serde_json::json;

use self::live::LiveTrip;
use self::report::Report;
use self::source::Source;
use super::KeyArg;
use super::cluster::Cluster;
use super::location::StoreArg;
use super::replay::{Target, target};
use crate::base::escape;
use crate::base::failure::{Exit, Failure};
use crate::base::output::{Output, progress};
use crate::base::value;
use crate::context::Context;
use crate::seller::trips::plan_id::{id_text, parse_id};

const STEPS_BAR: &str = "restoring {bar:30} step {pos} of {len}";
const UNFINISHED: &str = "the trip may be off sale until you repeat the command, or end the \
                          restore with --abandon";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Trip id.
    trip: TripId,
    /// A backup from before the mistake: a directory or s3://BUCKET/PREFIX.
    #[arg(long, value_name = "BACKUP", required_unless_present = "abandon")]
    from: Option<PathBuf>,
    /// Replay the log archive up to this time before the mistake, such as 2030-01-07T09:30:00Z.
    #[arg(long, value_name = "TIME", value_parser = target)]
    to: Option<Target>,
    /// The log archive, if it is not in the backup's folder or beside it. It also supplies the
    /// changes that the feed no longer has.
    #[arg(long, value_name = "SOURCE", requires = "from")]
    archive: Option<PathBuf>,
    /// Print the plan, and change nothing.
    #[arg(long)]
    dry_run: bool,
    /// Apply exactly the plan that --dry-run printed, or fail. Unaffected sales may continue.
    #[arg(long, value_name = "ID", conflicts_with = "dry_run", value_parser = parse_id)]
    plan: Option<u64>,
    /// Who keeps a seat that was sold before and after the mistake. The other is reseated. No live
    /// booking ends to make room for one that returns.
    #[arg(long, value_name = "SALE")]
    prefer: Option<Side>,
    /// The zone of the backup for a later zone that an update has merged or added. Repeatable.
    #[arg(long, value_name = "LATER=EARLIER", value_parser = value::named_text, requires = "from")]
    map_zone: Vec<(String, String)>,
    /// Accept the plan's losses and what it cannot know, and undo more than one command.
    #[arg(long)]
    force: bool,
    /// Where the trip's shard is unpacked for a moment. Default: the temporary directory.
    #[arg(long, value_name = "DIR")]
    work_dir: Option<PathBuf>,
    /// End an interrupted restore without completing it. The trip stays frozen.
    #[arg(long, conflicts_with_all = ["from", "to", "dry_run", "plan", "prefer", "force"])]
    #[arg(conflicts_with_all = ["archive", "map_zone"])]
    abandon: bool,
    #[command(flatten)]
    key: KeyArg,
    #[command(flatten)]
    store: StoreArg,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Side {
    /// The booking from before the mistake.
    Earlier,
    /// The sale after it.
    Later,
}

impl Args {
    fn prefers(&self) -> Prefer {
        if self.prefer == Some(Side::Later) { Prefer::Later } else { Prefer::Earlier }
    }

    /// A merged zone cannot be divided again, so only one of two entries for it would apply.
    fn check_zone_mapping(&self) -> Result<(), Failure> {
        let mut zones = BTreeSet::new();
        for (zone, _) in &self.map_zone {
            let is_first = zones.insert(zone);
            if !is_first {
                let message = escape::inline(&format!("--map-zone maps the zone {zone} twice"));
                return Err(Failure::usage(message).hint("choose one zone for all its later sales"));
            }
        }
        Ok(())
    }
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    args.check_zone_mapping()?;
    crate::base::connection::create_private_files();
    let cluster = Cluster::connect(context).await?;
    let mut live = LiveTrip::new(&cluster.client, &args.trip);
    // This also fails at once without the role.
    let present = live.read().await?;
    let Some(location) = &args.from else { return abandon(context, &live, present).await };
    let source = Source::read(&cluster, location, &args, live.is_damaged, context.output).await?;
    live.start_from(&source);
    let (present, plan) = live.plan(&source, &args).await?;
    let unfinished = present.as_ref().and_then(unfinished_restore);
    let restore = Restore { context, args: &args, source: &source, unfinished };
    let is_accepted = args.force || restore.report(&plan).losses == 0;
    if args.dry_run || plan.is_empty() && unfinished.is_none() && is_accepted {
        return restore.show(&plan);
    }
    restore.check_consent(&plan)?;
    let run = RestoreRun::new(rand::random());
    let plan = match &present {
        Some(present) => restore.begin(&mut live, run, present).await?,
        None => plan,
    };
    restore.apply(&mut live, run, &plan).await
}

async fn abandon(
    context: &Context,
    live: &LiveTrip<'_>,
    present: Option<SeatMap>,
) -> Result<(), Failure> {
    let Some(present) = present.filter(|map| unfinished_restore(map).is_some()) else {
        return Err(Failure::with_exit(Exit::Refused, "no restore of the trip is running"));
    };
    let run = RestoreRun::new(rand::random());
    live.send(&run.begin(&present)).await?;
    live.send(&run.give_up(false)).await?;
    let message = "the restore has ended, and bookings may be missing; the trip stays frozen \
                   until `seatgrid sale thaw`";
    context.output.done(message, &json!({ "abandoned": true }))
}

fn unfinished_restore(map: &SeatMap) -> Option<RestoreStatus> {
    map.restore_status().filter(|status| status.running)
}

/// One execution of the command.
struct Restore<'a> {
    context: &'a Context,
    args: &'a Args,
    source: &'a Source,
    /// The interrupted restore that it continues.
    unfinished: Option<RestoreStatus>,
}

impl Restore<'_> {
    fn report(&self, plan: &RestorePlan) -> Report {
        Report::new(self.args, self.source, plan)
    }

    fn show(&self, plan: &RestorePlan) -> Result<(), Failure> {
        let report = self.report(plan);
        self.context.print(&report)?;
        let is_done = plan.is_empty() && self.unfinished.is_none();
        self.context.output.status(&match is_done && (report.losses == 0 || self.args.force) {
            true => "nothing to restore; to undo a mistake, use a backup from before it".to_owned(),
            false => report.next_step(self.args.prefer),
        });
        Ok(())
    }

    /// Refuses a plan that needs a choice which the operator has not made, and prints it.
    fn check_consent(&self, plan: &RestorePlan) -> Result<(), Failure> {
        let args = self.args;
        let report = self.report(plan);
        // What remains of a partly applied plan has another id.
        let applied = self.unfinished.filter(|_| plan.only_returns()).map(|status| status.plan_id);
        let accepted = [Some(plan.id), applied];
        let message = match args.plan {
            Some(id) if !accepted.contains(&Some(id)) => {
                format!("the restore no longer does what plan {} listed", id_text(id))
            }
            _ if report.conflicts > 0 && args.prefer.is_none() => {
                format!("the restore has conflicts ({}), which need --prefer", report.conflicts)
            }
            _ if report.losses > 0 && !args.force => {
                format!("the restore has losses ({}), which need --force", report.losses)
            }
            _ => return Ok(()),
        };
        if self.context.output == Output::Table {
            self.context.print(&report)?;
        }
        let failure = Failure::with_exit(Exit::Refused, message).with_field("plan", &report);
        Err(failure.hint(report.next_step(args.prefer)))
    }

    /// Takes the trip off sale, and plans again, because it has sold since the first plan.
    async fn begin(
        &self,
        live: &mut LiveTrip<'_>,
        run: RestoreRun,
        present: &SeatMap,
    ) -> Result<RestorePlan, Failure> {
        live.send(&run.begin(present)).await.map_err(|it| it.prepend_hint(UNFINISHED.into()))?;
        let checked = live.plan(self.source, self.args).await.and_then(|(present, plan)| {
            if present.is_none() {
                return Err(Failure::with_exit(Exit::Refused, "the trip was deleted meanwhile"));
            }
            self.check_consent(&plan).map(|()| plan)
        });
        match checked {
            Ok(plan) => Ok(plan),
            Err(failure) => Err(self.give_up(live, run, failure).await),
        }
    }

    async fn apply(
        &self,
        live: &mut LiveTrip<'_>,
        run: RestoreRun,
        plan: &RestorePlan,
    ) -> Result<(), Failure> {
        let output = self.context.output;
        let mut report = self.report(plan);
        if output == Output::Table {
            self.context.print(&report)?;
        }
        output.status("the trip is off sale until it is whole; if this is interrupted, repeat it");
        let mut steps = run.steps(plan);
        let finish = steps.pop().expect("a run ends with a step");
        let bar = progress(steps.len() as u64, STEPS_BAR);
        for (index, step) in steps.iter().enumerate() {
            let Err(failure) = live.send(step).await else {
                bar.inc(1);
                continue;
            };
            bar.finish_and_clear();
            let is_refused = failure.is_from_cluster() && !failure.reports_outage();
            let failure = match failure.has_code(Code::VersionMismatch) {
                true => failure.hint("repeat the command to plan again"),
                false => failure,
            };
            return Err(match index == 0 && is_refused {
                true if plan.opens_trip() => failure,
                true => self.give_up(live, run, failure).await,
                false => failure.prepend_hint(UNFINISHED.into()),
            });
        }
        bar.finish_and_clear();
        let finished = self.finish(live, plan, finish, &mut report).await;
        finished.map_err(|failure| failure.prepend_hint(UNFINISHED.into()))?;
        report.applied = true;
        if output == Output::Json {
            return self.context.print(&report);
        }
        let is_frozen = live.is_frozen().await;
        let sale = if plan.leaves_frozen {
            "; it is frozen until you have checked its bookings and run `seatgrid sale thaw`"
        } else if is_frozen {
            "; it is frozen, as it was before"
        } else {
            ""
        };
        output.status(&format!("restored {}{sale}", self.args.trip));
        Ok(())
    }

    /// Sends the last step. If a bundle was cancelled between the plan and the return of its part,
    /// another run ends that part first.
    async fn finish(
        &self,
        live: &mut LiveTrip<'_>,
        plan: &RestorePlan,
        last_step: Command,
        report: &mut Report,
    ) -> Result<(), Failure> {
        if plan.returns_parts()
            && let (Some(present), again) = live.plan(self.source, self.args).await?
            && let parts @ [_, ..] = &again.cancelled_parts()[..]
        {
            for step in RestoreRun::new(rand::random()).end_parts(&present, &again) {
                live.send(&step).await?;
            }
            for id in parts {
                self.context
                    .output
                    .warn(&format!("bundle {id} was cancelled meanwhile, and so is its part"));
                report.mark_cancelled(*id);
            }
            return Ok(());
        }
        live.send(&last_step).await
    }

    /// Resumes the sale after a failure that changed nothing, unless the trip is half restored.
    async fn give_up(&self, live: &LiveTrip<'_>, run: RestoreRun, failure: Failure) -> Failure {
        if self.unfinished.is_none() && live.send(&run.give_up(true)).await.is_ok() {
            return failure;
        }
        failure.prepend_hint(UNFINISHED.into())
    }
}
