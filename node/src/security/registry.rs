//! Creates, changes and lists tokens, revoked certificates and tenants.

use std::time::Duration;

use aws_lc_rs::digest::{SHA256, digest};
use prost::Message;
use proto::ids::TripId;
use proto::pb::{self, Code, Problem};
use tls::Role;
use tls::clock::unix_ms;

use super::access::Access;
use super::directory::{Directory, REVISION, REVOKED, StoredToken, TENANTS, TOKENS};
use super::import_settings;
use super::{deleted_tenants, former_prefixes};
use crate::metadata::{ProposeError, Transaction};

/// Limits that keep the metadata small. At a limit, a record that no longer matters is dropped.
const MAX_TOKENS: usize = 2_000;
const MAX_REVOKED: usize = 2_000;
const MAX_TENANTS: usize = 1_000;

/// Tokens of one tenant. Deleting it revokes them all in one transaction.
const MAX_TENANT_TOKENS: usize = 256;

const DAY_MS: u64 = 86_400_000;
const DEFAULT_TTL_MS: u64 = 90 * DAY_MS;
const MAX_TTL_MS: u64 = 3_650 * DAY_MS;

/// A tenant's name is part of the names of its consumer groups, which have 64 bytes.
const MAX_TENANT_NAME_BYTES: usize = 24;
const MAX_NAME_BYTES: usize = 64;

/// A secret is `sgt_ID_RANDOM`. The fixed start lets scanners find leaked ones.
const SECRET_PREFIX: &str = "sgt_";

pub(super) fn is_token_id(text: &str) -> bool {
    text.len() == 16 && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

pub(super) fn token_id(secret: &str) -> Option<&str> {
    let (id, _) = secret.strip_prefix(SECRET_PREFIX)?.split_once('_')?;
    is_token_id(id).then_some(id)
}

pub(super) fn hash(secret: &str) -> Vec<u8> {
    digest(&SHA256, secret.as_bytes()).as_ref().to_vec()
}

fn put(transaction: Transaction, prefix: &str, key: &str, value: &impl Message) -> Transaction {
    transaction.put(format!("{prefix}{key}"), value.encode_to_vec().into())
}

fn full(what: &str, limit: usize) -> Problem {
    Problem::new(Code::QuotaExceeded, format!("there can be at most {limit} {what}"))
}

fn unknown_tenant(field: &str) -> Problem {
    Problem::invalid(field, "there is no such tenant; see `seatgrid tenant list`")
}

fn is_live(token: &pb::Token) -> bool {
    token.revoked_at_ms == 0 && token.expires_at_ms > unix_ms()
}

fn validate_tenant(pb::Tenant { name, prefix, .. }: &pb::Tenant) -> Result<(), Problem> {
    let is_plain = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    if !(1..=MAX_TENANT_NAME_BYTES).contains(&name.len()) || !name.bytes().all(is_plain) {
        let why = format!("must be 1 to {MAX_TENANT_NAME_BYTES} lower-case letters, digits or -");
        return Err(Problem::invalid("name", why));
    }
    TripId::new(prefix).map_err(|_| Problem::invalid("prefix", "must be a valid trip id"))?;
    Ok(())
}

/// What the cluster knows about the name of a tenant.
pub(crate) enum NameUse {
    Present,
    /// It was deleted, or may have left the list of deletions.
    Deleted,
    /// It is new, or was deleted by an earlier release.
    Unknown,
}

impl Access {
    /// Commits the transaction of `change`, repeating it if the directory has changed meanwhile.
    async fn update<T>(
        &self,
        change: impl Fn(&Directory, Transaction) -> Result<(Transaction, T), Problem>,
    ) -> Result<T, Problem> {
        loop {
            let directory = self.directory();
            let current = Transaction::default().expect(REVISION, directory.revision.clone());
            let revision = rand::random::<[u8; 16]>().to_vec().into();
            // A refusal also goes through the log, since this node's copy may be behind.
            let (transaction, result) = match change(&directory, current.clone()) {
                Ok((transaction, value)) => (transaction.put(REVISION, revision), Ok(value)),
                Err(problem) => (current, Err(problem)),
            };
            match self.metadata.transact(transaction).await {
                Ok(()) => return result,
                Err(ProposeError::Conflict) => {}
                Err(error) => return Err(error.into()),
            }
        }
    }

    pub(crate) async fn create_token(
        &self,
        request: pb::CreateTokenRequest,
    ) -> Result<pb::CreateTokenResponse, Problem> {
        let token = new_token(request)?;
        let mut random = [0; 32];
        aws_lc_rs::rand::fill(&mut random)
            .map_err(|_| Problem::new(Code::Internal, "no random numbers are available"))?;
        let secret = format!("{SECRET_PREFIX}{}_{}", token.id, hex::encode(random));
        let stored = StoredToken { token: token.clone(), hash: hash(&secret) };
        self.update(|directory, mut transaction| {
            let mut all = directory.tokens.values().map(|stored| &stored.token);
            if !token.tenant.is_empty() {
                directory.tenants.get(&token.tenant).ok_or_else(|| unknown_tenant("tenant"))?;
                let own = all.clone().filter(|it| it.tenant == token.tenant && is_live(it));
                if own.count() >= MAX_TENANT_TOKENS {
                    return Err(full("valid tokens per tenant", MAX_TENANT_TOKENS));
                }
            }
            if directory.tokens.len() >= MAX_TOKENS {
                let dead = all.find(|it| !is_live(it)).ok_or_else(|| full("tokens", MAX_TOKENS))?;
                transaction = transaction.delete(format!("{TOKENS}{}", dead.id));
            }
            Ok((put(transaction, TOKENS, &token.id, &stored), ()))
        })
        .await?;
        Ok(pb::CreateTokenResponse { token: Some(token), secret })
    }

    pub(crate) async fn revoke_token(&self, id: &str) -> Result<pb::Token, Problem> {
        let unknown =
            || Problem::invalid("id", "there is no such token; see `seatgrid token list`");
        self.update(|directory, transaction| {
            let mut stored = directory.tokens.get(id).ok_or_else(unknown)?.clone();
            if stored.token.revoked_at_ms == 0 {
                stored.token.revoked_at_ms = unix_ms();
            }
            Ok((put(transaction, TOKENS, id, &stored), stored.token))
        })
        .await
    }

    pub(crate) async fn revoke_certificate(
        &self,
        mut record: pb::RevokedCertificate,
    ) -> Result<pb::RevokedCertificate, Problem> {
        let serial = hex::decode(&record.serial).ok().filter(|it| (1..=21).contains(&it.len()));
        let serial =
            serial.ok_or_else(|| Problem::invalid("serial", "must be hexadecimal bytes"))?;
        let zeros = serial[..serial.len() - 1].iter().take_while(|&&byte| byte == 0).count();
        record.serial = hex::encode(&serial[zeros..]);
        record.revoked_at_ms = unix_ms();
        record.name.truncate(record.name.floor_char_boundary(MAX_NAME_BYTES));
        self.update(|directory, mut transaction| {
            if let Some(known) = directory.revoked.get(&record.serial) {
                return Ok((transaction, known.clone()));
            }
            if directory.revoked.len() >= MAX_REVOKED {
                let all = directory.revoked.values();
                let expired = all.filter(|it| (1..unix_ms()).contains(&it.expires_at_ms));
                // The oldest is the least likely to have a renewal that is still valid.
                let expired = expired.min_by_key(|it| it.expires_at_ms);
                let expired = expired.ok_or_else(|| full("revoked certificates", MAX_REVOKED))?;
                transaction = transaction.delete(format!("{REVOKED}{}", expired.serial));
            }
            Ok((put(transaction, REVOKED, &record.serial, &record), record.clone()))
        })
        .await
    }

    /// Whether the tenant exists, according to the metadata group's leader.
    pub(crate) async fn has_tenant(&self, name: &str) -> Result<bool, Problem> {
        self.metadata.catch_up().await?;
        Ok(self.directory().tenants.contains_key(name))
    }

    /// Validates a new tenant, and says how its name has been used. After a deletion, it waits
    /// until a new certificate can be told from the old ones, which takes at most a second.
    pub(crate) async fn prepare_tenant(&self, tenant: &pb::Tenant) -> Result<NameUse, Problem> {
        validate_tenant(tenant)?;
        let name = &tenant.name;
        if self.has_tenant(name).await? {
            return Ok(NameUse::Present);
        }
        let directory = self.directory();
        if let Some(deleted) = directory.deleted_tenants.get(name) {
            let left_ms = deleted.valid_certificates_from_ms().saturating_sub(unix_ms());
            tokio::time::sleep(Duration::from_millis(left_ms.min(1_000))).await;
            return Ok(NameUse::Deleted);
        }
        let has_tokens = directory.tokens.values().any(|stored| stored.token.tenant == *name);
        let may_be_unlisted = deleted_tenants::has_overflowed(&directory);
        Ok(if has_tokens || may_be_unlisted { NameUse::Deleted } else { NameUse::Unknown })
    }

    /// Follows [`Self::prepare_tenant`].
    pub(crate) async fn create_tenant(&self, tenant: &pb::Tenant) -> Result<(), Problem> {
        let pb::Tenant { name, prefix, .. } = tenant;
        self.update(|directory, transaction| {
            for other in directory.tenants.values().map(|other| &other.settings) {
                if other == tenant {
                    return Ok((transaction, ()));
                } else if other.name == *name {
                    return Err(Problem::invalid("name", "the tenant exists with other settings"));
                } else if former_prefixes::overlap(&other.prefix, prefix) {
                    let why = format!("overlaps {}, of tenant {}", other.prefix, other.name);
                    return Err(Problem::invalid("prefix", why));
                }
            }
            former_prefixes::check(directory, tenant)?;
            if directory.tenants.len() >= MAX_TENANTS {
                return Err(full("tenants", MAX_TENANTS));
            }
            let transaction = deleted_tenants::inherit(directory, transaction, name);
            Ok((put(transaction, TENANTS, name, tenant), ()))
        })
        .await
    }

    pub(crate) async fn update_tenant(
        &self,
        request: pb::UpdateTenantRequest,
    ) -> Result<pb::Tenant, Problem> {
        self.update(|directory, transaction| {
            let old = directory.tenants.get(&request.name).ok_or_else(|| unknown_tenant("name"))?;
            let mut tenant = old.settings.clone();
            tenant.rate = request.rate.unwrap_or(tenant.rate);
            tenant.max_trips = request.max_trips.unwrap_or(tenant.max_trips);
            tenant.max_idempotency_records =
                request.max_idempotency_records.unwrap_or(tenant.max_idempotency_records);
            Ok((put(transaction, TENANTS, &request.name, &tenant), tenant))
        })
        .await
    }

    /// Returns the number of revoked tokens.
    pub(crate) async fn delete_tenant(&self, name: &str) -> Result<u32, Problem> {
        self.update(|directory, mut transaction| {
            let tenant = directory.tenants.get(name).ok_or_else(|| unknown_tenant("name"))?;
            transaction = transaction.delete(tenant.seasons_revision_key());
            transaction = deleted_tenants::record(directory, transaction, name, unix_ms());
            transaction = former_prefixes::record(transaction, &tenant.settings);
            transaction = import_settings::delete_all(&self.metadata.state(), transaction, name);
            let mut revoked = 0;
            for (id, stored) in &directory.tokens {
                if stored.token.tenant == name && is_live(&stored.token) {
                    let mut stored = stored.clone();
                    stored.token.revoked_at_ms = unix_ms();
                    transaction = put(transaction, TOKENS, id, &stored);
                    revoked += 1;
                }
            }
            Ok((transaction.delete(format!("{TENANTS}{name}")), revoked))
        })
        .await
    }

    /// Oldest first.
    pub(crate) fn tokens(&self) -> Vec<pb::Token> {
        let mut all = Vec::from_iter(self.directory().tokens.values().map(|it| it.token.clone()));
        all.sort_by_key(|token| token.created_at_ms);
        all
    }

    pub(crate) fn revoked_certificates(&self) -> Vec<pb::RevokedCertificate> {
        self.directory().revoked.values().cloned().collect()
    }

    pub(crate) fn tenants(&self) -> Vec<pb::Tenant> {
        self.directory().tenants.values().map(|tenant| tenant.settings.clone()).collect()
    }
}

fn new_token(request: pb::CreateTokenRequest) -> Result<pb::Token, Problem> {
    let pb::CreateTokenRequest { name, mut roles, tenant, ttl_ms } = request;
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    if !(1..=MAX_NAME_BYTES).contains(&name.len()) || !name.bytes().all(is_plain) {
        let why = format!("must be 1 to {MAX_NAME_BYTES} letters, digits, '.', '_' or '-'");
        return Err(Problem::invalid("name", why));
    }
    roles.sort_unstable();
    roles.dedup();
    if roles.is_empty() {
        return Err(Problem::invalid("roles", "at least one role is required"));
    }
    for role in &roles {
        let role =
            role.parse::<Role>().map_err(|why| Problem::invalid("roles", why.to_string()))?;
        if role.is_cluster_wide() && !tenant.is_empty() {
            return Err(Problem::invalid("roles", format!("a tenant cannot have the role {role}")));
        }
    }
    if ttl_ms > MAX_TTL_MS {
        return Err(Problem::invalid("ttl_ms", "must be at most 3,650 days"));
    }
    let id = format!("{:016x}", rand::random::<u64>());
    let created_at_ms = unix_ms();
    let expires_at_ms = created_at_ms + if ttl_ms == 0 { DEFAULT_TTL_MS } else { ttl_ms };
    Ok(pb::Token { id, name, roles, tenant, created_at_ms, expires_at_ms, revoked_at_ms: 0 })
}
