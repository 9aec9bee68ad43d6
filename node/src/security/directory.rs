//! The tokens, revoked certificates and tenants of the metadata group, decoded for look-up.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use prost::Message;
use proto::pb;
use tls::HolderId;

use super::audit_log::TenantActions;
use super::rate::RateLimiter;
use crate::metadata::State;

/// Changes with every write to the keys below.
pub(super) const REVISION: &str = "auth/revision";
pub(super) const TOKENS: &str = "auth/token/";
pub(super) const REVOKED: &str = "auth/revoked/";
pub(super) const TENANTS: &str = "auth/tenant/";
pub(super) const DELETED_TENANTS: &str = "auth/deleted-tenant/";
pub(super) const FORMER_PREFIXES: &str = "auth/former-prefix/";

/// Precedes a tenant's name to form a key that changes with each of its writes to seasons.
const SEASONS_REVISIONS: &str = "share/seasons/";

/// Precedes the name of an audit log to form the key of its newest entry.
pub(super) const HEADS: &str = "audit/head/";

pub(super) const CHECKED: &str = "the metadata group holds only values that decode";

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct StoredToken {
    #[prost(message, required, tag = "1")]
    pub(super) token: pb::Token,
    /// SHA-256 of the secret. The secret has 256 random bits, so a slow hash would add nothing.
    #[prost(bytes = "vec", tag = "2")]
    pub(super) hash: Vec<u8>,
}

/// The last deletion of a tenant with some name.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct DeletedTenant {
    #[prost(uint64, tag = "1")]
    pub(super) at_ms: u64,
}

impl DeletedTenant {
    /// Certificates count in seconds. One of the same second may be older than the deletion.
    pub(super) fn valid_certificates_from_ms(&self) -> u64 {
        (self.at_ms / 1_000 + 1) * 1_000
    }
}

pub(crate) struct Tenant {
    pub(crate) settings: pb::Tenant,
    /// This node's counters, which outlive a change of the settings.
    pub(super) limiter: Arc<RateLimiter>,
    pub(super) actions: Arc<TenantActions>,
}

impl Tenant {
    /// The calls that this node has charged to the tenant's rate, admitted or not.
    pub(crate) fn calls(&self) -> u64 {
        self.limiter.calls()
    }

    pub(crate) fn seasons_revision_key(&self) -> String {
        format!("{SEASONS_REVISIONS}{}", self.settings.name)
    }

    /// 0 if there is no limit.
    pub(crate) fn max_records_per_shard(&self, shards: u32) -> u64 {
        self.settings.max_idempotency_records.div_ceil(shards.into())
    }
}

#[derive(Default)]
pub(super) struct Directory {
    /// False until the node has received the metadata.
    pub(super) is_loaded: bool,
    pub(super) revision: Option<Bytes>,
    /// By id.
    pub(super) tokens: BTreeMap<String, StoredToken>,
    /// By serial number.
    pub(super) revoked: BTreeMap<String, pb::RevokedCertificate>,
    /// The holders of those certificates. All their renewals are rejected too.
    pub(super) revoked_holders: BTreeSet<HolderId>,
    /// By name.
    pub(super) tenants: BTreeMap<String, Arc<Tenant>>,
    /// By name, which a new tenant may have taken since.
    pub(super) deleted_tenants: BTreeMap<String, DeletedTenant>,
    /// The names of deleted tenants, by their prefixes.
    pub(super) former_prefixes: BTreeMap<String, String>,
}

impl Directory {
    pub(super) fn is_current(&self, state: &State) -> bool {
        self.is_loaded == state.is_adopted() && self.revision.as_ref() == state.get(REVISION)
    }

    /// A certificate for `tenant` that was issued before this time is for an earlier tenant of that
    /// name. 0 if there was none.
    pub(super) fn valid_certificates_from_ms(&self, tenant: &str) -> u64 {
        self.deleted_tenants.get(tenant).map_or(0, DeletedTenant::valid_certificates_from_ms)
    }

    pub(super) fn updated(&self, state: &State) -> Self {
        let tenant = |(name, settings): (String, pb::Tenant)| {
            let old = self.tenants.get(&name).filter(|old| old.settings.prefix == settings.prefix);
            let (limiter, actions) =
                old.map(|old| (old.limiter.clone(), old.actions.clone())).unwrap_or_default();
            (name, Arc::new(Tenant { settings, limiter, actions }))
        };
        let revoked = decode(state, REVOKED);
        Self {
            is_loaded: state.is_adopted(),
            revision: state.get(REVISION).cloned(),
            tokens: decode(state, TOKENS),
            revoked_holders: revoked.keys().map(|serial| HolderId::of_serial(serial)).collect(),
            revoked,
            tenants: decode(state, TENANTS).into_iter().map(tenant).collect(),
            deleted_tenants: decode(state, DELETED_TENANTS),
            former_prefixes: state.scan(FORMER_PREFIXES).map(former_prefix).collect(),
        }
    }
}

/// Whether a value of the metadata group decodes, if it belongs to access control. An entry of the
/// audit log is not checked here, because `audit verify` reports it.
pub(crate) fn is_decodable(key: &str, value: &[u8]) -> bool {
    match key {
        _ if key.starts_with(TOKENS) => StoredToken::decode(value).is_ok(),
        _ if key.starts_with(REVOKED) => pb::RevokedCertificate::decode(value).is_ok(),
        _ if key.starts_with(TENANTS) => pb::Tenant::decode(value).is_ok(),
        _ if key.starts_with(DELETED_TENANTS) => DeletedTenant::decode(value).is_ok(),
        _ if key.starts_with(HEADS) => pb::AuditLogEntry::decode(value).is_ok(),
        _ => true,
    }
}

fn former_prefix((key, name): (&str, &Bytes)) -> (String, String) {
    (key[FORMER_PREFIXES.len()..].to_owned(), String::from_utf8_lossy(name).into_owned())
}

fn decode<T: Message + Default>(state: &State, prefix: &str) -> BTreeMap<String, T> {
    let record = |(key, value): (&str, &Bytes)| {
        (key[prefix.len()..].to_owned(), T::decode(value.clone()).expect(CHECKED))
    };
    state.scan(prefix).map(record).collect()
}
