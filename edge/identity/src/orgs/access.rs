//! The member that makes a request, and the extractor that checks their permission.

use std::marker::PhantomData;
use std::ops::Deref;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use base::app::App;
use base::error::{Code, Error, Result};
use base::store::{Executor, Store, sql};

use super::Org;
use super::roles::{Permission, Requirement, StaffRole};
use crate::accounts::users::Role;
use crate::audit::Actor;
use crate::auth::{Principal, SignedIn};

/// Names the organisation that a request acts in.
pub const HEADER: &str = "X-Organisation";

impl Permission {
    /// The counter still pays out what is owed. A sale checks the suspension itself.
    fn outlasts_suspension(self) -> bool {
        matches!(self, Self::View | Self::CheckIn | Self::Counter)
    }
}

/// A user acting in an organisation. An admin acts as an owner of every organisation.
pub struct Member {
    pub org: Org,
    pub user: Arc<Principal>,
    pub role: StaffRole,
    is_reading: bool,
}

impl Member {
    pub fn may(&self, permission: Permission) -> bool {
        self.role.may(permission)
    }

    /// The error for an `action` that needs a permission which the member lacks. It names whom to
    /// ask.
    pub fn refusal(&self, action: &str, permission: Permission) -> Error {
        let others = Vec::from_iter(permission.roles().iter().map(ToString::to_string));
        let message = format!(
            "{action} needs the permission {permission}, which the role {} lacks; \
            ask a member with the role {}",
            self.role,
            others.join(" or ")
        );
        Code::FORBIDDEN.error(message).detail("permission", permission.to_string())
    }

    /// While the organisation is suspended, its staff can only read, check tickets in, pay out and
    /// leave.
    pub fn require(&self, permission: Permission) -> Result<()> {
        if !self.may(permission) {
            return Err(self.refusal("this", permission));
        }
        let is_exempt =
            self.is_reading || permission.outlasts_suspension() || self.user.role == Role::Admin;
        if is_exempt { Ok(()) } else { self.org.ensure_active() }
    }

    pub fn actor(&self) -> Actor<'_> {
        Actor::user(&self.org.id, &self.user.id)
    }

    /// Reads the membership on every request, so that a removal takes effect at once.
    #[base::boxed]
    pub async fn of_request(parts: &mut Parts, app: &App) -> Result<Self> {
        let SignedIn(user) = SignedIn::from_request_parts(parts, app).await?;
        let id = match parts.headers.get(HEADER) {
            Some(id) => String::from_utf8_lossy(id.as_bytes()).into_owned(),
            None => only_membership(app, &user).await?,
        };
        let role = match user.role {
            Role::Admin => Some(StaffRole::Owner),
            _ => role_of(&app.store.reader, &id, &user.id).await?,
        };
        let role =
            role.ok_or_else(|| Code::FORBIDDEN.error("you are not on this organisation's staff"))?;
        Ok(Self {
            org: super::get(&app.store, &id).await?,
            user,
            role,
            is_reading: parts.method.is_safe(),
        })
    }
}

/// An organizer's own organisation is never implied, so creating an event changes no other request.
async fn only_membership(app: &App, user: &Principal) -> Result<String> {
    let select = "SELECT tenant_id FROM staff JOIN organisations o ON o.id = tenant_id
        WHERE user_id = $1 AND COALESCE(organizer_id, '') <> $1 LIMIT 2";
    match sql!(select, user.id).all::<(String,)>(&app.store.reader).await?.as_slice() {
        [] => Err(Code::FORBIDDEN.error("this route is for an organisation's staff")),
        [(id,)] => Ok(id.clone()),
        _ => Err(Error::invalid(HEADER, "must name one of your organisations")),
    }
}

/// A user that has lost the role `organizer` has no rights in the organisation that came with it.
pub async fn role_of(db: impl Executor, org: &str, user: &str) -> Result<Option<StaffRole>> {
    let select = "SELECT role FROM staff WHERE tenant_id = $1 AND user_id = $2 AND NOT EXISTS (
        SELECT 1 FROM organisations o JOIN users u ON u.id = o.organizer_id
        WHERE o.id = $1 AND u.id = $2 AND u.role = 'user')";
    let role = sql!(select, org, user).optional::<(String,)>(db).await?;
    role.map(|(role,)| role.parse().map_err(Error::internal)).transpose()
}

/// What the user may change at present, by organisation.
pub async fn permissions(store: &Store, user: &str) -> Result<Vec<(String, Permission)>> {
    let select =
        "SELECT o.id, role, suspended_at FROM staff JOIN organisations o ON o.id = tenant_id
        WHERE user_id = $1";
    let rows: Vec<(String, String, Option<i64>)> = sql!(select, user).all(&store.reader).await?;
    let mut granted = Vec::new();
    for (org, role, suspended_at) in rows {
        let role: StaffRole = role.parse().map_err(Error::internal)?;
        let applies = |it: &Permission| suspended_at.is_none() || it.outlasts_suspension();
        granted.extend(role.permissions().filter(applies).map(|it| (org.clone(), it)));
    }
    Ok(granted)
}

/// A member whose role has the permission `P`, one of the types in [`can`](super::can).
pub struct Staff<P>(Member, PhantomData<fn() -> P>);

impl<P> Deref for Staff<P> {
    type Target = Member;

    fn deref(&self) -> &Member {
        &self.0
    }
}

impl<P: Requirement, S: AsRef<App> + Send + Sync> FromRequestParts<Arc<S>> for Staff<P> {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, state: &Arc<S>) -> Result<Self> {
        let member = Member::of_request(parts, S::as_ref(state)).await?;
        member.require(P::PERMISSION)?;
        Ok(Self(member, PhantomData))
    }
}
