//! An authenticated caller, and what it may do at one moment.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use actors::limits::OVERLOAD_RETRY_MS;
use actors::seat_map::OpRef;
use proto::commands::CommandKind;
use proto::pb::{Code, Problem};
use tls::HolderId;
use tls::clock::unix_ms;

use super::access::Access;
use super::directory::Tenant;
use super::rate::{Priority, RateLimiter};
use super::reach::Reach;
use super::rules::{Needs, Permissions, READ};
use crate::wire::RoutedRef;

/// The longest retry delay that a throttled tenant is given.
const MAX_RETRY_AFTER_MS: u64 = 1_000;

/// Longest sleep between two checks of a token's expiry, in case the clock is set.
const MAX_EXPIRY_SLEEP: Duration = Duration::from_mins(1);

/// A verified credential. A node sends it along with each call that it forwards.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Claims {
    #[prost(string, tag = "1")]
    pub(super) name: String,
    /// Set for a token.
    #[prost(string, tag = "2")]
    pub(super) token_id: String,
    /// Set for a client certificate.
    #[prost(string, tag = "3")]
    pub(super) serial: String,
    /// Set for a node that acts for itself.
    #[prost(uint64, optional, tag = "4")]
    pub(super) node: Option<u64>,
    #[prost(string, repeated, tag = "5")]
    pub(super) roles: Vec<String>,
    #[prost(string, tag = "6")]
    pub(super) tenant: String,
    /// Set for a client certificate.
    #[prost(uint64, optional, tag = "7")]
    pub(super) issued_at_ms: Option<u64>,
}

/// Why a certificate is rejected. Other CAs backdate by up to an hour, so one that was issued after
/// the deletion can look older, and so would its replacement.
fn of_deleted_tenant(name: &str, valid_from_ms: u64) -> String {
    let from = jiff::Timestamp::from_millisecond(valid_from_ms.cast_signed());
    format!(
        "belongs to a deleted tenant {name}; issue a new one. If Seatgrid does not issue it, its \
         validity must start at {} or later",
        from.unwrap_or(jiff::Timestamp::MAX)
    )
}

impl fmt::Display for Claims {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { name, token_id, serial, .. } = self;
        match self.node {
            Some(node) => write!(f, "node {node}"),
            None if !token_id.is_empty() => write!(f, "token {name} ({token_id})"),
            None if !serial.is_empty() => write!(f, "certificate {name} ({serial})"),
            None => f.write_str(name),
        }
    }
}

pub(crate) struct Caller {
    pub(super) claims: Claims,
    /// Another node has authenticated, charged and audited the call.
    pub(super) is_forwarded: bool,
    pub(super) access: Arc<Access>,
    /// See [`super::scope::mark_changed`].
    pub(super) has_changed: AtomicBool,
    /// See [`super::scope::mark_no_op`].
    pub(super) is_no_op: AtomicBool,
    permissions: Permissions,
    /// Set for a client certificate.
    holder: Option<HolderId>,
}

impl Caller {
    pub(super) fn new(access: Arc<Access>, claims: Claims, is_forwarded: bool) -> Self {
        let permissions = match claims.node {
            Some(_) => Permissions::ALL,
            None => Permissions::of(&claims.roles, !claims.tenant.is_empty()),
        };
        let holder = (!claims.serial.is_empty()).then(|| HolderId::of_serial(&claims.serial));
        let has_changed = AtomicBool::new(false);
        let is_no_op = AtomicBool::new(false);
        Self { claims, is_forwarded, access, has_changed, is_no_op, permissions, holder }
    }

    pub(crate) fn reach(&self) -> Reach {
        if self.claims.tenant.is_empty() {
            return Reach::All;
        }
        let tenant = self.access.directory().tenants.get(&self.claims.tenant).cloned();
        tenant.map_or(Reach::Nothing, Reach::Tenant)
    }

    /// Checks that the credential is still valid.
    pub(crate) fn grant(&self) -> Result<Grant<'_>, Problem> {
        let claims = &self.claims;
        let directory = self.access.directory();
        let rejected = |why: &str| Err(self.access.unauthenticated(format!("the {claims} {why}")));
        if !directory.is_loaded && claims.node.is_none() {
            return Err(not_loaded());
        }
        match directory.tokens.get(&claims.token_id).map(|stored| &stored.token) {
            Some(token) if token.revoked_at_ms > 0 => return rejected("has been revoked"),
            Some(token) if token.expires_at_ms <= unix_ms() => {
                self.access.expired_tokens.rejected(&token.id);
                return rejected("has expired");
            }
            // The forwarding node may have learnt of a new token before this one.
            None if !claims.token_id.is_empty() && !self.is_forwarded => {
                return rejected("has expired or been revoked");
            }
            _ => {}
        }
        if self.holder.is_some_and(|holder| directory.revoked_holders.contains(&holder)) {
            return rejected("has been revoked");
        }
        let tenant = directory.tenants.get(&claims.tenant).cloned();
        if tenant.is_none() && !claims.tenant.is_empty() {
            return rejected(&format!("belongs to the unknown tenant {}", claims.tenant));
        }
        if let Some(issued_at_ms) = claims.issued_at_ms
            && let valid_from_ms = directory.valid_certificates_from_ms(&claims.tenant)
            && issued_at_ms < valid_from_ms
        {
            return rejected(&of_deleted_tenant(&claims.tenant, valid_from_ms));
        }
        let now_nanos = if tenant.is_some() { self.access.uptime_nanos() } else { 0 };
        Ok(Grant { caller: self, tenant, now_nanos })
    }

    /// Checks a call. Until the node has the metadata, a certificate can only inspect the cluster,
    /// which is what it takes to find out why.
    pub(super) fn authorize(&self, what: &str, needs: Needs) -> Result<Grant<'_>, Problem> {
        let grant = match self.grant() {
            Err(problem) if problem.code() == Code::Unavailable && needs.only_inspects() => {
                Grant { caller: self, tenant: None, now_nanos: 0 }
            }
            grant => grant?,
        };
        self.require(what, needs)?;
        Ok(grant)
    }

    pub(super) fn check_while_closed(&self) -> Result<(), Problem> {
        let needs = Needs::of_command(proto::commands::CommandKind::LoadBookings);
        self.require("selling while the cluster is closed", needs)
    }

    pub(super) fn check_unblock(&self) -> Result<(), Problem> {
        self.require("take_blocked", Needs::of_command(proto::commands::CommandKind::Unblock))
    }

    #[inline]
    fn require(&self, what: &str, needs: Needs) -> Result<(), Problem> {
        if self.permissions.meet(needs) {
            return Ok(());
        }
        let needs = needs.requirement();
        let claims = &self.claims;
        Err(self.access.denied(format!("{what} needs {needs}; the caller is the {claims}")))
    }

    /// Waits until the credential is no longer valid.
    pub(super) async fn revoked(self: Arc<Self>) -> Problem {
        let mut changes = self.access.metadata.watch();
        loop {
            if let Err(problem) = self.grant()
                && problem.code() == Code::Unauthenticated
            {
                return problem;
            }
            let directory = self.access.directory();
            let left = directory.tokens.get(&self.claims.token_id).map(|stored| {
                Duration::from_millis(stored.token.expires_at_ms.saturating_sub(unix_ms()))
            });
            drop(directory);
            tokio::select! {
                Ok(()) = changes.changed() => {}
                () = tokio::time::sleep(left.unwrap_or(Duration::MAX).min(MAX_EXPIRY_SLEEP)) => {}
            }
        }
    }
}

pub(super) fn not_loaded() -> Problem {
    let message = "this node cannot check credentials until it has reached the metadata group";
    Problem::new(Code::Unavailable, message)
}

/// A caller whose credential was valid a moment ago.
pub(crate) struct Grant<'a> {
    caller: &'a Caller,
    pub(super) tenant: Option<Arc<Tenant>>,
    /// The time for the rate limit, read once for all commands of a message.
    now_nanos: u64,
}

impl Grant<'_> {
    /// The answer does not depend on whether the trip exists.
    #[inline]
    pub(crate) fn check_trip(&self, trip: &str) -> Result<(), Problem> {
        match self.tenant.as_ref().map(|tenant| &tenant.settings) {
            Some(tenant) if !trip.starts_with(&tenant.prefix) => {
                let name = &tenant.name;
                let prefix = &tenant.prefix;
                let why = format!("tenant {name} can only use trip ids that start with {prefix}");
                Err(self.caller.access.denied(why))
            }
            _ => Ok(()),
        }
    }

    /// Checks a command's trip and role, and charges it to the tenant's rate.
    #[inline]
    pub(crate) fn check_command(
        &self,
        routed: &RoutedRef<'_>,
        resent: bool,
    ) -> Result<(), Problem> {
        self.check_trip(routed.trip.as_str())?;
        let commands = match &routed.command.body.op {
            OpRef::Batch(commands) => &commands[..],
            _ => std::slice::from_ref(&routed.command),
        };
        for command in commands {
            self.caller.require("this command", Needs::of_command(command.body.kind()))?;
        }
        if self.tenant.is_none() {
            return Ok(());
        }
        let is_urgent = resent || routed.command.body.is_checkout();
        let priority = if is_urgent { Priority::Checkout } else { Priority::Command };
        self.charge(priority, commands.len().max(1) as u64)
    }

    /// Like [`Self::check_command`], for a read in a pipeline.
    pub(crate) fn check_read(&self, trip: &str) -> Result<(), Problem> {
        self.check_trip(trip)?;
        self.caller.require("this read", READ)?;
        self.charge(Priority::Read, 1)
    }

    /// Checks the role for an enquiry, and charges this many of its items.
    pub(crate) fn check_enquiry(&self, items: usize) -> Result<(), Problem> {
        self.caller.require("an enquiry", READ)?;
        if items == 0 {
            return Ok(());
        }
        self.within_rate(|limiter, rate| limiter.admit_enquiry(rate, items as u64, self.now_nanos))
    }

    /// The error is retryable, so it never contradicts an earlier attempt that was executed.
    pub(super) fn charge(&self, priority: Priority, count: u64) -> Result<(), Problem> {
        self.within_rate(|limiter, rate| limiter.admit(rate, priority, count, self.now_nanos))
    }

    /// Runs `admit` with the tenant's limiter and its rate on this node, if it has a limit.
    fn within_rate(
        &self,
        admit: impl FnOnce(&RateLimiter, u64) -> Result<(), Duration>,
    ) -> Result<(), Problem> {
        let Some(tenant) = self.tenant.as_ref().filter(|tenant| tenant.settings.rate > 0) else {
            return Ok(());
        };
        let name = &tenant.settings.name;
        let rate = self.caller.access.local_rate(tenant.settings.rate);
        admit(&tenant.limiter, rate).map_err(|wait| {
            let message = format!("tenant {name} exceeds its limit of {rate} calls per second");
            let wait_ms = u64::try_from(wait.as_millis()).unwrap_or(u64::MAX);
            let retry_after_ms = wait_ms.clamp(OVERLOAD_RETRY_MS, MAX_RETRY_AFTER_MS);
            Problem { retry_after_ms, ..Problem::new(Code::Overloaded, message) }
        })
    }

    /// The tenant, if `routed` opens a trip and the tenant has a limit on trips.
    #[inline]
    pub(crate) fn trip_limit(&self, routed: &RoutedRef<'_>) -> Option<Arc<Tenant>> {
        let tenant = self.tenant.as_ref().filter(|tenant| tenant.settings.max_trips > 0)?;
        (routed.command.body.kind() == CommandKind::OpenTrip).then(|| Arc::clone(tenant))
    }
}
