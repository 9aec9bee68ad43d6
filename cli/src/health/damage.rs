//! Findings about damaged data, and about a scrubber that would not find it.

use std::collections::BTreeMap;

use client_sdk::pb;

use super::finding::{Finding, Kind};
use super::{Health, list};
use crate::base::value::unix_ms_text;

const DAMAGE_HINT: &str = "the replica repairs itself from an intact copy. A trip without one needs \
                           `seatgrid trip restore`. If other damage stays and `seatgrid member \
                           ok-to-stop` says yes for the damaged node, restart that node; otherwise \
                           stop no node. See docs/cluster/damage.md";

const TRIP_HINT: &str = "if a node is down, start it. If this stays, run `seatgrid trip restore` \
                         or `seatgrid trip delete --force`. See docs/cluster/damage.md";

const SPACE_HINT: &str = "free space on that node or enlarge its volume, and the replica \
                          continues by itself. See docs/cluster/damage.md";

impl Health {
    /// One finding for each trip, whichever nodes lack it.
    fn damaged_trips(&self) -> Vec<Finding> {
        let mut nodes_by_trip = BTreeMap::<&str, Vec<u64>>::new();
        for (node, status) in self.responses() {
            for trip in &status.damaged_trip_ids {
                nodes_by_trip.entry(trip).or_default().push(node);
            }
        }
        let finding = |(trip, nodes): (&str, Vec<u64>)| {
            let message = format!("trip {trip} is damaged on {}", list("node", &nodes));
            Finding { nodes, ..Finding::new(Kind::Damage, message, TRIP_HINT) }
        };
        nodes_by_trip.into_iter().map(finding).collect()
    }

    /// The trips, and one finding for each node and cause. A node's groups share a damaged log.
    pub(super) fn damage(&self) -> Vec<Finding> {
        let mut findings = self.damaged_trips();
        for (node, status) in self.responses() {
            let Some(quorum) = &status.quorum else { continue };
            let mut by_cause = BTreeMap::<&str, Vec<u64>>::new();
            for group in quorum.groups.iter().filter(|group| !group.damage.is_empty()) {
                let shards = (group.first_shard..group.end_shard).map(u64::from);
                by_cause.entry(&group.damage).or_default().extend(shards);
            }
            let finding = |owner: &str, cause: &str| {
                let problem = format!("damaged data of {owner}: {cause}");
                Finding::of_node(Kind::Damage, node, &problem, DAMAGE_HINT)
            };
            for (cause, shards) in by_cause {
                let owner = list("shard", &shards);
                findings.push(Finding { shards, ..finding(&owner, cause) });
            }
            let metadata = quorum.metadata.iter().filter(|group| !group.damage.is_empty());
            findings.extend(metadata.map(|group| finding("the metadata group", &group.damage)));
        }
        findings
    }

    /// The replicas that wait for disk space, to repair themselves or to receive a snapshot.
    pub(super) fn waiting_for_space(&self) -> Vec<Finding> {
        let mut findings = Vec::new();
        for (node, status) in self.responses() {
            let Some(quorum) = &status.quorum else { continue };
            let finding = |owner: &str, group: &pb::GroupStatus| {
                let mib = group.missing_disk_bytes.div_ceil(1 << 20);
                let problem = format!("restoring {owner} needs {mib} MiB more free disk space");
                Finding::of_node(Kind::DiskFull, node, &problem, SPACE_HINT)
            };
            let waits = |group: &&pb::GroupStatus| group.missing_disk_bytes > 0;
            for group in quorum.groups.iter().filter(waits) {
                let shards = Vec::from_iter((group.first_shard..group.end_shard).map(u64::from));
                let owner = format!("its replica of {}", list("shard", &shards));
                findings.push(Finding { shards, ..finding(&owner, group) });
            }
            let metadata = quorum.metadata.iter().filter(waits);
            findings.extend(metadata.map(|it| finding("its replica of the metadata group", it)));
        }
        findings
    }

    pub(super) fn is_damaged(&self, node: u64, shard: u32) -> bool {
        self.replicas_of(shard).get(&node).is_some_and(|it| !it.damage.is_empty())
    }

    /// A pass that has failed counts at once, because the next one may be a day away.
    pub(super) fn overdue_scrubs(&self) -> impl Iterator<Item = Finding> {
        let scrubs = self.responses().filter_map(|(node, it)| Some((node, it.scrub.as_ref()?)));
        let unverified = scrubs.filter(|(_, scrub)| scrub.overdue || !scrub.error.is_empty());
        unverified.map(|(node, scrub)| overdue(node, scrub))
    }
}

fn overdue(node: u64, scrub: &pb::ScrubStatus) -> Finding {
    let mut problem = match scrub.completed_at_ms {
        0 => "its stored data has never been verified".to_owned(),
        at_ms => format!("its stored data was last verified at {}", unix_ms_text(at_ms)),
    };
    if !scrub.error.is_empty() {
        problem += &format!("; the last pass failed: {}", scrub.error);
    }
    let hint = "check its disk and free space, and run `seatgrid cluster scrub`";
    Finding::of_node(Kind::ScrubOverdue, node, &problem, hint)
}
