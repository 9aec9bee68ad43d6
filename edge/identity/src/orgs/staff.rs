//! Routes for an organisation's members and their roles.

use axum::extract::State;
use base::error::{Code, Error, Result};
use base::http::{Data, Empty, Json, Path};
use base::store::{Sealed, Transaction, row, sql};
use base::time::Time;
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::{Member, Staff, StaffRole, can, role_of};
use crate::app::{App, Routes};
use crate::audit;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_staff))
        .routes(routes!(set_staff_role, remove_staff))
        .routes(routes!(leave_org))
}

struct Record {
    user_id: String,
    full_name: Sealed,
    email: Option<Sealed>,
    role: StaffRole,
    created_at: Time,
}
row!(Record: user_id, full_name, email, role, created_at);

#[derive(Serialize, ToSchema)]
struct StaffMember {
    user_id: String,
    full_name: String,
    email: Option<String>,
    role: StaffRole,
    created_at: Time,
}

/// List the organisation's staff, in order of joining
#[utoipa::path(get, path = "/api/v1/orgs/staff", security(("token" = ["staff:view"])),
    responses((status = 200, body = Data<Vec<StaffMember>>)))]
async fn list_staff(
    State(app): State<App>,
    staff: Staff<can::View>,
) -> Result<Data<Vec<StaffMember>>> {
    let select = "SELECT user_id, full_name, email, s.role, s.created_at
        FROM staff s JOIN users ON users.id = user_id WHERE s.tenant_id = $1
        ORDER BY s.created_at, user_id";
    let records: Vec<Record> = sql!(select, staff.org.id).all(&app.store.reader).await?;
    let vault = &app.store.vault;
    let members =
        records.into_iter().map(|Record { user_id, full_name, email, role, created_at }| {
            let full_name = vault.open(&full_name)?;
            let email = vault.open_optional(email)?;
            Ok(StaffMember { user_id, full_name, email, role, created_at })
        });
    Ok(members.collect::<Result<Vec<_>>>()?.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct StaffRoleRequest {
    role: StaffRole,
}

/// Change a member's role
#[utoipa::path(put, path = "/api/v1/orgs/staff/{user}", security(("token" = ["staff:people"])),
    responses((status = 200, body = Data<Empty>)))]
async fn set_staff_role(
    State(app): State<App>,
    staff: Staff<can::People>,
    Path(user): Path<String>,
    Json(body): Json<StaffRoleRequest>,
) -> Result<Data<Empty>> {
    ensure_may_assign(&staff, body.role)?;
    change(&app, &staff, &user, Some(body.role)).await
}

/// Remove a member
#[utoipa::path(delete, path = "/api/v1/orgs/staff/{user}", security(("token" = ["staff:people"])),
    responses((status = 200, body = Data<Empty>)))]
async fn remove_staff(
    State(app): State<App>,
    staff: Staff<can::People>,
    Path(user): Path<String>,
) -> Result<Data<Empty>> {
    change(&app, &staff, &user, None).await
}

/// Leave the organisation
#[utoipa::path(post, path = "/api/v1/orgs/leave", security(("token" = ["staff:view"])),
    responses((status = 200, body = Data<Empty>)))]
async fn leave_org(State(app): State<App>, staff: Staff<can::View>) -> Result<Data<Empty>> {
    change(&app, &staff, &staff.user.id, None).await
}

/// Nobody grants a permission that they lack, or takes it from another member.
pub(super) fn ensure_may_assign(member: &Member, role: StaffRole) -> Result<()> {
    if !member.role.includes(role) {
        let message = format!(
            "the role {role} has permissions that yours lacks; ask an owner to add, change or \
            remove such a member"
        );
        return Err(Code::FORBIDDEN.error(message));
    }
    Ok(())
}

/// Gives a member another role, or none.
async fn change(
    app: &App,
    member: &Member,
    user: &str,
    role: Option<StaffRole>,
) -> Result<Data<Empty>> {
    let org = &member.org.id;
    let mut tx = app.store.begin().await?;
    super::lock(&mut tx, org).await?;
    let old =
        role_of(&mut *tx, org, user).await?.ok_or_else(|| Error::not_found("staff member"))?;
    ensure_may_assign(member, old)?;
    if role == Some(old) {
        return Ok(Empty {}.into());
    }
    if member.org.organizer_id.as_deref() == Some(user) {
        return Err(Code::CONFLICT.error("an organizer stays an owner of their own organisation"));
    }
    let owners = sql!("SELECT COUNT(*) FROM staff WHERE tenant_id = $1 AND role = 'owner'", org);
    if old == StaffRole::Owner && owners.count(&mut *tx).await? == 1 {
        return Err(Code::CONFLICT.error("an organisation needs an owner; appoint another first"));
    }
    let (action, statement) = match role {
        Some(role) => {
            let update = "UPDATE staff SET role = $3 WHERE tenant_id = $1 AND user_id = $2";
            ("staff.change_role", sql!(update, org, user, role))
        }
        None => {
            let delete = "DELETE FROM staff WHERE tenant_id = $1 AND user_id = $2";
            ("staff.remove", sql!(delete, org, user))
        }
    };
    statement.execute(&mut *tx).await?;
    // Otherwise a member could regain the old role through an invitation to a second account.
    let withdraw = "DELETE FROM invitations WHERE tenant_id = $1 AND invited_by = $2";
    sql!(withdraw, org, user).execute(&mut *tx).await?;
    audit::record(&mut tx, member.actor(), action, user, json!({"from": old, "to": role})).await?;
    tx.commit().await?;
    Ok(Empty {}.into())
}

/// Returns false if the user is a member already.
pub(super) async fn add(
    tx: &mut Transaction,
    org: &str,
    user: &str,
    role: StaffRole,
) -> Result<bool> {
    let insert = "INSERT INTO staff (tenant_id, user_id, role, created_at) VALUES ($1, $2, $3, $4)
        ON CONFLICT DO NOTHING";
    Ok(sql!(insert, org, user, role, Time::now()).execute(&mut **tx).await? == 1)
}
