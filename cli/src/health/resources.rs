//! Findings about what runs out or expires. Their thresholds are in [`node::health`].

use std::collections::BTreeMap;
use std::time::Duration;

use client_sdk::pb;
use indicatif::HumanBytes;
use node::health::{self, MAX_ARCHIVE_AGE, MAX_BACKUP_AGE};

use super::finding::{Finding, Kind, Limits, Severity, medians};
use super::{Diagnosis, Health, list};
use crate::base::value::unix_ms_text;

const FREE_SPACE: &str = "free or add space on the volume, or lower `retention.feed_mib`; never \
                          delete files from a data directory";

impl Health {
    /// Explains why the leader of `shard` rejects new holds.
    pub(super) fn shedding(&self, shard: &pb::ShardInfo) -> Option<Diagnosis> {
        let full = &self.replica(shard.leader, shard.shard)?.full_disks;
        (!full.is_empty()).then(|| Diagnosis {
            problem: format!("new holds are rejected: no disk space on {}", list("node", full)),
            hint: FREE_SPACE.to_owned(),
        })
    }

    pub(super) fn backups(&self, limits: Limits) -> Vec<Finding> {
        let newest = |of: fn(&pb::GetStatusResponse) -> u64| {
            self.responses().map(|(_, status)| of(status)).max().unwrap_or(0)
        };
        let mut clocks = Vec::from_iter(self.responses().map(|(_, it)| it.wall_clock_ms));
        clocks.retain(|&ms| ms > 0);
        clocks.sort_unstable();
        let too_old = |what: &str, at_ms: u64, max: Option<Duration>, default| {
            let max = max.or((at_ms > 0).then_some(default)).filter(|max| !max.is_zero())?;
            let now_ms = medians(&clocks).min_by_key(|it| it.abs_diff(at_ms));
            let is_old = now_ms.is_some_and(|&now_ms| health::is_older_than(at_ms, now_ms, max));
            match at_ms {
                0 => Some(format!("no {what} is recorded")),
                _ => is_old.then(|| format!("the last {what} was at {}", unix_ms_text(at_ms))),
            }
        };
        let mut findings = Vec::new();
        let at_ms = newest(|it| it.last_backup_at_ms);
        let max = limits.max_backup_age;
        if let Some(problem) = too_old("backup", at_ms, max, MAX_BACKUP_AGE) {
            let hint = "run `seatgrid backup create`, and check the job that schedules it";
            findings.push(Finding::new(Kind::BackupAge, problem, hint));
        }
        let at_ms = newest(|it| it.last_archive_at_ms);
        let max = limits.max_archive_age;
        if let Some(problem) = too_old("archive update", at_ms, max, MAX_ARCHIVE_AGE) {
            let hint = "start `seatgrid backup archive --follow` or read its log; if the archive \
                        is retired, run `seatgrid backup forget-archives`";
            findings.push(Finding::new(Kind::ArchiveAge, problem, hint));
        }
        findings.extend(self.lagging_archives(max.unwrap_or(MAX_ARCHIVE_AGE)));
        if max != Some(Duration::ZERO) && self.responses().any(|(_, it)| it.archive_needs_backup) {
            let problem = "the archive does not continue the last backup".to_owned();
            findings.push(Finding::new(Kind::ArchiveGap, problem, "run `seatgrid backup create`"));
        }
        findings
    }

    /// The archives that have stopped while another one continues. A `max` of 0 finds none.
    fn lagging_archives(&self, max: Duration) -> Vec<Finding> {
        let reports = self.responses().map(|(_, it)| it).filter(|it| !it.archives.is_empty());
        let newest = reports.max_by_key(|status| status.last_archive_at_ms);
        let Some(status) = newest else { return Vec::new() };
        if max.is_zero() {
            return Vec::new();
        }
        let hint = "start its archiver or read its log; `seatgrid backup list -o json` shows the \
                    ids; if the archive is retired, run `seatgrid backup forget-archives`";
        let finding = |pb::ArchiveStatus { id, time_ms }: &pb::ArchiveStatus| {
            let at = unix_ms_text(*time_ms);
            let problem = format!("the archive {id} ends at {at}, while another one continues");
            Finding::new(Kind::ArchiveLag, problem, hint)
        };
        health::lagging_archives(status, max).map(finding).collect()
    }

    /// The callers' tokens and certificates. An expired one is only a warning, because the cluster
    /// still serves the other callers.
    pub(super) fn credentials(&self, min_validity: Duration) -> Vec<Finding> {
        let mut expiring = BTreeMap::new();
        for (_, status) in self.responses() {
            for pb::CredentialExpiry { kind, name, expires_at_ms } in &status.credentials {
                if health::expires_within(status, *expires_at_ms, min_validity) {
                    let has_expired = *expires_at_ms <= status.wall_clock_ms;
                    expiring.insert((*expires_at_ms, kind.as_str(), name.as_str()), has_expired);
                }
            }
        }
        let findings = expiring.into_iter().map(|((at_ms, kind, name), has_expired)| {
            let verb = if has_expired { "expired" } else { "expires" };
            let hint = match kind {
                "token" => "give its holder a new one from `seatgrid token create`, then revoke it",
                _ => "run `seatgrid certs rotate`, copy the holder's files and let it reconnect",
            };
            let problem =
                format!("the {kind} {name} of a caller {verb} at {}", unix_ms_text(at_ms));
            Finding::new(Kind::CredentialExpiry, problem, hint)
        });
        findings.collect()
    }

    /// One finding for each limit, with the measurement of the node that is closest to it.
    pub(super) fn low_resources(&self, limits: Limits) -> Vec<Finding> {
        let is_muted = |usage: &pb::ResourceUse| {
            usage.resource() == pb::Resource::ArchiveKeepLog
                && limits.max_archive_age == Some(Duration::ZERO)
        };
        let mut low: BTreeMap<_, (&pb::ResourceUse, Vec<u64>)> = BTreeMap::new();
        for (node, status) in self.responses() {
            for usage in status.resources.iter().filter(|it| health::is_low(it) && !is_muted(it)) {
                let (worst, nodes) =
                    low.entry((usage.resource, &usage.name)).or_insert((usage, Vec::new()));
                if health::used_ratio(usage) > health::used_ratio(worst) {
                    *worst = usage;
                }
                nodes.push(node);
            }
        }
        low.into_values().filter_map(|(usage, nodes)| low_resource(usage, nodes)).collect()
    }
}

/// `None` for a resource of a later release.
fn low_resource(usage: &pb::ResourceUse, nodes: Vec<u64>) -> Option<Finding> {
    let pb::ResourceUse { name, used, limit, .. } = usage;
    let on = list("node", &nodes);
    let shard = usage.shard.unwrap_or(0);
    let size = format!("{} of {}", HumanBytes(*used), HumanBytes(*limit));
    let (kind, problem, hint) = match usage.resource() {
        pb::Resource::Unspecified => return None,
        pb::Resource::Memory => (
            Kind::Memory,
            format!("{on}: {size} of memory are in use"),
            "raise the memory limit, or see \"High memory use\" in docs/OPERATIONS.md",
        ),
        pb::Resource::IdempotencyMemory => (
            Kind::IdempotencyMemory,
            format!(
                "{on}: idempotency records take {size} on shard {shard}, which then sheds holds"
            ),
            "raise `memory.remember_mib`, or shorten `retention.idempotency_window_s`",
        ),
        pb::Resource::TripMemory => (
            Kind::TripMemory,
            format!("{on}: the trips in memory take {size}; searches across trips are shed at 85%"),
            "raise `memory.trips_mib`, or add nodes",
        ),
        pb::Resource::CallMemory => (
            Kind::CallMemory,
            format!("{on}: large requests or replies have filled {size}, and calls are shed"),
            "send fewer large calls at once, read in pages, or raise `memory.calls_mib`",
        ),
        pb::Resource::TenantTrips => (
            Kind::TenantTrips,
            format!("tenant {name} has {used} of {limit} trips"),
            "archive trips that are over, or run `seatgrid tenant update --max-trips`",
        ),
        pb::Resource::TenantRecords => (
            Kind::TenantRecords,
            format!("tenant {name} has {used} of {limit} idempotency records on shard {shard}"),
            "raise the limit with `seatgrid tenant update --max-idempotency-records`",
        ),
        pb::Resource::TenantRate => (
            Kind::TenantRate,
            format!("{on}: tenant {name} sends {used} of {limit} calls per second"),
            "raise the limit with `seatgrid tenant update --rate`",
        ),
        pb::Resource::ConsumerGroups => (
            Kind::ConsumerGroups,
            format!("shard {shard} has {used} of {limit} consumer groups"),
            "remove abandoned groups with `seatgrid feed delete`",
        ),
        pb::Resource::FeedRetention => (
            Kind::FeedRetention,
            match used > limit {
                true => format!("consumer group {name} has missed changes of shard {shard}"),
                false => format!(
                    "consumer group {name} lags by {used}% of the feed's retention on shard {shard}"
                ),
            },
            "start or add consumers; a group that has missed changes needs `seatgrid feed reset`, \
             and an abandoned one `seatgrid feed delete`",
        ),
        pb::Resource::ArchiveRetention => (
            Kind::ArchiveRetention,
            format!("{on}: the log that is kept for the archiver has {used} of {limit} segments"),
            "let the archiver catch up, or raise `retention.archive_mib`, before it gets a gap",
        ),
        pb::Resource::ArchiveKeepLog => (
            Kind::ArchiveKeepLog,
            format!(
                "the archiver has not reported for {} of the {} s that the log is kept for it",
                used / 1_000,
                limit / 1_000
            ),
            "start `seatgrid backup archive`, or raise its `--keep-log`, before it gets a gap",
        ),
    };
    let shards = usage.shard.map(u64::from).into_iter().collect();
    Some(Finding { nodes, shards, ..Finding::new(kind, problem, hint) })
}

pub(super) fn disk_space(node: u64, status: &pb::GetStatusResponse) -> Option<Finding> {
    let disk = status.disk.filter(|disk| disk.low)?;
    let (kind, state) = match disk.full {
        true => (Kind::DiskFull, "disk is full"),
        false => (Kind::LowDisk, "low disk space"),
    };
    let [free, total, reserve] =
        [disk.available_bytes, disk.total_bytes, disk.reserve_bytes].map(|bytes| bytes >> 20);
    let problem = format!("{state}: {free} of {total} MiB free, with a reserve of {reserve} MiB");
    Some(Finding::of_node(kind, node, &problem, FREE_SPACE))
}

pub(super) fn open_files(node: u64, status: &pb::GetStatusResponse) -> Option<Finding> {
    let open = status.open_files;
    let limit = status.open_files_limit;
    let problem = format!("{open} files are open, and clients are refused from {limit} on");
    let hint = "look for a client that leaks connections, or raise the limit of open files";
    health::has_few_files_left(status)
        .then(|| Finding::of_node(Kind::OpenFiles, node, &problem, hint))
}

pub(super) fn unfinished_restores(status: &pb::GetStatusResponse) -> impl Iterator<Item = Finding> {
    let hint = "unless `seatgrid trip restore` is still running, repeat it with the same options";
    status.restoring_trip_ids.iter().map(|trip| {
        let problem = format!("trip {trip} is off sale, because its restore has not finished");
        Finding::new(Kind::TripRestore, problem, hint)
    })
}

/// An expired certificate is an error, although open connections still work.
pub(super) fn certificates(
    node: u64,
    status: &pb::GetStatusResponse,
    min_validity: Duration,
) -> impl Iterator<Item = Finding> {
    let renew = "run `seatgrid certs rotate` and copy the new files; no restart is needed";
    let replace = "replace the CA, or retire the old one; see `seatgrid certs rotate --help`";
    let all = [
        ("its certificate", status.certificate_expires_at_ms, renew),
        ("a CA certificate", status.ca_expires_at_ms, replace),
    ];
    all.into_iter().filter_map(move |(what, at_ms, hint)| {
        let (severity, verb) = match at_ms <= status.wall_clock_ms {
            true => (Severity::Error, "expired"),
            false => (Severity::Warning, "expires"),
        };
        let problem = format!("{what} {verb} at {}", unix_ms_text(at_ms));
        let finding = Finding::of_node(Kind::CertificateExpiry, node, &problem, hint);
        health::expires_within(status, at_ms, min_validity)
            .then_some(Finding { severity, ..finding })
    })
}

#[cfg(test)]
mod tests {
    use super::super::fixture::{LIMITS, health, messages};
    use super::*;

    const DAY_MS: u64 = 86_400_000;

    #[test]
    fn an_expired_certificate_is_an_error_and_an_expiring_one_a_warning() {
        let health = health(|nodes| {
            nodes[0].wall_clock_ms = 2 * DAY_MS;
            nodes[0].certificate_expires_at_ms = 9 * DAY_MS;
            nodes[0].ca_expires_at_ms = DAY_MS;
            nodes[1].certificate_expires_at_ms = 15 * DAY_MS;
        });
        assert_eq!(health.findings(LIMITS)[0].severity, Severity::Error);
        assert_eq!(
            messages(&health),
            [
                "node 1: a CA certificate expired at 1970-01-02T00:00:00Z",
                "node 1: its certificate expires at 1970-01-10T00:00:00Z"
            ]
        );
    }

    #[test]
    fn every_resource_has_one_finding_whose_kind_is_that_of_its_metric() {
        for resource in (1..).map_while(|number| pb::Resource::try_from(number).ok()) {
            let findings = |used: [u64; 2]| {
                let usage = |used| pb::ResourceUse {
                    resource: resource.into(),
                    used,
                    limit: 100,
                    ..Default::default()
                };
                let [first, second] = used.map(|used| vec![usage(used)]);
                health(|nodes| {
                    nodes[0].resources = first;
                    nodes[1].resources = second;
                })
                .findings(LIMITS)
            };
            assert_eq!(findings([79, 0]), []);
            let [found] = &findings([80, 100])[..] else { panic!("{resource:?}") };
            assert_eq!(serde_json::json!(found.kind), node::health::resource_name(resource));
            assert_eq!((found.severity, &found.nodes[..]), (Severity::Warning, &[1, 2][..]));
        }
    }

    #[test]
    fn backups_are_expected_once_there_was_one_or_a_maximum_age_is_given() {
        let kinds = |day: u64, max| {
            let health = health(|nodes| {
                nodes[0].wall_clock_ms = 3 * DAY_MS;
                nodes[1].last_backup_at_ms = day * DAY_MS;
                nodes[1].last_archive_at_ms = day * DAY_MS;
            });
            let mut limits = LIMITS;
            limits.max_backup_age = max;
            limits.max_archive_age = max;
            Vec::from_iter(health.findings(limits).iter().map(|finding| finding.kind))
        };
        let both = [Kind::BackupAge, Kind::ArchiveAge];
        let week = Some(Duration::from_hours(168));
        assert_eq!([kinds(0, week), kinds(1, None)], [both, both]);
        assert_eq!(kinds(2, None), [Kind::ArchiveAge]);
        assert_eq!([kinds(0, None), kinds(1, week), kinds(1, Some(Duration::ZERO))].concat(), []);
    }
}
