//! Sheds new holds before the disks of a shard run out of space.
//!
//! A shard sheds once it depends on a full disk for its majority. One full disk of three stops no
//! sale: at worst that node exits, which the shard survives.

use std::sync::Arc;
use std::time::Duration;

use raft::quorum::has_majority;

use super::Control;
use crate::data_dir::disk::DiskSpace;
use crate::shards::ShardTable;

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Keeps the measurement and each local shard's shedding current. Followers are included, so that
/// a new leader sheds from its first command.
pub(crate) async fn run(control: Arc<Control>, shards: ShardTable, disk: Arc<DiskSpace>) {
    let node = shards.node();
    loop {
        let survey = control.survey();
        let is_full = |id| match id == node {
            true => disk.is_full(),
            false => survey.reports.get(&id).is_some_and(|report| report.disk_full),
        };
        let is_any_full = is_full(node) || survey.reports.keys().any(|&id| is_full(id));
        for shard in shards.local() {
            let mut full = Vec::new();
            if is_any_full {
                let voters = Vec::from_iter(shard.replica.status().voters.into_keys());
                let works = |id| id == node || survey.votes(id, shard.handle.shard().get());
                full = needed_full_disks(&voters, works, is_full);
            }
            shard.set_full_disks(full);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        let disk = Arc::clone(&disk);
        // This fails only at shutdown.
        let _ = tokio::task::spawn_blocking(move || disk.measure()).await;
    }
}

/// The voters with a full disk, unless the other working voters are a majority.
fn needed_full_disks(
    voters: &[u64],
    works: impl Fn(u64) -> bool,
    is_full: impl Fn(u64) -> bool,
) -> Vec<u64> {
    if has_majority(voters, |id| works(id) && !is_full(id)) {
        return Vec::new();
    }
    voters.iter().copied().filter(|&id| is_full(id)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shard_sheds_only_if_its_majority_needs_a_full_disk() {
        let shed = |down: u64, full: &[u64]| {
            needed_full_disks(&[1, 2, 3], |id| id != down, |id| full.contains(&id))
        };
        assert!(shed(0, &[1, 4]).is_empty() && shed(3, &[]).is_empty());
        assert_eq!(shed(0, &[2, 3]), [2, 3]);
        assert_eq!(shed(3, &[2]), [2]);
    }
}
