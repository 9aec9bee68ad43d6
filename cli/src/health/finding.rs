//! One problem of a cluster, and the limits above which a measurement is one.

use std::time::Duration;

use serde::Serialize;

use super::list;
use crate::base::value;

/// The limits above which a measurement is a finding.
#[derive(Clone, Copy, Debug, clap::Args)]
pub(crate) struct Limits {
    /// Warn if a replica has applied this many log entries fewer than its leader.
    #[arg(long, value_name = "ENTRIES", default_value_t = node::health::MAX_LAG_ENTRIES)]
    pub(super) max_lag: u64,
    /// Warn if the mean or p99 fsync latency of the last minute is higher.
    #[arg(long, value_name = "DURATION", default_value = "100ms", value_parser = value::duration)]
    pub(super) max_fsync: Duration,
    /// Warn if a node's clock differs from the others' by more.
    #[arg(long, value_name = "DURATION", default_value = "500ms", value_parser = value::duration)]
    pub(super) max_clock_skew: Duration,
    /// Warn if a certificate or token expires within this time. Default: 14d.
    #[arg(long, value_name = "DURATION", value_parser = value::duration)]
    pub(super) min_cert_validity: Option<Duration>,
    /// Warn if there is no newer backup; 0 never warns. Default: 26h once there has been a backup.
    #[arg(long, value_name = "DURATION", value_parser = value::duration)]
    pub(super) max_backup_age: Option<Duration>,
    /// Warn if the log archive is older; 0 never warns. Default: 15m once there is an archive.
    #[arg(long, value_name = "DURATION", value_parser = value::duration)]
    pub(super) max_archive_age: Option<Duration>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
#[value(rename_all = "snake_case")]
pub(crate) enum Kind {
    AuditAlarm,
    NoLeader,
    Unreachable,
    UnderReplicated,
    FencedTrips,
    StuckBundles,
    NotMember,
    Lag,
    SlowDisk,
    ClockSkew,
    OtherHistory,
    NoMetadataLeader,
    MetadataLag,
    RepairsPaused,
    ReplicationFactor,
    DiskFull,
    LowDisk,
    CertificateExpiry,
    BackupAge,
    ArchiveAge,
    ArchiveGap,
    Stalled,
    LogTime,
    MissingFile,
    OpenFiles,
    BrokenLink,
    ClockJump,
    LocalClock,
    CredentialExpiry,
    Memory,
    IdempotencyMemory,
    TripMemory,
    CallMemory,
    TenantTrips,
    TenantRecords,
    TenantRate,
    ConsumerGroups,
    FeedRetention,
    ArchiveRetention,
    ArchiveKeepLog,
    TripRestore,
    Damage,
    ScrubOverdue,
    ZoneDependency,
    ArchiveLag,
    ClusterClosed,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Severity {
    /// Data or availability is lost, or at risk.
    Error,
    Warning,
}

#[derive(Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Finding {
    pub(crate) kind: Kind,
    pub(crate) severity: Severity,
    pub(crate) nodes: Vec<u64>,
    pub(crate) shards: Vec<u64>,
    pub(crate) message: String,
    pub(crate) hint: String,
}

impl Finding {
    pub(crate) fn new(kind: Kind, message: String, hint: &str) -> Self {
        let severity = match kind {
            Kind::AuditAlarm
            | Kind::NoLeader
            | Kind::Unreachable
            | Kind::UnderReplicated
            | Kind::OtherHistory
            | Kind::NoMetadataLeader
            | Kind::Stalled
            | Kind::LogTime
            | Kind::MissingFile
            | Kind::Damage
            | Kind::DiskFull => Severity::Error,
            _ => Severity::Warning,
        };
        let nodes = Vec::new();
        let shards = Vec::new();
        Self { kind, severity, nodes, shards, message, hint: hint.to_owned() }
    }

    pub(super) fn of_node(kind: Kind, node: u64, problem: &str, hint: &str) -> Self {
        Self { nodes: vec![node], ..Self::new(kind, format!("node {node}: {problem}"), hint) }
    }

    pub(super) fn of_shards(kind: Kind, shards: Vec<u64>, problem: &str, hint: &str) -> Self {
        let message = format!("{}: {problem}", list("shard", &shards));
        Self { shards, ..Self::new(kind, message, hint) }
    }
}

/// The middle element, or the middle two.
pub(super) fn medians<T>(sorted: &[T]) -> impl Iterator<Item = &T> {
    sorted.iter().take(sorted.len() / 2 + 1).skip(sorted.len().saturating_sub(1) / 2)
}
