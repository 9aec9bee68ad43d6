//! `seatgrid backup prune`: removes old backups and the archived log before the remaining ones.

use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::Duration;

use backup::key::Key;
use backup::listing::{Listing, State};
use backup::manifest::Backup;
use backup::prune::{Plan, Policy};
use serde::Serialize;

use super::location::StoreArg;
use super::verify::{BYTES_BAR, read_backup};
use super::{KeyArg, now_ms, size_text, time_text};
use crate::base::failure::Failure;
use crate::base::output::{Show, progress, table, table_text};
use crate::base::{escape, value};
use crate::context::Context;

#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("policy").required(true).multiple(true))]
pub(crate) struct Args {
    /// A directory or s3://BUCKET/PREFIX with all backups that its archives serve.
    prefix: PathBuf,
    /// Keep this many of the newest complete backups of each cluster.
    #[arg(long, value_name = "COUNT", group = "policy")]
    keep: Option<NonZeroUsize>,
    /// Keep all backups up to this age, such as 30d.
    #[arg(long, value_name = "DURATION", value_parser = value::duration, group = "policy")]
    keep_within: Option<Duration>,
    /// Also prune this log archive, if it is not below PREFIX.
    #[arg(long, value_name = "SOURCE")]
    archive: Option<PathBuf>,
    /// Also prune what has no cluster identity, such as the backups of releases before 0.4, and
    /// what seems to be of a clone. Use it only if no two clusters below PREFIX have the same
    /// `cluster.id`.
    #[arg(long)]
    trust_cluster_ids: bool,
    /// Only show what would be removed.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    key: KeyArg,
    #[command(flatten)]
    store: StoreArg,
}

pub(super) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let key = args.key.read()?;
    let mut listing = Listing::read(args.store.open(&args.prefix).await?).await?;
    if let Some(location) = &args.archive {
        let store = args.store.open(location).await?;
        let mut other = Listing::read(store.clone()).await?;
        if other.archives.is_empty() {
            return Err(backup::Error::NoArchive(store.location).into());
        }
        let mut backups = other.backups.iter();
        if let Some(it) = backups.find(|it| listing.backups.iter().all(|own| own.id != it.id)) {
            let location = escape::inline(&it.location);
            let message = format!("the backup {location} may need that archive's log");
            return Err(Failure::usage(message).hint("use a prefix that includes all backups"));
        }
        other.archives.retain(|it| listing.archives.iter().all(|own| own.id != it.id));
        listing.archives.extend(other.archives);
    }
    let age_ms = args.keep_within.unwrap_or_default().as_millis().try_into().unwrap_or(u64::MAX);
    let mut policy = Policy::new(args.keep.unwrap_or(NonZeroUsize::MIN), age_ms, now_ms());
    policy.trusts_cluster_ids = args.trust_cluster_ids;
    let plan = Plan::new(listing, policy).await?;
    if !plan.removed.is_empty() {
        verify_kept(&plan, key.as_ref()).await?;
    }
    if !args.dry_run {
        let objects = plan.removed.iter().map(|it| it.objects).sum();
        let bar = progress(objects, "{bar:30} {pos}/{len} objects");
        let applied = plan.apply(|| bar.inc(1)).await;
        bar.finish_and_clear();
        applied?;
    }
    context.print(&Report { dry_run: args.dry_run, plan })
}

/// Reads the complete backups that stay. One that is damaged must not displace an intact one.
async fn verify_kept(plan: &Plan, key: Option<&Key>) -> Result<(), Failure> {
    let complete = || plan.kept.iter().filter(|it| it.state == State::Complete);
    let bar = progress(complete().filter_map(|it| it.bytes).sum(), BYTES_BAR);
    let verified = async {
        for entry in complete() {
            let Some(store) = entry.store() else { continue };
            bar.set_message(format!("verifying {}", escape::inline(&entry.location)));
            // A prefix can also have backups from before the key was introduced.
            let key = if entry.encrypted == Some(true) { key } else { None };
            let backup = Backup::open(store.clone(), key).await?;
            read_backup(&backup, &bar).await.map_err(|failure| {
                failure.hint("delete that backup if it is damaged, and create a new one")
            })?;
        }
        Ok::<_, Failure>(())
    };
    let verified = verified.await;
    bar.finish_and_clear();
    let why = "nothing was removed, because a backup that would stay cannot be verified";
    verified.map_err(|failure| failure.prepend_hint(why.to_owned()))
}

#[derive(Serialize)]
struct Report {
    dry_run: bool,
    #[serde(flatten)]
    plan: Plan,
}

impl Show for Report {
    fn text(&self) -> String {
        let Plan { kept, removed, warnings, .. } = &self.plan;
        let time = |ms: Option<u64>| ms.map_or("-".to_owned(), time_text);
        let mut rows = table(["LOCATION", "KIND", "TIME", "SIZE", "ACTION"]);
        for it in removed {
            let action = if it.kind == "backup" { "remove" } else { "remove the earlier log" };
            rows.add_row([&it.location, it.kind, &time(it.time_ms), &size_text(it.bytes), action]);
        }
        for it in kept {
            let size = it.bytes.map_or("-".to_owned(), size_text);
            let action = format!("keep ({})", <&str>::from(it.state));
            rows.add_row([&it.location, "backup", &time(it.time_ms), &size, &action]);
        }
        let size = size_text(removed.iter().map(|it| it.bytes).sum());
        let total = match self.dry_run {
            _ if removed.is_empty() => "nothing to remove".to_owned(),
            true => format!("would remove {size}; run it again without --dry-run"),
            false => format!("removed {size}"),
        };
        let rows = if rows.is_empty() { "no backups".to_owned() } else { table_text(&rows) };
        let text = format!("{rows}\n\n{total}");
        warnings.iter().fold(text, |text, it| format!("{text}\nwarning: {}", escape::inline(it)))
    }
}
