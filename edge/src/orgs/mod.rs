//! Organisations: the companies that sell through the shop, each a tenant of the cluster.

mod access;
mod invitations;
pub(crate) mod plans;
mod routes;
mod staff;
mod subscription_routes;
pub(crate) mod tenants;
pub(crate) mod usage;

use client_sdk::ids::TripId;
use serde::Serialize;
use utoipa::ToSchema;

pub(crate) use self::access::{HEADER, Member, Permission, Staff, StaffRole, can, role_of};
use crate::error::{Error, Result};
use crate::personal_data::Table;
use crate::service::Service;
use crate::store::{Store, Transaction, row, sql};
use crate::time::Time;

pub(crate) const SERVICE: Service = Service {
    routes: || {
        routes::routes()
            .merge(staff::routes())
            .merge(invitations::routes())
            .merge(subscription_routes::routes())
    },
    direct_routes: subscription_routes::admin_routes,
    tasks: |tasks| tasks.every("tenant sync", tenants::SYNC_INTERVAL_MS, tenants::sync),
    personal: PERSONAL,
    ..Service::NONE
};

const PERSONAL: &[Table] = &[
    Table { name: "organisations", sealed: &["cluster_token"], ..Table::NONE },
    Table {
        name: "staff",
        export: Some("SELECT tenant_id, role, created_at FROM staff WHERE user_id = $1"),
        ..Table::NONE
    },
    Table {
        name: "invitations",
        sealed: &["email"],
        export: Some(
            "SELECT i.tenant_id, i.email, i.role, expires_at
            FROM invitations i JOIN users ON users.email_index = i.email_index WHERE users.id = $1",
        ),
        ..Table::NONE
    },
];

/// The `tenant_id` of what belongs to no organisation.
pub(crate) const PLATFORM: &str = "default";

#[derive(Clone, Serialize, ToSchema)]
pub(crate) struct Org {
    /// The `tenant_id` of its rows, and part of its trip ids.
    pub(crate) id: String,
    pub(crate) name: String,
    /// The default for its timetables and reports.
    pub(crate) time_zone: String,
    /// The default for its prices.
    pub(crate) currency: String,
    pub(crate) plan: String,
    created_at: Time,
}
row!(Org: id, name, time_zone, currency, plan, created_at);

impl Org {
    pub(crate) fn trip_prefix(&self) -> String {
        format!("org.{}:", self.id)
    }

    /// The id of the organisation's trip with this name.
    pub(crate) fn trip_id(&self, name: &str) -> Result<TripId> {
        Ok(TripId::new(&(self.trip_prefix() + name))?)
    }

    pub(crate) fn owns(&self, trip: &TripId) -> bool {
        of_trip(trip) == self.id
    }
}

/// The id of the trip's organisation, or [`PLATFORM`].
pub(crate) fn of_trip(trip: &TripId) -> &str {
    let parts = trip.as_str().strip_prefix("org.").and_then(|rest| rest.split_once(':'));
    parts.map_or(PLATFORM, |(id, _)| id)
}

pub(crate) async fn get(store: &Store, id: &str) -> Result<Org> {
    let org = sql!("SELECT * FROM organisations WHERE id = $1", id).optional(&store.reader).await?;
    org.ok_or_else(|| Error::not_found("organisation"))
}

/// Orders the transactions that count something of the organisation before they add to it.
pub(crate) async fn lock(tx: &mut Transaction, id: &str) -> Result<()> {
    let lock = sql!("UPDATE organisations SET name = name WHERE id = $1", id);
    lock.execute(&mut **tx).await.map(drop)
}
