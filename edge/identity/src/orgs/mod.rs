//! Organisations: the companies that sell through the shop, each a tenant of the cluster.

mod access;
mod currency;
mod invitations;
mod key_routes;
pub mod personal;
pub mod plans;
mod roles;
mod routes;
pub mod seller;
mod staff;
mod subscription_routes;
pub mod suspension;
pub mod tenants;
mod trip_claims;
pub mod usage;

use base::config::Config;
use base::error::{Error, Result};
use base::store::{Store, Table, Transaction, row, sql};
use base::tenant;
use base::time::Time;
use client_sdk::ids::TripId;
use serde::Serialize;
use serde_json::json;
use utoipa::ToSchema;

use self::seller::Seller;
use crate::app::Service;
use crate::audit::{self, Actor};

pub use self::access::{HEADER, Member, Staff, permissions, role_of};
pub use self::currency::CURRENCY_IN_USE;
pub use self::roles::{Permission, StaffRole, can};

pub const SERVICE: Service = Service {
    routes: || {
        routes::routes()
            .merge(roles::routes())
            .merge(staff::routes())
            .merge(invitations::routes())
            .merge(subscription_routes::routes())
            .merge(key_routes::routes())
    },
    direct_routes: || subscription_routes::admin_routes().merge(key_routes::create_route()),
    tasks: |tasks| tasks.every("tenant sync", tenants::SYNC_INTERVAL_MS, tenants::sync),
    personal: PERSONAL,
    erase_at_once: &[
        "DELETE FROM staff WHERE user_id = $1",
        "DELETE FROM invitations WHERE invited_by = $1 OR email_index =
            (SELECT email_index FROM users WHERE id = $1 AND email_verified_at IS NOT NULL)",
    ],
    expired: &[
        "DELETE FROM invitations WHERE expires_at < $1",
        "DELETE FROM trip_claims WHERE expires_at < $1",
    ],
    audit_labels: &["SELECT name, 0 FROM organisations WHERE id = $1 AND $2 IN (id, 'default')"],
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
            FROM invitations i JOIN users ON users.email_index = i.email_index
            WHERE users.id = $1 AND users.email_verified_at IS NOT NULL",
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
    /// False until a time zone is chosen. Reports then use UTC, and routes and shows must name one.
    pub has_time_zone: bool,
    /// The default for its prices.
    pub currency: String,
    pub plan: String,
    created_at: Time,
    /// The organizer that manages it through `/events`, if it was created for one.
    organizer_id: Option<String>,
    suspended_at: Option<Time>,
    suspension_reason: Option<String>,
    seller: Seller,
    /// Receives buyers' replies to e-mails about its bookings.
    pub reply_to: Option<String>,
    /// Whether buyers can check out without an account.
    pub guest_checkout: bool,
}
row!(Org: id, name, time_zone, has_time_zone, currency, plan, created_at, organizer_id, suspended_at,
    suspension_reason, seller, reply_to, guest_checkout);

impl Org {
    /// With the shop's defaults.
    fn new(config: &Config, id: String, name: String) -> Result<Self> {
        Ok(Self {
            id,
            name,
            time_zone: config.time_zone()?.iana_name().unwrap_or("UTC").to_owned(),
            has_time_zone: config.has_time_zone(),
            currency: "EUR".to_owned(),
            plan: config.orgs.default_plan.clone(),
            created_at: Time::now(),
            organizer_id: None,
            suspended_at: None,
            suspension_reason: None,
            seller: Seller::default(),
            reply_to: None,
            guest_checkout: false,
        })
    }

    /// Returns false if the id is taken, or if the organizer has an organisation already.
    async fn insert(&self, tx: &mut Transaction, owner: &str) -> Result<bool> {
        let insert = "INSERT INTO organisations
            (id, name, time_zone, currency, plan, created_by, created_at, organizer_id,
                has_time_zone)
            VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9) ON CONFLICT DO NOTHING";
        let Self { id, name, time_zone, currency, plan, created_at, organizer_id, .. } = self;
        let insert =
            sql!(insert, id, name, time_zone, currency, plan, owner, created_at, organizer_id);
        if insert.bind(&self.has_time_zone).execute(&mut **tx).await? == 0 {
            return Ok(false);
        }
        staff::add(tx, id, owner, StaffRole::Owner).await?;
        let details = json!({"name": name, "plan": plan});
        audit::record(tx, Actor::user(id, owner), "org.create", id, details).await?;
        Ok(true)
    }

    /// The time zone of its trips that name none, if a person has chosen one.
    pub fn default_time_zone(&self, config: &Config) -> Result<Option<String>> {
        if self.has_time_zone {
            return Ok(Some(self.time_zone.clone()));
        }
        let shop = config.time_zone()?.iana_name().unwrap_or("UTC").to_owned();
        // An earlier release did not record whether the owner chose UTC, so the shop's zone must
        // not replace it. An organizer's own organisation has always taken the shop's.
        let follows_shop = self.organizer_id.is_some() || shop == self.time_zone;
        Ok((config.has_time_zone() && follows_shop).then_some(shop))
    }

    pub fn ensure_active(&self) -> Result<()> {
        tenant::ensure_active(self.suspension_reason.as_deref())
    }

    pub fn trip_prefix(&self) -> String {
        tenant::trip_prefix(&self.id)
    }

    /// The id of the organisation's trip with this name.
    pub fn trip_id(&self, name: &str) -> Result<TripId> {
        Ok(TripId::new(&(self.trip_prefix() + name))?)
    }
}

#[base::boxed]
pub async fn get(store: &Store, id: &str) -> Result<Org> {
    let org = sql!("SELECT * FROM organisations WHERE id = $1", id).optional(&store.reader).await?;
    org.ok_or_else(|| Error::not_found("organisation"))
}

/// Orders the transactions that count something of the organisation before they add to it.
#[base::boxed]
pub async fn lock(tx: &mut Transaction, id: &str) -> Result<()> {
    let lock = sql!("UPDATE organisations SET name = name WHERE id = $1", id);
    lock.execute(&mut **tx).await.map(drop)
}
