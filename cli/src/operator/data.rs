//! `seatgrid data`: inspects and salvages the data directories of stopped nodes.

use std::path::PathBuf;

use node::salvage::{self, PartKind, Salvage};
use node::unsafe_recovery::RecoveryError;
use serde::Serialize;

use crate::base::escape;
use crate::base::failure::Failure;
use crate::base::output::{Show, optional, progress, table, table_text};
use crate::context::Context;

/// Damaged places that the table lists for one part.
const SHOWN_DAMAGE: usize = 10;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum DataCommand {
    /// Report what data directories hold, what is damaged and what can be salvaged.
    ///
    /// Reads the logs and snapshots of stopped nodes, including quarantined and retained ones, and
    /// changes nothing. The snapshots are copied to the directory in TMPDIR for a moment. Exits
    /// with 1 if any part is missing, damaged or set aside.
    Inspect(Sources),
    /// Write all that can be verified to a new data directory.
    ///
    /// For a cluster whose replicas are all damaged. The new directory belongs to the node of the
    /// first one, and needs `seatgrid cluster unsafe-recover`. The others stay unchanged.
    Salvage {
        #[command(flatten)]
        sources: Sources,
        /// The new data directory. It must be missing or empty.
        #[arg(long, value_name = "DIR")]
        to: PathBuf,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct Sources {
    /// Data directories of one cluster, or copies of them. Each can fill gaps in the others.
    #[arg(required = true, value_name = "DATA_DIR")]
    dirs: Vec<PathBuf>,
}

pub(crate) fn run(context: &Context, command: DataCommand) -> Result<(), Failure> {
    let (sources, to) = match command {
        DataCommand::Inspect(sources) => (sources, None),
        DataCommand::Salvage { sources, to } => (sources, Some(to)),
    };
    crate::process::open_files::raise_open_file_limit();
    crate::base::connection::create_private_files();
    let bar = progress(1, "{spinner} {msg}");
    bar.enable_steady_tick(std::time::Duration::from_millis(200));
    bar.set_message("verifying logs and snapshots");
    let salvaged = Salvage::survey(&sources.dirs).and_then(|salvage| {
        bar.set_message("writing the new directory");
        to.iter().try_for_each(|to| salvage.write(to)).map(|()| salvage)
    });
    bar.finish_and_clear();
    let report = Report::new(&salvaged.map_err(failure)?, to);
    context.print(&report)?;
    match report.salvaged_to.is_some() || report.intact {
        true => Ok(()),
        false => Err(Failure::new("some data is missing, damaged or set aside")
            .hint("a node with intact peers repairs itself; otherwise see docs/cluster/damage.md")),
    }
}

fn failure(error: RecoveryError) -> Failure {
    let message = error.to_string();
    match error {
        RecoveryError::Directory(_) => Failure::usage(message).hint("pass a node's --data-dir"),
        RecoveryError::Running => Failure::new(message).hint("stop the node first"),
        error => super::cluster::unsafe_recover::failure(error),
    }
}

#[derive(Serialize)]
struct Report {
    cluster: String,
    node: u64,
    /// No part is missing, damaged or set aside, and no data is beyond salvage.
    intact: bool,
    parts: Vec<Part>,
    missing: Vec<String>,
    groups: Vec<Group>,
    salvaged_to: Option<String>,
}

#[derive(Serialize)]
struct Part {
    path: String,
    kind: &'static str,
    in_use: bool,
    /// Log entries or snapshot generations.
    verified: u64,
    damage: Vec<String>,
}

#[derive(Serialize)]
struct Group {
    /// Empty for the metadata group.
    shards: Vec<u32>,
    /// The state can be verified up to this log index.
    last_index: Option<u64>,
    /// Entries between the two follow a gap, or were replaced by a later leader.
    highest_index: Option<u64>,
    /// Trips whose snapshot records are damaged in every copy.
    lost_trips: Vec<String>,
    truncated: Vec<Truncated>,
}

/// The feed or the idempotency records of a shard, which are lost up to a damaged page.
#[derive(Serialize)]
struct Truncated {
    shard: u32,
    what: &'static str,
}

impl Report {
    fn new(salvage: &Salvage, to: Option<PathBuf>) -> Self {
        let shards = &salvage.shards;
        let metadata = &salvage.metadata;
        let parts = Vec::from_iter(shards.parts.iter().chain(&metadata.parts).map(Part::from));
        let mut groups = Vec::from_iter(shards.groups.iter().map(Group::from));
        let metadata = metadata.groups.iter().filter(|_| !metadata.parts.is_empty());
        groups.extend(metadata.map(|it| Group { shards: Vec::new(), ..it.into() }));
        Self {
            cluster: salvage.cluster_id().to_owned(),
            node: salvage.node_id(),
            missing: salvage.missing.clone(),
            intact: salvage.missing.is_empty()
                && parts.iter().all(|part| part.in_use && part.damage.is_empty())
                && groups.iter().all(|group| group.loss().is_none()),
            parts,
            groups,
            salvaged_to: to.map(|to| to.display().to_string()),
        }
    }
}

impl From<&salvage::Part> for Part {
    fn from(part: &salvage::Part) -> Self {
        Self {
            path: part.path.display().to_string(),
            kind: if part.kind == PartKind::Log { "log" } else { "snapshots" },
            in_use: part.is_current,
            verified: part.verified,
            damage: part.damage.clone(),
        }
    }
}

impl From<&salvage::Group> for Group {
    fn from(group: &salvage::Group) -> Self {
        let trips = group.dropped.iter().filter_map(|key| salvage::trip_of(key));
        let truncated =
            group.truncated.iter().map(|it| Truncated { shard: it.shard, what: it.name });
        Self {
            shards: group.shards.clone().collect(),
            last_index: group.last_index,
            highest_index: group.highest_index,
            lost_trips: trips.map(str::to_owned).collect(),
            truncated: truncated.collect(),
        }
    }
}

impl Group {
    fn loss(&self) -> Option<String> {
        let mut losses = Vec::from_iter(self.lost_trips.iter().map(|trip| format!("trip {trip}")));
        for Truncated { shard, what } in &self.truncated {
            losses.push(format!("older {what} of shard {shard}"));
        }
        match (self.last_index, self.highest_index) {
            (None, Some(_)) => losses.push("everything".to_owned()),
            (Some(last), Some(highest)) if last < highest => {
                losses.push(format!("entries {} to {highest}", last + 1));
            }
            _ => {}
        }
        (!losses.is_empty()).then(|| losses.join(", "))
    }

    fn row(&self) -> [String; 3] {
        let name = match self.shards[..] {
            [] => "metadata".to_owned(),
            [shard] => shard.to_string(),
            [first, .., last] => format!("{first}-{last}"),
        };
        let none = if self.last_index.is_some() { "nothing known" } else { "no data found" };
        [name, optional(self.last_index), self.loss().unwrap_or_else(|| none.to_owned())]
    }
}

impl Show for Report {
    fn text(&self) -> String {
        let mut parts = table(["PART", "USE", "VERIFIED", "STATE"]);
        let mut details = String::new();
        for Part { path, kind, in_use, verified, damage } in &self.parts {
            let unit = if *kind == "log" { "entries" } else { "generations" };
            let used = if *in_use { "in use" } else { "set aside" };
            let state = if damage.is_empty() { "intact" } else { "damaged" };
            parts.add_row([path, used, &format!("{verified} {unit}"), state]);
            let more = damage.len().checked_sub(SHOWN_DAMAGE).filter(|&more| more > 0);
            let more = more.map(|more| format!("{more} more; -o json lists them"));
            for line in damage.iter().take(SHOWN_DAMAGE).chain(&more) {
                details += &format!("{}\n", escape::inline(&format!("{path}: {line}")));
            }
        }
        details.extend(self.missing.iter().map(|line| format!("{}\n", escape::inline(line))));
        let mut groups = table(["SHARDS", "VERIFIED UP TO", "BEYOND SALVAGE"]);
        for group in &self.groups {
            groups.add_row(group.row());
        }
        let gap = if details.is_empty() { "" } else { "\n" };
        let text = format!("{}\n\n{details}{gap}{}", table_text(&parts), table_text(&groups));
        let Some(to) = self.salvaged_to.as_deref().map(escape::inline) else { return text };
        format!(
            "{text}\n\nWrote {to} for node {}. Next, run `seatgrid cluster unsafe-recover --data-dir \
             {to} --dry-run`.",
            self.node
        )
    }
}
