//! Settings that [`crate::Config`] lacks, because callers may construct that type field by field.

use std::path::Path;

use actors::seat_map::ClusterVersion;
use actors::shard::Retention;
use config_errors::Mistake;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer};
use toml::de::{DeTable, DeValue};

use super::membership::MembershipOptions;
use super::security::{AuthOptions, TlsOptions};
use super::tracing::TracingOptions;
use super::{ConfigError, HostPort, NodeTables, read_text};
use crate::clock::test_clock::TestClock;
use crate::error::StartError;

/// Further settings of a node.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct StartOptions {
    /// Keeps shards from activating a higher cluster version, so that a rollback stays possible.
    /// It must be at least that of the previous release.
    #[serde(skip)]
    pub max_cluster_version: Option<u32>,
    /// Peer addresses of a running cluster that this node joins, instead of creating one.
    #[serde(skip)]
    pub join: Vec<HostPort>,
    /// Become a member if the other configured nodes already form a cluster without this one.
    #[serde(skip)]
    pub auto_join: bool,
    /// Listen on addresses other than loopback without `[auth]`.
    #[serde(skip)]
    pub allow_unauthenticated: bool,
    /// The clock of a test cluster, which clients may advance.
    #[serde(skip)]
    #[doc(hidden)]
    pub test_clock: Option<std::sync::Arc<TestClock>>,
    /// The `[membership]` section of the configuration file.
    pub membership: MembershipOptions,
    /// The `[retention]` section of the configuration file.
    pub retention: RetentionOptions,
    /// The `[tracing]` section. The program that embeds the node installs the exporter.
    pub tracing: TracingOptions,
    /// The `[tls]` section. Without it, all ports are plaintext.
    pub tls: Option<TlsOptions>,
    /// The `[auth]` section.
    pub auth: AuthOptions,
    /// The `[audit]` section of the configuration file.
    pub audit: AuditOptions,
    /// The `[scrub]` section.
    pub scrub: ScrubOptions,
    /// The `[disk]` section.
    pub disk: DiskOptions,
    /// The keys of `[memory]` that [`crate::config::Memory`] lacks.
    pub memory: MemoryOptions,
    /// The `[clients]` section.
    pub clients: ClientOptions,
    /// See [`StartOptions::nodes`].
    pub(crate) cluster: NodeTables,
}

impl StartOptions {
    /// The sections of the file that belong to this type.
    pub(crate) const SECTIONS: [&str; 9] =
        ["membership", "retention", "tracing", "tls", "auth", "audit", "scrub", "disk", "clients"];

    /// The highest cluster version that this node lets its shards activate.
    pub(crate) fn supported_version(&self) -> Result<u32, StartError> {
        let latest = ClusterVersion::LATEST.get();
        match self.max_cluster_version {
            Some(max) if max < ClusterVersion::OLDEST_LIVE.get() => {
                Err(StartError::MaxClusterVersion(max))
            }
            Some(max) => Ok(max.min(latest)),
            None => Ok(latest),
        }
    }

    /// Reads the options from a configuration file.
    ///
    /// # Errors
    /// See [`crate::Config::read`].
    pub fn read(path: &Path) -> Result<Self, ConfigError> {
        Self::parse(path, &read_text(path)?)
    }

    /// Like [`StartOptions::read`], for the text of the file.
    pub fn parse(path: &Path, text: &str) -> Result<Self, ConfigError> {
        let mut options: Self =
            toml::from_str(text).map_err(|error| explain(path, text, &error))?;
        options.tls.iter_mut().for_each(|tls| tls.resolve(path));
        Ok(options)
    }
}

/// Words an error in the options. A key that only 0.5.0 knows is no typing mistake.
fn explain(path: &Path, text: &str, error: &toml::de::Error) -> ConfigError {
    let key = Mistake::of_toml(text, error).key;
    if !matches!(key.as_str(), "clients.legacy_codes" | "clients.keep_selection_rules") {
        return ConfigError::of_toml(path, text, error);
    }
    let reason = format!("the setting `{key}` no longer exists; delete it");
    ConfigError::at(path, text, error.span(), reason)
}

/// `[clients]`
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct ClientOptions {
    /// How long a thread polls for a connection's next request before it sleeps, in microseconds.
    #[serde(deserialize_with = "within::<_, 0, 200>")]
    pub poll_us: u32,
}

/// `[disk]`
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct DiskOptions {
    /// Free space below which the disk counts as full; 0 never does. The default depends on the
    /// sizes of the volume and of a WAL segment.
    pub reserve_mib: Option<u32>,
}

/// Part of `[memory]`. [`crate::Config`] reads the other keys, and reports unknown ones.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(default)]
#[non_exhaustive]
pub struct MemoryOptions {
    /// The budget of the trips in memory. The default depends on the process's memory limit.
    #[serde(deserialize_with = "budget_mib")]
    pub trips_mib: Option<u32>,
    /// The budget of the requests and replies in progress. Its default depends on that limit too.
    #[serde(deserialize_with = "budget_mib")]
    pub calls_mib: Option<u32>,
}

impl MemoryOptions {
    /// Removes the keys of this type from a parsed file.
    pub(super) fn remove_keys(file: &mut DeTable<'_>) {
        if let Some(DeValue::Table(memory)) = file.get_mut("memory").map(|it| it.get_mut()) {
            memory.remove("trips_mib");
            memory.remove("calls_mib");
        }
    }
}

fn budget_mib<'de, D: Deserializer<'de>>(value: D) -> Result<Option<u32>, D::Error> {
    within::<_, 1, 16_777_216>(value).map(Some)
}

/// `[audit]`
#[derive(Clone, Debug, Deserialize, PartialEq, Eq)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct AuditOptions {
    /// Time between audits of a shard. 0 turns the periodic audit off.
    #[serde(deserialize_with = "within::<_, 0, 2_592_000>")]
    pub interval_s: u32,
}

impl Default for AuditOptions {
    fn default() -> Self {
        Self { interval_s: 900 }
    }
}

/// `[scrub]`
#[derive(Clone, Debug, Deserialize, PartialEq, Eq)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct ScrubOptions {
    /// The time over which a pass of the scrubber is spread. 0 turns background passes off.
    #[serde(deserialize_with = "within::<_, 0, 2_592_000>")]
    pub interval_s: u32,
}

impl Default for ScrubOptions {
    fn default() -> Self {
        Self { interval_s: 86_400 }
    }
}

/// `[retention]`
#[derive(Clone, Debug, Deserialize, PartialEq, Eq)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct RetentionOptions {
    /// Minimum retention of idempotency records.
    #[serde(deserialize_with = "within::<_, 60, 86_400>")]
    pub idempotency_window_s: u32,
    /// The most that one outage adds to a hold.
    #[serde(deserialize_with = "within::<_, 10, 86_400>")]
    pub max_outage_credit_s: u32,
    /// Age at which changes leave the feed.
    #[serde(deserialize_with = "within::<_, 1, { u32::MAX }>")]
    pub feed_s: u32,
    /// Size of the feed, split evenly between the node's replicas.
    pub feed_mib: u32,
    /// Log that is kept for an archiver, in addition to two snapshot intervals.
    pub archive_mib: u32,
}

impl Default for RetentionOptions {
    fn default() -> Self {
        Self {
            idempotency_window_s: 600,
            max_outage_credit_s: 900,
            feed_s: 604_800,
            feed_mib: 2_048,
            archive_mib: 4_096,
        }
    }
}

impl RetentionOptions {
    /// The retention of a replica that has the node's whole feed size.
    pub(crate) fn per_node(&self) -> Retention {
        let mut retention = Retention::default();
        retention.idempotency_window_ms = u64::from(self.idempotency_window_s) * 1_000;
        retention.max_outage_credit_ms = u64::from(self.max_outage_credit_s) * 1_000;
        retention.feed_ms = u64::from(self.feed_s) * 1_000;
        retention.feed_bytes = (self.feed_mib as usize) << 20;
        retention
    }
}

pub(super) fn within<'de, D: Deserializer<'de>, const MIN: u32, const MAX: u32>(
    value: D,
) -> Result<u32, D::Error> {
    let found = u32::deserialize(value)?;
    if (MIN..=MAX).contains(&found) {
        return Ok(found);
    }
    Err(D::Error::custom(format!("the value must be between {MIN} and {MAX}, got {found}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_in_the_repository_states_the_defaults() {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../cluster.toml");
        let retention = StartOptions::read(&path).unwrap().retention;
        assert_eq!(retention, RetentionOptions::default());
        assert_eq!(StartOptions::read(&path).unwrap().audit, AuditOptions::default());
        let mut one_of_eight = retention.per_node();
        one_of_eight.feed_bytes /= 8;
        assert_eq!(one_of_eight, Retention::default());
    }

    #[test]
    fn errors_report_their_line() {
        for (line, reason) in
            [("idempotency_window_s = 5", "between 60 and 86400"), ("feed = 1", "unknown field")]
        {
            let error = StartOptions::parse(Path::new("c.toml"), &format!("[retention]\n{line}"))
                .unwrap_err();
            assert!(error.line == 2 && error.reason.contains(reason), "{error}");
        }
    }
}
