//! The thresholds at which something is about to expire or run out.
//!
//! `seatgrid cluster health` and the metric `seatgrid_health_warning` both apply these functions to
//! a node's status, so they cannot disagree.

use std::collections::BTreeSet;
use std::time::Duration;

use proto::pb;
pub use raft::quorum::has_majority;

/// The share of a limit at which a resource is low.
pub const LOW_PERCENT: u64 = 80;

/// A certificate or token that expires within this time is a warning.
pub const MIN_VALIDITY: Duration = Duration::from_hours(14 * 24);

/// Allows for a daily backup that takes two hours.
pub const MAX_BACKUP_AGE: Duration = Duration::from_hours(26);

/// An older log archive is a warning.
pub const MAX_ARCHIVE_AGE: Duration = Duration::from_mins(15);

/// A larger jump of the clocks, or difference from an observer's clock, is a warning.
pub const MAX_CLOCK_ERROR: Duration = Duration::from_mins(1);

/// A link whose newest answered probe is older is broken.
pub const MAX_PROBE_AGE: Duration = Duration::from_secs(5);

/// The longest time for which a stop can be reserved.
pub const MAX_STOP_LEASE: Duration = Duration::from_mins(10);

/// The longest time that a node takes to say whether a stop is safe.
pub const MAX_STOP_CHECK_TIME: Duration = Duration::from_millis(7_600);

/// Log entries by which a replica may be behind its leader.
pub const MAX_LAG_ENTRIES: u64 = 2_000;

/// The name of a resource in findings and metrics.
#[must_use]
pub fn resource_name(resource: pb::Resource) -> String {
    resource.as_str_name().trim_start_matches("RESOURCE_").to_lowercase()
}

/// The used share of a limit; 0 if there is no limit.
#[must_use]
pub fn used_ratio(usage: &pb::ResourceUse) -> f64 {
    if usage.limit == 0 { 0.0 } else { usage.used as f64 / usage.limit as f64 }
}

/// Whether a resource is close to its limit, or beyond it.
#[must_use]
pub fn is_low(usage: &pb::ResourceUse) -> bool {
    let [used, limit, percent] = [usage.used, usage.limit, LOW_PERCENT].map(u128::from);
    limit > 0 && used * 100 >= limit * percent
}

/// Warns early, because a node at its limit also refuses the connection of the health command.
#[must_use]
pub fn has_few_files_left(status: &pb::GetStatusResponse) -> bool {
    status.open_files_limit > 0 && status.open_files >= status.open_files_limit / 4 * 3
}

/// Whether a credential expires within `time` by the node's clock. An expiry of 0 means none.
#[must_use]
pub fn expires_within(status: &pb::GetStatusResponse, at_ms: u64, time: Duration) -> bool {
    at_ms > 0 && Duration::from_millis(at_ms.saturating_sub(status.wall_clock_ms)) <= time
}

/// A time far in the future counts too, because it would hide missing backups until then.
#[must_use]
pub fn is_older_than(at_ms: u64, now_ms: u64, max: Duration) -> bool {
    at_ms > 0 && Duration::from_millis(now_ms.abs_diff(at_ms)) > max
}

/// Whether a majority of the clocks has jumped forward within the last hour.
#[must_use]
pub fn has_clock_jump(status: &pb::GetStatusResponse) -> bool {
    Duration::from_millis(status.clock_jump_ms) > MAX_CLOCK_ERROR
}

/// The voters of the node's groups that it cannot reach. A peer that has just connected, and has
/// not answered a probe yet, is not among them.
#[must_use]
pub fn unreachable_peers(status: &pb::GetStatusResponse) -> BTreeSet<u64> {
    let is_silent = |age_ms| Duration::from_millis(age_ms) > MAX_PROBE_AGE;
    let groups = status.quorum.iter().flat_map(|it| it.groups.iter().chain(&it.metadata));
    let links = groups.flat_map(|group| &group.links);
    let broken = links.filter(|link| !link.connected || link.probe_age_ms.is_some_and(is_silent));
    broken.map(|link| link.node_id).collect()
}

/// Describes the link between two nodes, unless it works in both directions.
#[must_use]
pub fn describe_link([a, b]: [u64; 2], reaches: impl Fn(u64, u64) -> bool) -> Option<String> {
    match (reaches(a, b), reaches(b, a)) {
        (true, true) => None,
        (false, false) => Some(format!("nodes {a} and {b} cannot reach each other")),
        (false, true) => Some(format!("node {a} cannot reach node {b}")),
        (true, false) => Some(format!("node {b} cannot reach node {a}")),
    }
}

/// The node's replica of the Raft group that holds `shard`.
#[must_use]
pub fn group_of(status: &pb::GetStatusResponse, shard: u32) -> Option<&pb::GroupStatus> {
    let groups = &status.quorum.as_ref()?.groups;
    groups.iter().find(|group| (group.first_shard..group.end_shard).contains(&shard))
}

/// The node's replicas that know of damage to their data, including that of the metadata group.
pub fn damaged_groups(status: &pb::GetStatusResponse) -> impl Iterator<Item = &pb::GroupStatus> {
    let groups = status.quorum.iter().flat_map(|it| it.groups.iter().chain(&it.metadata));
    groups.filter(|group| !group.damage.is_empty())
}

/// The archives that are more than `max` behind the most advanced one, whose own age is checked
/// against the clock.
pub fn lagging_archives(
    status: &pb::GetStatusResponse,
    max: Duration,
) -> impl Iterator<Item = &pb::ArchiveStatus> {
    let newest_ms = status.last_archive_at_ms;
    status.archives.iter().filter(move |it| is_older_than(it.time_ms, newest_ms, max))
}

/// Such as `the loss of zone "a" stops shards 0-3, 6 and the metadata group`.
#[must_use]
pub fn describe_zone_dependency(dependency: &pb::ZoneDependency) -> String {
    let pb::ZoneDependency { zone, shards, metadata_group } = dependency;
    let range = |run: &[u32]| match run {
        [first, .., last] => format!("{first}-{last}"),
        _ => run[0].to_string(),
    };
    let ranges = Vec::from_iter(shards.chunk_by(|a, b| a + 1 == *b).map(range)).join(", ");
    let mut groups = Vec::new();
    match shards.len() {
        0 => {}
        1 => groups.push(format!("shard {ranges}")),
        _ => groups.push(format!("shards {ranges}")),
    }
    if *metadata_group {
        groups.push("the metadata group".to_owned());
    }
    format!("the loss of zone {zone:?} stops {}", groups.join(" and "))
}

/// One check of a node's status.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Check {
    /// The `kind` of the finding.
    pub(crate) kind: String,
    /// The tenant, consumer group, credential, archive or dependency. Empty for the node itself.
    pub(crate) name: String,
    pub(crate) warns: bool,
}

/// Applies every threshold to a node's status.
pub(crate) fn checks(status: &pb::GetStatusResponse) -> Vec<Check> {
    let expires = |at_ms| expires_within(status, at_ms, MIN_VALIDITY);
    let is_old = |at_ms, max| is_older_than(at_ms, status.wall_clock_ms, max);
    let own_certificates = [status.certificate_expires_at_ms, status.ca_expires_at_ms];
    let disk = status.disk.unwrap_or_default();
    let of_node = [
        ("low_disk", disk.low && !disk.full),
        ("open_files", has_few_files_left(status)),
        ("certificate_expiry", own_certificates.into_iter().any(expires)),
        ("backup_age", is_old(status.last_backup_at_ms, MAX_BACKUP_AGE)),
        ("archive_age", is_old(status.last_archive_at_ms, MAX_ARCHIVE_AGE)),
        ("clock_jump", has_clock_jump(status)),
        ("broken_link", !unreachable_peers(status).is_empty()),
        (
            "scrub_overdue",
            status.scrub.as_ref().is_some_and(|it| it.overdue || !it.error.is_empty()),
        ),
        ("trip_restore", !status.restoring_trip_ids.is_empty()),
        ("cluster_closed", status.replicas.iter().any(|replica| replica.closed)),
    ];
    let of_node = of_node.map(|(kind, warns)| Check { kind: kind.into(), name: "".into(), warns });
    let resources = status.resources.iter().map(|usage| Check {
        kind: resource_name(usage.resource()),
        name: usage.name.clone(),
        warns: is_low(usage),
    });
    let expiring = status.credentials.iter().filter(|it| expires(it.expires_at_ms));
    let credentials = expiring.map(|it| Check {
        kind: "credential_expiry".into(),
        name: format!("{} {}", it.kind, it.name),
        warns: true,
    });
    let archives = lagging_archives(status, MAX_ARCHIVE_AGE).map(|it| Check {
        kind: "archive_lag".into(),
        name: it.id.clone(),
        warns: true,
    });
    let zones = status.metadata.iter().flat_map(|it| &it.zone_dependencies).map(|it| Check {
        kind: "zone_dependency".into(),
        name: describe_zone_dependency(it),
        warns: true,
    });
    of_node.into_iter().chain(resources).chain(credentials).chain(archives).chain(zones).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY_MS: u64 = 86_400_000;

    fn warnings(status: &pb::GetStatusResponse) -> Vec<String> {
        let warnings = checks(status).into_iter().filter(|check| check.warns);
        warnings.map(|it| format!("{} {}", it.kind, it.name).trim_end().to_owned()).collect()
    }

    /// A status that is `margin` short of each threshold.
    fn status(margin: u64) -> pb::GetStatusResponse {
        let link = pb::PeerLink { node_id: 2, connected: true, probe_age_ms: Some(5_001 - margin) };
        let metadata = Some(pb::GroupStatus { links: vec![link], ..Default::default() });
        let now_ms = 100 * DAY_MS;
        pb::GetStatusResponse {
            wall_clock_ms: now_ms,
            open_files: 750 - margin,
            open_files_limit: 1_000,
            ca_expires_at_ms: now_ms + 14 * DAY_MS + margin,
            last_backup_at_ms: now_ms - 26 * 3_600_000 - 1 + margin,
            last_archive_at_ms: now_ms - 900_001 + margin,
            archives: vec![pb::ArchiveStatus {
                id: "second".into(),
                time_ms: now_ms - 2 * (900_001 - margin),
            }],
            clock_jump_ms: 60_001 - margin,
            quorum: Some(pb::QuorumStatus { groups: Vec::new(), metadata }),
            resources: vec![pb::ResourceUse {
                resource: pb::Resource::TenantTrips.into(),
                name: "acme".into(),
                shard: None,
                used: 80 - margin,
                limit: 100,
            }],
            credentials: vec![pb::CredentialExpiry {
                kind: "token".into(),
                name: "shop".into(),
                expires_at_ms: now_ms + 14 * DAY_MS + margin,
            }],
            ..Default::default()
        }
    }

    #[test]
    fn each_check_warns_from_its_threshold_on() {
        assert!(warnings(&pb::GetStatusResponse::default()).is_empty());
        assert!(warnings(&status(1)).is_empty());
        let expected = [
            "open_files",
            "certificate_expiry",
            "backup_age",
            "archive_age",
            "clock_jump",
            "broken_link",
            "tenant_trips acme",
            "credential_expiry token shop",
            "archive_lag second",
        ];
        assert_eq!(warnings(&status(0)), expected);
    }
}
