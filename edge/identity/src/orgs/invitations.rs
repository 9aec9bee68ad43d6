//! Invitations: single-use links that add the account with the invited address to the staff.

use axum::extract::State;
use base::error::{Code, Error, Result};
use base::http::{Created, Data, Empty, Json, Path};
use base::store::{Executor, Sealed, row, sql};
use base::time::Time;
use base::{ids, validate};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::plans::{self, Resource};
use super::routes::Membership;
use super::staff::{self, ensure_may_assign};
use super::{Staff, StaffRole, can};
use crate::accounts::{guests, users};
use crate::app::{App, Routes};
use crate::audit::{self, Actor};
use crate::auth::{SignedIn, spent_link};
use crate::message::{Message, sends_email};

const TTL_S: u32 = 7 * 86_400;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_invitations, invite))
        .routes(routes!(withdraw_invitation))
        .routes(routes!(preview_invitation))
        .routes(routes!(accept_invitation))
}

struct Record {
    id: String,
    tenant_id: String,
    email: Sealed,
    role: StaffRole,
    expires_at: Time,
    /// 1 if only the address received the token.
    emailed: i64,
}
row!(Record: id, tenant_id, email, role, expires_at, emailed);

#[derive(Serialize, ToSchema)]
struct Invitation {
    id: String,
    email: String,
    role: StaffRole,
    expires_at: Time,
    /// To pass on by hand. Only in a new invitation, and only if the shop sends no e-mail.
    link: Option<String>,
}

/// List the open invitations
#[utoipa::path(get, path = "/api/v1/orgs/invites", security(("token" = ["staff:people"])),
    responses((status = 200, body = Data<Vec<Invitation>>)))]
async fn list_invitations(
    State(app): State<App>,
    staff: Staff<can::People>,
) -> Result<Data<Vec<Invitation>>> {
    let select = "SELECT * FROM invitations WHERE tenant_id = $1 AND expires_at > $2 ORDER BY id";
    let records: Vec<Record> =
        sql!(select, staff.org.id, Time::now()).all(&app.store.reader).await?;
    let open = records.into_iter().map(|Record { id, email, role, expires_at, .. }| {
        Ok(Invitation { id, email: app.store.vault.open(&email)?, role, expires_at, link: None })
    });
    Ok(open.collect::<Result<Vec<_>>>()?.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct InviteRequest {
    #[schema(format = Email)]
    email: String,
    role: StaffRole,
}

/// Invite an address to the staff, replacing its earlier invitation
#[utoipa::path(post, path = "/api/v1/orgs/invites", security(("token" = ["staff:people"])),
    responses((status = 201, body = Data<Invitation>)))]
async fn invite(
    State(app): State<App>,
    staff: Staff<can::People>,
    Json(InviteRequest { email, role }): Json<InviteRequest>,
) -> Result<Created<Invitation>> {
    ensure_may_assign(&staff, role)?;
    let org = &staff.org;
    let vault = &app.store.vault;
    let email = validate::email(&email)?;
    let inviter = users::get(&app.store, &staff.user.id).await?;
    let id = ids::new();
    let token = ids::secret();
    let index = vault.index(&email);
    let expires_at = Time::now().plus_s(TTL_S);

    let mut tx = app.store.begin().await?;
    super::lock(&mut tx, &org.id).await?;
    let members = "SELECT COUNT(*) FROM staff s JOIN users ON users.id = user_id
        WHERE s.tenant_id = $1 AND email_index = $2";
    if sql!(members, org.id, index).count(&mut *tx).await? > 0 {
        let message = "the account with this address is on the staff already";
        return Err(Code::CONFLICT.error(message).detail("field", "email"));
    }
    let replace = "DELETE FROM invitations WHERE tenant_id = $1 AND email_index = $2 RETURNING *";
    if let Some(earlier) = sql!(replace, org.id, index).optional::<Record>(&mut *tx).await? {
        ensure_may_assign(&staff, earlier.role)?;
    }
    let used = plans::staff_places(&mut *tx, &org.id).await?;
    plans::check(&app, org, Resource::Staff, used + 1)?;
    let insert = "INSERT INTO invitations
        (id, tenant_id, token_hash, email, email_index, role, invited_by, expires_at, emailed)
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)";
    let emailed = sends_email(&app.config);
    let hash = ids::hash(&token);
    let sealed = vault.seal(&email);
    sql!(insert, id, org.id, hash, sealed, index, role, inviter.id, expires_at, i64::from(emailed))
        .execute(&mut *tx)
        .await?;
    let page = format!("invite?token={token}");
    let link = (!emailed).then(|| format!("{}/#/{page}", app.config.public_url()));
    Message::to_address("staff_invitation", &email)
        .tenant(&org.id)
        .page(page)
        .value("org", &org.name)
        .value("role", role)
        .value("inviter", &inviter.full_name)
        .expires_at(expires_at)
        .enqueue(&app, &mut tx)
        .await?;
    audit::record(&mut tx, staff.actor(), "invitation.create", &id, json!({"role": role})).await?;
    app.store.commit_jobs(tx).await?;
    Ok(Created(Invitation { id, email, role, expires_at, link }))
}

/// Withdraw an invitation
#[utoipa::path(delete, path = "/api/v1/orgs/invites/{id}", security(("token" = ["staff:people"])),
    responses((status = 200, body = Data<Empty>)))]
async fn withdraw_invitation(
    State(app): State<App>,
    staff: Staff<can::People>,
    Path(id): Path<String>,
) -> Result<Data<Empty>> {
    let delete = "DELETE FROM invitations WHERE tenant_id = $1 AND id = $2 RETURNING *";
    let mut tx = app.store.begin().await?;
    let deleted = sql!(delete, staff.org.id, id).optional::<Record>(&mut *tx).await?;
    ensure_may_assign(&staff, deleted.ok_or_else(|| Error::not_found("invitation"))?.role)?;
    audit::record(&mut tx, staff.actor(), "invitation.withdraw", &id, json!({})).await?;
    tx.commit().await?;
    Ok(Empty {}.into())
}

/// The token is in the body, so that it stays out of access logs.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct InvitationToken {
    token: String,
}

impl InvitationToken {
    async fn find(&self, db: impl Executor) -> Result<Record> {
        let select = "SELECT * FROM invitations WHERE token_hash = $1 AND expires_at > $2";
        sql!(select, ids::hash(&self.token), Time::now()).optional(db).await?.ok_or_else(spent_link)
    }
}

#[derive(Serialize, ToSchema)]
struct InvitationPreview {
    org_name: String,
    email: String,
    role: StaffRole,
}

/// Read the invitation that a token stands for
#[utoipa::path(post, path = "/api/v1/orgs/invites/preview",
    responses((status = 200, body = Data<InvitationPreview>)))]
async fn preview_invitation(
    State(app): State<App>,
    Json(token): Json<InvitationToken>,
) -> Result<Data<InvitationPreview>> {
    let Record { tenant_id, email, role, .. } = token.find(&app.store.reader).await?;
    let org_name = super::get(&app.store, &tenant_id).await?.name;
    Ok(InvitationPreview { org_name, email: app.store.vault.open(&email)?, role }.into())
}

/// Accept an invitation to the user's address
#[utoipa::path(post, path = "/api/v1/orgs/invites/accept", security(("token" = [])),
    responses((status = 200, body = Data<Membership>)))]
async fn accept_invitation(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Json(token): Json<InvitationToken>,
) -> Result<Data<Membership>> {
    guests::ensure_account(&user.id)?;
    let store = &app.store;
    let Record { id, tenant_id, email, role, emailed, .. } = token.find(&store.reader).await?;
    let org = super::get(store, &tenant_id).await?;
    org.ensure_active()?;
    let mut tx = store.begin().await?;
    super::lock(&mut tx, &org.id).await?;
    // The address must not change between this comparison and its verification.
    users::lock(&mut tx, &user.id).await?;
    if users::read(store, &mut *tx, &user.id).await?.email != Some(store.vault.open(&email)?) {
        return Err(Code::FORBIDDEN.error("the invitation is for another e-mail address"));
    }
    if emailed == 1 {
        users::mark_email_verified(&mut tx, &user.id).await?;
    }
    if sql!("DELETE FROM invitations WHERE id = $1", id).execute(&mut *tx).await? == 0 {
        return Err(spent_link());
    }
    if !staff::add(&mut tx, &org.id, &user.id, role).await? {
        return Err(Code::CONFLICT.error("you are on this organisation's staff already"));
    }
    let actor = Actor::user(&org.id, &user.id);
    let details = json!({"role": role});
    audit::record(&mut tx, actor, "invitation.accept", &id, details).await?;
    tx.commit().await?;
    Ok(Membership::new(org, role).into())
}
