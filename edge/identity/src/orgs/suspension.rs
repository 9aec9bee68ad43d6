//! The record of an organisation's suspension. The catalog sets it together with the shows.

use base::error::{Error, Result};
use base::store::{Transaction, sql};
use base::time::Time;
use serde_json::json;

use super::Org;
use crate::audit::{self, Actor};

/// Suspends the organisation for a reason, or lifts the suspension. Repeating it changes nothing.
#[base::boxed]
pub async fn set(tx: &mut Transaction, admin: &str, id: &str, reason: Option<&str>) -> Result<Org> {
    let org = locked(tx, id).await?.ok_or_else(|| Error::not_found("organisation"))?;
    if org.suspension_reason.as_deref() == reason {
        return Ok(org);
    }
    let action = if reason.is_some() { "org.suspend" } else { "org.lift_suspension" };
    let details = json!({"reason": reason.or(org.suspension_reason.as_deref())});
    audit::record(tx, Actor::user(id, admin), action, id, details).await?;
    let since = reason.map(|_| org.suspended_at.unwrap_or_else(Time::now));
    let update = "UPDATE organisations SET suspended_at = $2, suspension_reason = $3
        WHERE id = $1 RETURNING *";
    sql!(update, id, since, reason).one(&mut **tx).await
}

/// Fails if the tenant is suspended. Otherwise a suspension waits for the transaction.
#[base::boxed]
pub async fn lock_active(tx: &mut Transaction, tenant: &str) -> Result<()> {
    locked(tx, tenant).await?.map_or(Ok(()), |org| org.ensure_active())
}

async fn locked(tx: &mut Transaction, id: &str) -> Result<Option<Org>> {
    super::lock(tx, id).await?;
    sql!("SELECT * FROM organisations WHERE id = $1", id).optional(&mut **tx).await
}
