//! The periodic audit and its alarms.
//!
//! Each shard has a slot in the interval on the wall clock, so the schedule survives restarts and
//! leader changes. The node that leads the shard at that time starts the audit. A node that raises
//! an alarm repeats the audit until it passes, also after it has lost the leadership.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use actors::clock::Clock;
use futures::future::join_all;
use parking_lot::Mutex;
use proto::ids::ShardId;
use proto::pb;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tracing::{debug, error, info};

use super::alarm_file::AlarmFile;
use super::results;
use crate::config::options::AuditOptions;
use crate::peers::Peers;
use crate::shards::ShardTable;

const TICK: Duration = Duration::from_millis(250);

/// The longest time between audits of a shard that has an alarm.
const ALARM_INTERVAL_MS: u64 = 60_000;

/// How long a replica may take to reach the audit entry and check its trips.
const RESULT_TIMEOUT: Duration = Duration::from_secs(120);

/// Violations that an alarm keeps.
const MAX_VIOLATIONS: usize = 10;

/// The outcomes of the audits that this node has run.
#[derive(Clone, Default)]
pub(crate) struct Outcomes {
    pub(crate) completed: u64,
    pub(crate) alarms: BTreeMap<u32, pb::AuditAlarm>,
    /// By shard, when all voters last agreed, in Unix milliseconds.
    pub(crate) passed_at_ms: BTreeMap<u32, u64>,
    file: AlarmFile,
}

impl Outcomes {
    /// Starts with the alarms that the data directory has.
    pub(crate) fn load(data_dir: &Path) -> Self {
        let file = AlarmFile::of(data_dir);
        Self { alarms: file.load(), file, ..Self::default() }
    }
}

pub(crate) type SharedOutcomes = Mutex<Outcomes>;

/// What the periodic audit uses.
pub(crate) struct Auditor {
    pub(crate) shards: ShardTable,
    pub(crate) peers: Arc<Peers>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) outcomes: Arc<SharedOutcomes>,
    pub(crate) draining: watch::Receiver<bool>,
}

impl Auditor {
    /// The time between audits of a shard, unless there are none.
    pub(crate) fn interval(&self, options: &AuditOptions) -> Option<Duration> {
        match options.interval_s {
            0 if self.outcomes.lock().alarms.is_empty() => None,
            // Only an audit clears a stored alarm.
            0 => Some(Duration::from_secs(u32::MAX.into())),
            seconds => Some(Duration::from_secs(seconds.into())),
        }
    }
}

/// Audits one shard at a time. Never returns.
pub(crate) async fn run(auditor: Auditor, interval: Duration) {
    let interval_ms = u64::try_from(interval.as_millis()).unwrap_or(u64::MAX);
    // By shard, the time up to which its slots have been handled.
    let mut handled_ms = vec![auditor.clock.wall_ms(); auditor.shards.count() as usize];
    loop {
        sleep(TICK).await;
        for (shard, handled_ms) in auditor.shards.ids().zip(&mut handled_ms) {
            let has_alarm = auditor.outcomes.lock().alarms.contains_key(&shard.get());
            let every_ms = if has_alarm { interval_ms.min(ALARM_INTERVAL_MS) } else { interval_ms };
            let now_ms = auditor.clock.wall_ms();
            let round = |at_ms| round(at_ms, every_ms, shard.get(), auditor.shards.count());
            if round(now_ms) == round(*handled_ms) || *auditor.draining.borrow() {
                continue;
            }
            let Some(leader) = auditor.shards.live_leader(shard) else { continue };
            if leader == auditor.shards.node() || has_alarm {
                let started = results::start(&auditor.shards, &auditor.peers, leader, shard).await;
                let Some(index) = started else { continue };
                compare(&auditor, shard, index).await;
                let Outcomes { alarms, file, .. } = auditor.outcomes.lock().clone();
                if has_alarm || alarms.contains_key(&shard.get()) {
                    file.save(alarms).await;
                }
            }
            *handled_ms = now_ms;
        }
    }
}

/// Counts a shard's slots up to a time. The shards' slots are spread evenly over the interval.
fn round(at_ms: u64, interval_ms: u64, shard: u32, shards: u32) -> u64 {
    (at_ms + interval_ms * u64::from(shard) / u64::from(shards)) / interval_ms
}

/// Collects the voters' results, and raises or clears the shard's alarm.
async fn compare(auditor: &Auditor, shard: ShardId, index: u64) {
    let voters = auditor.shards.info(shard).voters;
    let fetch = |&voter: &u64| async move {
        let result = results::wait_for(&auditor.shards, &auditor.peers, voter, shard, index);
        let result = timeout(RESULT_TIMEOUT, result).await.ok()??;
        // A replica that lacks a damaged trip reports that itself.
        (result.skipped_digest == 0).then_some((voter, result))
    };
    let results: Vec<_> = join_all(voters.iter().map(fetch)).await.into_iter().flatten().collect();
    let mut violations = super::violations(&results);
    violations.truncate(MAX_VIOLATIONS);
    let shard = shard.get();
    let now_ms = auditor.clock.wall_ms();
    let mut outcomes = auditor.outcomes.lock();
    outcomes.completed += 1;
    if !violations.is_empty() {
        error!(shard, index, ?violations, "audit failed; see `seatgrid cluster health`");
        let since_ms = outcomes.alarms.get(&shard).map_or(now_ms, |alarm| alarm.since_ms);
        outcomes.alarms.insert(shard, pb::AuditAlarm { shard, index, since_ms, violations });
    } else if results.is_empty() || results.len() < voters.len() {
        // The replica that did not answer may be the one that differs, so an alarm stays.
        debug!(shard, index, replicas = results.len(), "not every replica was audited");
    } else {
        outcomes.passed_at_ms.insert(shard, now_ms);
        if outcomes.alarms.remove(&shard).is_some() {
            info!(shard, index, "audit passed; the alarm is cleared");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_shard_has_its_own_slot_once_per_interval() {
        let slots = |shard| {
            let is_slot = |at: &u64| round(*at, 100, shard, 4) != round(at - 1, 100, shard, 4);
            (1..=200).filter(is_slot).collect::<Vec<u64>>()
        };
        assert_eq!([0, 1, 2, 3].map(slots), [[100, 200], [75, 175], [50, 150], [25, 125]]);
    }
}
