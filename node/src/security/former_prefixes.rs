//! Keeps the prefix of a deleted tenant from tenants with other names.
//!
//! A tenant's trips, seasons and changes outlive it, and name its buyers. Example: `acme` with the
//! prefix `acme:` is deleted. Another tenant then gets neither `ac` nor `acme:bus:`. A new tenant
//! `acme` can have them, so that a deletion by mistake can be undone.

use std::collections::BTreeSet;

use bytes::Bytes;
use proto::pb::{self, Code, Problem};

use super::directory::{Directory, FORMER_PREFIXES};
use crate::metadata::Transaction;

/// Keeps the metadata small. No record is ever dropped, and a deletion must not fail, so the limit
/// stops new tenants.
const MAX_FORMER_PREFIXES: usize = 10_000;

/// Whether a trip id can start with both prefixes.
pub(super) fn overlap(one: &str, other: &str) -> bool {
    one.starts_with(other) || other.starts_with(one)
}

/// Adds the prefix of a tenant that is being deleted to a transaction.
pub(super) fn record(transaction: Transaction, tenant: &pb::Tenant) -> Transaction {
    let key = format!("{FORMER_PREFIXES}{}", tenant.prefix);
    transaction.put(key, Bytes::from(tenant.name.clone()))
}

/// Checks that a new tenant would own no trip of a deleted tenant with another name.
pub(super) fn check(directory: &Directory, tenant: &pb::Tenant) -> Result<(), Problem> {
    let recorded = &directory.former_prefixes;
    for (prefix, name) in recorded {
        check_against(tenant, name, prefix)?;
    }
    // Earlier releases recorded only the name. The default prefix is all that can be protected.
    let with_record = BTreeSet::from_iter(recorded.values());
    for name in directory.deleted_tenants.keys().filter(|name| !with_record.contains(name)) {
        check_against(tenant, name, &format!("{name}:"))?;
    }
    if recorded.len() >= MAX_FORMER_PREFIXES && !recorded.contains_key(&tenant.prefix) {
        let why = format!("the cluster has {MAX_FORMER_PREFIXES} prefixes of deleted tenants");
        return Err(Problem::new(Code::QuotaExceeded, why));
    }
    Ok(())
}

fn check_against(tenant: &pb::Tenant, name: &str, prefix: &str) -> Result<(), Problem> {
    if name == tenant.name || !overlap(prefix, &tenant.prefix) {
        return Ok(());
    }
    let why = format!(
        "overlaps {prefix}, of the deleted tenant {name}, whose trips may remain; choose another \
         prefix"
    );
    Err(Problem::invalid("prefix", why))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::security::directory::DeletedTenant;

    #[test]
    fn a_deletion_by_an_earlier_release_protects_the_default_prefix() {
        let mut directory = Directory::default();
        directory.deleted_tenants.insert("acme".into(), DeletedTenant { at_ms: 1 });
        let is_allowed = |name: &str, prefix: &str| {
            let tenant =
                pb::Tenant { name: name.into(), prefix: prefix.into(), ..Default::default() };
            check(&directory, &tenant).is_ok()
        };
        assert!(!is_allowed("other", "ac"));
        assert!(is_allowed("other", "other:"));
        assert!(is_allowed("acme", "acme:"));
    }
}
