//! A node's access control state, and authentication.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use actors::limits::OVERLOAD_RETRY_MS;
use actors::shard::TenantLimits;
use aws_lc_rs::constant_time::verify_slices_are_equal;
use metrics::{counter, describe_counter};
use parking_lot::Mutex;
use prost::Message as _;
use proto::pb::{Code, Problem};
use raft::ShardLog as _;
use tls::{Certificate, Identity, Role};
use tokio::task::JoinSet;
use tonic::metadata::MetadataMap;

use super::audit_log::AuditWriter;
use super::caller::{Caller, Claims, not_loaded};
use super::directory::{Directory, Tenant};
use super::expiry::ExpiredTokens;
use super::{rate, registry};
use crate::config::security::AuthOptions;
use crate::faults::Faults;
use crate::metadata::Metadata;
use crate::net::connection::ClientInfo;
use crate::net::descriptors;
use crate::shards::ShardTable;
use crate::share::Pool;

/// The original caller of a forwarded call. It is accepted only with a node certificate.
pub(super) const CALLER_KEY: &str = "seatgrid-caller-bin";

/// How long a call waits for an unknown token or tenant, which another node may just have created.
const REPLICATION_WAIT: Duration = Duration::from_millis(250);

/// Longest time until a new local replica learns the tenants' limits.
const LIMITS_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) struct Access {
    /// Whether `[auth]` is enabled.
    pub(super) is_enabled: bool,
    pub(super) metadata: Metadata,
    pub(super) audit: AuditWriter,
    pub(super) expired_tokens: ExpiredTokens,
    faults: Arc<Faults>,
    /// The client connections on which a tenant has called.
    connections: Pool,
    directory: Mutex<Arc<Directory>>,
    /// This node's part of a tenant's rate; see [`rate::share_percent`].
    rate_percent: AtomicU64,
    started: Instant,
    unauthenticated: AtomicU64,
    denied: AtomicU64,
}

impl Access {
    pub(crate) fn start(
        options: &AuthOptions,
        metadata: &Metadata,
        faults: &Arc<Faults>,
        shards: &ShardTable,
        tasks: &mut JoinSet<()>,
    ) -> Arc<Self> {
        let access = Arc::new(Self {
            is_enabled: options.enabled,
            metadata: metadata.clone(),
            audit: AuditWriter::start(shards.node(), metadata, tasks),
            expired_tokens: ExpiredTokens::default(),
            faults: Arc::clone(faults),
            connections: Pool::default(),
            directory: Mutex::default(),
            rate_percent: AtomicU64::new(100),
            started: Instant::now(),
            unauthenticated: AtomicU64::new(0),
            denied: AtomicU64::new(0),
        });
        if options.enabled {
            tasks.spawn(Arc::clone(&access).share_limits(shards.clone()));
        }
        access
    }

    /// The directory as of this node's copy of the metadata.
    pub(super) fn directory(&self) -> Arc<Directory> {
        let mut directory = self.directory.lock();
        let state = self.metadata.state();
        if !directory.is_current(&state) {
            *directory = Arc::new(directory.updated(&state));
        }
        Arc::clone(&directory)
    }

    /// False until a node with `[auth]` has loaded the tokens and revocations.
    pub(crate) fn can_authenticate(&self) -> bool {
        !self.is_enabled || self.directory().is_loaded
    }

    /// The tenants whose limits apply, which are none without `[auth]`.
    pub(crate) fn enforced_tenants(&self) -> Vec<Arc<Tenant>> {
        self.directory().tenants.values().filter(|_| self.is_enabled).cloned().collect()
    }

    /// The calls per second that this node admits for a tenant with `rate`.
    pub(crate) fn local_rate(&self, rate: u32) -> u64 {
        u64::from(rate) * self.rate_percent.load(Ordering::Relaxed) / 100
    }

    pub(super) fn uptime_nanos(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_nanos()).unwrap_or(u64::MAX)
    }

    pub(super) fn unauthenticated(&self, why: impl Into<String>) -> Problem {
        self.unauthenticated.fetch_add(1, Ordering::Relaxed);
        Problem::new(Code::Unauthenticated, why.into())
    }

    pub(super) fn denied(&self, why: impl Into<String>) -> Problem {
        self.denied.fetch_add(1, Ordering::Relaxed);
        Problem::new(Code::PermissionDenied, why.into())
    }

    /// Counts a connection towards the first tenant that calls on it, and closes one that exceeds
    /// that tenant's share of the open files.
    pub(super) fn admit_connection(
        &self,
        connection: &ClientInfo,
        tenant: &str,
    ) -> Result<(), Problem> {
        let take = || {
            let capacity = usize::try_from(descriptors::client_limit()).unwrap_or(usize::MAX);
            self.connections.take(capacity, Some(tenant.to_owned()), 1)
        };
        let has_slot = connection.occupy(take);
        if has_slot {
            return Ok(());
        }
        connection.close();
        let message = format!("tenant {tenant} has too many connections to this node");
        Err(Problem {
            retry_after_ms: OVERLOAD_RETRY_MS,
            ..Problem::new(Code::Overloaded, message)
        })
    }

    /// Identifies a caller by a forwarded identity, a token or its certificate, in this order.
    pub(super) async fn authenticate(
        self: &Arc<Self>,
        headers: &MetadataMap,
        certificate: Option<&Certificate>,
    ) -> Result<Caller, Problem> {
        let forwarded = headers.get_bin(CALLER_KEY);
        let claims = if let Some(value) = forwarded {
            let from_node = certificate.and_then(Certificate::node);
            let claims = from_node.and_then(|_| Claims::decode(value.to_bytes().ok()?).ok());
            claims.ok_or_else(|| self.denied("only a node can call on behalf of another caller"))?
        } else if let Some(value) = headers.get("authorization") {
            let parts = value.to_str().ok().and_then(|value| value.split_once(' '));
            let parts = parts.filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"));
            let wrong = || self.unauthenticated("`authorization` must be `Bearer TOKEN`");
            self.token_claims(parts.ok_or_else(wrong)?.1).await?
        } else {
            let missing = || self.unauthenticated("a client certificate or token is required");
            certificate_claims(certificate.ok_or_else(missing)?)
        };
        if !claims.tenant.is_empty() {
            self.directory_with(|it| it.tenants.contains_key(&claims.tenant)).await;
        }
        Ok(Caller::new(Arc::clone(self), claims, forwarded.is_some()))
    }

    async fn token_claims(&self, secret: &str) -> Result<Claims, Problem> {
        if self.faults.authorize(Some(secret)).is_ok() {
            let name = "faults token".into();
            let roles = vec![Role::Chaos.name().into()];
            return Ok(Claims { name, roles, ..Claims::default() });
        }
        let unknown = || self.unauthenticated("the token is unknown to this cluster");
        let id = registry::token_id(secret).ok_or_else(unknown)?;
        let directory = self.directory_with(|it| it.tokens.contains_key(id)).await;
        if !directory.is_loaded {
            return Err(not_loaded());
        }
        let stored = directory.tokens.get(id).ok_or_else(unknown)?;
        verify_slices_are_equal(&stored.hash, &registry::hash(secret)).map_err(|_| unknown())?;
        let token = stored.token.clone();
        let name = token.name;
        let roles = token.roles;
        let tenant = token.tenant;
        Ok(Claims { name, token_id: token.id, roles, tenant, ..Claims::default() })
    }

    /// The directory once `has` is true for it, or after [`REPLICATION_WAIT`].
    async fn directory_with(&self, has: impl Fn(&Directory) -> bool) -> Arc<Directory> {
        let directory = self.directory();
        if has(&directory) {
            return directory;
        }
        let mut changes = self.metadata.watch();
        let arrival = async { while !has(&self.directory()) && changes.changed().await.is_ok() {} };
        let _ = tokio::time::timeout(REPLICATION_WAIT, arrival).await;
        self.directory()
    }

    /// Keeps the local shards informed of the tenants, and this node's part of their rates current.
    async fn share_limits(self: Arc<Self>, shards: ShardTable) {
        let mut changes = self.metadata.watch();
        let mut had_tenants = false;
        loop {
            let leads = shards.groups().iter().any(|it| it.replica.leadership().leads);
            let percent = self
                .metadata
                .state()
                .map
                .as_ref()
                .filter(|_| leads)
                .map_or(100, rate::share_percent);
            self.rate_percent.store(percent, Ordering::Relaxed);
            let directory = self.directory();
            let limits = directory.tenants.values().map(|tenant| {
                let per_shard = tenant.max_records_per_shard(shards.count());
                TenantLimits::new(&tenant.settings.prefix, per_shard)
            });
            let mut limits = Vec::from_iter(limits);
            limits.sort_unstable();
            had_tenants |= !limits.is_empty();
            if had_tenants {
                let limits: Arc<[TenantLimits]> = limits.into();
                shards.local().iter().for_each(|it| it.handle.set_tenants(Arc::clone(&limits)));
            }
            let changed = changes.wait_for(|state| !directory.is_current(state));
            if let Ok(Err(_)) = tokio::time::timeout(LIMITS_INTERVAL, changed).await {
                return;
            }
        }
    }

    /// Publishes the access control metrics to the current recorder.
    pub(crate) fn publish(&self) {
        const DENIED: &str = "seatgrid_auth_denied_total";
        const THROTTLED: &str = "seatgrid_tenant_throttled_total";
        const REFUSED: &str = "seatgrid_tenant_refused_actions_total";
        if !self.is_enabled {
            return;
        }
        // The label `reason` names an invalid `credential` or a missing `permission`.
        describe_counter!(DENIED, "Calls and commands rejected by access control.");
        describe_counter!(THROTTLED, "Calls and commands rejected by a tenant's rate limit.");
        describe_counter!(REFUSED, "A tenant's refused actions, which the audit log leaves out.");
        for (reason, count) in [("credential", &self.unauthenticated), ("permission", &self.denied)]
        {
            counter!(DENIED, "reason" => reason).absolute(count.load(Ordering::Relaxed));
        }
        for (name, tenant) in &self.directory().tenants {
            counter!(THROTTLED, "tenant" => name.clone()).absolute(tenant.limiter.refused());
            counter!(REFUSED, "tenant" => name.clone()).absolute(tenant.actions.refused());
        }
    }
}

fn certificate_claims(certificate: &Certificate) -> Claims {
    let Identity::Client { roles, tenant } = &certificate.identity else {
        return Claims { node: certificate.node(), ..Claims::default() };
    };
    Claims {
        name: certificate.name.clone(),
        serial: certificate.serial.clone(),
        roles: roles.iter().map(|role| role.name().to_owned()).collect(),
        tenant: tenant.clone().unwrap_or_default(),
        issued_at_ms: Some(u64::try_from(certificate.issued_at_s).unwrap_or(0) * 1_000),
        ..Claims::default()
    }
}
