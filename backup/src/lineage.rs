//! Tells the backups of a cluster from those of its clones.
//!
//! A cluster that was started from a copy of another's volumes has the same identity and history.
//! A backup continues an earlier one only if the two clusters had a node address in common, and no
//! shard's log is shorter than it was. Backups that continue each other form a lineage.
//!
//! For example, backups at the addresses {a, b}, {x, y} and {b, c} form two lineages: the first
//! with the third, and the second by itself.

use std::collections::BTreeSet;

use crate::listing::Entry;
use crate::objects::Objects;
use crate::store::Store;
use crate::{Error, document, identity};

/// The client addresses of the cluster's nodes. Like the identity, it is a document of its own.
pub(crate) const NODES: &str = "backup-nodes.json";

/// Records the addresses of the nodes that a backup is taken from.
pub async fn write_addresses(objects: &Objects, addresses: &BTreeSet<String>) -> Result<(), Error> {
    document::replace(&objects.store, &objects.cipher, NODES, addresses).await
}

/// The addresses of the backup with this `id`. Empty for a backup of a release before 0.5.0.
pub(crate) async fn read_addresses(store: &Store, id: &str) -> Result<BTreeSet<String>, Error> {
    Ok(identity::read_beside(store, NODES, id).await?.unwrap_or_default())
}

/// Divides the complete backups of one identity and history. Each lineage has its oldest first.
pub(crate) fn divide(mut backups: Vec<&Entry>) -> Vec<Vec<&Entry>> {
    backups.sort_by_key(|&it| (it.time_ms, &it.last_indexes));
    let mut lineages: Vec<Vec<&Entry>> = Vec::new();
    for backup in backups {
        let continued =
            lineages.iter_mut().filter(|it| it.last().is_some_and(|last| continues(backup, last)));
        // A cluster that is ahead of its clone continues both, and belongs to the longer log.
        match continued.max_by_key(|it| it.last().map(|last| last.last_indexes.clone())) {
            Some(lineage) => lineage.push(backup),
            None => lineages.push(vec![backup]),
        }
    }
    lineages
}

fn continues(later: &Entry, earlier: &Entry) -> bool {
    let has_addresses = !later.addresses.is_empty() && !earlier.addresses.is_empty();
    if has_addresses && later.addresses.is_disjoint(&earlier.addresses) {
        return false;
    }
    // Within one history, a log only grows.
    let mut shards = later.last_indexes.iter().zip(&earlier.last_indexes);
    shards.all(|(later, earlier)| later >= earlier)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each backup has a letter for each address, and a log index. The result has their positions.
    fn lineages(backups: &[(&str, u64)]) -> Vec<Vec<u64>> {
        let entry = |(time_ms, &(addresses, index)): (u64, &(&str, u64))| Entry {
            time_ms: Some(time_ms),
            addresses: addresses.chars().map(String::from).collect(),
            last_indexes: vec![index],
            ..Entry::default()
        };
        let entries = Vec::from_iter((0..).zip(backups).map(entry));
        let times = |lineage: Vec<&Entry>| lineage.iter().filter_map(|it| it.time_ms).collect();
        divide(entries.iter().collect()).into_iter().map(times).collect()
    }

    #[test]
    fn a_cluster_keeps_its_lineage_through_an_upgrade_and_the_replacement_of_all_nodes() {
        assert_eq!(
            lineages(&[("", 1), ("ab", 2), ("ab", 2), ("bc", 3), ("cd", 4)]),
            [[0, 1, 2, 3, 4]]
        );
    }

    #[test]
    fn a_clone_is_known_by_its_addresses_or_by_its_shorter_log() {
        assert_eq!(lineages(&[("ab", 1), ("xy", 2), ("bc", 3), ("xy", 4)]), [[0, 2], [1, 3]]);
        assert_eq!(lineages(&[("a", 50), ("a", 10), ("a", 60), ("a", 20)]), [[0, 2], [1, 3]]);
    }
}
