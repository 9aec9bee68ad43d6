//! Which trips a caller may learn of.

use std::sync::Arc;

use proto::pb::GetHoldResponse;

use super::directory::Tenant;

/// Filters replies. Unlike the checks in [`super::scope`], it denies and counts nothing.
#[derive(Clone)]
pub(crate) enum Reach {
    All,
    Tenant(Arc<Tenant>),
    /// The caller's tenant was deleted during the call.
    Nothing,
}

impl Reach {
    pub(crate) fn has(&self, trip: &str) -> bool {
        match self {
            Self::All => true,
            Self::Tenant(tenant) => trip.starts_with(&tenant.settings.prefix),
            Self::Nothing => false,
        }
    }

    /// Blanks a foreign trip id.
    pub(crate) fn hide(&self, trip: &mut String) {
        if !self.has(trip) {
            trip.clear();
        }
    }

    /// A caller without a tenant can bundle a tenant's trip with a foreign one, which then leads.
    pub(crate) fn hide_lead_trips<'a>(
        &self,
        holds: impl IntoIterator<Item = &'a mut GetHoldResponse>,
    ) {
        holds.into_iter().for_each(|hold| self.hide(&mut hold.bundle_trip_id));
    }
}
