//! Keeps the settings of timetable imports in the metadata group, apart for each tenant.
//!
//! The metadata also holds credentials and placement, and has a fixed size. The limits leave most
//! of it to those, and keep one tenant from using the share of the others.

use bytes::Bytes;
use proto::pb::{self, Code, Problem};

use super::scope;
use crate::metadata::{Metadata, State, Transaction};

/// Followed by the tenant's name, which can be empty, a slash, and the name of the settings.
const KEY_PREFIX: &str = "import/";

const MAX_NAME_BYTES: usize = 128;
const MAX_SETTINGS_BYTES: usize = 64 << 10;
const MAX_TENANT_BYTES: usize = 256 << 10;
const MAX_CLUSTER_BYTES: usize = 2 << 20;

fn prefix_of(tenant: &str) -> String {
    format!("{KEY_PREFIX}{tenant}/")
}

fn key_of(tenant: &str, name: &str) -> Result<String, Problem> {
    if name.is_empty() || name.len() > MAX_NAME_BYTES || name.contains(char::is_control) {
        let why = format!("must have 1 to {MAX_NAME_BYTES} bytes of plain text");
        return Err(Problem::invalid("name", why));
    }
    Ok(prefix_of(tenant) + name)
}

pub(crate) async fn get(metadata: &Metadata, name: &str) -> Result<Bytes, Problem> {
    let key = key_of(&scope::tenant_name().unwrap_or_default(), name)?;
    Ok(metadata.current_state().await?.get(&key).cloned().unwrap_or_default())
}

pub(crate) async fn set(
    metadata: &Metadata,
    request: pb::SetImportSettingsRequest,
) -> Result<(), Problem> {
    let tenant = scope::tenant_name();
    let key = key_of(tenant.as_deref().unwrap_or_default(), &request.name)?;
    let settings = request.settings;
    if settings.len() > MAX_SETTINGS_BYTES {
        return Err(too_large("the settings of one import", MAX_SETTINGS_BYTES));
    }
    let state = metadata.current_state().await?;
    if settings.is_empty() {
        metadata.transact(Transaction::default().delete(key)).await?;
        return Ok(());
    }
    let bytes_with_new = |prefix: &str| {
        let others = state.scan(prefix).filter(|(other, _)| *other != key);
        let others: usize = others.map(|(key, value)| key.len() + value.len()).sum();
        others + key.len() + settings.len()
    };
    if tenant.is_some_and(|tenant| bytes_with_new(&prefix_of(&tenant)) > MAX_TENANT_BYTES) {
        return Err(too_large("the import settings of a tenant", MAX_TENANT_BYTES));
    }
    if bytes_with_new(KEY_PREFIX) > MAX_CLUSTER_BYTES {
        return Err(too_large("the import settings of a cluster", MAX_CLUSTER_BYTES));
    }
    metadata.transact(Transaction::default().put(key, settings)).await?;
    Ok(())
}

fn too_large(what: &str, max_bytes: usize) -> Problem {
    Problem::new(Code::TooLarge, format!("{what} are limited to {} KiB", max_bytes >> 10))
}

/// Adds the deletion of a tenant's settings, so that a later tenant of its name cannot read them.
pub(super) fn delete_all(state: &State, transaction: Transaction, tenant: &str) -> Transaction {
    let prefix = prefix_of(tenant);
    state.scan(&prefix).map(|(key, _)| key).fold(transaction, Transaction::delete)
}
