//! Sends this node's load report to every node. The reports also keep the links alive.

use std::sync::Arc;
use std::time::Duration;

use proto::pb::MembershipEntry;
use raft::ShardLog as _;
use tokio::sync::watch;

use super::Control;
use super::message::Body;
use crate::backup::ArchiveRetention;
use crate::data_dir::disk::DiskSpace;
use crate::placement::survey::{LedShard, Report};
use crate::replication::host::HostHandle;
use crate::shards::{LocalShard, ShardTable};

/// How long a report waits for busy shards to count their trips. It then repeats the last totals.
const COUNT_TIMEOUT: Duration = Duration::from_millis(500);

/// What a report is made from.
pub(crate) struct Reporter {
    pub(crate) control: Arc<Control>,
    pub(crate) shards: ShardTable,
    pub(crate) disk: Arc<DiskSpace>,
    pub(crate) retention: Arc<ArchiveRetention>,
    pub(crate) draining: watch::Receiver<bool>,
}

pub(crate) async fn run(reporter: Reporter, mut host: HostHandle) {
    let control = &reporter.control;
    let mut totals = (0, 0);
    let mut draining = reporter.draining.clone();
    loop {
        totals =
            tokio::time::timeout(COUNT_TIMEOUT, count(&reporter.shards)).await.unwrap_or(totals);
        // Read before the replicas, which then reflect at least this revision.
        let revision = *host.revision.borrow_and_update();
        let local = reporter.shards.local();
        let number = |shard: &LocalShard| shard.handle.shard().get();
        // A replica of a new group cannot start an election before it has the membership entry.
        let recovering = local.iter().filter(|shard| {
            !shard.replica.may_vote()
                || shard.replica.is_stalled()
                || shard.replica.is_damaged()
                || shard.replica.status().voters.is_empty()
        });
        let report = Report {
            node: control.directory.id,
            revision,
            stopping: *draining.borrow_and_update(),
            hosted: local.iter().map(|shard| number(shard)).collect(),
            recovering: recovering.map(|shard| number(shard)).collect(),
            led: local.iter().filter_map(|shard| led(&reporter, shard)).collect(),
            disk_full: reporter.disk.is_full(),
            unarchived: reporter.retention.unarchived_shards(),
            zone_delays_ms: control.zone_delays_ms.lock().clone(),
            trips: totals.0,
            live_holds: totals.1,
            peer: control.directory.own_member().peer,
            process_id: control.process_id,
        };
        control.links.broadcast(&Body::Report(report));
        tokio::select! {
            () = tokio::time::sleep(control.interval()) => {}
            () = control.links.connected.notified() => {}
            Ok(()) = host.revision.changed() => {}
            Ok(()) = draining.changed() => {}
        }
    }
}

/// The trips and the live holds of all local replicas.
async fn count(shards: &ShardTable) -> (u64, u64) {
    let mut trips = 0;
    let mut live_holds = 0;
    for shard in shards.local() {
        let counts = shard.handle.count().await;
        trips += counts.trips as u64;
        live_holds += counts.live_holds as u64;
    }
    (trips, live_holds)
}

fn led(reporter: &Reporter, shard: &LocalShard) -> Option<LedShard> {
    let leadership = shard.replica.leadership();
    if !leadership.leads || !shard.replica.has_live_leader() {
        return None;
    }
    let number = shard.handle.shard().get();
    let membership = shard.replica.membership();
    // Without the lease, another leader may have changed the membership since.
    let is_final = leadership.may_answer && membership.committed && !membership.is_joint();
    Some(LedShard {
        shard: number,
        shares_log: shard.replica.group() != number,
        awaits_archiver: reporter.retention.archive_predates_split(shard),
        term: leadership.term,
        voters: membership.voters().into_iter().filter(|_| is_final).collect(),
        transitional: membership.is_joint() || !membership.learners.is_empty(),
        entry: MembershipEntry {
            recovery_epoch: membership.recovery_epoch,
            log_index: membership.log_index,
        },
        step: reporter.control.steps.lock().get(&number).cloned().unwrap_or_default(),
    })
}
