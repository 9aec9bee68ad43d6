//! Which trips a caller may learn of.

use std::sync::Arc;

use proto::pb::{ExchangeLinks, GetHoldResponse};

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

    /// A caller without a tenant can bundle or exchange a tenant's trip with a foreign one.
    pub(crate) fn hide_other_trips<'a>(
        &self,
        holds: impl IntoIterator<Item = &'a mut GetHoldResponse>,
    ) {
        for hold in holds {
            self.hide(&mut hold.bundle_trip_id);
            self.hide_links(hold.exchange.as_deref_mut());
        }
    }

    pub(super) fn hide_links(&self, links: Option<&mut ExchangeLinks>) {
        let Some(ExchangeLinks { replaces, replaced_by, rebooked: _ }) = links else { return };
        replaces.iter_mut().chain(replaced_by).for_each(|link| self.hide(&mut link.trip_id));
    }
}
