//! Organisations: the companies that sell through the shop, each a tenant of the cluster.

mod access;
mod invitations;
pub mod plans;
mod routes;
mod staff;
mod subscription_routes;
pub mod tenants;
pub mod usage;

use base::error::{Error, Result};
use base::store::{Store, Table, Transaction, row, sql};
use base::tenant::of_trip;
use base::time::Time;
use client_sdk::ids::TripId;
use serde::Serialize;
use utoipa::ToSchema;

use crate::app::Service;

pub use self::access::{HEADER, Member, Permission, Staff, StaffRole, can, role_of};

pub const SERVICE: Service = Service {
    routes: || {
        routes::routes()
            .merge(staff::routes())
            .merge(invitations::routes())
            .merge(subscription_routes::routes())
    },
    direct_routes: subscription_routes::admin_routes,
    tasks: |tasks| tasks.every("tenant sync", tenants::SYNC_INTERVAL_MS, tenants::sync),
    personal: PERSONAL,
    expired: &["DELETE FROM invitations WHERE expires_at < $1"],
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

#[derive(Clone, Serialize, ToSchema)]
pub struct Org {
    /// The `tenant_id` of its rows, and part of its trip ids.
    pub id: String,
    pub name: String,
    /// The default for its timetables and reports.
    pub time_zone: String,
    /// The default for its prices.
    pub currency: String,
    pub plan: String,
    created_at: Time,
}
row!(Org: id, name, time_zone, currency, plan, created_at);

impl Org {
    pub fn trip_prefix(&self) -> String {
        format!("org.{}:", self.id)
    }

    /// The id of the organisation's trip with this name.
    pub fn trip_id(&self, name: &str) -> Result<TripId> {
        Ok(TripId::new(&(self.trip_prefix() + name))?)
    }

    pub fn owns(&self, trip: &TripId) -> bool {
        of_trip(trip) == self.id
    }
}

pub async fn get(store: &Store, id: &str) -> Result<Org> {
    let org = sql!("SELECT * FROM organisations WHERE id = $1", id).optional(&store.reader).await?;
    org.ok_or_else(|| Error::not_found("organisation"))
}

/// Orders the transactions that count something of the organisation before they add to it.
pub async fn lock(tx: &mut Transaction, id: &str) -> Result<()> {
    let lock = sql!("UPDATE organisations SET name = name WHERE id = $1", id);
    lock.execute(&mut **tx).await.map(drop)
}
