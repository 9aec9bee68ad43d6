//! The checks that handlers make for the caller of the current call. Without `[auth]` there is no
//! caller, and they allow everything.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use prost::Message as _;
use proto::pb::{self, Problem};
use tonic::metadata::{MetadataMap, MetadataValue};

use super::access::CALLER_KEY;
use super::caller::Caller;
use super::directory::Tenant;
use super::rate::Priority;
use super::reach::Reach;

tokio::task_local! {
    pub(super) static CALLER: Arc<Caller>;
}

/// The caller. A handler must pass it to any task that it spawns.
pub(crate) fn caller() -> Option<Arc<Caller>> {
    CALLER.try_with(Arc::clone).ok()
}

/// Runs the work of a spawned task for `caller`.
pub(crate) async fn run_as<T>(caller: Option<Arc<Caller>>, work: impl Future<Output = T>) -> T {
    match caller {
        Some(caller) => CALLER.scope(caller, work).await,
        None => work.await,
    }
}

/// The caller's tenant. Fails if its credential has been revoked since the call began.
pub(crate) fn tenant() -> Result<Option<Arc<Tenant>>, Problem> {
    CALLER.try_with(|caller| Ok(caller.grant()?.tenant)).unwrap_or(Ok(None))
}

/// The name of the caller's tenant, towards whose share its work counts.
pub(crate) fn tenant_name() -> Option<String> {
    let name = CALLER.try_with(|caller| caller.claims.tenant.clone()).ok();
    name.filter(|name| !name.is_empty())
}

pub(crate) fn reach() -> Reach {
    CALLER.try_with(|caller| caller.reach()).unwrap_or(Reach::All)
}

/// Notes that the call has had an effect, so that the audit log records it even if it then fails.
pub(crate) fn mark_changed() {
    if let Some(caller) = caller() {
        caller.has_changed.store(true, Ordering::Relaxed);
    }
}

/// Notes that the call succeeds without changing anything, so that the audit log need not record it.
pub(crate) fn mark_no_op() {
    if let Some(caller) = caller() {
        caller.is_no_op.store(true, Ordering::Relaxed);
    }
}

/// Makes the receiving node check a request as the current caller.
pub(crate) fn forward(metadata: &mut MetadataMap) {
    // A relayed call has its client's headers, and only a node may name a caller.
    metadata.remove_bin(CALLER_KEY);
    if let Ok(claims) = CALLER.try_with(|caller| caller.claims.encode_to_vec()) {
        metadata.insert_bin(CALLER_KEY, MetadataValue::from_bytes(&claims));
    }
}

/// Only an administrator may sell while the cluster is closed.
pub(crate) fn check_while_closed() -> Result<(), Problem> {
    CALLER.try_with(|caller| caller.check_while_closed()).unwrap_or(Ok(()))
}

/// A blocked seat goes to a buyer only by a caller that could unblock it.
pub(crate) fn check_unblock() -> Result<(), Problem> {
    CALLER.try_with(|caller| caller.check_unblock()).unwrap_or(Ok(()))
}

pub(crate) fn check_trip(trip: &str) -> Result<(), Problem> {
    CALLER.try_with(|caller| caller.grant()?.check_trip(trip)).unwrap_or(Ok(()))
}

/// A tenant can use a stored season only if it owns all the trips.
pub(crate) fn check_season(season: &pb::Season) -> Result<(), Problem> {
    let reach = reach();
    let Some(caller) = caller() else { return Ok(()) };
    if season.trip_ids.iter().all(|trip| reach.has(trip)) {
        return Ok(());
    }
    let name = &season.name;
    Err(caller.access.denied(format!("season {name} has a trip that is not the tenant's")))
}

/// Checks the trips of a bundle or season, and charges each to the tenant's rate.
pub(crate) fn admit_trips(trips: &[impl AsRef<str>], priority: Priority) -> Result<(), Problem> {
    let Some(caller) = caller().filter(|_| !trips.is_empty()) else { return Ok(()) };
    let grant = caller.grant()?;
    trips.iter().try_for_each(|trip| grant.check_trip(trip.as_ref()))?;
    grant.charge(priority, trips.len() as u64)
}

/// Whether the caller is limited to the trips of a tenant.
pub(crate) fn is_tenant() -> Result<bool, Problem> {
    Ok(tenant()?.is_some())
}

/// Limits a search by trip id prefix to the caller's trips.
pub(crate) fn narrow(prefix: &mut String) -> Result<(), Problem> {
    if let Some(tenant) = tenant()?.filter(|it| it.settings.prefix.starts_with(prefix.as_str())) {
        prefix.clone_from(&tenant.settings.prefix);
    }
    check_trip(prefix)
}

/// Removes the changes of other tenants' trips, and the ids of those trips.
pub(crate) fn filter_changes(changes: &mut Vec<pb::FeedChange>) -> Result<(), Problem> {
    let Some(reach) = tenant()?.map(Reach::Tenant) else { return Ok(()) };
    changes.retain(|change| reach.has(&change.trip_id));
    for change in changes {
        reach.hide(&mut change.bundle_trip_id);
        reach.hide_links(change.exchange.as_deref_mut());
    }
    Ok(())
}

/// What precedes the stored names of the caller's consumer groups. Empty without a tenant.
pub(crate) fn group_prefix() -> Result<String, Problem> {
    Ok(tenant()?.map(|tenant| group_prefix_of(&tenant.settings.name)).unwrap_or_default())
}

pub(crate) fn group_prefix_of(tenant: &str) -> String {
    format!("tenant.{tenant}.")
}
