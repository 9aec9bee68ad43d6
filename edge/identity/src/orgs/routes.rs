//! Routes for an organisation's own details.

use axum::extract::State;
use base::error::{Code, Error, Result};
use base::http::{Created, Data, Json};
use base::store::{Row, Transaction, columns, sql};
use base::tenant::PLATFORM;
use base::version::Version;
use base::{ids, money, validate};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::seller::{self, Seller};
use super::{Org, Permission, Staff, StaffRole, can, tenants};
use crate::accounts::guests;
use crate::accounts::users::{self, Role};
use crate::app::{App, Routes};
use crate::audit;
use crate::auth::SignedIn;

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(list_memberships, create_org)).routes(routes!(get_org, update_org))
}

/// An organisation, with the user's role in it.
#[derive(Serialize, ToSchema)]
pub(super) struct Membership {
    #[serde(flatten)]
    org: Org,
    role: StaffRole,
    permissions: Vec<Permission>,
    /// Of the settings that an update can change.
    version: Version,
}

impl Membership {
    pub(super) fn new(org: Org, role: StaffRole) -> Self {
        Self { version: version_of(&org), org, role, permissions: role.permissions().collect() }
    }
}

fn version_of(org: &Org) -> Version {
    let Org { name, time_zone, has_time_zone, currency, seller, reply_to, guest_checkout, .. } =
        org;
    Version::of(&(name, time_zone, has_time_zone, currency, seller, reply_to, guest_checkout))
}

impl sqlx::FromRow<'_, sqlx::any::AnyRow> for Membership {
    fn from_row(row: &sqlx::any::AnyRow) -> sqlx::Result<Self> {
        Ok(Self::new(Org::from_row(row)?, columns::get(row, "role")?))
    }
}

impl Row for Membership {
    fn columns() -> Vec<&'static str> {
        Org::columns()
    }
}

/// List the organisations that the user works for
#[utoipa::path(get, path = "/api/v1/orgs", security(("token" = [])),
    responses((status = 200, body = Data<Vec<Membership>>)))]
async fn list_memberships(
    State(app): State<App>,
    SignedIn(user): SignedIn,
) -> Result<Data<Vec<Membership>>> {
    let select = "SELECT o.*, role FROM organisations o JOIN staff ON tenant_id = o.id
        WHERE user_id = $1 AND ($2 <> 'user' OR COALESCE(organizer_id, '') <> $1)
        ORDER BY organizer_id IS NOT NULL, name, id";
    Ok(sql!(select, user.id, user.role).all::<Membership>(&app.store.reader).await?.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct CreateOrgRequest {
    #[schema(min_length = 1, max_length = 100)]
    name: String,
    /// Cannot be changed. Derived from the name if absent.
    #[schema(pattern = "^[a-z0-9-]{1,20}$")]
    id: Option<String>,
    /// Defaults to the shop's, if that has one.
    #[schema(example = "Europe/Berlin")]
    time_zone: Option<String>,
    #[schema(default = "EUR")]
    currency: Option<String>,
}

/// The cluster's tenant `org-ID` may have 24 bytes.
const MAX_ID_BYTES: usize = 20;

fn org_id(given: Option<String>, name: &str) -> Result<String> {
    let id = given.unwrap_or_else(|| {
        let name = name.to_ascii_lowercase();
        let words = name.split(|c: char| !c.is_ascii_alphanumeric()).filter(|it| !it.is_empty());
        let mut stem = Vec::from_iter(words).join("-");
        stem.truncate(MAX_ID_BYTES - 7);
        let id = format!("{}-{}", stem.trim_end_matches('-'), &ids::secret()[..6]);
        id.trim_start_matches('-').to_owned()
    });
    let allowed = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-');
    if !(1..=MAX_ID_BYTES).contains(&id.len()) || !id.bytes().all(allowed) {
        return Err(Error::invalid("id", "must be 1 to 20 lowercase letters, digits or hyphens"));
    }
    if id == PLATFORM { Err(id_taken()) } else { Ok(id) }
}

fn id_taken() -> Error {
    Code::CONFLICT.error("this organisation id is taken").detail("field", "id")
}

fn time_zone(name: &str) -> Result<String> {
    let zone = time_zones::get(name.trim()).ok();
    let name = zone.as_ref().and_then(|zone| zone.iana_name()).map(str::to_owned);
    name.ok_or_else(|| Error::invalid("time_zone", "must be a name such as Europe/Berlin"))
}

fn currency(code: &str) -> Result<String> {
    money::decimals(code).map(|_| code.to_ascii_uppercase())
}

/// Create an organisation, with the user as its owner
#[utoipa::path(post, path = "/api/v1/orgs", security(("token" = [])),
    responses((status = 201, body = Data<Membership>)))]
async fn create_org(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Json(body): Json<CreateOrgRequest>,
) -> Result<Created<Membership>> {
    guests::ensure_account(&user.id)?;
    if !app.config.orgs.self_service && user.role < Role::Organizer {
        let message = "only organizers can create an organisation here; ask the shop's admin, or add one with \
            `seatgrid user create --role organizer`";
        return Err(Code::FORBIDDEN.error(message));
    }
    let name = validate::line("name", &body.name, 1..=100)?;
    let mut org = Org::new(&app.config, org_id(body.id, &name)?, name)?;
    org.time_zone = time_zone(body.time_zone.as_ref().unwrap_or(&org.time_zone))?;
    org.has_time_zone |= body.time_zone.is_some();
    org.currency = currency(body.currency.as_ref().unwrap_or(&org.currency))?;
    if tenants::is_in_use(&app, &org).await? {
        return Err(id_taken());
    }
    let mut tx = app.store.begin().await?;
    if user.role != Role::Admin {
        ensure_below_limit(&app, &mut tx, &user.id).await?;
    }
    if !org.insert(&mut tx, &user.id).await? {
        return Err(id_taken());
    }
    tx.commit().await?;
    tenants::sync_now(&app, &org).await;
    Ok(Created(Membership::new(org, StaffRole::Owner)))
}

/// Otherwise one account could use up the cluster's tenants.
async fn ensure_below_limit(app: &App, tx: &mut Transaction, user: &str) -> Result<()> {
    users::lock(tx, user).await?;
    let select = "SELECT COUNT(*) - COUNT(organizer_id) FROM organisations WHERE created_by = $1";
    let created = sql!(select, user);
    let limit = app.config.orgs.max_per_user;
    if created.count(&mut **tx).await? >= i64::from(limit) {
        let message = format!("an account can create at most {limit} organisations");
        return Err(Code::CONFLICT.error(message));
    }
    Ok(())
}

/// Read the selected organisation
#[utoipa::path(get, path = "/api/v1/orgs/current", security(("token" = ["staff:view"])),
    responses((status = 200, body = Data<Membership>)))]
async fn get_org(staff: Staff<can::View>) -> Data<Membership> {
    Membership::new(staff.org.clone(), staff.role).into()
}

/// Omitted fields keep their value.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct UpdateOrgRequest {
    #[schema(min_length = 1, max_length = 100)]
    name: Option<String>,
    /// Existing routes and trips keep theirs.
    time_zone: Option<String>,
    /// Fails with `CURRENCY_IN_USE` while there are prices in the present one.
    currency: Option<String>,
    /// Replaces all of these details, for new orders.
    seller: Option<Seller>,
    /// An empty string removes the address.
    reply_to: Option<String>,
    guest_checkout: Option<bool>,
    if_version: Option<Version>,
}

impl UpdateOrgRequest {
    fn apply_to(self, org: Org) -> Result<Org> {
        Ok(Org {
            name: self.name.map_or(Ok(org.name), |name| validate::line("name", &name, 1..=100))?,
            has_time_zone: org.has_time_zone || self.time_zone.is_some(),
            time_zone: self.time_zone.as_deref().map_or(Ok(org.time_zone), time_zone)?,
            currency: self.currency.as_deref().map_or(Ok(org.currency), currency)?,
            seller: self.seller.map_or(Ok(org.seller), Seller::validated)?,
            reply_to: self.reply_to.as_deref().map_or(Ok(org.reply_to), reply_to)?,
            guest_checkout: self.guest_checkout.unwrap_or(org.guest_checkout),
            ..org
        })
    }
}

fn reply_to(text: &str) -> Result<Option<String>> {
    let address = (!text.trim().is_empty()).then(|| validate::email(text)).transpose();
    address.map_err(|_| Error::invalid("reply_to", "must be an address such as name@example.com"))
}

/// Addresses can be personal data and the audit log cannot be erased, so it only notes the change.
fn audit_details(old: &Org, new: &Org) -> serde_json::Value {
    let mut all = json!({"name": new.name, "time_zone": new.time_zone, "currency": new.currency});
    if old.seller != new.seller {
        all["seller_changed"] = json!(true);
        all["tax_percent"] = json!(new.seller.tax_percent);
    }
    if old.reply_to != new.reply_to {
        all["reply_to_changed"] = json!(true);
    }
    if old.guest_checkout != new.guest_checkout {
        all["guest_checkout"] = json!(new.guest_checkout);
    }
    all
}

/// Update the selected organisation
#[utoipa::path(put, path = "/api/v1/orgs/current", security(("token" = ["staff:settings"])),
    responses((status = 200, body = Data<Membership>)))]
async fn update_org(
    State(app): State<App>,
    staff: Staff<can::Settings>,
    Json(body): Json<UpdateOrgRequest>,
) -> Result<Data<Membership>> {
    let lock = sql!("UPDATE organisations SET name = name WHERE id = $1 RETURNING *", staff.org.id);
    let update = "UPDATE organisations SET name = $2, time_zone = $3, currency = $4, seller = $5,
        reply_to = $6, guest_checkout = $7, has_time_zone = $8 WHERE id = $1";
    let mut tx = app.store.begin().await?;
    let old: Org = lock.one(&mut *tx).await?;
    version_of(&old).require(body.if_version)?;
    let org = body.apply_to(old.clone())?;
    if org.currency != old.currency {
        super::currency::ensure_unused(&app, &old).await?;
    }
    let Org { id, name, time_zone, currency, seller, reply_to, guest_checkout, .. } = &org;
    let update = sql!(update, id, name, time_zone, currency, seller, reply_to, guest_checkout);
    update.bind(&org.has_time_zone).execute(&mut *tx).await?;
    seller::keep_former(&mut tx, &old, &org).await?;
    audit::record(&mut tx, staff.actor(), "org.update", id, audit_details(&old, &org)).await?;
    tx.commit().await?;
    Ok(Membership::new(org, staff.role).into())
}
