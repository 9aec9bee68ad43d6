//! Redis with Seatgrid's durability and idempotency: three copies, two of them flushed before a
//! reply.

use std::io;
use std::net::SocketAddr;
use std::num::NonZeroU16;
use std::path::PathBuf;
use std::time::Duration;

use super::Persistence;
use super::group::Group;
use super::quorum_client::{QuorumClient, QuorumLane, is_durable, request_durability};
use super::wire::Wire;
use crate::lane::Lane;
use crate::systems::seatgrid::Upkeep;
use crate::systems::server::{POLL, START_TIMEOUT};
use crate::systems::{Missing, on_path, version};

const PROGRAM: &str = "redis-server";
const REPLICAS: u8 = 2;

/// A running Redis 8 primary with two replicas.
#[derive(Debug)]
#[non_exhaustive]
pub struct RedisQuorum {
    group: Group,
    connections: NonZeroU16,
    version: String,
}

impl RedisQuorum {
    /// The name used in results and reports.
    pub const NAME: &str = "Redis Lua + WAITAOF, 3 copies, idempotent";

    /// Describes the configuration, one setting per line.
    #[must_use]
    pub fn configuration(connections: NonZeroU16) -> Vec<String> {
        vec![
            "two replicas; appendfsync always on all three; no automatic AOF rewrite".to_owned(),
            "a hash per trip, HSETEX … FNX EX; each outcome is stored for 600 s".to_owned(),
            format!("connections that all callers share for writes: {connections}"),
            "one EVALSHA, WAIT 1 and WAITAOF 1 1 per batch, in one round trip".to_owned(),
            "reads and refusals do not wait for a replica".to_owned(),
        ]
    }

    /// Starts the first Redis 8 or later on `PATH`. A client's writes will share `connections`.
    ///
    /// # Errors
    /// When there is none, or it does not start.
    pub async fn start(connections: NonZeroU16) -> Result<Self, Missing> {
        Self::start_with(connections, Duration::ZERO).await
    }

    /// Like [`Self::start`], with `round_trip` added between the primary and the replicas.
    pub(crate) async fn start_with(
        connections: NonZeroU16,
        round_trip: Duration,
    ) -> Result<Self, Missing> {
        let started = async {
            let (program, version) = find_program()?;
            let arguments = Persistence::Always.arguments();
            let group = Group::start(&program, arguments, REPLICAS.into(), round_trip).await?;
            let redis = Self { group, connections, version };
            redis.empty().await.map(|()| redis)
        };
        started.await.map_err(|why| Missing::NotStarted { program: PROGRAM, why })
    }

    pub(crate) fn version(&self) -> &str {
        &self.version
    }

    /// The server process ids, the primary's first.
    #[must_use]
    pub fn processes(&self) -> Vec<u32> {
        self.group.processes()
    }

    pub(crate) fn folders(&self) -> Vec<PathBuf> {
        self.group.folders()
    }

    /// Deletes all data and waits until both replicas have caught up.
    pub(crate) async fn empty(&self) -> io::Result<()> {
        let mut wire = Wire::connect(self.group.primary()).await?;
        wire.call(&[b"FLUSHALL", b"SYNC"]).await?;
        request_durability(&mut wire, REPLICAS, START_TIMEOUT);
        let synced = is_durable(&mut wire, REPLICAS).await?;
        synced.then_some(()).ok_or_else(|| io::Error::other("the replicas did not sync in time"))
    }

    pub(crate) async fn client(&self) -> io::Result<QuorumClient> {
        QuorumClient::connect(self.group.primary(), self.connections).await
    }

    /// Creates `count` lanes that share a new client. On these lanes, a second request with the
    /// same buyer and step is a retry.
    ///
    /// # Errors
    /// If connecting fails.
    pub async fn lanes(&self, count: u32) -> io::Result<Vec<impl Lane + use<>>> {
        let client = self.client().await?;
        let id_prefix = rand::random();
        Ok((0..count).map(|_| QuorumLane::new(client.clone(), id_prefix)).collect())
    }

    /// Replaces the AOF of one of the three servers with a snapshot.
    pub(crate) async fn write_snapshot(&self, server: usize) -> io::Result<()> {
        rewrite_aof(self.group.addresses[server]).await
    }

    /// Background work since startup. Each expired seat counts as a hold.
    pub(crate) async fn upkeep(&self) -> io::Result<Upkeep> {
        let mut primary = Wire::connect(self.group.primary()).await?;
        let expired_holds = info(&mut primary, "expired_subkeys").await?;
        let mut snapshots = 0;
        for address in &self.group.addresses {
            snapshots += info(&mut Wire::connect(*address).await?, "aof_rewrites").await?;
        }
        Ok(Upkeep { snapshots, expired_holds, purged_segments: 0 })
    }
}

/// Finds a server that has `WAITAOF` and `HSETEX`, and returns it with its version string.
fn find_program() -> io::Result<(PathBuf, String)> {
    let mut found = "none".to_owned();
    for program in on_path(PROGRAM) {
        let version = version(&program);
        let Some(number) = version.split(' ').find_map(|word| word.strip_prefix("v=")) else {
            continue;
        };
        if number.split('.').next().and_then(|major| major.parse().ok()) >= Some(8_u32) {
            return Ok((program, version));
        }
        number.clone_into(&mut found);
    }
    Err(io::Error::other(format!(
        "needs Redis 8 or later on PATH, found {found} (conda-forge: redis-server)"
    )))
}

async fn rewrite_aof(address: SocketAddr) -> io::Result<()> {
    let mut wire = Wire::connect(address).await?;
    wire.call(&[b"BGREWRITEAOF"]).await?;
    while info(&mut wire, "aof_rewrite_in_progress").await? > 0 {
        tokio::time::sleep(POLL).await;
    }
    match info(&mut wire, "aof_rewrites_consecutive_failures").await? {
        0 => Ok(()),
        _ => Err(io::Error::other("the AOF rewrite failed")),
    }
}

/// Reads a number from `INFO`.
async fn info(wire: &mut Wire, name: &str) -> io::Result<u64> {
    let text = wire.call(&[b"INFO", b"persistence", b"stats"]).await?;
    let value =
        text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':')?.parse().ok());
    value.ok_or_else(|| io::Error::other(format!("INFO has no {name}")))
}
