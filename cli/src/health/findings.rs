//! Turns the status of all nodes into a list of problems, each with a hint.

use std::time::Duration;

use client_sdk::{Error, pb};

use super::finding::{Finding, Kind, Limits, Severity, medians};
use super::{Check, Diagnosis, Health, list, resources};
use crate::base::value::unix_ms_text;

/// A disk is not judged by fewer writes. An idle node can have only one slow write at startup.
const MIN_FLUSHES: u64 = 5;

/// Log time that is further from the clocks moves sale windows noticeably.
const MAX_LOG_TIME_OFFSET: Duration = Duration::from_secs(5);

impl Health {
    /// Every problem, the most serious first.
    pub(crate) fn findings(&self, limits: Limits) -> Vec<Finding> {
        let mut findings = self.audit_alarms();
        findings.extend(self.responses().filter_map(|(node, status)| stall(node, status)));
        findings.extend(self.damage());
        findings.extend(self.waiting_for_space());
        findings.extend(self.log_time(limits.max_clock_skew));
        findings.extend(self.of_shards(Kind::NoLeader, Self::missing_leader));
        findings.extend(self.unreachable_nodes());
        findings.extend(self.other_histories());
        findings.extend(self.closure());
        findings.extend(self.of_shards(Kind::DiskFull, Self::shedding));
        findings.extend(self.of_shards(Kind::UnderReplicated, Self::under_replication));
        findings.extend(self.of_shards(Kind::UnderReplicated, Self::idle_voters));
        findings.extend(self.spare_nodes().map(|Diagnosis { problem, hint }| Finding {
            nodes: self.non_members.iter().copied().collect(),
            ..Finding::new(Kind::NotMember, problem, &hint)
        }));
        findings.extend(self.control_plane());
        findings.extend(self.clock_jump().into_iter().chain(self.local_clock()));
        findings.extend(self.broken_links());
        let min_validity = limits.min_cert_validity.unwrap_or(node::health::MIN_VALIDITY);
        for (node, status) in self.responses() {
            findings.extend(resources::disk_space(node, status));
            findings.extend(resources::open_files(node, status));
            findings.extend(resources::certificates(node, status, min_validity));
            findings.extend(resources::unfinished_restores(status));
            findings.extend(fenced_trips(node, status));
            findings.extend(stuck_bundles(node, status));
            findings.extend(self.lag(node, status, limits.max_lag));
            findings.extend(slow_disk(node, status, limits.max_fsync));
        }
        findings.extend(self.credentials(min_validity));
        findings.extend(self.low_resources(limits));
        findings.extend(self.clock_skew(limits.max_clock_skew));
        findings.extend(self.backups(limits));
        findings.extend(self.overdue_scrubs());
        findings.sort_by_key(|finding| finding.severity != Severity::Error);
        findings
    }

    pub(super) fn responses(&self) -> impl Iterator<Item = (u64, &pb::GetStatusResponse)> {
        self.statuses.iter().filter_map(|(&node, status)| Some((node, status.as_ref().ok()?)))
    }

    fn of_shards(&self, kind: Kind, check: Check) -> impl Iterator<Item = Finding> + use<> {
        let found = self.by_diagnosis(check).into_iter();
        found.map(move |(it, shards)| Finding::of_shards(kind, shards, &it.problem, &it.hint))
    }

    /// Several nodes may have an alarm for one shard. The newest audit is reported.
    fn audit_alarms(&self) -> Vec<Finding> {
        let mut alarms: Vec<_> = self.responses().flat_map(|(_, it)| &it.audit_alarms).collect();
        alarms.sort_by_key(|alarm| (alarm.shard, std::cmp::Reverse(alarm.index)));
        alarms.dedup_by_key(|alarm| alarm.shard);
        let hint = "confirm with `seatgrid check`; if one replica differs, stop its node, keep its \
                    data directory for a bug report and start it with an empty one";
        let finding = |alarm: &pb::AuditAlarm| {
            let since = unix_ms_text(alarm.since_ms);
            let found = alarm.violations.join("; ");
            let problem = format!("audit alarm since {since}: {found}");
            Finding::of_shards(Kind::AuditAlarm, vec![alarm.shard.into()], &problem, hint)
        };
        alarms.into_iter().map(finding).collect()
    }

    fn unreachable_nodes(&self) -> impl Iterator<Item = Finding> {
        let members =
            self.topology.nodes.iter().filter(|it| !self.non_members.contains(&it.node_id));
        members.filter_map(|pb::NodeInfo { node_id, endpoint }| {
            let error = match self.statuses.get(node_id)?.as_ref().err()? {
                // The rest of these errors describes the outcome of a command.
                Error::Unknown { message } | Error::Unavailable { message } => {
                    message.split(';').next()?.to_owned()
                }
                error => error.to_string(),
            };
            let hint = "start it or check the network; if it is lost for good, see \
                        `seatgrid member replace --help`";
            let problem = format!("unreachable at {endpoint}: {error}");
            Some(Finding::of_node(Kind::Unreachable, *node_id, &problem, hint))
        })
    }

    /// Explains why too few voters of a shard that has a leader take part in replication.
    fn idle_voters(&self, shard: &pb::ShardInfo) -> Option<Diagnosis> {
        let why_idle = |&node: &u64| {
            let why = match self.replica(node, shard.shard) {
                None if self.is_down(node) => "is down",
                None => "has no replica",
                Some(replica) if !replica.stall.is_empty() => "is stalled",
                Some(_) if self.is_damaged(node, shard.shard) => "has damaged data",
                Some(replica) if replica.catching_up => "is catching up",
                Some(replica) if replica.has_live_leader == Some(false) => "has lost the leader",
                Some(_) => return None,
            };
            Some(format!("node {node} {why}"))
        };
        let idle: Vec<String> = shard.voters.iter().filter_map(why_idle).collect();
        let working = shard.voters.len() - idle.len();
        let wanted = self.replication_factor;
        let damaged = shard.voters.iter().filter(|&&node| self.is_damaged(node, shard.shard));
        let hint = if damaged.count() == idle.len() {
            "stop no node until the damage is repaired; see its own finding"
        } else {
            "stop no other node; start those that are down, check the links between the peer \
             ports, and let replicas catch up"
        };
        (shard.leader != 0 && !idle.is_empty() && working < wanted).then(|| Diagnosis {
            problem: format!(
                "under-replicated: {working} of {wanted} replicas; {}",
                idle.join(", ")
            ),
            hint: hint.to_owned(),
        })
    }

    fn lag(&self, node: u64, status: &pb::GetStatusResponse, max: u64) -> Option<Finding> {
        let behind = |replica: &pb::ReplicaStatus| {
            let shard = self.topology.shards.get(replica.shard as usize)?;
            let leader = self.replica(shard.leader, shard.shard)?;
            let entries = leader.applied_index.saturating_sub(replica.applied_index);
            (entries > max && shard.voters.contains(&node))
                .then_some((u64::from(shard.shard), entries))
        };
        let (shards, entries): (Vec<u64>, Vec<u64>) =
            status.replicas.iter().filter_map(behind).unzip();
        let most = entries.into_iter().max()?;
        let problem = format!("lags by up to {most} log entries on {}", list("shard", &shards));
        let hint = "this passes after a restart; otherwise check the node's CPU, disk and network";
        Some(Finding { shards, ..Finding::of_node(Kind::Lag, node, &problem, hint) })
    }

    /// Reports the shards whose leader has a log time that the clocks contradict.
    fn log_time(&self, max_skew: Duration) -> Option<Finding> {
        let offset = |shard: &pb::ShardInfo| {
            let ms = self.replica(shard.leader, shard.shard)?.log_time_offset_ms;
            let is_far =
                Duration::from_millis(ms.unsigned_abs()) > MAX_LOG_TIME_OFFSET.max(max_skew);
            is_far.then_some((u64::from(shard.shard), ms))
        };
        let (shards, offsets): (_, Vec<i64>) =
            self.topology.shards.iter().filter_map(offset).unzip();
        let worst_ms = offsets.into_iter().max_by_key(|ms| ms.unsigned_abs())?;
        let (direction, hint) = match worst_ms > 0 {
            true => (
                "ahead of",
                "check the clocks; if they are right, see \"Clocks\" in docs/OPERATIONS.md",
            ),
            false => {
                ("behind", "correct the clocks and start all nodes; a single node needs a restart")
            }
        };
        let by = indicatif::HumanDuration(Duration::from_millis(worst_ms.unsigned_abs()));
        let problem = format!("log time is {by} {direction} the clocks");
        Some(Finding::of_shards(Kind::LogTime, shards, &problem, hint))
    }

    /// Compares each clock with the median, and allows for the round trips of both requests.
    fn clock_skew(&self, max: Duration) -> Vec<Finding> {
        let mut clocks: Vec<_> = self.clocks.values().collect();
        clocks.sort_by_key(|clock| clock.unix_ms);
        let skewed = self.clocks.iter().filter_map(|(&node, clock)| {
            // Without a majority, either side may be wrong.
            let median = medians(&clocks).max_by_key(|it| it.unix_ms.abs_diff(clock.unix_ms))?;
            let skew_ms = clock.unix_ms.abs_diff(median.unix_ms);
            let certain_ms = skew_ms.saturating_sub(clock.uncertainty_ms + median.uncertainty_ms);
            let direction = if clock.unix_ms > median.unix_ms { "ahead of" } else { "behind" };
            let problem = format!("clock is {skew_ms} ms {direction} the other nodes'");
            let hint =
                "run NTP on every node; log time is right only while a majority of the clocks is";
            let finding = Finding::of_node(Kind::ClockSkew, node, &problem, hint);
            (Duration::from_millis(certain_ms) > max).then_some(finding)
        });
        skewed.collect()
    }
}

fn stall(node: u64, status: &pb::GetStatusResponse) -> Option<Finding> {
    if !status.missing_file.is_empty() {
        let problem = format!("acknowledges nothing: {} was deleted", status.missing_file);
        let hint = "if every shard has a majority without it, stop it, empty its data directory \
                    and start it; otherwise do not stop it, and see docs/cluster/damage.md";
        return Some(Finding::of_node(Kind::MissingFile, node, &problem, hint));
    }
    let stalled = || status.replicas.iter().filter(|replica| !replica.stall.is_empty());
    let problem = format!("stalled: {}", stalled().next()?.stall);
    let hint =
        "stop no other node; repair this one's disk, or see `seatgrid member replace --help`";
    let shards = stalled().map(|replica| replica.shard.into()).collect();
    Some(Finding { shards, ..Finding::of_node(Kind::Stalled, node, &problem, hint) })
}

fn fenced_trips(node: u64, status: &pb::GetStatusResponse) -> Option<Finding> {
    let fenced = || status.replicas.iter().filter(|replica| replica.fenced_trips > 0);
    let trips: u64 = fenced().map(|replica| replica.fenced_trips).sum();
    let problem = format!("{trips} trips are fenced after an internal error");
    let hint = "search its log for `trip is fenced` and report the bug";
    (trips > 0).then(|| Finding {
        shards: fenced().map(|replica| replica.shard.into()).collect(),
        ..Finding::of_node(Kind::FencedTrips, node, &problem, hint)
    })
}

fn stuck_bundles(node: u64, status: &pb::GetStatusResponse) -> Option<Finding> {
    let pb::StuckBundles { count, trip_id, bundle_id, waits_for_trip_id } =
        status.stuck_bundles.as_ref()?;
    let id = crate::base::value::id_text(bundle_id);
    let problem =
        format!("{count} bundle(s) are unfinished; {id} waits for trip {waits_for_trip_id}");
    let hint = format!(
        "they finish once that trip is available; `seatgrid bundle release {trip_id} {id}` frees \
         the other parts of an undecided one"
    );
    Some(Finding::of_node(Kind::StuckBundles, node, &problem, &hint))
}

fn slow_disk(node: u64, status: &pb::GetStatusResponse, max: Duration) -> Option<Finding> {
    let log = status.log.filter(|log| log.recent_flushes >= MIN_FLUSHES)?;
    // In a smaller sample the p99 is the maximum, and one slow write does not make a slow disk.
    let p99_us = if log.recent_flushes >= 100 { log.recent_flush_us_p99 } else { 0 };
    let problem = format!(
        "slow disk: fsyncs of the last minute took {:.1} ms on average, and 1 % at least {:.1} ms",
        log.recent_flush_us_mean as f64 / 1e3,
        log.recent_flush_us_p99 as f64 / 1e3
    );
    let hint = "look for other I/O on that disk, or move the data directory to a local SSD";
    (Duration::from_micros(log.recent_flush_us_mean.max(p99_us)) > max)
        .then(|| Finding::of_node(Kind::SlowDisk, node, &problem, hint))
}

#[cfg(test)]
mod tests {
    use super::super::Clock;
    use super::super::fixture::{LIMITS, health, messages};
    use super::*;

    #[test]
    fn a_stuck_bundle_is_named_with_the_trip_that_it_waits_for() {
        let trip_id = "out".to_owned();
        let waits_for_trip_id = "back".to_owned();
        let stuck = pb::StuckBundles {
            count: 2,
            trip_id,
            bundle_id: vec![1; 16].into(),
            waits_for_trip_id,
        };
        let found = health(|nodes| nodes[0].stuck_bundles = Some(stuck)).findings(LIMITS).remove(0);
        assert_eq!((found.kind, found.severity), (Kind::StuckBundles, Severity::Warning));
        assert!(found.message.ends_with("waits for trip back"));
        assert!(found.hint.contains("bundle release out 01010101-"));
    }

    #[test]
    fn a_member_without_replicas_is_healthy_and_a_non_member_is_named() {
        assert_eq!(health(|_| {}).findings(LIMITS), []);
        let [spare] = &health(|nodes| nodes[0].non_members = vec![4]).findings(LIMITS)[..] else {
            panic!("one finding is expected");
        };
        assert_eq!(
            (spare.severity, &*spare.hint),
            (Severity::Warning, "run `seatgrid member add 4`")
        );
    }

    #[test]
    fn replicas_count_only_while_they_work() {
        assert_eq!(
            messages(&health(|nodes| drop(nodes.remove(1)))),
            [
                "node 2: unreachable at n: refused",
                "shard 0: under-replicated: 2 of 3 replicas; node 2 is down"
            ]
        );
        let rebuilding = health(|nodes| {
            nodes[2].replicas[0].catching_up = true;
            nodes[2].replicas[0].applied_index = 10;
        });
        assert_eq!(
            messages(&rebuilding),
            [
                "shard 0: under-replicated: 2 of 3 replicas; node 3 is catching up",
                "node 3: lags by up to 8990 log entries on shard 0"
            ]
        );
    }

    #[test]
    fn a_disk_is_judged_by_its_recent_writes() {
        let is_slow = |recent_flushes, recent_flush_us_mean, recent_flush_us_p99| {
            let log = pb::LogStatus {
                flush_us_max: 9_000_000,
                recent_flushes,
                recent_flush_us_mean,
                recent_flush_us_p99,
                ..Default::default()
            };
            !health(|nodes| nodes[0].log = Some(log)).findings(LIMITS).is_empty()
        };
        assert!(is_slow(20, 150_000, 131_072) && is_slow(1_000, 9_000, 262_144));
        assert!(!is_slow(1_000, 900, 4_096) && !is_slow(20, 9_000, 131_072));
    }

    #[test]
    fn a_slow_response_is_not_clock_skew() {
        let mut health = health(|_| {});
        let clock = |(unix_ms, uncertainty_ms)| Clock { unix_ms, uncertainty_ms };
        let clocks = [(10_000, 1), (10_002, 1), (12_000, 1_900), (7_002, 1)];
        health.clocks = (1..).zip(clocks.map(clock)).collect();
        assert_eq!(messages(&health), ["node 4: clock is 3000 ms behind the other nodes'"]);
        health.clocks.retain(|node, _| [1, 4].contains(node));
        assert_eq!(messages(&health).len(), 2, "of two clocks, either may be wrong");
    }

    #[test]
    fn an_alarm_is_reported_once_with_its_newest_audit() {
        let alarm = |index, what: &str| {
            vec![pb::AuditAlarm { shard: 0, index, since_ms: 0, violations: vec![what.into()] }]
        };
        let alarmed = health(|nodes| {
            nodes[0].audit_alarms = alarm(5, "old");
            nodes[1].audit_alarms = alarm(8, "new");
        });
        assert_eq!(messages(&alarmed), ["shard 0: audit alarm since 1970-01-01T00:00:00Z: new"]);
    }
}
