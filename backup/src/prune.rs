//! Removes old backups, and the archived log that only they need.
//!
//! A plan reads no data objects, so verify the backups that it keeps before applying it.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroUsize;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use serde::Serialize;

use crate::identity::OF_BACKUP;
use crate::listing::{Entry, Listing, State};
use crate::manifest::{MANIFEST, METADATA, STARTED};
use crate::segments::Segment;
use crate::store::Store;
use crate::{Error, archive, lineage};

/// A younger backup that is incomplete may still be running.
const RUNNING_MS: u64 = 86_400_000;

const CONCURRENT_DELETES: usize = 8;

const UNCLEAR: &str = "it has no cluster identity, so it may be of another cluster with the same id; \
                       if it is not, add --trust-cluster-ids";

const DIVERGED: &str = "have one cluster identity, but their nodes or logs differ, so --keep counts \
                        them as different clusters; if none is a clone, add --trust-cluster-ids";

const OUTSIDE: &str = "a symbolic link leads to it, and it is outside the prefix";

/// Which backups stay.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Policy {
    /// The newest complete backups of each history of each cluster. Times of different histories
    /// cannot be compared: one may be a drill, or have had its time set back. A clone counts as a
    /// cluster of its own; see [`lineage`].
    pub count: NonZeroUsize,
    /// All backups up to this age.
    pub age_ms: u64,
    /// The present time, in Unix milliseconds.
    pub now_ms: u64,
    /// Whether backups and archives without an identity belong to one cluster if their cluster id
    /// and history match. Otherwise they all stay. If set, clones are not told apart either.
    pub trusts_cluster_ids: bool,
}

impl Policy {
    /// See the fields.
    pub fn new(count: NonZeroUsize, age_ms: u64, now_ms: u64) -> Self {
        Self { count, age_ms, now_ms, trusts_cluster_ids: false }
    }

    /// The complete backups of each identity and history, divided into lineages.
    fn clusters(self, backups: &[Entry]) -> Vec<Vec<Vec<&Entry>>> {
        let mut clusters: BTreeMap<_, Vec<&Entry>> = BTreeMap::new();
        for backup in backups.iter().filter(|it| it.state == State::Complete) {
            clusters
                .entry((&backup.cluster_id, &backup.cluster_uid, backup.history))
                .or_default()
                .push(backup);
        }
        let mut divided = Vec::new();
        for all in clusters.into_values() {
            // Backups without an identity all stay, and have their own warning.
            let may_have_clones = !self.trusts_cluster_ids && !self.is_unclear(all[0]);
            divided.push(if may_have_clones { lineage::divide(all) } else { vec![all] });
        }
        divided
    }

    /// Names the newest backup of each lineage, for each cluster that has several.
    fn clone_warnings(self, backups: &[Entry]) -> Vec<String> {
        let mut warnings = Vec::new();
        for lineages in self.clusters(backups) {
            let newest = Vec::from_iter(lineages.iter().filter_map(|it| it.last().copied()));
            if newest.len() > 1 {
                let locations = Vec::from_iter(newest.iter().map(|it| it.location.as_str()));
                warnings.push(format!("the backups {} {DIVERGED}", locations.join(" and ")));
            }
        }
        warnings
    }

    /// The ids of the backups to keep. A link or a copy has the id of its original.
    fn kept(self, backups: &[Entry]) -> BTreeSet<Option<String>> {
        let is_within = |it: &Entry, ms| it.time_ms > Some(self.now_ms.saturating_sub(ms));
        let is_superseded = |old: &Entry| {
            let mut all = backups.iter().filter(|it| it.state == State::Complete);
            let is_same = |it: &Entry| {
                (&it.cluster_id, &it.cluster_uid) == (&old.cluster_id, &old.cluster_uid)
            };
            all.any(|it| is_same(it) && it.time_ms > old.time_ms)
        };
        let mut kept = Vec::from_iter(backups.iter().filter(|it| {
            let may_be_needed = is_within(it, RUNNING_MS) || !is_superseded(it);
            is_within(it, self.age_ms) || it.state != State::Complete && may_be_needed
        }));
        for mut complete in self.clusters(backups).into_iter().flatten() {
            complete.sort_by_key(|it| (Reverse(it.time_ms), &it.id));
            complete.dedup_by_key(|it| it.id.clone());
            kept.extend(complete.iter().take(self.count.get()));
            // An older backup may be the last copy of a trip that is still damaged.
            for trip in complete.first().iter().flat_map(|newest| &newest.damaged_trips) {
                kept.extend(complete.iter().find(|it| !it.damaged_trips.contains(trip)));
            }
        }
        kept.into_iter().map(|it| it.id.clone()).collect()
    }

    fn is_unclear(self, entry: &Entry) -> bool {
        entry.cluster_uid.is_none() && !self.trusts_cluster_ids
    }
}

/// Gives the entries without an identity the only one that their cluster id and history have.
fn infer_identities(listing: &mut Listing) {
    let mut known = BTreeMap::<_, BTreeSet<_>>::new();
    for it in listing.backups.iter().chain(&listing.archives) {
        known
            .entry((it.cluster_id.clone(), it.history))
            .or_default()
            .extend(it.cluster_uid.clone());
    }
    for it in listing.backups.iter_mut().chain(&mut listing.archives) {
        let identities = &known[&(it.cluster_id.clone(), it.history)];
        if identities.len() == 1 {
            it.cluster_uid = identities.first().cloned();
        }
    }
}

/// What pruning keeps and removes.
#[derive(Default, Serialize)]
#[non_exhaustive]
pub struct Plan {
    pub kept: Vec<Entry>,
    /// Backups come before the log that they need.
    pub removed: Vec<Removal>,
    pub warnings: Vec<String>,
}

/// A backup, or the start of an archive.
#[derive(Serialize)]
#[non_exhaustive]
pub struct Removal {
    pub location: String,
    /// "backup" or "archive".
    pub kind: &'static str,
    /// The time of the backup, or that of the oldest backup which the archive still serves.
    pub time_ms: Option<u64>,
    pub objects: u64,
    pub bytes: u64,
    #[serde(skip)]
    store: Store,
    /// The objects of a stage are deleted before those of the next.
    #[serde(skip)]
    stages: Vec<Vec<String>>,
}

impl Plan {
    /// Changes nothing.
    pub async fn new(mut listing: Listing, policy: Policy) -> Result<Self, Error> {
        if policy.trusts_cluster_ids {
            infer_identities(&mut listing);
        }
        let ids = policy.kept(&listing.backups);
        let mut plan =
            Self { warnings: policy.clone_warnings(&listing.backups), ..Self::default() };
        for backup in listing.backups {
            match &backup.store {
                Some(store) if !ids.contains(&backup.id) => {
                    let why = if policy.is_unclear(&backup) {
                        UNCLEAR
                    } else if store.leads_outside("").await? || store.leads_outside("data").await? {
                        OUTSIDE
                    } else {
                        plan.removed.push(Removal::of_backup(store, backup.time_ms).await?);
                        continue;
                    };
                    plan.warnings.push(format!("the backup {} stays: {why}", backup.location));
                    plan.kept.push(backup);
                }
                _ => plan.kept.push(backup),
            }
        }
        let unreadable = plan.kept.iter().filter(|it| it.state == State::Unreadable);
        let unknown = unreadable.filter_map(|it| it.problem.as_ref()).chain(&listing.skipped);
        // The root of a file system has this directory, which only root can read.
        let unknown = unknown.into_iter().find(|why| !why.contains("lost+found"));
        for archive in &listing.archives {
            // A backup without an identity may need the archive, but does not replace its log.
            let is_own = |it: &&Entry| it.cluster_uid == archive.cluster_uid;
            let served = Vec::from_iter(plan.kept.iter().filter(|it| {
                (&it.cluster_id, it.history) == (&archive.cluster_id, archive.history)
                    && (is_own(it) || it.cluster_uid.is_none() || archive.cluster_uid.is_none())
            }));
            let why = match (&archive.store, unknown) {
                (None, _) => "it is unreadable".to_owned(),
                (_, Some(why)) => format!("an unknown backup may need it: {why}"),
                _ if policy.is_unclear(archive) && !served.is_empty() => UNCLEAR.to_owned(),
                _ if !served.iter().any(is_own) => {
                    "none of the kept backups has its history".to_owned()
                }
                (Some(store), _) if store.leads_outside("log").await? => OUTSIDE.to_owned(),
                (Some(store), None) => {
                    let removal = Removal::of_archive(store, &served).await?;
                    plan.removed.extend(Some(removal).filter(|it| it.objects > 0));
                    continue;
                }
            };
            plan.warnings.push(format!("the archive {} is not pruned: {why}", archive.location));
        }
        Ok(plan)
    }

    /// Deletes the objects, and calls `deleted` after each. After a failure, plan again.
    pub async fn apply(&self, deleted: impl Fn()) -> Result<(), Error> {
        for Removal { store, stages, .. } in &self.removed {
            for names in stages {
                let deletes = stream::iter(names).map(|name| store.delete(name));
                let mut deletes = deletes.buffered(CONCURRENT_DELETES);
                while deletes.try_next().await?.is_some() {
                    deleted();
                }
            }
        }
        Ok(())
    }
}

impl Removal {
    fn new(
        store: &Store,
        kind: &'static str,
        time_ms: Option<u64>,
        stages: Vec<Vec<String>>,
        bytes: u64,
    ) -> Self {
        let location = store.location.clone();
        let objects = stages.iter().flatten().count() as u64;
        Self { location, kind, time_ms, objects, bytes, store: store.clone(), stages }
    }

    /// The location may also hold an archive or other files. The manifest goes last, so that an
    /// interrupted removal is still listed with its time.
    async fn of_backup(store: &Store, time_ms: Option<u64>) -> Result<Self, Error> {
        let mut files = store.list("data").await?;
        files.retain(|file| file.name == METADATA || file.name.starts_with("data/shard-"));
        let bytes = files.iter().map(|file| file.bytes).sum();
        let data = files.into_iter().map(|file| file.name).collect();
        let stages = vec![
            data,
            vec![STARTED.to_owned()],
            vec![MANIFEST.to_owned()],
            vec![OF_BACKUP.to_owned(), lineage::NODES.to_owned()],
        ];
        Ok(Self::new(store, "backup", time_ms, stages, bytes))
    }

    async fn of_archive(store: &Store, backups: &[&Entry]) -> Result<Self, Error> {
        let time_ms = backups.iter().map(|it| it.time_ms).min().flatten();
        let mut files = Vec::new();
        for shard in 0.. {
            let needed = backups.iter().map(|it| it.last_indexes.get(shard as usize)).min();
            let Some(&needed) = needed.flatten() else { break };
            let segments = Segment::files(store, shard).await?;
            // The archiver resumes from its last segment.
            let end = segments.iter().map(|(segment, _)| segment.last).max().unwrap_or(0);
            let old = segments.into_iter().filter(|(segment, _)| segment.last < needed.min(end));
            files.extend(old.map(|(_, file)| file));
        }
        let mut copies = archive::metadata_files(store).await?;
        // The last copy shows that the archive covers metadata.
        copies.pop();
        files.extend(copies.into_iter().filter(|(ms, _)| Some(*ms) < time_ms).map(|it| it.1));
        let bytes = files.iter().map(|file| file.bytes).sum();
        let names = files.into_iter().map(|file| file.name).collect();
        Ok(Self::new(store, "archive", time_ms, vec![names], bytes))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use State::{Complete, Incomplete};

    /// The ids that stay on day 100. A backup has an id, a cluster, a history, a day and a state.
    fn kept(count: usize, days: u64, backups: &[(&str, &str, u64, u64, State)]) -> String {
        let entry = |&(id, cluster, history, day, state): &(&str, &str, u64, u64, State)| Entry {
            id: Some(id.to_owned()),
            cluster_id: Some(cluster.to_owned()),
            history: Some(history),
            time_ms: Some(day * RUNNING_MS),
            state,
            ..Entry::default()
        };
        let policy = Policy::new(count.try_into().unwrap(), days * RUNNING_MS, 100 * RUNNING_MS);
        policy.kept(&Vec::from_iter(backups.iter().map(entry))).into_iter().flatten().collect()
    }

    #[test]
    fn the_newest_complete_backup_of_each_cluster_stays_however_old() {
        let backups = [
            ("a", "x", 0, 1, Complete),
            ("b", "x", 0, 2, Incomplete),
            ("c", "x", 0, 3, Complete),
            ("d", "x", 0, 99, Incomplete),
            ("e", "y", 0, 1, Complete),
        ];
        assert_eq!(
            [(1, 7), (2, 7), (1, 99)].map(|it| kept(it.0, it.1, &backups)),
            ["cde", "acde", "bcde"]
        );
    }

    #[test]
    fn a_link_or_a_backup_of_another_history_displaces_no_other() {
        let old = ("a", "x", 5, 1, Complete);
        let new = ("b", "x", 5, 90, Complete);
        assert_eq!(kept(2, 0, &[old, new, new]), "ab");
        assert_eq!(kept(1, 0, &[old, new, ("c", "x", 0, 120, Complete)]), "bc");
        assert_eq!(kept(1, 0, &[old, new, ("d", "x", 9, 95, Complete)]), "bd");
    }
}
