//! Parses and validates `cluster.toml`. Only the cluster id and the nodes are required. Unknown
//! keys and inconsistent settings are reported with their line number.

mod host_port;
pub(crate) mod membership;
mod nodes;
pub(crate) mod options;
mod required;
pub(crate) mod security;
pub(crate) mod tracing;

use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;

use config_errors::{Mistake, line_of};
use proto::ring::MAX_SHARDS;
use serde::Deserialize;
use toml::Spanned;

pub use self::host_port::HostPort;
pub use self::nodes::NodeSpec;
pub(crate) use self::nodes::{NodeTables, zone};
pub(crate) use self::options::StartOptions;
use crate::text_file;

/// Maximum file size, enough for thousands of nodes.
const MAX_FILE_BYTES: u64 = 1 << 20;

/// An unreadable or invalid configuration file.
#[derive(Debug)]
pub struct ConfigError {
    /// Path of the file.
    pub path: PathBuf,
    /// One-based line number, or 0 if the error concerns the whole file.
    pub line: usize,
    /// Description of the error.
    pub reason: String,
}

impl ConfigError {
    /// An error of the TOML library, without the value that it may quote.
    pub(crate) fn of_toml(path: &Path, text: &str, error: &toml::de::Error) -> Self {
        Self::at(path, text, error.span(), Mistake::of_toml(text, error).reason)
    }

    pub(crate) fn at(
        path: &Path,
        text: &str,
        span: Option<Range<usize>>,
        mut reason: String,
    ) -> Self {
        let line = span.as_ref().and_then(|span| text.lines().nth(line_of(text, span.start) - 1));
        if line.is_some_and(|line| line.contains('\u{a0}')) {
            reason += "; the line contains a no-break space (U+00A0)";
        }
        Self {
            path: path.to_owned(),
            line: span.map_or(0, |span| line_of(text, span.start)),
            reason,
        }
    }
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            0 => write!(f, "{}: {}", self.path.display(), self.reason),
            line => write!(f, "{}:{line}: {}", self.path.display(), self.reason),
        }
    }
}

impl std::error::Error for ConfigError {}

/// Cluster configuration, shared by all nodes. [`StartOptions`] has the rest of the file.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// Cluster identity and membership.
    pub cluster: Cluster,
    /// Raft timing.
    #[serde(default)]
    pub raft: Raft,
    /// WAL and snapshot settings.
    #[serde(default)]
    pub storage: Storage,
    /// Memory reservation and limits.
    #[serde(default)]
    pub memory: Memory,
    /// CPU power management.
    #[serde(default)]
    pub processor: Processor,
    /// Eviction of idle trips.
    #[serde(default)]
    pub trips: Trips,
    /// Logging.
    #[serde(default)]
    pub telemetry: Telemetry,
    /// Fault injection.
    #[serde(default)]
    pub faults: Faults,
}

/// `[cluster]`
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cluster {
    /// Cluster name. Peers with a different name are rejected.
    pub id: String,
    /// Number of shards, fixed at cluster creation.
    #[serde(default = "default_shards")]
    pub shards: Spanned<u32>,
    /// `[[cluster.nodes]]`: at least one.
    pub nodes: Vec<Member>,
}

/// `[[cluster.nodes]]`. A DNS name appears here as an unusable address with the same port, except
/// that `localhost` is `127.0.0.1`. [`StartOptions::nodes`] has the names and the other keys.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Member {
    /// Node id. Must be at least 1 and never reused.
    pub id: Spanned<u64>,
    /// Address for clients.
    pub client: Spanned<SocketAddr>,
    /// Address for the other nodes.
    pub peer: Spanned<SocketAddr>,
    /// Address for metrics and health.
    pub admin: Spanned<SocketAddr>,
    /// Proxy address advertised to clients instead of `client`.
    pub client_via: Option<SocketAddr>,
    /// Proxy address that peers dial instead of `peer`.
    pub peer_via: Option<SocketAddr>,
}

/// `[raft]`
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Raft {
    /// Heartbeat interval.
    pub heartbeat_ms: Spanned<u64>,
    /// Minimum election timeout.
    pub election_timeout_min_ms: Spanned<u64>,
    /// Maximum election timeout. The leader lease is slightly shorter.
    pub election_timeout_max_ms: Spanned<u64>,
}

/// `[storage]`
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Storage {
    /// WAL segment size.
    pub segment_mib: Spanned<u32>,
    /// Size of the log entry cache.
    pub log_cache_mib: Spanned<u32>,
    /// WAL volume between snapshots.
    pub snapshot_after_mib: Spanned<u32>,
}

/// `[memory]`
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Memory {
    /// Memory touched at startup to avoid page faults under load.
    pub reserve_mib: Spanned<u32>,
    /// Memory limit for idempotency records, split evenly between shards.
    pub remember_mib: Spanned<u32>,
}

/// `[processor]`
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Processor {
    /// Disables CPU sleep states machine-wide, which removes wake-up latency at low load.
    pub awake: Spanned<bool>,
}

/// `[trips]`
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Trips {
    /// Idle time after which a trip is evicted from memory.
    pub passivate_after_s: Spanned<u64>,
}

/// `[telemetry]`
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Telemetry {
    /// Log output format.
    pub log_format: LogFormat,
    /// Log filter in `RUST_LOG` syntax. `RUST_LOG` overrides it.
    pub log_filter: String,
}

/// `[faults]`
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Faults {
    /// Enables fault injection.
    pub enabled: Spanned<bool>,
    /// File with the bearer token that the `Faults` service requires.
    pub token_file: Option<PathBuf>,
}

/// Log output format.
#[derive(Clone, Copy, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// Human-readable text.
    #[default]
    Text,
    /// One JSON object per line.
    Json,
}

fn plain<T>(value: T) -> Spanned<T> {
    Spanned::new(0..0, value)
}

fn default_shards() -> Spanned<u32> {
    plain(8)
}

impl Default for Raft {
    fn default() -> Self {
        Self {
            heartbeat_ms: plain(25),
            election_timeout_min_ms: plain(150),
            election_timeout_max_ms: plain(300),
        }
    }
}

impl Raft {
    /// Lowers an unset minimum election timeout if the file sets a maximum at or below it.
    fn fit_default_minimum(&mut self) {
        let min = &mut self.election_timeout_min_ms;
        let max = &self.election_timeout_max_ms;
        if min.span().is_empty() && min.get_ref() >= max.get_ref() {
            *min = plain(self.heartbeat_ms.get_ref().saturating_mul(3));
        }
    }
}

impl Default for Storage {
    fn default() -> Self {
        Self { segment_mib: plain(64), log_cache_mib: plain(64), snapshot_after_mib: plain(512) }
    }
}

impl Default for Memory {
    fn default() -> Self {
        Self { reserve_mib: plain(1), remember_mib: plain(1_024) }
    }
}

impl Default for Processor {
    fn default() -> Self {
        Self { awake: plain(false) }
    }
}

impl Default for Trips {
    fn default() -> Self {
        Self { passivate_after_s: plain(60) }
    }
}

/// Silences openraft's warnings about missed heartbeats and rejected AppendEntries. They repeat
/// many times per second, and the node itself reports rejections and slow round trips. It also
/// reports lost control links, and responses from a replica that has moved away are expected.
const DEFAULT_LOG_FILTER: &str = concat!(
    "info,openraft=warn,openraft::core::heartbeat=error,openraft::replication=error,",
    "openraft::engine::handler::replication_handler=error,openraft::proposer=error,",
    "ractor=warn,ractor_cluster=error"
);

impl Default for Telemetry {
    fn default() -> Self {
        Self { log_format: LogFormat::Text, log_filter: DEFAULT_LOG_FILTER.into() }
    }
}

impl Default for Faults {
    fn default() -> Self {
        Self { enabled: plain(false), token_file: None }
    }
}

impl Config {
    /// Reads and validates a file.
    ///
    /// # Errors
    /// If the file is unreadable or malformed, or has unknown keys or inconsistent settings.
    pub fn read(path: &Path) -> Result<Self, ConfigError> {
        Self::parse(path, &read_text(path)?)
    }

    /// Parses and validates `text`. `path` is only used in errors.
    ///
    /// # Errors
    /// See [`Config::read`].
    pub fn parse(path: &Path, text: &str) -> Result<Self, ConfigError> {
        let options = StartOptions::parse(path, text)?;
        let mut config = toml::de::DeTable::parse(text)
            .and_then(|mut table| {
                // `seatgrid edge` reads and validates its own section.
                table.get_mut().remove("edge");
                for section in StartOptions::SECTIONS {
                    table.get_mut().remove(section);
                }
                options::MemoryOptions::remove_keys(table.get_mut());
                nodes::reduce_to_members(table.get_mut());
                Self::deserialize(toml::de::Deserializer::from(table))
            })
            .map_err(|error| ConfigError::of_toml(path, text, &error))?;
        config.raft.fit_default_minimum();
        let checked = config.check().and_then(|()| options.check_addresses(&config));
        checked
            .map(|()| config.requiring(&options))
            .map_err(|(span, reason)| ConfigError::at(path, text, Some(span), reason))
    }

    /// Looks up a member by node id.
    #[must_use]
    pub fn member(&self, id: u64) -> Option<&Member> {
        self.cluster.nodes.iter().find(|node| *node.id.get_ref() == id)
    }

    /// The peer addresses of all nodes, if they are IP addresses. See [`StartOptions::nodes`].
    #[must_use]
    pub fn peers(&self) -> BTreeMap<u64, String> {
        let peer = |node: &Member| (*node.id.get_ref(), format!("http://{}", node.peer.get_ref()));
        self.cluster.nodes.iter().map(peer).collect()
    }

    /// The client endpoints by node id, if they are IP addresses. See [`StartOptions::nodes`].
    #[must_use]
    pub fn endpoints(&self) -> BTreeMap<u64, String> {
        let endpoint = |node: &Member| {
            let address = node.client_via.unwrap_or(*node.client.get_ref());
            (*node.id.get_ref(), format!("http://{address}"))
        };
        self.cluster.nodes.iter().map(endpoint).collect()
    }

    /// Maps each peer address to its `peer_via` address, for the nodes that set one.
    #[must_use]
    pub fn dial_overrides(&self) -> BTreeMap<String, String> {
        let entry = |node: &Member| {
            let via = node.peer_via?;
            Some((format!("http://{}", node.peer.get_ref()), format!("http://{via}")))
        };
        self.cluster.nodes.iter().filter_map(entry).collect()
    }

    /// How long an idle trip stays in memory.
    #[must_use]
    pub fn passivate_after(&self) -> Duration {
        Duration::from_secs(*self.trips.passivate_after_s.get_ref())
    }

    /// The node's memory limit for idempotency records.
    pub fn remember_bytes(&self) -> usize {
        *self.memory.remember_mib.get_ref() as usize * (1 << 20)
    }

    /// Validates ranges and the constraints between settings.
    fn check(&self) -> Result<(), (Range<usize>, String)> {
        let within = |value: &Spanned<u64>, name: &str, range: Range<u64>| {
            let found = *value.get_ref();
            if range.contains(&found) {
                return Ok(());
            }
            let min = range.start;
            let max = range.end - 1;
            Err((value.span(), format!("{name} must be between {min} and {max}, got {found}")))
        };
        let wide = |value: &Spanned<u32>| Spanned::new(value.span(), u64::from(*value.get_ref()));
        let shards = wide(&self.cluster.shards);
        within(&shards, "cluster.shards", 1..u64::from(MAX_SHARDS) + 1)?;
        within(&self.raft.heartbeat_ms, "raft.heartbeat_ms", 5..10_001)?;
        within(&self.raft.election_timeout_max_ms, "raft.election_timeout_max_ms", 30..60_001)?;
        within(&wide(&self.storage.segment_mib), "storage.segment_mib", 1..1_025)?;
        within(&wide(&self.storage.log_cache_mib), "storage.log_cache_mib", 1..65_537)?;
        within(&wide(&self.storage.snapshot_after_mib), "storage.snapshot_after_mib", 1..65_537)?;
        within(&wide(&self.memory.reserve_mib), "memory.reserve_mib", 0..1_048_577)?;
        within(&wide(&self.memory.remember_mib), "memory.remember_mib", 1..1_048_577)?;
        within(&self.trips.passivate_after_s, "trips.passivate_after_s", 1..86_401)?;
        if *self.faults.enabled.get_ref() && self.faults.token_file.is_none() {
            let reason = "faults.token_file is required when faults.enabled is true";
            return Err((self.faults.enabled.span(), reason.to_owned()));
        }
        self.check_timeouts()?;
        self.check_members()
    }

    fn check_timeouts(&self) -> Result<(), (Range<usize>, String)> {
        let heartbeat = &self.raft.heartbeat_ms;
        let min = &self.raft.election_timeout_min_ms;
        let max = &self.raft.election_timeout_max_ms;
        if *min.get_ref() < 3 * heartbeat.get_ref() {
            let reason = format!(
                "raft.election_timeout_min_ms is {}, but must be at least 3 heartbeats ({} ms)",
                min.get_ref(),
                3 * heartbeat.get_ref()
            );
            return Err((min.span(), reason));
        }
        if max.get_ref() <= min.get_ref() {
            let reason = format!(
                "raft.election_timeout_max_ms is {}, but must be greater than \
                 raft.election_timeout_min_ms ({})",
                max.get_ref(),
                min.get_ref()
            );
            return Err((max.span(), reason));
        }
        Ok(())
    }

    fn check_members(&self) -> Result<(), (Range<usize>, String)> {
        if self.cluster.nodes.is_empty() {
            return Err((0..0, "cluster.nodes must list at least one node".into()));
        }
        let mut ids = BTreeMap::new();
        for node in &self.cluster.nodes {
            let id = *node.id.get_ref();
            if id == 0 {
                return Err((node.id.span(), "node id must be at least 1".into()));
            }
            if ids.insert(id, ()).is_some() {
                return Err((node.id.span(), format!("node id {id} is used twice")));
            }
        }
        Ok(())
    }
}

pub(crate) fn read_text(path: &Path) -> Result<String, ConfigError> {
    text_file::read(path, MAX_FILE_BYTES)
        .map_err(|e| ConfigError::at(path, "", None, format!("cannot be read: {e}")))
}

#[cfg(test)]
mod tests;
